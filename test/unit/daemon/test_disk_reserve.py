"""The disk reserve on ZFS, where removing a file frees no space that a snapshot holds."""

import asyncio
import errno
import os

import pytest

from sundog.daemon._vote_file import disk_space_reserve
from sundog.system import reserve_files


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.glob("reserve.*")}


@pytest.fixture
def filled(tmp_path):
    space = disk_space_reserve.DiskReserve(str(tmp_path), lambda text: None)
    space.fill()
    for number in range(1, disk_space_reserve.PIECE_COUNT + 1):
        os.utime(tmp_path / f"reserve.{number}", (number, number))
    return space


def test_running_coordinator_rewrites_every_piece(tmp_path, filled, monkeypatch):
    snapshot = contents(tmp_path)
    rounds = []

    async def sleep(seconds):
        rounds.append(seconds)
        if sum(rounds) >= disk_space_reserve.PIECE_COUNT * 3600:
            raise asyncio.CancelledError

    monkeypatch.setattr(asyncio, "sleep", sleep)
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(filled.keep_filled())
    present = contents(tmp_path)
    assert present.keys() == snapshot.keys() and {len(one) for one in present.values()} == {
        disk_space_reserve.PIECE_BYTES
    }
    assert not set(present.values()) & set(snapshot.values())


def test_newest_piece_is_released_first(tmp_path, filled, monkeypatch):
    def attempt():
        if (tmp_path / "reserve.4").exists():
            raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(reserve_files, "_PAUSE_S", 0)
    filled.write(attempt)
    assert sorted(contents(tmp_path)) == ["reserve.1", "reserve.2", "reserve.3"]
