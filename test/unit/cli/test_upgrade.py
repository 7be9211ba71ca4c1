"""How `sundog upgrade` handles an old format, the exit statuses of pkg(1) and ssh(1), and the loss of its own files."""

import os
import pty
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import click
import pytest

import sundog as package
from sundog.core.ledger import formats
from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)


@pytest.fixture(autouse=True)
def one_node(coordinator):  # noqa: F811
    coordinator.status.update(nodes={"n2": {"state": "up", "version": "1", "run": 1}}, timeouts={"timeout_s": 0.1})
    coordinator.quorum["format"] = formats.OLDEST


@pytest.mark.parametrize(
    ("status", "code", "said"),
    [(4, 0, "pkg install -I -g FILE"), (5, 1, "new boot environment"), (7, 1, "another pkg"), (255, 1, "pfexec")],
)
def test_remedy_is_printed_when_nothing_was_installed(sundog, status, code, said):  # noqa: F811
    ended, out, err = sundog("upgrade", "--stretch", "1", "--run", f"exit {status}")
    assert ended == code and said in out + err


def test_cluster_on_an_earlier_format_is_refused_before_any_installation(coordinator, sundog, tmp_path):  # noqa: F811
    coordinator.quorum["format"] = formats.OLDEST - 1
    ended, _, err = sundog("upgrade", "--run", f"touch {tmp_path}/installed")
    assert (ended, "FORMAT-WAITS" in err, (tmp_path / "installed").exists()) == (1, True, False)


def test_node_is_not_done_while_its_upgrade_suspends_a_group(coordinator, sundog):  # noqa: F811
    scope = {"node": "", "group": "web", "name": ""}
    coordinator.status["maintenance"] = [{"reason": "upgrade-of-n2", "scope": scope}]
    ended, _, err = sundog("upgrade", "--stretch", "1", "--run", "true", "--timeout", "1s")
    assert (ended, "web: still suspended" in err) == (4, True)


@pytest.mark.slow
@pytest.mark.parametrize("locale", ["C.UTF-8", "ja_JP.UTF-8"])
@pytest.mark.parametrize(("last_step", "status"), [("true", 0), ("false", 1), ("rm control", 4)])
def test_command_needs_none_of_its_files_once_it_has_begun(coordinator, tmp_path, locale, last_step, status):  # noqa: F811
    """The progress line of a narrow terminal is shortened, which needs a further module."""
    for module in (package, click):
        shutil.copytree(Path(module.__file__).parent, tmp_path / "lib" / module.__name__, copy_function=os.symlink)

    def join_after_the_installation():
        with open(tmp_path / "installed") as installation:
            installation.read()
        coordinator.status["nodes"]["n2"]["run"] = 2

    os.mkfifo(tmp_path / "installed")
    threading.Thread(target=join_after_the_installation, daemon=True).start()
    install = f"rm -r lib; sleep 1; : > installed; {last_step}"
    words = ["--control", "control", "upgrade", "--stretch", "1", "--timeout", "1s", "--run", install]
    environment = {**os.environ, "LC_ALL": locale, "PYTHONUTF8": "1", "COLUMNS": "20"}
    primary, terminal = pty.openpty()
    with open(primary, "rb", buffering=0) as screen, open(terminal, "wb") as output:
        argv = [sys.executable, "-B", tmp_path / "lib/sundog/launch.py", "-m", "sundog.cli.main", *words]
        done = subprocess.run(argv, cwd=tmp_path, env=environment, stdout=output, stderr=output, timeout=60)
        shown = screen.read(65536).decode(errors="replace")
    assert (done.returncode, "Traceback" in shown) == (status, False), shown
    assert ("アップグレード" in shown) == locale.startswith("ja")
