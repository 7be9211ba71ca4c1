"""Starts real ZooKeeper servers from Debian's package, each as its own process with its own directory."""

import contextlib
import os
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from unit.ports import free_port

JAR = "/usr/share/java/zookeeper.jar"  # its manifest names the others
#: The heap is small, because three servers run at once.
JAVA = (
    "/usr/bin/java",
    "-Xmx96m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dzookeeper.4lw.commands.whitelist=*",
    "-Dzookeeper.admin.enableServer=false",
    "-cp",
    JAR,
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
)

Popen = Callable[[Sequence[str]], "subprocess.Popen[bytes]"]


def start_locally(argv: Sequence[str]) -> "subprocess.Popen[bytes]":
    return subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


class Servers:
    """An ensemble of `count` servers at `address`. `popen` starts a command on the host where the servers run."""

    def __init__(
        self,
        folder: Path,
        count: int,
        address: str = "127.0.0.1",
        ports: list[int] | None = None,
        popen: Popen = start_locally,
    ) -> None:
        self.folder = folder
        self.address = address
        self.popen = popen
        self.ports = ports or [free_port() for _ in range(3 * count)]
        self.names = tuple(f"{address}:{self.ports[3 * number]}" for number in range(count))
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        members = (
            [
                f"server.{number + 1}={address}:{self.ports[3 * number + 1]}:{self.ports[3 * number + 2]}"
                for number in range(count)
            ]
            if count > 1
            else []
        )
        for number in range(count):
            data = folder / f"zk{number}"
            data.mkdir(parents=True)
            (data / "myid").write_text(str(number + 1))
            (data / "zoo.cfg").write_text(
                "\n".join(
                    [
                        "tickTime=500",
                        "initLimit=20",
                        "syncLimit=10",
                        f"dataDir={data}",
                        f"clientPort={self.ports[3 * number]}",
                        f"clientPortAddress={address}",
                        "minSessionTimeout=1000",
                        *members,
                        "",
                    ]
                )
            )

    def start(self, *numbers: int) -> None:
        for number in numbers or range(len(self.names)):
            self.processes[number] = self.popen([*JAVA, str(self.folder / f"zk{number}" / "zoo.cfg")])

    def kill(self, number: int) -> None:
        process = self.processes.pop(number)
        process.kill()
        process.wait()

    def end(self) -> None:
        for number in list(self.processes):
            self.kill(number)

    def ask(self, number: int, word: str) -> str:
        """Send a four-letter command and return the reply, or "" if the server does not answer."""
        try:
            with socket.create_connection((self.address, self.ports[3 * number]), timeout=5) as sock:
                sock.sendall(word.encode())
                return b"".join(iter(lambda: sock.recv(65536), b"")).decode()
        except OSError:
            return ""

    def until_serving(self, within_s: float = 90.0) -> None:
        end = time.monotonic() + within_s
        while not all("Mode: " in self.ask(number, "srvr") for number in self.processes):
            assert time.monotonic() < end, "the ensemble does not serve"
            time.sleep(0.1)

    def leader(self) -> int:
        return next(number for number in self.processes if "Mode: leader" in self.ask(number, "srvr"))

    def requests(self) -> int:
        """Return the number of packets received from clients so far, including pings and these queries."""
        rows = (row.split() for number in self.processes for row in self.ask(number, "mntr").splitlines())
        return sum(int(row[1]) for row in rows if row and row[0] == "zk_packets_received")


class Relay:
    """A proxy to a server that can go silent, even on open connections. With `tls` it acts as a secureClientPort."""

    def __init__(self, to: str, tls: ssl.SSLContext | None = None) -> None:
        host, _, port = to.rpartition(":")
        self.to = (host, int(port))
        self.tls = tls
        self.open = threading.Event()
        self.open.set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.name = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.ends: list[socket.socket] = []
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            try:
                near, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self._join, args=(near,), daemon=True).start()

    def _join(self, near: socket.socket) -> None:
        self.open.wait()
        try:
            near = self.tls.wrap_socket(near, server_side=True) if self.tls else near
            far = socket.create_connection(self.to)
        except OSError:
            near.close()
            return
        self.ends += near, far
        for source, sink in (near, far), (far, near):
            threading.Thread(target=self._carry, args=(source, sink), daemon=True).start()

    def _carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for data in iter(lambda: source.recv(65536), b""):
                self.open.wait()
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.open.set()
        self.listener.close()
        for end in self.ends:
            end.close()


def installed() -> bool:
    return os.path.exists(JAR) and os.path.exists("/usr/bin/java")
