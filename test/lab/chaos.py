"""Chaos test: run a cluster under random faults, and check from outside that it stays safe.

usage: python test/lab/chaos.py [--minutes 30] [--seed N] [--storm SECONDS] [--out FOLDER] [--idle-hosts]

Run it as root. Storms of faults alternate with calm periods. The faults are power cuts, freezes, one-way or two-way
cuts of one or both networks, hanging or slow disks, and killed daemons. In a calm period all faults are undone, and
every group must come online on exactly one node within a time limit. Throughout the run, clients write numbered records
to the two groups with pools. A group that is active on two nodes is a violation, and so is an acknowledged write that
is missing at the end. Ordinary administration (lab/administration.py) goes on all the time, except with --idle-hosts.

A host that has a group's pool is frozen only for less than the timeout. After a longer freeze it could write between
its resume and its reset, which is why the pool of a guest without a fence device waits for an operator.

The exit status is 0 without violations and 1 otherwise. FOLDER receives the nodes' journals and a merged timeline.
"""

import argparse
import contextlib
import json
import random
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.administration import Administrator  # noqa: E402
from lab.chaos_site import (  # noqa: E402
    DAEMONS,
    FAULTY,
    GROUPS,
    NODES,
    POOL_GROUPS,
    TIMEOUT_S,
    boot_cluster,
    journal,
    kill_daemon,
    owners,
    write_lab_files,
)
from lab.chaos_watch import WATCHED  # noqa: E402
from lab.site import Site  # noqa: E402
from sunlab import cgroups  # noqa: E402
from sunlab.demo import shop  # noqa: E402
from sunlab.lab import Lab, LabError  # noqa: E402
from sunlab.measure import poll_results  # noqa: E402

CALM_WITHIN_S = 120.0  # Time limit from the end of a storm until every group is online. It allows for a busy machine.
_PAUSE_S = (0.2, 4.0)  # range of the pause between two faults
_NETWORKS = ("public", "private")
_CUTS = (("private", False), (None, False), (None, True))  # (network, or None for both; whether the cut is one-way)
_DISK_FAULTS = ("hang", "slow 100")


@dataclass
class Report:
    """The results of one run."""

    seed: int
    minutes: float = 0.0
    faults: dict[str, int] = field(default_factory=dict)
    storms: int = 0
    chores: dict[str, int] = field(default_factory=dict)  # completed in the background
    # Seconds from the end of each storm until all groups were online.
    calm_s: list[float] = field(default_factory=list)
    looks: int = 0
    activations: int = 0
    doubles: list[dict[str, Any]] = field(default_factory=list)
    thawed: list[dict[str, Any]] = field(default_factory=list)
    acknowledged: int = 0
    lost: dict[str, list[int]] = field(default_factory=dict)
    violations: list[str] = field(default_factory=list)

    def lines(self) -> list[str]:
        faults = ", ".join(f"{count} {name}" for name, count in sorted(self.faults.items()))
        slowest = max((one["lasted_s"] for one in self.thawed), default=0.0)
        return [
            f"seed {self.seed}, {self.minutes:.1f} minutes, {self.storms} storms: {faults}",
            f"double activations {len(self.doubles)} in {self.looks} samples; {self.activations} activations; "
            f"{len(self.thawed)} thawed beside the new owner until their reset, at most {slowest:.3f} s",
            f"acknowledged writes {self.acknowledged}, lost {sum(map(len, self.lost.values()))}",
            f"chores completed in the background: {sum(self.chores.values())}",
            f"healed to all groups online: at most {max(self.calm_s, default=0.0):.1f} s",
            *(f"VIOLATION: {text}" for text in self.violations),
        ]


class Storm:
    """Injects one fault after another, and undoes each at a random time. Each fault is logged through `say`."""

    def __init__(self, lab: Lab, dice: random.Random, say: Callable[[str], None], count: dict[str, int]) -> None:
        self.lab = lab
        self.dice = dice
        self.say = say
        self.count = count
        self.due: list[tuple[float, str, Callable[[], None]]] = []
        self.busy: set[str] = set()  # nodes that are off or frozen

    def blow(self, seconds: float) -> None:
        """Inject faults for `seconds`, then undo all of them.

        The first storm of a run begins with one fault of every kind, however long that takes.
        """
        end = time.monotonic() + seconds
        owed = [] if self.count else self.every_kind()
        kinds = (self.kill, self.freeze, self.any_cut, self.any_cut, self.disk, self.daemon)
        while owed or time.monotonic() < end:
            before = sum(self.count.values())
            (owed[-1] if owed else self.dice.choice(kinds))()
            if owed and sum(self.count.values()) > before:
                owed.pop()
            until = time.monotonic() + self.dice.uniform(*_PAUSE_S)
            if not owed:
                until = min(until, max(end, time.monotonic() + 1.0))
            while time.monotonic() < until:
                self.undo(time.monotonic())
                time.sleep(0.02)
        self.undo(float("inf"))

    def every_kind(self) -> list[Callable[[], None]]:
        kinds = [
            self.kill,
            self.freeze,
            *(partial(self.cut, *kind) for kind in _CUTS),
            *(partial(self.disk, fault) for fault in _DISK_FAULTS),
            *(partial(self.daemon, name) for name in DAEMONS),
        ]
        self.dice.shuffle(kinds)
        return kinds

    def undo(self, now: float) -> None:
        for fault in [fault for fault in self.due if fault[0] <= now]:
            self.due.remove(fault)
            self.say(f"over: {fault[1]}")
            fault[2]()

    def later(self, what: str, low: float, high: float, undo: Callable[[], None]) -> None:
        self.say(what)
        self.count[what.split()[0]] = self.count.get(what.split()[0], 0) + 1
        self.due.append((time.monotonic() + self.dice.uniform(low, high), what, undo))

    def victim(self) -> str | None:
        free = [node for node in NODES if node not in self.busy and node in self.lab.init_pids()]
        return self.dice.choice(free) if free else None

    def kill(self) -> None:
        node = self.victim()
        if node is not None:
            self.busy.add(node)
            self.lab.kill(node)
            self.later(f"kill {node}", 1.0, 10.0, lambda: self.boot(node))

    def boot(self, node: str) -> None:
        self.busy.discard(node)
        if node not in self.lab.init_pids():
            with contextlib.suppress(RuntimeError):  # the next calm period retries the boot
                self.lab.boot(node)

    def freeze(self) -> None:
        node = self.victim()
        if node is not None:
            try:
                pools = Path(f"/proc/{self.lab.pid(node)}/mounts").read_text()
                self.lab.freeze(node)
            except (OSError, LabError):  # the host has just reset itself
                return
            self.busy.add(node)
            longest = 0.6 * TIMEOUT_S if any(f" {group.mount} " in pools for group in POOL_GROUPS) else 3 * TIMEOUT_S
            self.later(f"freeze {node}", 0.1, longest, lambda: self.thaw(node))

    def thaw(self, node: str) -> None:
        self.busy.discard(node)
        if node in self.lab.init_pids():
            self.lab.thaw(node)

    def any_cut(self) -> None:
        self.cut(self.dice.choice((None, *_NETWORKS)), self.dice.random() < 0.4)

    def cut(self, network: str | None, one_way: bool) -> None:
        node = self.dice.choice(NODES)
        peer = self.dice.choice((None, *(other for other in NODES if other != node)))
        self.lab.cut(node, network, peer, one_way)
        way = "one way" if one_way else "both ways"
        self.later(f"cut {node} from {peer or 'all'} on {network or 'both networks'} {way}", 0.3, 8.0, self.lab.heal)

    def disk(self, fault: str = "") -> None:
        node = self.victim()
        disk = self.dice.choice(FAULTY)
        if node is not None:
            fault = fault or self.dice.choice(_DISK_FAULTS)
            self.lab.disk(node, disk, fault)
            self.later(f"disk {disk} of {node}: {fault}", 0.5, 8.0, lambda: self.mend(node, disk))

    def mend(self, node: str, disk: str) -> None:
        self.lab.disk(node, disk, "ok")

    def daemon(self, name: str = "") -> None:
        node = self.victim()
        name = name or self.dice.choice(("sundogd", "sundogd", "failfast"))
        if node is not None and kill_daemon(self.lab, node, name):
            self.later(f"daemon {name} of {node} killed", 0.0, 0.0, lambda: None)


class Chaos:
    def __init__(self, lab: Lab, folder: Path, seed: int, storm_s: float) -> None:
        """One run: the storms, the calm periods between them, and the final checks."""
        self.lab = lab
        self.folder = folder
        self.storm_s = storm_s
        self.dice = random.Random(seed)
        self.report = Report(seed)
        self.events: list[tuple[float, str, str]] = []
        self.polls = folder / "polls"
        self.watched = folder / "watch"

    def say(self, text: str) -> None:
        self.events.append((time.time(), "chaos", text))

    def run(self, minutes: float, has_chores: bool = True) -> Report:
        boot_cluster(self.lab)
        pools = {group.name: group.mount.lstrip("/") for group in POOL_GROUPS}
        administrator = Administrator(Site(self.lab, NODES), pools, self.report.seed)
        self.report.chores = administrator.completed
        if has_chores:
            administrator.do_each_once()
        watch = subprocess.Popen(
            [sys.executable, "-m", "lab.chaos_watch", self.lab.spec.lab, str(self.watched)],
            env={"PYTHONPATH": f"{TOP}/lib:{TOP}/test", "PATH": "/usr/sbin:/usr/bin"},
        )
        services = [f"{group.name}={group.address}:{group.port}" for group in GROUPS if group.port]
        client = self.lab.popen(
            "client",
            [
                sys.executable,
                "-m",
                "sunlab.measure.poller",
                "--every",
                "0.04",
                "--write-each",
                "2",
                "--out",
                str(self.polls),
                *services,
            ],
        )
        began = time.monotonic()
        try:
            shop.wait_for("answers", lambda: self.polls.exists() and bool(poll_results.read(self.polls)), 30)
            with administrator.working() if has_chores else contextlib.nullcontext():
                while time.monotonic() - began < 60 * minutes and not self.report.violations:
                    Storm(self.lab, self.dice, self.say, self.report.faults).blow(
                        min(self.storm_s, max(5.0, 60 * minutes - (time.monotonic() - began)))
                    )
                    self.report.storms += 1
                    self.calm()
        finally:
            self.report.minutes = (time.monotonic() - began) / 60
            for process in (client, watch):
                process.terminate()
                process.wait(30)
        self.judge()
        return self.report

    # ---- the calm period after a storm

    def calm(self) -> None:
        """Undo all faults, and wait until every group is online without the help of an operator."""
        self.lab.heal()
        for node in NODES:
            for disk in FAULTY:
                self.lab.disk(node, disk, "ok")
            if node in self.lab.init_pids() and cgroups.is_frozen(self.lab.places.cgroup(node)):
                self.lab.thaw(node)
        self.say("healed")
        began = time.monotonic()
        booted_at = float("-inf")
        while not self.all_online():
            if time.monotonic() - began > CALM_WITHIN_S:
                self.report.violations.append(
                    f"not all groups online {CALM_WITHIN_S:g} s after healing: {self.states()}"
                )
                return
            if time.monotonic() - booted_at > 5.0:
                booted_at = time.monotonic()
                self.boot_all()
            time.sleep(0.2)
        self.report.calm_s.append(round(time.monotonic() - began, 1))
        self.say("all groups are online")

    def boot_all(self) -> None:
        for node in NODES:
            if node not in self.lab.init_pids():
                try:
                    self.lab.boot(node)
                # a busy machine is still cleaning up after the previous boot
                except (LabError, RuntimeError) as problem:
                    self.say(f"{node} does not boot yet: {problem}")

    def states(self) -> dict[str, Any]:
        for node in NODES:
            groups = self.seen(node).get("groups", {})
            if groups:
                return {name: (one["state"], one["owner"], one["why"]) for name, one in groups.items()}
        return {}

    def seen(self, node: str) -> dict[str, Any]:
        return Site(self.lab, NODES).status(node)

    def all_online(self) -> bool:
        """Return whether every node has a lease, and shows all nodes up and all groups online."""
        for node in NODES:
            status = self.seen(node)
            if not status.get("lease_s") or any(one["state"] != "up" for one in status["nodes"].values()):
                return False
            if any(status["groups"][group.name]["state"] != "online" for group in GROUPS):
                return False
        return True

    # ---- the final checks

    def judge(self) -> None:
        """Add to the report what the observer saw, and check the pools for lost writes and data errors."""
        report = self.report
        facts = [json.loads(line) for line in self.watched.read_text().splitlines()]
        report.looks = next((fact["looks"] for fact in facts if fact["what"] == "end"), 0)
        report.doubles = [fact for fact in facts if fact["what"] == "double"]
        report.thawed = [fact for fact in facts if fact["what"] == "thawed"]
        report.violations += [f"{fact['group']} active on {' and '.join(fact['nodes'])}" for fact in report.doubles]
        report.activations = sum(entry["code"] == "GROUP-ONLINE" for node in NODES for entry in journal(self.lab, node))
        if not report.looks:
            report.violations.append("the observer ended before the run did")
        unseen = WATCHED - {sign for fact in facts if fact["what"] == "holds" for sign in fact["signs"]}
        if unseen:
            report.violations.append(f"the observer never saw {', '.join(sorted(unseen))}")
        if not self.all_online():
            return  # Already reported as a violation. Writes that cannot be read do not count as lost.
        responses = poll_results.read(self.polls)
        for group in POOL_GROUPS:
            owner = owners(self.lab, "n1")[group.name]
            acknowledged = poll_results.acknowledged_writes(responses, group.name)
            lost = sorted(acknowledged - set(shop.stored_writes(self.lab, owner, group.name)))
            report.acknowledged += len(acknowledged)
            if lost:
                report.lost[group.name] = lost
                report.violations.append(f"{group.name}: {len(lost)} acknowledged writes lost, the first {lost[0]}")
            pool = group.mount.lstrip("/")
            output = self.lab.exec(owner, ["zpool", "status", pool]).stdout
            if "errors: No known data errors" not in output:
                report.violations.append(f"pool {pool} has data errors: {output[-300:]}")
        if not report.acknowledged:
            report.violations.append("no write was acknowledged: the run proves nothing")

    def keep_evidence(self) -> None:
        """Save the journal of each node, and a merged timeline of all events."""
        lines = [(at, who, text) for at, who, text in self.events]
        for node in NODES:
            entries = journal(self.lab, node)
            (self.folder / f"journal.{node}").write_text("".join(json.dumps(entry) + "\n" for entry in entries))
            lines += [
                (
                    datetime.fromisoformat(entry["time"]).timestamp(),
                    node,
                    f"{entry['code']} {entry['text']}",
                )
                for entry in entries
            ]
        for line in self.watched.read_text().splitlines() if self.watched.exists() else ():
            fact = json.loads(line)
            lines.append((fact.pop("at"), "watch", json.dumps(fact)))
        (self.folder / "timeline").write_text(
            "".join(
                f"{datetime.fromtimestamp(at).strftime('%H:%M:%S.%f')[:-3]} {who:6} {text}\n"
                for at, who, text in sorted(lines)
            )
        )


def run(folder: Path, minutes: float, seed: int, storm_s: float, has_chores: bool = True) -> Report:
    """Run the chaos test in a new lab. Return the report, and leave the evidence in `folder`."""
    with Lab.up(write_lab_files(folder)) as lab:
        chaos = Chaos(lab, folder, seed, storm_s)
        try:
            report = chaos.run(minutes, has_chores)
        except (shop.DemoFailed, LabError, OSError, RuntimeError, subprocess.SubprocessError) as problem:
            report = chaos.report
            report.violations.append(f"the run was aborted: {type(problem).__name__}: {problem}")
            traceback.print_exc()
        chaos.keep_evidence()
    (folder / "report.json").write_text(json.dumps(vars(report), indent=2) + "\n")
    return report


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1_000_000))
    parser.add_argument("--storm", type=float, default=60, metavar="SECONDS", help="duration of each storm")
    parser.add_argument("--out", type=Path, metavar="FOLDER")
    parser.add_argument("--idle-hosts", action="store_true", help="do no administration in the background")
    options = parser.parse_args()
    folder = options.out or Path(tempfile.mkdtemp(prefix="sundog-chaos-"))
    folder.mkdir(parents=True, exist_ok=True)
    sys.stdout.write(f"seed {options.seed}; {folder}\n")
    sys.stdout.flush()
    report = run(folder, options.minutes, options.seed, options.storm, not options.idle_hosts)
    sys.stdout.write("\n".join(report.lines()) + "\n")
    return 1 if report.violations else 0


if __name__ == "__main__":
    sys.exit(main())
