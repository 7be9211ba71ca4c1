"""clprsc: stops and starts single resources of a running group, as `sundog resource stop` and `start` do."""

import sys
from collections.abc import Mapping, Sequence

from sundog.clusterpro.commands.command_line import (
    FLAG,
    SUCCEEDED,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    write_lines,
)
from sundog.clusterpro.commands.names import Named, NameTable, find
from sundog.clusterpro.commands.states import OFFLINE, ONLINE, UNKNOWN, ClusterStates
from sundog.clusterpro.commands.waiting import DEFAULT_TIMEOUT_S, calling_group
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import REPLY_TIMEOUT_S, Control
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.errors import SundogError
from sundog.messages import msg

USAGE = msg("""\
usage: clprsc -s RESOURCE [-h SERVER] [-f] [--apito SECONDS]   start; with -f also the resources that it needs
       clprsc -t RESOURCE [-h SERVER] [-f] [--apito SECONDS]   stop; with -f also the resources that need it
       clprsc -n RESOURCE                                      print the resource's server
example: clprsc -t exec1""")


def operate(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("-s", "-t", "-n")
    wait_s = int(min(arguments.seconds("--apito", DEFAULT_TIMEOUT_S), MAX_RESTART_WAIT_S))
    if not arguments.operands:
        raise BadOption(msg("the resource is missing"))
    names = NameTable(control)
    resource = find("resource", names.resources, arguments.operands[0])
    group = resource["group"]
    states = _read_states(control, names, group)
    owner = states.owner(group)
    if action == "-n":
        state = states.resource(group, resource["resource"])
        if state == UNKNOWN:
            raise SundogError(
                msg("resource {resource} is in an unknown state", resource=resource["name"]),
                msg("see 'sundog explain {group}'", group=group),
            )
        write_lines([names.server_name(owner) if owner and state != OFFLINE else "None"])
        return
    if states.group(group) != ONLINE or owner is None or states.status["groups"][group].get("doing"):
        raise SundogError(
            msg("group {group} is not online, or is starting or stopping resources", group=names.group_name(group)),
            msg(
                "Sundog starts a group only as a whole: see 'sundog status {group}' and 'sundog group online {group}'",
                group=group,
            ),
        )
    if owner != names.find_node(arguments.value("-h")):
        raise SundogError(
            msg("group {group} runs on another server", group=names.group_name(group)),
            msg("add -h {server}", server=names.server_name(owner)),
        )
    members = {entry["resource"]: entry for entry in names.resources if entry["group"] == group}
    order = _plan(members, states, resource, action == "-t", arguments.has("-f"))
    # The monitor that runs this command would be ended with the resources that it waits for.
    wait_s = 0 if calling_group() == group and action == "-t" else wait_s
    client = Control(control.path, wait_s + REPLY_TIMEOUT_S, message_ids=True)
    if action == "-t":
        _stop(client, group, order, wait_s)
    else:
        _start(client, states, group, order, wait_s)


def _read_states(control: Control, names: NameTable, group: str) -> ClusterStates:
    """Return the states as the group's owner knows them."""
    states = ClusterStates(control.status())
    owner = states.owner(group)
    if owner in (None, names.node):
        return states
    reply = control.ask(op="node-statuses", nodes=[owner])
    if owner not in reply["statuses"]:
        raise SundogError(
            msg(
                "server {server} does not reply: {reason}",
                server=names.server_name(owner or ""),
                reason=reply["unreached"][owner],
            )
        )
    return ClusterStates(reply["statuses"][owner])


def _plan(
    members: Mapping[str, Named], states: ClusterStates, resource: Named, is_stop: bool, is_forced: bool
) -> list[str]:
    """Return the resources to stop or start. Each comes after those that it needs."""
    from graphlib import TopologicalSorter

    order = list(TopologicalSorter({name: entry["needs"] for name, entry in members.items()}).static_order())
    related = {resource["resource"]}
    for name in order if is_stop else reversed(order):
        if is_stop and related.intersection(members[name]["needs"]):
            related.add(name)
        elif not is_stop and name in related:
            related.update(members[name]["needs"])
    is_stopped = {name: states.resource(resource["group"], name) == OFFLINE for name in related}
    due = [name for name in order if name in related and is_stopped[name] != is_stop]
    if resource["resource"] not in due and (is_stop or not states.is_frozen(resource["targets"][0])):
        if is_stop:
            raise SundogError(msg("resource {resource} has already stopped", resource=resource["name"]))
        raise SundogError(msg("resource {resource} has already started", resource=resource["name"]))
    others = ", ".join(members[name]["name"] for name in due if name != resource["resource"])
    if others and not is_forced:
        if is_stop:
            problem = msg("resource {resource} is needed by {others}", resource=resource["name"], others=others)
        else:
            problem = msg("resource {resource} needs the stopped {others}", resource=resource["name"], others=others)
        raise SundogError(
            problem,
            msg("add -f to include them"),
        )
    return due or [resource["resource"]]


def _stop(control: Control, group: str, order: Sequence[str], wait_s: int) -> None:
    """Each dependent gets a record of its own, because `clprsc -s` starts only the resource that it names."""
    is_done = _request(control, "stop", group, order[0], wait_s)
    for name in order[1:]:
        _request(control, "stop", group, name, 0)
    write_lines([SUCCEEDED if is_done else "The request is accepted, and continues in the background."])


def _start(control: Control, states: ClusterStates, group: str, order: Sequence[str], wait_s: int) -> None:
    for name in order:
        _request(control, "start", group, name, max(wait_s, 1))
        if states.is_frozen(f"{group}.{name}"):  # the ledger may still hold the suspension of an old stop
            control.ask(op="freeze", request="resume", group=group, name=name, by=current_user_label())
    write_lines([SUCCEEDED])


def _request(control: Control, request: str, group: str, name: str, wait_s: int) -> bool:
    """Stop or start a resource, and return whether that is complete. Raises SundogError."""
    reply = control.ask(
        op="resource-switch",
        request=request,
        group=group,
        resource=name,
        wait_s=wait_s,
        reason="stopped with clprsc",
        by=current_user_label(),
    )
    if reply["result"] == "failed" or reply["result"] == "running" and wait_s:
        reason = reply["reason"] or msg("no result within {wait_s} s; the operation continues", wait_s=wait_s)
        if request == "stop":
            problem = msg("{group}.{resource} did not stop: {reason}", group=group, resource=name, reason=reason)
        else:
            problem = msg("{group}.{resource} did not start: {reason}", group=group, resource=name, reason=reason)
        raise SundogError(problem, msg("see 'sundog status {group}'", group=group))
    return bool(reply["result"] == "done")


COMMAND = ClpCommand(
    "clprsc",
    USAGE,
    {**dict.fromkeys(("-s", "-t", "-n", "-f"), FLAG), "-h": VALUE, "--apito": VALUE},
    "sundog resource",
    operate,
    max_operands=1,
    unsupported={"-v": "sundog status GROUP"},
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
