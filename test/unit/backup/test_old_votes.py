"""A restore clears the old ledger from quorum disks and witnesses, but never from one that is in use."""

import contextlib

import pytest

from sundog.backup import clear_quorum_devices
from sundog.config.model import Cluster, DiskHolder, WitnessHolder
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block
from sundog.errors import SundogError
from sundog.quorum.device import QuorumDeviceRefused
from sundog.quorum.disk.client import DiskUnusable, QuorumDiskClient
from unit.witness.witness_site import KEY, Site

NODES = ("n1", "n2")


def block(counter, ledger=True):
    return Block("n1", (1, "n1"), (1, "n1"), Ledger(version=7) if ledger else None, 7, counter)


@pytest.fixture
def cleanup():
    with contextlib.ExitStack() as stack:
        yield stack


def survey(cleanup, holder, force=()):
    cluster = Cluster("shop", "", dict.fromkeys(NODES), {}, {}, holders={holder.name: holder})
    found = clear_quorum_devices.QuorumDeviceSurvey(cluster, "n1", KEY, {}, force, cleanup)
    found.inspect_all()
    return found


def disk(cleanup, tmp_path, cluster="shop", key=KEY):
    (tmp_path / "disk").write_bytes(bytes(4 << 20))
    node = QuorumDiskClient(str(tmp_path / "disk"), cluster, NODES, "n1", key)
    cleanup.callback(node.close)
    return DiskHolder("disk1", node.device), node


def witness(cleanup, tmp_path):
    site = Site(tmp_path)
    site.start()
    cleanup.callback(site.end)
    return WitnessHolder("w1", "127.0.0.1", site.port), site.node("n1")


@pytest.mark.parametrize("kind", [disk, witness])
def test_an_old_ledger_is_cleared_unless_it_is_written_to(cleanup, tmp_path, kind):
    holder, node = kind(cleanup, tmp_path)
    node.exchange(block(1, ledger=False))
    assert survey(cleanup, holder).stale == []
    node.exchange(block(2))
    old_life = node.store_id
    stale = survey(cleanup, holder).stale
    assert [one.ledger.version for one in stale] == [7]
    before = clear_quorum_devices.snapshot(stale)
    clear_quorum_devices.require_unchanged(stale, before)
    node.exchange(block(3))
    with pytest.raises(SundogError, match="is in use"):
        clear_quorum_devices.require_unchanged(stale, before)
    stale[0].clear()
    assert node.exchange(None) == () and node.store_id != old_life


def test_witness_keeps_votes_that_were_written_after_the_last_check(cleanup, tmp_path):
    holder, node = witness(cleanup, tmp_path)
    node.exchange(block(1))
    (stale,) = survey(cleanup, holder).stale
    node.exchange(block(2))
    with pytest.raises(QuorumDeviceRefused):
        stale.clear()
    assert node.exchange(None) == (block(2),)


@pytest.mark.parametrize("cluster, key, word", [("office", KEY, "sundog:office"), ("shop", bytes(32), "sundog")])
def test_foreign_disk_is_overwritten_only_with_force(cleanup, tmp_path, cluster, key, word):
    holder, node = disk(cleanup, tmp_path, cluster, key)
    node.exchange(block(1))
    with pytest.raises(DiskUnusable, match=f"--force {word}$"):
        survey(cleanup, holder)
    survey(cleanup, holder, [word]).stale[0].clear()
    assert survey(cleanup, holder).stale == []


def test_unreachable_quorum_device_is_a_warning(cleanup, tmp_path):
    found = survey(cleanup, DiskHolder("disk1", str(tmp_path / "absent")))
    assert (found.stale, len(found.warnings)) == ([], 1)
