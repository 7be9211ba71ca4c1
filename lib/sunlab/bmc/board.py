"""The system board behind a node's controller: a daemon on the host that runs ipmi_sim and executes its power actions.

Usage: python -m sunlab.bmc.board LAB NODE. The daemon prints `ready` when the controller answers.

ipmi_sim controls the chassis through a helper program, which exchanges one line in each direction with this daemon's
socket. Watchdog actions arrive over the serial protocol between a virtual machine and its controller (OpenIPMI,
lanserv/README.vm).
"""

import os
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO

from sunlab import cgroups, linux, network
from sunlab.bmc import redfish, simulator
from sunlab.bmc.chassis import Chassis, ChassisError
from sunlab.lab import ENTER
from sunlab.paths import LabPaths
from sunlab.spec import Spec

_END_OF_MESSAGE = 0xA0
_END_OF_COMMAND = 0xA1
_ESCAPE = 0xAA
_VERSION = 0xFF
_CAPABILITIES = 0x08
_POWEROFF = 0x03
_RESET = 0x04
_BUTTON = 0x09
#: Announces protocol version 1, and that the board supports power off (1), reset (2) and a power button (20h).
_HELLO = bytes((_VERSION, 1, _END_OF_COMMAND, _CAPABILITIES, 0x01 | 0x02 | 0x20, _END_OF_COMMAND))


def read_commands(stream: IO[bytes]) -> Iterator[int]:
    """Yield the first byte of each command that the controller sends. Skip messages for the host's system interface."""
    frame = bytearray()
    escaped = False
    while True:
        byte = stream.read(1)
        if not byte:
            return
        value = byte[0]
        if value == _ESCAPE:
            escaped = True
        elif value in (_END_OF_MESSAGE, _END_OF_COMMAND):
            if value == _END_OF_COMMAND and frame:
                yield frame[0]
            frame.clear()
        else:
            frame.append(value & ~0x10 if escaped else value)
            escaped = False


def handle_chassis_request(chassis: Chassis, line: str) -> str:
    """Execute a line from ipmi_sim's chassis program (lanserv's extcmd).

    Return `NAME:VALUE` for get, and "" for set.
    """
    actions: dict[str, Callable[[], None]] = {
        "power 0": chassis.off,
        "power 1": chassis.on,
        "reset 1": chassis.reset,
        "shutdown 1": chassis.button,
    }
    verb, _, argument = line.partition(" ")
    if (verb, argument) == ("get", "power"):
        return f"power:{int(chassis.is_on())}"
    if verb != "set" or argument not in actions:
        return f"error: not modelled: {line}"
    try:
        actions[argument]()
    except ChassisError as error:
        return f"error: {error}"
    return ""


class ChassisRequestHandler(socketserver.StreamRequestHandler):
    """Handles one connection from ipmi_sim's chassis program."""

    chassis: Chassis  # set before the server is created

    def handle(self) -> None:
        line = self.rfile.readline().decode().strip()
        self.wfile.write(f"{handle_chassis_request(self.chassis, line)}\n".encode())


def listen_for_program(path: Path, chassis: Chassis) -> None:
    """Serve ipmi_sim's chassis program in a thread."""
    ChassisRequestHandler.chassis = chassis
    path.unlink(missing_ok=True)
    server = socketserver.ThreadingUnixStreamServer(str(path), ChassisRequestHandler)
    path.chmod(0o600)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def connect_serial_line(simulation: "subprocess.Popen[bytes]", timeout_s: float = 20.0) -> socket.socket:
    """Connect to ipmi_sim's serial port. The calling thread must be in ipmi_sim's network namespace.

    Raise RuntimeError if ipmi_sim exits or does not accept the connection in time.
    """
    deadline = time.monotonic() + timeout_s
    while simulation.poll() is None and time.monotonic() < deadline:
        try:
            return socket.create_connection(("127.0.0.1", simulator.BOARD_PORT))
        except ConnectionRefusedError:
            time.sleep(0.01)  # ipmi_sim gives no other sign that it is ready
    raise RuntimeError(f"ipmi_sim does not answer (its exit status: {simulation.poll()})")


def serve_serial_line(line: socket.socket, chassis: Chassis) -> None:
    """Execute the commands that arrive on the serial line, until the line is closed."""
    line.sendall(_HELLO)
    actions: dict[int, Callable[[], None]] = {_POWEROFF: chassis.off, _RESET: chassis.reset, _BUTTON: chassis.button}
    for command in read_commands(line.makefile("rb")):
        action: Callable[[], None] | None = actions.get(command)
        if action is not None:
            try:
                action()
            except ChassisError as error:
                print(f"{action.__name__}: {error}", file=sys.stderr, flush=True)


def run(lab: str, node: str) -> None:
    places = LabPaths(lab)
    spec = Spec.load(places.spec.read_text(encoding="utf-8"))
    bmc = spec.nodes[node].bmc
    assert bmc is not None
    directory = places.node(node) / "bmc"
    directory.mkdir(exist_ok=True)
    (places.node(node) / "bmc.pid").write_text(str(os.getpid()))
    chassis = Chassis(places, node)
    name = network.bmc_name(node)
    listen_for_program(directory / "board", chassis)
    group = cgroups.create(places.client_cgroup(name))
    cgroups.kill(group)  # processes may remain from a controller whose board was killed
    netns = f"/run/netns/{places.client_netns(name)}"
    simulation = subprocess.Popen(
        [
            *ENTER,
            str(group / "cgroup.procs"),
            f"--net={netns}",
            "--",
            "/usr/bin/setpriv",
            "--pdeathsig",
            "KILL",
            "--",
            *simulator.prepare(directory, spec.nodes[node], bmc),
        ],
        stdin=subprocess.DEVNULL,
        stdout=sys.stderr,
    )
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    with linux.in_network(netns):
        line = connect_serial_line(simulation)
        redfish.serve(directory, bmc, node, chassis)
    print("ready", flush=True)
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    serve_serial_line(line, chassis)
    simulation.wait()


if __name__ == "__main__":
    run(*sys.argv[1:])
