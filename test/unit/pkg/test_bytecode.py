"""Byte code of the installed library is never stale, is compiled only if missing, and is removed completely."""

import marshal
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from sundog import bytecode

TOP = Path(__file__).parents[3]
TAG = sys.implementation.cache_tag


@pytest.fixture
def library(tmp_path: Path) -> Path:
    (tmp_path / "sundog").mkdir()
    for name in ("thing.py", "sundog/launch.py"):
        (tmp_path / name).write_text("print('old')\n")
    return tmp_path


def test_a_source_that_changes_with_the_same_size_and_time_is_not_run_from_old_byte_code(library: Path) -> None:
    assert bytecode.compile_library(library) == 2
    source = library / "thing.py"
    before = source.stat()
    source.write_text("print('new')\n")
    os.utime(source, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert subprocess.check_output([sys.executable, "-SB", "-c", "import thing"], cwd=library, text=True) == "new\n"
    assert [bytecode.compile_library(library) for _ in range(2)] == [1, 0]


def test_a_file_for_a_later_python_does_not_stop_the_rest(library: Path) -> None:
    (library / "later.py").write_text("this is ) no Python\n")
    bytecode.compile_library(library)
    assert sorted(path.name for path in library.rglob("*.pyc")) == [f"launch.{TAG}.pyc", f"thing.{TAG}.pyc"]


def test_the_installed_code_is_what_python_compiles_from_the_source(library: Path) -> None:
    source = '"Module."\ndef check(value: int) -> list:\n    "Function."\n    assert value\n'
    (library / "sundog/sample.py").write_text(source)
    bytecode.compile_library(library)
    compiled = (library / f"sundog/__pycache__/sample.{TAG}.pyc").read_bytes()
    assert marshal.loads(compiled[16:]) == compile(source, "sample.py", "exec")


def test_only_byte_code_that_belongs_to_no_package_is_removed(library: Path) -> None:
    bytecode.compile_library(library)
    for name in ("thing.cpython-38.pyc", f"gone.{TAG}.pyc", f"thing.{TAG}.pyc.1234"):
        (library / "__pycache__" / name).touch()
    bytecode.remove_undelivered(library, [TAG])
    assert sorted(path.name for path in library.rglob("*.pyc*")) == [f"launch.{TAG}.pyc", f"thing.{TAG}.pyc"]
    bytecode.remove_undelivered(library, [])
    assert not list(library.rglob("__pycache__"))


@pytest.mark.parametrize(
    ("installed", "with_cryptography", "compiled", "best", "chosen"),
    [
        ((11, 13, 15), (), (), 15, 15),
        ((11, 13), (11,), (11,), 13, 13),
        ((13, 15), (), (13,), 15, 13),
        ((13, 15), (), (13, 15), 15, 15),
        ((13, 15), (13,), (), 13, 13),
        ((13, 15), (13,), (13, 15), 13, 13),
        ((13, 15), (13,), (15,), 13, 15),
        ((13, 14, 15), (13, 14), (), 14, 14),
        ((13,), (14,), (14,), 13, 13),
    ],
)
def test_the_best_python_with_byte_code_is_chosen(tmp_path: Path, installed, with_cryptography, compiled, best, chosen):
    for name in ("bin", "lib/sundog/lib/sundog/__pycache__"):
        (tmp_path / name).mkdir(parents=True)
    for minor in installed:
        (tmp_path / f"bin/python3.{minor}").write_text(f"#!/bin/sh\necho {minor}\n")
        (tmp_path / f"bin/python3.{minor}").chmod(0o755)
    for minor in with_cryptography:
        (tmp_path / f"lib/python3.{minor}/vendor-packages/cryptography").mkdir(parents=True)
    for minor in compiled:
        (tmp_path / f"lib/sundog/lib/sundog/__pycache__/launch.cpython-3{minor}.pyc").touch()
    command = ["/bin/sh", "-c", (TOP / "pkg/python").read_text().replace("/usr/", f"{tmp_path}/"), "python"]
    assert subprocess.check_output(command, text=True) == f"{chosen}\n"
    assert subprocess.check_output([*command, "--best"], text=True) == f"{tmp_path}/bin/python3.{best}\n"


@pytest.mark.parametrize(
    ("seen", "is_working", "is_kept"),
    [("", True, False), ("older", True, False), ("newer", True, True), ("", False, True)],
    ids=["boot", "upgrade", "the daemons keep running", "the compiler fails"],
)
def test_the_byte_code_of_a_former_python_is_removed(tmp_path: Path, seen: str, is_working: bool, is_kept: bool):
    cache = tmp_path / "lib/sundog/__pycache__"
    cache.mkdir(parents=True)
    fault = "" if is_working else 'case "$*" in *" compile "*) exit 1 ;; esac'
    files = {
        "lib/sundog/launch.py": "",
        "lib/sundog/bytecode.py": Path(bytecode.__file__).read_text(encoding="utf-8"),
        "lib/sundog/__pycache__/launch.cpython-37.pyc": "",
        "lib/sundog/__pycache__/launch.cpython-38.pyc": "",
        "bytecode": "cpython-37",
        "release": "newer",
        "python": f"#!/bin/sh\necho {tmp_path}/python3.{sys.version_info.minor}",
        f"python3.{sys.version_info.minor}": f'#!/bin/sh\n{fault}\nexec {sys.executable} "$@"',
        **({"sundog.release": seen} if seen else {}),
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    script = re.sub("/usr/lib/sundog|/usr/bin|/var/run", str(tmp_path), (TOP / "pkg/bin/sundog-upgrade").read_text())
    subprocess.run(["/bin/sh", "-c", script, "sundog-upgrade", "start"], check=True)
    tags = {path.name.split(".")[1] for path in cache.iterdir()}
    assert tags == {"cpython-37", *[TAG] * is_working, *["cpython-38"] * is_kept}
