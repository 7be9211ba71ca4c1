"""500 groups on 32 hosts: the CPU time of placement and of status, and the size of the ledger.

usage: python test/bench/placement.py. Status is asked of two whole daemons on loopback, with an SMF in memory. They
run all 500 groups; the other 30 hosts of their configuration are off. Exit 1 when a bound is missed.
"""
import asyncio
import compileall
import os
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from sundog.core.group.objections import Nodes  # noqa: E402
from sundog.core.lead import placing  # noqa: E402
from sundog.core.lead.draft import Draft, View  # noqa: E402
from sundog.core.member.membership import Membership  # noqa: E402
from sundog.daemon import main as daemon_main  # noqa: E402
from sundog.link.codec import pack  # noqa: E402
from sunlab.demo.shop import write_key  # noqa: E402
from unit.core import large  # noqa: E402
from unit.daemon.test_three import Machine  # noqa: E402

PLACEMENT_MS, STATUS_MS = 50, 200
_RUNS = 7
_STARTS_WITHIN_S = 200


def cpu_ms(work):
    """The median, of this process and its children."""
    def used():
        return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    took = []
    for _ in range(_RUNS):
        began = used()
        work()
        took.append(1000 * (used() - began))
    return statistics.median(took)


def placement_ms(cluster, ledger, lost=0):
    down = dict.fromkeys(large.HOSTS[:lost], "it is not in the cluster now")
    ledger, peers = large.without(ledger, down), Membership(cluster.nodes, 2.0)
    return cpu_ms(lambda: placing.place(View(0.0, "n32", cluster, peers, 0.0, 0.0), Draft(ledger), Nodes(down)))


def configuration(folder):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    write_key(folder)
    (folder / "key").chmod(0o600)
    return "\n".join([
        "cluster: large", f"key_file: {folder}/key", "timing: {timeout: 30s}",
        f"links: {{lan: {{type: lan, network: 127.0.249.0/24, port: {port}}}}}", "nodes:",
        *(f"  {name}: {{addresses: [127.0.249.{number}], votes: {int(number == 1)}, capacity: {{cpu: 256}}}}"
          for number, name in enumerate(large.HOSTS, 1)), "groups:",
        *(f"  g{number}: {{nodes: any, uses: {{cpu: 1}}, resources: {{app: {{type: task, start: x}}}}}}"
          for number in range(large.GROUPS))])


async def status_ms(folder):
    """The whole command with the daemons' work for it."""
    daemon_main.reset = lambda _: sys.exit("a lease has run out: this machine is too busy")     # never end this host
    text = configuration(folder)
    machines = [Machine(str(folder / name), name, text) for name in large.HOSTS[:2]]
    try:
        for machine in machines:
            machine.boot()
        run, began, online = machines[-1].run, time.monotonic(), 0
        while online < large.GROUPS and time.monotonic() < began + _STARTS_WITHIN_S:
            await asyncio.sleep(1)
            if hasattr(run, "node"):
                online = sum(one.state == "online" for one in run.node.ledger.groups.values())
        print(f"{online} groups are online after {time.monotonic() - began:.0f} s", flush=True)
        command = [sys.executable, "-m", "sundog.cli.main", "--control", machines[-1].smf.control, "status"]
        return cpu_ms(run.daemon.status), await asyncio.to_thread(cpu_ms, lambda: subprocess.run(
            command, check=True, capture_output=True, env={**os.environ, "PYTHONPATH": str(TOP / "lib")}))
    finally:
        for machine in machines:
            await machine.kill()


def main():
    compileall.compile_dir(TOP / "lib" / "sundog", quiet=2)         # as in an installed package
    cluster = large.cluster()
    running, first = large.running(cluster), placement_ms(cluster, large.empty(cluster))
    print(f"load average {os.getloadavg()[0]:.1f}\nledger: {len(pack(running))} bytes\nplacing all: {first:.0f} ms")
    for lost in (1, 15):
        print(f"placing after the loss of {lost}: {placement_ms(cluster, running, lost):.0f} ms", flush=True)
    with tempfile.TemporaryDirectory(prefix="large-") as folder:
        answer, command = asyncio.run(status_ms(Path(folder)))
    print(f"status in the coordinator: {answer:.0f} ms\nsundog status: {command:.0f} ms")
    return int(first > PLACEMENT_MS or command > STATUS_MS)


if __name__ == "__main__":
    sys.exit(main())
