"""who(1) with `-r`: prints the run level, which svc.startd records before it stops any service (graph.c, utmpx.c)."""

import os
import sys
import time

from sunlab.system_halt import RUN_LEVEL


def main(argv: "list[str]") -> int:
    if argv != ["-r"]:
        sys.stderr.write("who: sunlab: only who -r is modelled in this lab\n")
        return 1
    level, previous = "3", "S"
    if os.path.exists(RUN_LEVEL):
        with open(RUN_LEVEL, encoding="ascii") as file:
            level, previous = file.read(), level
    sys.stdout.write(f"   .       run-level {level}  {time.strftime('%b %e %H:%M')}     {level}      0  {previous}\n")
    return 0
