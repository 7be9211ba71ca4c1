"""Finds the copy with the newest data when the ledger does not know it (rule 21).

That is so before a group's first start, after a forced quorum, and in a cluster that was restored without its ledger.
The comparison needs a report from every node of the group, because any silent node may have taken the group over. It
chooses a copy only if that copy provably has every write. In all other cases an operator decides.
"""

from collections.abc import Mapping, Sequence

from sundog.core.messages.replicas import COMPLETE, FOREIGN, MISSING, UNKNOWN, LocalCopy

Copies = Mapping[str, LocalCopy]  # by node


def unreported_nodes(nodes: Sequence[str], copies: Copies) -> list[str]:
    return [node for node in nodes if node not in copies or copies[node].state == UNKNOWN]


def nodes_with_data(copies: Copies) -> list[str]:
    return [node for node, copy in copies.items() if copy.state in (FOREIGN, COMPLETE)]


def newest_copy(nodes: Sequence[str], copies: Copies) -> str | None:
    """Return the node whose copy has every write, or None if that cannot be proven (rule 21).

    Only a copy that has been in use can have every write, because a standby lacks those since its last round. There
    must be exactly one such copy, and it must descend from all the others. Once there are rounds, a node without the
    dataset may have lost a newer copy.
    """
    if unreported_nodes(nodes, copies):
        return None
    holders = nodes_with_data(copies)
    used = [node for node in holders if copies[node].was_source or copies[node].state == FOREIGN]
    if len(used) != 1:
        return None
    newest = copies[used[0]]
    if newest.round and any(copies[node].state == MISSING for node in nodes):
        return None
    history = {newest.round, *newest.ancestors}
    return used[0] if all(copies[node].round in history for node in holders) else None
