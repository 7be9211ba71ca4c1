"""Programs that import the lab's classes by their released names get the very same classes."""

import subprocess
import sys
from pathlib import Path

import pytest

LIBRARY = Path(__file__).parents[3] / "lib"


def run_python(statement):
    """Run a statement in a new process, because aliases are disabled in the tests' own."""
    program = f"import sys; sys.path.insert(0, {str(LIBRARY)!r}); from importlib import import_module; {statement}"
    return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("released", "now"),
    [
        ("sunlab.drives", "sunlab.disks.driver_control"),
        ("sunlab.smf.machine", "sunlab.smf.restarter.state_machine"),
        ("sunlab.zones.session", "sunlab.zones.editor.session"),
    ],
)
def test_a_released_module_name_gives_the_module(released, now):
    result = run_python(f"assert import_module({released!r}) is import_module({now!r})")
    assert result.returncode == 0, result.stderr


def test_unknown_module_name_is_not_found():
    error = run_python("import sunlab.machine").stderr.splitlines()[-1]
    assert error.startswith("ModuleNotFoundError") and "sunlab.machine" in error
