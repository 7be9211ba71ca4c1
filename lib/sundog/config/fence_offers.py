"""The fence devices that `sundog init`, `sundog join` and the builder offer for a virtual machine."""

from collections.abc import Mapping

from sundog.config.hypervisors import KVM, VMWARE, VirtualMachine

#: For each type, the settings that suit most sites.
USUAL_SETTINGS: Mapping[str, Mapping[str, str]] = {
    "libvirt": {"user": "fence", "key_file": "/etc/sundog/kvm-key", "known_hosts": "/etc/sundog/kvm-hosts"},
    "proxmox": {
        "token": "fence@pve!sundog",
        "password_file": "/etc/sundog/pve",
        "certificate": "/etc/sundog/pve.pem",
    },
    "vsphere": {
        "user": "fence@vsphere.local",
        "password_file": "/etc/sundog/vsphere",
        "certificate": "/etc/sundog/vsphere.pem",
    },
}
#: For each type, the key that names the guest.
GUEST_KEYS = {"libvirt": "uuid", "proxmox": "vmid", "vsphere": "uuid"}
#: A guest cannot tell whether libvirt or Proxmox VE manages its QEMU.
_TYPES = {KVM: ("libvirt", "proxmox"), VMWARE: ("vsphere",)}


def offer_devices(machine: VirtualMachine) -> list[dict[str, str]]:
    """Return the devices that may fit, without the keys that a guest cannot know, such as `hosts`."""
    devices = []
    for kind in _TYPES.get(machine.hypervisor, ()):
        guest = {"uuid": machine.uuid} if machine.uuid and GUEST_KEYS[kind] == "uuid" else {}
        devices.append({"type": kind, **guest, **USUAL_SETTINGS[kind]})
    return devices


def format_offers(node: str, machine: VirtualMachine) -> list[str]:
    """Return alternative entries for the section `fence`. Each is invalid until its <PLACEHOLDERS> are replaced."""
    lines = []
    for device in offer_devices(machine):
        guest_key = GUEST_KEYS[device["type"]]
        keys = {"type": device["type"], "hosts": "[<HOSTS>]", guest_key: f"<{guest_key.upper()}>", **device}
        settings = ", ".join(f"{key}: {value}" for key, value in keys.items())
        # A dead hypervisor cannot confirm anything, so an operator must be able to.
        lines.append(f"{node}: [{{{settings}}}, {{type: manual}}]")
    return lines
