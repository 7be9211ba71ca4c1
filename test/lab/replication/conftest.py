"""The fixtures of the replication tests."""

from lab.replication.adapter_bench import bench, pools, zfs
from lab.replication.zfs_host import zfs_host

__all__ = ["bench", "pools", "zfs", "zfs_host"]
