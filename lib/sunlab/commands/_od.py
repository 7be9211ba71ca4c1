"""od(1), which pads the numbers of `-A n -t d4` with zeros (cmd/od/od.c). The machine's own od does the rest."""

import os
import subprocess

GNU_OD = "/usr/lib/sunlab/coreutils/od"


def main(argv: "list[str]") -> int:
    if argv[:4] != ["-A", "n", "-t", "d4"]:
        os.execv(GNU_OD, ["od", *argv])
    result = subprocess.run([GNU_OD, *argv], stdout=subprocess.PIPE, text=True, check=False)
    for line in result.stdout.splitlines():
        print(line if line == "*" else " " * 8 + "".join(f" {int(number): 011d}" for number in line.split()))
    return result.returncode
