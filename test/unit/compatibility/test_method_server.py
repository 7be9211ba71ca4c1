"""The method script of 0.6.0, under dash and ksh93, with a real method server whose pool type runs the test's code."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import textwrap
import time
from pathlib import Path
from typing import Callable, Iterator

import pytest

from sundog._compat.method_server import files, starter
from unit.compatibility.releases import COMMITS
from unit.test_method import Coordinator, coordinator  # noqa: F401

TOP = Path(__file__).parents[3]
CLIENT = "lib/sundog/method_server/method.sh"
FMRI = "svc:/system/sundog/resource/zpool:web,data"
ARGUMENTS = ["zpool", "start", "group=web", "resource=data", "pool=tank"]
OWN_INTERPRETER = 42
SERVER = """
import os, sys, time
from sundog._compat.method_server import main, server
from sundog.resource import zpool
place, control, idle_s, started_at = sys.argv[1:]
def start(host, params, permit):
    with open(f"{place}/worker", "w") as file:
        file.write(f"{os.getpid()}\\n")
    exec(open(f"{place}/start.py").read(), {"host": host, "params": params, "place": place})
zpool.start = start
del zpool.read_identities
sys.modules["sundog.installed"] = type(sys)("installed")
sys.modules["sundog.installed"].__file__ = f"{place}/installed.py"
server.IDLE_S = float(idle_s)
os.set_blocking = lambda descriptor, blocking: None  # FIONBIO does not clear O_NONBLOCK (illumos, syscall/ioctl.c)
if os.path.exists(f"{place}/settings.py"):
    exec(open(f"{place}/settings.py").read())
sys.exit(main.main([started_at, idle_s, "zpool"], f"{place}/methods", control))
"""
#: Runs a command that writes its pid to the file "command", and ends when the file "go" exists.
WAITING_COMMAND = """
line = f"echo $$ > {place}/command; until [ -e {place}/go ]; do sleep 0.02; done; echo done"
assert host.run(["/bin/sh", "-c", line], timeout_s=600).out == "done\\n"
open(f"{place}/continued", "w").close()
"""


def until(is_reached: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not is_reached():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def read_status(pid: int) -> list[str]:
    """Return the state, parent, process group and further fields of a process, or ["Z"] if it is gone."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()
    except (FileNotFoundError, ProcessLookupError):
        return ["Z"]


def has_ended(pid: int) -> bool:
    return read_status(pid)[0] == "Z"


class Site:
    def __init__(self, place: Path, shell: str, control: str) -> None:
        self.place = place
        self.shell = shell
        self.control = control
        self.directory = place / "methods"
        self.processes: list[subprocess.Popen[str]] = []
        (place / "installed.py").touch()
        (place / "python").write_text(f"#!/bin/sh\nprintf '%s\\n' \"$@\"\nexit {OWN_INTERPRETER}\n")
        (place / "python").chmod(0o755)
        self.write_script(patience_s=600)

    def write_script(self, patience_s: float) -> None:
        for name, path in ("method", "smf/sundog-resource"), ("client", CLIENT):
            text = subprocess.check_output(["git", "show", f"{COMMITS[7]}:{path}"], cwd=TOP, encoding="utf-8")
            for installed, here in (
                (files.DIRECTORY, self.directory),
                (files.TURNED_OFF, self.place / "off"),
                (f"/usr/lib/sundog/{CLIENT}", self.place / "client"),
                ("/usr/bin/setpgrp", "/usr/bin/setsid"),
                ("/usr/lib/sundog/python", self.place / "python"),
                ("sleep 2", f"sleep {patience_s}"),
            ):
                text = text.replace(installed, str(here))
            (self.place / name).write_text(text, encoding="utf-8")

    def start_server(self, idle_s: float = 600, started_at: float = float("inf")) -> "subprocess.Popen[str]":
        argv = [sys.executable, "-c", SERVER, str(self.place), self.control, str(idle_s), str(started_at)]
        requests = starter.create_requests(str(self.directory))
        environment = {"PYTHONPATH": str(TOP / "lib")}
        server = subprocess.Popen(argv, stdin=requests, text=True, start_new_session=True, env=environment)
        os.close(requests)
        self.processes.append(server)
        return server

    def start_method(self, code: str = "", arguments: list[str] = ARGUMENTS) -> "subprocess.Popen[str]":
        (self.place / "start.py").write_text(textwrap.dedent(code), encoding="utf-8")
        method = subprocess.Popen(
            [self.shell, str(self.place / "method"), *arguments],
            env={"SMF_FMRI": FMRI, "PATH": "/usr/bin", "LANG": "C.UTF-8"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            cwd=self.place,
            start_new_session=True,
        )
        self.processes.append(method)
        return method

    def run_method(self, code: str = "", arguments: list[str] = ARGUMENTS) -> tuple[int, str]:
        return finish(self.start_method(code, arguments))

    def read_pid(self, name: str) -> int:
        path = self.place / name
        until(lambda: path.exists() and path.read_text().endswith("\n"))
        return int(path.read_text())

    def list_fifos(self) -> list[str]:
        return [path.name for path in self.directory.glob("*") if path.name.startswith(("method.", "command."))]

    def close(self) -> None:
        (self.place / "go").touch()
        for process in self.processes:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
            process.communicate()


def finish(method: "subprocess.Popen[str]") -> tuple[int, str]:
    output = method.communicate(timeout=60)[0]
    return method.returncode, output


@pytest.fixture(params=["dash", pytest.param("ksh93", marks=pytest.mark.full)])
def site(request: pytest.FixtureRequest, tmp_path: Path, coordinator: Coordinator) -> Iterator[Site]:  # noqa: F811
    shell = shutil.which(request.param)
    assert shell, f"install {request.param} by running bin/bootstrap test"
    with contextlib.closing(Site(tmp_path, shell, str(coordinator.server_address))) as made:
        yield made


def test_commands_behave_as_in_the_methods_own_interpreter(site: Site) -> None:
    site.start_server()
    code = r"""
        import os, sys
        from sundog.kinds import own_group
        from sundog.system.run import ENVIRONMENT, CommandMissing, run

        def sh(line, **options):
            return run(["/bin/sh", "-c", line], **{"timeout_s": 60, **options})

        assert (own_group(), params.pool) == ("web", "tank")
        texts = ["", " a  b ", "$(touch bad) `touch bad`;", "*", "\\", "x\\\ny\n\nrun 9\n", "'\"", "-n", "%s", "日本語"]
        assert run(["/usr/bin/printf", "[%s]", *texts], timeout_s=60).out == "".join(f"[{text}]" for text in texts)
        assert dict(line.split("=") for line in run(["/usr/bin/env"], timeout_s=60).out.split()) == ENVIRONMENT
        assert sh("cat; echo out; echo err >&2; exit 3")[1:5] == (3, "out\n", "err\n", False)
        assert len(sh("head -c 1000000 /dev/zero").out) == 1000000
        assert sh("ls /proc/$$/fd").out.split() == ["0", "1", "2"]
        assert sh("kill -9 $$").rc in (-9, 137)
        assert sh("sleep 2 & echo left").out == "left\n"
        try:
            run(["/no/such/command"], timeout_s=60)
        except CommandMissing:
            pass
        else:
            raise AssertionError
        os.symlink("/bin/true", f"{place}/a=b")
        try:
            run([f"{place}/a=b", "/bin/touch", f"{place}/bad"], timeout_s=60)
        except CommandMissing:
            pass
        meet = lambda mine, other: ["/bin/sh", "-c", f"touch {mine}; until [ -e {other} ]; do sleep 0.01; done"]
        with host.prefetching(
            lambda run: run(meet("a", "b"), timeout_s=60),
            lambda run: run(meet("b", "a"), timeout_s=60),
            lambda run: run(["/bin/sleep", "600"], timeout_s=600),
        ) as prefetched:
            assert prefetched.run(meet("a", "b"), timeout_s=60).ok
    """
    assert site.run_method(code) == (0, "")
    assert not (site.place / "bad").exists()
    until(lambda: not site.list_fifos())


def test_a_failure_reaches_the_log_the_exit_status_and_the_coordinator(
    site: Site,
    coordinator: Coordinator,  # noqa: F811
) -> None:
    site.start_server()
    code = r"""
        from sundog.errors import ConfigProblem
        from sundog.system.log import log
        log("  one\\n $HOME\nexit 0")
        raise ConfigProblem("no disks", "connect them")
    """
    status, output = site.run_method(code)
    assert status == 96
    assert output.startswith(f"  one\\n $HOME\nexit 0\nsundog: start method of {FMRI}: no disks")
    assert [(asked["op"], asked["fmri"]) for asked in coordinator.asked] == [("permit", FMRI), ("outcome", FMRI)]


def test_a_commands_timeout_kills_its_process_group(site: Site) -> None:
    site.start_server()
    code = """
        import os
        from sundog.system.run import run
        line = f"sleep 600 & echo $! > {place}/new; mv {place}/new {place}/child; wait"
        result = run(["/bin/sh", "-c", line], timeout_s=600, over=lambda: os.path.exists(f"{place}/child"))
        assert result.timed_out and result.rc in (-9, 137)
    """
    assert site.run_method(code) == (0, "")
    until(lambda: has_ended(site.read_pid("child")))


@pytest.mark.parametrize("fault", ["none", "server killed", "worker stopped"])
def test_a_worker_ends_with_its_method(site: Site, fault: str) -> None:
    server = site.start_server()
    method = site.start_method(WAITING_COMMAND)
    command = site.read_pid("command")
    worker = site.read_pid("worker")
    assert int(read_status(int(read_status(command)[1]))[1]) == method.pid  # so it is in the method's contract
    if fault == "server killed":
        server.kill()
        server.wait()
    elif fault == "worker stopped":
        os.kill(worker, signal.SIGSTOP)
    method.kill()
    until(lambda: has_ended(worker))
    assert not (site.place / "continued").exists()


def test_a_retry_waits_for_the_previous_worker(site: Site) -> None:
    def count_waiters() -> int:
        inode = (site.directory / "lock.zpool:web,data").stat().st_ino
        return sum("->" in line and f":{inode} " in line for line in Path("/proc/locks").read_text().splitlines())

    site.start_server()
    first = site.start_method(WAITING_COMMAND)
    site.read_pid("command")
    served = site.start_method("import os; assert os.path.exists(f'{place}/continued')")
    program = f"from sundog._compat.method_server.files import *; wait_for_worker({FMRI!r}, {str(site.directory)!r})"
    unserved = subprocess.Popen([sys.executable, "-c", program], env={"PYTHONPATH": str(TOP / "lib")})
    until(lambda: count_waiters() == 2)
    (site.place / "go").touch()
    assert [finish(first), finish(served), unserved.wait(60)] == [(0, ""), (0, ""), 0]


def test_a_method_outlives_the_server_and_the_next_needs_none(site: Site) -> None:
    server = site.start_server()
    method = site.start_method(WAITING_COMMAND)
    site.read_pid("command")
    server.kill()
    server.wait()
    assert not starter.keep_running(1, str(site.directory))
    assert site.run_method() == (OWN_INTERPRETER, "\n".join(["-S", "-m", "sundog.method", *ARGUMENTS, ""]))
    (site.place / "go").touch()
    assert finish(method) == (0, "")
    assert not site.list_fifos()
    site.start_server()
    assert site.run_method() == (0, "")


def test_a_method_whose_worker_is_killed_fails_after_its_command(site: Site) -> None:
    site.start_server()
    method = site.start_method(WAITING_COMMAND)
    command = site.read_pid("command")
    os.kill(site.read_pid("worker"), signal.SIGKILL)
    assert method.stdout and "worker process of this method has died" in method.stdout.readline()
    assert method.poll() is None
    (site.place / "go").touch()
    assert method.wait(60) == 1
    assert has_ended(command)
    assert site.run_method()[0] == OWN_INTERPRETER
    assert starter.is_turned_off(str(site.directory))


def test_an_operator_can_turn_a_running_server_off(site: Site) -> None:
    site.start_server()
    (site.place / "off").touch()
    assert site.run_method()[0] == OWN_INTERPRETER
    (site.place / "off").unlink()
    assert site.run_method() == (0, "")


def test_a_shell_whose_call_is_incomplete_starts_its_own_interpreter(site: Site) -> None:
    (site.place / "settings.py").write_text(
        "from sundog._compat.method_server import worker; worker.CALL_TIMEOUT_S = 0.05"
    )
    client = site.place / "client"
    client.write_text(client.read_text().replace(r"%s\000", "%s"))
    site.start_server()
    assert site.run_method()[0] == OWN_INTERPRETER


def test_the_retry_avoids_the_server_if_the_shell_starts_no_command(site: Site) -> None:
    (site.place / "settings.py").write_text(
        "from sundog._compat.method_server import method_shell as m; m.SLOW_START_S = 0"
    )
    client = site.place / "client"
    client.write_text(client.read_text().replace('"run "*', '"lost "*'))
    site.start_server()
    method = site.start_method("host.run(['/bin/true'], timeout_s=600)")
    until(lambda: starter.is_turned_off(str(site.directory)))
    method.kill()
    assert site.run_method()[0] == OWN_INTERPRETER


def test_a_file_in_place_of_the_fifo_is_no_server(tmp_path: Path) -> None:
    (tmp_path / files.REQUESTS).touch()
    assert not starter.keep_running(1, str(tmp_path))


def test_a_server_that_replies_late_does_nothing(site: Site, coordinator: Coordinator) -> None:  # noqa: F811
    server = site.start_server()
    server.send_signal(signal.SIGSTOP)
    site.write_script(patience_s=0.1)
    assert site.run_method()[0] == OWN_INTERPRETER
    server.send_signal(signal.SIGCONT)
    site.write_script(patience_s=600)
    assert site.run_method() == (0, "")
    assert [asked["op"] for asked in coordinator.asked] == ["permit", "outcome"]


def test_after_an_upgrade_the_server_only_finishes_its_methods(site: Site) -> None:
    old_server = site.start_server()
    method = site.start_method(WAITING_COMMAND)
    site.read_pid("command")
    (site.place / "new.py").touch()
    (site.place / "new.py").rename(site.place / "installed.py")
    assert site.run_method()[0] == OWN_INTERPRETER
    site.start_server()
    (site.place / "go").touch()
    assert finish(method) == (0, "")
    assert old_server.wait(60) == 0
    assert site.run_method() == (0, "")


def test_a_server_that_started_during_an_upgrade_serves_nothing(site: Site) -> None:
    server = site.start_server(started_at=0)
    assert site.run_method()[0] == OWN_INTERPRETER
    assert server.wait(60) == 0


def test_a_dismissed_server_finishes_its_methods_and_exits(site: Site) -> None:
    server = site.start_server()
    method = site.start_method(WAITING_COMMAND)
    site.read_pid("command")
    starter.dismiss(str(site.directory))
    (site.place / "go").touch()
    assert (finish(method), server.wait(60)) == ((0, ""), 0)


def test_a_command_that_the_shell_cannot_start_is_an_error(site: Site) -> None:
    site.start_server()
    code = """
        from sundog.system import process
        from sundog.system.run import CommandNotRun
        send = process.spawner.send
        process.spawner.send = lambda *lines: send(*(line.replace(b"output /", b"output /no/") for line in lines))
        try:
            host.run(["/bin/true"], timeout_s=60)
        except CommandNotRun:
            open(f"{place}/refused", "w").close()
    """
    assert site.run_method(code)[0] == 0
    assert (site.place / "refused").exists()


def test_an_idle_server_exits(site: Site) -> None:
    assert site.start_server(idle_s=0.1).wait(60) == 0
    assert site.run_method()[0] == OWN_INTERPRETER
    assert not list(site.directory.iterdir())


def test_threads_of_a_method_run_commands_at_the_same_time(site: Site) -> None:
    """A zone's stop queries the zone while it waits for `zoneadm shutdown`."""
    site.start_server()
    code = """
        from concurrent.futures import ThreadPoolExecutor

        def run_one(number):
            line = f"echo {number}; exec >&- 2>&-; sleep 0.1; exit {number}"
            return host.run(["/bin/sh", "-c", line], timeout_s=30)[1:3]

        with ThreadPoolExecutor(4) as pool:
            assert list(pool.map(run_one, range(12))) == [(number, f"{number}\\n") for number in range(12)]
    """
    assert site.run_method(code) == (0, "")
