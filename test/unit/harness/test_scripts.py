"""The scripts of a fresh checkout install nothing for a request for help, a wrong option or an unsupported system."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from sunlab.cli import list_package_sets
from sunlab.spec import read

TOP = Path(__file__).parents[3]
SCRIPTS = [
    *(f"bin/{name}" for name in ("bootstrap", "demo", "sundog", "sundogd", "sundog-failfast", "sunlab")),
    *("pkg/generate", "test/run", "test/openzfs/build", "test/openzfs/run", "test/virtual/run", "test/bench/run"),
]


@pytest.fixture
def run(tmp_path):
    """Return a function that runs a command in a checkout without a venv, and checks that it installs nothing."""
    checkout = tmp_path / "checkout"
    for name in (*SCRIPTS, "bin/common.sh", "pkg/interpreter.py"):
        (checkout / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TOP / name, checkout / name)
    for name in ("lib", "docs"):
        (checkout / name).symlink_to(TOP / name)
    before = set(checkout.iterdir())

    def run_command(line, system="Linux"):
        fakes = {
            "uname": f"echo {system}",
            "dpkg-query": "exit 1",
            "apt-get": f"touch '{checkout}/apt-was-called'; exit 1",
            "python3": f'exec "{sys.executable}" -S "$@"',
        }
        for name, script in fakes.items():
            (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
            (tmp_path / name).chmod(0o755)
        environment = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        result = subprocess.run(line.split(), cwd=checkout, env=environment, capture_output=True, text=True)
        assert set(checkout.iterdir()) == before
        return result

    return run_command


@pytest.mark.parametrize("command", [*SCRIPTS, "bin/sunlab up", "lib/sunlab/packages test"])
def test_help_installs_nothing(run, command):
    result = run(f"{command} --help")
    assert result.returncode == 0, result.stderr
    assert "usage: " in result.stdout.lower()


def test_sundog_has_help_for_its_commands_without_a_venv(run):
    assert "\n  sundog group\n" in run("bin/sundog --help").stdout
    assert run("bin/sundog group move web --help").stdout.startswith("Usage: sundog group move ")


@pytest.mark.parametrize(
    "command", ["bin/demo --wrong", "bin/bootstrap wrong", "bin/bootstrap lab wrong", "lib/sunlab/packages lab,wrong"]
)
def test_a_wrong_argument_installs_nothing(run, command):
    result = run(command)
    assert (result.returncode, "wrong" in result.stderr) == (2, True)


@pytest.mark.parametrize(
    "arguments, problem",
    [
        ("--python", "needs an interpreter"),
        ("--python=", "needs an interpreter"),
        ("--python --quick", "needs an interpreter"),
        ("--quick --python=absent/python", "'absent/python' is no program"),
        ("--python ./lib", "'./lib' is no program"),
        ("--python /bin/true", "'/bin/true' is not Python 3.13"),
        ("--python 3.12", "'3.12' is not Python 3.13"),
        ("--full --python python3", "--full runs on the Python of .venv"),
        ("--python python3 --openzfs", "--openzfs runs on the Python of .venv"),
    ],
)
def test_a_wrong_use_of_another_python_installs_nothing(run, arguments, problem):
    result = run(f"test/run {arguments}")
    assert result.returncode == 2 and problem in result.stderr


@pytest.mark.parametrize("command", ["bin/demo", "bin/bootstrap test", "test/run"])
def test_another_system_is_named_in_the_refusal(run, command):
    result = run(command, system="Darwin")
    assert result.returncode != 0
    assert "this is Darwin" in result.stderr


@pytest.mark.parametrize("directory", [".venv", ".cache", "build/test"])
def test_a_directory_that_root_has_left_is_named_with_the_remedy(tmp_path, directory):
    (tmp_path / "test").mkdir()
    script = shutil.copy(TOP / "test/run", tmp_path / "test")
    (tmp_path / directory).mkdir(0o555, parents=True)
    unprivileged = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []
    result = subprocess.run([*unprivileged, script], capture_output=True, text=True)
    assert result.returncode == 2 and directory in result.stderr and "chown" in result.stderr


def test_the_directories_for_merge_begin_at_the_callers_directory(tmp_path):
    for name, command in (("bin/bootstrap", "true"), (".venv/bin/python", 'echo "$@"')):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(f"#!/bin/sh\n{command}\n")
        (tmp_path / name).chmod(0o755)
    caller = tmp_path / "test"
    caller.mkdir()
    script = shutil.copy(TOP / "test/run", caller)
    output = subprocess.check_output([script, "--merge", "part-1", "/part-2"], cwd=caller, text=True)
    assert output.endswith(f" --merge {caller.resolve()}/part-1 /part-2\n")


def test_a_lab_gets_only_the_packages_that_its_file_needs(run):
    sets = list_package_sets(read(TOP / "test/lab/scenario-lab.yaml"))
    packages = set(run(f"lib/sunlab/packages --list {','.join(sets)}").stdout.split())
    assert {"zfs-fuse", "ksh93u+m"} <= packages
    assert not packages & {"openipmi", "samba", "tgt", "systemd"}


def test_random_faults_without_a_venv_name_the_remedy(run):
    result = run("test/virtual/run")
    assert result.returncode == 2 and "bin/bootstrap unit" in result.stderr
