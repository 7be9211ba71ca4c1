"""pip installs the project from git, through a wheel, into an empty environment. The demo runs there."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

# Whichever test comes first builds the wheel.
pytestmark = pytest.mark.timeout(360)

TOP = Path(__file__).parents[3]


def run(*argv: object, cwd: Path) -> str:
    """Run a command without PYTHONPATH, so that it cannot use the checkout. Return its output."""
    plain = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run(
        [str(word) for word in argv], cwd=cwd, env=plain, capture_output=True, text=True, timeout=220, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, Path]]:
    """Yield a directory outside the checkout, and the virtual environment in it."""
    top = tmp_path_factory.mktemp("elsewhere")
    pip = [sys.executable, "-m", "pip", "-q", "--disable-pip-version-check"]
    run(sys.executable, "-m", "venv", "--without-pip", top / "env", cwd=top)
    run(*pip, "--python", top / "env/bin/python", "install", "--no-compile", f"git+file://{TOP}", cwd=top)
    yield top, top / "env"


def test_every_file_of_the_library_the_lab_and_the_demo_is_installed(installed: tuple[Path, Path]) -> None:
    top, env = installed
    site = next(env.glob("lib/python3*/site-packages"))
    run("sh", "-c", f"git -C '{TOP}' archive HEAD lib | tar x", cwd=top)
    committed = [path for path in (top / "lib").rglob("*") if path.is_file()]
    assert len(committed) > 400
    for path in committed:
        there = site / path.relative_to(top / "lib")
        assert there.read_bytes() == path.read_bytes()
        assert there.suffix == ".py" or os.access(there, os.X_OK) == os.access(path, os.X_OK), there


def test_the_installed_command_checks_a_configuration(installed: tuple[Path, Path]) -> None:
    top, env = installed
    file = next(env.glob("lib/python3*/site-packages/sunlab/demo/files/cluster.yaml"))
    assert "cluster shop is valid" in run(env / "bin/sundog", "check", file, cwd=top)


def test_the_installed_console_has_the_manual(installed: tuple[Path, Path]) -> None:
    top, env = installed
    code = "from sundog.console.manual import Manual; print(Manual().read('reference/fencing.html'))"
    assert 'id="device-types"' in run(env / "bin/python", "-c", code, cwd=top)


@pytest.mark.lab
def test_the_demo_fails_over_without_losing_a_write_or_running_anything_twice(installed: tuple[Path, Path]) -> None:
    top, env = installed
    run(env / "bin/sunlab", "demo", "--json", top / "out.json", cwd=top)
    facts = json.loads((top / "out.json").read_text())
    assert (facts["double_active"], facts["lost_writes"], facts["rejoined"]) == (0, 0, True)
    assert facts["acknowledged_writes"] > 100
