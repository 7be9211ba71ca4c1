"""`bin/demo --replicated`: two hosts with local disks and a witness, through a switchover and a power cut.

The failover loses the last writes. The demo counts them, and looks for them in the data that the old owner keeps.
"""

import shutil
import time
from pathlib import Path
from typing import Any

from sunlab.demo import console, shop
from sunlab.demo.polling import SETTLE_S, PolledDemo, log_step
from sunlab.demo.replicated_report import ReplicatedReport
from sunlab.lab import Lab
from sunlab.measure import poll_results

GROUP = "db"
DATASET = "tank/shop"
DISKS = {"n1": "c0t1d0s0", "n2": "c0t2d0s0"}
WITNESS = "w1"


class ReplicatedDemo(PolledDemo):
    nodes = tuple(DISKS)
    hosts = "two nodes and a witness"
    patience_s = 120.0

    def __init__(self, lab: Lab, directory: Path) -> None:
        # Each node has a copy of its own, so only the address can be active twice.
        super().__init__(lab, directory, [GROUP])
        self.report = ReplicatedReport()

    @staticmethod
    def copy_files(directory: Path) -> Path:
        """Copy the demo's files to a directory and add a new cluster key. Return the path of the lab file."""
        shutil.copytree(shop.PARTS / "replicated", directory, dirs_exist_ok=True)
        shutil.copy(shop.PARTS / "store.py", directory)
        shop.write_key(directory)
        return directory / "lab.yaml"

    def run(self) -> None:
        self.bring_up()
        try:
            self.start_polling()
            self.wait_in_step("n1", "n2")
            self.report.downtime_s = self.measure_switchover(GROUP, "n1", "n2")
            self.report.lost_in_switchover = len(self.find_lost_writes("n2"))
            self.wait_in_step("n2", "n1")
            log_step(f"cutting the power of n2, which owns {GROUP}")
            cut, answered = self.measure_outage("n2", GROUP)
            self.report.first_answer_s = answered - cut
            log_step(f"{GROUP} failed over to n1; first response {answered - cut:.3f} s after the power cut")
            time.sleep(SETTLE_S)
            self.boot("n2", "n1")
        finally:
            self.stop_polling()
            self.report.double_active = len(self.observer.doubles)
            self.report.samples = self.observer.samples
        self.count_writes("n1", "n2", cut)

    def bring_up(self) -> None:
        log_step(f"creating a pool on the local disk of each node, and the dataset {DATASET} on n1")
        for node, disk in DISKS.items():
            self.lab.exec(node, ["zpool", "create", "tank", disk])
        self.lab.exec("n1", ["zfs", "create", DATASET])
        log_step(f"starting the witness on {WITNESS}, and the cluster on n1 and n2")
        self.start_witness()
        shop.start_cluster(self.lab, self.nodes)
        self.wait_in_step("n1", "n2")
        self.report.max_loss_s = self.read_group("n1")["replica"]["max_loss_s"]
        log_step(f"  {GROUP} is online on n1, {shop.ADDRESSES[GROUP]}; n2 has a full copy and follows every second")

    def start_witness(self) -> None:
        """The witness gets a key of its own in place of the cluster's."""
        self.lab.wait_booted(WITNESS, self.patience_s)
        path = "/etc/sundog/witness-key"
        self.lab.exec("n1", ["sundog", "key", "witness", WITNESS, path])
        console.write_file(self.lab, WITNESS, path, self.lab.exec("n1", ["cat", path]).stdout)
        self.lab.exec("n1", ["rm", path])
        self.lab.exec(WITNESS, ["rm", "/etc/sundog/cluster.yaml", "/etc/sundog/key"])
        self.lab.exec(WITNESS, ["svcadm", "enable", "svc:/system/sundog/witness:default"])

    def read_group(self, node: str) -> dict[str, Any]:
        return dict(shop.status(self.lab, node).get("groups", {}).get(GROUP, {}))

    def wait_in_step(self, owner: str, standby: str) -> None:
        """Wait until the group is online on `owner`, and `standby` has had a round from it and could take over."""

        def is_in_step() -> bool:
            group = self.read_group(owner)
            if (group.get("state"), group.get("owner")) != ("online", owner):
                return False
            copy = group["replica"]["copies"][standby]
            return bool(copy["in_step"]) and copy["lag_s"] is not None

        shop.wait_for(f"{GROUP} is online on {owner}, and {standby} is in step", is_in_step, self.patience_s, 1.0)

    def boot(self, dead: str, owner: str) -> None:
        log_step(f"powering {dead} on again")
        self.lab.boot(dead)
        self.lab.wait_booted(dead, self.patience_s)
        self.wait_in_step(owner, dead)
        self.report.rejoined = f" /{DATASET} " not in self.lab.exec(dead, ["cat", "/proc/mounts"]).stdout
        log_step(f"{dead} is a standby again, and in step")

    def find_lost_writes(self, owner: str) -> dict[int, float]:
        """Return the acknowledged writes that the owner lacks, with the times at which they were sent."""
        polls = poll_results.read(self.polls)
        lost = poll_results.acknowledged_writes(polls, GROUP) - self.read_orders(owner, f"/{DATASET}")
        return {poll.number: poll.at for poll in polls if poll.number is not None and poll.number in lost}

    def read_orders(self, node: str, directory: str) -> set[int]:
        text = self.lab.exec(node, ["cat", f"{directory}/orders"]).stdout
        return {int(line) for line in text.split() if line.isdigit()}

    def count_writes(self, owner: str, old_owner: str, cut: float) -> None:
        lost = self.find_lost_writes(owner)
        self.report.acknowledged = len(poll_results.acknowledged_writes(poll_results.read(self.polls), GROUP))
        self.report.lost_writes = len(lost)
        self.report.lost_s = max(cut - min(lost.values(), default=cut), 0.0)
        if not lost:
            return

        def list_kept() -> list[str]:
            copies = self.read_group(old_owner).get("replica", {}).get("copies", {})
            return [kept["name"] for kept in copies.get(old_owner, {}).get("kept", [])]

        shop.wait_for(f"{old_owner} reports the data that it keeps", lambda: bool(list_kept()), self.patience_s)
        self.report.kept = kept = list_kept()[-1]
        log_step(f"looking for the {len(lost)} lost writes on {old_owner}: zfs mount {kept}")
        self.lab.exec(old_owner, ["zfs", "mount", kept])
        directory = self.lab.exec(old_owner, ["zfs", "get", "-H", "-o", "value", "mountpoint", kept]).stdout.strip()
        self.report.kept_writes = len(lost.keys() & self.read_orders(old_owner, directory))
        self.lab.exec(old_owner, ["zfs", "unmount", kept])
