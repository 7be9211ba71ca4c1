"""The host probes, the handling of their results, and the settings exchanged with failfast."""

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest

import sundog.daemon.protection.host_health as host_health
import sundog.solaris.ipmitool as ipmitool
from sundog.config.model import Probe, Protection, Watchdog
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth, HostProblem
from sundog.daemon.protection.host_probes import ProbeThread, check_disk_write, check_memory, check_process_start
from sundog.solaris.ipmitool import missing_prerequisites
from unit.components import ignore
from virtual import threads
from virtual.process import run_in_virtual_time

LIBRARY = str(Path(host_health.__file__).parents[3])


def test_a_healthy_host_passes_every_probe(tmp_path):
    assert (check_process_start(), check_memory(8 << 20), check_disk_write(str(tmp_path / "probe"))) == ("", "", "")


def limited(limit, call):
    """Return a probe's result in a process that runs under a real kernel limit."""
    code = f"import resource\n{limit}\nimport sundog.daemon.protection.host_probes as p\nprint(p.{call})"
    return subprocess.run(
        [sys.executable, "-c", code], env={"PYTHONPATH": LIBRARY}, stdout=subprocess.PIPE, text=True, check=True
    ).stdout.strip()


def test_lack_of_processes_or_memory_is_reported():
    limit = "resource.setrlimit(resource.RLIMIT_AS, (512 << 20, 512 << 20))"
    assert limited(limit, "check_memory(16 << 20)") == ""
    assert "1024 MiB of memory cannot be allocated" in limited(limit, "check_memory(1 << 30)")
    assert check_process_start("/nowhere/true") == "no process can be started: No such file or directory"


def test_unwritable_disk_is_reported(tmp_path):
    assert check_disk_write(str(tmp_path / "nowhere" / "probe")).endswith(
        "cannot be written: No such file or directory"
    )
    assert check_disk_write("/dev/full").endswith("cannot be written: No space left on device")


def test_problem_is_timed_from_its_first_check():
    trouble = HostProblem("memory")
    assert trouble.record_result(10.0, "none") and not trouble.record_result(15.0, "none")
    assert not trouble.has_lasted(39.9, 30.0) and trouble.has_lasted(40.0, 30.0)
    assert trouble.record_result(41.0, "") and not trouble.has_lasted(99.0, 30.0)


def scene(run):
    run_in_virtual_time(asyncio.wait_for(run(), 20))


def test_hung_check_blocks_nothing_and_is_awaited():
    async def run():

        gate = threads.Event()
        prober = ProbeThread(asyncio.get_running_loop(), "gate", lambda: "" if gate.wait(10) else "late")
        assert await prober.run_check(0.01) is None
        gate.set()
        assert await prober.run_check(10.0) == ""
        prober.close()

    scene(run)


class Host:
    """A `HostHealth` whose check results are supplied by the test."""

    def __init__(self, action, active):
        self.told = []
        self.ends = 0
        self.changes = 0
        spec = Probe(action, 30.0)
        self.now = 0.0
        self.health = HostHealth(
            self,
            lambda: Protection(processes=spec, memory=spec, root_disk=spec),
            "/nowhere",
            lambda code, severity, text: self.told.append(code),
            lambda: active,
            self.end,
            self.change,
            arm_reset=ignore,
        )

    def time(self):
        return self.now

    def end(self):
        self.ends += 1

    def change(self):
        self.changes += 1

    def look(self, name, at, said):
        self.now = at
        self.health._handle_result(name, at, said)


@pytest.mark.parametrize(("action", "active", "ends"), [("reset", True, 1), ("reset", False, 0), ("report", True, 0)])
def test_host_resets_only_with_active_groups_and_the_reset_action(action, active, ends):
    host = Host(action, active)
    for at in (0.0, 10.0, 29.0):
        host.look("processes", at, "no process can be started")
    assert (host.ends, host.told, host.changes) == (0, ["HOST-SICK"], 1)
    assert host.health.unready_reason == "no process can be started"
    host.look("processes", 30.0, "no process can be started")
    assert host.ends == ends
    assert host.told == ["HOST-SICK"] + ["HOST-RESET"] * ends
    host.health.close()


def test_problem_that_passes_is_forgotten():
    host = Host("reset", True)
    host.look("memory", 0.0, "none")
    host.look("memory", 20.0, "")
    host.look("memory", 40.0, "none")
    assert (host.ends, host.told, host.changes) == (0, ["HOST-SICK", "HOST-WELL", "HOST-SICK"], 3)
    host.health.close()


def test_full_root_disk_makes_the_host_not_ready_without_a_reset():
    """The disk would still be full after a reboot, and the same cause would fill the disk of the next host."""
    host = Host("reset", active=True)
    for now in (0.0, 30.0, 60.0):
        host.look("root_disk", now, check_disk_write("/dev/full"))
    assert not host.ends and host.told == ["HOST-SICK"]
    assert host.health.unready_reason == "/dev/full cannot be written: No space left on device"


def test_hung_root_disk_is_not_written_to_the_journal():
    host = Host("reset", True)
    host.look("root_disk", 0.0, None)
    host.look("root_disk", 30.0, None)
    assert (host.ends, host.told) == (1, [])
    assert host.health.status()["root_disk"] == "root_disk: the host does not respond"
    host.health.close()


class FakeFailfast:
    """Failfast as `FailfastSettings` sees it."""

    def __init__(self):
        self.sent = []
        self.told = []

    def send(self, datagram):
        self.sent.append(datagram)
        return True

    def answers(self, orders, *more, bad=False):
        """Reply to all messages sent so far."""
        sent = self.sent
        self.sent = []
        for datagram in sent:
            verb, name = datagram.split(b"\0")[0].split()[:2]
            said = [b"bad", verb, name] if bad else [b"ok", name, *(more if verb == b"state" else ())]
            orders.handle_reply(said)
        return [datagram.split()[0].decode() for datagram in sent]


def ordered(run):
    async def scene_of():
        peer = FakeFailfast()
        orders = FailfastSettings(asyncio.get_running_loop(), "n1", peer.send, lambda code, *_: peer.told.append(code))
        await run(orders, peer)
        orders.close()

    scene(scene_of)


def acquainted(orders, peer):
    """Return a state in which failfast is process 7 and has acknowledged all settings."""
    orders.poll()
    peer.answers(orders, b"pid=7", b"watchdog=off")
    peer.answers(orders)


def test_settings_are_repeated_until_acknowledged_and_again_for_a_new_failfast():
    async def run(orders, peer):
        orders.configure(Protection(expiry="panic"))
        orders.poll()
        peer.sent.clear()  # lost
        orders.poll()
        assert peer.answers(orders, b"pid=7", b"watchdog=off") == ["state", "expiry", "watchdog", "stop"]
        peer.answers(orders)
        assert await orders.wait_for_acknowledgement(0.1)
        orders.poll()
        assert peer.answers(orders, b"pid=7") == ["state"]
        orders.poll()
        peer.answers(orders, b"pid=8")
        assert peer.answers(orders) == ["expiry", "watchdog", "stop"]

    ordered(run)


def test_awaited_setting_is_resent_if_failfast_was_briefly_away():
    """This is the last message of an exiting daemon: a deadline that is not withdrawn would reset the host."""

    async def run(orders, peer):
        acquainted(orders, peer)
        orders.set_shutdown_deadline(asyncio.get_running_loop().time() + 300)
        peer.answers(orders)
        orders.set_shutdown_deadline(None)
        peer.sent.clear()  # lost
        waits = asyncio.ensure_future(orders.wait_for_acknowledgement(5.0))
        while not waits.done():
            peer.answers(orders, b"pid=8")
            await asyncio.sleep(0.01)
        assert waits.result()

    ordered(run)


def test_earlier_acknowledgement_does_not_count_for_the_latest_message():
    """Failfast stores the deadline and exits before it replies, so the message that withdraws the deadline is lost."""

    async def run(orders, peer):
        acquainted(orders, peer)
        orders.set_shutdown_deadline(asyncio.get_running_loop().time() + 300)
        peer.sent.clear()  # carried out, but the reply is lost
        orders.set_shutdown_deadline(None)
        peer.sent.clear()  # lost
        assert not await orders.wait_for_acknowledgement(0.15) and set(peer.answers(orders)) == {"stop"}
        assert await orders.wait_for_acknowledgement(0)

    ordered(run)


def test_late_reply_to_an_earlier_identical_message_does_not_count():
    async def run(orders, peer):
        orders.poll()
        # including the message that there is no deadline
        said = peer.sent
        peer.sent = []
        orders.set_shutdown_deadline(5.0)
        orders.set_shutdown_deadline(None)
        peer.sent = said
        peer.answers(orders, b"pid=7", b"watchdog=off")
        assert not await orders.wait_for_acknowledgement(0)

    ordered(run)


def test_slow_reply_counts():
    async def run(orders, peer):
        acquainted(orders, peer)
        orders.set_shutdown_deadline(5.0)
        asyncio.get_running_loop().call_later(0.25, lambda: [peer.answers(orders), peer.answers(orders)])
        assert await orders.wait_for_acknowledgement(5.0)

    ordered(run)


def test_a_refused_setting_is_not_acknowledged():
    async def run(orders, peer):
        for _ in range(3):
            orders.poll()
            peer.answers(orders, bad=True)
        assert not await orders.wait_for_acknowledgement(0.01)

    ordered(run)


def test_missing_watchdog_prerequisites_are_reported(tmp_path, monkeypatch):
    password = tmp_path / "bmc"
    watchdog = Watchdog(20.0, "lanplus", "none", {"n1": "10.9.0.1"}, "sundog", str(password))
    monkeypatch.setattr(ipmitool, "_IPMITOOL_PATHS", ("/nowhere/ipmitool",))
    assert [one.split(";")[1] for one in missing_prerequisites(watchdog)] == [
        " pkg install ipmitool",
        " write the BMC's password into it",
    ]
    monkeypatch.setattr(ipmitool, "_IPMITOOL_PATHS", ("/bin/sh",))
    password.write_text("secret")
    password.chmod(0o644)
    assert missing_prerequisites(watchdog) == [
        f"protection.watchdog.password_file: {password} can be read by others; chmod 600 {password}"
    ]
    password.chmod(0o600)
    assert missing_prerequisites(watchdog) == []
    password.write_text("a password that is too long\n")
    assert missing_prerequisites(watchdog) == [
        f"protection.watchdog.password_file: {password} has a password of 27 bytes, and IPMI "
        "takes 20: choose a shorter one"
    ]


@pytest.mark.parametrize(
    ("drivers", "asked", "used"),
    [
        (("bmc",), "bmc", "bmc"),
        (("ipmi0",), "bmc", "open"),
        (("bmc",), "open", "bmc"),
        ((), "bmc", "bmc"),
        (("bmc", "ipmi0"), "open", "open"),
    ],
)
def test_local_controller_is_reached_through_the_driver_that_the_host_has(tmp_path, monkeypatch, drivers, asked, used):
    """One configuration serves all nodes: Solaris has /dev/bmc, and illumos on x86 has /dev/ipmi0."""
    monkeypatch.setattr(ipmitool, "DRIVERS", {"bmc": str(tmp_path / "bmc"), "open": str(tmp_path / "ipmi0")})
    for driver in drivers:
        (tmp_path / driver).touch()
    assert ipmitool.watchdog_command(Watchdog(20.0, asked), "n1")[1:] == ["-I", used]


def test_watchdog_failure_and_recovery_are_logged():
    async def run(orders, peer):
        watchdog = Watchdog(20.0, "lanplus", "none", {"n1": "10.9.0.1"}, "sundog", "/etc/bmc", 3)
        orders.configure(Protection(watchdog=watchdog))
        order = next(one for one in peer.sent if one.startswith(b"watchdog"))
        assert order.split(b"\0")[0].split()[2:] == [b"20.0"]
        assert order.split(b"\0")[1] == b"0"
        assert b" ".join(order.split(b"\0")[2:]).endswith(
            b"ipmitool -I lanplus -H 10.9.0.1 -U sundog -L OPERATOR -f /etc/bmc -R 1 -C 3"
        )
        for watchdog in (b"counting", b"failing", b"failing", b"counting"):
            orders.poll()
            peer.answers(orders, b"pid=7", b"watchdog=" + watchdog)
        assert peer.told == ["WATCHDOG-FAILED", "WATCHDOG-BACK"]

    ordered(run)
