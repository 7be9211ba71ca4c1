"""No daemon with threads forks: on illumos that stops it for as long as one of its threads waits for a disk.

New code starts processes with sundog.system.run or sundog.system.process, which use the daemon's spawner.
"""

import ast
import re

import pytest

from unit.test_layers import SUNDOG, sources

#: Functions and modules that start a process, or wait for one as for a child of this process.
FORKS = re.compile(
    r"(os|posix)\.(fork|forkpty|system|popen|spawn\w+|wait|wait3|wait4|waitid|waitpid)$"
    r"|.*\.(posix_spawnp?|vfork|create_subprocess_\w+|subprocess_(exec|shell)|ProcessPoolExecutor)$"
    r"|(subprocess|multiprocessing|pty|ptyprocess|webbrowser|ctypes\.util|asyncio\.subprocess)(\.|$)"
    r"|pexpect\.(spawn|run|popen_spawn|pxssh|replwrap)|sundog\.system\.spawn$|sundog\.system\.spawn\."
)
#: The files that may start processes, each with the reason why that is safe.
MAY_FORK = {
    "launch.py": "before it runs a module",
    "system/process.py": "only in a process without a spawner",
    "system/spawn.py": "for process.py and spawner.py",
    "system/spawner.py": "starts the spawner",
    "system/spawner_main.py": "has no threads",
    "drill/supervision.py": "a program of its own, which holds no lease",
    "monitord/main.py": "the supervising process has no threads",
    "console/main.py": "before the first thread",
    "console/login/password_checker.py": "before the first thread, then in a process that has none",
}
#: The packages that never run in a daemon with threads.
NO_THREADED_DAEMON = ("cli/", "trial/", "failfast/")


def forking_names(text: str) -> set[str]:
    names = set()
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.Import):
            names.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            names.update(f"{node.module}.{alias.name}" for alias in node.names)
        elif isinstance(node, ast.Attribute):
            names.add(f"{getattr(node.value, 'id', '')}.{node.attr}")
    return set(filter(FORKS.match, names))


@pytest.mark.parametrize(
    "text",
    [
        "import subprocess",
        "from os import fork",
        "os.posix_spawn(a)",
        "libc().posix_spawn(a)",
        "os.waitpid(pid, 0)",
        "pexpect.spawn(a)",
        "asyncio.create_subprocess_exec(a)",
        "from ctypes.util import find_library",
        "from sundog.system import spawn",
        "from concurrent.futures import ProcessPoolExecutor",
    ],
)
def test_each_way_to_fork_is_recognised(text: str) -> None:
    assert forking_names(text)


def test_only_known_files_start_processes() -> None:
    files = {str(path.relative_to(SUNDOG)): path for path in sources(SUNDOG)}
    calls_by_file = {
        name: forking_names(path.read_text(encoding="utf-8"))
        for name, path in files.items()
        if name not in MAY_FORK and not name.startswith(NO_THREADED_DAEMON)
    }
    assert {name: calls for name, calls in calls_by_file.items() if calls} == {}


def test_failfast_has_no_threads() -> None:
    for path in sources(SUNDOG / "failfast"):
        assert not re.search(r"(import|from) (threading|_thread|concurrent|asyncio)", path.read_text(encoding="utf-8"))


@pytest.mark.parametrize("part", ["witness", "console"])
def test_daemons_without_a_spawner_run_no_commands(part: str) -> None:
    """The console makes its certificate with ipadm and openssl, which main.py does before the first thread.

    Its only later command looks up authorisations, and goes through a spawner.
    """
    for path in sources(SUNDOG / part):
        text = path.read_text(encoding="utf-8")
        if path in (SUNDOG / "console/tls.py", SUNDOG / "console/login/host_accounts.py"):
            continue
        assert path.name == "main.py" or not re.search(r"listening_addresses|self_signed", text), path
        assert not re.search(r"sundog\.(solaris|system)(\.| import .*)(run|process|host|run_as_user)\b", text), path


@pytest.mark.parametrize(
    "main", ["daemon/main.py", "monitord/loop.py", "alertd/main.py", "replicad/main.py", "console/main.py"]
)
def test_daemons_with_threads_and_commands_have_a_spawner(main: str) -> None:
    assert "spawner.enable(" in (SUNDOG / main).read_text(encoding="utf-8")
