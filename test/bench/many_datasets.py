"""Compares the work for a large replica with that for a small one. usage: test/bench/many_datasets.py [COUNT...]

Run it as root. Two replication services share one zfs-fuse, and this process does the work of the SMF methods. Each
figure covers both nodes, and includes the pruning after a round. The CPU time is that of Sundog's own code.
"""

import argparse
import contextlib
import json
import sys
import tempfile
import time
from functools import partial
from pathlib import Path

TOP = Path(__file__).parents[2]
sys.path[0:1] = [str(TOP / "lib"), str(TOP / "test")]

from lab.replication import service_nodes  # noqa: E402
from lab.replication.service_nodes import Replica, ServiceNode  # noqa: E402
from lab.replication.work_log import record_work  # noqa: E402
from lab.replication.zfs_host import open_zfs_host  # noqa: E402
from sundog.config.replica_fields import ReplicatedDataset  # noqa: E402
from sundog.replication.duties import encode_message  # noqa: E402
from sundog.resource import zfs_replica  # noqa: E402
from sundog.resource.parts import replica_pool  # noqa: E402
from sundog.resource.parts._pool import pool_mounting  # noqa: E402
from sundog.solaris.host import Host  # noqa: E402
from sundog.solaris.storage import zfs  # noqa: E402
from sundog.system.run import run  # noqa: E402
from sunlab.measure.process_usage import cpu_s  # noqa: E402

#: The services are idle when they have run no command for this long.
QUIET_S = 0.7
HEADER = "datasets | job | commands | output, kB | CPU, s | elapsed, s | largest arguments, message, report, bytes"


def list_children(pid):
    return [word for path in Path(f"/proc/{pid}/task").glob("*/children") for word in path.read_text().split()]


class MeasuredReplica(Replica):
    def __init__(self, host, nodes, log, count):
        super().__init__(host, nodes, uses_relays=False)
        self._log = log
        self._count = count
        self._spawners = [pid for node in nodes for pid in self.until(partial(list_children, node.process.pid))]

    def mount(self, top):
        pool_mounting.mount_missing(run, top)

    def unmount(self, top):
        for mount in reversed(zfs_replica.list_mounts(Host(), ReplicatedDataset(top))):
            zfs.unmount(run, mount.source)

    def _read_cpu_s(self):
        return time.thread_time() + sum(cpu_s(node.process.pid) for node in self.nodes)

    def _is_idle(self):
        return time.time() > self._log.stat().st_mtime + QUIET_S and not any(map(list_children, self._spawners))

    @contextlib.contextmanager
    def measuring(self, job):
        self.until(self._is_idle)
        self._log.write_text("")
        cpu_before = self._read_cpu_s()
        began = time.monotonic()
        yield
        elapsed_s = time.monotonic() - began
        self.until(self._is_idle)
        used_s = self._read_cpu_s() - cpu_before
        entries = [json.loads(line) for line in self._log.read_text().splitlines()]
        commands, output = (sum(each.get(key, 0) for each in entries) for key in ("commands", "output"))
        arguments, message = (max(each.get(key, 0) for each in entries) for key in ("arguments", "message"))
        report = max(len(json.dumps(encode_message(node.report))) for node in self.nodes)
        print(
            f"{self._count} | {job} | {commands} | {output / 1000:.0f} | {used_s:.2f} | {elapsed_s:.1f} | "
            f"{arguments}, {message}, {report}",
            flush=True,
        )


def measure(replica, count):
    replica.create(*(f"/d{number:03}" for number in range(1, count)))
    replica.start()
    with replica.measuring("first copy"):
        replica.sync()
    with replica.measuring("idle round"):
        replica.sync()
    replica.write("/d001", "data")
    with replica.measuring("round with one change"):
        replica.sync()
    with replica.measuring("verify"):
        outcome = replica.verify()
        assert outcome.fault is None and not outcome.differences
    with replica.measuring("check of mount points"):
        assert not replica_pool.mountpoint_problems(Host(), replica.name(node=replica.standby))
    with replica.measuring("switchover"):
        replica.switch_over()
    # One round makes the former source a standby, which then lacks a write.
    replica.sync()
    replica.write("/d001", "unsent")
    replica.stop()
    with replica.measuring("takeover"):
        replica.start(replica.standby)
    with replica.measuring("round that keeps data"):
        replica.sync()
    assert replica.kept()


def print_planning(count):
    from unit.replication.test_many_datasets import count_planning

    # The tree has a root, a template, and pairs of a parent and a child.
    for job, lines in count_planning("illumos", "nested", count // 2 - 1).items():
        print(f"{count} | {job} | {lines / count:.0f} lines of code for each dataset")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("counts", type=int, nargs="*", default=[10, 300], help="numbers of datasets, at least 4")
    parser.add_argument("--simulated", action="store_true", help="count only the planner's work, on simulated pools")
    options = parser.parse_args()
    if options.simulated:
        for count in options.counts:
            print_planning(count)
        return
    service_nodes.TIMEOUT_S = 3600
    print(HEADER)
    with tempfile.NamedTemporaryFile() as log:
        record_work(log.name)
        for count in options.counts:
            with open_zfs_host() as host, contextlib.ExitStack() as stack:
                nodes = [
                    stack.enter_context(contextlib.closing(ServiceNode(host, name, 1024))) for name in ("n1", "n2")
                ]
                for node in nodes:
                    node.restart(work_log=log.name, upkeep_interval_s=3600.0)
                measure(MeasuredReplica(host, nodes, Path(log.name), count), count)


if __name__ == "__main__":
    main()
