"""The cluster history as a set of records that any two nodes can merge. Pure.

Every node records the changes that it sees in the ledger, so the history survives the loss of any node. The entries of
several nodes about one change have the same key, and the entry with the best rank becomes the record. The leader's
entry ranks first, then that of a node which saw that exact version, and last that of a node which learned of the change
after an absence. An event that only one node can know (`own`) has its own key. Merging keeps the best entry for each
key, and the newest MAX_RECORDS. The result does not depend on the order of merging, so nodes that exchange their
records end up with the same history.

Records are ordered by the ledger's version, never by a clock.

| field | meaning |
| --- | --- |
| `ledger`, `generation` | the version that made the change; in an `own` entry, the newest version that its node knew |
| `by`, `cluster` | the node that wrote the entry, and its cluster |
| `clock` | ID and reading of the cluster's monotonic clock |
| `leads`, `skipped`, `late` | that node was the leader; had missed the previous version; had been absent |
| `was`, `epoch` | the node where the group was online until then; the group's epoch |
| `silent_s` | the seconds since the node's last heartbeat, or since the last good health check |
| `own`, `order` | the entry is not about the ledger; a number that grows with each such entry of a node |
| `seen` | the newest `order` that the writer knew of the node that the entry is about |
| `heard_s` | the seconds since the boot from which the group is taken was last known to run |
| `served` | of that boot's last proof of service: its record's serial number, its age, and whether it still held |
| `metered`, `meter` | the entry is of format 6; the owner's record (_service_records.py) |
| `meters`, `applications` | the records of single applications (_application_records.py); all names, if new |
| `has_applications` | this owner writes such records too |
| `applications_served` | like `served`, by application |
| `wait_s` | how long a leader waits for a lease |
| `elected` | the writer is the first leader that it has had since its start, or since it lost quorum |
| `all_stopped` | all applications of the group are stopped on request |
| `unseen` | `heard_s` or `silent_s` is only a lower bound |
| `witness` | a follower has heard the lost owner; its entry outranks that of a leader which has not |
| `down_s` | the seconds for which the lost boot has certainly not served |
| `ledger_s` | the seconds since the writer last recorded a change of the ledger |
| `deferred` | the entry was written after later ones (repeated_attempts.py) |
| `failed_starts` | in a deferred start: the number of starts just before it that never brought the group online |
| `planned` | the cluster was stopped, or all its nodes were shutting down |

Only _earlier_outages.py reads `heard`, `rebooted_s`, and the `down_s` of SERVICE-UP.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident.timestamps import parse_timestamp

Entry = Mapping[str, Any]
Order = tuple[Any, ...]
Mark = tuple[int, ...]

BEFORE_ALL: Mark = (-1, 0, 0)
_LARGEST_MARK = (1 << 64) - 1
MAX_RECORDS = 10_000
#: Changes of the ledger, in the order that they have within one version.
_NODE_CODES = ("NODE-DOWN", "NODE-REMOVED", "JOINED")
_GROUP_CODES = (
    "STAYS",
    "GROUP-ILL",
    "GROUP-WELL",
    "WAITS-FOR-FENCE",
    "SUSPENDED-DOWN",
    "BLOCKED",
    "MOVE",
    "STOPPING",
    "OFFLINE",
    "ASSIGNED",
    "TAKEOVER",
    "GROUP-ONLINE",
)
_SAME_STATE = {"STAYS": "GROUP-ONLINE", "GROUP-WELL": "GROUP-ONLINE", "TAKEOVER": "ASSIGNED"}
#: Causes which mean that a group changes because another group does.
CONSEQUENCES = (codes.FOLLOWS_PARTNER, codes.DISPLACED)
_NUMBERS = ("silent_s", "order", "seen", "heard_s", "wait_s", "ledger_s", "down_s", "rebooted_s")
_LARGEST = 1e11
_METER = [0, 0, "", [0] * 4, [0] * 4, 0, 0, 0]


def is_valid(entry: Entry) -> bool:
    """Return whether the fields that incidents and timelines need are valid. entry_parser.py has checked the
    common fields.
    """
    steps = entry.get("steps", {})
    heard = entry.get("heard", {})
    served = entry.get("applications_served", {})
    return (
        "1970" <= entry["time"] < "5000"
        and all(type(entry.get(name, 0)) is int for name in ("ledger", "generation", "epoch", "failed_starts"))
        and all(_is_seconds(entry.get(name, 0)) for name in _NUMBERS)
        and all(isinstance(entry.get(name, ""), str) for name in ("by", "was", "cluster"))
        and _has_shape(entry.get("clock", ["", 0]), ["", 0])
        and isinstance(steps, dict)
        and all(_has_shape(step, [0, 0]) for step in steps.values())
        and isinstance(heard, dict)
        and all(map(_is_seconds, heard.values()))
        and "seen_as" not in entry
        and ("meter" not in entry or _has_shape(entry["meter"], _METER))
        and _has_shape(entry.get("served", [0] * 3), [0] * 3)
        and _is_list_of(entry.get("meters", []), ["", "", 0, 0, _METER, {}])
        and _is_list_of(entry.get("applications", []), "")
        and isinstance(served, dict)
        and _is_list_of(list(served.values()), [0] * 3)
    )


def _is_list_of(value: Any, model: Any) -> bool:
    return isinstance(value, list) and all(_has_shape(item, model) for item in value)


def _has_shape(value: Any, model: Any) -> bool:
    if isinstance(model, list):
        return isinstance(value, list) and len(value) == len(model) and all(map(_has_shape, value, model))
    return isinstance(value, type(model)) if isinstance(model, (str, dict)) else _is_seconds(value)


def _is_seconds(value: Any) -> bool:
    return type(value) in (int, float) and abs(value) < _LARGEST


def is_shared(entry: Entry) -> bool:
    return "ledger" in entry and (bool(entry.get("own")) or entry["code"] in _NODE_CODES + _GROUP_CODES)


def version(entry: Entry) -> tuple[int, int]:
    return entry.get("generation", 0), entry.get("ledger", 0)


def record_key(record: Entry) -> Order:
    about = record["code"], record["group"], record["node"]
    return (*about, record.get("at") or record["time"]) if record.get("own") else (*about, *version(record))


def record_rank(record: Entry) -> Order:
    """Return the rank of an entry. Of two entries with the same key, the one with the lower rank becomes the record."""
    return (
        bool(record.get("late")),
        not _is_exact(record),
        not (record.get("witness") or (record.get("leads") and not record.get("unseen"))),
        not record.get("leads"),
        record["time"],
        record.get("by", ""),
        record.get("at") or 0,
        version(record),
        record.get("order", 0),
    )


def _is_exact(record: Entry) -> bool:
    """Return whether the change was certainly made in this version. Earlier releases did not record that."""
    return "by" in record and not record.get("skipped") and not record.get("late")


def record_position(record: Entry) -> Order:
    code = record["code"]
    if record.get("own"):
        return (*version(record), 3, record.get("order", 0), record.get("by", ""), repr(record_key(record)))
    if code in _NODE_CODES:
        return (*version(record), 0, _NODE_CODES.index(code), record["node"])
    step = 2 if entry_fields.entry_cause(record).code in CONSEQUENCES else 1
    return (*version(record), step, record["group"], _GROUP_CODES.index(code), record["node"])


def record_mark(record: Entry) -> Mark:
    """Return a position at which a history can be cut: the generation, the version of the ledger, and an order.

    The order is 0 for all changes of the ledger, so that no cut divides those of one version.
    """
    order = 1 + max(round(record.get("order", 0) * 1000), 0) if record.get("own") else 0
    generation, ledger = version(record)
    return min(max(generation, 0), _LARGEST_MARK), min(max(ledger, 0), _LARGEST_MARK), order


def split_at_current_ledger(chronicle: list[dict[str, Any]]) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """Split a node's own entries where its current ledger begins."""
    start = find_current_ledger(chronicle)
    return chronicle[:start], chronicle[start:]


def find_current_ledger(chronicle: Iterable[Entry]) -> int:
    """Return the last place in a node's own entries at which the versions restart, or the cluster is another."""
    start = 0
    last_version = (0, 0)
    last_cluster = ""
    for place, entry in enumerate(chronicle):
        if is_shared(entry) and not entry.get("own") and not entry.get("deferred"):
            if version(entry) < last_version or last_cluster not in ("", entry.get("cluster", last_cluster)):
                start = place
            last_version = version(entry)
            last_cluster = entry.get("cluster", last_cluster)
    return start


def find_superseded(history: Sequence[Entry]) -> set[int]:
    """Return the positions of the records that the other side wrote after quorum was forced without it."""
    forced = {entry["generation"]: entry for entry in reversed(history) if entry.get("generation")}
    return {
        position
        for generation, first in forced.items()
        for position, entry in enumerate(history)
        if entry.get("generation", 0) < generation
        and entry.get("ledger", 0) >= first.get("ledger", 0) - 1
        and entry["time"] > first["time"]
    }


def records_from_local_history(entries: Iterable[Entry]) -> Iterator[Entry]:
    """Yield the records among a node's own entries. Those of an earlier release get the fields that order them."""
    newest = 0
    order = 0.0
    for entry in entries:
        newest = max(newest, entry.get("ledger", 0))
        if "by" not in entry and (entry.get("own") or entry["code"] in ("NO-LEADER", "LEADER-BACK")):
            order = round(max(order + 0.001, parse_timestamp(entry["time"])), 3)
            yield {**entry, "ledger": newest, "own": 1, "order": order, "by": entry["node"]}
        elif is_shared(entry):
            yield entry


def merge_records(entries: Iterable[Entry]) -> list[dict[str, Any]]:
    """Return the history that these entries make, the oldest record first."""
    return _without_repeats(_select_best(entries)[-MAX_RECORDS:])


def merge_all_records(entries: Iterable[Entry]) -> list[dict[str, Any]]:
    """Like `merge_records`, without a limit."""
    return _without_repeats(_select_best(entries))


def _select_best(entries: Iterable[Entry]) -> list[Entry]:
    best: dict[Order, Entry] = {}
    for entry in filter(is_shared, entries):
        name = record_key(entry)
        if name not in best or record_rank(entry) < record_rank(best[name]):
            best[name] = entry
    return sorted(best.values(), key=record_position)


def _without_repeats(records: list[Entry]) -> list[dict[str, Any]]:
    """Drop the entries that a node wrote under a later version because it had missed the version with the change.

    The equivalent record gets that later version in `seen_as`, because the node may have named an incident after it.
    """
    exact = {(version(entry), _subject(entry)) for entry in records if _is_exact(entry) and not entry.get("own")}
    kept: list[dict[str, Any]] = []
    latest: dict[tuple[str, str], dict[str, Any]] = {}
    for record in records:
        last = None if record.get("own") else latest.get(_subject(record))
        if (
            last is not None
            and not _is_exact(record)
            and ((version(record), _subject(record)) in exact or _is_same_state(last, record))
        ):
            last.setdefault("seen_as", []).append(record["ledger"])
            continue
        kept.append(dict(record))
        if not record.get("own"):
            latest[_subject(record)] = kept[-1]
    return kept


def _subject(record: Entry) -> tuple[str, str]:
    return ("group", record["group"]) if record["group"] else ("node", record["node"])


def _is_same_state(entry: Entry, other: Entry) -> bool:
    def state(record: Entry) -> Order:
        code = _SAME_STATE.get(record["code"], record["code"])
        return code, record["node"], entry_fields.entry_cause(record).code if code == "OFFLINE" else ""

    epochs = {record["epoch"] for record in (entry, other) if "epoch" in record}
    return state(entry) == state(other) and len(epochs) < 2
