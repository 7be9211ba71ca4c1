"""A node boots another boot environment, which has a clone of the file system with its vote file."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.site import COORDINATOR, Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]

NODES = ("n1", "n2", "n3")
#: /var/sundog stays a plain directory, which ZFS attributes to the boot environment.
ON_ROOT = "zfs create -o mountpoint=legacy rpool/ROOT/be1 && echo rpool/ROOT/be1 >/etc/sunlab-root-dataset"


@pytest.fixture
def site(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Site]:
    create = getattr(request, "param", "zfs create -o mountpoint=/var/sundog rpool/ROOT/be1")
    with Lab.up(layout(tmp_path, "beadm", 91, NODES, disks={"c0t1d0s0": {"size": "256M"}})) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.sh(
            "n1",
            f"zpool create -f rpool /dev/dsk/c0t1d0s0 && zfs create rpool/ROOT && {create} && chmod 700 /var/sundog",
        )
        site.start()
        site.until("the group is online on n1", lambda: site.owner("n2") == "n1")
        yield site


def store_id(site: Site) -> str:
    return str(site.control("n2").quorum()["holders"]["n1"]["life"])


def switch_boot_environment(site: Site, environment: str, instead_of: str) -> None:
    """Imitate a boot for the coordinator: /var/sundog comes from `environment`, and /var/run/sundog is empty."""
    site.sh(
        "n1",
        f"svcadm disable -s {COORDINATOR} && zfs set mountpoint=none rpool/ROOT/{instead_of} && "
        f"zfs set mountpoint=/var/sundog rpool/ROOT/{environment} && rm -rf /var/run/sundog/* && "
        f"svcadm enable {COORDINATOR}",
    )
    site.until("n1 is back", lambda: site.status("n1").get("lease_s"))


def test_cloned_vote_file_does_not_vote_and_the_node_gets_a_new_store_id(site: Site) -> None:
    assert "boot environment rpool/ROOT/be1" in site.sh("n1", "sundog check --here")
    first = store_id(site)
    site.sh("n1", "zfs snapshot rpool/ROOT/be1@now && zfs clone -o mountpoint=none rpool/ROOT/be1@now rpool/ROOT/be2")
    site.sh("n2", "sundog group offline tcp && sundog group online tcp")
    switch_boot_environment(site, "be2", instead_of="be1")
    assert "VOTE-COPIED" in site.sh("n1", "sundog log --local -n 50")
    assert "ledger.copied" in site.sh("n1", "ls /var/sundog")
    site.until("n1 has a new store ID", lambda: (now := store_id(site)) != first and now.endswith("+"))
    switch_boot_environment(site, "be1", instead_of="be2")
    assert "VOTE-COPIED" not in site.sh("n1", "sundog log --local -n 5")


@pytest.mark.parametrize("site", [ON_ROOT], ids=["root"], indirect=True)
def test_votes_get_their_own_file_system_while_the_group_runs(site: Site) -> None:
    first = store_id(site)
    server = site.sh("n1", "pgrep -f '^/usr/bin/sleep 100000'")
    journal = site.sh("n1", "head -1 /var/sundog/journal")
    assert json.loads(site.sh("n1", "sundog node separate-var --json"))["changed"]
    assert site.sh("n1", "zfs list -H -o name /var/sundog; stat -c %a /var/sundog") == "rpool/sundog\n700\n"
    assert not json.loads(site.sh("n1", "sundog node separate-var --json"))["changed"]
    assert "boot environment" not in site.sh("n1", "sundog check --here")
    site.sh("n2", "sundog group wait tcp --node n1")
    assert site.sh("n1", "pgrep -f '^/usr/bin/sleep 100000'") == server
    site.until("the timeouts are normal", lambda: site.status("n2")["timeouts"]["wait_s"] < 10, 120)
    site.take_over("n1", by="n2")
    assert site.sh("n1", "head -1 /var/sundog/journal") == journal
    site.until("n1 votes again", lambda: site.control("n2").quorum()["holders"]["n1"]["answers"])
    assert store_id(site) == first
