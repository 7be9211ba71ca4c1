"""swap(8) with -s. Virtual swap is the machine's memory plus its swap devices. Linux reserves none in advance."""

from __future__ import annotations

import sys

from sunlab.commands.kstat import meminfo


def main(argv: list[str]) -> int:
    if argv != ["-s"]:
        sys.stderr.write("swap: sunlab: only -s is modelled in this lab\n")
        return 2
    sizes = meminfo()
    available = sizes["MemAvailable"] + sizes["SwapFree"]
    used = sizes["MemTotal"] + sizes["SwapTotal"] - available
    sys.stdout.write(f"total: {used}k bytes allocated + 0k reserved = {used}k used, {available}k available\n")
    return 0
