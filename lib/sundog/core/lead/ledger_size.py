"""Keeps the ledger small enough for a quorum disk's slot and a serial line's message.

Its size depends on how well it compresses, so the coordinator supplies a function that measures it. The configuration
determines most of the size, and `apply` limits that part. Faults add messages and failure records, which the leader
drops when there is no room: they explain a state or guide placement, but no safety rule needs them. The same holds
for the descriptions of programs, with which standbys compare their own, and for the texts of suspensions.
"""

import hashlib
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core.cause.codes import Cause
from sundog.core.group.exclusive_resources import start_records
from sundog.core.lead import silent_sites
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, GroupEntry, Ledger
from sundog.core.ledger.maintenance import parse_key
from sundog.core.ledger.voter_locations import build_locations
from sundog.core.recovery import failure_records
from sundog.errors import ConfigProblem
from sundog.messages import msg

MAX_BYTES = 31_500
#: The limit without messages and failure records. The remainder is for those, and for the records of pools and nodes.
MAX_CONFIGURED_BYTES = 28_000
#: In a full ledger, the suspensions of a group and its parts keep their reasons and callers only up to this length.
_MAX_SUSPENSION_TEXT = 400

Measure = Callable[[Ledger], int]


def fit_ledger(ledger: Ledger, measure: Measure) -> Ledger:
    """Return the ledger without the messages, programs, failures and host losses, in that order, beyond MAX_BYTES.

    Groups that are not online keep theirs longest. Nothing is dropped from a ledger that would still be too large.
    """
    if measure(ledger) <= MAX_BYTES:
        return ledger
    names = sorted(ledger.groups, key=lambda name: (ledger.groups[name].state != ONLINE, name))
    smaller = _without_long_suspensions(ledger)
    if smaller != ledger and measure(smaller) <= MAX_BYTES:
        return smaller
    for shrink in (_without_messages, _without_programs, _without_failures, _without_host_loss):
        entries = [(name, shrink(smaller.groups[name])) for name in names]
        entries = [(name, entry) for name, entry in entries if entry != smaller.groups[name]]
        # Each measurement delays the leader, so there are few steps.
        for count in sorted({len(entries) * percent // 100 for percent in (25, 50, 85, 98, 100)} - {0}):
            smaller = replace(smaller, groups={**smaller.groups, **dict(entries[:count])})
            if measure(smaller) <= MAX_BYTES:
                return smaller
    return ledger


def check_room(new: Cluster, old: Cluster, ledger: Ledger, measure: Measure) -> None:
    """Refuse a configuration that would enlarge the ledger beyond its limit."""
    size = measure(project_ledger(ledger, new))
    if size > MAX_CONFIGURED_BYTES and size > measure(project_ledger(ledger, old)):
        raise ConfigProblem(
            msg(
                "the groups and quorum devices would take {size} bytes of the ledger, and the limit is {limit}",
                size=size,
                limit=MAX_CONFIGURED_BYTES,
            ),
            msg("use fewer groups, or shorter names for groups, pools and zones"),
        )


def project_ledger(ledger: Ledger, cluster: Cluster) -> Ledger:
    """Return a ledger of the size that this one would have with the configuration, and without any fault."""
    groups = {
        name: _without_messages(_without_programs(_without_failures(_without_host_loss(entry))))
        for name, entry in ledger.groups.items()
    }
    for name, group in cluster.groups.items():
        guids = {key: _make_up_guid(key) for key in group.holds if key.startswith("pool ")}
        entry = groups.get(name, NEW_ENTRY)
        groups[name] = replace(entry, exclusive_resources=group.holds, identities={**guids, **entry.identities})
    devices = {**ledger.locations.devices, **cluster.holders}
    projected = replace(ledger, groups=groups, locations=build_locations(devices.values(), cluster.arbiter))
    return silent_sites.record_break(cluster, projected)  # these records cannot be dropped for lack of room


def _make_up_guid(pool: str) -> str:
    return str(int.from_bytes(hashlib.sha256(pool.encode()).digest()[:8], "big"))


def _without_long_suspensions(ledger: Ledger) -> Ledger:
    """A group's administrator chooses these texts, so they give way before anything of another group does."""
    lengths: Counter[str] = Counter()
    for key, record in ledger.maintenance.items():
        lengths[parse_key(key)["group"]] += record.text_length
    records = dict(ledger.maintenance)
    for key, record in ledger.maintenance.items():
        group = parse_key(key)["group"]
        if group and lengths[group] > _MAX_SUSPENSION_TEXT:
            records[key] = record.without_texts()
    return replace(ledger, maintenance=records)


def _without_messages(entry: GroupEntry) -> GroupEntry:
    if any(cause.detail for cause in entry.stored_causes):
        entry = entry.with_causes(*map(_without_detail, entry.stored_causes))
    if any(cause.detail for cause in entry.open_failures):
        entry = replace(entry, open_failures=tuple(map(_without_detail, entry.open_failures)))
    records = {name: record.without_reason() for name, record in entry.stop_records.items()}
    if records != entry.stop_records:
        entry = replace(entry, stop_records=records)
    failures = tuple(map(failure_records.without_detail, entry.failures))
    strays = tuple(replace(stray, text="", resources=(), holds=()) for stray in entry.strays)
    loss = None if entry.host_loss is None else replace(entry.host_loss, detail="")
    is_same = (failures, strays, loss) == (entry.failures, entry.strays, entry.host_loss)
    return entry if is_same else replace(entry, failures=failures, strays=strays, host_loss=loss)


def _without_detail(cause: Cause) -> Cause:
    return replace(cause, detail="…") if cause.detail else cause


def _without_programs(entry: GroupEntry) -> GroupEntry:
    kept = {key: value for key, value in entry.identities.items() if not key.startswith("program ")}
    kept.update(start_records(entry))
    return entry if kept == entry.identities else replace(entry, identities=kept)


def _without_failures(entry: GroupEntry) -> GroupEntry:
    if not (entry.failures or entry.repairs):
        return entry
    return replace(failure_records.drop_for_retry(entry, {failure.node for failure in entry.failures}), repairs={})


def _without_host_loss(entry: GroupEntry) -> GroupEntry:
    """Drop the records that keep a group's fault from harming others, and so are dropped last."""
    if not (entry.host_loss or entry.open_failures or entry.used_moves or entry.lost_hosts):
        return entry
    return replace(entry, host_loss=None, open_failures=(), used_moves={}, lost_hosts=())
