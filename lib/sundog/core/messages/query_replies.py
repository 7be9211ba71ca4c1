"""The leader's replies to queries."""

from collections.abc import Mapping
from dataclasses import field

from sundog.core.ledger import formats
from sundog.core.messages.replicas import LocalCopy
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
