"""clplogcc: collects a support bundle from each server."""

import base64
import os
import sys

from sundog.atomic_files import write_atomically
from sundog.clusterpro.commands.command_line import FLAG, VALUE, Arguments, ClpCommand, write_lines
from sundog.clusterpro.commands.names import NameTable
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control, NoDaemon, Refused
from sundog.errors import SundogError
from sundog.messages import join, msg, strerror

USAGE = msg("""\
usage: clplogcc [-n SERVER]... [-l] [-o DIRECTORY]   write SERVER-log.tar.gz for these servers, this one, or all
       -t PATTERN is accepted, and every pattern collects the same
example: clplogcc -o /var/tmp""")
_COLLECT_TIMEOUT_S = 360.0


def collect(arguments: Arguments, control: Control) -> None:
    directory = arguments.value("-o", ".")
    if not os.path.isdir(directory):
        raise SundogError(
            msg("{directory} is not a directory", directory=directory), msg("create it, or name another with -o")
        )
    try:
        names = NameTable(control)
    except NoDaemon as error:
        raise NoDaemon(error.what, msg("use 'sundog collect', which needs no coordinator")) from None
    wanted = [*arguments.options.get("-n", ()), *arguments.options.get("-h", ()), *arguments.options.get("-l", ())]
    nodes = [names.find_node(name) for name in wanted] or [server["node"] for server in names.servers]
    failed = []
    for node in dict.fromkeys(nodes):
        server = names.server_name(node)
        try:
            reply = Control(control.path, _COLLECT_TIMEOUT_S, message_ids=True).ask(
                op="collect", node=node, by=current_user_label()
            )
        except Refused as refused:
            failed.append(msg("{server}: {error}", server=server, error=refused))
            continue
        _write_private(
            os.path.join(directory, f"{server.replace('/', '_')}-log.tar.gz"), base64.b64decode(reply["content"])
        )
        write_lines([f"{server} : Completed"])
    if failed:
        raise SundogError(msg("no logs of {failed}", failed=join("; ", failed)), msg("use 'sundog collect' there"))


def _write_private(path: str, content: bytes) -> None:
    """Replace the file without following a link, because the directory may be one that other users write to."""
    try:
        write_atomically(path, content, sync=False)
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=path, error=strerror(error)), msg("name another directory with -o")
        ) from None


COMMAND = ClpCommand(
    "clplogcc", USAGE, {**dict.fromkeys(("-n", "-h", "-o", "-t"), VALUE), "-l": FLAG}, "sundog collect", collect
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
