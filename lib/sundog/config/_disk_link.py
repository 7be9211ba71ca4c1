"""The limit of a quorum disk as a link."""

#: A quorum disk carries the frames of at most this many nodes, because its reads grow with their square.
MAX_NODES_ON_DISK_LINK = 8
