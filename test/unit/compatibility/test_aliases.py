"""The tables of aliases: each entry gives its successor, and a program that uses present names never reads them."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).parents[3]


def run_python(program, *args):
    """Run in another process, since this one has aliases switched off (test/conftest.py)."""
    done = subprocess.run([sys.executable, "-c", program, *args], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.slow
@pytest.mark.parametrize("package", ["sundog", "sunlab"])
def test_every_entry_gives_the_same_object_as_its_successor(package):
    program = """
import importlib, sys
table = importlib.import_module(sys.argv[1] + ".aliases").read_table()
for old, new in table.items():
    path, _, name = old.partition(":")
    module = importlib.import_module(path)
    if name:
        new_path, _, new_name = new.rpartition(":")
        assert name not in vars(module), f"{old} is in use again"
        assert getattr(module, name) is vars(importlib.import_module(new_path or path))[new_name], old
    else:
        assert module is importlib.import_module(new) and module.__name__ == new, old
print(len(table))
"""
    assert int(run_python(program, package)) >= 54


def test_all_forms_of_import_accept_old_paths():
    program = """
import sundog.daemon.answers.child_main
import sundog.core.group.ills as by_path
from sundog.core.group import ills
from sundog.core.group.ills import Ills
assert ills is by_path is sundog.core.group.ills and Ills is ills.Ills
assert callable(sundog.daemon.answers.child_main.main)
"""
    run_python(program)


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("import sundog.nosuch", "ModuleNotFoundError"),
        ("import sundog.daemon.answers.nosuch", "ModuleNotFoundError"),
        ("from sundog.core import nosuch", "ImportError"),
        ("from sundog.core.group.ills import nosuch", "ImportError"),
        ("import sundog.text; sundog.text.nosuch", "AttributeError"),
    ],
)
def test_unknown_names_raise_the_usual_error(statement, error):
    program = "import sys\ntry:\n    exec(sys.argv[1])\nexcept Exception as error:\n    print(type(error).__name__)"
    assert run_python(program, statement) == f"{error}\n"


@pytest.mark.parametrize("launcher", [[], ["-I", TOP / "lib/sundog/launch.py"]], ids=["python", "launch"])
def test_a_running_coordinator_of_the_last_release_can_start_its_child_processes(launcher, tmp_path):
    shutil.copy(TOP / "test/data/chronicles/moved.jsonl", tmp_path / "chronicle")
    done = subprocess.run(
        [sys.executable, *launcher, "-m", "sundog.daemon.answers.child_main", "sundog.incident.experience:of_folder"],
        input=f'{{"folder": "{tmp_path}", "groups": ["web"]}}',
        capture_output=True,
        text=True,
        check=True,
    )
    assert '"web"' in done.stdout


@pytest.mark.slow
def test_present_names_do_not_read_the_table():
    program = """
import sys
import sundog.daemon.main, sundog.method, sundog.monitord.main, sundog.alertd.main
from sundog import aliases
from sundog.cli.main import run
assert run(["check", sys.argv[1]]) == 0 and run(["--help"]) == 0
from sundog.monitor import _list_unsupported
assert not _list_unsupported("tcp", None, "", "linux")
assert not aliases._entries
"""
    run_python(program, str(TOP / "lib/sunlab/demo/files/cluster.yaml"))


def test_the_product_does_not_name_an_old_path():
    old_paths = set()
    for table in TOP.glob("lib/*/aliases.txt"):
        old_paths.update(re.findall(r"(?m)^([\w.]+) ->", table.read_text(encoding="utf-8")))
    scripts = [path for pattern in ("bin/*", "pkg/bin/*", "smf/*") for path in TOP.glob(pattern)]
    found = [
        f"{path.relative_to(TOP)}: {name}"
        for path in (*TOP.glob("lib/**/*.py"), *scripts)
        for name in re.findall(r"\bsun(?:dog|lab)(?:\.\w+)+", path.read_text(encoding="utf-8"))
        if name in old_paths
    ]
    assert old_paths and found == []


def test_star_import_binds_old_and_present_names():
    run_python("from sundog.link.holder import *\nassert Passive is QuorumDeviceClient and '_import' not in dir()")


def test_module_that_is_registered_while_its_successor_loads_has_the_names_of_the_successor():
    """The `import` statement of a second thread takes this module from `sys.modules`, and keeps it."""
    program = """
import sys
import sundog

seen = []

class Observer:
    def find_spec(self, name, path, target=None):
        if name == "sundog.quorum.device":
            seen.append(sys.modules["sundog.link.holder"])

sys.meta_path.insert(1, Observer())
import sundog.link.holder as module
assert seen[0].Passive is seen[0].QuorumDeviceClient is module.QuorumDeviceClient
"""
    run_python(program)
