"""The files of a host that ran an earlier release can be read in full after an upgrade.

Each archive in test/data/released has /etc/sundog and /var/sundog (without the reserved space) of a lab host n1 that
ran that commit, and the first 160 KiB of its quorum disk. n1 was the leader. Its group had been switched over, taken
offline and online again, and went to n2 when the coordinator of n1 was disabled.
"""

import asyncio
import shutil
import tarfile
from pathlib import Path

import pytest

from sundog.config.load import load
from sundog.config.model import DiskHolder
from sundog.core.cause import codes
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import ONLINE, STARTING
from sundog.daemon._vote_file.boot_identity import load_stored_state
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.daemon.config import node_name_and_key
from sundog.daemon.config.bundle_store_and_transfer import BundleStore
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.incident import queries
from sundog.journal.writer import JournalWriter
from sundog.net.key_files import load_key
from sundog.quorum.disk.client import QuorumDiskClient
from sundog.resource import parameters
from unit.compatibility.releases import COMMITS
from virtual.cluster import run_cluster

ARCHIVES = Path(__file__).parents[2] / "data/released"


@pytest.fixture(params=COMMITS.values())
def commit(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def host(commit: str, tmp_path: Path) -> Path:
    with tarfile.open(ARCHIVES / f"{commit}.tar.gz") as kept:
        for member in kept:
            kept.extract(member, tmp_path)
    return tmp_path


@pytest.mark.parametrize(
    "commit, release, state, epoch",
    [
        ("686187b", formats.FIRST, STARTING, 4),
        ("f176ad1", formats.SECOND, STARTING, 4),
        ("b542f470", formats.THIRD, STARTING, 4),
        ("217b95d7", formats.FOURTH, STARTING, 5),
        ("6100036e", formats.FIFTH, ONLINE, 4),
        ("d2152636", formats.SIXTH, ONLINE, 4),
        ("15d44a9e", formats.SEVENTH, ONLINE, 4),
        ("3cdd9130", formats.EIGHTH, ONLINE, 4),
    ],
)
def test_vote_file_returns_the_ledger_and_continues_the_incarnations(
    host: Path, release: int, state: str, epoch: int
) -> None:
    var = host / "var/sundog"
    store = VoteStore(str(var / "ledger"))
    stored = load_stored_state(store, str(var / "incarnation"), str(host / "incarnation"))
    ledger = stored.ledger
    group = stored.ledger.groups["tcp"]
    assert (group.state, group.owner, group.epoch, group.identities) == (state, "n2", epoch, {})
    assert set(ledger.members) == {"n1", "n2"} and set(ledger.voters) == {"disk1", "n1", "n2"}
    assert ledger.voters["n1"] == stored.store_id and ledger.format == release and not stored.distrust
    assert stored.incarnation > 4096
    store.save(stored)
    store.close()
    assert VoteStore(str(var / "ledger")).load() == stored


@pytest.mark.parametrize("commit, code", [("686187b", codes.MOVE_REQUESTED), ("f176ad1", codes.SHUTDOWN)])
def test_sentence_of_a_group_is_read_as_its_cause(host: Path, code: str) -> None:
    group = VoteStore(str(host / "var/sundog/ledger")).load().ledger.groups["tcp"]
    assert not group.stored_causes and [cause.code for cause in group.causes] == [code]


def test_active_configuration_is_found_and_read(host: Path) -> None:
    cluster = load(str(host / "etc/sundog/cluster.yaml"), parameters())
    stored = VoteStore(str(host / "var/sundog/ledger")).load()
    assert cluster.digest == stored.ledger.config_digest
    bundle = BundleStore(str(host / "var/sundog/bundles"), str(host / "etc/sundog")).get(cluster.digest)
    assert bundle is not None and bundle.source == cluster.source


def test_quorum_disk_keeps_its_store_id_and_all_votes(host: Path) -> None:
    stored = VoteStore(str(host / "var/sundog/ledger")).load()
    disk = QuorumDiskClient(str(host / "disk"), "site", ("n1", "n2"), "n1", load_key(str(host / "etc/sundog/key")))
    blocks = {block.writer: block for block in disk.exchange(None)}
    assert disk.store_id == stored.ledger.voters["disk1"] and set(blocks) == {"n1", "n2"}
    newest = max(blocks.values(), key=lambda block: (block.bal, block.version))
    assert newest.ledger is not None and newest.ledger.version >= stored.ledger.version
    disk.exchange(blocks["n1"])
    disk.close()


@pytest.mark.parametrize("commit", ["6100036e", "d2152636", "15d44a9e", "3cdd9130"])
def test_quorum_device_locations_are_in_the_ledger(host: Path) -> None:
    ledger = VoteStore(str(host / "var/sundog/ledger")).load().ledger
    assert ledger.locations.disks == (DiskHolder("disk1", "/dev/rdsk/c0t5d0s6"),)


@pytest.mark.parametrize("commit", ["686187b", "f176ad1", "b542f470", "217b95d7"])
def test_quorum_device_locations_are_read(host: Path) -> None:
    assert QuorumDeviceRegistry(str(host / "var/sundog/holders")).devices == {
        "disk1": DiskHolder("disk1", "/dev/rdsk/c0t5d0s6")
    }


@pytest.mark.parametrize(
    "commit, ids, downtimes",
    [
        ("217b95d7", ["5", "8", "11", "15"], [1.3, 1.6, 0.7]),
        ("6100036e", ["5", "8", "12"], [1.3, 0.5, 1.4]),
        ("d2152636", ["5", "8", "12"], [1.3, 0.5, 1.0]),
        ("15d44a9e", ["5", "8", "12"], [0.3, 0.1, 0.3]),
        ("3cdd9130", ["5", "8", "12"], [1.0, 0.4, 0.8]),
    ],
)
def test_incidents_keep_the_ids_and_the_downtime_that_the_release_showed(host: Path, ids, downtimes) -> None:
    incidents = queries.incidents(str(host / "var/sundog"), 20, planned=True)["incidents"]
    assert [one["id"] for one in incidents] == ids
    assert [one["groups"][0]["away_s"] for one in incidents[:3]] == downtimes


def test_journal_is_continued(host: Path) -> None:
    journal = JournalWriter(str(host / "var/sundog/journal"), print)
    assert {"LEADER-ELECTED", "JOINED", "MOVE"} <= {entry["code"] for entry in journal.last(100)}
    journal.add("TEST", "notice", "one more")
    assert journal.last(1)[0]["text"] == "one more"
    journal.close()


@pytest.mark.slow
def test_stopped_cluster_starts(host: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """n2 has lost its files, so the group and the voters can come only from the archive."""
    key = load_key(str(host / "etc/sundog/key"))
    monkeypatch.setattr(node_name_and_key, "load_key", lambda path: key)
    disk = QuorumDiskClient(str(host / "disk"), "site", ("n1", "n2"), "n1", key)
    blocks = {block.writer: block for block in disk.exchange(None)}
    disk.close()
    before = VoteStore(str(host / "var/sundog/ledger")).load().ledger

    async def scene(cluster):
        shutil.copytree(host / "var/sundog", cluster["n1"].paths.var, dirs_exist_ok=True)
        cluster.device("disk1").blocks = dict(blocks)
        cluster.device("disk1").store_id = disk.store_id
        cluster["n1"].boot()
        if before.format < formats.OLDEST:
            await asyncio.sleep(60)
            status = await cluster["n1"].sundog("status")
            assert "n1 waits until it hears that version or a later one from n2;" in " ".join(status.out.split())
            assert cluster.device("disk1").blocks == blocks and not cluster.owner("tcp")
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("tcp"), 120)
        await cluster.until(lambda: cluster["n2"].run.node.ledger.format == formats.NEWEST)
        assert cluster.entry("n1", "tcp").epoch > before.groups["tcp"].epoch
        assert not any(machine.resets for machine in cluster.machines)

    source = (host / "etc/sundog/cluster.yaml").read_text(encoding="utf-8")
    run_cluster(host / "virtual", source, scene, boots=False)
