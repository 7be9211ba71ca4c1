"""Runs `sundog builder` as a process."""

import json
import signal
import subprocess
import sys
from contextlib import contextmanager


@contextmanager
def running_builder(*arguments):
    """Yield the builder's address. Ctrl-C must then end it without an error."""
    command = [sys.executable, "-m", "sundog.cli.main", "builder", "--json", *map(str, arguments)]
    with subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        # A test run in the background ignores SIGINT, and its children would inherit that.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as process:
        try:
            printed = ""
            while not printed.rstrip().endswith("}") and (line := process.stdout.readline()):
                printed += line
            yield json.loads(printed)["url"]
            process.send_signal(signal.SIGINT)
            assert (process.wait(60), process.stderr.read()) == (0, "")
        finally:
            process.kill()
