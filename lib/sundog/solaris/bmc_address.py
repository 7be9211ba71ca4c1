"""Reads the network address of this host's own BMC through the local driver."""

import re

from sundog.solaris import ipmitool
from sundog.system.run import CommandNotRun, Run

_BMC_TIMEOUT_S = 10.0


def find_bmc_address(run: Run) -> str:
    """Return the address of this host's BMC, read through the local driver, or "" if it is unknown."""
    tool = ipmitool.find_ipmitool()
    for interface in ("bmc", "open") if tool else ():
        try:
            result = run([tool, "-I", interface, "lan", "print"], timeout_s=_BMC_TIMEOUT_S)
        except CommandNotRun:
            return ""
        match = re.search(r"^IP Address\s*:\s*([0-9a-fA-F.:]+)\s*$", result.out, re.MULTILINE)
        if result.ok and match and match[1] != "0.0.0.0":
            return match[1]
    return ""
