"""A node's baseboard management controller, which offers IPMI (OpenIPMI's ipmi_sim) and Redfish on a lab network.

The controller runs on standby power. It answers while its node is off, and stops only on `sunlab kill --plug`.
"""

import os
import signal
import subprocess
import sys
from pathlib import Path

from sunlab import cgroups, linux, network
from sunlab.paths import LabPaths

#: The directory that contains the package, for the PYTHONPATH of a new interpreter.
_LIB = Path(__file__).resolve().parent.parent.parent


def start(places: LabPaths, node: str) -> None:
    """Start the node's controller, and return when it answers. Raise RuntimeError if it cannot be started."""
    directory = places.node(node)
    with open(directory / "bmc.log", "ab") as log:
        board = subprocess.Popen(
            [sys.executable, "-m", "sunlab.bmc.board", places.lab, node],
            cwd="/",
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=log,
            start_new_session=True,
            env={**os.environ, "PYTHONPATH": str(_LIB)},
        )
    assert board.stdout is not None
    with board.stdout as pipe:
        if pipe.readline() != b"ready\n":
            raise RuntimeError(f"the controller of node {node} did not start: see {directory}/bmc.log")


def pid_of(directory: Path) -> int:
    """Return the pid of the controller of the node whose directory is `directory`, or 0 if it is not running."""
    try:
        pid = int((directory / "bmc.pid").read_text())
        argv = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
    except (OSError, ValueError):
        return 0
    return pid if b"sunlab.bmc.board" in argv else 0


def end(places: LabPaths, node: str) -> None:
    """Cut the controller's power, which also kills any action in progress. Do nothing if it is not running."""
    pid = pid_of(places.node(node))
    if pid:
        os.killpg(pid, signal.SIGKILL)
        linux.wait_for_exit(pid)
    cgroups.kill(places.client_cgroup(network.bmc_name(node)))
