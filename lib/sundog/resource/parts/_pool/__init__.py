"""The parts of the type `zpool`, some of which `zfs-replica` shares: devices, keys, mounts and their checks."""
