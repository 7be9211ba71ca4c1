"""Encodes and decodes `Heartbeat.not_ready`, in which a node says what it cannot run, and a few things about itself.

Beside a reason for each group that the node cannot start, there are control keys. They begin with a slash, which no
group's name does, so a leader ignores those that it does not know. This matters for what a node must say in every
format, such as the format itself. Anything else belongs in a field of `Heartbeat`.

The same entries travel in `Findings.unfit` and in the report for a site's takeover. No other module knows the keys.
"""

from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import replace

from sundog.core.cause.truncation import MAX_REASON_LENGTH, truncate_with_remedy
from sundog.core.ledger._start_facts import StartFacts
from sundog.records import dataclass

FORMAT_KEY = "/format"
RELEASE_KEY = "/v"
SHUTDOWN_MARK = "/leaves"
_TRAITS_KEY = "/host"
_GATE_MARK = "/gate"
#: A group's name follows each of these.
DOUBT_PREFIX = "/doubt/"
SWITCHOVER_PREFIX = "/move/"
STALLED_PREFIX = "/stalled/"
#: FIELD/NAME/GROUP follows: a field of StartFacts, and a resource or an application.
_START_PREFIX = "/start/"
#: A pool may have hundreds of zones. Only the first faults of a group travel with their causes.
_MAX_CAUSES = 5
_MAX_CAUSES_OF_NODE = 10
_LASTING_KEYS = {FORMAT_KEY, RELEASE_KEY, _TRAITS_KEY}

#: The encoded form.
Entries = Mapping[str, str]


NO_FACTS = StartFacts()


@dataclass(frozen=True, eq=False)
class NodeReadiness:
    """A node's decoded entries."""

    entries: Entries  # as they were sent, in their order and with any keys of a later release
    objections: Mapping[str, str]  # group -> why the node cannot start it
    unchecked: frozenset[str]  # the groups whose reason is only that they could not be checked
    switchover_reasons: Mapping[str, str]  # group -> a problem that prevents only a switchover
    stalled: frozenset[str]  # the groups whose start has long waited for a service of the host
    is_leaving: bool  # the coordinator shuts down
    format: int  # the newest that the node supports
    release: str  # empty for the first release
    starts: Mapping[str, StartFacts]  # by group, where the node has any that are no reason in `objections`
    traits: tuple[str, ...]  # of the host, as in config/lease_doubts.py

    @property
    def shutdown_reason(self) -> str | None:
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
        return type(other) is NodeReadiness and self.entries == other.entries


def decode_readiness(entries: Entries, previous: NodeReadiness | None = None) -> NodeReadiness:
    """Decode a node's entries. A node without objections repeats itself, and keeps its `previous` record.

    Other records are not kept, because equal entries may differ in their order and in the IDs of their messages.
    """
    if previous is not None and previous.entries == entries and entries.keys() <= _LASTING_KEYS:
        return previous
    reasons = {}
    unchecked = []
    switchover_reasons = {}
    stalled = []
    starts: dict[str, dict[str, dict[str, str]]] = {}
    for key, text in entries.items():
        if key[:1] != "/":
            reasons[key] = text
        elif key.startswith(DOUBT_PREFIX):
            unchecked.append(key[len(DOUBT_PREFIX) :])
        elif key.startswith(SWITCHOVER_PREFIX):
            switchover_reasons[key[len(SWITCHOVER_PREFIX) :]] = text
        elif key.startswith(STALLED_PREFIX):
            stalled.append(key[len(STALLED_PREFIX) :])
        elif key.startswith(_START_PREFIX) and key.count("/") == 4:
            field, name, group = key[len(_START_PREFIX) :].split("/")
            if field in StartFacts._fields:
                starts.setdefault(group, {}).setdefault(field, {})[name] = text
    return NodeReadiness(
        entries,
        reasons,
        frozenset(unchecked),
        switchover_reasons,
        frozenset(stalled),
        SHUTDOWN_MARK in entries,
        advertised_format(entries),
        entries.get(RELEASE_KEY, ""),
        {group: StartFacts(**fields) for group, fields in starts.items()},
        tuple(entries.get(_TRAITS_KEY, "").split()),
    )


def decode_by_node(entries_by_node: Mapping[str, Entries]) -> dict[str, NodeReadiness]:
    return {node: decode_readiness(entries) for node, entries in entries_by_node.items()}


def advertised_format(not_ready: Entries) -> int:
    """Return the newest format that the sender of a heartbeat supports. The first release advertises none."""
    value = not_ready.get(FORMAT_KEY, "")
    return int(value) if value.isascii() and value.isdigit() and len(value) < 4 else 1


def encode_version(format_number: int, release: str) -> Entries:
    return {FORMAT_KEY: str(format_number), RELEASE_KEY: release}


def encode_traits(traits: Collection[str]) -> Entries:
    return {_TRAITS_KEY: " ".join(traits)} if traits else {}


def encode_shutdown(groups: Iterable[str], reason: str) -> Entries:
    """The mark also covers a node that is in no group's node list."""
    return dict.fromkeys([*groups, SHUTDOWN_MARK], reason)


def encode_closed_gate(groups: Iterable[str], reason: str) -> Entries:
    return {**dict.fromkeys(groups, reason), _GATE_MARK: ""}


def is_behind_gate(not_ready: Entries) -> bool:
    """Return whether the sender of a heartbeat waits for a later format (core/vote/format_gate.py)."""
    return _GATE_MARK in not_ready


def encode_unchecked(group: str) -> Entries:
    return {DOUBT_PREFIX + group: ""}


def encode_switchover_reason(group: str, reason: str) -> Entries:
    return {SWITCHOVER_PREFIX + group: reason}


def encode_start_facts(group: str, facts: StartFacts) -> Entries:
    entries = {f"{_START_PREFIX}down/{name}/{group}": "" for name in facts.down}
    for field, causes in (("fails_here", facts.fails_here), ("fails_everywhere", facts.fails_everywhere)):
        for number, (name, cause) in enumerate(causes.items()):
            entries[f"{_START_PREFIX}{field}/{name}/{group}"] = cause if number < _MAX_CAUSES else ""
    return entries


def limit_start_causes(entries: Entries) -> dict[str, str]:
    """Return the entries with only a few causes, and those truncated.

    A cause quotes what an application's user has written, and a heartbeat that is too large costs the node its lease.
    """
    keys = [key for key, text in entries.items() if text and key.startswith(_START_PREFIX)]
    kept = {key: truncate_with_remedy(entries[key], MAX_REASON_LENGTH) for key in keys[:_MAX_CAUSES_OF_NODE]}
    return {**entries, **dict.fromkeys(keys, ""), **kept}


def encode_stalled(group: str) -> Entries:
    return {STALLED_PREFIX + group: ""}


#: For a node that has reported nothing.
NO_OBJECTIONS = decode_readiness({})
