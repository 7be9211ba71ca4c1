"""clpcl: starts, stops, suspends and resumes the cluster, or its service on one server.

The coordinators keep running, so that any node can undo a stop. A stopped server is a drained node.
"""

import os
import sys

from sundog import polling, runtime
from sundog.clusterpro.commands.command_line import (
    FLAG,
    SUCCEEDED,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    describe_caller,
    write_lines,
)
from sundog.clusterpro.commands.names import NameTable
from sundog.clusterpro.commands.states import ClusterStates, is_active
from sundog.clusterpro.commands.waiting import DEFAULT_TIMEOUT_S, GroupOutcomes, calling_group, wait_until
from sundog.control.client import CLUSTER_FILE, CONTROL, START_COMMAND, Control
from sundog.errors import SundogError
from sundog.messages import msg

USAGE = msg("""\
usage: clpcl -s [-a | -h SERVER]                start the cluster, that server, or this one
       clpcl -t [-a | -h SERVER] [-w SECONDS]   stop it
       clpcl -r [-a | -h SERVER] [-w SECONDS]   stop and start it
       clpcl --suspend [--force] | --resume     leave the groups running without recovery, and end that
example: clpcl -t -a""")
_SVCADM_TIMEOUT_S = 60.0
_JOIN_TIMEOUT_S = 300.0
#: A drain that has not moved a group within this time may have no node to move it to.
_DRAIN_CHECK_S = 15.0
_POLL_S = 0.5


def operate(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("-s", "-t", "-r", "--suspend", "--resume")
    is_all = arguments.choose("-a", "-h", default="-h") == "-a"
    timeout_s = arguments.seconds("-w", 0) or arguments.seconds("--apito", DEFAULT_TIMEOUT_S)
    if action in ("--suspend", "--resume"):
        if arguments.has("-h"):
            raise BadOption(msg("{action} applies to the whole cluster, and takes no -h", action=action))
        reason = {"reason": "clpcl --suspend"} if action == "--suspend" else {}
        control.maintain(action[2:], caller=describe_caller(), **reason)
        write_lines([SUCCEEDED])
        return
    if action == "-r" and calling_group():
        raise SundogError(
            msg("a script of a group cannot wait for its own stop"), msg("use 'sundog group restart --no-wait'")
        )
    if action != "-t" and control.path == CONTROL and control.running() is None:
        _start_coordinator(control)
        # This server's service was stopped, so only its start is left to do.
        action = action if arguments.has("-a", "-h") else "-s"
    node = "" if is_all else NameTable(control).find_node(arguments.value("-h"))
    if action != "-s":
        _stop(control, node, timeout_s)
    if action != "-t":
        _start(control, node, timeout_s)


def _stop(control: Control, node: str, timeout_s: float) -> None:
    before = ClusterStates(control.status())
    serving = [
        name for name, entry in before.status["nodes"].items() if entry["state"] == "up" and not before.is_drained(name)
    ]
    groups = [
        name for name, group in before.status["groups"].items() if is_active(group) and node in ("", group["owner"])
    ]
    stops_cluster = node in ("", *serving) and (not node or len(serving) == 1)
    if stops_cluster:
        control.request("stop-cluster", "", "")
    else:
        control.maintain("suspend", node=node, reason="clpcl -t")
    outcomes = GroupOutcomes(before.status)
    check_at = runtime.current().monotonic() + _DRAIN_CHECK_S

    def is_done(states: ClusterStates) -> bool:
        remaining = [name for name in groups if not outcomes.has_stopped(states, name)]
        if remaining and node and states.is_drained(node) and runtime.current().monotonic() >= check_at:
            for name, reason in control.standbys().items():
                if name in remaining and states.status["groups"][name]["state"] == "online":
                    raise SundogError(
                        msg("group {group} stays on {node}: {reason}", group=name, node=node, reason=reason),
                        msg("stop it with 'clpgrp -t {group} -f'", group=name),
                    )
        # A start that follows ends the drain only if this node has learnt of it.
        return not remaining and (stops_cluster or states.is_drained(node))

    wait_until(control, groups, timeout_s, is_done)


def _start(control: Control, node: str, timeout_s: float) -> None:
    before = ClusterStates(control.status())
    nodes = [node] if node else list(before.status["nodes"])
    absent = [name for name in nodes if before.status["nodes"][name]["state"] != "up"]
    for name in filter(before.is_drained, nodes):
        control.maintain("resume", node=name)
    groups = [name for name, group in before.status["groups"].items() if group["wanted"] == "stopped"]
    if groups:
        control.request("start-cluster", "", "")
    if absent:
        raise SundogError(
            msg("no coordinator runs on {absent}", absent=", ".join(absent)),
            msg("run '{start_command}' there", start_command=START_COMMAND),
        )
    outcomes = GroupOutcomes(before.status)

    def is_done(states: ClusterStates) -> bool:
        automatic = [name for name in groups if states.status["groups"][name]["cause"]["code"] != "manual-start"]
        return not any(map(states.is_drained, nodes)) and all(outcomes.has_started(states, name) for name in automatic)

    wait_until(control, groups, timeout_s, is_done, outcomes.list_starts(groups))


def _start_coordinator(control: Control) -> None:
    """Enable Sundog's services, and wait until this node has quorum. Raises SundogError."""
    from sundog.system.run import CommandFailed, run

    if not os.path.exists(CLUSTER_FILE):
        raise SundogError(msg("this host is not in a cluster"), msg("run 'sundog init' or 'sundog join'"))
    program, *words = START_COMMAND.split()
    result = run([f"/usr/sbin/{program}", *words], timeout_s=_SVCADM_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    if not polling.wait_until(lambda: dict(control.running() or {}).get("leader"), _JOIN_TIMEOUT_S, _POLL_S):
        raise SundogError(
            msg("the coordinator has no quorum yet"),
            msg("run '{start_command}' on the other servers", start_command=START_COMMAND),
        )


COMMAND = ClpCommand(
    "clpcl",
    USAGE,
    {
        **dict.fromkeys(("-s", "-t", "-r", "--suspend", "--resume", "-a", "--force"), FLAG),
        **dict.fromkeys(("-h", "-w", "--apito"), VALUE),
    },
    "sundog cluster",
    operate,
    unsupported={
        **dict.fromkeys(("--web", "--api", "--ib"), "svcadm restart sundog/console"),
        "--alert": "sundog alert",
        "--return": "sundog node resume",
    },
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
