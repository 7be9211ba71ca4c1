"""clpstdn: stops all groups, and then shuts all servers down."""

import sys

from sundog.clusterpro.commands.command_line import FLAG, SUCCEEDED, VALUE, Arguments, ClpCommand, write_lines
from sundog.clusterpro.commands.names import NameTable
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.messages import msg

USAGE = msg("""\
usage: clpstdn [-r] [-h SERVER]   power all servers off; with -r, reboot them
example: clpstdn -r""")


def shut_down(arguments: Arguments, control: Control) -> None:
    NameTable(control).find_node(arguments.value("-h"))
    control.ask(op="cluster-shutdown", reboot=arguments.has("-r"), by=current_user_label())
    write_lines([SUCCEEDED])


COMMAND = ClpCommand("clpstdn", USAGE, {"-r": FLAG, "-h": VALUE}, "sundog cluster stop", shut_down)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
