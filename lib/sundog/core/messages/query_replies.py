"""The leader's replies to queries, as data and as the lines of text that nodes of format 1 exchange."""

from collections.abc import Mapping
from dataclasses import field

from sundog.core.cause.message_splicing import one_line
from sundog.core.ledger import formats
from sundog.core.messages.replicas import LocalCopy
from sundog.messages import join
from sundog.records import dataclass


@dataclass(frozen=True)
class LostNetwork:
    """Reports that the sender is cut off from a network of these groups (core/member/reachability.py)."""

    subnet: str
    groups: tuple[str, ...]
    better_nodes: tuple[str, ...] = ()  # the nodes that are known to reach the network now


@dataclass(frozen=True)
class Findings:
    """The reply to a query. Each query fills only its own fields. Durations are in seconds."""

    # For `explain`: node -> verdict, in the order of the group's nodes. For `standbys`: group -> the reason why no
    # other node could run it.
    verdicts: Mapping[str, str] = field(default_factory=dict)
    # For `links`: node in contact with the leader -> "peer/link" -> duration of the silence; -1 if nothing was ever
    # received.
    silent: Mapping[str, Mapping[str, float]] = field(default_factory=dict)
    # For `quorum`: voter -> the age of its last acknowledgement and its store ID; and the reason why a change of voters
    # waits.
    holders: Mapping[str, tuple[float, str]] = field(default_factory=dict)
    waits: str = ""
    # For `fitness`: node -> group -> the reason why the node is not ready. `verdicts` lists the nodes that can run no
    # group.
    unfit: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    # For `explain`: node -> the code of its verdict.
    verdict_codes: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_FIFTH)
    # For `fitness`, as in NodeConditions.
    blocked_groups: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_FIFTH)
    lost_networks: Mapping[str, tuple[LostNetwork, ...]] = field(default_factory=dict, metadata=formats.IN_FIFTH)
    copies: Mapping[str, Mapping[str, LocalCopy]] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    drained: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    last_arrivals: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    relayed: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)


def encode_findings(query: str, findings: Findings) -> str:
    """Encode a reply as the text of format 1."""
    if query == "quorum":
        return "\n".join(
            [findings.waits, *(f"{name} {age:.3f} {store_id}" for name, (age, store_id) in findings.holders.items())]
        )
    if query == "links":
        return "\n".join(
            " ".join([node, *(f"{path}={silent_s:g}" for path, silent_s in sorted(paths.items()))])
            for node, paths in findings.silent.items()
        )
    return join("\n", (f"{name} " + one_line(verdict) for name, verdict in findings.verdicts.items()))


def decode_findings(query: str, text: str) -> Findings | None:
    """Decode a reply of format 1. Return None if the request is not a query."""
    if query == "quorum":
        waits, *lines = text.split("\n")
        rows = (line.split(" ") for line in lines)
        return Findings(holders={name: (float(age), store_id) for name, age, store_id in rows}, waits=waits)
    named = {name: rest for name, _, rest in (line.partition(" ") for line in text.splitlines())}
    if query == "links":
        return Findings(
            silent={
                node: {path: float(silent_s) for path, _, silent_s in (item.partition("=") for item in rest.split())}
                for node, rest in named.items()
            }
        )
    return Findings(named) if query in ("explain", "standbys") else None
