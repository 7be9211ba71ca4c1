"""Every recorded module path of a release can be imported, and has its public top-level functions and classes.

The lists in test/data/releases describe released commits, so they never change. After a rename, keep the old name
as an alias. modules-missing-names.txt has the names that were removed before this test existed.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from unit.compatibility.releases import COMMITS

HERE = Path(__file__).parent
TOP = HERE.parents[2]
RELEASES = TOP / "test/data/releases"
MODULE_COUNTS = {1: 209, 2: 849, 3: 1471, 4: 1672, 5: 1823, 6: 1819, 7: 1780}


def read_table(name):
    """Return the lines `KEY: VALUE` of a data file as a mapping."""
    lines = (RELEASES / name).read_text(encoding="utf-8").splitlines()
    rows = (line.partition(":") for line in lines if line and not line.startswith("#"))
    return {key: value.strip() for key, _, value in rows}


def read_modules(name):
    return {path: names.split() for path, names in read_table(name).items()}


def qualified_names(modules):
    return {f"{path}.{name}" for path, names in modules.items() for name in names}


def find_missing(modules, library):
    """Import in another process: some modules change the interpreter, and other tests' imports could hide a gap."""
    done = subprocess.run(
        [sys.executable, HERE / "find_names.py"],
        input=json.dumps(modules),
        text=True,
        env={**os.environ, "PYTHONPATH": str(library)},
        stdout=subprocess.PIPE,
        check=True,
    )
    return json.loads(done.stdout)


@pytest.mark.slow
@pytest.mark.parametrize("release", COMMITS)
def test_released_modules_and_their_names_can_be_imported(release):
    modules = read_modules(f"modules-format-{release}.txt")
    assert len(modules) == MODULE_COUNTS.get(release), "a recorded list never changes; add a new one to MODULE_COUNTS"
    known_missing = qualified_names(modules) & set(read_table("modules-missing-names.txt"))
    found = find_missing(modules, TOP / "lib")
    assert found["import_errors"] == {}
    assert sorted(set(found["missing_names"]) - known_missing) == [], "keep these released names as aliases"
    assert sorted(known_missing - set(found["missing_names"])) == [], "remove these from modules-missing-names.txt"


def test_every_known_missing_name_was_released_and_has_a_reason():
    released = qualified_names(read_modules("modules-format-1.txt"))
    released |= qualified_names(read_modules("modules-format-2.txt"))
    reasons = read_table("modules-missing-names.txt")
    assert [name for name, reason in reasons.items() if name not in released or not reason] == []


def test_lost_modules_and_lost_names_are_detected(tmp_path):
    (tmp_path / "renamed.py").write_text("def kept(): pass\nconstant = 1\n")
    (tmp_path / "exits.py").write_text("raise SystemExit(0)\n")
    (tmp_path / "broken.py").write_text("import moved_away\n")
    (tmp_path / "optional.py").write_text("raise ModuleNotFoundError(name='pg8000')\n")
    modules = {"renamed": ["kept", "constant", "lost"], "exits": [], "broken": [], "moved_away": [], "optional": ["f"]}
    found = find_missing(modules, tmp_path)
    assert sorted(found["import_errors"]) == ["broken", "exits", "moved_away"]
    assert found["missing_names"] == ["renamed.constant", "renamed.lost"]
