"""The fixtures of the replication tests."""

from lab.replication.adapter_bench import bench, pools, zfs
from lab.replication.service_nodes import replica, service_nodes
from lab.replication.zfs_host import zfs_host

__all__ = ["bench", "pools", "replica", "service_nodes", "zfs", "zfs_host"]
