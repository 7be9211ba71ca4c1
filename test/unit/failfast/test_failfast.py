"""Failfast enforces the last acknowledged deadline, also across its own restart, and never extends an expired one."""

import ctypes
import errno
import os
import socket
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.failfast import host_reset, server
from sundog.failfast.server import FMRI, FailfastState, MappedDeadline, listen, now, serve


@pytest.fixture
def kept(tmp_path):
    return str(tmp_path / "deadline")


def test_arm_and_disarm_are_acknowledged_by_their_id(kept):
    keeper = FailfastState(kept)
    assert keeper.handle_request(b"arm 7 1234.500000") == b"ok 7"
    assert keeper.at == 1234.5
    assert keeper.handle_request(b"disarm 8") == b"ok 8"
    assert keeper.at is None


def test_shutdown_has_its_own_deadline_and_the_earliest_counts(kept):
    keeper = FailfastState(kept)
    assert keeper.handle_request(b"stop x1 2000.000000") == b"ok x1"
    assert keeper.handle_request(b"arm 2 1234.500000") == b"ok 2"
    assert keeper.at == 1234.5
    keeper.handle_request(b"disarm 3")
    assert keeper.at == 2000 and FailfastState(kept).at == 2000
    assert keeper.handle_request(b"stop x4 none") == b"ok x4"
    assert keeper.at is None and FailfastState(kept).at is None


def test_nothing_extends_or_removes_a_final_deadline(kept):
    assert FailfastState(kept).handle_request(b"final final 1000.000000") == b"ok final"
    for request in (b"arm 1 2000", b"disarm 2", b"stop 3 none", b"final final 3000", b"final final none"):
        restarted = FailfastState(kept)
        restarted.handle_request(request)
        assert restarted.at == 1000


def test_expiry_action_can_be_set_and_queried(kept):
    keeper = FailfastState(kept)
    assert keeper.handle_request(b"expiry x1 panic") == b"ok x1"
    assert keeper.handle_request(b"state x2") == b"ok x2 pid=%d expiry=panic watchdog=off" % os.getpid()
    assert keeper.handle_request(b"expiry x3 sleep") == b"bad expiry x3 sleep"
    assert keeper.expiry == "panic"


@pytest.mark.parametrize(
    "nonsense",
    [
        b"",
        b"arm",
        b"arm 1",
        b"arm 1 soon",
        b"arm 1 nan",
        b"arm 1 inf",
        b"arm 1 -5",
        b"disarm",
        b"disarm 1 2",
        b"\xff\xfe",
        b"arm 1 0",
        b"stop 1",
        b"stop 1 -1",
        b"watchdog 1",
        b"watchdog 1 30",
        b"watchdog 1 x\0000\0ipmitool",
        b"state",
        b"watchdog 1 30\0ipmitool",
        b"watchdog 1 30\09\0ipmitool",
        b"state 1 2",
    ],
)
def test_invalid_request_is_not_acknowledged_and_changes_nothing(kept, nonsense):
    keeper = FailfastState(kept)
    keeper.lease.set(99.0)
    assert keeper.handle_request(nonsense).startswith(b"bad")
    assert keeper.at == 99.0
    assert keeper.watchdog.argv == []


def test_restarted_failfast_restores_the_deadline(kept):
    MappedDeadline(kept).set(1234.5)
    assert MappedDeadline(kept).at == 1234.5
    MappedDeadline(kept).set(None)
    assert MappedDeadline(kept).at is None


def test_torn_record_is_read_as_a_short_deadline(kept):
    MappedDeadline(kept).set(now() + 3600)
    with open(kept, "r+b") as file:
        file.write(b"\x41")
    assert MappedDeadline(kept).at <= now() + 1.0


class Clock:
    def __init__(self, *instants: float) -> None:
        self.instants = list(instants)

    def __call__(self) -> float:
        return self.instants.pop(0) if len(self.instants) > 1 else self.instants[0]


def test_a_host_that_wakes_after_its_deadline_is_reset_before_a_longer_one_is_read(tmp_path, kept):
    sock = listen(str(tmp_path / "failfast"))
    keeper = FailfastState(kept)
    keeper.lease.set(100.0)
    asker = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    asker.sendto(b"arm 2 900.000000", str(tmp_path / "failfast"))
    expired = []
    serve(sock, keeper, lambda how: expired.append((how, keeper.at)), Clock(99.9, 101.0), once=True)
    assert expired == [("panic", 100.0)]
    asker.close()
    sock.close()


@pytest.mark.parametrize(("requested_at", "is_reset"), [(200.0, False), (100.5, True)])
def test_failfast_that_hung_enforces_the_newest_deadline_of_the_coordinator(kept, requested_at, is_reset):
    MappedDeadline(kept).set(100.0)
    keeper = FailfastState(kept)
    MappedDeadline(kept, server.REQUESTED).set(requested_at)
    keeper.handle_request(b"arm r2 100.100000")  # it has waited in the socket
    assert keeper.has_expired(101.0) == FailfastState(kept).has_expired(101.0) == is_reset
    assert keeper.has_expired(200.0)


def test_torn_or_late_request_does_not_prevent_a_reset(kept):
    keeper = FailfastState(kept)
    keeper.lease.set(100.0)
    requested = MappedDeadline(kept, server.REQUESTED)
    requested.set(200.0)
    requested._map[requested._offset] ^= 1
    assert keeper.has_expired(101.0)
    requested.set(200.0)
    assert keeper.has_expired(101.0)


LIBRARY = str(Path(server.__file__).parents[2])


class Programs:
    """Runs the real program, with a fake uadmin and with its paths in a test directory."""

    def __init__(self, folder: Path) -> None:
        self.run = folder / "run"
        self.called = folder / "called"
        uadmin = folder / "uadmin"
        uadmin.write_text(f"#!/bin/sh\necho $1 $2 >> {self.called}\n[ $2 = 7 ] || kill -9 $PPID\n")
        uadmin.chmod(0o755)
        self.code = (
            f"import sys\nfrom sundog.failfast import host_reset, main, server\n"
            f"host_reset.UADMIN={str(uadmin)!r}\n"
            f"server.listen.__defaults__=({str(self.run / 'failfast')!r},)\n"
            f"server.FailfastState.__init__.__defaults__=({str(self.run / 'kept')!r},)\n"
            f"main.acquire_instance_lock.__defaults__=({str(self.run / 'lock')!r},)\nsys.exit(main.main())\n"
        )
        self.asker = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.asker.bind(str(folder / "asker"))
        self.asker.settimeout(20)
        self.started: list[subprocess.Popen[str]] = []

    def start(self, *arguments: str) -> "subprocess.Popen[str]":
        self.started.append(
            subprocess.Popen(
                [sys.executable, "-S", "-c", self.code, *arguments],
                text=True,
                env={"PYTHONPATH": LIBRARY},
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
            )
        )
        return self.started[-1]

    def run_to_exit(self, *arguments: str) -> "tuple[int, str, str]":
        """Run the program until it exits. Return its exit status, output and error output."""
        process = self.start(*arguments)
        out, err = process.communicate(timeout=20)
        return process.returncode, out, err

    def ask(self, order: bytes) -> bytes:
        until = time.monotonic() + 20
        while True:
            try:
                self.asker.sendto(order, str(self.run / "failfast"))
                return self.asker.recv(100)
            except (FileNotFoundError, ConnectionRefusedError):
                assert time.monotonic() < until, "nobody listens"
                time.sleep(0.01)

    def close(self) -> None:
        self.asker.close()
        for process in self.started:
            process.kill()
            process.communicate()


@pytest.fixture
def programs(tmp_path):
    made = Programs(tmp_path)
    yield made
    made.close()


@pytest.mark.parametrize(("how", "wanted"), [(b"reset", "1 1"), (b"panic", "5 1")])
def test_the_process_resets_the_host_when_its_deadline_passes_and_not_before(programs, how, wanted):
    process = programs.start()
    assert programs.ask(b"expiry 1 " + how) == b"ok 1"
    at = now() + 0.3
    assert programs.ask(b"arm 2 %.6f" % at) == b"ok 2"
    process.wait(20)
    assert now() >= at
    # Before that, failfast has disabled flushing on panic.
    assert programs.called.read_text().splitlines()[:2] == ["5 7", wanted]


def test_second_instance_exits_and_leaves_socket_and_deadline_alone(programs):
    first = programs.start()
    assert programs.ask(b"arm 1 %.6f" % (now() + 3600)) == b"ok 1"
    status, out, err = programs.run_to_exit()
    assert (status, out) == (1, "") and "another sundog-failfast is already running on this host" in err and FMRI in err
    assert programs.ask(b"state 2").startswith(b"ok 2 pid=%d " % first.pid)
    assert programs.ask(b"disarm 3") == b"ok 3"


def test_new_instance_restores_the_deadline_of_a_killed_one(programs):
    for number in range(3):
        process = programs.start()
        assert programs.ask(b"state %d" % number).startswith(b"ok %d pid=%d " % (number, process.pid))
        assert programs.ask(b"arm 1 %.6f" % (now() + 3600)) == b"ok 1"
        process.kill()
        process.wait()
        if number:
            assert "restored a deadline that expires in 3" in process.communicate()[1]


@pytest.mark.parametrize("arguments", [("--help",), ("-h",), ("--verbose", "--help")])
def test_help_touches_nothing(programs, arguments):
    status, out, err = programs.run_to_exit(*arguments)
    assert (status, err) == (0, "") and not programs.run.exists()
    assert all(word in out for word in ("usage: sundog-failfast", "Resets this host", "examples:", "exit status:"))


@pytest.mark.parametrize("arguments", [("--version",), ("start",), ("",), ("-x", "y")])
def test_any_other_argument_is_refused_and_touches_nothing(programs, arguments):
    status, out, err = programs.run_to_exit(*arguments)
    assert (status, out) == (2, "") and not programs.run.exists()
    assert err.startswith("usage: sundog-failfast [-h]\n") and "--help" in err


def test_unwritable_directory_is_reported(programs):
    programs.run.write_text("a file")
    status, _, err = programs.run_to_exit()
    assert status == 1 and f"{programs.run}: File exists" in err and "Traceback" not in err


def test_failed_first_uadmin_call_is_logged_and_nothing_is_acknowledged(programs, tmp_path):
    (tmp_path / "uadmin").write_text("#!/bin/sh\nexit 1\n")
    status, _, err = programs.run_to_exit()
    assert status == 96 and "cannot reset this host" in err and not os.path.lexists(programs.run / "failfast")


def test_refused_system_call_is_reported_with_its_reason(monkeypatch):
    def refuses(*arguments):
        ctypes.set_errno(errno.EPERM)
        return -1

    monkeypatch.setattr(host_reset, "_uadmin_call", refuses)
    assert os.strerror(errno.EPERM) in host_reset.disable_sync_on_panic()


@pytest.mark.parametrize("has_privilege", [True, False])
def test_solaris_is_asked_for_the_privilege_and_gets_no_undocumented_call(monkeypatch, has_privilege):
    monkeypatch.setattr(os, "uname", lambda: os.uname_result(("SunOS", "n1", "5.11", "11.4.42.111.0", "i86pc")))
    monkeypatch.setattr(host_reset, "_uadmin_call", lambda *call: pytest.fail(f"uadmin{call} may stop the host"))
    libc = SimpleNamespace(priv_ineffect=lambda name: name == b"sys_config" and has_privilege)
    monkeypatch.setattr(host_reset, "_libc", libc)
    assert (host_reset.disable_sync_on_panic() == "") == has_privilege


def test_failfast_imports_only_the_standard_library_and_a_few_modules(tmp_path):
    """With -S, only the standard library and Sundog's own modules can be imported."""
    code = (
        "import sys\nimport sundog.failfast.main\n"
        "print(*sorted(name for name in sys.modules if name.split('.')[0] == 'sundog'))"
    )
    done = subprocess.run(
        [sys.executable, "-S", "-c", code], env={"PYTHONPATH": LIBRARY}, stdout=subprocess.PIPE, text=True, check=True
    )
    assert done.stdout.split() == [
        "sundog",
        "sundog.directories",
        "sundog.failfast",
        "sundog.failfast.host_reset",
        "sundog.failfast.linux_reset",
        "sundog.failfast.main",
        "sundog.failfast.server",
        "sundog.failfast.sockets",
    ]


class Host:
    """A fake uadmin(2) of a host that is attaching a device: A_REBOOT hangs, and only A_DUMP works."""

    def __init__(self, monkeypatch) -> None:
        self.calls = []
        self.pid = os.getpid()
        monkeypatch.setattr(host_reset, "_uadmin_call", self.uadmin)
        monkeypatch.setattr(host_reset, "run_uadmin", lambda *words: self.calls.append(("uadmin", *words)))

    def uadmin(self, command, function, mdep):
        self.calls.append((command, function))
        if command == 1:
            os.read(os.pipe()[0], 1)


def test_a_reset_that_waits_for_a_device_becomes_a_panic_at_once(monkeypatch):
    host = Host(monkeypatch)
    ready = host_reset.ResetChild()
    waited = []
    monkeypatch.setattr(host_reset.time, "sleep", waited.append)
    monkeypatch.setattr(host_reset, "_RETRY_DELAY_S", 0.0)
    host_reset.reset_host("reset", ready)
    assert host.calls == [(5, 1), ("uadmin", 5, 1)] and sum(waited) < 0.5
    os.kill(ready.pid, 9)
    os.waitpid(ready.pid, 0)


def test_second_caller_lets_failfast_reset_first(monkeypatch):
    host = Host(monkeypatch)
    waited = []
    monkeypatch.setattr(host_reset.time, "sleep", waited.append)
    host_reset.reset_host("reset")
    assert waited == [0.1] and host.calls[0] == (5, 1)
    host_reset.reset_host("panic")
    assert waited == [0.1]


def test_halt_is_a_panic_that_does_not_boot(monkeypatch):
    host = Host(monkeypatch)
    host_reset.reset_host("halt")
    assert host.calls[0] == (5, 6)


def test_sigterm_during_a_reboot_that_bypasses_smf_resets_the_host(kept, tmp_path, monkeypatch):
    """reboot(8) and halt(8) kill failfast itself a few seconds later, before they unmount."""
    resetting = tmp_path / "resetting"
    expired = []
    monkeypatch.setattr(server, "RESETTING", str(resetting))
    monkeypatch.setattr(server, "is_disabled", lambda wait_s: True)
    keeper = FailfastState(kept)
    keeper.lease.set(now() + 3600)
    server.handle_sigterm(keeper, expired.append)
    assert expired == [] and keeper.is_stopping and keeper.at > now() + 3000
    resetting.touch()
    server.handle_sigterm(keeper, expired.append)
    MappedDeadline(kept, server.REQUESTED).set(now() + 3600)
    assert expired == ["reset"] and FailfastState(kept).has_expired(now())


GROUPS = """
import os, time
from sundog.failfast import host_reset, server
watchdog, ready = server.BmcWatchdog(), host_reset.ResetChild()
watchdog.configure(20.0, 0, ["sh", "-c", "exec sleep 5"])
watchdog.step(100.0, True)
until = time.monotonic() + 5
groups = lambda: {os.getpgid(pid) for pid in (os.getpid(), ready.pid, watchdog._pid)}
while len(groups()) < 3 and time.monotonic() < until:
    time.sleep(0.001)
print(len(groups()))
os.kill(watchdog._pid, 9)
"""


def test_children_run_in_their_own_process_groups():
    """SMF kills the whole process group if one member dumps core or is killed."""
    told = subprocess.run(
        [sys.executable, "-c", GROUPS],
        env={**os.environ, "PYTHONPATH": LIBRARY},
        text=True,
        stdout=subprocess.PIPE,
        check=True,
    )
    assert told.stdout.split() == ["3"]
