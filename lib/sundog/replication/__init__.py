"""Copies a ZFS dataset tree from the node that runs its group to the standbys."""
