"""Names of dataset trees, whose top is a pool or a dataset."""

from sundog.messages import msg


def is_in_tree(name: str, top: str) -> bool:
    """Return whether a dataset is `top`, which may be a pool, or one of its descendants."""
    return f"{name}/".startswith(f"{top}/")


def describe_tree(top: str) -> str:
    """Return "pool tank" or "dataset tank/shop"."""
    return msg("dataset {dataset}", dataset=top) if "/" in top else msg("pool {pool}", pool=top)
