"""Measures the replication service beside other ways to copy a dataset. usage: test/bench/replication.py

Run it as root. Two services and two pools in memory share one zfs-fuse, and talk over loopback. Debian's syncoid is
included if it is installed (lib/sunlab/packages lab sanoid). It copies between local pools, without ssh or TLS.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import time
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[0:1] = [str(TOP / "lib"), str(TOP / "test")]

from lab.replication import service_nodes  # noqa: E402
from lab.replication.service_nodes import MIB, Replica, ServiceNode  # noqa: E402
from lab.replication.zfs_host import open_zfs_host  # noqa: E402
from sundog.failfast.server import now  # noqa: E402
from sundog.net.tcp.certificate import write_certificate  # noqa: E402
from sundog.replication.duties import FinalRequest, TaskKind  # noqa: E402
from sunlab.measure.process_usage import children_cpu_s, cpu_s, memory_mb  # noqa: E402
from unit.ports import free_port  # noqa: E402

PIPE_BLOCK = 256 << 10


def shell(command: str) -> "subprocess.Popen[bytes]":
    return subprocess.Popen(["bash", "-o", "pipefail", "-c", command], env={"PATH": "/usr/sbin:/usr/bin"})


def await_change(condition) -> float:
    """Return the time at which a condition on the reports has become true."""
    deadline = now() + service_nodes.TIMEOUT_S
    while not condition():
        assert now() < deadline
        time.sleep(0.005)
    return now()


def list_children(pid: int) -> list[int]:
    return [int(word) for path in Path(f"/proc/{pid}/task").glob("*/children") for word in path.read_text().split()]


def descendants_cpu_s(pid: int = os.getpid()) -> float:
    """Return the CPU time of ZFS, both services and all commands so far. Other work on the machine changes it
    little.
    """
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return children_cpu_s(pid) + sum(cpu_s(child) + descendants_cpu_s(child) for child in list_children(pid))
    return descendants_cpu_s(pid) if os.path.exists(f"/proc/{pid}") else 0.0


def copy_by_tls_pipe(replica: Replica) -> float:
    folder, port = replica.host.folder, free_port()
    write_certificate("[req]\ndistinguished_name=n\nprompt=no\n[n]\nCN=pipe\n", 1, f"{folder}/k", f"{folder}/c")
    listen = f"OPENSSL-LISTEN:{port},bind=127.0.0.1,cert={folder}/c,key={folder}/k,verify=0"
    receiver = shell(f"socat -u -b {PIPE_BLOCK} {listen} - | zfs receive -u {replica.name(node=replica.standby)}")
    time.sleep(0.5)
    began = now()
    replica.run("snapshot", replica.name("@pipe"))
    connect = f"OPENSSL:127.0.0.1:{port},verify=0,retry=100,interval=0.1"
    sender = shell(f"zfs send {replica.name('@pipe')} | socat -u -b {PIPE_BLOCK} - {connect}")
    assert (sender.wait(), receiver.wait()) == (0, 0)
    return now() - began


def copy_by_syncoid(replica: Replica) -> float:
    began = now()
    target = replica.name(node=replica.standby)
    assert (
        shell(f"syncoid --quiet --recursive --no-resume --recvoptions=u {replica.name()} {target} 2>/dev/null").wait()
        == 0
    )
    return now() - began


def copy_by_service(replica: Replica) -> float:
    replica.start()
    await_change(lambda: not replica.source.report.results)
    began = now()
    finish = replica.begin_task(TaskKind.SYNC)
    ended = await_change(lambda: replica.source.report.results)
    assert finish()[0].fault is None
    return ended - began


def remove_copy(replica: Replica) -> None:
    """Return to a source without snapshots, and a standby without a copy."""
    for node in replica.nodes:
        node.assign(duties=())
        replica.begin_task(TaskKind.RELEASE, node)()
    replica.stop()
    replica.epoch = 0
    replica.mount(replica.name())
    replica.run("destroy", "-r", replica.name(node=replica.standby))
    for snapshot in replica.snapshots():
        replica.run("destroy", "-r", replica.name(f"@{snapshot}"))


def measure_full_copy(replica: Replica, size_mib: int, repeats: int) -> None:
    replica.create()
    block = os.urandom(MIB)
    with open(replica.path() / "data", "wb") as file:
        file.writelines([block] * size_mib)
    ways = {"TLS pipe": copy_by_tls_pipe, "Sundog": copy_by_service}
    if shutil.which("syncoid", path="/usr/sbin:/usr/bin"):
        ways["syncoid"] = copy_by_syncoid
    rates: dict[str, list[float]] = {name: [] for name in ways}
    costs: dict[str, list[float]] = {name: [] for name in ways}
    for _ in range(repeats):
        for name, copy in ways.items():
            before = descendants_cpu_s()
            rates[name].append(size_mib / copy(replica))
            costs[name].append(descendants_cpu_s() - before)
            remove_copy(replica)
    for name, values in rates.items():
        share = statistics.median(values) / statistics.median(rates["TLS pipe"])
        print(
            f"full copy of {size_mib} MiB, {name}: median {statistics.median(values):.0f} MiB/s "
            f"({min(values):.0f} to {max(values):.0f}), {share:.0%} of the pipe, "
            f"{statistics.median(costs[name]):.2f} CPU s"
        )
    replica.unmount(replica.name())
    replica.run("destroy", "-r", replica.name())


def watch_rounds(replica: Replica, label: str, seconds: float, written: list[str]) -> None:
    """Write 64 KiB to each of the `written` datasets for each round, and print the rate of rounds and the lag."""
    paths = [replica.path(each) / "data" for each in written]
    began, lags, last = now(), [], replica.progress().taken_at
    cpu_before = descendants_cpu_s()
    while now() < began + seconds or len(lags) < 2:
        for path in paths:
            path.write_bytes(os.urandom(64 << 10))
        lags.append(await_change(lambda last=last: replica.progress().taken_at != last) - last)
        last = replica.progress().taken_at
    print(
        f"{label}: {len(lags) / (now() - began):.2f} rounds a second, peak lag {max(lags[1:]):.2f} s, "
        f"{(descendants_cpu_s() - cpu_before) / len(lags):.2f} CPU s a round"
    )


def measure_rounds(replica: Replica, seconds: float) -> None:
    children = [f"/d{number}" for number in range(9)]
    replica.create(*children)
    if shutil.which("syncoid", path="/usr/sbin:/usr/bin"):
        copy_by_syncoid(replica)
        before = descendants_cpu_s()
        took_s = statistics.median(copy_by_syncoid(replica) for _ in range(3))
        cost_s = (descendants_cpu_s() - before) / 3
        print(f"ten idle datasets, syncoid: {1 / took_s:.2f} rounds a second, {cost_s:.2f} CPU s a round")
        remove_copy(replica)
    replica.start(every_s=0.0)
    replica.until(lambda: replica.progress().round)
    watch_rounds(replica, "ten datasets, Sundog without pauses", seconds, ["", *children])
    replica.assign(every_s=1.0)
    watch_rounds(replica, "ten datasets, Sundog with every: 1s", seconds, ["", *children])
    replica.assign(active=False)
    replica.stop()
    time.sleep(2)
    began = now()
    replica.assign(final=FinalRequest("stop", (replica.standby.name,)))
    sent = await_change(lambda: replica.report().final)
    assert replica.report().final.fault is None
    replica.take_over(replica.standby)
    print(f"ten datasets: final round {sent - began:.2f} s, takeover and mounts {now() - sent:.2f} s")


def measure_large_tree(replica: Replica, seconds: float) -> None:
    replica.create(*(f"/d{number}" for number in range(99)))
    for number in range(10):
        replica.run("snapshot", "-r", replica.name(f"@user{number}"))
    replica.start(every_s=1.0)
    replica.until(lambda: replica.progress().round)
    watch_rounds(replica, "100 idle datasets with 1,000 snapshots", seconds, [""])


def print_memory(node: ServiceNode) -> None:
    pid = node.process.pid
    status = Path(f"/proc/{pid}/status").read_text()
    peak = int(status.partition("VmHWM:")[2].split()[0]) / 1024
    spawner = list_children(pid)[0]
    print(
        f"{node.name}: peak resident memory {peak:.1f} MB; its spawner {memory_mb(spawner, 'Rss:'):.1f} MB, "
        f"of which {memory_mb(spawner, 'Private_'):.1f} MB are not shared"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--size", type=int, default=1024, help="MiB of the full copy; 0 leaves it out")
    parser.add_argument("--repeats", type=int, default=3, help="full copies by each tool")
    parser.add_argument("--seconds", type=float, default=10.0, help="duration of each series of rounds")
    parser.add_argument("--large-tree", action="store_true", help="also 100 datasets with 1,000 snapshots")
    options = parser.parse_args()
    service_nodes.TIMEOUT_S = 1800
    with open_zfs_host() as host, contextlib.ExitStack() as stack:
        size_mib = 2 * options.size + 1024
        nodes = [stack.enter_context(contextlib.closing(ServiceNode(host, name, size_mib))) for name in ("n1", "n2")]
        if options.size:
            measure_full_copy(Replica(host, nodes, uses_relays=False), options.size, options.repeats)
        measure_rounds(Replica(host, nodes, uses_relays=False), options.seconds)
        if options.large_tree:
            measure_large_tree(Replica(host, nodes, uses_relays=False), options.seconds)
        for node in nodes:
            print_memory(node)


if __name__ == "__main__":
    main()
