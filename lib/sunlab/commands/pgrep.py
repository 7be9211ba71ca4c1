"""pgrep(1) with -z ZONE, from the global zone. The machine's own pgrep does the matching."""

from __future__ import annotations

import os
import sys

from sunlab.commands.pkill import OWN, within


def main(argv: list[str]) -> int:
    if "-z" not in argv[:-1]:
        os.execv(OWN, ["pgrep", *argv])
    import subprocess

    from sunlab.zones import registry

    at = argv.index("-z")
    zone = argv[at + 1]
    rest = argv[:at] + argv[at + 2 :]
    running = [name for name in registry.index() if name != "global" and registry.running(name)]
    if zone not in ("global", *running):
        sys.stderr.write(f"pgrep: invalid zone name -- {zone}\n")
        return 2
    done = subprocess.run([OWN, *(rest or ["."])], stdout=subprocess.PIPE, text=True, check=False)
    zones = {pid: name for name in running for pid in within(name)}
    zones[os.getpid()] = ""
    lines = [line for line in done.stdout.splitlines(True) if zones.get(int(line.split()[0]), "global") == zone]
    sys.stdout.write("".join(lines))
    return done.returncode or (0 if lines else 1)
