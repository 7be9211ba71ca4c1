"""The files of this tree and of earlier releases. A shallow clone or a source archive has only the former."""

import runpy
import shutil
import subprocess
from pathlib import Path

import pytest

TOP = Path(__file__).parents[1]
list_files = runpy.run_path(str(TOP / "pkg/source_files.py"))["list_files"]
_GIT = ["git", "-c", f"safe.directory={TOP}", "-C", TOP]


def copy_files(directory: Path, *parts: str) -> None:
    """Copy these files and directories of the working tree, or the whole tree."""
    for name in list_files(TOP):
        if not parts or any(name.is_relative_to(part) for part in parts):
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(TOP / name, directory / name)


def resolve_commit(name: str) -> str:
    """Return the full hash of a commit, or "" if this tree lacks it."""
    if not shutil.which("git"):
        return ""
    command = [*_GIT, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}"]
    return subprocess.run(command, capture_output=True, text=True).stdout.strip()


def extract_release(directory: Path, commit: str, *parts: str) -> Path:
    """Extract parts of an earlier commit into `directory`. Skip the test if this tree lacks the commit."""
    if not resolve_commit(commit):
        pytest.skip(f"this tree lacks the release {commit[:7]}; use a full git clone, or run 'git fetch --unshallow'")
    directory.mkdir(exist_ok=True)
    archive = subprocess.check_output([*_GIT, "archive", commit, *parts])
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    return directory
