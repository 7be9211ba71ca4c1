"""How the adapter reads what zfs-fuse never prints. The zfs command here is a script that replays given output."""

import struct

import pytest

from sundog.replication._user_hold import UserHold
from sundog.replication.execution import confirm_writes
from sundog.replication.model import Dataset, PoolView, Snapshot, Tree
from sundog.replication.zfs import dialect, invocation
from sundog.replication.zfs._user_holds import read_user_holds
from sundog.replication.zfs.command import CommandZfs
from sundog.replication.zfs.interface import ZfsError
from sundog.solaris.storage import _listing

ILLUMOS = dialect.parse_illumos_usage("\tbookmark <snapshot>\n\tsend [-DnPpRvLecwhb]\n")
SOLARIS = dialect.parse_solaris_usage("\tsend [-vnDbp] [-w compress|none]\n")
#: A file with the suffix .once is printed in place of the usual one, the next time only.
SCRIPT = """#!/bin/sh
cd "${0%/*}"
echo "$*" >> log
case "$*" in
"get -Hpr "*) file=states ;;
"get -Hpe "*) file=expanded ;;
"get -Hp "*) file=properties ;;
*) file=stream ;;
esac
if [ -f $file.once ]; then cat $file.once; rm $file.once; exit; fi
cat $file
"""
BEGIN, OBJECT, FREE_OBJECTS, END = 0, 1, 2, 5


@pytest.fixture
def folder(tmp_path, monkeypatch):
    script = tmp_path / "zfs"
    script.write_text(SCRIPT)
    script.chmod(0o755)
    monkeypatch.setattr(invocation, "ZFS", str(script))
    monkeypatch.setattr(_listing, "ZFS", str(script))
    (tmp_path / "properties").touch()
    return tmp_path


def list_states(*names, kind="filesystem"):
    rows = []
    for name in names:
        values = {"type": "snapshot" if "@" in name else kind, "guid": 1, "createtxg": 1, "creation": 1}
        rows += [f"{name}\t{prop}\t{value}\n" for prop, value in values.items()]
    return "".join(rows)


def list_local(name, properties):
    return "".join(f"{value}\t{name}\t{prop}\tlocal\t{value}\n" for prop, value in properties.items())


def count_commands(folder, start):
    return sum(line.startswith(start) for line in (folder / "log").read_text().splitlines())


def test_solaris_replicates_the_settings_of_shares_and_no_computed_property(folder):
    computed = {"effectivereadlimit": "0", "rekeydate": "1575239280", "share.protocols": "nfs"}
    settings = {"quota": "1024", "share.nfs": "on", "share.nfs.sec.sys.rw": "@10.0.0.0/24"}
    (folder / "states").write_text(list_states("tank/shop"))
    (folder / "properties").write_text(list_local("tank/shop", {"quota": "1024", "share.*": "..."}))
    (folder / "expanded").write_text(list_local("tank/shop", {**computed, **settings, "share.smb.*": "..."}))
    (dataset,) = CommandZfs(SOLARIS).read_tree("tank/shop").datasets
    assert dataset.properties == settings


@pytest.mark.parametrize(("reserved", "expected"), [("1109393408", "auto"), ("1073741824", "1073741824")])
def test_a_reservation_above_the_size_of_a_volume_is_replicated_as_auto(folder, reserved, expected):
    (folder / "states").write_text(list_states("tank/lun", kind="volume"))
    (folder / "properties").write_text(list_local("tank/lun", {"refreservation": reserved, "volsize": 1 << 30}))
    (volume,) = CommandZfs(ILLUMOS).read_tree("tank/lun").datasets
    assert volume.properties == {"refreservation": expected}


@pytest.mark.parametrize(("old", "new"), [("tank/shop/z", "tank/shop/b"), ("tank/shop/a@daily", "tank/shop@daily")])
def test_what_moves_during_a_listing_is_not_taken_for_destroyed(folder, old, new):
    zfs, lasting = CommandZfs(ILLUMOS), ("tank/shop", "tank/shop/a")
    (folder / "states").write_text(list_states(*lasting, old))
    zfs.read_tree("tank/shop")
    (folder / "states.once").write_text(list_states(*lasting))
    (folder / "states").write_text(list_states(*lasting, new))
    datasets = zfs.read_tree("tank/shop").datasets
    snapshots = [f"{dataset.name}@{each.name}" for dataset in datasets for each in dataset.snapshots]
    assert {*snapshots, *(each.name for each in datasets)} == {*lasting, new}


def test_a_usual_round_lists_the_tree_once(folder):
    zfs = CommandZfs(ILLUMOS)
    for number in range(2):
        (folder / "states").write_text(list_states("tank/shop", f"tank/shop@sundog-{number:016x}"))
        zfs.read_tree("tank/shop")
    assert count_commands(folder, "get -Hpr") == 2


def write_stream(folder, *kinds):
    """The first record has a payload, as in the stream of an encrypted dataset."""
    records = [struct.pack("=II304x", BEGIN, 16), b"\1" * 16, *(struct.pack("=II304x", kind, 0) for kind in kinds)]
    (folder / "stream").write_bytes(b"".join(records))


def confirm_written(zfs, written=8192, **fields):
    dataset = Dataset("tank/shop", (Snapshot("1", 1),), written=written, **fields)
    view = PoolView(Tree("tank/shop", (dataset,)), Tree("tank/shop.sundog"), "illumos")
    return confirm_writes(zfs, view).live.datasets[0].written


@pytest.mark.parametrize(
    ("records", "written"),
    [((FREE_OBJECTS, END), 0), ((END,), 0), ((FREE_OBJECTS, OBJECT, END), 8192), ((FREE_OBJECTS,), 8192)],
)
def test_written_counts_as_zero_only_if_a_complete_stream_has_no_object(folder, records, written):
    write_stream(folder, *records)
    assert confirm_written(CommandZfs(ILLUMOS)) == written
    assert (folder / "log").read_text() == "send -L -c -i tank/shop@1 tank/shop\n"


def test_an_unchanged_dataset_is_probed_once_and_may_then_be_mounted(folder):
    zfs = CommandZfs(ILLUMOS)
    write_stream(folder, END)
    assert confirm_written(zfs, is_mounted=True) == 8192
    assert confirm_written(zfs) == 0
    assert confirm_written(zfs, is_mounted=True) == 0
    assert confirm_written(zfs, 57344, is_mounted=True) == 57344
    assert count_commands(folder, "send") == 1


def test_a_probe_that_fails_decides_nothing(folder):
    with pytest.raises(ZfsError):
        confirm_written(CommandZfs(ILLUMOS))


@pytest.mark.parametrize(("records", "written"), [((END,), 0), ((OBJECT, END), 8192)])
def test_a_users_snapshot_counts_as_empty_if_nothing_has_changed_since_the_round(folder, records, written):
    write_stream(folder, *records)
    last_round = Snapshot(f"sundog-{1:016x}", 1, written=100)
    dataset = Dataset("tank/shop", (last_round, Snapshot("hourly", 2, written=8192)), written=0)
    view = PoolView(Tree("tank/shop", (dataset,)), Tree("tank/shop.sundog"), "illumos")
    (confirmed,) = confirm_writes(CommandZfs(ILLUMOS), view).live.datasets
    assert [each.written for each in confirmed.snapshots] == [100, written]
    assert (folder / "log").read_text() == f"send -L -c -i tank/shop@{last_round.name} tank/shop\n"


def test_holds_are_read_in_both_dialects_and_a_tag_cannot_forge_one(folder):
    names = ("my backup", "solaris", "victim", "forger")
    snapshots = tuple(Snapshot(name, guid, holds=1) for guid, name in enumerate(names, 1))
    (folder / "stream").write_text(
        "NAME                 TAG   TIMESTAMP\n"
        "tank/shop@my backup  keep  Sun Jan  3  9:05 2027\n"
        "tank/shop@solaris    sync  Sun Jan  3 09:05:01 2027  \n"
        "tank/shop@victim     real  Sun Jan  3  9:05 2027\n"
        "tank/shop@forger     x\ntank/shop@victim  forged  Sun Jan  3  9:05 2027\n"
    )
    tree = Tree("tank/shop", (Dataset("tank/shop", snapshots),))
    assert read_user_holds(tree) == [UserHold(1, "keep"), UserHold(2, "sync")]


def test_a_usual_round_reads_no_holds(folder):
    snapshots = (Snapshot("daily", 1), Snapshot(f"sundog-{1:016x}", 2, holds=1))
    assert read_user_holds(Tree("tank/shop", (Dataset("tank/shop", snapshots),))) == []
    assert not (folder / "log").exists()
