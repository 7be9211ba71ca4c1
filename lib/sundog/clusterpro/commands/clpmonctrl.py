"""clpmonctrl: suspends and resumes monitors, and shows and clears their recovery counts."""

import sys
from collections.abc import Iterator

from sundog.clusterpro.commands.command_line import (
    FLAG,
    SUCCEEDED,
    VALUE,
    Arguments,
    ClpCommand,
    describe_caller,
    write_lines,
)
from sundog.clusterpro.commands.names import Named, NameTable, find
from sundog.clusterpro.commands.states import ClusterStates
from sundog.clusterpro.commands.status_layouts import RULE
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import msg

#: CLUSTERPRO's suspensions have no end, and Sundog's longest is a year.
LONGEST_SUSPENSION_S = 365 * 86400
USAGE = msg("""\
usage: clpmonctrl -s [-m MONITOR]   suspend the monitor, or all monitors, on every server
       clpmonctrl -r [-m MONITOR]   resume
       clpmonctrl -v [-m MONITOR]   show the recovery counts
       clpmonctrl -c [-m MONITOR]   clear the failures of the monitor's group
example: clpmonctrl -s -m genw1""")


def operate(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("-s", "-r", "-v", "-c")
    arguments.seconds("-w", 0)
    names = NameTable(control)
    names.find_node(arguments.value("-h"))
    monitors = [find("monitor", names.monitors, name) for name in arguments.options.get("-m", ())]
    for monitor in monitors if action in ("-s", "-r") else ():
        if not monitor["targets"]:
            raise SundogError(
                msg("monitor {monitor} has no health check that could be suspended", monitor=monitor["name"]),
                msg("use 'sundog timeouts stretch', or change protection in cluster.yaml"),
                code="unknown-monitor",
            )
    monitors = monitors or list(names.monitors)
    if not monitors:
        raise SundogError(msg("the cluster has no monitor"), code="no-monitor")
    states = ClusterStates(control.status())
    if action == "-v":
        write_lines([*(line for monitor in monitors for line in _count_lines(states, monitor)), RULE])
        return
    checks = list(dict.fromkeys(check for monitor in monitors for check in monitor["targets"]))
    if action == "-c":
        for group in dict.fromkeys(check.rpartition(".")[0] for check in checks):
            if group and states.status["groups"][group]["failures"]:
                control.request("clear", group, "")
    else:
        suspension = {"request": "suspend", "reason": "clpmonctrl -s", "for_s": LONGEST_SUSPENSION_S}
        for check in checks:
            group, _, name = check.rpartition(".")
            fields = suspension if action == "-s" else {"request": "resume"}
            control.ask(
                op="freeze", group=group, name=name, by=current_user_label(), caller=describe_caller(), **fields
            )
    write_lines([SUCCEEDED])


def _count_lines(states: ClusterStates, monitor: Named) -> Iterator[str]:
    """Yield a monitor's counts and limits. The coordinator does not report its restarts and final actions."""
    groups = {check.rpartition(".")[0] for check in monitor["targets"]} - {""}
    failovers = sum(
        failure["count"]
        for group in groups
        for failure in states.status["groups"][group]["failures"]
        if f"{group}.{failure['cause'].get('monitor') or failure['cause'].get('resource')}" in monitor["targets"]
    )
    settings = monitor["settings"]
    yield RULE
    yield f"  Resource          : {monitor['name']}"
    yield f"  Restart Count     : -/{settings.get('Maximum Reactivation Count', '-')}"
    yield f"  Failover Count    : {failovers}/{settings.get('Maximum Failover Count', '-')}"
    yield f"  FinalAction Count : -[{settings.get('Final Action', '-')}]"


COMMAND = ClpCommand(
    "clpmonctrl",
    USAGE,
    {**dict.fromkeys(("-s", "-r", "-v", "-c"), FLAG), **dict.fromkeys(("-m", "-h", "-w"), VALUE)},
    "sundog monitor",
    operate,
    unsupported={"-e": "sundog rehearse", "-n": "sundog rehearse"},
    statuses={
        "denied": 1,
        "bad-option": 2,
        "unsupported-option": 2,
        "no-monitor": 5,
        "unknown-monitor": 6,
        "no-coordinator": 10,
        "no-leader": 12,
        "unknown-server": 202,
    },
    other_status=255,
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
