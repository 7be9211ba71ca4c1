"""Locks exclude other processes and threads, also where flock uses fcntl locks, and users cannot block them."""

import fcntl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import pytest

from sundog.errors import ConfigProblem
from sundog.system import lock

HOLDS = (
    "import fcntl, sys; file = open(sys.argv[1], 'a+'); fcntl.lockf(file, int(sys.argv[2]) | fcntl.LOCK_NB); "
    "print('held', flush=True); sys.stdin.read()"
)


@contextmanager
def other_process(path, kind):
    """Yield whether another process has acquired the lock."""
    with subprocess.Popen(
        [sys.executable, "-S", "-c", HOLDS, str(path), str(kind)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
    ) as process:
        yield process.stdout.readline() == b"held\n"


def test_on_solaris_another_thread_is_kept_out_and_does_not_release_the_lock(tmp_path, monkeypatch):
    def tries():
        with lock.exclusive_lock(path, wait=False) as taken:
            return taken, lock.is_locked(path)

    monkeypatch.setattr(fcntl, "flock", fcntl.lockf)
    path = str(tmp_path / "lock")
    with lock.exclusive_lock(path, wait=True) as taken, ThreadPoolExecutor(1) as thread:
        assert taken and thread.submit(tries).result() == (False, True)
        with other_process(path, fcntl.LOCK_EX) as held:
            assert not held
    assert not lock.is_locked(path)
    with other_process(path, fcntl.LOCK_EX) as held:
        assert held and tries() == (False, True)


def test_second_instance_is_refused_and_the_lock_file_becomes_private(tmp_path):
    path = tmp_path / "lock"
    with other_process(path, fcntl.LOCK_EX) as held, pytest.raises(ConfigProblem):
        assert held
        lock.SingleInstanceLock(str(path), "another one runs", "")
    with closing(lock.SingleInstanceLock(str(path), "another one runs", "")):
        assert path.stat().st_mode & 0o777 == 0o600
