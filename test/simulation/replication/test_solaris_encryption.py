"""Encrypted datasets on Solaris, whose streams carry properties and need the key on the standby."""

import pytest

from simulation.replication.replica_hosts import ROOT, ReplicaHosts, finish
from sundog.replication.zfs import solaris_encryption
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

DB = f"{ROOT}/db"
KEY_FILES = {"/etc/shop.key": "right"}


@pytest.fixture
def hosts():
    hosts = ReplicaHosts("solaris", is_encrypted=True)
    for host in hosts.hosts:
        host.pool.key_files = KEY_FILES
    hosts.source.pool.set_properties(ROOT, {"keysource": "raw,file:///etc/shop.key"})
    hosts.source.pool.create(DB)
    return hosts


@pytest.mark.parametrize(
    ("version", "key_files", "failure"),
    [
        (49, KEY_FILES, ZfsFailure.UNSUPPORTED),
        (50, {}, ZfsFailure.KEY),
        (50, {"/etc/shop.key": "wrong"}, ZfsFailure.OTHER),
    ],
)
def test_rounds_arrive_once_the_standby_has_the_pool_version_and_the_key(hosts, version, key_files, failure):
    (standby,) = hosts.standbys
    standby.pool.version, standby.pool.key_files = version, key_files
    with pytest.raises(ZfsError) as caught:
        hosts.sync()
    assert caught.value.failure is failure
    standby.pool.version, standby.pool.key_files = 50, KEY_FILES
    hosts.sync()
    hosts.check_copies_are_equal()
    hosts.fail_over(standby)


@pytest.mark.parametrize("excludes", [True, False])
def test_only_the_exclusions_keep_a_child_read_only_during_a_round(hosts, monkeypatch, excludes):
    if not excludes:
        monkeypatch.setattr(solaris_encryption, "exclusion_options", lambda properties: [])
    (standby,) = hosts.standbys
    hosts.sync()
    hosts.source.pool.set_properties(DB, {"readonly": "off"})
    finish(hosts.take_round())
    assert all(standby.pool.inherited(DB, "readonly") == "on" for _ in hosts.send_round(standby)) == excludes


def test_a_quota_that_the_data_exceeds_does_not_stop_the_first_copy(hosts):
    hosts.source.pool.set_properties(DB, {"quota": "100"})
    hosts.source.pool.write(DB, size=101)
    hosts.sync()
    hosts.fail_over(hosts.standbys[0])
