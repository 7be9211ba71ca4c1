"""Serial lines between nodes. Each line is a pair of pseudo-terminals that a relay daemon connects.

Usage: python -m sunlab.serial LAB. The daemon prints `ready` when the lines are set up.

A node sees its end as /dev/term/PORT and /dev/cua/PORT (cu(1)). Data that is not read is lost, as in a receiver
overrun. The speed is not limited, and there are no modem control lines: carrier is always present (as with -crtscts
clocal).
"""

import errno
import os
import select
import signal
import subprocess
import sys
import tty
from pathlib import Path

from sunlab import linux, network
from sunlab.paths import LabPaths
from sunlab.spec import Spec

#: The directory of the sunlab package, for the relay's PYTHONPATH.
_LIB = Path(__file__).resolve().parent.parent


def start(places: LabPaths) -> None:
    """Start the relay daemon. Raises RuntimeError if the lines cannot be created."""
    with open(places.top / "serial.log", "ab") as log:
        relay = subprocess.Popen(
            [sys.executable, "-m", "sunlab.serial", places.lab],
            cwd="/",
            stderr=log,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            start_new_session=True,
            env={**os.environ, "PYTHONPATH": str(_LIB)},
        )
    assert relay.stdout is not None
    with relay.stdout as pipe:
        if pipe.readline() != b"ready\n":
            raise RuntimeError(f"could not set up the serial lines of lab {places.lab}; see {places.top}/serial.log")


def stop(places: LabPaths) -> None:
    """Kill the relay daemon, if the lab has one."""
    try:
        pid = int((places.top / "serial.pid").read_text())
        argv = Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")
    except (OSError, ValueError):
        return
    if b"sunlab.serial" in argv:
        os.kill(pid, signal.SIGKILL)
        linux.wait_for_exit(pid)


def node_terminals(places: LabPaths, node: str) -> dict[str, str]:
    """Return the host's pseudo-terminal for each serial port of the node."""
    return {link.name.partition(".")[2]: os.readlink(link) for link in (places.top / "serial").glob(f"{node}.*")}


def cable_name(node: str, port: str) -> str:
    """Return the name of the cable's end at a node's port."""
    return f"{node}.term.{port}"


class SerialRelay:
    def __init__(self, places: LabPaths, spec: Spec) -> None:
        self.places = places
        # master -> its peer, and the unplugged markers of both ends
        self.peers: dict[int, tuple[int, list[Path]]] = {}
        directory = places.top / "serial"
        directory.mkdir(exist_ok=True)
        for line in spec.serial:
            masters = [self.open_terminal(directory / f"{node}.{port}") for node, port in line.items()]
            markers = [network.unplugged_marker(places, cable_name(node, port)) for node, port in line.items()]
            self.peers[masters[0]] = (masters[1], markers)
            self.peers[masters[1]] = (masters[0], markers)

    def open_terminal(self, link: Path) -> int:
        master, slave = os.openpty()
        tty.setraw(slave)  # The slave stays open, or the master would hang up while its node is off.
        os.symlink(os.ttyname(slave), link)
        os.set_blocking(master, False)
        return master

    def serve(self) -> None:
        poll = select.epoll()
        for master in self.peers:
            poll.register(master, select.EPOLLIN)
        while True:
            for master, _ in poll.poll():
                other, markers = self.peers[master]
                data = os.read(master, 4096)
                if any(mark.exists() for mark in markers):
                    continue
                try:
                    os.write(other, data)
                except OSError as error:
                    if error.errno != errno.EAGAIN:
                        raise


def main(lab: str) -> None:
    places = LabPaths(lab)
    (places.top / "serial.pid").write_text(str(os.getpid()))
    relay = SerialRelay(places, Spec.load(places.spec.read_text(encoding="utf-8")))
    print("ready", flush=True)
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    linux.enter_real_time_class()
    relay.serve()


if __name__ == "__main__":
    main(sys.argv[1])
