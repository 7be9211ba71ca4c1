"""A partition's contents are identified by their signatures, and overwritten only if --force names them."""

import os
import struct

import pytest

from sundog.core.messages.frames import Block
from sundog.quorum.disk.client import IO_UNIT_BYTES, SLOT_BYTES, DiskUnusable, QuorumDiskClient
from sundog.quorum.disk.init_disk import identify_contents, initialise, require_usable
from sundog.quorum.disk.signatures import detect_contents, find_whole_disk_pool

SIZE = 1 << 20
KEY = bytes(32)
NODES = ("n1", "n2")


def zfs(raw: bytearray, order: str = "<", label: int = 0) -> None:
    at = label * (256 << 10) if label < 2 else SIZE - (4 - label) * (256 << 10)
    name = b"tank"
    raw[at + (16 << 10) : at + (16 << 10) + 40] = (
        b"\0" * 12 + struct.pack(">I", 4) + b"name" + struct.pack(">III", 9, 1, len(name)) + name
    ).ljust(40, b"\0")
    raw[at + (128 << 10) + 3072 : at + (128 << 10) + 3080] = struct.pack(order + "Q", 0x00BAB10C)


def ufs(raw: bytearray, order: str = ">") -> None:
    raw[8192 + 1372 : 8192 + 1376] = struct.pack(order + "I", 0x011954)


def vtoc(raw: bytearray) -> None:
    raw[0:5] = b"DISK1"
    raw[508:510] = struct.pack(">H", 0xDABE)
    total = 0
    for (word,) in struct.iter_unpack(">H", bytes(raw[:510])):
        total ^= word
    raw[510:512] = struct.pack(">H", total)


def efi(raw: bytearray) -> None:
    raw[512:520] = b"EFI PART"
    raw[510:512] = b"\x55\xaa"


def vtoc_and_ufs(raw: bytearray) -> None:
    vtoc(raw)
    ufs(raw)


def trailing_zfs_label(raw: bytearray) -> None:
    zfs(raw, label=3)


CASES = [
    (zfs, "zfs"),
    (lambda raw: zfs(raw, ">"), "zfs"),
    (lambda raw: zfs(raw, label=1), "zfs"),
    (trailing_zfs_label, "zfs"),
    (ufs, "ufs"),
    (lambda raw: ufs(raw, "<"), "ufs"),
    (vtoc, "vtoc"),
    (efi, "efi"),
    (vtoc_and_ufs, "ufs"),
    (lambda raw: raw.__setitem__(slice(32769, 32774), b"CD001"), "hsfs"),
    (lambda raw: raw.__setitem__(slice(510, 512), b"\x55\xaa"), "fdisk"),
    (lambda raw: raw.__setitem__(slice(300, 302), b"\1\2"), "unknown"),
]


@pytest.fixture
def device(tmp_path):
    return tmp_path / "slice"


@pytest.mark.parametrize(("make", "kind"), CASES)
def test_contents_are_identified_and_overwritten_only_when_named(device, make, kind):
    raw = bytearray(SIZE)
    make(raw)
    device.write_bytes(bytes(raw))
    what = identify_contents(str(device), "shop", KEY)
    assert what is not None and what.kind == kind
    for force in ("", "swap"):
        with pytest.raises(DiskUnusable, match="holds"):
            initialise(str(device), "shop", NODES, KEY, force)
    assert device.read_bytes() == bytes(raw)
    assert initialise(str(device), "shop", NODES, KEY, kind)
    assert identify_contents(str(device), "shop", KEY).kind == "sundog"


@pytest.mark.parametrize("force", ["", "unknown"])
def test_a_partition_that_is_too_small_keeps_what_it_holds(device, force):
    device.write_bytes(b"x" * (64 << 10))
    with pytest.raises(DiskUnusable, match=f"too small for 2 nodes, which need {IO_UNIT_BYTES + 4 * SLOT_BYTES} bytes"):
        initialise(str(device), "shop", NODES, KEY, force)
    assert device.read_bytes() == b"x" * (64 << 10)


def test_a_pools_name_is_read_from_its_label(device):
    raw = bytearray(SIZE)
    zfs(raw)
    device.write_bytes(bytes(raw))
    assert "tank" in detect_contents(str(device)).text


def test_blank_partition_is_labelled_and_each_label_has_a_new_store_id(device):
    device.write_bytes(bytes(SIZE))
    assert identify_contents(str(device), "shop", KEY) is None
    first = initialise(str(device), "shop", NODES, KEY, "")
    assert initialise(str(device), "shop", NODES, KEY, "sundog") != first


def labelled(device, cluster: str = "shop", key: bytes = KEY) -> QuorumDiskClient:
    """Initialise the partition as a cluster's quorum disk, and return n1's client for it."""
    device.write_bytes(bytes(SIZE))
    initialise(str(device), cluster, NODES, key, "")
    disk = QuorumDiskClient(str(device), cluster, NODES, "n1", key)
    disk.exchange(Block("n1", (5, "n1")))
    return disk


def test_own_clusters_votes_are_erased_only_with_force(device):
    disk = labelled(device)
    life = disk.store_id
    with pytest.raises(DiskUnusable, match="the votes of the Sundog cluster shop"):
        initialise(str(device), "shop", NODES, KEY, "")
    initialise(str(device), "shop", NODES, KEY, "sundog")
    assert disk.exchange(Block("n1", (1, "n1"))) == (Block("n1", (1, "n1")),)
    assert disk.store_id != life


def test_another_clusters_votes_are_erased_only_with_its_name(device):
    disk = labelled(device)
    for force in ("", "sundog", "sundog:other"):
        with pytest.raises(DiskUnusable, match="the votes of the Sundog cluster shop.* --force sundog:shop$"):
            initialise(str(device), "other", NODES, KEY, force)
    with pytest.raises(DiskUnusable, match="--force sundog; .* stops all groups$"):
        initialise(str(device), "shop", NODES, KEY, "sundog:shop")
    initialise(str(device), "other", NODES, KEY, "sundog:shop", idle_s=0)
    with pytest.raises(DiskUnusable, match="belongs to the Sundog cluster other"):
        disk.exchange(Block("n1", (6, "n1")))


def test_damaged_label_of_another_cluster_is_not_erased_as_our_own(device):
    labelled(device)
    raw = bytearray(device.read_bytes())
    raw[60] ^= 1
    device.write_bytes(bytes(raw))
    assert identify_contents(str(device), "shop", KEY).kind == "sundog"
    with pytest.raises(DiskUnusable, match="the damaged label of a Sundog cluster.* --force sundog:unknown$"):
        initialise(str(device), "other", NODES, KEY, "sundog")
    with pytest.raises(DiskUnusable, match="another Sundog cluster.* --force sundog:unknown$"):
        QuorumDiskClient(str(device), "other", NODES, "n1", KEY).exchange(None)


@pytest.mark.parametrize(
    ("cluster", "key", "force"), [("shop", bytes([1] * 32), "sundog"), ("other", KEY, "sundog:shop")]
)
def test_votes_in_use_by_another_cluster_or_key_are_not_erased(device, monkeypatch, cluster, key, force):
    """A host with the wrong key must not take the disk from nodes that have the right key and rely on its vote."""
    disk = labelled(device)
    monkeypatch.setattr("time.sleep", lambda for_s: disk.exchange(Block("n1", (7, "n1"))))
    raw = device.read_bytes()[:IO_UNIT_BYTES]
    with pytest.raises(DiskUnusable, match="is in use by a cluster"):
        initialise(str(device), cluster, NODES, key, force)
    assert device.read_bytes()[:IO_UNIT_BYTES] == raw
    monkeypatch.setattr("time.sleep", lambda for_s: None)
    assert initialise(str(device), cluster, NODES, key, force)


def test_store_id_that_a_coordinator_writes_during_clearing_is_replaced(device, monkeypatch):
    """The blocks that the coordinator wrote until then may have been cleared."""
    disk = labelled(device)
    fsync = os.fsync

    def cleared(fd):
        monkeypatch.setattr("os.fsync", fsync)
        fsync(fd)
        disk.exchange(Block("n1", (6, "n1")))

    monkeypatch.setattr("os.fsync", cleared)
    life = initialise(str(device), "shop", NODES, KEY, "sundog")
    assert life != disk.store_id
    disk.exchange(None)
    assert disk.store_id == life


def test_label_of_another_key_is_reported_as_such(device):
    labelled(device)
    assert "another key" in identify_contents(str(device), "shop", bytes([1] * 32)).text
    assert "another key" not in identify_contents(str(device), "shop", KEY).text


def test_force_on_a_blank_partition_is_refused(device):
    device.write_bytes(bytes(SIZE))
    with pytest.raises(DiskUnusable, match="is blank"):
        initialise(str(device), "shop", NODES, KEY, "zfs")
    assert device.read_bytes()[:IO_UNIT_BYTES] == bytes(IO_UNIT_BYTES)


def pool(path, whole: bool, state: int = 0) -> None:
    """Write a slice of the pool tank, which may or may not own the whole disk."""
    raw = bytearray(SIZE)
    pairs = b""
    zfs(raw)
    for key, number in ((b"state", state), (b"whole_disk", int(whole))):
        pairs += struct.pack(">I", len(key)) + key.ljust(-(-len(key) // 4) * 4, b"\0")
        pairs += struct.pack(">IIQ", 8, 1, number)
    raw[(16 << 10) + 64 : (16 << 10) + 64 + len(pairs)] = pairs
    path.write_bytes(bytes(raw))


@pytest.mark.parametrize(
    ("slice_", "whole", "state", "votes", "refused"),
    [
        (0, True, 0, SIZE, True),
        (1, True, 1, SIZE, True),
        (0, False, 0, SIZE, False),
        (0, False, 0, 0, True),
        (0, True, 2, SIZE, False),
        (3, True, 0, SIZE, False),
    ],
)
def test_slice_of_a_disk_that_a_pool_owns_is_refused(tmp_path, slice_, whole, state, votes, refused):
    pool(tmp_path / f"c0t5000C5000A1Bd0s{slice_}", whole, state)
    votes_at = tmp_path / "c0t5000C5000A1Bd0s6"
    votes_at.write_bytes(bytes(votes))
    assert find_whole_disk_pool(str(votes_at)) == ("tank" if refused else "")
    calls = [
        lambda: require_usable(str(votes_at), "shop", NODES, KEY),
        lambda: initialise(str(votes_at), "shop", NODES, KEY, ""),
        lambda: QuorumDiskClient(str(votes_at), "shop", NODES, "n1", KEY).exchange(Block("n1")),
    ]
    if not refused:
        calls[0]()
        return
    for call in calls:
        with pytest.raises(DiskUnusable, match="the whole disk belongs to the ZFS pool tank.*choose a"):
            call()


def test_existing_quorum_disk_stays_usable_despite_a_stale_whole_disk_pool_label(tmp_path):
    votes_at = tmp_path / "c0t5d0s6"
    votes_at.write_bytes(bytes(SIZE))
    initialise(str(votes_at), "shop", NODES, KEY, "")
    pool(tmp_path / "c0t5d0s0", True)
    require_usable(str(votes_at), "shop", NODES, KEY)
    assert QuorumDiskClient(str(votes_at), "shop", NODES, "n1", KEY).exchange(Block("n1"))
    assert initialise(str(votes_at), "shop", NODES, KEY, "sundog")
