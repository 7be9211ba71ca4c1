"""The power actions of a controller: on, off, cycle, reset and the power button."""

import subprocess
import sys
import threading
import time

from sunlab import power
from sunlab.paths import LabPaths


class ChassisError(Exception):
    """The power action is not possible now. The message gives the reason."""


class Chassis:
    """The chassis of one node. Several threads may call it; a lock serialises on, off and reset."""

    def __init__(self, places: LabPaths, node: str) -> None:
        self.places = places
        self.node = node
        self._lock = threading.Lock()

    def is_on(self) -> bool:
        return bool(power.init_pid(self.places, self.node))

    def on(self) -> None:
        """Power the node on, unless it is on already."""
        with self._lock:
            if not self.is_on():
                self._run_sunlab("boot")

    def off(self) -> None:
        """Cut the node's power, and return when all its processes are gone. Raise `ChassisError` if that fails."""
        with self._lock:
            if self.is_on():
                self._run_sunlab("kill")

    def reset(self) -> None:
        """Kill the node at once and boot it again. Raise `ChassisError` if the node is off (IPMI 2.0, 28.3)."""
        with self._lock:
            if not self.is_on():
                raise ChassisError("the node is off")
            self._run_sunlab("kill")
            self._run_sunlab("boot")

    def cycle(self, pause_s: float = 1.0) -> None:
        """Power the node off, wait for the chassis's power cycle interval, and power it on."""
        self.off()
        time.sleep(pause_s)
        self.on()

    def button(self) -> None:
        """Press the power button briefly, which starts an orderly shutdown as in power.conf(5)."""
        if not self.is_on():
            raise ChassisError("the node is off")
        self._run_sunlab("exec", "--", "/usr/sbin/init", "5")

    def _run_sunlab(self, verb: str, *args: str) -> None:
        # Run sunlab as a separate program, because it forks, which is unsafe in a process with threads.
        result = subprocess.run(
            [sys.executable, "-m", "sunlab.cli", "--lab", self.places.lab, verb, self.node, *args],
            capture_output=True,
            text=True,
            check=False,
            stdin=subprocess.DEVNULL,
        )
        if result.returncode != 0:
            raise ChassisError(result.stderr.strip() or f"sunlab {verb} {self.node}: exit {result.returncode}")
