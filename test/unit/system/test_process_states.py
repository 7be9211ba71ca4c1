"""The state of a process in the format of Solaris. monitord/test_stopped_resources.py has real processes of Linux."""

import os
import struct

import pytest

from sundog.errors import SundogError
from sundog.solaris.process_contracts import ContractTracker
from sundog.system.process_states import LocalRun, is_stopped
from unit.scripted import Script


@pytest.mark.parametrize(
    ("threads", "expected"), [("T", True), ("TZT", True), ("TS", False), ("O", False), ("Z", None)]
)
def test_a_process_is_stopped_if_all_its_living_threads_are(tmp_path, threads, expected):
    entries = [struct.pack("26xc101x", letter.encode()) for letter in threads]
    (tmp_path / "7").mkdir()
    (tmp_path / "7/lpsinfo").write_bytes(struct.pack("2q", len(entries), 128) + b"".join(entries))
    assert is_stopped(7, str(tmp_path)) is expected


def test_only_a_missing_process_counts_as_exited(tmp_path):
    assert is_stopped(7, str(tmp_path)) is None
    (tmp_path / "7/lpsinfo").mkdir(parents=True)
    with pytest.raises(SundogError):
        is_stopped(7, str(tmp_path))


def test_the_callers_runner_is_asked_unless_it_is_local():
    script = Script({"ps": (0, f"{os.getpid()} T\n", "")})
    assert not ContractTracker().is_stopped(LocalRun(script), os.getpid())
    assert script.asked == []
    assert ContractTracker().is_stopped(script, os.getpid())
