"""The thresholds at which the file system of /var/sundog counts as full or nearly full."""

import os

import pytest

from sundog.daemon.health_reports.disk_space import FULL, LOW, space_state

MIB = 1 << 20
GIB = 1 << 30


@pytest.mark.parametrize(
    ("size", "free", "free_inodes", "state"),
    [
        (10 * GIB, 5 * GIB, 9, ""),
        (10 * GIB, 900 * MIB, 9, LOW),
        (10 * GIB, 0, 9, FULL),
        (10 * GIB, 5 * GIB, 0, FULL),
        (900 * GIB, 20 * GIB, 9, ""),
        (16 * MIB, 12 * MIB, 9, ""),
        (16 * MIB, MIB, 9, LOW),
        (16 * MIB, 8192, 9, FULL),
    ],
)
def test_state_depends_on_free_fraction_and_free_bytes(monkeypatch, size, free, free_inodes, state):
    blocks = free // 512
    found = os.statvfs_result((4096, 512, size // 512, blocks, blocks, 1000, free_inodes, free_inodes, 0, 255))
    monkeypatch.setattr(os, "statvfs", lambda folder: found)
    assert space_state("/var/sundog") == state
