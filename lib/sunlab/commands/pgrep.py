"""pgrep(1) with -z ZONE, for use in the global zone. The machine's own pgrep does the matching."""

from __future__ import annotations

import os
import sys

from sunlab.commands.pkill import PROCPS, pids_in_zone


def main(argv: list[str]) -> int:
    if "-z" not in argv[:-1]:
        os.execv(PROCPS, ["pgrep", *argv])
    import subprocess

    from sunlab.zones import registry

    index = argv.index("-z")
    zone = argv[index + 1]
    rest = argv[:index] + argv[index + 2 :]
    running = [name for name in registry.index() if name != "global" and registry.running(name)]
    if zone not in ("global", *running):
        sys.stderr.write(f"pgrep: invalid zone name -- {zone}\n")
        return 2
    result = subprocess.run([PROCPS, *(rest or ["."])], stdout=subprocess.PIPE, text=True, check=False)
    zones = {pid: name for name in running for pid in pids_in_zone(name)}
    zones[os.getpid()] = ""
    lines = [line for line in result.stdout.splitlines(True) if zones.get(int(line.split()[0]), "global") == zone]
    sys.stdout.write("".join(lines))
    return result.returncode or (0 if lines else 1)
