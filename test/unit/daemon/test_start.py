"""What `sundogd` does with what it is called with, before it is anything."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

LIB = str(Path(__file__).parents[3] / "lib")


def sundogd(*arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(
        [sys.executable, "-m", "sundog.daemon.start", *arguments],
        capture_output=True,
        text=True,
        env={"PYTHONPATH": LIB},
        timeout=60,
        check=False,
    )


@pytest.mark.parametrize("word", ["-h", "--help"])
def test_help_has_examples_and_the_exit_statuses(word: str) -> None:
    said = sundogd(word)
    assert (said.returncode, said.stderr) == (0, "")
    assert all(text in said.stdout for text in ("usage: sundogd", "examples:", "exit status:", "  96  ", "--witness"))


def test_help_of_a_witness_is_its_own() -> None:
    assert "usage: sundogd --witness" in sundogd("--witness", "--help").stdout


def test_other_arguments_are_refused_with_where_to_read() -> None:
    said = sundogd("/etc/sundog/other.yaml")
    assert (said.returncode, said.stdout) == (2, "") and "sundogd --help" in said.stderr


HANGS = """
import threading
from concurrent.futures import ThreadPoolExecutor
from sundog.daemon import main

class Run:
    def __init__(self, *parts):
        self.journal = self

    def follow(self, take):
        pass

    async def live(self):
        ThreadPoolExecutor(1).submit(threading.Event().wait)
        return 1

main.Run, main.be_urgent = Run, str
main.main()
"""


def test_a_command_that_hangs_in_a_thread_does_not_keep_the_daemon_from_ending() -> None:
    """SMF starts the next one when this one is gone, and failfast resets the host at the end of the lease."""
    done = subprocess.run([sys.executable, "-c", HANGS], env={"PYTHONPATH": LIB}, timeout=60, check=False)
    assert done.returncode == 1


RESTARTS = """
import sys
from sundog.daemon import start
start.STARTED_BEFORE = sys.executable
start.be_urgent = lambda: print("asyncio" in sys.modules)
start.main(["refused"])
"""


def test_a_coordinator_that_restarts_is_urgent_before_it_imports_the_rest() -> None:
    said = subprocess.run([sys.executable, "-c", RESTARTS], capture_output=True, text=True, timeout=60, check=True)
    assert said.stdout == "False\n"
