"""A manifest survives its encoding, and the decoder accepts nothing that a pool could not hold."""

import json
from dataclasses import replace

import pytest

from sundog.replication.manifest_codec import MAX_MANIFEST_BYTES, decode_manifest, encode_manifest
from sundog.replication.model import (
    MAX_DATASETS,
    BranchPoint,
    Manifest,
    ManifestDataset,
    ManifestSnapshot,
    PlanRefused,
    RefusalCode,
    Round,
)

LARGEST = (1 << 64) - 1
TOP = ManifestDataset("", (ManifestSnapshot("daily 1", 1), ManifestSnapshot("new", LARGEST)), {"a:b": "\u00e9\n"})
CHILD = ManifestDataset("db", (ManifestSnapshot("new", 3),), origin=1, is_volume=True)
MANIFEST = Manifest(Round(LARGEST, 7, 100, (BranchPoint(5, 6, 90),)), "illumos", (TOP, CHILD))


def refusal_of(data):
    with pytest.raises(PlanRefused) as caught:
        decode_manifest(data)
    return caught.value.refusal


def test_a_manifest_survives_its_encoding():
    assert decode_manifest(encode_manifest(MANIFEST)) == MANIFEST


@pytest.mark.parametrize(
    "datasets",
    [
        (),
        (CHILD,),
        (CHILD, TOP),
        (TOP, CHILD, CHILD),
        (replace(TOP, snapshots=TOP.snapshots[:1]),),
        (replace(TOP, origin=3), CHILD),
        (TOP, CHILD, ManifestDataset("db/below-a-volume", (ManifestSnapshot("new", 4),))),
        *((TOP, replace(CHILD, name=name)) for name in ["..", "/db", "db/", "a/b", "db@x", "db\n", "x" * 256]),
        *((TOP, replace(CHILD, origin=origin)) for origin in [3, 99, True, -1, 1.0]),
        *((TOP, replace(CHILD, snapshots=each)) for each in [(), (("a", 1),), (("a", 3), ("a", 4)), (("a%b", 3),)]),
        *((TOP, replace(CHILD, properties=each)) for each in [{"-o": "x"}, {"a=b": "x"}, {"a": "\0"}, {"a": 1}]),
        (TOP, replace(CHILD, is_volume=1)),
        (TOP, *(ManifestDataset(f"d{n}", (ManifestSnapshot("new", n + 10),)) for n in range(MAX_DATASETS))),
    ],
)
def test_an_impossible_tree_is_refused(datasets):
    assert refusal_of(encode_manifest(replace(MANIFEST, datasets=datasets))) is RefusalCode.BAD_MANIFEST


@pytest.mark.parametrize("data", [b"", b"\xff", b"{}", b"[]", b"[1]", b"[" * 100_000], ids=len)
def test_what_is_no_manifest_is_refused(data):
    assert refusal_of(data) is RefusalCode.BAD_MANIFEST


def test_another_version_is_refused():
    _, *fields = json.loads(encode_manifest(MANIFEST))
    assert refusal_of(json.dumps([2, *fields]).encode()) is RefusalCode.BAD_MANIFEST


def test_too_many_bytes_are_refused_before_they_are_parsed():
    assert refusal_of(b" " * (MAX_MANIFEST_BYTES + 1)) is RefusalCode.TOO_LARGE
