"""The completion record: what a copy is, stored in user properties of the store beside it.

One property, the head, is the commit point. It has the role and the round, and as many of the record's sections as fit.
A longer section is split over further properties, in one of two slots. A changed section goes into the slot that the
head does not name, so a crash leaves either the old record or the new one. A usual round changes only the head.

The record also lists the *local* snapshots: those that a user took on this host while it was a standby. They stay
through every change of the role. A record that 0.5.0 or an earlier release has stored has only four sections.
"""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Collection, Mapping
from itertools import zip_longest
from typing import Any, NamedTuple

from sundog.messages import msg
from sundog.records import dataclass
from sundog.replication._store_properties import ACCEPT_DAMAGE_PROPERTY as ACCEPT_DAMAGE_PROPERTY
from sundog.replication._store_properties import HEAD_PROPERTY as HEAD_PROPERTY
from sundog.replication._user_hold import UserHold
from sundog.replication.manifest_codec import decode_round
from sundog.replication.model import (
    ClearProperty,
    CreateStore,
    Manifest,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    Round,
    SetProperties,
)
from sundog.replication.planning.properties import PROTECTIONS
from sundog.replication.store import store_name

VERSION = 1
#: On a source's store; see space_reserve.py. Unlike `reservation`, it is not used up by kept trees.
RESERVE_PROPERTY = "refreservation"
#: Older versions of ZFS limit a value to 1,024 characters.
PART_LENGTH = 1000
INLINE_LENGTH = 700
#: In this order, each section is stored in HEAD_PROPERTY itself if it still fits into INLINE_LENGTH. The sections that
#: change most often come first.
SECTIONS = ("tips", "pending", "history", "layout", "local", "holds")


class RecordedDataset(NamedTuple):
    """A dataset of the complete round. `tip` is the GUID of the snapshot with its content."""

    name: str
    tip: int
    origin: int | None
    properties: Mapping[str, str]


@dataclass(frozen=True)
class CompletionRecord:
    """The state of a copy.

    On a standby, `round` is the last complete round, if any. On a source it is the start of the source's timeline.
    `retired` has the last snapshot of each dataset that this round has done away with. `expected` are users' snapshots
    that were requested from the source of `expected_timeline` since; any other new one was taken on this host.
    `holds` are those that a takeover of the round places, or has placed.
    """

    is_source: bool = False
    round: Round | None = None
    datasets: tuple[RecordedDataset, ...] = ()
    retired: frozenset[int] = frozenset()
    expected: frozenset[int] = frozenset()
    expected_timeline: int = 0
    holds: frozenset[UserHold] = frozenset()


def record_of_round(manifest: Manifest, retired: frozenset[int] = frozenset()) -> CompletionRecord:
    datasets = tuple(
        RecordedDataset(each.name, each.snapshots[-1].guid, each.origin, each.properties) for each in manifest.datasets
    )
    return CompletionRecord(False, manifest.round, datasets, retired, holds=manifest.holds)


def store_properties(view: PoolView) -> Mapping[str, str]:
    return next((each.properties for each in view.store.datasets if each.name == view.store.root), {})


def has_foreign_store(view: PoolView) -> bool:
    """Tell whether the dataset with the store's name has neither a record nor the properties of a new store."""
    properties = store_properties(view)
    is_as_created = properties.get("canmount") == "off" and properties.get("readonly") == "on"
    is_store = view.store.root.endswith(store_name(""))  # a kept tree has a record too (kept_layout.py)
    return is_store and bool(view.store.datasets) and HEAD_PROPERTY not in properties and not is_as_created


def release_reserve(view: PoolView) -> list[PlanStep]:
    return [ClearProperty(view.store.root, RESERVE_PROPERTY)] if RESERVE_PROPERTY in store_properties(view) else []


def read_record(view: PoolView) -> CompletionRecord | None:
    properties = store_properties(view)
    if HEAD_PROPERTY not in properties:
        return None
    try:
        version, is_source, position, references = json.loads(properties[HEAD_PROPERTY])
        if version != VERSION:
            raise ValueError(msg("a later version of Sundog wrote it"))
        tips, pending, history, layout, _, held = _decode_sections(properties, references)
        retired, expected, timeline = pending
        datasets = tuple(RecordedDataset(name, tip, origin, own) for tip, (name, origin, own) in zip(tips, layout))
        recorded = None if position is None else decode_round([*position, history])
        holds = frozenset(UserHold(guid, tag) for guid, tag in held)
        return CompletionRecord(is_source, recorded, datasets, frozenset(retired), frozenset(expected), timeline, holds)
    except (ValueError, TypeError, KeyError, zlib.error) as error:
        raise PlanRefused(
            RefusalCode.BAD_RECORD,
            msg(
                "cannot read the replication record in the properties of {root}: {error}",
                root=view.store.root,
                error=error,
            ),
            msg(
                "if another node has the data, rename {root} and {store} here to get a full copy, "
                "and run 'zfs inherit -r mountpoint' on both new names",
                root=view.live.root,
                store=view.store.root,
            ),
        ) from None


def read_local_snapshots(view: PoolView) -> frozenset[int]:
    """Return the GUIDs of the local snapshots. Call `read_record` first, which refuses a damaged record."""
    properties = store_properties(view)
    return frozenset(_decode_sections(properties, _list_references(properties))[SECTIONS.index("local")])


def write_record(view: PoolView, record: CompletionRecord, local: Collection[int] | None = None) -> list[PlanStep]:
    """Return the steps that replace the record, and the `local` snapshots if given. The last step commits both."""
    if has_foreign_store(view):
        raise PlanRefused(
            RefusalCode.BAD_RECORD,
            msg(
                "Sundog needs the name {store} for its records, but has not created that dataset", store=view.store.root
            ),
            msg("give it another name with 'zfs rename'"),
        )
    properties = store_properties(view)
    texts = _encode_sections(record, read_local_snapshots(view) if local is None else local)
    references: list[Any] = []
    parts: dict[str, str] = {}
    room = INLINE_LENGTH
    for section, text, old in zip_longest(SECTIONS, texts, _list_references(properties), fillvalue=""):
        if len(text) <= room:
            room -= len(text)
            references.append(text)
        elif _read_section(properties, section, old) == text:
            references.append(old)
        else:
            slot = 0 if isinstance(old, str) else 1 - old[0]
            pieces = [text[start : start + PART_LENGTH] for start in range(0, len(text), PART_LENGTH)]
            parts.update((_part_name(section, slot, number), piece) for number, piece in enumerate(pieces))
            references.append([slot, len(pieces)])
    position = None if record.round is None else (record.round.guid, record.round.timeline, record.round.txg)
    head = {HEAD_PROPERTY: json.dumps([VERSION, record.is_source, position, references], separators=(",", ":"))}
    store = view.store.root
    steps: list[PlanStep] = [] if view.store.datasets else [CreateStore(store, PROTECTIONS)]
    if parts:
        steps.append(SetProperties(store, parts))
    return [*steps, SetProperties(store, head)]


def _encode_sections(record: CompletionRecord, local: Collection[int]) -> list[str]:
    sections = [
        [each.tip for each in record.datasets],
        [sorted(record.retired), sorted(record.expected), record.expected_timeline],
        record.round.history if record.round else [],
        [[each.name, each.origin, dict(each.properties)] for each in record.datasets],
        sorted(local),
        sorted((each.guid, each.tag) for each in record.holds),
    ]
    texts = (json.dumps(section, separators=(",", ":"), sort_keys=True) for section in sections)
    return [base64.b64encode(zlib.compress(text.encode())).decode() for text in texts]


def _list_references(properties: Mapping[str, str]) -> list[Any]:
    return list(json.loads(properties[HEAD_PROPERTY])[-1]) if HEAD_PROPERTY in properties else []


def _decode_sections(properties: Mapping[str, str], references: list[Any]) -> list[Any]:
    """A section that the writer did not know is empty."""
    texts = [_read_section(properties, *each) for each in zip(SECTIONS, references)]
    sections = [json.loads(zlib.decompress(base64.b64decode(text))) for text in texts]
    return [*sections, *([] for _ in SECTIONS[len(sections) :])]


def _read_section(properties: Mapping[str, str], section: str, reference: Any) -> str:
    if isinstance(reference, str):
        return reference
    slot, count = reference
    return "".join(properties[_part_name(section, slot, number)] for number in range(count))


def _part_name(section: str, slot: int, number: int) -> str:
    return f"{HEAD_PROPERTY}.{section}.{slot}.{number}"
