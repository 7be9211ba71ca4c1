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
from typing import Any, Optional

from sunlab.demo import SUMMARY, add_options, console, shop
from sunlab.demo.report import Report
from sunlab.demo.shop import ADDRESSES, MOUNTS, NODES, PORTS, DemoFailed
from sunlab.image import INSTALLED
from sunlab.lab import Lab, LabError
from sunlab.measure import poll_results
from sunlab.measure.observer import Observer

SETTLE_S = 2.0  # Steady polling before and after each event, so that an outage has a start and an end.


def log_step(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


class Demo:
    def __init__(self, lab: Lab, directory: Path) -> None:
        self.lab = lab
        self.polls = directory / "polls"
        self.report = Report()
        self.observer = Observer(lab.init_pids, set(ADDRESSES.values()) | set(MOUNTS.values()))
        self.client: Optional["subprocess.Popen[bytes]"] = None

    def run(self) -> None:
        self.bring_up()
        try:
            self.start_polling()
            dead = self.cut_power()
            self.move_db(dead)
            self.boot(dead)
        finally:
            self.stop_polling()
        self.count_writes()

    def bring_up(self) -> None:
        log_step("creating two mirrored pools and a zone on the shared disks")
        shop.make_pools(self.lab)
        log_step("starting the cluster: svcadm enable failfast coordinator, on each node")
        shop.start_cluster(self.lab)
        shop.wait_for("both groups online", lambda: set(shop.groups_online(self.lab, "n3")) == {"web", "db"}, 60)
        for group, owner in sorted(shop.groups_online(self.lab, "n3").items()):
            log_step(f"  {group} is online on {owner}, {ADDRESSES[group]}")

    def start_polling(self) -> None:
        log_step("a client polls both addresses every 10 ms; every fifth poll is a write")
        services = [f"{group}={ADDRESSES[group]}:{PORTS[group]}" for group in ADDRESSES]
        self.client = self.lab.popen(
            "client", [sys.executable, "-m", "sunlab.measure.poller", "--out", str(self.polls), *services], cwd="/"
        )
        shop.wait_for("first responses", lambda: all(self.first_response_after(group, 0.0) for group in ADDRESSES), 30)
        self.observer.start()
        time.sleep(SETTLE_S)

    def first_response_after(self, group: str, moment: float) -> Optional[float]:
        if not self.polls.exists():
            return None
        return poll_results.first_response_time(poll_results.read(self.polls), group, moment)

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

    def measure_outage(self, owner: str) -> tuple[float, float]:
        """Cut the power of web's owner.

        Return the times of the cut and of web's next response, in seconds since the epoch.
        """
        cut = time.time()
        self.lab.kill(owner)
        powered_off = time.time()  # The owner may still have answered a poll that was sent during the kill.
        shop.wait_for("web responds again", lambda: self.first_response_after("web", powered_off) is not None, 30)
        answered = self.first_response_after("web", powered_off)
        assert answered is not None
        return cut, answered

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

    def journal_time(self, code: str, cut: float, dead: str, **fields: str) -> Optional[float]:
        """Return the time of the first matching journal entry after `cut` on any surviving node, in seconds since the
        epoch.
        """
        moments = []
        for node in NODES:
            if node == dead:
                continue
            for line in self.lab.exec(node, ["cat", "/var/sundog/journal"]).stdout.splitlines():
                entry = json.loads(line)
                at = datetime.fromisoformat(entry["time"].replace("Z", "+00:00")).timestamp()
                if at > cut and entry["code"] == code and all(entry[key] == value for key, value in fields.items()):
                    moments.append(at)
        return min(moments, default=None)

    def online_since(self, node: str, fmri: str) -> Optional[float]:
        result = self.lab.exec(node, ["svcprop", "-p", "restarter/state_timestamp", fmri], check=False)
        return float(result.stdout) if result.returncode == 0 else None

    def move_db(self, dead: str) -> None:
        source = shop.groups_online(self.lab, "n3" if dead != "n3" else "n2")["db"]
        target = next(node for node in NODES if node not in (dead, source))
        log_step(f"switching db over from {source} to {target}: sundog group move db --node {target}")
        begin = time.time()
        self.lab.exec(source, ["sundog", "group", "move", "db", "--node", target])
        shop.wait_for(f"db online on {target}", lambda: shop.groups_online(self.lab, source).get("db") == target, 30)
        shop.wait_for("db responds", lambda: self.first_response_after("db", time.time() - 0.05) is not None, 30)
        time.sleep(SETTLE_S)
        self.report.downtime_s = poll_results.downtime(poll_results.read(self.polls), "db", begin, time.time())
        log_step(f"db switched over; downtime {self.report.downtime_s:.3f} s")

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

    def stop_polling(self) -> None:
        if self.client:
            self.client.terminate()
            self.client.wait(10)
        self.observer.stop()
        self.report.double_active = len(self.observer.doubles)
        self.report.samples = self.observer.samples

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


def main(argv: Optional[list[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="bin/demo", description=SUMMARY, epilog="example: bin/demo --json out.json")
    add_options(parser)
    return run_demo(parser.parse_args(argv))


def run_demo(options: argparse.Namespace) -> int:
    directory = Path(tempfile.mkdtemp(prefix="sundog-demo-"))
    log_step("building a lab with three nodes")
    try:
        file = shop.copy_files(directory)
        lab = Lab.up(console.add_office_host(file, "10.77.0.9/24") if options.console else file)
    except (LabError, OSError) as error:
        shutil.rmtree(directory)
        print(f"demo: {error}", file=sys.stderr)
        return 3
    demo = Demo(lab, directory)
    instructions = ""
    try:
        for node in NODES:
            lab.wait_booted(node, 60)
        demo.run()
        if options.console:
            log_step("starting the console on a fourth host, outside the cluster")
            instructions = console.open_console(lab, "10.77.0.9")
    except (DemoFailed, LabError, subprocess.TimeoutExpired) as error:
        demo.report.problems.append(str(error))
    finally:
        if options.keep or instructions:
            log_step(f"the lab is left running; to remove it, run: {'' if INSTALLED else 'bin/'}sunlab down demo")
        else:
            lab.down()
            shutil.rmtree(directory)
    if options.json:
        Path(options.json).write_text(demo.report.json(), encoding="utf-8")
    print("\n".join(demo.report.lines()) + instructions)
    faults = demo.report.failed_checks()
    for fault in faults:
        print(f"demo: {fault}", file=sys.stderr)
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
