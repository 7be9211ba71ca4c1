"""Compares Sundog with Pacemaker + Corosync and keepalived, under the same power cuts in one run.

usage: python test/bench/compare/main.py [--rounds 10] [--timeout 1 2] [--out FOLDER]

Run it as root; it installs the peers' Debian packages. Four clusters run at once, each with three hosts and the same
detection time: the two peers, and Sundog without and with a fence device. One client polls each floating address every
10 ms over new TCP connections. Each value of --timeout gets a lab of its own.

The idle CPU and memory of the daemons are measured first. In each round, the owner of each product then loses power in
turn, and boots again. Downtime lasts from the cut to the first reply from another host to a poll sent after the cut.
The results go to compare.md, compare.json and compare-TIMEOUTs.svg in FOLDER. pools.py measures groups with a pool.
"""

import argparse
import json
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test"), str(HERE)]

import peers  # noqa: E402
from contestants import PORT, Keepalived, Pacemaker, Sundog, SundogWithBmc, everyone, lay_out, wait_for  # noqa: E402
from plot import bars  # noqa: E402

from sunlab.lab import Lab  # noqa: E402
from sunlab.measure import poll_results  # noqa: E402
from sunlab.measure.process_usage import cpu_s, memory_mb  # noqa: E402

_ANSWER_WITHIN_S = 60.0
#: The figures that are compared: a description, the key of the figure, the two clusters, and the goal for their ratio.
RATIOS = (
    ("downtime with a fence device", "downtime_s", SundogWithBmc.name, Keepalived.name, "below 1.0"),
    ("downtime without a fence device", "downtime_s", Sundog.name, Pacemaker.name, "0.33"),
    ("idle CPU", "cpu_percent", Sundog.name, Pacemaker.name, "1.0"),
    ("resident memory", "resident_mb", Sundog.name, Pacemaker.name, "none"),
)


class Compare:
    def __init__(self, contestants: list[Any], polls: Path) -> None:
        self.contestants = contestants
        self.polls = polls
        self.offset = 0
        self.heard: list[poll_results.PollResult] = []
        self.found: dict[str, dict[str, Any]] = {
            one.name: {
                "settings": one.settings,
                "downtime_s": [],
                "cpu_percent": [],
                "resident_mb": [],
                "private_mb": [],
            }
            for one in contestants
        }

    def listen(self) -> list[poll_results.PollResult]:
        """Read the new polls, and return the successful ones since the last power cut."""
        with open(self.polls, encoding="utf-8") as file:
            file.seek(self.offset)
            text = file.read()
        whole = text[: text.rfind("\n") + 1]
        self.offset += len(whole.encode())
        for line in whole.splitlines():
            fact = json.loads(line)
            if fact["ok"]:
                self.heard.append(
                    poll_results.PollResult(fact["at"], fact["done"], fact["service"], fact["n"], True, fact["by"])
                )
        return self.heard

    def answer(self, service: str, after: float, but: str = "") -> poll_results.PollResult:
        """Wait for the first reply to a poll sent after `after`, from a host other than `but`."""
        found: list[poll_results.PollResult] = []

        def look() -> bool:
            found[:] = [one for one in self.listen() if one.service == service and one.at > after and one.by != but]
            return bool(found)

        wait_for(f"an answer of {service}", look, _ANSWER_WITHIN_S)
        return min(found, key=lambda one: one.done)

    def idle(self, seconds: float) -> None:
        """Measure the CPU and memory of each host's daemons while the service is only being polled."""
        hosts = [(one, host, one.daemons(host)) for one in self.contestants for host in one.hosts]
        before = {host: sum(map(cpu_s, pids)) for _, host, pids in hosts}
        began = time.monotonic()
        time.sleep(seconds)
        took = time.monotonic() - began
        for one, host, pids in hosts:
            row = self.found[one.name]
            row["cpu_percent"].append(100 * (sum(map(cpu_s, pids)) - before[host]) / took)
            row["resident_mb"].append(sum(memory_mb(pid, "Rss:") for pid in pids))
            row["private_mb"].append(sum(memory_mb(pid, "Private_") for pid in pids))

    def round(self) -> None:
        for one in self.contestants:
            service = one.service
            owner = self.answer(service, time.time()).by
            self.heard.clear()
            cut = time.time()
            one.cut(owner)
            answered = self.answer(service, cut, owner).done
            self.found[one.name]["downtime_s"].append(answered - cut)
            print(f"  {one.name}: {owner} cut, answered after {answered - cut:.3f} s", flush=True)
            one.boot(owner)
            time.sleep(2)  # a pause before the next product's power cut


def format_ratios(found: dict[str, dict[str, Any]]) -> list[str]:
    """Return a table with the ratios of the medians."""
    lines = ["| figure | ratio of | ratio | goal |", "| --- | --- | --- | --- |"]
    for figure, key, ours, theirs, goal in RATIOS:
        divisor = statistics.median(found[theirs][key])
        ratio = f"{statistics.median(found[ours][key]) / divisor:.2f}" if divisor else "undefined"
        lines.append(f"| {figure} | {ours} to {theirs} | {ratio} | {goal} |")
    return lines


def markdown(found: dict[str, dict[str, Any]], timeout_s: float) -> str:
    lines = [
        f"## Timeout of {timeout_s:g} s",
        "",
        "| | downtime after a power cut, median (least to most), s | beyond the timeout | CPU, % of a core a host | "
        "resident, MB a host | private, MB a host |",
        "| --- | --- | --- | --- | --- | --- |",
    ]
    for name, row in found.items():
        down = row["downtime_s"]
        middle = statistics.median(down)
        lines.append(
            f"| {name} | {middle:.2f} ({min(down):.2f} to {max(down):.2f}), {len(down)} cuts | "
            f"{middle - timeout_s:.2f} | "
            + " | ".join(f"{statistics.median(row[what]):.1f}" for what in ("cpu_percent", "resident_mb", "private_mb"))
            + " |"
        )
    lines += ["", *format_ratios(found)]
    lines += ["", "| | settings |", "| --- | --- |"]
    lines += [
        f"| {name} | " + "; ".join(f"{key}: {value}" for key, value in row["settings"].items()) + " |"
        for name, row in found.items()
    ]
    return "\n".join(lines) + "\n"


def run(folder: Path, rounds: int, seconds: float, timeout_s: float) -> dict[str, dict[str, Any]]:
    with Lab.up(lay_out(folder)) as lab:
        for node in lab.spec.nodes:
            lab.wait_booted(node)
        contestants = everyone(lab, folder, timeout_s)
        polls = folder / "polls"
        polls.unlink(missing_ok=True)
        try:
            for one in contestants:
                one.start()
            client = lab.popen(
                "client",
                [
                    sys.executable,
                    "-m",
                    "sunlab.measure.poller",
                    "--write-each",
                    "1000000000",
                    "--out",
                    str(polls),
                    *(f"{one.service}={one.address}:{PORT}" for one in contestants),
                ],
            )
            try:
                wait_for("the poller", polls.exists, 30)
                compare = Compare(contestants, polls)
                for one in contestants:
                    compare.answer(one.service, 0.0)
                time.sleep(5)
                compare.idle(seconds)
                for _ in range(rounds):
                    compare.round()
                return compare.found
            finally:
                client.terminate()
                client.wait(10)
        finally:
            for one in contestants:
                one.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--timeout", type=float, nargs="+", default=[1.0, 2.0], metavar="SECONDS")
    parser.add_argument("--seconds", type=float, default=20, help="how long CPU is counted")
    parser.add_argument("--out", type=Path, metavar="FOLDER")
    options = parser.parse_args()
    peers.install(*peers.PACEMAKER_PACKAGES, "keepalived")
    folder = options.out or Path(tempfile.mkdtemp(prefix="sundog-compare-"))
    folder.mkdir(parents=True, exist_ok=True)
    results = {}
    report = ""
    for timeout_s in options.timeout:
        print(f"timeout of {timeout_s:g} s", flush=True)
        found = results[f"{timeout_s:g}s"] = run(folder, options.rounds, options.seconds, timeout_s)
        report += markdown(found, timeout_s) + "\n"
        (folder / "compare.json").write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")
        (folder / "compare.md").write_text(report, encoding="utf-8")
        (folder / f"compare-{timeout_s:g}s.svg").write_text(
            bars({name: row["downtime_s"] for name, row in found.items()}, timeout_s), encoding="utf-8"
        )
    print(f"{report}{folder}/compare.md, .json, .svg")
    return 0


if __name__ == "__main__":
    sys.exit(main())
