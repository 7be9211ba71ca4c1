"""clpdown: shuts one server down, after its groups have moved to other servers."""

import sys

from sundog.clusterpro.commands.command_line import FLAG, SUCCEEDED, VALUE, Arguments, ClpCommand, write_lines
from sundog.clusterpro.commands.names import NameTable
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.messages import msg

USAGE = msg("""\
usage: clpdown [-r] [-h SERVER]   power this server or that one off; with -r, reboot it
example: clpdown -r""")


def shut_down(arguments: Arguments, control: Control) -> None:
    node = NameTable(control).find_node(arguments.value("-h"))
    control.ask(op="host-shutdown", node=node, reboot=arguments.has("-r"), by=current_user_label())
    write_lines([SUCCEEDED])


COMMAND = ClpCommand("clpdown", USAGE, {"-r": FLAG, "-h": VALUE}, "sundog node drain", shut_down)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
