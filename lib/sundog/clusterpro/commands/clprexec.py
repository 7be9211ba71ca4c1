"""clprexec: asks a server of this or of a remote cluster for a failover, or a remote cluster to run a script.

A remote cluster receives an event, and its own configuration decides what runs.
"""

import re
import sys

from sundog import polling, runtime
from sundog.clusterpro.commands.clpgrp import change_groups
from sundog.clusterpro.commands.command_line import (
    SUCCEEDED,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    UnsupportedOption,
    write_lines,
)
from sundog.clusterpro.commands.names import NameTable, find
from sundog.clusterpro.commands.states import ERROR, ONLINE, ClusterStates
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import msg

USAGE = msg("""\
usage: clprexec --failover GROUP -h ADDRESS [-w SECONDS]   move the group away from that server
       clprexec --script FILE -h ADDRESS [-w SECONDS]      send an event named after FILE to that remote cluster
example: clprexec --script restart.sh -h 10.0.1.1""")
_DEFAULT_TIMEOUT_S = 180.0
_POLL_S = 0.2


def request(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("--failover", "--script")
    timeout_s = arguments.seconds("-w", _DEFAULT_TIMEOUT_S)
    if not arguments.value("-h"):
        raise BadOption(msg("-h is required"))
    subject = arguments.value(action)
    hosts = arguments.value("-h").split(",")
    names = NameTable(control)
    remote = [name for name, addresses in names.remote_clusters.items() if {name, *addresses}.intersection(hosts)]
    if remote:
        event = re.sub(r"[^A-Za-z0-9_-]", "-", subject if action == "--script" else f"failover-{subject}")
        _send_event(control, remote[0], event, timeout_s)
        return
    if action == "--script":
        raise UnsupportedOption(
            msg(
                "{host} is not an address of a remote cluster, and --script is supported only for those", host=hosts[0]
            ),
            msg("add the cluster under cluster_links, and see 'sundog event send'"),
        )
    nodes = [names.find_node(host) for host in hosts]
    group = find("group", names.groups, subject)["group"]
    states = ClusterStates(control.status())
    if states.owner(group) not in nodes or states.group(group) not in (ONLINE, ERROR):
        raise SundogError(
            msg("group {group} is not online on {host}", group=subject, host=arguments.value("-h")),
            msg("see 'clpstat'"),
        )
    change_groups(control, states, [group], "-m", "", timeout_s)


def _send_event(control: Control, cluster: str, event: str, timeout_s: float) -> None:
    deadline = runtime.current().monotonic() + timeout_s
    sent = control.ask(op="event-send", link=cluster, event=event, by=current_user_label())["id"]
    for _ in polling.attempts(polling.time_left(deadline), _POLL_S):
        for row in control.ask(op="events", id=sent)["events"]:
            if row["state"] == "failed":
                raise SundogError(
                    msg("cluster {cluster}, event {event}: {text}", cluster=cluster, event=event, text=row["text"]),
                    msg("see 'sundog event list'"),
                )
            if row["state"] == "done":
                write_lines([SUCCEEDED])
                return
    raise SundogError(
        msg(
            "cluster {cluster} has not replied within {timeout_s:g} s; event {event} stays queued",
            cluster=cluster,
            timeout_s=timeout_s,
            event=event,
        ),
        msg("see 'sundog event list'"),
    )


COMMAND = ClpCommand(
    "clprexec",
    USAGE,
    dict.fromkeys(("--failover", "--script", "-h", "-w"), VALUE),
    "sundog event send",
    request,
    unsupported={"-r": "sundog group move", "-o": "sundog event list"},
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
