"""What a release has stored outside a host's ledger opens: on a witness, in ZooKeeper and pools, a backup and alerts.

test/tools/record_stored_data.py wrote the archive, and describes it.
"""

import json
import tarfile
from contextlib import closing
from pathlib import Path

import pytest

from sundog.alertd.incident_tracker import IncidentTracker
from sundog.alertd.problem_tracker import ProblemTracker
from sundog.alertd.queue import AlertQueue
from sundog.backup.verify import open_backup
from sundog.config.model import ZooKeeperHolder
from sundog.core.ledger import formats
from sundog.net.key_files import load_key
from sundog.quorum.zookeeper import ZooKeeperClient
from sundog.replication.model import Dataset, PoolView, Tree
from sundog.replication.planning.record import read_record
from unit.witness.witness_site import Site

ARCHIVE = Path(__file__).parents[2] / "data/released/3cdd9130-services.tar.gz"


@pytest.fixture
def stored(tmp_path):
    with tarfile.open(ARCHIVE) as archive:
        for member in archive:
            archive.extract(member, tmp_path)
    return tmp_path


@pytest.fixture
def key(stored):
    return load_key(str(stored / "etc/sundog/key"))


def assert_has_the_ledger(blocks):
    ledger = max((block.ledger for block in blocks if block.ledger), key=lambda ledger: ledger.version)
    assert (ledger.format, ledger.groups["shop"].owner) == (formats.EIGHTH, "n1")


def test_witness_keeps_its_store_id_and_all_votes(stored, key):
    site = Site(stored)
    (stored / "witness").rename(site.store)
    site.serve("site", key)
    site.start()
    try:
        client = site.node("n1", "site", key)
        blocks = client.exchange(None)
    finally:
        site.end()
    assert client.store_id == (site.store / "site/life").read_text()
    assert {block.writer for block in blocks} == {"n1", "n2"}
    assert_has_the_ledger(blocks)


def test_znode_has_the_ledger(stored, key):
    with closing(ZooKeeperClient(ZooKeeperHolder("zookeeper", ("localhost:1",), "/site"), "site", key, 1.0)) as client:
        assert_has_the_ledger(client._decode_blocks((stored / "znode").read_bytes()).blocks)


def test_both_copies_of_a_replica_have_their_records(stored):
    def read(node):
        rows = json.loads((stored / f"replica-{node}.json").read_text())
        store = Dataset("tank/shop.sundog", (), {name: value for dataset, name, value in rows if "." in dataset})
        return read_record(PoolView(Tree("tank/shop"), Tree(store.name, (store,)), ""))

    source, standby = read("n1"), read("n2")
    assert source.is_source and not standby.is_source
    assert standby.round.timeline == source.round.timeline
    assert [dataset.name for dataset in standby.datasets] == ["", "db"]


@pytest.mark.slow
def test_backup_has_the_configuration_and_the_key(stored, key):
    backup = open_backup((stored / "backup").read_bytes(), (stored / "passphrase").read_text().strip(), "backup")
    assert (backup.cluster.source, backup.key) == ((stored / "etc/sundog/cluster.yaml").read_text(), key)


def test_queued_alert_is_still_due(stored):
    queue = AlertQueue(str(stored / "var/sundog/alerts"), 0.0)
    assert [(item.alert, item.message.incident) for item in queue.items()] == [("pager", "11")]
    assert queue.damaged == []


def test_alerted_incident_and_problem_are_remembered(stored):
    folder = str(stored / "var/sundog/alerts")
    assert list(IncidentTracker(folder, 0.0, 0.0)._notes) == ["11"]
    assert "no-standby/group/shop" in ProblemTracker(folder)._opened
