"""Runs or removes a drill. The coordinator of the standby starts this module as a child process.

Usage: python -m sundog.drill.main run GROUP --timeout SECONDS --space BYTES [--kept NAME] [--hold] [--stopped NAME]...
       python -m sundog.drill.main clean [GROUP]

`run` prints events (events.py), and aborts at SIGTERM or at the end of its standard input.
"""

import argparse
import os
import sys
from collections.abc import Sequence

from sundog import resource
from sundog.config import install
from sundog.config.load import load
from sundog.drill import leftovers
from sundog.drill.events import FAILED, PASSED, DrillReporter
from sundog.drill.supervision import DrillSupervisor
from sundog.errors import SundogError
from sundog.messages import msg, text_of


def run_drill(
    name: str, timeout_s: float, space: int, kept: str = "", hold: bool = False, stopped: Sequence[str] = ()
) -> bool:
    reporter = DrillReporter(sys.stdout.fileno())
    supervisor = DrillSupervisor(reporter, timeout_s, space, kept, hold, stopped)
    try:
        cluster = load(os.path.join(install.DIRECTORY, install.FILE), resource.parameters())
        group = cluster.at_node(os.uname().nodename.split(".")[0]).groups.get(name)
        if group is None or group.replica is None:
            raise SundogError(msg("there is no group {name} with a zfs-replica resource", name=name))
        outcome, text = supervisor.run(group, group.replica)
    except (SundogError, OSError) as error:
        outcome, text = FAILED, text_of(error)
    reporter.send(event="end", outcome=outcome, text=text)
    return outcome == PASSED


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="sundog.drill.main")
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run")
    run.add_argument("group")
    run.add_argument("--timeout", type=float, required=True)
    run.add_argument("--space", type=int, required=True)
    run.add_argument("--kept", default="")
    run.add_argument("--hold", action="store_true")
    run.add_argument("--stopped", action="append", default=[])
    commands.add_parser("clean").add_argument("group", nargs="?", default="")
    options = parser.parse_args(arguments)
    os.environ.pop("SMF_FMRI", None)  # a resource type would take the coordinator's processes for its own
    os.umask(0o022)
    os.chdir("/")
    if options.command == "clean":
        return 0 if leftovers.clean(options.group) else 1
    has_passed = run_drill(options.group, options.timeout, options.space, options.kept, options.hold, options.stopped)
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
