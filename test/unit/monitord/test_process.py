"""monitord as a whole, with a fake coordinator: its processes, its connections, and real commands."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from sundog.message_codec import restore
from unit.proc_files import read_proc_file

LIB = str(Path(__file__).parents[3] / "lib")
MONITOR = """
import functools, sys
from sundog.message_codec import restore
from sundog.monitord import loop, main
from sundog.resource import exec as exec_
exec_.SHELL, main.RESTART_DELAY_S = "/bin/sh", 0.1
loop.read_installed_version = lambda: open(sys.argv[3]).read()
loop.CheckLoop = functools.partial(loop.CheckLoop, control=sys.argv[1], route=sys.argv[2])
main.supervise()
"""
ROUTE = """#!/bin/sh
echo "got message of size 152"
while ! test -e {gone}; do kill -0 $PPID || exit; sleep 0.05; done
echo "RTM_DELADDR: address being brought down on iface: len 152, metric 0, flags:"
exec sleep 60
"""


class Coordinator:
    """Sends the list of checks, and records the reports."""

    def __init__(self, path: str, groups: dict[str, Any]) -> None:
        self.groups: dict[str, Any] = groups
        self.told: Any = []
        self.connections: Any = []
        self.server = socket.socket(socket.AF_UNIX)
        self.server.bind(path)
        self.server.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            connection, _ = self.server.accept()
            self.connections.append(connection)
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection: socket.socket) -> None:
        with contextlib.suppress(ConnectionError):  # monitord is killed
            self.answer(connection)

    def answer(self, connection: socket.socket) -> None:
        for line in connection.makefile():
            asked = restore(json.loads(line))
            answer: dict[str, Any] = {"ok": True}
            if asked["op"] == "watched":
                answer["watched"] = {"node": "n1", "groups": self.groups}
            else:
                self.told.append(asked)
            connection.sendall(json.dumps(answer).encode() + b"\n")

    def hang_up(self) -> None:
        for connection in self.connections:
            connection.shutdown(socket.SHUT_RDWR)
        self.connections.clear()

    def said(self, resource: str) -> str:
        """Return the state and text of the last report."""
        reports = [one for one in self.told if one["op"] != "check-evidence"]
        told = [f"{one['state']}: {one['said']}" for one in reports if one.get("resource") == resource]
        return told[-1] if told else ""


def until(claim: Callable[[], Any], within_s: float = 20.0) -> Any:
    end = time.monotonic() + within_s
    while not claim():
        assert time.monotonic() < end
        time.sleep(0.02)
    return claim()


def command(probe: str, within_s: float = 20.0) -> dict[str, Any]:
    return {
        "type": "exec",
        "params": {"start": "true", "probe": probe, "timeout": "1s"},
        "every_s": 1.0,
        "within_s": within_s,
        "needs": [],
    }


@pytest.fixture()
def coordinator(tmp_path: Path) -> Coordinator:
    ip = {"type": "floating-ip", "params": {"address": "10.0.0.9/24"}, "every_s": 3600.0, "within_s": 5.0, "needs": []}
    resources = {
        "well": command("echo serves"),
        "ill": command("echo refused; exit 1"),
        "hangs": command("sleep 60", 0.3),
        "loud": command("yes"),
        "absent": command("/nowhere/probe"),
        "ip": ip,
    }
    return Coordinator(str(tmp_path / "control"), {"web": {"epoch": 4, "run": 1, "resources": resources}})


@pytest.fixture()
def monitor(tmp_path: Path, coordinator: Coordinator) -> "Iterator[subprocess.Popen[bytes]]":
    route = tmp_path / "route"
    route.write_text(ROUTE.format(gone=tmp_path / "gone"))
    route.chmod(0o755)
    (tmp_path / "version").write_text("1")
    process = subprocess.Popen(
        [sys.executable, "-S", "-c", MONITOR, str(tmp_path / "control"), str(route), str(tmp_path / "version")],
        env={"PYTHONPATH": LIB},
        start_new_session=True,
    )
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def worker(monitor: "subprocess.Popen[bytes]") -> int:
    return int(Path(f"/proc/{monitor.pid}/task/{monitor.pid}/children").read_text().split()[0])


@pytest.mark.full
def test_monitord_reports_results_and_survives_restarts(
    tmp_path: Path, coordinator: Coordinator, monitor: "subprocess.Popen[bytes]"
) -> None:
    until(lambda: coordinator.said("ill") == "bad: refused" and coordinator.said("well") == "good: serves")
    until(lambda: "timed out after 0 s" in coordinator.said("hangs"))
    until(lambda: "prints too much output: y" in coordinator.said("loud"))
    until(lambda: "cannot be run" in coordinator.said("absent"))

    assert coordinator.said("ip") == ""  # its next check is up to an hour away
    (tmp_path / "gone").touch()
    until(lambda: coordinator.said("ip").startswith("unknown: /usr/sbin/ipadm cannot be run"))
    assert {"op": "network"} in coordinator.told

    coordinator.told.clear()
    coordinator.hang_up()
    until(lambda: coordinator.said("well") and coordinator.said("ill") == "bad: refused")

    first = worker(monitor)
    (tmp_path / "version").write_text("2")  # an upgrade, followed by the new coordinator
    coordinator.hang_up()
    until(lambda: not Path(f"/proc/{first}").exists())

    until(lambda: Path(f"/proc/{monitor.pid}/task/{monitor.pid}/children").read_text())
    coordinator.told.clear()
    first = worker(monitor)
    os.kill(first, signal.SIGKILL)
    until(lambda: not Path(f"/proc/{first}").exists())
    until(lambda: Path(f"/proc/{monitor.pid}/task/{monitor.pid}/children").read_text())
    until(lambda: coordinator.said("well"))

    second = worker(monitor)
    assert second != first
    monitor.terminate()
    monitor.wait(20)
    until(lambda: not Path(f"/proc/{second}").exists())


def has_spawner(pid: int) -> bool:
    children = " ".join(path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/children")).split()
    return any("spawner_main.py" in read_proc_file(child, "cmdline") for child in children)


def test_standby_follows_route_messages_without_a_spawner(
    tmp_path: Path, coordinator: Coordinator, request: pytest.FixtureRequest
) -> None:
    coordinator.groups = {}
    monitor = request.getfixturevalue("monitor")
    (tmp_path / "gone").touch()
    until(lambda: {"op": "network"} in coordinator.told)
    assert not has_spawner(worker(monitor))
