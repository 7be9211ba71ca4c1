"""Follows "A reinstalled node" in docs/disaster-recovery.md: of two nodes with a quorum disk, one is
reinstalled twice.
"""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.manual import commands
from lab.site import Site, layout
from lab.terminal import CODE, Step, Terminal
from sunlab.init import encode_hostid
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

PAGE = Path(__file__).parents[3] / "docs/disaster-recovery.md"
NET = 186
NODES = ("n1", "n2")
WITHIN_S = 90
QUORUM = "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}"
MORE = """  spare:
    nodes: [n1, n2]
    start: manual
    resources:
      zone: {type: zone, zone: spare, config: zones/spare.cfg}
fence: {n1: [{type: manual}], n2: [{type: manual}]}
"""
ZONE = "create -b\nset zonepath=/tank/spare\n"


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    place = layout(
        tmp_path,
        "anew",
        NET,
        NODES,
        QUORUM,
        disks={"c0t5d0s6": {"size": "8M"}},
        more=MORE,
        files={"/etc/sundog/zones/spare.cfg": ZONE},
    )
    with Lab.up(place) as lab:
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        site = Site(lab, NODES)
        site.start()
        site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        yield site


def reinstall(site: Site, hostid: int = 0) -> None:
    """Erase all of Sundog's files on n2, which must be off, and boot it. `hostid` optionally gives it a new hostid."""
    for folder in ("/etc/sundog", "/var/sundog", "/etc/svc"):
        shutil.rmtree(site.lab.path("n2", folder))
    if hostid:
        site.lab.path("n2", "/etc/hostid").write_bytes(encode_hostid(hostid))
    site.lab.boot("n2")
    site.lab.wait_booted("n2", WITHIN_S)


def voting_store_id(site: Site) -> str:
    quorum = site.control("n1").quorum()
    voter = quorum["holders"]["n2"]
    return voter["life"] if voter["votes"] and not quorum["changing"] else ""


def refusal(site: Site, node: str) -> str:
    answer = json.loads(site.sh("n1", f"sundog node replace {node} --json || :"))
    assert answer["ok"] is answer["changed"] is False and site.status("n1")["config_version"] == 1
    return f"{answer['error']}; {answer['remedy']}"


def test_reinstalled_host_replaces_its_node(site: Site) -> None:
    confirm, replace, join, enable, show_quorum = commands("A reinstalled node", PAGE)
    site.bring("n2", "n1", WITHIN_S)
    store_ids = [site.until("n2 votes", lambda: voting_store_id(site), WITHIN_S)]
    files = "cd /etc/sundog && cat key cluster.yaml zones/spare.cfg"
    before = site.sh("n2", files)
    assert "n2 is up" in refusal(site, "n2") and "there is no node n9" in refusal(site, "n9")

    site.lab.kill("n2")
    site.until("the group waits", lambda: "waits for fencing" in site.status("n1")["groups"]["tcp"]["why"], WITHIN_S)
    assert "sundog fence confirm n2" in refusal(site, "n2")
    site.until("the fence confirmation is accepted", lambda: site.sh("n1", f"{confirm} --yes", check=False), WITHIN_S)
    site.until("the group is on n1", lambda: site.owner("n1") == "n1", WITHIN_S)
    epoch = site.status("n1")["groups"]["tcp"]["epoch"]

    reinstall(site, 0x0BADCAFE)
    inviting = Terminal(site.lab, Step("n1", replace, ""), "").run()
    join = join.replace("10.0.0.", f"10.{NET}.0.")
    assert join in inviting.text
    answers = f"Code: \nCluster site consists of n1. Add this host as n2, at 10.{NET}.0.2, 192.168.{NET}.2? [y/N]: y"
    joining = Terminal(site.lab, Step("n2", join, answers), CODE.findall(inviting.text.replace("\r", ""))[0]).run()
    assert joining.process.returncode == 0 and enable in joining.text, joining.text
    assert "n2 is replaced" in inviting.run().text and inviting.process.returncode == 0
    site.until("the old vote is revoked", lambda: not voting_store_id(site), WITHIN_S)
    site.sh("n2", enable)
    store_ids.append(site.until("n2 votes again", lambda: voting_store_id(site), WITHIN_S))
    site.until("n2 has joined", lambda: site.status("n2").get("lease_s"), WITHIN_S)
    assert store_ids[1] in site.sh("n1", show_quorum) and site.status("n1")["nodes"]["n2"]["hostid"] == "0badcafe"
    assert site.sh("n2", files) == site.sh("n1", files) == before
    assert site.status("n1")["groups"]["tcp"]["epoch"] == epoch

    # Once more with the same hostid, and without an invitation.
    site.lab.kill("n2")
    reinstall(site)
    site.until("n2 can be replaced", lambda: site.sh("n1", "sundog node replace n2 --dry-run", check=False), WITHIN_S)
    site.sh("n1", "sundog node replace n2 --no-invite")
    for name in ("key", "cluster.yaml", "zones/spare.cfg"):
        site.lab.exec(
            "n2",
            ["/bin/sh", "-c", f"umask 077; mkdir -p /etc/sundog/zones; cat > /etc/sundog/{name}"],
            input=site.sh("n1", f"cat /etc/sundog/{name}"),
        )
    site.sh("n2", enable)
    site.until("n2 has a third store ID", lambda: voting_store_id(site) not in ("", *store_ids), WITHIN_S)
    site.until_fit("n2", "n1", WITHIN_S)
    assert store_ids[0] != store_ids[1] and "VOTE-DISTRUSTED" not in site.sh("n1", "cat /var/sundog/journal")
    versions = json.loads(site.sh("n2", "sundog rollback --list --json"))["versions"]
    assert [(one["change"], one["comment"]) for one in versions[1:]] == [
        ("node replaced: n2", "new system disk"),
        ("node replaced: n2", ""),
    ]

    # The new vote counts, and n2 knows the fence devices, so it continues with only the quorum disk.
    site.until_leases_are_short("n2")
    site.lab.kill("n1")
    site.until("n1 is confirmed", lambda: site.sh("n2", "sundog fence confirm n1 --yes", check=False), WITHIN_S)
    site.until("the group is on n2", lambda: site.owner("n2") == "n2", WITHIN_S)
