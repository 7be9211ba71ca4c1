"""Three complete daemons on loopback addresses, each with an in-memory SMF that carries out every request.

The sockets, the core, the ledger's files and failfast's protocol are real. Lab tests cover the rest.
"""

import asyncio
import json
import os
import shutil
import socket
import threading
import time
from contextlib import asynccontextmanager, suppress
from typing import Any, AsyncIterator, Callable, NamedTuple, Optional, Union

import pytest

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import GroupEntry
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.main import DaemonPaths, DaemonRun
from sundog.errors import SundogError
from sundog.failfast.server import FailfastState
from sundog.units import RUNNING, STOPPED, Unit, UnitStates, UnitStatus
from unit.daemon.fake_manager import FakeManager, parse_status
from unit.pauses import without_pauses
from unit.ports import free_port

pytestmark = pytest.mark.slow

SOURCE = """
cluster: shop
key_file: {key}
timing: {{timeout: 2s}}
nodes:
  n1: {{addresses: [127.0.{net}.1, 127.0.{more}.1]}}
  n2: {{addresses: [127.0.{net}.2, 127.0.{more}.2]}}
  n3: {{addresses: [127.0.{net}.3, 127.0.{more}.3]}}
links:
  private: {{type: lan, network: 127.0.{net}.0/24, port: {port}}}
  public: {{type: lan, network: 127.0.{more}.0/24, port: {port}}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      app: {{type: task, start: "{start}"}}
"""


class Task(NamedTuple):
    start: str


class InMemoryHost(HostOperations, FakeManager):
    """A host whose methods request their permit from the daemon and report to it, as sundog.method does."""

    def __init__(self, control: str, hostid: str) -> None:
        self.manager = self
        self.control = control
        self._hostid = hostid
        self.now: dict[Unit, UnitStatus] = {}
        self.problems: dict[str, str] = {}
        self.network: dict[str, str] = {}
        self.disabled: "list[Union[bool, SundogError]]" = [False]  # SMF's successive replies; the last one repeats
        self.pools_answer = threading.Event()
        self.pools_answer.set()
        self.replication_enabled: list[bool] = []

    def set_daemon_running(self, daemon: str, is_running: bool) -> None:
        assert daemon == "replication"
        self.replication_enabled.append(is_running)

    def hostid(self) -> str:
        return self._hostid

    def find_unready_groups(
        self, cluster: Cluster, node: str, active: tuple[str, ...], known: Any = None
    ) -> dict[str, str]:
        self.pools_answer.wait(30)
        return self.problems

    def find_groups_without_network(self, cluster: Cluster, node: str, active: tuple[str, ...]) -> dict[str, str]:
        return self.network

    def cancel_checks(self) -> None:
        self.pools_answer.set()

    def states(self) -> UnitStates:
        return dict(self.now)

    def define_units(self, cluster: Cluster) -> None:
        for group in cluster.groups.values():
            for unit in group.units:
                self.now.setdefault(unit, parse_status("disabled"))

    def start(self, units: tuple[Unit, ...]) -> None:
        for unit in units:
            where = {"fmri": self.name_of(unit), "group": unit.group}
            permit = self._ask({"op": "permit", **where, "resource": "app"})
            self.now[unit] = parse_status("online" if permit["ok"] else "maintenance")
            self._ask({"op": "outcome", **where, "resource": "", "method": "start", **permit})

    def stop(self, units: tuple[Unit, ...], lasting: bool) -> None:
        for unit in (one for one in reversed(units) if self.now[one].state.label != "disabled"):
            where = {"fmri": self.name_of(unit), "group": unit.group}
            self._ask({"op": "outcome", **where, "resource": "", "method": "stop", "ok": True})
            self.now[unit] = parse_status("disabled")

    def is_coordinator_disabled(self) -> bool:
        reply = self.disabled.pop(0) if len(self.disabled) > 1 else self.disabled[0]
        if isinstance(reply, SundogError):
            raise reply
        return reply

    def _ask(self, request: dict[str, Any]) -> Any:
        """Send a request as a method does.

        A daemon that dies meanwhile sends no reply, which is not a failure of svcadm.
        """
        with socket.socket(socket.AF_UNIX) as sock:
            try:
                sock.connect(self.control)
                sock.sendall(json.dumps(request).encode() + b"\n")
                return json.loads(sock.makefile().readline() or '{"ok": false}')
            except OSError:
                return {"ok": False}


class Machine:
    """One node. Its directory persists while its daemon is started and stopped."""

    types: dict[str, type] = {"task": Task}

    def __init__(self, top: str, name: str, text: str, hostid: Optional[str] = None) -> None:
        self.name = name
        self.paths = DaemonPaths(*(os.path.join(top, part) for part in ("etc", "var", "run")))
        self.paths.create_directories()
        with open(os.path.join(self.paths.etc, "cluster.yaml"), "w") as file:
            file.write(text)
        self.smf = InMemoryHost(os.path.join(self.paths.run, "control"), hostid or f"0000000{name[1:]}")
        self.task: "Optional[asyncio.Task[int]]" = None

    def boot(self) -> None:
        self.failfast = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.failfast.setblocking(False)
        self.failfast.bind(os.path.join(self.paths.run, "failfast"))
        self.deadline = FailfastState(os.path.join(self.paths.run, "deadline"))
        asyncio.get_running_loop().add_reader(self.failfast.fileno(), self._answer)
        self.start()

    def _answer(self) -> None:
        self.reply(*self.failfast.recvfrom(256))

    def reply(self, datagram: bytes, sender: str) -> None:
        with suppress(ConnectionRefusedError):  # the daemon that sent the request may be gone
            self.failfast.sendto(self.deadline.handle_request(datagram), sender)

    def start(self) -> None:
        run = DaemonRun(self.paths, self.smf, self.types, self.name)
        run.signals = ()
        self.run = run
        self.task = asyncio.get_running_loop().create_task(run.serve())

    async def kill(self) -> None:
        """End the daemon abruptly, perhaps before it has started. Its groups keep running."""
        if hasattr(self.run, "daemon"):
            await self.run.daemon.close()
        assert self.task is not None
        self.task.cancel()
        self.run._lock.close()

    async def power_off(self) -> None:
        await self.kill()
        self.smf.now.clear()
        asyncio.get_running_loop().remove_reader(self.failfast.fileno())
        self.failfast.close()
        shutil.rmtree(self.paths.run)
        os.mkdir(self.paths.run)

    def runs(self, group: str = "web") -> bool:
        return self.smf.now.get(Unit(group), UnitStatus(STOPPED)).state is RUNNING

    async def ask(self, **request: Any) -> Any:
        while not os.path.exists(self.smf.control):
            await asyncio.sleep(0.005)
        reader, writer = await asyncio.open_unix_connection(os.path.join(self.paths.run, "control"))
        writer.write(json.dumps(request).encode() + b"\n")
        try:
            return json.loads(await asyncio.wait_for(reader.readline(), 15))
        finally:
            writer.close()


class ThreeNodes:
    def __init__(self, tmp_path: Any, machines: list[Machine], text: Callable[..., str]) -> None:
        self.tmp_path = tmp_path
        self.machines = machines
        self.text = text

    def __getitem__(self, name: str) -> Machine:
        return next(one for one in self.machines if one.name == name)

    async def until(self, claim: Callable[[], bool], within_s: float = 20.0) -> float:
        """Wait until the condition holds, and return how long that took."""
        loop = asyncio.get_running_loop()
        began_at = loop.time()
        while not claim():
            assert loop.time() - began_at < within_s, "the condition was not met in time"
            await asyncio.sleep(0.005)
        return loop.time() - began_at

    def entry(self, machine: str) -> GroupEntry:
        """Return the group's entry in that machine's ledger, which is empty if there is none yet."""
        return self[machine].run.node.ledger.groups.get("web", GroupEntry())

    def owner(self, group: str = "web") -> str:
        return ",".join(one.name for one in self.machines if one.runs(group))


@asynccontextmanager
async def three(tmp_path: Any, net: int, timeout: str = "2s") -> AsyncIterator[ThreeNodes]:
    key = tmp_path / "key"
    key.write_text("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n")
    key.chmod(0o600)
    port = free_port()

    def text(start: str = "/bin/true") -> str:
        source = SOURCE.replace("timeout: 2s", f"timeout: {timeout}")
        return source.format(key=key, net=net, more=net + 1, port=port, start=start)

    machines = [Machine(str(tmp_path / name), name, text()) for name in ("n1", "n2", "n3")]
    with without_pauses():
        try:
            for machine in machines:
                machine.boot()
            yield ThreeNodes(tmp_path, machines, text)
        finally:
            for machine in machines:
                if machine.task is not None and not machine.task.done():
                    await machine.kill()


def run_on_three_nodes(tmp_path: Any, net: int, scene: Callable[[ThreeNodes], Any], timeout: str = "2s") -> None:
    """Run a scene on three nodes. A scene that keeps this process busy delays all three, and needs a longer timeout."""

    async def run() -> None:
        async with three(tmp_path, net, timeout) as cluster:
            await asyncio.wait_for(scene(cluster), 90)

    asyncio.run(run())


def test_group_starts_on_its_preferred_node_and_every_node_reports_it(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).state == "online")
            status = (await machine.ask(op="status"))["status"]
            assert (status["groups"]["web"]["owner"], status["groups"]["web"]["state"]) == ("n1", "online")
            assert {node["state"] for node in status["nodes"].values()} == {"up"}
            assert (await machine.ask(op="explain", group="web"))["explain"]["owner"] == "n1"
        assert cluster["n1"].deadline.at is not None
        assert cluster["n2"].deadline.at is None

    run_on_three_nodes(tmp_path, 20, scene)


def test_every_node_explains_placement_with_the_leaders_knowledge(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        cluster["n2"].smf.problems = {"web": "data: no such\n pool"}
        await cluster.until(lambda: cluster.owner() == "n1" and cluster["n3"].run.node.leader is not None)
        leader = cluster["n3"].run.node.leader
        wanted = [{"node": "n1", "verdict": "chosen"}, {"node": "n2", "verdict": "data: no such pool"}]
        node = cluster[leader].run.node
        loop = asyncio.get_running_loop()
        await cluster.until(lambda: node.explain(loop.time(), "web").candidates[1].verdict != "fits")
        for machine in cluster.machines:
            explanation = (await machine.ask(op="explain", group="web"))["explain"]
            assert (explanation["seen_by"], explanation["candidates"][:2]) == (leader, wanted)

    run_on_three_nodes(tmp_path, 80, scene)


def test_lost_datalink_is_reported_before_the_next_preflight(tmp_path):
    """The preflight may be busy reading all disks of the host."""

    async def scene(cluster: ThreeNodes) -> None:
        two = cluster["n2"]
        await cluster.until(lambda: cluster.owner() == "n1")
        two.smf.pools_answer.clear()
        two.run.readiness.start_preflight()
        two.smf.network = {"web": "ip: interface net1 is failed"}
        assert await two.ask(op="network") == {"ok": True}
        await cluster.until(lambda: "web" in two.run.node._heartbeats.unfit)
        two.smf.network = {}
        two.smf.pools_answer.set()
        await cluster.until(lambda: two.run.readiness.not_ready == {"web": "ip: interface net1 is failed"})
        two.run.readiness.start_preflight()
        await cluster.until(lambda: "web" not in two.run.node._heartbeats.unfit)

    run_on_three_nodes(tmp_path, 110, scene)


def test_restored_datalink_is_reported_before_the_next_preflight(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.standby_readiness.PREFLIGHT_INTERVAL_S", 3600.0)
    monkeypatch.setattr("sundog.daemon.standby_readiness._FIRST_PREFLIGHT_DELAY_S", 3600.0)

    async def scene(cluster: ThreeNodes) -> None:
        two = cluster["n2"]
        await cluster.until(lambda: cluster.owner() == "n1")
        for network in ({"web": "ip: interface net1 is failed"}, {}):
            two.smf.network = network
            await two.ask(op="network")
            await cluster.until(lambda wanted=network: two.run.readiness.not_ready == wanted)

    run_on_three_nodes(tmp_path, 114, scene)


def test_switchover_can_be_requested_on_any_node(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n3").state == "online")
        assert (await cluster["n3"].ask(op="request", request="move", group="web", node="n2"))["ok"]
        await cluster.until(lambda: cluster.owner() == "n2")

    run_on_three_nodes(tmp_path, 30, scene)


def test_every_node_reports_the_resources_of_an_offline_group_as_disabled(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        assert (await cluster["n1"].ask(op="request", request="offline", group="web"))["ok"]
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).state == "offline")
            assert (await machine.ask(op="status"))["status"]["groups"]["web"]["resources"] == {"app": "disabled"}

    run_on_three_nodes(tmp_path, 170, scene)


def test_group_fails_over_after_a_power_cut_and_the_node_rejoins_without_it(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n2").state == "online")
        await cluster["n1"].power_off()
        await cluster.until(lambda: cluster.owner() in ("n2", "n3"))
        cluster["n1"].boot()
        await cluster.until(
            lambda: (
                "n1" in cluster["n2"].run.node.ledger.members
                and cluster["n2"].run.node.ledger.members["n1"].joined
                and cluster["n2"].run.node.ledger.members["n1"].boot_id == cluster["n1"].run.boot.boot_id
            )
        )
        assert cluster.owner() in ("n2", "n3")

    run_on_three_nodes(tmp_path, 40, scene)


def test_wall_clock_steps_on_all_nodes_move_no_group(tmp_path, monkeypatch):
    step_s = [0.0]
    real = time.time
    monkeypatch.setattr("time.time", lambda: real() + step_s[0])

    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n1").state == "online")
        for _ in range(3):
            step_s[0] += 3600.0
            jumped_at = asyncio.get_running_loop().time()
            for machine in cluster.machines:
                journal = machine.run.journal
                await cluster.until(
                    lambda journal=journal: (
                        sum(one["code"] == "CLOCK-JUMPED" for one in journal.last(1000)) == step_s[0] / 3600
                    )
                )
            await cluster.until(lambda at=jumped_at: (cluster["n1"].run.node.lease_until or 0) > at + 0.8)
        assert cluster.owner() == "n1"
        assert cluster.entry("n1").epoch == 1

    run_on_three_nodes(tmp_path, 90, scene)


def test_pause_of_the_test_process_does_not_expire_a_lease(tmp_path):
    """All scenes rely on this on a loaded machine."""

    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"].run
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        time.sleep(2.1)
        lease_until = one.node.lease_until
        await cluster.until(lambda: (one.node.lease_until or 0) > lease_until + 0.5)
        assert (cluster.owner(), cluster.entry("n1").epoch) == ("n1", 1)
        assert "CLOCK-JUMPED" not in [entry["code"] for entry in one.journal.last(1000)]

    run_on_three_nodes(tmp_path, 94, scene)


def test_restarted_daemon_adopts_its_running_groups(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(lambda: cluster.owner() == "n1")
        await cluster.until(lambda: cluster.entry("n1").state == "online")
        await cluster["n1"].kill()
        cluster["n1"].start()
        await cluster.until(
            lambda: cluster["n2"].run.node.last_heard_by_link("n1") != {} and cluster["n1"].deadline.at is not None
        )
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: cluster.entry(machine.name).owner == "n1")
        assert cluster.owner() == "n1"
        assert cluster.entry("n1").epoch == 1

    run_on_three_nodes(tmp_path, 50, scene)


def test_new_configuration_becomes_active_on_every_node(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        await cluster.until(
            lambda: (
                cluster["n2"].run.node.ledger.groups.get("web") is not None and cluster.entry("n2").state == "online"
            )
        )
        refused = await cluster["n2"].ask(op="apply", source=cluster.text("/bin/false"), files={})
        assert (refused["ok"], "offline" in refused["remedy"]) == (False, True)
        new = cluster.text() + "  db:\n    nodes: [n2, n3]\n    resources:\n      app: {type: task, start: /bin/true}\n"
        reply = await cluster["n2"].ask(op="apply", source=new, files={})
        assert reply["ok"], reply
        await cluster.until(lambda: cluster.owner("db") == "n2")
        for machine in cluster.machines:
            await cluster.until(lambda machine=machine: machine.run.daemon.rollout.cluster.source == new)
            with open(os.path.join(machine.paths.etc, "cluster.yaml")) as file:
                assert file.read() == new
        assert cluster.owner() == "n1"

    run_on_three_nodes(tmp_path, 60, scene)


def test_invalid_configuration_is_refused_with_its_location(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        reply = await cluster["n2"].ask(op="apply", source=cluster.text().replace("groups:", "gruops:"), files={})
        assert not reply["ok"]
        assert "cluster.yaml:" in reply["error"]

    run_on_three_nodes(tmp_path, 70, scene)


def test_accept_failures_are_logged_once_and_do_not_end_the_daemon(tmp_path):
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        loop = asyncio.get_running_loop()
        await cluster.until(lambda: cluster.owner() == "n1")
        for _ in range(3):
            one.run._handle_loop_exception(
                loop,
                {
                    "message": "socket.accept() out of system resource",
                    "socket": None,
                    "exception": OSError(24, "Too many open files"),
                },
            )
        assert not one.run.ended.is_set()
        assert [entry["code"] for entry in one.run.journal.last(1000)].count("ACCEPT-FAILED") == 1
        one.run._handle_loop_exception(
            loop, {"message": "a task of the daemon", "exception": OSError(24, "Too many open files")}
        )
        await cluster.until(lambda: one.task.done())

    run_on_three_nodes(tmp_path, 120, scene)
