"""Orders and describes kept datasets, as the status has them. Unlike their numbers, their times are comparable."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from sundog.messages import msg


def sort_newest_first[Kept: Mapping[str, Any]](kept: Iterable[Kept]) -> list[Kept]:
    return sorted(kept, key=lambda dataset: dataset["created"] or "", reverse=True)


def describe_kept(kept: Mapping[str, Any], format_time: Callable[[str], str]) -> str:
    since, until = (format_time(kept.get(key) or "") or msg("unknown") for key in ("diverged", "created"))
    if not kept.get("diverged"):  # the replica has yet to be rebuilt on the shared snapshots
        return msg("{dataset}, with writes up to {until}", dataset=kept["name"], until=until)
    return msg("{dataset}, with writes from {since} to {until}", dataset=kept["name"], since=since, until=until)
