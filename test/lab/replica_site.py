"""Two hosts with local disks and a witness. The replicated data has a network of its own, which a test can cut."""

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lab.site import Site
from lab.witness_site import NODES, WitnessProcess
from sunlab.demo.shop import write_key
from sunlab.lab import Lab

PATIENCE_S = 180.0
LOCAL_DISKS = {"n1": "c0t1d0s0", "n2": "c0t2d0s0"}
SHARED_DISK = "c0t3d0s0"
CLUSTER = """cluster: site
timing: {{timeout: {timeout_s}s}}
nodes:
  n1: {{addresses: [10.{net}.0.1, 192.168.{net}.1, 10.{net}.7.1]}}
  n2: {{addresses: [10.{net}.0.2, 192.168.{net}.2, 10.{net}.7.2]}}
links:
  private: {{type: lan, network: 192.168.{net}.0/24}}
  public: {{type: lan, network: 10.{net}.0.0/24}}
networks: {{data: 10.{net}.7.0/24}}
quorum: {{holders: {{w1: {{type: witness, address: 10.{net}.0.9}}}}}}
groups:
{groups}"""


class ReplicaSite(Site):
    asks_each_s = 0.25

    def until(self, what, claim, within_s=PATIENCE_S):
        return super().until(what, claim, within_s)

    def told(self, node: str) -> str:
        more = (
            "tail -n 30 /var/svc/log/*sundog-replication* /var/svc/log/*zfs-replica*; zfs list -t all -o name,mounted"
        )
        return super().told(node) + self.sh(node, more, check=False)

    def sundog(self, node: str, line: str) -> Any:
        return self.lab.exec(node, ["/bin/sh", "-c", f"sundog {line}"], check=False, timeout=PATIENCE_S)

    def run(self, node: str, line: str) -> str:
        """Run a sundog command that must succeed, and return its output."""
        done = self.sundog(node, line)
        assert done.returncode == 0, done.stdout + done.stderr + "\n".join(map(self.told, self.nodes))
        return str(done.stdout)

    def ask(self, node: str, /, **request: Any) -> dict[str, Any]:
        control = self.control(node)
        control.answer_s = 2 * PATIENCE_S
        return control.ask(**request)

    def sync(self, node: str) -> None:
        reply = self.ask(node, op="replica-sync", group=self.group, wait_s=int(PATIENCE_S))
        assert reply["result"] == "done", reply

    def entry(self, ask: str) -> dict[str, Any]:
        return dict(self.status(ask).get("groups", {}).get(self.group, {}))

    def copy(self, ask: str, node: str) -> dict[str, Any]:
        return dict(self.entry(ask).get("replica", {}).get("copies", {}).get(node, {}))

    def until_in_step(self, owner: str) -> None:
        """Wait until the group runs on `owner`, and the other node has received a round from it and could take over."""
        standby = other_node(owner)
        self.until(
            f"{standby} is in step with {owner}",
            lambda: (
                self.owner(owner) == self.owner(standby) == owner
                and (copy := self.copy(owner, standby)).get("in_step")
                and copy["lag_s"] is not None
                and copy["cause"] is None
            ),
        )
        self.until_fit(standby, owner, PATIENCE_S)

    def until_retained(self, node: str, dataset: str) -> None:
        """Wait until the node has handed a removed replica over, and only retains what a rollback needs."""
        self.until(
            f"{node} retains {dataset}",
            lambda: dataset in self.sh(node, "cat /var/sundog/replicated-datasets.removed", check=False),
        )

    def move(self, owner: str) -> str:
        """Switch the group over from `owner`, and return the new owner."""
        self.until_in_step(owner)
        target = other_node(owner)
        self.run(owner, f"group move {self.group} --node {target}")
        self.until_owner(target, target)
        return target

    def boot(self, node: str) -> None:
        self.lab.boot(node)
        self.lab.wait_booted(node, PATIENCE_S)

    def mounts(self, node: str, dataset: str) -> list[str]:
        """Return the mounted datasets whose names begin with `dataset`."""
        return [line.split()[0] for line in self.sh(node, "mount -p").splitlines() if line.startswith(dataset)]

    def apply(self, node: str, old: str, new: str) -> str:
        """Apply the active configuration with one text replaced, and return the command's output."""
        text = self.sh(node, "cat /etc/sundog/cluster.yaml")
        assert old in text, text
        self.lab.exec(node, ["/bin/sh", "-c", "cat > /etc/sundog/next.yaml"], input=text.replace(old, new))
        done = self.sundog(node, "apply /etc/sundog/next.yaml --yes")
        assert done.returncode == 0, done.stdout + done.stderr
        return str(done.stdout + done.stderr)


def other_node(node: str) -> str:
    return next(other for other in NODES if other != node)


@contextmanager
def replica_lab(
    folder: Path,
    name: str,
    net: int,
    groups: str,
    timeout_s: int = 6,
    disk_size: str = "128M",
    files: Mapping[str, str] | None = None,
    has_shared_disk: bool = False,
    has_disk_faults: bool = False,
    platform: str = "illumos",
) -> Iterator[ReplicaSite]:
    """Boot the hosts and the witness, and create a pool `tank` on each host. The coordinators are not enabled yet.

    `groups` is the body of the configuration's section, with a group `shop`. `files` has texts by their paths.
    """
    write_key(folder)
    texts = {"/etc/sundog/cluster.yaml": CLUSTER.format(net=net, timeout_s=timeout_s, groups=groups), **(files or {})}
    for number, text in enumerate(texts.values()):
        (folder / f"file{number}").write_text(text)
    stems = {"public": f"10.{net}.0", "private": f"192.168.{net}", "data": f"10.{net}.7"}
    shared = [SHARED_DISK] if has_shared_disk else []
    plan = {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {network: {"subnet": f"{stem}.0/24"} for network, stem in stems.items()},
        "disks": {disk: {"size": disk_size, "faults": has_disk_faults} for disk in (*LOCAL_DISKS.values(), *shared)},
        "nodes": {
            node: {
                "addresses": {network: f"{stem}.{number}/24" for network, stem in stems.items()},
                "disks": [LOCAL_DISKS[node], *shared],
                "platform": platform,
            }
            for number, node in enumerate(NODES, 1)
        },
        "clients": {"third": {"addresses": {"public": f"10.{net}.0.9/24"}}},
        "files": {
            **{path: f"file{number}" for number, path in enumerate(texts)},
            "/etc/sundog/key": {"from": "key", "mode": "0600"},
        },
    }
    (folder / "lab.yaml").write_text(json.dumps(plan))
    with Lab.up(folder / "lab.yaml") as lab:
        witness = WitnessProcess(lab, folder, f"10.{net}.0.9")
        witness.start()
        try:
            site = ReplicaSite(lab, NODES, "shop")
            for node in NODES:
                lab.wait_booted(node, PATIENCE_S)
                site.sh(node, f"zpool create tank {LOCAL_DISKS[node]}")
            yield site
        finally:
            witness.stop()
