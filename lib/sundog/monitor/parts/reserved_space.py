"""Tells a pool that reservations fill from one in which writes fail."""

#: The arguments of zfs(8), without the pool.
LIST_SPACE = ("list", "-H", "-r", "-t", "filesystem,volume", "-o", "available,referenced")


def has_reserved_space(listing: str) -> bool:
    """Return whether the data of a full pool can still grow, given the output of LIST_SPACE for that pool.

    A reservation counts as used in the pool, and as available in its own dataset. Datasets with less than 1 MiB are
    left out, because they only hold other datasets or an emergency reserve.
    """
    rows = (line.partition("\t") for line in listing.splitlines())
    free = [available for available, _, referenced in rows if referenced.endswith(tuple("MGTPE"))]
    return bool(free) and {"0", "0B"}.isdisjoint(free)
