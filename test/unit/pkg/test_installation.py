"""The programs start from a checkout, and with only the bundled libraries. test_demo.py tests the wheel."""

import os
import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

TOP = Path(__file__).parents[3]
CLUSTER = TOP / "lib/sunlab/demo/files/cluster.yaml"
#: Imports the libraries that are loaded on first use, then requests the console's first page.
SERVE = """
import sys
sys.path[:0] = sys.argv[1:]
import kazoo.client, pexpect, pg8000.native, pymysql, pysnmp.hlapi.v3arch.asyncio, smb.SMBConnection
import serial, sundog.dns_messages, sundog.monitor.parts.certificate_expiry
from unit.console.console_server import serve
with serve({}, ".") as served:
    print(served.stranger().get("/").status)
"""


def run(*argv: object, cwd: Path) -> str:
    """Run a command without PYTHONPATH, and return its output."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    result = subprocess.run(
        [str(word) for word in argv], cwd=cwd, env=environment, capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stderr
    return result.stdout


def test_the_commands_run_from_a_checkout_and_import_nothing_of_the_current_folder(tmp_path: Path) -> None:
    for name in ("socket", "json", "sundog", "sunlab"):
        (tmp_path / f"{name}.py").write_text("raise SystemExit('trapped')")
    checkout = tmp_path / "checkout"
    shutil.copytree(TOP / "bin", checkout / "bin")
    (checkout / "lib").symlink_to(TOP / "lib")
    (checkout / ".venv").symlink_to(sys.prefix)  # the Python under test
    assert "usage: sunlab" in run(checkout / "bin/sunlab", "--help", cwd=tmp_path)
    assert "cluster shop is valid" in run(checkout / "bin/sundog", "check", CLUSTER, cwd=tmp_path)


def test_command_and_console_start_with_only_the_bundled_libraries(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(TOP / "pkg")
    build = runpy.run_path(str(TOP / "pkg/builder.py"), run_name="build")
    layout = build["layout"]
    for wheel in build["wheels"].fetch():
        layout.write(list(layout.from_wheel(wheel)), tmp_path)
    library = tmp_path / layout.LIBRARY
    (library / "sundog").symlink_to(TOP / "lib/sundog")
    python = sys.executable, "-IS"
    assert "cluster shop is valid" in run(
        *python, library / "sundog/launch.py", "-m", "sundog.cli.main", "check", CLUSTER, cwd=tmp_path
    )
    assert run(*python, "-c", SERVE, library, TOP / "test", cwd=tmp_path) == "200\n"
