"""Estimates how much deleted or overwritten data Sundog's snapshots hold in a tree."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import dropwhile

from sundog.replication.planning.names import ROUND_SNAPSHOT
from sundog.replication.zfs.invocation import call_zfs, check_name

Sizes = Mapping[str, int]  # by property


def read_held_bytes(root: str, has_written: bool) -> int:
    """Return the most that destroying Sundog's snapshots could free. Raises ZfsError."""
    columns = ",".join(["createtxg", "referenced", "usedbysnapshots", *(["written"] if has_written else [])])
    return count_held_bytes(
        call_zfs("read", root, "get", "-Hpr", "-o", "name,property,value", columns, check_name(root))
    )


def count_held_bytes(listing: str) -> int:
    datasets: dict[str, dict[str, dict[str, int]]] = defaultdict(lambda: defaultdict(dict))
    for line in listing.splitlines():
        name, prop, value = line.split("\t")
        if value.isdecimal():
            dataset, _, snapshot = name.partition("@")
            datasets[dataset][snapshot][prop] = int(value)
    return sum(_count_in_dataset(each.pop("", {}), each) for each in datasets.values())


def _count_in_dataset(head: Sizes, snapshots: Mapping[str, Sizes]) -> int:
    """`usedbysnapshots` includes users' snapshots. Ours hold no more than was freed since the oldest of them."""
    names = sorted(snapshots, key=lambda name: snapshots[name]["createtxg"])
    recent = [snapshots[name] for name in dropwhile(lambda name: not ROUND_SNAPSHOT.fullmatch(name), names)]
    if not recent:
        return 0
    held = head.get("usedbysnapshots", 0)
    if "written" not in head:
        return held
    written = sum(each.get("written", 0) for each in (*recent[1:], head))
    return max(0, min(held, recent[0]["referenced"] + written - head["referenced"]))
