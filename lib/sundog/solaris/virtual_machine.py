"""Finds out whether this host is a virtual machine, and reads the UUID by which its hypervisor knows it.

An x86 guest is recognised by the names in its SMBIOS or else by its processor, and a logical domain or a kernel zone by
virtinfo(8). Linux has none of these interfaces and counts as physical; Sundog runs no cluster there.
"""

import os
import re

from sundog.config.hypervisors import KVM, VMWARE, VirtualMachine
from sundog.errors import SundogError
from sundog.system.run import CommandFailed, CommandMissing, Run

SMBIOS = "/usr/sbin/smbios"
VIRTINFO = "/usr/sbin/virtinfo"
CPUID = "/dev/cpu/self/cpuid"
QUERY_TIMEOUT_S = 10.0

LOGICAL_DOMAINS = "Oracle VM Server for SPARC"
_UNKNOWN_HYPERVISOR = "unknown hypervisor"

#: Patterns for "MANUFACTURER PRODUCT" of the SMBIOS system record. Some of these makers also build physical hosts.
_SMBIOS_NAMES = {
    r"\b(QEMU|KVM|Bochs|OpenStack|KubeVirt|oVirt|RHEV|Nutanix AHV)\b": KVM,
    r"\bVMware": VMWARE,
    r"\b(bhyve|(OmniOS|SmartDC|OpenIndiana) HVM)\b": "bhyve",
    r"\bVirtualBox\b": "VirtualBox",
    r"^Microsoft Corporation Virtual Machine": "Hyper-V",
    r"^Xen\b": "Xen",
    r"^Parallels\b": "Parallels",
    r"^Amazon EC2 (?!.*\.metal)": "Amazon EC2",
    r"\bGoogle Compute Engine\b": "Google Compute Engine",
}
#: The environments that virtinfo names on Oracle Solaris, except logical domains, whose role matters.
_VIRTINFO_NAMES = {
    "kernel-zone": "Oracle Solaris Kernel Zones",
    "kvm": KVM,
    "vmware": VMWARE,
    "virtualbox": "VirtualBox",
    "xen": "Xen",
}
_UUID_LINE = re.compile(
    r"^(?:\s*UUID: |DOMAINUUID\|uuid=)([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\s*$", re.M | re.I
)


def read_system_uuid(run: Run) -> str:
    """Return this host's UUID in lower case, or "" if it is unknown.

    The bytes of the first three fields may be in the opposite order to what the hypervisor shows.
    """
    try:
        return _parse_uuid(_read_system_record(run)) or _parse_uuid(_read_domain(run))
    except SundogError:
        return ""


def detect_virtual_machine(run: Run) -> VirtualMachine | None:
    """Return what kind of virtual machine this host is, or None if nothing shows that it is one.

    Raises SundogError if a command gives no answer, because the host may then be either.
    """
    system = _read_system_record(run)
    names = " ".join(re.findall(r"^\s*(?:Manufacturer|Product): (.*)$", system, re.M))
    for pattern, hypervisor in _SMBIOS_NAMES.items():
        if re.search(pattern, names, re.I):
            return VirtualMachine(hypervisor, _parse_uuid(system))
    for environment in _query(run, VIRTINFO, "-c", "current", "list", "-H", "-o", "name").splitlines():
        if environment.strip() in _VIRTINFO_NAMES:
            return VirtualMachine(_VIRTINFO_NAMES[environment.strip()], _parse_uuid(system))
    # Every sun4v host is a logical domain. The control domain counts as physical, because it cannot be migrated.
    domain = _read_domain(run)
    if re.search(r"^DOMAINROLE\|.*\bcontrol=false\b", domain, re.M):
        return VirtualMachine(LOGICAL_DOMAINS, _parse_uuid(domain))
    return VirtualMachine(_UNKNOWN_HYPERVISOR, _parse_uuid(system)) if _has_hypervisor_bit() else None


def _has_hypervisor_bit() -> bool:
    """Return bit 31 of ecx in function 1 of CPUID, which the kernel also goes by (cpuid.c, determine_platform).

    The offset of a read selects the function, and the result is eax, ebx, ecx and edx (cpuid(4D)).
    """
    try:
        with open(CPUID, "rb", buffering=0) as device:
            registers = os.pread(device.fileno(), 16, 1)
    except OSError:
        return False  # SPARC, or Linux
    return bool(int.from_bytes(registers[8:12], "little") >> 31)


def _read_system_record(run: Run) -> str:
    return _query(run, SMBIOS, "-t", "1")


def _read_domain(run: Run) -> str:
    return _query(run, VIRTINFO, "-a", "-p")


def _query(run: Run, *argv: str) -> str:
    """Return the output of a command, or "" if it is missing or fails. Raises SundogError if it gives no answer."""
    try:
        result = run(list(argv), timeout_s=QUERY_TIMEOUT_S)
    except CommandMissing:
        return ""
    if result.timed_out or result.rc < 0:
        raise CommandFailed(result)
    return result.out if result.ok else ""


def _parse_uuid(output: str) -> str:
    match = _UUID_LINE.search(output)
    uuid = match[1].lower() if match else ""
    is_unset = set(uuid) in ({"0", "-"}, {"f", "-"})  # the two values by which SMBIOS says that there is none
    return "" if is_unset else uuid
