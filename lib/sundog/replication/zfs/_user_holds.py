"""Reads the tags of the holds on users' snapshots."""

import re
from collections import defaultdict

from sundog.replication._user_hold import UserHold
from sundog.replication.model import Tree
from sundog.replication.planning._holds import MAX_HOLDS
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.zfs.invocation import call_zfs

#: Solaris has no option -H, so the columns are separated by spaces. The last one is a date.
_ROW = re.compile(r"(.+?)\s+(\S+)\s+\w{3} \w{3} +\d+ +[\d:]+ \d{4}\s*")


def read_user_holds(tree: Tree) -> list[UserHold]:
    """Run no command unless a user's snapshot is held. Raises ZfsError.

    A zone can forge a row with a line break in a tag. A snapshot therefore counts only if it has one row for each hold.
    """
    held = [
        (f"{dataset.name}@{each.name}", each)
        for dataset in tree.datasets
        for each in dataset.snapshots
        if each.holds and not is_round_snapshot(each)
    ][:MAX_HOLDS]
    if not held:
        return []
    output = call_zfs("read", tree.root, "holds", *(name for name, _ in held), harmless=("does not exist",))
    tags = defaultdict(list)
    for row in filter(None, map(_ROW.fullmatch, output.split("\n"))):
        tags[row[1]].append(row[2])
    return [UserHold(each.guid, tag) for name, each in held if len(tags[name]) == each.holds for tag in tags[name]]
