"""The limit of a quorum disk as a link.

It is not in model.py, because a running daemon of 0.5.0 has loaded that module, and may import its users late.
"""

#: A quorum disk carries the frames of at most this many nodes, because its reads grow with their square.
MAX_NODES_ON_DISK_LINK = 8
