"""The entries that are used while pkg replaces the files, or by a process that an earlier release has started."""

import ast
import inspect
import os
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


@pytest.mark.parametrize("end", ["pkg finishes", "pkg dies"])
def test_method_waits_while_pkg_replaces_the_files(tmp_path: Path, end: str) -> None:
    write_program(tmp_path / "python", "exit 0")
    script = (TOP / "smf/sundog-resource").read_text()
    script = script.replace("/var/run", str(tmp_path)).replace("/usr/lib/sundog", str(tmp_path))
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as pkg:
        (tmp_path / "sundog.replacing").write_text(f"{pkg.pid}\n")
        method = subprocess.Popen(["/bin/sh", "-c", script])
        with pytest.raises(subprocess.TimeoutExpired):
            method.wait(0.5)
        if end == "pkg dies":
            pkg.kill()
            pkg.wait()
        else:
            os.unlink(tmp_path / "sundog.replacing")
        assert method.wait(30) == 0
