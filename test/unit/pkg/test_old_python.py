"""The scripts that start under `python3` cope with an old one. On Solaris 11.4 it is 3.5 or 3.7 until SRU 54."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

TOP = Path(__file__).parents[3]
SCRIPTS = ["pkg/build", "pkg/wheels.py", "pkg/generate", "pkg/translations"]
AS_PYTHON_3_7 = """
import os, runpy, shutil, subprocess, sys
del sys.argv[0]
sys.path.insert(0, os.path.dirname(sys.argv[0]))
sys.version_info = (3, 7, 10)
runpy.run_path(sys.argv[0], run_name="__main__")
"""


@pytest.mark.parametrize("script", SCRIPTS)
def test_script_finds_a_supported_python_or_names_its_package(script: str, tmp_path: Path) -> None:
    def run() -> "subprocess.CompletedProcess[str]":
        argv = [sys.executable, "-c", AS_PYTHON_3_7, tmp_path / script]
        return subprocess.run(argv, env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=False)

    (tmp_path / "pkg").mkdir()
    for name in (script, "pkg/interpreter.py"):
        (tmp_path / name).write_bytes((TOP / name).read_bytes())
    refused = run()
    assert refused.returncode == 1 and "pkg install runtime/python-313" in refused.stderr
    for name, body in (("python3.13", 'echo "3.13 $*"'), ("python3.15", "exit 127")):
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    assert run().stdout == f"3.13 {tmp_path / script}\n"


@pytest.mark.parametrize("script", ["pkg/build", "pkg/wheels.py", "pkg/interpreter.py"])
def test_scripts_for_users_compile_on_the_first_solaris_11_4(script: str) -> None:
    tree = ast.parse((TOP / script).read_text(encoding="utf-8"), feature_version=(3, 7))
    assert not [node.lineno for node in ast.walk(tree) if isinstance(node, (ast.JoinedStr, ast.AnnAssign))]


def test_other_scripts_compile_on_python_3_7() -> None:
    for path in (*(TOP / script for script in SCRIPTS), *TOP.glob("examples/**/*.py")):
        ast.parse(path.read_text(encoding="utf-8"), str(path), feature_version=(3, 7))
