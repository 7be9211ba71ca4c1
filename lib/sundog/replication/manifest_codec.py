"""Encodes a manifest as JSON, and decodes one strictly: its names end up in ZFS commands on the standby."""

from __future__ import annotations

import json
import re
from typing import Any

from sundog.messages import msg
from sundog.replication.model import (
    MAX_DATASETS,
    MAX_HISTORY,
    MAX_SNAPSHOTS,
    BranchPoint,
    Manifest,
    ManifestDataset,
    ManifestSnapshot,
    PlanRefused,
    RefusalCode,
    Round,
)

VERSION = 1
MAX_MANIFEST_BYTES = 8 << 20
COMPONENT = r"(?!\.\.?(?:/|\Z))[A-Za-z0-9_.: -]{1,255}"
DATASET_NAME = re.compile(rf"(?:{COMPONENT}(?:/{COMPONENT})*)?")
SNAPSHOT_NAME = re.compile(r"[A-Za-z0-9_.: -]{1,255}")
PROPERTY_NAME = re.compile(r"[a-z0-9_.:][a-z0-9_.:-]{0,255}")
PROPERTY_VALUE = re.compile(r"[^\0]{0,8192}")


def encode_manifest(manifest: Manifest) -> bytes:
    datasets = [
        [each.name, each.snapshots, dict(each.properties), each.origin, each.is_volume, each.is_encrypted]
        for each in manifest.datasets
    ]
    data = json.dumps([VERSION, manifest.round, manifest.stream_format, datasets], separators=(",", ":")).encode()
    _check_size(data)
    return data


def decode_manifest(data: bytes) -> Manifest:
    """Raise PlanRefused unless `data` describes a possible tree of datasets."""
    _check_size(data)
    try:
        version, *fields = _as_list(json.loads(data))
        if version != VERSION:
            raise ValueError(msg("its version is unknown"))
        round_fields, stream_format, datasets = fields
        manifest = Manifest(
            decode_round(round_fields),
            _as_text(stream_format, PROPERTY_NAME),
            tuple(_decode_dataset(each) for each in _as_list(datasets, MAX_DATASETS)),
        )
        _check_tree(manifest)
    except (ValueError, RecursionError) as error:
        raise PlanRefused(
            RefusalCode.BAD_MANIFEST,
            msg("the source's description of the round is invalid: {error}", error=error),
            msg("install the same version of Sundog on both nodes"),
        ) from None
    return manifest


def decode_round(value: Any) -> Round:
    """Decode a `Round` that `json` has written as an array. Raise ValueError if it is none."""
    guid, timeline, txg, history = _as_list(value)
    points = []
    for point in _as_list(history, MAX_HISTORY):
        point_guid, point_timeline, point_txg = map(_as_number, _as_list(point))
        points.append(BranchPoint(point_guid, point_timeline, point_txg))
    return Round(_as_number(guid), _as_number(timeline), _as_number(txg), tuple(points))


def _check_size(data: bytes) -> None:
    if len(data) > MAX_MANIFEST_BYTES:
        raise PlanRefused(
            RefusalCode.TOO_LARGE,
            msg(
                "the description of the round takes {count} bytes, and the limit is {max_manifest_bytes}",
                count=len(data),
                max_manifest_bytes=MAX_MANIFEST_BYTES,
            ),
            msg("destroy snapshots or user properties that are no longer needed"),
        )


def _decode_dataset(value: Any) -> ManifestDataset:
    name, snapshots, properties, origin, is_volume, is_encrypted = _as_list(value)
    if not (isinstance(properties, dict) and isinstance(is_volume, bool) and isinstance(is_encrypted, bool)):
        raise ValueError(msg("a field of a dataset has the wrong type"))
    pairs = map(_as_list, _as_list(snapshots, MAX_SNAPSHOTS))
    return ManifestDataset(
        _as_text(name, DATASET_NAME),
        tuple(ManifestSnapshot(_as_text(label, SNAPSHOT_NAME), _as_number(guid)) for label, guid in pairs),
        {_as_text(key, PROPERTY_NAME): _as_text(text, PROPERTY_VALUE) for key, text in properties.items()},
        None if origin is None else _as_number(origin),
        is_volume,
        is_encrypted,
    )


def _check_tree(manifest: Manifest) -> None:
    earlier: dict[str, ManifestDataset] = {}
    owners: dict[int, ManifestDataset] = {}
    for dataset in manifest.datasets:
        parent = earlier.get(dataset.name.rpartition("/")[0])
        if dataset.name in earlier or (dataset.name and (parent is None or parent.is_volume)):
            raise ValueError(msg("dataset '{dataset}' occurs twice or has no parent", dataset=dataset.name))
        earlier[dataset.name] = dataset
        if not dataset.snapshots or len({each.name for each in dataset.snapshots}) < len(dataset.snapshots):
            raise ValueError(msg("dataset '{dataset}' has no snapshot, or two with one name", dataset=dataset.name))
        for snapshot in dataset.snapshots:
            if snapshot.guid in owners:
                raise ValueError(msg("the GUID of snapshot {snapshot} occurs twice", snapshot=snapshot.name))
            owners[snapshot.guid] = dataset
    if len(owners) > MAX_SNAPSHOTS:
        raise ValueError(msg("it has more than {max_snapshots} snapshots", max_snapshots=MAX_SNAPSHOTS))
    if not earlier or earlier[""].snapshots[-1].guid != manifest.round.guid:
        raise ValueError(msg("the round is not the last snapshot of its root"))
    _check_origins(manifest, owners)


def _check_origins(manifest: Manifest, owners: dict[int, ManifestDataset]) -> None:
    checked: set[str] = set()
    for dataset in manifest.datasets:
        path: set[str] = set()
        while dataset.origin is not None and dataset.name not in checked:
            if dataset.origin not in owners or dataset.name in path:
                raise ValueError(msg("dataset '{dataset}' has an impossible origin", dataset=dataset.name))
            path.add(dataset.name)
            dataset = owners[dataset.origin]
        checked |= path


def _as_list(value: Any, limit: int = 8) -> list[Any]:
    if not isinstance(value, list) or len(value) > limit:
        raise ValueError(msg("expected an array of at most {limit} items", limit=limit))
    return value


def _as_number(value: Any) -> int:
    if type(value) is not int or not 0 <= value < 1 << 64:
        raise ValueError(msg("expected an unsigned 64-bit number"))
    return value


def _as_text(value: Any, pattern: re.Pattern[str]) -> str:
    if not isinstance(value, str) or not pattern.fullmatch(value):
        raise ValueError(msg("{text} is not a valid name or value", text=ascii(value)[:60]))
    return value
