"""clpgrp: starts, stops and moves groups, and names a group's server."""

import sys
from collections.abc import Sequence

from sundog.clusterpro.commands.command_line import FLAG, VALUE, Arguments, BadOption, ClpCommand, write_lines
from sundog.clusterpro.commands.names import Named, NameTable, find
from sundog.clusterpro.commands.states import OFFLINE, STARTING, STOPPING, UNKNOWN, ClusterStates
from sundog.clusterpro.commands.waiting import DEFAULT_TIMEOUT_S, GroupOutcomes, wait_until
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import msg

USAGE = msg("""\
usage: clpgrp -s [GROUP] [-h SERVER] [-f] [--apito SECONDS]          start on that server, or on this one
       clpgrp -t [GROUP] [-h SERVER] [-f] [--apito SECONDS]          stop there
       clpgrp -m [GROUP] [-h SERVER] [-a SERVER] [--apito SECONDS]   move from there, to the server of -a
       clpgrp -n GROUP                                               print the group's server
example: clpgrp -m failover1 -a server2""")


def operate(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("-s", "-t", "-m", "-n")
    timeout_s = arguments.seconds("--apito", DEFAULT_TIMEOUT_S)
    if arguments.has("-a") and action != "-m":
        raise BadOption(msg("-a is only for -m"))
    if action == "-n" and not arguments.operands:
        raise BadOption(msg("-n needs a group"))
    names = NameTable(control)
    node = names.find_node(arguments.value("-h"))
    states = ClusterStates(control.status())
    groups = [find("group", names.groups, name) for name in arguments.operands] or _all_for(action, names, states, node)
    if action == "-n":
        _require_state(states, groups[0], (UNKNOWN,))
        owner = states.owner(groups[0]["group"])
        write_lines([names.server_name(owner) if owner else "None"])
        return
    for group in groups:
        # Waiting for a start or stop in progress could mean waiting for the script that has called this command.
        _require_state(states, group, (UNKNOWN, STARTING, STOPPING))
        _require_place(names, states, group, action, node, arguments.has("-f"))
    target = {"-s": node, "-m": arguments.value("-a") and names.find_node(arguments.value("-a"))}.get(action, "")
    change_groups(control, states, [group["group"] for group in groups], action, target, timeout_s)


def change_groups(
    control: Control, before: ClusterStates, groups: Sequence[str], action: str, target: str, timeout_s: float
) -> None:
    """Start (-s), stop (-t) or move (-m) the groups, and wait for the result. Raises SundogError."""
    outcomes = GroupOutcomes(before.status)
    for group in groups:
        if action == "-m" and before.owner(group) == target:
            raise SundogError(
                msg("group {group} is already on {target}", group=group, target=target),
                msg("name another server with -a"),
            )
    for group in groups:
        control.request({"-s": "online", "-t": "offline", "-m": "move"}[action], group, target)

    def is_done(states: ClusterStates) -> bool:
        if action == "-t":
            return all(outcomes.has_stopped(states, group) for group in groups)
        return all(outcomes.has_started(states, group, target) for group in groups)

    wait_until(control, groups, timeout_s, is_done, () if action == "-t" else outcomes.list_starts(groups))


def _all_for(action: str, names: NameTable, states: ClusterStates, node: str) -> list[Named]:
    """Return the groups that the action concerns if none is named."""
    if action == "-s":
        groups = [group for group in names.groups if node in group["nodes"] and not states.owner(group["group"])]
    else:
        groups = [group for group in names.groups if group["group"] in states.groups_on(node)]
    if not groups:
        server = names.server_name(node)
        if action == "-s":
            problem = msg("no group is stopped and can start on {server}", server=server)
        else:
            problem = msg("no group is running on {server}", server=server)
        raise SundogError(
            problem,
            msg("see 'clpstat'"),
        )
    return groups


def _require_state(states: ClusterStates, group: Named, refused: Sequence[str]) -> None:
    state = states.group(group["group"])
    if state in refused:
        problem = {
            UNKNOWN: msg("group {group} is in an unknown state", group=group["name"]),
            STARTING: msg("group {group} is starting", group=group["name"]),
            STOPPING: msg("group {group} is stopping", group=group["name"]),
        }[state]
        raise SundogError(
            problem,
            msg("see 'sundog explain {group}'", group=group["group"]),
        )


def _require_place(
    names: NameTable, states: ClusterStates, group: Named, action: str, node: str, is_forced: bool
) -> None:
    owner = states.owner(group["group"])
    if action != "-s" and states.group(group["group"]) == OFFLINE:
        raise SundogError(msg("group {group} has already stopped", group=group["name"]))
    if action == "-s" and owner == node:
        raise SundogError(
            msg("group {group} has already started on {server}", group=group["name"], server=names.server_name(node))
        )
    if owner not in (None, node) and not (is_forced and action != "-m"):
        server = names.server_name(owner or "")
        remedy = (
            msg("move it with 'clpgrp -m {group} -h {server}'", group=group["name"], server=server)
            if action == "-s"
            else msg("add -h {server}", server=server)
        )
        raise SundogError(
            msg("group {group} has started on another server, {server}", group=group["name"], server=server), remedy
        )


COMMAND = ClpCommand(
    "clpgrp",
    USAGE,
    {**dict.fromkeys(("-s", "-t", "-m", "-n", "-f"), FLAG), **dict.fromkeys(("-h", "-a", "--apito"), VALUE)},
    "sundog group",
    operate,
    max_operands=1,
    unsupported={"-l": "sundog group move"},
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
