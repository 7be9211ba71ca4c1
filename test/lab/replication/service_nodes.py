"""Real replication services on one ZFS, each with its own pool, and a stand-in for each one's coordinator."""

import contextlib
import functools
import hashlib
import itertools
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time
from dataclasses import replace
from pathlib import Path

import pytest

from lab.replication.relay import Relay
from lab.replication.zfs_host import IS_OPENZFS
from sundog.net.key_files import format_key_file
from sundog.replication import takeover
from sundog.replication.duties import (
    Duty,
    DutyList,
    FinalRequest,
    ReplicaPeer,
    ReplicaRole,
    ReplicaTask,
    ServiceReport,
    TaskKind,
    decode_message,
    encode_message,
)
from sundog.replication.execution import read_view
from sundog.replication.planning.copies import describe_copy
from sundog.replication.receive_guard import ReceiveGuard
from sundog.replication.store import store_name
from sundog.replication.zfs.selection import open_zfs
from unit.ports import free_port

KEY = bytes(range(32))
TIMEOUT_S = float(os.environ.get("SUNDOG_TEST_WAIT_S", 240))
#: In the OpenZFS guest, pyzfs is on the inherited path.
SERVICE_PATH = os.pathsep.join(filter(None, [str(Path(takeover.__file__).parents[2]), os.environ.get("PYTHONPATH")]))
KIB = 1 << 10
MIB = 1 << 20
numbers = itertools.count(1)
open_command_zfs = functools.lru_cache(lambda: open_zfs("command"))


class ServiceNode:
    """One host: a service process, its pool, and the relay through which the others reach it."""

    def __init__(self, host, name, size_mib=256, pool_options=()):
        self.name = name
        self.pool = f"p{name}"
        self.folder = host.folder / name
        self.folder.mkdir()
        self.port = free_port()
        self.relay = Relay(self.port)
        self.report = ServiceReport()
        self.duties = DutyList("test", name)
        self.process = None
        self._subscribers = []
        self._lock = threading.Lock()
        host.create_pool(self.pool, size_mib, *pool_options)
        self.write_key(KEY)
        self.open_coordinator()
        self.start()

    @property
    def directory(self):
        return str(self.folder / "replicas")

    @property
    def log(self):
        return (self.folder / "log").read_text()

    @property
    def is_subscribed(self):
        return bool(self._subscribers)

    def write_key(self, key):
        (self.folder / "key.new").write_bytes(format_key_file(key))
        (self.folder / "key.new").chmod(0o600)
        (self.folder / "key.new").rename(self.folder / "key")

    def start(self, **options):
        self.options = options
        settings = {
            "control": str(self.folder / "control"),
            "key_file": str(self.folder / "key"),
            "directory": self.directory,
            "pool_directory": str(self.folder / "pools"),
            "idle_timeout_s": 60.0,
            "upkeep_interval_s": 120.0 if IS_OPENZFS else 5.0,  # under emulation, idle readings take half of the time
            "implementation": os.environ.get("SUNDOG_TEST_ZFS_IMPLEMENTATION"),
            **options,
        }
        self.report = ServiceReport()
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [sys.executable, str(Path(__file__).with_name("service_process.py")), json.dumps(settings)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env={**os.environ, "PYTHONPATH": SERVICE_PATH},
            )

    def kill(self):
        self.process.kill()
        self.process.wait()

    def restart(self, **options):
        self.kill()
        self.start(**options)

    def close(self):
        self.kill()
        self.close_coordinator()
        self.relay.close()

    def assign(self, **changes):
        with self._lock:
            self.duties = replace(self.duties, **changes)
            for subscriber in self._subscribers:
                self._send_duties(subscriber)

    def open_coordinator(self):
        self._server = socket.create_server(str(self.folder / "control"), family=socket.AF_UNIX)
        threading.Thread(target=self._accept, args=(self._server,), daemon=True).start()

    def close_coordinator(self):
        (self.folder / "control").unlink()
        with self._lock:
            for each in (self._server, *self._subscribers):
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)
            self._subscribers.clear()
        self._server.close()

    def _send_duties(self, subscriber):
        with contextlib.suppress(OSError):
            subscriber.sendall(json.dumps({"ok": True, "duties": encode_message(self.duties)}).encode() + b"\n")

    def _accept(self, server):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(server.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, client.makefile("rb") as lines, contextlib.suppress(OSError):
            for request in map(json.loads, lines):
                if request["op"] == "replica-duties":
                    with self._lock:
                        self._subscribers.append(client)
                        self._send_duties(client)
                else:
                    self.report = decode_message(ServiceReport, json.loads(request["report"]))
                    client.sendall(b'{"ok": true}\n')


class Replica:
    """One group, driven as coordinators and SMF methods would. Rounds happen on request, unless `every_s` is set."""

    def __init__(self, host, nodes, uses_relays=True):
        self.host = host
        self.nodes = list(nodes)
        self.group = f"g{next(numbers)}"
        self.source = self.nodes[0]
        self.epoch = 0
        self.settings = {}
        self.zfs = open_command_zfs()
        self._uses_relays = uses_relays
        self._random = random.Random(self.group)

    @property
    def standby(self):
        return next(node for node in self.nodes if node is not self.source)

    def name(self, relative="", node=None):
        """Return the complete name of "", "/child" or "/child@snapshot", by default on the source."""
        return f"{(node or self.source).pool}/{self.group}{relative}"

    def run(self, *arguments, check=True):
        return self.host.run("zfs", *arguments, check=check)

    def rename(self, name, new_name):
        """Repeat the command while the dataset is busy, as the manual says."""

        def is_renamed():
            self.run("rename", name, new_name, check=False)
            return self.run("list", "-H", new_name, check=False)

        self.until(is_renamed)

    def create(self, *children, options=()):
        self.run("create", *options, self.name())
        for child in children:
            self.run("create", self.name(child))

    # ---- the cluster's part

    def assign(self, **settings):
        self.settings.update(settings)
        for node in self.nodes:
            node.assign(duties=(self.duty(node),))

    def duty(self, node):
        peers = tuple(
            ReplicaPeer(each.name, ("127.0.0.1",), each.relay.port if self._uses_relays else each.port)
            for each in self.nodes
            if each is not node
        )
        role = ReplicaRole.SOURCE if node is self.source else ReplicaRole.STANDBY
        duty = Duty(
            self.group,
            "data",
            self.name(node=node),
            role,
            self.source.name,
            self.epoch,
            peers,
            ("127.0.0.1",),
            node.port,
        )
        return replace(duty, **self.settings) if node is self.source else duty

    def take_over(self, node, **options):
        """Do what the start method does. The services hear nothing of it."""
        self.epoch += 1
        self.source = node
        options.setdefault("may_adopt", self.epoch == 1)
        takeover.take_over(self.name(), self.epoch, zfs=self.zfs, directory=node.directory, **options)
        self.zfs.load_keys(self.name())
        self.mount(self.name())

    def start(self, node=None, **settings):
        self.take_over(node or self.source)
        self.settings.update(final=None, active="every_s" in {**self.settings, **settings})
        self.assign(**settings)
        self.until(lambda: all(self.report(each) for each in self.nodes if each.process.poll() is None))

    def stop(self):
        """Do what the stop method does, or a reboot."""
        self.unmount(self.name())
        ReceiveGuard(self.name(), self.source.directory).drop_claim()

    def send_final_round(self, *nodes):
        token = f"stop-{next(numbers)}"
        self.assign(active=False, final=FinalRequest(token, nodes))
        self.until(lambda: self.report().final and self.report().final.token == token)
        return self.report().final

    def switch_over(self):
        target = self.standby
        self.stop()
        final = self.send_final_round(target.name)
        assert (final.nodes, final.fault) == ((target.name,), None)
        self.start(target)

    def fail_over(self):
        """The standby takes over without a last round."""
        self.stop()
        self.start(self.standby)

    def begin_task(self, kind, node=None, **fields):
        node = node or self.source
        task = ReplicaTask(str(next(numbers)), kind, self.group, self.name(node=node), **fields)
        node.assign(tasks=(task,))

        def finish():
            result = self.until(lambda: next((each for each in node.report.results if each.id == task.id), None))
            node.assign(tasks=())
            return result.outcomes

        return finish

    def try_sync(self):
        (outcome,) = self.begin_task(TaskKind.SYNC, nodes=(self.standby.name,))()
        return outcome

    def sync(self):
        """Run one round, and return the bytes that the source has sent for it."""
        before = self.source.relay.replied
        outcome = self.try_sync()
        assert outcome.fault is None, self.describe()
        self.until(lambda: (report := self.report(self.standby)) and report.copy.round == outcome.round)
        return self.source.relay.replied - before

    def sync_eventually(self):
        """Run a round after a failure, which may have left a dead connection for the first attempt to find."""
        self.until(lambda: self.try_sync().fault is None)

    def stall_stream(self, after=256 * KIB):
        """Begin a round, and drop all packets of its streams after some bytes. Return the function that awaits it."""
        self.source.relay.silence_after(after)
        finish = self.begin_task(TaskKind.SYNC, nodes=(self.standby.name,))
        self.until(lambda: self.source.relay.is_silent)
        return finish

    def is_receiving(self):
        return any(Path(self.standby.directory, "receiver").glob(f"*+{self.group}"))

    def verify(self):
        (outcome,) = self.begin_task(TaskKind.VERIFY, nodes=(self.standby.name,))()
        return outcome

    # ---- what the services say

    def report(self, node=None):
        replicas = (node or self.source).report.replicas
        return next((each for each in replicas if (each.group, each.epoch) == (self.group, self.epoch)), None)

    def progress(self, node=None):
        return next(each for each in self.report().standbys if each.node == (node or self.standby).name)

    def kept(self, node=None):
        return list(describe_copy(read_view(self.zfs, self.name(node=node or self.standby))).kept)

    def until(self, condition):
        deadline = time.monotonic() + TIMEOUT_S
        pause_s = 0.01
        while not (result := condition()):
            assert time.monotonic() < deadline, self.describe()
            assert all(node.process.poll() in (None, -9) for node in self.nodes), self.describe()
            time.sleep(pause_s)
            pause_s = min(pause_s * 1.3, 0.25)
        return result

    def describe(self):
        logs = (f"{node.name}: {node.report}\n{node.log[-2500:]}" for node in self.nodes)
        return "\n".join([*logs, self.run("list", "-t", "all", "-o", "name,origin,used,mounted")[-3000:]])

    # ---- data

    def path(self, relative="", node=None):
        return Path(self.host.get(self.name(relative, node), "mountpoint"))

    def write(self, relative, file, size=KIB):
        return self.write_file(self.path(relative) / file, size)

    def write_file(self, path, size=KIB):
        data = self._random.randbytes(size)
        with open(path, "wb") as output:
            output.write(data)
            output.flush()
            os.fsync(output.fileno())
        return data

    def list_file_systems(self, top):
        listing = self.run("list", "-Hr", "-t", "filesystem", "-o", "name,mounted,canmount,zoned,mountpoint", top)
        return [line.split("\t") for line in listing.splitlines()]

    def mounted(self, top):
        return [name for name, mounted, *_ in self.list_file_systems(top) if mounted == "yes"]

    def mount(self, top):
        for name, mounted, canmount, zoned, place in self.list_file_systems(top):
            if mounted == "no" and canmount != "off" and zoned == "off" and place.startswith("/"):
                self.run("mount", name)

    def unmount(self, top):
        for name in reversed(self.mounted(top)):
            self.until(
                lambda name=name: self.run("unmount", name, check=False) or self.host.get(name, "mounted") == "no"
            )

    def snapshots(self, relative="", node=None):
        listing = self.run("list", "-H", "-d", "1", "-t", "snapshot", "-o", "name", self.name(relative, node))
        return [line.partition("@")[2] for line in listing.splitlines()]

    def checksums(self):
        """Return the checksum of each file on the source, by its relative path."""
        top = self.path()
        files = (path for path in top.rglob("*") if path.is_file())
        return {str(path.relative_to(top)): hashlib.sha256(path.read_bytes()).hexdigest() for path in files}

    def assert_standby_takes_over_all_data(self):
        expected = self.checksums()
        assert expected
        self.fail_over()
        assert self.checksums() == expected

    def close(self):
        for node in self.nodes:
            node.assign(duties=(), tasks=(), is_waiting=False)
            node.relay.heal()
            self.run("set", "refreservation=none", store_name(self.name(node=node)), check=False)  # tests share pools
            if node.options or node.process.poll() is not None:
                node.restart()
        for node in self.nodes:
            assert "Traceback" not in node.log, node.log


@pytest.fixture(scope="module")
def service_nodes(zfs_host):
    with contextlib.ExitStack() as stack:
        nodes = []
        for name in ("n1", "n2"):
            nodes.append(stack.enter_context(contextlib.closing(ServiceNode(zfs_host, name))))
        yield nodes


@pytest.fixture
def replica(zfs_host, service_nodes):
    with contextlib.closing(Replica(zfs_host, service_nodes)) as made:
        yield made
