"""Renders a lab's topology as text: networks and their hosts, and each node's power state, disks and zones."""

from collections.abc import Mapping
from typing import Any

from sunlab.spec import Spec


def draw(spec: Spec, status: Mapping[str, Any], zones: Mapping[str, list[str]]) -> str:
    """Return the topology as text.

    `status` is the result of `Lab.status`. `zones` has `NAME STATE` for each zone of the nodes that could be queried.
    """
    lines = [f"lab {spec.lab}"]
    for network, subnet in spec.networks.items():
        lines += ["", f"{network}  {subnet}", "=" * 60]
        for name, node in spec.nodes.items():
            number = list(node.addresses).index(network) if network in node.addresses else -1
            if number >= 0:
                lines.append(f"  |-- {name:<12}net{number}  {node.addresses[network]}")
            if node.bmc and network in node.bmc.addresses:
                lines.append(f"  |-- {name:<12}bmc   {node.bmc.addresses[network]}")
        for name, addresses in spec.clients.items():
            if network in addresses:
                lines.append(f"  |-- {name:<12}      {addresses[network]}  (client)")
        for name, nas in spec.nas.items():
            if network in nas.addresses:
                lines.append(f"  |-- {name:<12}      {nas.addresses[network]}  (NAS)")
        for name, router in spec.routers.items():
            if network in router.addresses:
                lines.append(f"  |-- {name:<12}      {router.addresses[network]}  (router)")
    lines.append("")
    for name, nas in spec.nas.items():
        lines.append(f"[{name}]  {status['nas'][name]['power']}, NAS, exports {' '.join(nas.exports)}")
    for name, node in spec.nodes.items():
        node_status = status["nodes"][name]
        power = "frozen" if node_status["frozen"] else node_status["power"]
        system = "linux" if node.is_linux else f"{node.platform}, hostid {node.hostid:08x}"
        lines.append(f"[{name}]  {power}, {system}")
        if node.disks:
            faults = node_status["faults"]
            lines.append(
                "  disks  " + " ".join(f"{disk} ({faults[disk]})" if disk in faults else disk for disk in node.disks)
            )
        lines += [f"  zone   {zone}" for zone in zones.get(name, [])]
    for disk, size in spec.disks.items():
        users = [name for name, node in spec.nodes.items() if disk in node.disks]
        lines.append(f"({disk})  {size >> 20} MiB, on {' '.join(users) or 'no node'}")
    return "\n".join(lines)
