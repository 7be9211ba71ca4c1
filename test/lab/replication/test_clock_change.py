"""Replication while the wall clock of ZFS and of the services is set back."""

import contextlib
import glob
import os
from unittest import mock

import pytest

from lab.replication.service_nodes import MIB
from lab.replication.zfs_host import IS_OPENZFS, open_zfs_host


@pytest.fixture(scope="module")
def clock_file(tmp_path_factory):
    path = tmp_path_factory.mktemp("clock") / "offset"
    path.write_text("+0")
    return path


@pytest.fixture(scope="module")
def zfs_host(clock_file):
    """A zfs-fuse whose clock follows `clock_file`."""
    if IS_OPENZFS:
        pytest.skip("libfaketime cannot change the clock of a ZFS in the kernel")
    (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    settings = {
        "LD_PRELOAD": library,
        "FAKETIME_TIMESTAMP_FILE": str(clock_file),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }
    with contextlib.ExitStack() as stack:
        with mock.patch.dict(os.environ, settings):
            host = stack.enter_context(open_zfs_host())
        yield host


def test_setting_the_clock_back_an_hour_has_no_effect(replica, clock_file):
    replica.create()
    replica.write("", "first", MIB)
    replica.start()
    replica.sync()
    before = replica.report()
    clock_file.with_name("new").write_text("-3600")
    clock_file.with_name("new").rename(clock_file)
    for node in replica.nodes:
        node.restart(clock_offset_s=-3600)
    replica.write("", "second")
    assert replica.sync() < MIB / 4
    assert replica.report().copy.created < before.copy.created - 1800
    assert replica.progress().taken_at > before.standbys[0].taken_at
    assert replica.kept() == []
    replica.assert_standby_takes_over_all_data()
