"""`bin/demo`: starts a cluster, cuts the power of a node under load, and measures the outage that clients see.

Exit status: 0 all checks passed; 1 a check failed (printed last); 2 usage error; 3 the lab could not be built.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path
from typing import Any

from sunlab.demo import build_parser, console, shop
from sunlab.demo.polling import SETTLE_S, PolledDemo, log_step
from sunlab.demo.replicated import ReplicatedDemo
from sunlab.demo.report import Report
from sunlab.demo.shop import ADDRESSES, MOUNTS, NODES, DemoFailed
from sunlab.image import INSTALLED
from sunlab.lab import Lab, LabError
from sunlab.measure import poll_results


class Demo(PolledDemo):
    nodes = NODES
    hosts = "three nodes"
    copy_files = staticmethod(shop.copy_files)

    def __init__(self, lab: Lab, directory: Path) -> None:
        super().__init__(lab, directory, list(ADDRESSES), MOUNTS.values())
        self.report = Report()

    def run(self) -> None:
        self.bring_up()
        try:
            self.start_polling()
            dead = self.cut_power()
            self.move_db(dead)
            self.boot(dead)
        finally:
            self.stop_polling()
            self.report.double_active = len(self.observer.doubles)
            self.report.samples = self.observer.samples
        self.count_writes()

    def bring_up(self) -> None:
        log_step("creating two mirrored pools and a zone on the shared disks")
        shop.make_pools(self.lab)
        log_step("starting the cluster: svcadm enable failfast coordinator, on each node")
        shop.start_cluster(self.lab)
        shop.wait_for("both groups online", lambda: set(shop.groups_online(self.lab, "n3")) == {"web", "db"}, 60)
        for group, owner in sorted(shop.groups_online(self.lab, "n3").items()):
            log_step(f"  {group} is online on {owner}, {ADDRESSES[group]}")

    def cut_power(self) -> str:
        """Cut the power of web's owner, and measure the time until web responds again. Return the name of that node."""
        dead = shop.groups_online(self.lab, "n3")["web"]
        others = [node for node in NODES if node != dead]
        log_step(f"cutting the power of {dead}, which owns web")
        cut, answered = self.measure_outage(dead)
        shop.wait_for(
            "web is online elsewhere", lambda: shop.groups_online(self.lab, others[0]).get("web", dead) != dead, 30
        )
        owner = shop.groups_online(self.lab, others[0])["web"]
        self.report.first_answer_s = answered - cut
        self.report.failover = self.timeline(owner, dead, cut) + [("first answer", answered - cut)]
        self.report.detected_s = dict(self.report.failover)["detected"]
        log_step(f"web failed over to {owner}; first response {self.report.first_answer_s:.3f} s after the power cut")
        time.sleep(SETTLE_S)
        return dead

    def timeline(self, owner: str, dead: str, cut: float) -> list[Any]:
        """Return the steps of the failover, in seconds after `cut`.

        The times come from the journal, SMF and the observer.
        """
        detected = self.journal_time("NODE-DOWN", cut, dead, node=dead)
        ledger = self.journal_time("TAKEOVER", cut, dead, group="web")
        moments = [
            ("detected", detected),
            ("ledger changed", ledger),
            ("pool imported", self.observer.first_active_time(owner, MOUNTS["web"], cut)),
            ("zone booted", self.online_since(owner, "svc:/system/sundog/resource/zone:web,zone")),
            ("address up", self.observer.first_active_time(owner, ADDRESSES["web"], cut)),
        ]
        return [(event, None if at is None else at - cut) for event, at in moments]

    def journal_time(self, code: str, cut: float, dead: str, **fields: str) -> float | None:
        """Return the time of the first matching journal entry after `cut` on any surviving node, in seconds since the
        epoch.
        """
        moments = []
        for node in NODES:
            if node == dead:
                continue
            for line in self.lab.exec(node, ["cat", "/var/sundog/journal"]).stdout.splitlines():
                entry = json.loads(line)
                at = datetime.fromisoformat(entry["time"]).timestamp()
                if at > cut and entry["code"] == code and all(entry[key] == value for key, value in fields.items()):
                    moments.append(at)
        return min(moments, default=None)

    def online_since(self, node: str, fmri: str) -> float | None:
        result = self.lab.exec(node, ["svcprop", "-p", "restarter/state_timestamp", fmri], check=False)
        return float(result.stdout) if result.returncode == 0 else None

    def move_db(self, dead: str) -> None:
        source = shop.groups_online(self.lab, "n3" if dead != "n3" else "n2")["db"]
        target = next(node for node in NODES if node not in (dead, source))
        self.report.downtime_s = self.measure_switchover("db", source, target)

    def boot(self, dead: str) -> None:
        log_step(f"powering {dead} on again")
        alive = next(node for node in NODES if node != dead)
        before = shop.groups_online(self.lab, alive)
        self.lab.boot(dead)
        self.lab.wait_booted(dead, 60)
        shop.wait_for(
            f"{dead} is back in the cluster",
            lambda: shop.status(self.lab, alive).get("nodes", {}).get(dead, {}).get("state") == "up",
            30,
        )
        time.sleep(SETTLE_S)
        after = shop.groups_online(self.lab, alive)
        carried = [g for g in MOUNTS if MOUNTS[g] in self.lab.exec(dead, ["cat", "/proc/mounts"]).stdout]
        self.report.rejoined = before == after and not carried
        log_step(
            f"{dead} is up and has the pools of {', '.join(carried) or 'no group'}; web and db did not move: "
            f"{'yes' if before == after else 'NO'}"
        )

    def count_writes(self) -> None:
        polls = poll_results.read(self.polls)
        self.report.answers = sum(answer.ok for answer in polls)
        online = shop.groups_online(self.lab, "n2")
        lost = 0
        for group in ADDRESSES:
            acknowledged = poll_results.acknowledged_writes(polls, group)
            # If a group is not online, all its writes count as lost.
            stored = set(shop.stored_writes(self.lab, online[group], group)) if group in online else set()
            self.report.acknowledged += len(acknowledged)
            lost += len(acknowledged - stored)
        self.report.lost_writes = lost


def main(argv: list[str] | None = None) -> int:
    return run_demo(build_parser().parse_args(argv))


def run_demo(options: argparse.Namespace) -> int:
    directory = Path(tempfile.mkdtemp(prefix="sundog-demo-"))
    kind: type[Demo] | type[ReplicatedDemo] = ReplicatedDemo if getattr(options, "replicated", False) else Demo
    log_step(f"building a lab with {kind.hosts}")
    try:
        file = kind.copy_files(directory)
        lab = Lab.up(console.add_office_host(file, "10.77.0.9/24") if options.console else file)
    except (LabError, OSError, RuntimeError, subprocess.SubprocessError) as error:
        shutil.rmtree(directory)
        print(f"demo: {error}", file=sys.stderr)
        return 3
    instructions = ""
    is_kept = False
    try:
        demo = kind(lab, directory)
        for node in demo.nodes:
            lab.wait_booted(node, 60)
        demo.run()
        if options.console:
            log_step("starting the console on a fourth host, outside the cluster")
            instructions = console.open_console(lab, "10.77.0.9", demo.nodes)
        is_kept = (options.keep or options.console) and not demo.report.failed_checks()
    except (DemoFailed, LabError, subprocess.TimeoutExpired) as error:
        demo.report.problems.append(str(error))
    finally:
        if is_kept:
            log_step(f"the lab is left running; to remove it, run: {'' if INSTALLED else 'bin/'}sunlab down demo")
        else:
            lab.down()
            shutil.rmtree(directory)
    if options.json:
        Path(options.json).write_text(demo.report.json(), encoding="utf-8")
    print("\n".join(demo.report.lines()) + (instructions if is_kept else ""))
    faults = demo.report.failed_checks()
    for fault in faults:
        print(f"demo: {fault}", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
