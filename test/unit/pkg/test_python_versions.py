"""The files that cannot read the list of supported Pythons in pkg/interpreter.py agree with it."""

import re
import runpy
from pathlib import Path

import pytest

TOP = Path(__file__).parents[3]
VERSIONS = runpy.run_path(str(TOP / "pkg/interpreter.py"))["PYTHON_VERSIONS"]


def read(name: str) -> str:
    return (TOP / name).read_text(encoding="utf-8")


def test_the_launcher_tries_each_version_and_the_newest_first() -> None:
    (minors,) = re.findall(r"for minor in ([\d ]+);", read("pkg/python"))
    assert [f"3.{minor}" for minor in minors.split()] == list(reversed(VERSIONS))


@pytest.mark.parametrize(
    "name",
    [
        "pkg/python",
        "CONTRIBUTING.md",
        "docs/guide/install.md",
        "docs/guide/install.ja.md",
        "docs/install-linux.md",
        "docs/developer/libraries.md",
    ],
)
def test_text_names_the_range(name: str) -> None:
    ranges = re.findall(r"(?:Python|version from) (3\.\d+) (?:to|から) (3\.\d+)", read(name))
    assert set(ranges) == {(VERSIONS[0], VERSIONS[-1])}


def test_ci_tests_the_oldest_and_the_newest() -> None:
    assert read(".python-version").strip() == VERSIONS[-1]
    assert f"--python {VERSIONS[0]} " in read(".ci/run")
