"""The ZFS adapter of replication: one interface, by libzfs_core or by the zfs command. Start at interface.py."""
