"""The arguments of `sundogd`, and the start and exit of its process."""

import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from sundog.daemon import main

pytestmark = pytest.mark.slow

LIB = str(Path(__file__).parents[3] / "lib")
HANGING_STATUS = 7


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
    result = sundogd(word)
    assert (result.returncode, result.stderr) == (0, "")
    assert all(text in result.stdout for text in ("usage: sundogd", "examples:", "exit status:", "  96  ", "--witness"))


def test_witness_has_its_own_help() -> None:
    assert "usage: sundogd --witness" in sundogd("--witness", "--help").stdout


def test_other_arguments_are_refused_with_a_pointer_to_the_help() -> None:
    result = sundogd("/etc/sundog/other.yaml")
    assert (result.returncode, result.stdout) == (2, "") and "sundogd --help" in result.stderr


def run_with_hanging_thread() -> None:
    """Run the daemon's `main`, in a process of its own, with a coordinator that leaves a thread hanging."""

    async def serve(keeps_reserve: bool) -> int:
        ThreadPoolExecutor(1).submit(threading.Event().wait)
        return HANGING_STATUS

    main.DaemonRun = lambda *parts: MagicMock(serve=serve)
    main.enter_realtime_class = main.require_global_zone = str
    main.main()


def test_hanging_thread_does_not_keep_the_daemon_from_ending() -> None:
    """SMF starts the next daemon only when this one is gone, and failfast resets the host when the lease expires."""
    done = subprocess.run([sys.executable, __file__], env={"PYTHONPATH": LIB}, timeout=60, check=False)
    assert done.returncode == HANGING_STATUS


RESTARTS = """
import sys
from sundog.daemon import start
start.STARTED_BEFORE = sys.executable
start.enter_realtime_class = lambda: print("asyncio" in sys.modules)
start.main(["refused"])
"""


def test_restarting_coordinator_enters_the_real_time_class_before_its_imports() -> None:
    result = subprocess.run([sys.executable, "-c", RESTARTS], capture_output=True, text=True, timeout=60, check=True)
    assert result.stdout == "False\n"


if __name__ == "__main__":
    run_with_hanging_thread()
