"""The ZFS adapter on OpenZFS: resuming, bookmarks, compression, encryption, large records and volumes."""

import os
import random
import time
from pathlib import Path

import pytest

from lab.replication.adapter_bench import Bench, failure_of
from sundog.replication.zfs.interface import SendRequest, ZfsFailure
from sundog.replication.zfs.selection import open_zfs

MIB = 1 << 20


def interrupt(bench: Bench, request: SendRequest, snapshot: str) -> bytes:
    """Receive the first three quarters of a stream, and return all of it."""
    stream = bench.send(request)
    assert failure_of(bench.receive, snapshot, stream[: len(stream) * 3 // 4]) is ZfsFailure.BROKEN_STREAM
    return stream


def test_interrupted_full_and_incremental_receives_resume_where_they_stopped(bench: Bench):
    for name, base in (("1", None), ("2", f"{bench.source}@1")):
        content = random.Random(name).randbytes(2 * MIB)
        bench.write_and_snapshot(name, content)
        snapshot = f"{bench.source}@{name}"
        stream = interrupt(bench, SendRequest(snapshot, base, False), f"{bench.target}@{name}")
        partial = bench.read(bench.target)[bench.target].partial
        assert partial.guid == int(bench.host.get(snapshot, "guid"))
        request = SendRequest(snapshot, base, False, partial.token)
        rest = bench.send(request)
        assert len(rest) < len(stream) / 2
        assert 0 < bench.zfs.send_size(request) < len(stream) / 2
        bench.receive(f"{bench.target}@{name}", rest)
    assert bench.read(bench.target)[bench.target].partial is None
    assert bench.mount(bench.target).joinpath("file").read_bytes() == content


def test_partial_state_whose_snapshot_is_gone_blocks_receives_until_it_is_aborted(bench: Bench):
    bench.write_and_snapshot("1", b"base")
    bench.copy("1")
    bench.write_and_snapshot("2", random.Random(3).randbytes(MIB))
    interrupt(bench, SendRequest(f"{bench.source}@2", f"{bench.source}@1", False), f"{bench.target}@2")
    token = bench.read(bench.target)[bench.target].partial.token
    bench.zfs.destroy_snapshots([f"{bench.source}@2"])
    bench.write_and_snapshot("3", b"later")
    for useless in (token, "1-2-3-4"):
        request = SendRequest(f"{bench.source}@2", f"{bench.source}@1", False, useless)
        assert failure_of(bench.send, request) is ZfsFailure.CANNOT_RESUME
    assert failure_of(bench.copy, "3", "1") is ZfsFailure.BUSY
    bench.zfs.abort_receive(bench.target)
    bench.copy("3", "1")


def test_a_bookmark_replaces_a_destroyed_base_on_the_source(bench: Bench):
    zfs, bookmark = bench.zfs, f"{bench.source}#1"
    bench.write_and_snapshot("1", b"first")
    bench.copy("1")
    zfs.bookmark(f"{bench.source}@1", bookmark)
    zfs.destroy_snapshots([f"{bench.source}@1"])
    bench.write_and_snapshot("2", b"second")
    assert list(bench.read(bench.source)) == [bench.source]
    bench.receive(f"{bench.target}@2", bench.send(SendRequest(f"{bench.source}@2", bookmark, False)))
    assert bench.mount(bench.target).joinpath("file").read_bytes() == b"second"
    for _ in range(2):
        zfs.destroy_bookmark(bookmark)
    assert failure_of(bench.send, SendRequest(f"{bench.source}@2", bookmark, False)) is ZfsFailure.NOT_FOUND


def test_streams_are_compressed_and_estimated_and_idle_snapshots_are_known(bench: Bench):
    bench.zfs.set_properties(bench.source, {"compression": "lz4"})
    bench.write_and_snapshot("1", random.Random(4).randbytes(16384) * 256)
    bench.zfs.snapshot(f"{bench.source}@2")
    bench.zfs.clone(f"{bench.source}@2", f"{bench.source}-clone")
    request = SendRequest(f"{bench.source}@1", None, False)
    size = len(bench.send(request))
    assert size < MIB
    assert bench.zfs.send_size(request) == pytest.approx(size, rel=0.2)
    first, second = bench.read(bench.source)[bench.source].snapshots
    assert (first.written > 0, second.written) == (True, 0)
    assert (first.clones, second.clones) == ((), (f"{bench.source}-clone",))


def test_encrypted_data_moves_to_and_fro_as_stored_and_mounts_every_time(bench: Bench):
    zfs, key = bench.zfs, bench.host.folder / "key"
    key.write_bytes(bytes(range(32)))
    owner, standby = f"{bench.source}/secret", f"{bench.target}-secret"
    bench.create(owner, "encryption=on", "keyformat=raw", f"keylocation=file://{key}")
    bench.create(f"{owner}/child")
    base = None
    for move in range(3):
        content = f"confidential {move}".encode() * 100
        for child in ("", "/child"):
            bench.path(owner + child).joinpath("file").write_bytes(content)
        lock(bench, owner)
        zfs.snapshot(f"{owner}@{move}", recursive=True)
        for child in ("", "/child"):
            stream = bench.send(SendRequest(f"{owner}{child}@{move}", base and f"{owner}{child}@{base}", True))
            assert b"confidential" not in stream
            bench.receive(f"{standby}{child}@{move}", stream)
        if move == 0:
            assert failure_of(zfs.load_keys, standby) is ZfsFailure.KEY
        for name, dataset in bench.read(owner).items():
            assert dataset.encryption_root
            zfs.set_properties(standby + name.removeprefix(owner), dataset.properties)
        zfs.load_keys(standby)
        for child in ("", "/child"):
            assert bench.mount(standby + child).joinpath("file").read_bytes() == content
        owner, standby, base = standby, owner, str(move)
    assert failure_of(bench.send, SendRequest(f"{standby}@0", None, False)) is ZfsFailure.KEY


def lock(bench: Bench, root: str) -> None:
    bench.zfs.unmount(root)
    bench.host.run("zfs", "unload-key", "-r", root)


def test_sparse_files_with_large_records_survive_a_change_of_implementation(bench: Bench):
    bench.zfs.set_properties(bench.source, {"recordsize": str(MIB), "compression": "lz4"})
    file = bench.path(bench.source) / "sparse"
    file.touch()
    base = None
    for number, sender in enumerate((bench.zfs, open_zfs("command"), bench.zfs)):
        with file.open("r+b") as sparse:
            sparse.truncate(MIB * (5 - number))
            sparse.seek(MIB * (7 - 2 * number) + 17)
            sparse.write(random.Random(number).randbytes(70_000))
        bench.zfs.snapshot(f"{bench.source}@{number}")
        receiver, bench.zfs = bench.zfs, sender
        stream = bench.send(SendRequest(f"{bench.source}@{number}", base, False))
        bench.zfs = receiver
        bench.receive(f"{bench.target}@{number}", stream)
        base = f"{bench.source}@{number}"
    copy = bench.mount(bench.target) / "sparse"
    assert copy.read_bytes() == file.read_bytes()
    assert copy.stat().st_blksize == MIB
    assert copy.stat().st_blocks * 512 < MIB


def test_a_volume_is_copied_resized_rolled_back_and_cloned(bench: Bench):
    zfs, volume, content = bench.zfs, f"{bench.source}/disk", random.Random(5).randbytes(65536)

    def new_device(action, *arguments) -> Path:
        before = set(Path("/dev").glob("zd*"))
        action(*arguments)
        while not (added := set(Path("/dev").glob("zd*")) - before):
            time.sleep(0.05)
        return added.pop()

    device = new_device(bench.host.run, "zfs", "create", "-V", "4M", volume)
    zfs.snapshot(f"{volume}@1")
    copy = new_device(bench.receive, f"{bench.target}@1", bench.send(SendRequest(f"{volume}@1", None, False)))
    bench.host.run("zfs", "set", "volsize=8M", volume)
    with device.open("r+b") as disk:
        disk.write(content)
    zfs.snapshot(f"{volume}@2")
    zfs.rollback(f"{bench.target}@1")
    bench.receive(f"{bench.target}@2", bench.send(SendRequest(f"{volume}@2", f"{volume}@1", False)))
    source = bench.read(volume)[volume]
    assert source.is_volume and source.properties == {"refreservation": "auto"}
    zfs.set_properties(bench.target, source.properties)
    assert bench.host.get(bench.target, "volsize") == str(8 * MIB)
    assert bench.host.get(bench.target, "refreservation") == bench.host.get(volume, "refreservation")
    with copy.open("rb") as disk:
        assert disk.read(len(content)) == content
    zfs.clone(f"{bench.target}@2", f"{bench.target}-clone")
    zfs.rename(f"{bench.target}-clone", f"{bench.target}-aside")
    assert bench.read(f"{bench.target}-aside")[f"{bench.target}-aside"].is_volume


def test_a_pool_that_cannot_save_partial_state_still_receives(bench: Bench):
    bench.host.create_pool("old", 64, "-d", "-o", "feature@lz4_compress=enabled")
    bench.write_and_snapshot("1", b"data")
    bench.receive("old/copy@1", bench.send(SendRequest(f"{bench.source}@1", None, False)))
    assert bench.mount("old/copy").joinpath("file").read_bytes() == b"data"
    bench.host.destroy_pool("old")


def test_the_reset_log_of_a_clone_or_a_rollback_is_no_change_and_one_byte_is(bench: Bench):
    zfs, clone = bench.zfs, f"{bench.source}-clone"

    def has_changes():
        dataset = bench.read(clone)[clone]
        assert dataset.written
        return zfs.has_changes(dataset)

    with open(bench.path(bench.source) / "file", "wb", buffering=0) as file:
        file.write(b"a")
        os.fsync(file.fileno())
    zfs.snapshot(f"{bench.source}@1")
    zfs.clone(f"{bench.source}@1", clone)
    zfs.promote(clone)
    assert not has_changes()
    bench.mount(clone).joinpath("file").write_bytes(b"b")
    zfs.unmount(clone)
    assert has_changes()
    zfs.rollback(f"{clone}@1")
    assert not has_changes()
