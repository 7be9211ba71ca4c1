"""pgrep(1) with -z ZONES, for use in the global zone, or with -c CONTRACTS. The machine's own pgrep does the rest."""

from __future__ import annotations

import os
import sys

from sunlab.commands.pkill import PROCPS, pids_in_zone, resolve_zone


def list_contracts(contracts: list[str]) -> int:
    from sunlab.zones.login_contracts import contract_of

    pids = [pid for pid in os.listdir("/proc") if pid.isdigit() and int(pid) != os.getpid()]
    members = [pid for pid in pids if contract_of(pid) in contracts]
    sys.stdout.write("".join(f"{pid}\n" for pid in members))
    return 0 if members else 1


def main(argv: list[str]) -> int:
    if len(argv) == 2 and argv[0] == "-c" and argv[1].replace(",", "").isdigit():
        return list_contracts(argv[1].split(","))
    if "-z" not in argv[:-1]:
        os.execv(PROCPS, ["pgrep", *argv])
    import subprocess

    from sunlab.zones import registry

    index = argv.index("-z")
    wanted = list(map(resolve_zone, argv[index + 1].replace(",", " ").split()))
    rest = argv[:index] + argv[index + 2 :]
    running = [name for name in registry.index() if name != "global" and registry.running(name)]
    for zone in wanted:
        # A zone that is configured but not running is valid, and has no processes (libzonecfg.c, zone_get_id).
        if zone not in ("global", *registry.index()):
            sys.stderr.write(f"pgrep: invalid zone name -- {zone}\n")
            return 2
    result = subprocess.run([PROCPS, *(rest or ["."])], stdout=subprocess.PIPE, text=True, check=False)
    zones = {pid: name for name in running for pid in pids_in_zone(name)}
    zones[os.getpid()] = ""
    lines = [line for line in result.stdout.splitlines(True) if zones.get(int(line.split()[0]), "global") in wanted]
    sys.stdout.write("".join(lines))
    return result.returncode or (0 if lines else 1)
