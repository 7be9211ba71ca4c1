"""ctstat(1): lists the process contracts of svc.startd, including abandoned ones (cmd/contract/ctstat.c)."""

import os
import sys

from sunlab.zones.registry import current_zone

CONTRACTS = "/system/contract"
USAGE = "Usage: ctstat [-a] [-i ctidlist] [-t typelist] [-v] [interval [count]]\n"
HEADER = ("CTID", "ZONEID", "TYPE", "STATE", "HOLDER", "EVENTS", "QTIME", "NTIME")
STARTD_PID = 1


def main(argv: "list[str]", contracts: str = CONTRACTS) -> int:
    if current_zone() or argv not in ([], ["-v"], ["-v", "-t", "process"]):
        sys.stderr.write(f"ctstat: sunlab: in a zone, or with other options than -v -t process: not modelled\n{USAGE}")
        return 2
    sys.stdout.write("".join(f"{word:<8}" for word in HEADER) + "\n")
    for contract_id in sorted(int(name) for name in os.listdir(contracts) if name.isdigit()):
        try:
            sys.stdout.write(format_contract(f"{contracts}/{contract_id}", contract_id, bool(argv)))
        except OSError:
            continue  # the contract has just ended
    return 0


def format_contract(directory: str, contract_id: int, verbose: bool) -> str:
    """Return the output for the contract whose cgroup is `directory`."""
    orphan = "user.orphan" in os.listxattr(directory)
    state, holder = ("orphan", "-") if orphan else ("owned", str(STARTD_PID))
    line = (
        " ".join(f"{word:<7}" for word in (str(contract_id), "0", "process", state, holder, "0", "-")) + f" {'-':<8}\n"
    )
    if not verbose:
        return line
    with open(f"{directory}/cgroup.procs") as file:
        members = sorted(int(pid) for pid in file)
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
        "creator": "svc.startd",
        "aux": method,
    }
    return line + "".join(f"\t{name + ':':<23}{value}\n" for name, value in fields.items())
