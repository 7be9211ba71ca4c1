"""Encodes and decodes `Heartbeat.not_ready`, in which a node says what it cannot run, and a few things about itself.

The first release sends only a reason for each group that the node cannot start. Later releases add control keys. They
begin with a slash, which no group's name does, so a leader ignores those that it does not know. This matters for what a
node must say in every format, such as the format itself. Anything else belongs in a field of `Heartbeat`.

The same entries travel in `Findings.unfit` and in the report for a site's takeover. No other module knows the keys.
"""

from dataclasses import replace
from typing import Collection, Container, Iterable, Iterator, Mapping, Optional

from sundog.records import dataclass

FORMAT_KEY = "/format"
RELEASE_KEY = "/v"
SHUTDOWN_MARK = "/leaves"
#: A group's name follows each of these.
DOUBT_PREFIX = "/doubt/"
SWITCHOVER_PREFIX = "/move/"
STALLED_PREFIX = "/stalled/"
_VERSION_KEYS = {FORMAT_KEY, RELEASE_KEY}

#: The encoded form.
Entries = Mapping[str, str]


@dataclass(frozen=True, eq=False)
class NodeReadiness(Entries):
    """A node's decoded entries. Read the fields; only callers of earlier releases use it as a mapping."""

    entries: Entries  # as they were sent, in their order and with any keys of a later release
    objections: Mapping[str, str]  # group -> why the node cannot start it
    unchecked: frozenset[str]  # the groups whose reason is only that they could not be checked
    switchover_reasons: Mapping[str, str]  # group -> a problem that prevents only a switchover
    stalled: frozenset[str]  # the groups whose start has long waited for a service of the host
    is_leaving: bool  # the coordinator shuts down
    format: int  # the newest that the node supports
    release: str  # empty for the first release

    @property
    def shutdown_reason(self) -> Optional[str]:
        return self.entries.get(SHUTDOWN_MARK)

    def with_reasons(self, reasons: Mapping[str, str]) -> "NodeReadiness":
        """Return the record with these reasons, which replace any others for the same groups."""
        return replace(self, entries={**self.entries, **reasons}, objections={**self.objections, **reasons})

    def without_reasons(self, groups: Container[str]) -> "NodeReadiness":
        """Return the record in which the node can start these groups."""
        entries = {key: text for key, text in self.entries.items() if key not in groups}
        reasons = {group: reason for group, reason in self.objections.items() if group not in groups}
        return replace(self, entries=entries, objections=reasons)

    def with_switchover_reason(self, group: str, reason: str) -> "NodeReadiness":
        """Return the record with a reason against a switchover, unless the node gives one itself."""
        return replace(
            self,
            entries={**encode_switchover_reason(group, reason), **self.entries},
            switchover_reasons={group: reason, **self.switchover_reasons},
        )

    def entries_about(self, groups: Collection[str]) -> Entries:
        """Return the entries that concern these groups."""
        return {key: text for key, text in self.entries.items() if key.rpartition("/")[2] in groups}

    def __eq__(self, other: object) -> bool:
        return self.entries == (other.entries if type(other) is NodeReadiness else other)

    def __getitem__(self, key: str) -> str:
        return self.entries[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.entries)

    def __len__(self) -> int:
        return len(self.entries)


def decode_readiness(entries: Entries, previous: Optional[NodeReadiness] = None) -> NodeReadiness:
    """Decode a node's entries. A node without objections repeats itself, and keeps its `previous` record.

    Other records are not kept, because equal entries may differ in their order and in the IDs of their messages.
    """
    if type(entries) is NodeReadiness:
        return entries
    if previous is not None and previous.entries == entries and entries.keys() <= _VERSION_KEYS:
        return previous
    reasons = {}
    unchecked = []
    switchover_reasons = {}
    stalled = []
    for key, text in entries.items():
        if key[:1] != "/":
            reasons[key] = text
        elif key.startswith(DOUBT_PREFIX):
            unchecked.append(key[len(DOUBT_PREFIX) :])
        elif key.startswith(SWITCHOVER_PREFIX):
            switchover_reasons[key[len(SWITCHOVER_PREFIX) :]] = text
        elif key.startswith(STALLED_PREFIX):
            stalled.append(key[len(STALLED_PREFIX) :])
    return NodeReadiness(
        entries,
        reasons,
        frozenset(unchecked),
        switchover_reasons,
        frozenset(stalled),
        SHUTDOWN_MARK in entries,
        advertised_format(entries),
        entries.get(RELEASE_KEY, ""),
    )


def decode_by_node(entries_by_node: Mapping[str, Entries]) -> dict[str, NodeReadiness]:
    return {node: decode_readiness(entries) for node, entries in entries_by_node.items()}


def advertised_format(not_ready: Entries) -> int:
    """Return the newest format that the sender of a heartbeat supports. The first release advertises none."""
    value = not_ready.get(FORMAT_KEY, "")
    return int(value) if value.isascii() and value.isdigit() and len(value) < 4 else 1


def encode_version(format_number: int, release: str) -> Entries:
    return {FORMAT_KEY: str(format_number), RELEASE_KEY: release}


def encode_shutdown(groups: Iterable[str], reason: str) -> Entries:
    """The mark also covers a node that is in no group's node list."""
    return dict.fromkeys([*groups, SHUTDOWN_MARK], reason)


def encode_unchecked(group: str) -> Entries:
    return {DOUBT_PREFIX + group: ""}


def encode_switchover_reason(group: str, reason: str) -> Entries:
    return {SWITCHOVER_PREFIX + group: reason}


def encode_stalled(group: str) -> Entries:
    return {STALLED_PREFIX + group: ""}


#: For a node that has reported nothing.
NO_OBJECTIONS = decode_readiness({})
