"""A virtual machine is recognised by smbios, virtinfo or its processor, and every other host counts as physical."""

import struct

import pytest

from sundog.config.hypervisors import VirtualMachine
from sundog.solaris import virtual_machine
from sundog.solaris.virtual_machine import LOGICAL_DOMAINS, detect_virtual_machine, read_system_uuid
from sundog.system.run import run
from sunlab.commands.smbios import format_system_record
from unit.scripted import Script

UUID = "18450001-1e7b-524f-9d06-5c2e8f1a7b30"


def host(smbios="", current="", domain=""):
    outputs = {"smbios -t 1": smbios, "virtinfo -c": current, "virtinfo -a -p": domain}
    return Script({command: (0 if output else 1, output, "") for command, output in outputs.items()})


@pytest.mark.parametrize("kind, name", [("kvm", "KVM"), ("vmware", "VMware"), ("", None)])
def test_lab_nodes_are_recognised(kind, name):
    node = host(format_system_record(kind, 0x18450001))
    assert detect_virtual_machine(node) == (name and VirtualMachine(name, UUID))
    assert read_system_uuid(node) == UUID


@pytest.mark.parametrize(
    "maker, product, is_virtual",
    [
        ("Microsoft Corporation", "Virtual Machine", True),
        ("Microsoft Corporation", "Surface Pro", False),
        ("Amazon EC2", "m5.large", True),
        ("Amazon EC2", "m5.metal", False),
        ("Oracle Corporation", "ORACLE SERVER X8-2", False),
    ],
)
def test_maker_alone_does_not_decide(maker, product, is_virtual):
    assert bool(detect_virtual_machine(host(f"  Manufacturer: {maker}\n  Product: {product}\n"))) == is_virtual


@pytest.mark.parametrize("control, machine", [("true", None), ("false", VirtualMachine(LOGICAL_DOMAINS, UUID))])
def test_only_a_guest_domain_is_virtual(control, machine):
    domain = f"VERSION 1.0\nDOMAINROLE|impl=LDoms|control={control}|io=false\nDOMAINUUID|uuid={UUID}\n"
    assert detect_virtual_machine(host(current="logical-domain\n", domain=domain)) == machine


def test_kernel_zone_is_virtual():
    assert detect_virtual_machine(host(current="kernel-zone\n"))


@pytest.mark.parametrize("ecx, is_virtual", [(0xFFFA3203, True), (0x7FFEFBFF, False)])
def test_processor_reveals_a_guest_with_unknown_names(tmp_path, monkeypatch, ecx, is_virtual):
    device = tmp_path / "cpuid"
    device.write_bytes(bytes(1) + struct.pack("<4I", 0x50657, 0x800, ecx, 0xBFEBFBFF))
    monkeypatch.setattr(virtual_machine, "CPUID", str(device))
    assert bool(detect_virtual_machine(host("  Manufacturer: Red Hat\n  Product: RHEL\n"))) == is_virtual


@pytest.mark.parametrize("digit", "0F?")
def test_unset_uuid_is_unknown(digit):
    assert read_system_uuid(host("  UUID: " + "-".join(digit * count for count in (8, 4, 4, 4, 12)))) == ""


def test_host_without_the_commands_is_physical():
    assert (detect_virtual_machine(run), read_system_uuid(run)) == (None, "")
