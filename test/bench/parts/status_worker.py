"""Runs the leader of 32 nodes with the code of one tree, and measures `sundog status` for each line of input.

usage: PYTHONPATH=TREE/lib:TREE/test python status_worker.py TREE GROUPS

The leader is one complete coordinator on loopback, with an in-memory SMF. The other 31 nodes are only heartbeats,
injected without a network, which report their assigned groups as online. sundog-monitord does not run.

The command is started as the package starts it, but without the shell scripts. Into a pipe it writes a line for each
group; on a terminal it uses colours and fits 50 lines. The coordinator's time includes its routine work meanwhile.
"""

import asyncio
import json
import os
import pty
import resource
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from sundog.core.ledger import formats
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import GroupReport, Heartbeat
from sundog.daemon import main as daemon_main
from sunlab.demo.shop import write_key
from unit.daemon.real_machine import RealMachine, Task

HOSTS = tuple(f"n{number}" for number in range(1, 33))
_STARTS_WITHIN_S = 200
_GROUP = (
    "{nodes: any, uses: {cpu: 1}, monitors: {port: {type: tcp, port: 80, resource: app}}, resources: "
    "{data: {type: task, start: x}, ip: {type: task, start: x}, app: {type: task, start: x}}}"
)


def write_configuration(folder: Path, group_count: int) -> str:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    write_key(folder)
    (folder / "key").chmod(0o600)
    return "\n".join(
        [
            "cluster: large",
            f"key_file: {folder}/key",
            "timing: {timeout: 30s}",
            f"links: {{lan: {{type: lan, network: 127.0.249.0/24, port: {port}}}}}",
            "nodes:",
            *(
                f"  {name}: {{addresses: [127.0.249.{number}], votes: {int(number == 1)}, capacity: {{cpu: 256}}}}"
                for number, name in enumerate(HOSTS, 1)
            ),
            "groups:",
            *(f"  g{number}: {_GROUP}" for number in range(group_count)),
        ]
    )


async def inject_heartbeats(daemon: Any) -> None:
    """Inject a heartbeat from each other node, after every ledger change and at every heartbeat interval."""
    seq = 0
    reported_ledger = None
    next_at = 0.0
    while True:
        ledger = daemon.node.ledger
        now = daemon.loop.time()
        if ledger is not reported_ledger or now >= next_at:
            seq = seq + 1
            reported_ledger = ledger
            next_at = now + daemon.cluster.timing.beat_s
            daemon.submit(
                *(
                    FrameReceived(
                        "lan",
                        name,
                        f"boot of {name}",
                        1,
                        Heartbeat(
                            seq,
                            now,
                            ledger.version,
                            f"{number:08x}",
                            tuple(
                                GroupReport(group, entry.epoch, "online")
                                for group, entry in ledger.groups.items()
                                if entry.owner == name
                            ),
                            formats.SHOWN,
                            daemon.cluster.digest,
                            ballot=daemon.node.voting.writer.ballot,
                        ),
                    )
                    for number, name in enumerate(HOSTS[1:], 2)
                )
            )
        await asyncio.sleep(0.2)


def run_into_pipe(command: list[str]) -> bytes:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout


def run_at_terminal(command: list[str]) -> None:
    screen, line = pty.openpty()
    with subprocess.Popen(command, stdout=line, env={"TERM": "xterm", "COLUMNS": "120", "LINES": "50"}) as typed:
        os.close(line)
        with suppress(OSError):  # Linux reports the end of a pseudo-terminal's output as an error
            while os.read(screen, 65536):
                pass
    os.close(screen)
    assert typed.returncode == 0


def measure_ms(run: Callable[[list[str]], object], command: list[str]) -> tuple[float, float]:
    """Return the CPU time of the command and the coordinator together, and that of the coordinator."""
    own_s = time.process_time()
    children_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    run(command)
    own_s = time.process_time() - own_s
    children_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - children_s
    return 1000 * (own_s + children_s), 1000 * own_s


def wait_until_online(command: list[str], group_count: int) -> None:
    deadline = time.monotonic() + _STARTS_WITHIN_S
    while time.monotonic() < deadline:
        time.sleep(2)
        status = json.loads(run_into_pipe([*command, "--json"]))
        states = [entry["state"] for entry in (*status["nodes"].values(), *status["groups"].values())]
        if states == ["up"] * len(HOSTS) + ["online"] * group_count:
            return
    raise TimeoutError(f"only {states.count('online')} groups have come online, on {states.count('up')} nodes")


def serve_turns(command: list[str], group_count: int) -> None:
    wait_until_online(command, group_count)
    for _ in sys.stdin:
        whole_ms, coordinator_ms = measure_ms(run_into_pipe, command)
        figures = {
            "into a pipe": whole_ms,
            "of which in the coordinator": coordinator_ms,
            "at a terminal": measure_ms(run_at_terminal, command)[0],
            "with `--json`": measure_ms(run_into_pipe, [*command, "--json"])[0],
        }
        print(json.dumps({f"{group_count} groups, {name}, ms": ms for name, ms in figures.items()}), flush=True)


async def run_leader(tree: str, group_count: int, folder: Path) -> None:
    daemon_main.reset_host = lambda _: sys.exit("a lease has run out: this machine is too busy")  # never reset it
    sys.modules["sundog.resource.task"] = SimpleNamespace(Params=Task)  # or each use would search for the type
    machine = RealMachine(str(folder), HOSTS[0], write_configuration(folder, group_count))
    machine.boot()
    await asyncio.sleep(0)
    await machine.run.begun.wait()
    others = asyncio.ensure_future(inject_heartbeats(machine.run.daemon))
    control = machine.control
    command = [sys.executable, "-I", f"{tree}/lib/sundog/launch.py", "-m", "sundog.cli.main", "--control", control]
    try:
        await asyncio.to_thread(serve_turns, [*command, "status"], group_count)
    finally:
        others.cancel()
        await machine.kill()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="large-") as place:
        asyncio.run(run_leader(sys.argv[1], int(sys.argv[2]), Path(place)))
