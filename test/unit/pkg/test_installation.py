"""pip installs all of it: from git by way of a wheel, into an empty environment, used outside of any checkout."""
import os
import subprocess
import sys
from pathlib import Path
from typing import Iterator, Tuple

import pytest

pytestmark = pytest.mark.slow

TOP = Path(__file__).parents[3]
#: The launcher, the parts of the package and the library, as the lab installs them in a node.
LAY = """
import sys
from pathlib import Path
from sunlab import image
image.precompile = lambda *given: None
image.install_product(Path(sys.argv[1]))
"""


def run(*argv: object, cwd: Path) -> str:
    """What it prints. The environment names no checkout."""
    plain = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run([str(word) for word in argv], cwd=cwd, env=plain, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tuple[Path, Path]]:
    """A folder elsewhere, and the environment in it."""
    top = tmp_path_factory.mktemp("elsewhere")
    pip = [sys.executable, "-m", "pip", "-q", "--disable-pip-version-check"]
    run(*pip, "wheel", "--no-deps", "-w", top, f"git+file://{TOP}", cwd=top)
    run(sys.executable, "-m", "venv", "--without-pip", top / "env", cwd=top)
    run(*pip, "--python", top / "env/bin/python", "install", next(top.glob("sundog-*.whl")), cwd=top)
    yield top, top / "env"


def test_every_file_of_the_library_the_lab_and_the_demo_is_there(installed: Tuple[Path, Path]) -> None:
    top, env = installed
    site = next(env.glob("lib/python3*/site-packages"))
    run("sh", "-c", f"git -C '{TOP}' archive HEAD lib | tar x", cwd=top)
    committed = [path for path in (top / "lib").rglob("*") if path.is_file()]
    assert len(committed) > 400
    for path in committed:
        there = site / path.relative_to(top / "lib")
        assert there.read_bytes() == path.read_bytes()
        assert there.suffix == ".py" or os.access(there, os.X_OK) == os.access(path, os.X_OK), there


def test_the_lab_finds_all_parts_of_the_package_and_the_commands_run(installed: Tuple[Path, Path]) -> None:
    top, env = installed
    run(env / "bin/python", "-c", LAY, top / "node", cwd=top)
    for name in ("usr/sbin/sundog", "usr/lib/svc/method/sundogd", "usr/lib/svc/manifest/system/sundog/coordinator.xml",
                 "usr/lib/sundog/lib/sundog/cli/main.py"):
        assert (top / "node" / name).is_file()
    assert "usage: sunlab demo" in run(env / "bin/sunlab", "demo", "--help", cwd=top)
    file = next(env.glob("lib/python3*/site-packages/sunlab/demo/files/cluster.yaml"))
    assert "cluster shop is good" in run(env / "bin/sundog", "check", file, cwd=top)


def test_the_commands_run_from_a_checkout_and_import_nothing_of_the_current_folder(tmp_path: Path) -> None:
    for name in ("socket", "json", "sundog", "sunlab"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit('trapped')")
    assert "usage: sunlab" in run(TOP / "bin/sunlab", "--help", cwd=tmp_path)
    assert "cluster shop is good" in run(TOP / "bin/sundog", "check", TOP / "lib/sunlab/demo/files/cluster.yaml",
                                         cwd=tmp_path)
