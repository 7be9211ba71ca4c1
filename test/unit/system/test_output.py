"""A command's output is printed in any locale, and write errors are reported, except for a closed pipe."""

import json
import os
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

pytestmark = pytest.mark.slow

LIB = str(Path(__file__).parents[3] / "lib")
SUNDOG = [sys.executable, "-m", "sundog.cli.main"]
WITNESS = [sys.executable, "-m", "sundog.daemon.start", "--witness", "--check", "--config"]


def run(command: Sequence[str], **more: Any) -> "subprocess.CompletedProcess[bytes]":
    return subprocess.run(
        command,
        stderr=subprocess.PIPE,
        timeout=60,
        check=False,
        env={"PYTHONPATH": LIB, "PYTHONIOENCODING": "iso8859-1"},
        **more,
    )


@pytest.fixture
def file(tmp_path: Path) -> str:
    (tmp_path / "c.yaml").write_text("cluster: shop\nnodes: {'n…': {}}\n", encoding="utf-8")
    return str(tmp_path / "c.yaml")


@pytest.mark.parametrize(("command", "status"), [([*SUNDOG, "check"], 2), (WITNESS, 96)], ids=["sundog", "witness"])
def test_character_missing_from_the_locale_is_escaped(file: str, command: Sequence[str], status: int) -> None:
    done = run([*command, file], stdout=subprocess.PIPE)
    assert (done.returncode, done.stderr) == (status, b"")
    assert b"\\u2026" in done.stdout
    answer = run([*command, file, "--json"], stdout=subprocess.PIPE)
    assert (answer.returncode, answer.stderr) == (status, b"")
    assert "…" in str(json.loads(answer.stdout)["problems"])


@pytest.mark.parametrize(
    "command",
    [[*SUNDOG, "check", "{file}"], [*SUNDOG, "status", "--json"], [*SUNDOG, "--help"], [*WITNESS, "{file}"]],
    ids=["check", "status", "help", "witness"],
)
def test_write_error_is_reported_except_for_a_closed_pipe(file: str, command: Sequence[str]) -> None:
    words = [word.format(file=file) for word in command]
    name = b"sundogd" if "--witness" in words else b"sundog"
    with open("/dev/full", "wb") as full:
        done = run(words, stdout=full)
    assert (done.returncode, done.stderr) == (1, name + b": standard output: No space left on device\n")
    reading, writing = os.pipe()
    os.close(reading)
    with os.fdopen(writing, "wb") as pipe:
        done = run(words, stdout=pipe)
    assert (done.returncode, done.stderr) == (1, b"")


@pytest.mark.parametrize(("command", "status"), [([*SUNDOG, "check"], 2), (WITNESS, 96)], ids=["sundog", "witness"])
def test_closed_standard_output_is_harmless(file: str, command: Sequence[str], status: int) -> None:
    done = run(["/bin/sh", "-c", 'exec "$@" >&-', "sh", *command, file])
    assert (done.returncode, done.stderr) == (status, b"")
