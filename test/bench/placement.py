"""Measures 500 groups on 32 hosts: the CPU time of placement and of the status, and the size of the ledger.

usage: python test/bench/placement.py. The exit status is 1 if a limit is missed.

The status comes from one complete coordinator on loopback, with an in-memory SMF. It is the leader, and has placed the
groups on 32 nodes that are all up. The other 31 nodes are only heartbeats, injected without a network, which report
their assigned groups as online. Each group has three resources and a monitor; sundog-monitord does not run.

The command is started as the package starts it, but without the shell scripts. Its figure is the CPU time of its
process plus that of the coordinator meanwhile: the status, the leader's report on standbys, and routine work, which
grows on a busy machine. Into a pipe the command writes a line for each group; on a terminal it uses colours and fits 50
lines. On a node other than the leader, it would also wait for one round trip to the leader.
"""

import asyncio
import compileall
import os
import pty
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from sundog.core.lead import start_and_retry_groups  # noqa: E402
from sundog.core.lead.planning_types import LeaderView, PlanDraft  # noqa: E402
from sundog.core.ledger import formats  # noqa: E402
from sundog.core.member.membership import Membership  # noqa: E402
from sundog.core.messages.events import FrameReceived  # noqa: E402
from sundog.core.messages.frames import GroupReport, Heartbeat  # noqa: E402
from sundog.core.placement.constraints import NodeConditions  # noqa: E402
from sundog.daemon import main as daemon_main  # noqa: E402
from sundog.net.codec import pack  # noqa: E402
from sunlab.demo.shop import write_key  # noqa: E402
from unit.core import large_cluster  # noqa: E402
from unit.daemon.real_machine import RealMachine  # noqa: E402
from virtual.resources import Task  # noqa: E402

PLACEMENT_MS = 50
STATUS_MS = 200
_RUNS = 15
_STARTS_WITHIN_S = 200
_GROUP = (
    "{nodes: any, uses: {cpu: 1}, monitors: {port: {type: tcp, port: 80, resource: app}}, resources: "
    "{data: {type: task, start: x}, ip: {type: task, start: x}, app: {type: task, start: x}}}"
)


def shares_ms(work):
    """Return two median CPU times of `work`: this process with its children, and the children alone."""

    def used():
        return time.process_time(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    took = []
    for _ in range(_RUNS):
        began = used()
        work()
        own, children = (1000 * (now - then) for now, then in zip(used(), began))
        took.append((own + children, children))
    return [statistics.median(column) for column in zip(*took)]


def cpu_ms(work):
    return shares_ms(work)[0]


def placement_ms(cluster, ledger, lost=0):
    down = dict.fromkeys(large_cluster.HOSTS[:lost], "it is not in the cluster now")
    ledger = large_cluster.without(ledger, down)
    peers = Membership(cluster.nodes, 2.0)
    return cpu_ms(
        lambda: start_and_retry_groups.start_due_groups(
            LeaderView(0.0, "n32", cluster, peers, 0.0, 0.0), PlanDraft(ledger), NodeConditions(down)
        )
    )


def configuration(folder):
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
                for number, name in enumerate(large_cluster.HOSTS, 1)
            ),
            "groups:",
            *(f"  g{number}: {_GROUP}" for number in range(large_cluster.GROUPS)),
        ]
    )


async def inject_heartbeats(daemon):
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
                                GroupReport(group, one.epoch, "online")
                                for group, one in ledger.groups.items()
                                if one.owner == name
                            ),
                            formats.SHOWN,
                            daemon.cluster.digest,
                            ballot=daemon.node.voting.writer.ballot,
                        ),
                    )
                    for number, name in enumerate(large_cluster.HOSTS[1:], 2)
                )
            )
        await asyncio.sleep(0.2)


def spread(status):
    """Return the number of online groups on each node that is up."""
    online = Counter(one["owner"] for one in status["groups"].values() if one["state"] == "online")
    return [online[name] for name, node in status["nodes"].items() if node["state"] == "up"]


def into_a_pipe(command):
    subprocess.run(command, check=True, capture_output=True)


def at_a_terminal(command):
    screen, line = pty.openpty()
    with subprocess.Popen(command, stdout=line, env={"TERM": "xterm", "COLUMNS": "120", "LINES": "50"}) as typed:
        os.close(line)
        with suppress(OSError):  # Linux reports the end of a pseudo-terminal's output as an error
            while os.read(screen, 65536):
                pass
    os.close(screen)
    assert typed.returncode == 0


async def status_ms(folder):
    """Return the CPU times of the coordinator's status function, and of the whole command on a pipe and a terminal."""
    daemon_main.reset_host = lambda _: sys.exit(
        "a lease has run out: this machine is too busy"
    )  # never reset this host
    sys.modules["sundog.resource.task"] = SimpleNamespace(Params=Task)  # or each use would search for the type
    machine = RealMachine(str(folder), large_cluster.HOSTS[0], configuration(folder))
    machine.boot()
    await asyncio.sleep(0)
    await machine.run.begun.wait()
    daemon = machine.run.daemon
    until = time.monotonic() + _STARTS_WITHIN_S
    others = asyncio.ensure_future(inject_heartbeats(daemon))
    try:
        while sum(hosts := spread(daemon.status())) < large_cluster.GROUPS or len(hosts) < len(large_cluster.HOSTS):
            if time.monotonic() > until:
                sys.exit(f"only {sum(hosts)} groups have come online, on {len(hosts)} hosts")
            await asyncio.sleep(1)
        print(f"{sum(hosts)} groups are online on {len(hosts)} hosts, {min(hosts)} to {max(hosts)} on each", flush=True)
        command = [
            sys.executable,
            "-I",
            TOP / "lib/sundog/launch.py",
            "-m",
            "sundog.cli.main",
            "--control",
            machine.control,
            "status",
        ]
        return [
            cpu_ms(daemon.status),
            *[await asyncio.to_thread(shares_ms, partial(shown, command)) for shown in (into_a_pipe, at_a_terminal)],
        ]
    finally:
        others.cancel()
        await machine.kill()


def main():
    compileall.compile_dir(TOP / "lib" / "sundog", quiet=2)  # as in an installed package
    cluster = large_cluster.cluster()
    running = large_cluster.running(cluster)
    first = placement_ms(cluster, large_cluster.empty(cluster))
    print(f"load average {os.getloadavg()[0]:.1f}\nledger: {len(pack(running))} bytes\nplacing all: {first:.0f} ms")
    for lost in (1, 15):
        print(f"placing after the loss of {lost}: {placement_ms(cluster, running, lost):.0f} ms", flush=True)
    with tempfile.TemporaryDirectory(prefix="large-") as folder:
        answer, piped, coloured = asyncio.run(status_ms(Path(folder)))
    print(f"status in the coordinator: {answer:.0f} ms")
    for where, (whole, command) in (("into a pipe", piped), ("at a terminal", coloured)):
        print(f"sundog status {where}: {whole:.0f} ms, {command:.0f} of them in its own process")
    return int(first > PLACEMENT_MS or max(piped[0], coloured[0]) > STATUS_MS)


if __name__ == "__main__":
    sys.exit(main())
