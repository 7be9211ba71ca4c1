"""Prefetched commands run side by side, and never give an answer from before a change."""

import os
import signal
import time
from pathlib import Path

import pytest

from sundog.solaris.host import Host
from sundog.system.prefetch import Query
from sundog.system.run import CommandMissing


def query(*argv: str) -> Query:
    return lambda run: run(argv, timeout_s=60).out


def write(fifo: Path, text: str) -> None:
    fifo.write_text(text)  # waits until a command has opened it


def test_commands_run_side_by_side_before_they_are_asked_for(tmp_path: Path) -> None:
    fifos = [tmp_path / "first", tmp_path / "second"]
    for fifo in fifos:
        os.mkfifo(fifo)
    queries = [query("/bin/cat", str(fifo)) for fifo in fifos]
    with Host().prefetching(queries[0]) as outer, outer.prefetching(queries[1]) as host:
        for fifo in reversed(fifos):
            write(fifo, fifo.name)
        assert [one(host.run) for one in queries] == ["first", "second"]


def test_result_is_used_once() -> None:
    own_pid = query("/bin/sh", "-c", "echo $$")
    with Host().prefetching(own_pid) as host:
        assert own_pid(host.run) != own_pid(host.run)


def test_query_after_another_command_sees_its_change(tmp_path: Path) -> None:
    state = tmp_path / "state"
    state.write_text("old\n")
    done = tmp_path / "done"
    os.mkfifo(done)
    read = query("/bin/sh", "-c", f"cat {state}; [ ! -p {done} ] || : > {done}")
    with Host().prefetching(read) as host:
        done.read_text()
        query("/bin/sh", "-c", f"echo new > {state}; rm {done}")(host.run)
        assert read(host.run) == "new\n"


def test_unused_command_is_killed_and_reaped(tmp_path: Path) -> None:
    fifo = tmp_path / "pid"
    os.mkfifo(fifo)
    with Host().prefetching(query("/bin/sh", "-c", f"echo $$ > {fifo}; exec sleep 600")):
        pid = int(fifo.read_text())
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)


def test_unused_command_that_hangs_on_a_device_is_left_behind(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    fifo = tmp_path / "pid"
    os.mkfifo(fifo)
    monkeypatch.setattr(os, "killpg", lambda group, number: None)
    with Host().prefetching(query("/bin/sh", "-c", f"echo $$ > {fifo}; exec sleep 30")):
        pid = int(fifo.read_text())
    os.kill(pid, signal.SIGKILL)  # it still exists


def test_missing_command_fails_only_when_it_is_needed() -> None:
    missing = query("/nonexistent/command")
    with Host().prefetching(missing) as host, pytest.raises(CommandMissing):
        missing(host.run)


def test_command_whose_time_ran_out_before_it_was_needed_is_run_anew(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nobody reads its output until then, so it cannot end if that exceeds a pipe."""
    count = query("/usr/bin/seq", "200000")
    clock = time.monotonic
    with Host().prefetching(count) as host:
        monkeypatch.setattr(time, "monotonic", lambda: clock() + 3600)
        assert len(count(host.run).split()) == 200000
