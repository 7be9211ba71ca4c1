"""dumpadm(8) without options: prints the crash dump configuration as dconf_print does (cmd/dumpadm/dconf.c)."""

import sys

TEXT = """      Dump content: kernel pages
       Dump device: /dev/zvol/dsk/rpool/dump (dedicated)
Savecore directory: /var/crash
  Savecore enabled: yes
   Save compressed: on
"""


def main(argv: "list[str]") -> int:
    if argv:
        sys.stderr.write("dumpadm: sunlab: only dumpadm without options is modelled in this lab\n")
        return 2
    sys.stdout.write(TEXT)
    return 0
