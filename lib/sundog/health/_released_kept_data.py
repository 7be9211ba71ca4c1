"""A name that health/replica_problems.py had in 0.4.0. Only aliases.txt refers to this module."""

from typing import Any, Iterable, Mapping


def list_kept_datasets(node: str, replicas: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    """Return the first kept dataset of each group on `node`."""
    return {one["group"]: kept[0]["name"] for one in replicas if (kept := one["copies"].get(node, {}).get("kept"))}
