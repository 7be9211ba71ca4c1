"""Tests of what zfs-fuse lacks. They are collected only in the guest of `test/run --openzfs`."""

from lab.replication.adapter_bench import bench, pools, zfs
from lab.replication.zfs_host import IS_OPENZFS, zfs_host

__all__ = ["bench", "pools", "zfs", "zfs_host"]

collect_ignore_glob = [] if IS_OPENZFS else ["test_*.py"]
