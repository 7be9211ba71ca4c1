"""Models a node's local path to its controller, as far as `ipmitool lan print` needs it.

Linux namespaces have no IPMI device, so a script takes the place of ipmitool, and passes everything else on to it.
"""

import ipaddress
from pathlib import Path

from sunlab.spec import NodeSpec

_SCRIPT = """#!/bin/sh
if [ "$*" = "-I {interface} lan print" ]; then
    echo "Set in Progress         : Set Complete"
    echo "IP Address Source       : Static Address"
    echo "IP Address              : {address.ip}"
    echo "Subnet Mask             : {address.netmask}"
    exit 0
fi
exec /usr/bin/ipmitool "$@"
"""


def install(node: NodeSpec, root: Path) -> None:
    """Put the script into the node's files, if its controller has `driver: true`."""
    if node.bmc is None or not node.bmc.driver:
        return
    [address] = node.bmc.addresses.values()
    interface = "bmc" if node.platform == "solaris" else "open"
    script = root / "usr/sbin/ipmitool"
    script.parent.mkdir(parents=True, exist_ok=True)
    script.write_text(_SCRIPT.format(interface=interface, address=ipaddress.ip_interface(address)), encoding="utf-8")
    script.chmod(0o755)
