"""clpstat: shows the state or the configuration of the cluster."""

import sys

from sundog.clusterpro.commands.command_line import (
    FLAG,
    OPTIONAL_VALUE,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    write_lines,
)
from sundog.clusterpro.commands.names import NameTable
from sundog.clusterpro.commands.settings_layouts import KINDS, render_settings
from sundog.clusterpro.commands.states import ClusterStates
from sundog.clusterpro.commands.status_layouts import StatusLayouts
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import msg

USAGE = msg("""\
usage: clpstat [-s | -g | -m | -n | -p] [--long] [--local | -h SERVER]
       clpstat -i | --cl | --sv [NAME] | --hb [NAME] | --np [NAME] | --grp [NAME] | --rsc [NAME] | --mon [NAME]
example: clpstat | grep current""")
_LAYOUTS = {
    "-s": StatusLayouts.overview,
    "-g": StatusLayouts.group_map,
    "-m": StatusLayouts.monitors,
    "-n": StatusLayouts.heartbeats,
    "-p": StatusLayouts.partitions,
}
_SETTINGS = ("--cl", *KINDS)


def show(arguments: Arguments, control: Control) -> None:
    layout = arguments.choose(*_LAYOUTS, default="-s")
    is_local = arguments.choose("--local", "-h", default="-h") == "--local"
    shows_settings = arguments.has("-i", *_SETTINGS)
    if shows_settings and arguments.has(*_LAYOUTS):
        raise BadOption(
            msg("{layout} shows states, and cannot be combined with an option that shows settings", layout=layout)
        )
    names = NameTable(control)
    node = names.find_node(arguments.value("-h"))
    if shows_settings:
        wanted = {option: arguments.value(option) for option in _SETTINGS if arguments.has("-i", option)}
        write_lines(list(render_settings(names, wanted)))
        return
    asks_all = not is_local and layout in ("-s", "-m", "-p")
    reply = control.ask(op="node-statuses", nodes=[server["node"] for server in names.servers] if asks_all else [node])
    if node not in reply["statuses"]:
        raise SundogError(
            msg(
                "server {server} does not reply: {reason}",
                server=names.server_name(node),
                reason=reply["unreached"][node],
            )
        )
    links = control.links()["links"] if names.heartbeats and layout in ("-s", "-n") else []
    states = ClusterStates(reply["statuses"][node], reply["statuses"], links)
    write_lines(list(_LAYOUTS[layout](StatusLayouts(names, states, arguments.has("--long"), is_local))))


COMMAND = ClpCommand(
    "clpstat",
    USAGE,
    {
        **dict.fromkeys((*_LAYOUTS, "-i", "--cl", "--long", "--local", "--detail"), FLAG),
        **dict.fromkeys(KINDS, OPTIONAL_VALUE),
        "-h": VALUE,
    },
    "sundog status",
    show,
    unsupported={
        "-f": "sundog status --json",
        "--svg": "sundog node list",
        "--fnc": "sundog fence test",
        "--xcl": "sundog export",
    },
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
