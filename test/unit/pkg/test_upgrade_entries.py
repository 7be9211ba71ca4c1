"""The entries that are used while pkg replaces the files, or by a process that an earlier release has started."""

import ast
import inspect
import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import pytest

from sundog import launch

TOP = Path(__file__).parents[3]


def write_program(path: Path, line: str) -> Path:
    path.write_text(f"#!/bin/sh\n{line}\n")
    path.chmod(0o755)
    return path


def read_script(name: str, folder: Path) -> str:
    return re.sub("/usr/lib/sundog|/usr/bin|/var/run|/var/pkg", str(folder), (TOP / name).read_text())


def test_running_followers_find_their_module_and_its_arguments() -> None:
    follower = import_module("sundog.resource.parts.application._follower")
    inspect.signature(follower.main).bind("123", "postgresql", "data=/db", "port=5432")


@pytest.mark.parametrize("knows_a_python", [True, False])
def test_launcher_leaves_an_unsupported_python(tmp_path: Path, knows_a_python: bool) -> None:
    source = Path(launch.__file__).read_text(encoding="utf-8")
    ast.parse(source, feature_version=(3, 9))
    best = write_program(tmp_path / "best", 'echo "$@"')
    entry = write_program(tmp_path / "python", f"echo {best}" if knows_a_python else "exit 1")
    launcher = tmp_path / "launch.py"
    launcher.write_text(source.replace("(3, 13)", "(4, 0)").replace(launch.PACKAGED_PYTHON, str(entry)))
    done = subprocess.run([sys.executable, "-I", "-S", launcher, "-m", "module", "a b"], capture_output=True, text=True)
    assert (done.returncode, done.stdout) == ((0, f"-IS {launcher} -m module a b\n") if knows_a_python else (1, ""))


@pytest.mark.parametrize("end", ["pkg finishes", "pkg dies", "pkg fails, and its ID is reused", "another pkg runs"])
def test_method_waits_while_pkg_replaces_the_files(tmp_path: Path, end: str) -> None:
    write_program(tmp_path / "python", "exit 0")
    script = read_script("smf/sundog-resource", tmp_path)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as pkg:
        (tmp_path / "sundog.replacing").write_text(f"{pkg.pid}\n")
        (tmp_path / "lock").write_text(f"{pkg.pid}\npkg\n")
        method = subprocess.Popen(["/bin/sh", "-c", script])
        with pytest.raises(subprocess.TimeoutExpired):
            method.wait(0.5)
        if end == "pkg dies":
            pkg.kill()
            pkg.wait()
        elif end == "pkg finishes":
            os.unlink(tmp_path / "sundog.replacing")
        else:
            (tmp_path / "lock").write_text(f"{os.getpid()}\npkg\n" if end == "another pkg runs" else "")
        assert method.wait(10) == 0


def run_upgrade_method(folder: Path, method: str, python: str) -> int:
    """Run a method of sundog/upgrade after the release has changed. `python` stands in for Sundog's modules."""
    for name, text in {"bytecode": "cpython-313", "release": "newer", "sundog.release": "older"}.items():
        (folder / name).write_text(text)
    write_program(folder / "python3.13", ":")
    write_program(folder / "python", f'[ "$1" != --best ] || exec echo {folder}/python3.13\n{python}')
    script = read_script("pkg/bin/sundog-upgrade", folder)
    return subprocess.run(["/bin/sh", "-c", script, "sundog-upgrade", method], check=False).returncode


@pytest.mark.parametrize(
    ("enabled", "override", "is_upgrade"), [("true", "false", True), ("false", "false", True), ("false", "", False)]
)
def test_temporary_disable_is_an_upgrade_also_if_the_service_was_enabled_temporarily(
    tmp_path: Path, enabled: str, override: str, is_upgrade: bool
) -> None:
    write_program(tmp_path / "svcprop", f'case "$*" in *general_ovr*) echo {override} ;; *) echo {enabled} ;; esac')
    run_upgrade_method(tmp_path, "stop", "exit 0")
    assert [(tmp_path / name).exists() for name in ("sundog.suspended", "sundog.release")] == [is_upgrade] * 2


def test_service_fails_and_can_be_repeated_if_the_daemons_were_not_restarted(tmp_path: Path) -> None:
    assert run_upgrade_method(tmp_path, "start", "exit 1") == 1
    assert (tmp_path / "sundog.release").read_text() == "older"
