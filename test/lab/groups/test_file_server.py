"""The example file-server, and its pool shared by sharenfs, with real servers and clients, while the group moves.

The example meets its faults on Solaris, and sharenfs on illumos. illumos lists and removes an SMB share differently, so
the example is also started and moved there.
"""

import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab import file_clients
from lab.example import Example, on_platform
from lab.site import Site
from sundog.errors import SundogError
from sunlab.demo.shop import write_key
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("file-server")]

EXAMPLE = Example("file-server")
ADDRESS = "10.0.0.100"
PASSWORD = "correct-horse"
SMB_LOGIN = ("documents", "ann", PASSWORD)
WITHIN_S = 180.0
#: Running the file itself would put test/lab on the module path, where its modules could hide standard ones.
CLIENT = (sys.executable, "-c", f"import runpy; runpy.run_path({file_clients.__file__!r}, run_name='__main__')")


class RunningClient:
    """A program of file_clients.py that runs on the lab's client until the lab is removed."""

    def __init__(self, site: Site, folder: Path, *arguments: str) -> None:
        self.site = site
        self.name = arguments[0]
        self.output = folder / f"{self.name}.out"
        self.errors = folder / f"{self.name}.err"
        with self.output.open("w") as output, self.errors.open("w") as errors:
            self.process = site.lab.popen("client", [*CLIENT, *arguments], stdout=output, stderr=errors)

    def count_lines(self) -> int:
        assert self.process.poll() is None, f"{self.name} has failed:\n{self.errors.read_text()}"
        return self.output.read_text().count("\n")

    def wait_for_lines(self, count: int) -> None:
        self.site.until(f"{self.name} prints {count} lines", lambda: self.count_lines() >= count, WITHIN_S)


@pytest.fixture
def site(tmp_path: Path, example_platform: str) -> Iterator[Site]:
    """Yield the two hosts as `sundog init`, `join` and `secret set` leave them: a running cluster without groups."""
    example = yaml.safe_load((EXAMPLE.folder / "cluster.yaml").read_text())
    bare = {key: example[key] for key in ("cluster", "timing", "nodes", "links")}
    (tmp_path / "cluster.yaml").write_text(yaml.safe_dump(bare))
    (tmp_path / "password").write_text(f"{PASSWORD}\n")
    write_key(tmp_path)
    secrets = {"key": "key", "bmc": "password", "smb-monitor": "password"}
    plan = {
        "lab": f"files{os.getpid() % 100000}",
        "file-servers": True,
        "networks": {
            "public": {"subnet": "10.0.0.0/24"},
            "private": {"subnet": "192.168.7.0/24"},
            "management": {"subnet": "10.9.0.0/24"},
        },
        "disks": {"c0t1d0s0": {"size": "128M"}, "c0t2d0s0": {"size": "128M"}, "c0t5d0s6": {"size": "1M"}},
        "nodes": {
            f"n{i}": {
                "addresses": {
                    "public": f"10.0.0.{i}/24",
                    "private": f"192.168.7.{i}/24",
                    "management": f"10.9.0.1{i}/24",
                },
                "bmc": {"address": {"management": f"10.9.0.{i}/24"}, "user": "sundog", "password": PASSWORD},
            }
            for i in (1, 2)
        },
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24", "private": "192.168.7.200/24"}}},
        "files": {
            "/etc/sundog/cluster.yaml": str(tmp_path / "cluster.yaml"),
            **{f"/etc/sundog/{name}": {"from": str(tmp_path / file), "mode": "0600"} for name, file in secrets.items()},
        },
    }
    with Lab.up(on_platform(example_platform, plan)) as lab:
        site = Site(lab, ("n1", "n2"), group="files")
        for node in site.nodes:
            lab.wait_booted(node, WITHIN_S)
        site.start()
        yield site


def start_example(site: Site) -> None:
    EXAMPLE.copy_to(site, "n1")
    EXAMPLE.follow(site, "Create the users")
    for node in site.nodes:
        for user in ("ann", "monitor"):
            site.lab.exec(node, ["smbpasswd", "-s", "-a", user], input=f"{PASSWORD}\n{PASSWORD}\n")
    EXAMPLE.follow(site, "Create the pool")
    site.until("both nodes hold a lease", lambda: all(site.status(one).get("lease_s") for one in site.nodes), WITHIN_S)
    EXAMPLE.follow(site, "Start the file server")
    wait_for_first_start(site)


def wait_for_first_start(site: Site) -> None:
    """Wait until the cluster could survive the loss of a node, and the group is online on n1."""
    site.until("the quorum disk votes", lambda: does_disk_vote(site), WITHIN_S)
    if site.until("the group is online", lambda: site.owner("n1"), WITHIN_S) != "n1":  # n2 was ready first
        site.until_fit("n1", "n1", WITHIN_S)
        site.lab.exec("n1", ["sundog", "group", "move", "files", "--node", "n1"], timeout=WITHIN_S)


def does_disk_vote(site: Site) -> bool:
    try:
        quorum = site.control("n1").quorum()
    except SundogError:
        return False
    return bool(quorum.get("holders", {}).get("disk1", {}).get("votes")) and not quorum["changing"]


def run_client(site: Site, *arguments: str) -> str:
    return site.lab.exec("client", [*CLIENT, *arguments], timeout=WITHIN_S).stdout.strip()


def assert_access_is_limited(site: Site) -> None:
    """Only the shared directories are served, and only to the clients in the access list."""
    assert "MNT3ERR_ACCES" in run_client(site, "mount-nfs", ADDRESS, "/tank/documents")
    assert "MNT3ERR_ACCES" in run_client(site, "mount-nfs", "192.168.7.1", "/tank/projects")
    assert run_client(site, "open-smb", "192.168.7.1", *SMB_LOGIN) == "AccessDenied"


def assert_n1_shares_nothing(site: Site) -> None:
    """The old owner's servers still run, but have nothing to offer."""
    assert "MNT3ERR_ACCES" in run_client(site, "mount-nfs", "10.0.0.1", "/tank/projects")
    assert run_client(site, "open-smb", "10.0.0.1", *SMB_LOGIN) == "BadNetworkName"


def wait_for_monitors(site: Site, owner: str) -> None:
    def are_good() -> bool:
        monitors = site.status(owner)["groups"]["files"]["monitors"]
        return [monitors.get(name, {}).get("state") for name in ("nfs", "smb")] == ["good", "good"]

    site.until("the monitors reach both shares", are_good, WITHIN_S)


@pytest.mark.only_on("solaris11.4")
def test_clients_keep_their_writes_and_locks_through_a_restart_a_switchover_and_a_power_cut(
    site: Site, tmp_path: Path
) -> None:
    start_example(site)
    assert_access_is_limited(site)

    # The monitor lists only the top directory, so a new owner must find this file by its handle alone.
    site.sh("n1", "cd /tank/projects && mkdir deep && touch deep/locked && chown ann deep/locked")
    locker = RunningClient(site, tmp_path, "lock-nfs", ADDRESS, "/tank/projects/deep/locked")
    writers = {
        "/tank/projects": RunningClient(site, tmp_path, "write-nfs", ADDRESS, "/tank/projects"),
        "/tank/documents": RunningClient(site, tmp_path, "write-smb", ADDRESS, *SMB_LOGIN),
    }

    def wait_for_clients(owner: str, reclaims: int) -> None:
        site.until(f"the group is online on {owner}", lambda: site.owner(owner) == owner, WITHIN_S)
        locker.wait_for_lines(1 + reclaims)
        for writer in writers.values():
            writer.wait_for_lines(writer.count_lines() + 5)

    wait_for_clients("n1", reclaims=0)
    site.lab.exec("n1", ["sundog", "group", "restart", "files"], timeout=WITHIN_S)
    wait_for_clients("n1", reclaims=1)

    site.until_fit("n2", "n1", WITHIN_S)
    EXAMPLE.follow(site, "Test a switchover")
    wait_for_clients("n2", reclaims=2)
    assert_n1_shares_nothing(site)

    site.until_fit("n1", "n2", WITHIN_S)
    site.lab.kill("n2")
    wait_for_clients("n1", reclaims=3)

    for directory, writer in writers.items():
        acknowledged = b"".join(map(file_clients.format_record, range(writer.count_lines()))).decode()
        assert site.sh("n1", f"cat {directory}/{file_clients.RECORDS_FILE}")[: len(acknowledged)] == acknowledged
    wait_for_monitors(site, "n1")


@pytest.mark.only_on("illumos")
def test_shares_follow_a_switchover(site: Site) -> None:
    start_example(site)
    assert_access_is_limited(site)
    site.until_fit("n2", "n1", WITHIN_S)
    EXAMPLE.follow(site, "Test a switchover")
    site.until("the group is online on n2", lambda: site.owner("n2") == "n2", WITHIN_S)
    wait_for_monitors(site, "n2")
    assert_n1_shares_nothing(site)


def apply_resources(site: Site, resources: dict[str, Any]) -> None:
    """Apply the example's cluster with these resources, and without monitors."""
    config = yaml.safe_load((EXAMPLE.folder / "cluster.yaml").read_text())
    del config["alerts"]
    config["groups"] = {"files": {"nodes": ["n1", "n2"], "resources": resources}}
    site.lab.exec("n1", ["/bin/sh", "-c", "cat > /root/next.yaml"], input=yaml.safe_dump(config))
    site.lab.exec("n1", ["sundog", "apply", "--yes", "/root/next.yaml"], timeout=WITHIN_S)


@pytest.mark.only_on("illumos")
def test_sharenfs_is_checked_and_its_clients_keep_their_locks(site: Site, tmp_path: Path) -> None:
    def read_group() -> dict[str, Any]:
        return site.status("n1").get("groups", {}).get("files", {})

    def until_health(text: str, is_shown: bool = True) -> None:
        site.until(
            f"health {'shows' if is_shown else 'no longer shows'} {text!r}",
            lambda: (text in site.sh("n1", "sundog health --json", check=False)) is is_shown,
            WITHIN_S,
        )

    def read_start_times() -> str:
        return site.sh("n1", "svcprop -p restarter/start_method_timestamp 'svc:/system/sundog/resource/*:*'")

    site.sh("n1", "useradd -u 2001 ann")
    EXAMPLE.follow(site, "Create the pool")
    site.sh("n1", "sundog quorum init-disk /dev/rdsk/c0t5d0s6")
    site.until("both nodes hold a lease", lambda: all(site.status(one).get("lease_s") for one in site.nodes), WITHIN_S)
    pool = {"type": "zpool", "pool": "tank"}
    address = {"type": "floating-ip", "address": f"{ADDRESS}/24"}
    apply_resources(site, {"data": pool, "ip": address})
    wait_for_first_start(site)

    # Without a resource for the shares, a stopped server is an outage, and restarts nothing.
    site.sh("n1", "zfs set sharenfs=rw=@10.0.0.0/24 tank")
    until_health("without an nfs-share resource")
    site.until("the group serves", lambda: read_group().get("serving") is True, WITHIN_S)
    started = read_start_times()
    site.sh("n1", "svcadm disable -s nfs/server")
    site.until("the group does not serve", lambda: read_group().get("serving") is False, WITHIN_S)
    until_health("the NFS server is not running")
    assert read_start_times() == started

    shares = {"type": "nfs-share", "dataset": "tank", "needs": ["data"]}
    apply_resources(site, {"data": pool, "shares": shares, "ip": {**address, "needs": ["shares"]}})
    until_health("without an nfs-share resource", is_shown=False)
    site.until("the group serves", lambda: read_group().get("serving") is True, WITHIN_S)
    site.sh("n1", "touch /tank/projects/locked && chown ann /tank/projects/locked")
    locker = RunningClient(site, tmp_path, "lock-nfs", ADDRESS, "/tank/projects/locked")
    writer = RunningClient(site, tmp_path, "write-nfs", ADDRESS, "/tank/projects")

    def wait_for_clients(owner: str, reclaims: int) -> None:
        site.until(f"the group is online on {owner}", lambda: site.owner(owner) == owner, WITHIN_S)
        locker.wait_for_lines(1 + reclaims)
        writer.wait_for_lines(writer.count_lines() + 5)

    wait_for_clients("n1", reclaims=0)
    started = read_start_times()
    site.sh("n1", "zfs unshare tank/documents")
    until_health("tank/documents is not shared")
    site.sh("n1", "zfs set sharenfs=off tank/documents")
    until_health("tank/documents is not shared", is_shown=False)
    assert read_start_times() == started

    site.sh("n1", "svcadm disable nfs/server")  # -s would fail when the recovery enables the server again
    wait_for_clients("n1", reclaims=1)

    # The server of n2 already runs, so only a restart makes it read the client records.
    site.sh("n2", "svcadm enable -st nfs/server")
    site.until_fit("n2", "n1", WITHIN_S)
    EXAMPLE.follow(site, "Test a switchover")
    wait_for_clients("n2", reclaims=2)

    site.until_fit("n1", "n2", WITHIN_S)
    site.lab.kill("n2")
    wait_for_clients("n1", reclaims=3)
    acknowledged = b"".join(map(file_clients.format_record, range(writer.count_lines()))).decode()
    assert site.sh("n1", f"cat /tank/projects/{file_clients.RECORDS_FILE}")[: len(acknowledged)] == acknowledged
