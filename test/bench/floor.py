"""Compares Sundog's start, switchover and stop of a pool, a zone and an address with a script of the host's commands.

Without --host it uses the lab, and must run as root. With --host, --disk and --address it uses real illumos hosts, on
which Sundog is installed but not configured. SHELL runs a shell line there as root: 'ssh root@n1', or 'sh -c' for this
host. A switchover needs two hosts that share the slice.

The benchmark refuses a host that belongs to a cluster, a slice that is not blank, and an address that answers. It
creates a pool, a zone and a configuration, and removes them afterwards. One host is never reset. Two hosts form a real
cluster, so the group's owner resets itself if it loses the other host for a minute.

Sundog and floor_parts/plain.sh take turns with the same pool and zone. Sundog's time runs from the request to the
coordinator until its journal has the result, so it includes the ledger, every permit and every check. A switchover is
the sum of the two hosts' parts, without the message between them. The script stays on the first host, so its
switchover is its stop plus its start, and the hosts should be alike. Downtime is the part of a switchover in which no
host has the address. A first turn of Sundog is not counted.
"""

import argparse
import contextlib
import ipaddress
import json
import re
import shlex
import shutil
import statistics
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

sys.path[:1] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("lib", "test")]

from bench.floor_parts.testbed import BenchFailed, BenchHost, define_groups, set_up  # noqa: E402
from bench.floor_parts.turns import PlainScript, SundogCluster, Timing  # noqa: E402

MAX_GROUPS = 40


def format_steps(timing: Timing) -> str:
    return ", ".join(f"{step} {seconds:.2f}" for step, seconds in timing.steps.items())


def format_times(seconds: Sequence[float]) -> str:
    return f"{statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f})"


def measure(script: PlainScript, sundog: SundogCluster, rounds: int) -> dict[str, Any]:
    """Print when each step of each turn ended, and return the times and the ratio of each phase."""
    sundog.take_turn()  # configures the zone on each host, and includes its first boot
    rows: dict[str, Any] = {}
    for _ in range(rounds):
        for key, contestant in ("script_s", script), ("sundog_s", sundog):
            for phase, timing in contestant.take_turn().items():
                print(f"  {contestant.title}, {phase}: {format_steps(timing)}", flush=True)
                rows.setdefault(phase, {}).setdefault(key, []).append(round(timing.took_s, 3))
    for phase, row in rows.items():
        row["ratio"] = round(statistics.median(row["sundog_s"]) / statistics.median(row["script_s"]), 2)
        times = f"script {format_times(row['script_s'])}, Sundog {format_times(row['sundog_s'])}"
        print(f"{phase}: {times}, ratio {row['ratio']:.2f}", flush=True)
    return rows


def split_shell(text: str) -> list[str]:
    try:
        words = shlex.split(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r}: {error}") from None
    if not words or not shutil.which(words[0]):
        raise argparse.ArgumentTypeError(f"{text!r} is not a command; give one that reaches the host: 'ssh root@n1'")
    return words


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="turns of each contestant; default: 5")
    parser.add_argument("--json", type=Path, metavar="FILE", help="save the times and ratios")
    parser.add_argument("--groups", type=int, default=1, help="in the lab: how many groups start at once")
    parser.add_argument("--profile", action="store_true", help="in the lab: print each process with its cost")
    parser.add_argument(
        "--host", type=split_shell, action="append", default=[], metavar="SHELL", help="such as 'ssh root@n1'"
    )
    parser.add_argument("--disk", metavar="SLICE", help="a blank slice for the pool, such as c0t1d0s0")
    parser.add_argument("--address", type=ipaddress.IPv4Interface, help="a free address, such as 10.0.0.99/24")
    parser.add_argument("--brand", default="sparse", help="the zone's brand; default: sparse")
    options = parser.parse_args()
    if options.rounds < 1 or not 1 <= options.groups <= MAX_GROUPS:
        parser.error(f"--rounds must be at least 1, and --groups between 1 and {MAX_GROUPS}")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: there is no directory {options.json.parent}")
    if options.host or options.disk or options.address:
        if len(options.host) not in (1, 2) or not options.address or not options.disk:
            parser.error("real hosts need --host once or twice, --disk with a slice, and --address")
        if not re.fullmatch(r"\w+s\d+", options.disk):
            parser.error("--disk needs the name of a slice without its directory, such as c0t1d0s0")
        if options.address.network.num_addresses == 1:
            parser.error("--address needs the prefix length of the hosts' network, as in 10.0.0.99/24")
        if options.profile or options.groups > 1:
            parser.error("--groups and --profile need the lab")
    return options


def main() -> None:
    options = parse_options()
    with contextlib.ExitStack() as stack:
        if options.host:
            hosts = [BenchHost(shell) for shell in options.host]
            groups = define_groups([options.disk], options.address)
        else:
            from bench.floor_parts import lab_hosts  # imported late: the lab needs Linux

            hosts, groups = stack.enter_context(lab_hosts.boot_lab(options.groups))
        stack.enter_context(set_up(hosts, groups, options.brand))
        script, sundog = PlainScript(hosts[:1], groups), SundogCluster(hosts, groups)
        rows = measure(script, sundog, options.rounds)
        if options.json:
            options.json.write_text(json.dumps(rows, indent=2) + "\n", encoding="utf-8")
        if options.profile:
            lab_hosts.print_profile(script)
            lab_hosts.print_profile(sundog)


if __name__ == "__main__":
    try:
        main()
    except BenchFailed as failed:
        sys.exit(str(failed))
