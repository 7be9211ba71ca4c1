"""Measures the downtime of groups with a pool after a power cut, and checks that no acknowledged write is lost.

groups:
  zone               the README's example: a pool, a zone and an address, in this order
  database           a pool, PostgreSQL and an address, in this order, under Sundog and under Pacemaker
  database-parallel  the same, but the address does not wait for the server

Run it as root; it installs Debian's packages. Each group and timeout gets a lab of its own, in which the products take
turns. In a turn, a client writes every 10 ms, the owner loses power, the writes are looked up on the new owner, and the
old owner boots. Downtime lasts from the cut to the first acknowledgement of a write that was sent after the owner died.
The exit status is 1 if a write was lost.
"""

import argparse
import json
import random
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test"), str(HERE)]

import peers  # noqa: E402
from contestants import Pacemaker, Sundog, wait_for  # noqa: E402
from pool_contestants import PacemakerDatabase, SundogDatabase, SundogZone, lay_out  # noqa: E402

from bench.all import measure_busy_percent  # noqa: E402
from sunlab.lab import Lab  # noqa: E402
from sunlab.measure import poll_results  # noqa: E402

GROUPS = ("zone", "database", "database-parallel")
#: The time that a host gets to finish its work after a boot, before the next turn of any product.
SETTLE_S = 5.0
#: A turn then waits a limited time for other work on the machine to fall below this share of the processors.
QUIET_PERCENT = 40
QUIET_WITHIN_S = 20.0
#: The client writes for a random time in this range, so that the cuts fall anywhere between two heartbeats.
WRITE_S = (2.0, 3.0)
DOWNTIME = "first write acknowledged"


class Turn(NamedTuple):
    """The result of one power cut."""

    steps: dict[str, float]  # in seconds after the cut
    acknowledged: int
    lost: int
    busy_percent: float  # of all processors, before the client started


def wait_for_write(log: Path, after: float) -> float:
    """Wait for a write that was sent after `after`, and return the time of the first acknowledgement."""

    def read_times() -> list[float]:
        return [write.done for write in poll_results.read(log) if write.ok and write.at > after]

    wait_for("an acknowledged write", lambda: bool(read_times()))
    return min(read_times())


def wait_for_quiet_machine() -> float:
    """Return how busy the processors are at the end of the wait, in percent."""
    deadline = time.monotonic() + QUIET_WITHIN_S
    while True:
        percent = measure_busy_percent()
        if percent < QUIET_PERCENT or time.monotonic() > deadline:
            return percent


def take_turn(lab: Lab, contestant: Any, log: Path) -> Turn:
    time.sleep(SETTLE_S)
    old_owner = contestant.wait_for_owner(contestant.hosts[0])
    busy_percent = wait_for_quiet_machine()
    log.write_text("")
    client = lab.popen("client", contestant.client_command(log))
    try:
        wait_for_write(log, 0.0)
        time.sleep(random.uniform(*WRITE_S))
        cut_at = time.time()
        contestant.cut(old_owner)
        acknowledged_at = wait_for_write(log, time.time())
    finally:
        client.terminate()
        client.wait(10)
    owner = contestant.wait_for_owner(next(host for host in contestant.hosts if host != old_owner))
    times = {**contestant.read_steps(owner), DOWNTIME: acknowledged_at}
    acknowledged = {write.number for write in poll_results.read(log) if write.ok}
    lost = acknowledged - contestant.take_writes(owner)
    summary = f"{old_owner} to {owner} in {acknowledged_at - cut_at:.3f} s; processors {busy_percent:.0f} % busy before"
    print(f"  {contestant.name}: {summary}", flush=True)
    contestant.boot(old_owner)
    return Turn({step: at - cut_at for step, at in times.items()}, len(acknowledged), len(lost), busy_percent)


def create_contestants(lab: Lab, folder: Path, group: str, timeout_s: float) -> list[Any]:
    if group == "zone":
        return [SundogZone(lab, timeout_s)]
    is_address_last = group == "database"
    return [SundogDatabase(lab, timeout_s, is_address_last), PacemakerDatabase(lab, folder, timeout_s, is_address_last)]


def measure(group: str, timeout_s: float, rounds: int) -> dict[str, list[Turn]]:
    """Return the turns of each product."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sundog-pools-")))
        lab = stack.enter_context(Lab.up(lay_out(folder, has_zone=group == "zone")))
        for node in lab.spec.nodes:
            lab.wait_booted(node)
        contestants = create_contestants(lab, folder, group, timeout_s)
        for contestant in contestants:
            print(f"{contestant.name}:", *map(": ".join, contestant.settings.items()), sep="\n  ", flush=True)
            stack.callback(contestant.close)
            contestant.start()
        turns: dict[str, list[Turn]] = {contestant.name: [] for contestant in contestants}
        print("Power cuts:")
        for _ in range(rounds):
            for contestant in contestants:
                turns[contestant.name].append(take_turn(lab, contestant, folder / "writes"))
        return turns


def median_time(turns: list[Turn], step: str) -> float:
    return statistics.median(turn.steps[step] for turn in turns)


def format_time(turns: list[Turn], step: str) -> str:
    times = [turn.steps[step] for turn in turns]
    return f"{statistics.median(times):.2f} ({min(times):.2f} to {max(times):.2f})"


def format_loss(turns: list[Turn]) -> str:
    return f"{sum(turn.lost for turn in turns)} of {sum(turn.acknowledged for turn in turns)}"


def format_report(products: dict[str, list[Turn]]) -> str:
    ours = products[Sundog.name]
    rows = [["seconds after the cut, median (range)", *products], ["---"] * (len(products) + 1)]
    for step in sorted(ours[0].steps, key=lambda step: median_time(ours, step)):
        rows.append([step, *(format_time(turns, step) for turns in products.values())])
    rows.append(["acknowledged writes lost", *map(format_loss, products.values())])
    lines = [f"| {' | '.join(row)} |" for row in rows]
    if Pacemaker.name in products:
        ratio = median_time(ours, DOWNTIME) / median_time(products[Pacemaker.name], DOWNTIME)
        lines += ["", f"Ratio of the median downtimes: {ratio:.2f}"]
    return "\n".join(lines)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("groups", nargs="*", metavar="GROUP", help="name them before --timeout; default: all")
    parser.add_argument("--rounds", type=int, default=5, help="power cuts for each product; default: 5")
    parser.add_argument(
        "--timeout",
        type=float,
        nargs="+",
        default=[1.0, 2.0],
        metavar="SECONDS",
        help="how long a host may be silent before a failover, 0.5 to 60; default: 1 and 2",
    )
    parser.add_argument("--json", type=Path, metavar="FILE", help="save every turn")
    options = parser.parse_args()
    for group in options.groups:
        if group not in GROUPS:
            parser.error(f"there is no group {group!r}; choose from {', '.join(GROUPS)}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not all(0.5 <= timeout_s <= 60 for timeout_s in options.timeout):
        parser.error("--timeout must be between 0.5 and 60")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: there is no directory {options.json.parent}")
    return options


def main() -> int:
    options = parse_options()
    records = []
    for group in options.groups or GROUPS:
        if group == "zone":
            peers.install()
        else:
            peers.install(*peers.PACEMAKER_PACKAGES, "postgresql")
        for timeout_s in options.timeout:
            print(f"## {group}, timeout of {timeout_s:g} s\n", flush=True)
            products = measure(group, timeout_s, options.rounds)
            print(f"\n{format_report(products)}\n", flush=True)
            for name, turns in products.items():
                records += [
                    {"group": group, "timeout_s": timeout_s, "product": name, **turn._asdict()} for turn in turns
                ]
            if options.json:
                options.json.write_text(json.dumps(records, indent=2) + "\n", encoding="utf-8")
    return 1 if any(record["lost"] for record in records) else 0


if __name__ == "__main__":
    sys.exit(main())
