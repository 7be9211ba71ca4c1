"""ctstat(1): lists the process contracts of svc.startd and zlogin, including abandoned ones (cmd/contract/ctstat.c)."""

import os
import sys

from sunlab.zones.registry import current_zone, running

CONTRACTS = "/system/contract"
USAGE = "Usage: ctstat [-a] [-i ctidlist] [-t typelist] [-v] [interval [count]]\n"
HEADER = ("CTID", "ZONEID", "TYPE", "STATE", "HOLDER", "EVENTS", "QTIME", "NTIME")
STARTD_PID = 1


def main(argv: "list[str]", contracts: str = CONTRACTS) -> int:
    if current_zone() or argv not in ([], ["-v"], ["-v", "-t", "process"]):
        sys.stderr.write(f"ctstat: sunlab: in a zone, or with other options than -v -t process: not modelled\n{USAGE}")
        return 2
    sys.stdout.write("".join(f"{word:<8}" for word in HEADER) + "\n")
    for parent, zone_id in find_parents(contracts).items():
        for contract_id in sorted(int(name) for name in os.listdir(parent) if name.isdigit()):
            try:
                sys.stdout.write(format_contract(f"{parent}/{contract_id}", contract_id, bool(argv), zone_id))
            except OSError:
                continue  # the contract has just ended
    return 0


def find_parents(contracts: str) -> "dict[str, int]":
    """Map each control group that contains contracts to the ID of the zone in which they were created."""
    parents = {contracts: 0}
    for name in os.listdir(contracts):
        zone = running(name.removeprefix("zone.")) if name.startswith("zone.") else None
        if zone is not None:
            parents[f"{contracts}/{name}/logins"] = 0
            parents[f"{contracts}/{name}/contracts"] = zone.number
    return {parent: zone_id for parent, zone_id in parents.items() if os.path.isdir(parent)}


def format_contract(directory: str, contract_id: int, verbose: bool, zone_id: int = 0) -> str:
    """Return the output for the contract whose cgroup is `directory`."""
    orphan = "user.orphan" in os.listxattr(directory)
    state, holder = ("orphan", "-") if orphan else ("owned", str(STARTD_PID))
    line = (
        " ".join(f"{word:<7}" for word in (str(contract_id), zone_id, "process", state, holder, "0", "-"))
        + f" {'-':<8}\n"
    )
    with open(f"{directory}/cgroup.procs") as file:
        members = sorted(int(pid) for pid in file)
    if orphan and not members:
        return ""
    if not verbose:
        return line
    method = os.getxattr(directory, "user.aux").decode()
    fields = {
        "cookie": "0x20" if method == "start" else "0x21",
        "informative event set": "none",
        "critical event set": "hwerr empty",
        "fatal event set": "none",
        "parameter set": "inherit regent",
        "member processes": " ".join(map(str, members)) or "none",
        "inherited contracts": "none",
        "service fmri": os.getxattr(directory, "user.fmri").decode(),
        "service fmri ctid": str(contract_id),
        "creator": "svc.startd" if method else "zlogin",
        "aux": method,
    }
    return line + "".join(f"\t{name + ':':<23}{value}\n" for name, value in fields.items())
