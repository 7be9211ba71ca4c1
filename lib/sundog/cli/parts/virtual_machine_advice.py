"""The advice that `sundog init` and `sundog join` print on a virtual machine."""

from dataclasses import asdict
from typing import Any

from sundog.config.fence_offers import format_offers, offer_devices
from sundog.config.hypervisors import VirtualMachine
from sundog.messages import msg


def format_advice(node: str, machine: VirtualMachine | None, unfenced_vms: str) -> list[str]:
    if machine is None or unfenced_vms in ("wait", "accept"):
        return []
    risk = msg(
        "{node} is a virtual machine ({hypervisor}), whose pause could corrupt a shared pool. Without a fence device, "
        "such a pool fails over only when an operator confirms it, unless you write 'unfenced_vms: accept' at the top "
        "level of cluster.yaml",
        node=node,
        hypervisor=machine.hypervisor,
    )
    offers = format_offers(node, machine)
    if not offers:
        return [risk, msg("choose a fence device with docs/virtual-machines.md")]
    step = msg(
        "complete the entry for your hypervisor, and add it to 'fence' in cluster.yaml (docs/virtual-machines.md)"
    )
    return [risk, step, *(f"  {offer}" for offer in offers)]


def json_fields(machine: VirtualMachine | None) -> dict[str, Any]:
    return {"virtual_machine": {**asdict(machine), "fence_offers": offer_devices(machine)}} if machine else {}
