"""The zone that the cases of one host share. Each case finds it halted, and leaves it halted."""

import shlex
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from conformance.target import Target

REQUESTS = "/var/tmp/conf-requests"
#: Prints its pid and port, goes into the background, and records each connection without replying.
SILENT_SERVER = f"""
import os, socket
server, held = socket.create_server(("127.0.0.1", 0)), []
open("{REQUESTS}", "w").close()
pid = os.fork()
if pid:
    print(pid, server.getsockname()[1])
    raise SystemExit
os.closerange(0, 3)
while True:
    held.append(server.accept())
    with open("{REQUESTS}", "a") as file:
        file.write("request\\n")
"""


@contextmanager
def silent_publisher(sh: Callable[[str], str]) -> Iterator[str]:
    """Give a lab host a package server that never replies. Yield the file that gets a line for each request."""
    pid, port = sh(f"python3 -IS -c {shlex.quote(SILENT_SERVER)}").split()
    try:
        sh(f"pkg set-publisher --no-refresh -g http://127.0.0.1:{port}/ conf-silent")
        yield REQUESTS
    finally:
        sh(f"kill {pid}; pkg unset-publisher conf-silent; rm {REQUESTS}")


class Zone:
    """A zone on the host under test. `path` is its zonepath."""

    def __init__(self, host: Target, name: str) -> None:
        self.host = host
        self.name = name
        self.path = f"{host.zones}/{name}"

    def configure(self) -> None:
        self.host.do(f"zonecfg -z {self.name} 'create -b; set zonepath={self.path}; set autoboot=false'")

    def state(self) -> str:
        return self.field(2)

    def field(self, number: int) -> str:
        return self.host.do(f"zoneadm -z {self.name} list -p").rstrip("\n").split(":")[number]

    def rest(self) -> None:
        """Bring the zone to the state `installed`."""
        state = self.state()
        if state not in ("installed", "configured", "unavailable", "incomplete"):
            self.host.run(f"zoneadm -z {self.name} halt")
            state = self.state()
        if state in ("configured", "unavailable"):
            self.host.do(f"zoneadm -z {self.name} attach")
            state = self.state()
        if state == "incomplete":
            self.host.do(f"zoneadm -z {self.name} uninstall -F; zoneadm -z {self.name} install")

    def wait_for_smf(self) -> None:
        """Wait until the booting zone can be shut down. Its init loses an earlier request."""
        self.host.until(f"zlogin -S {self.name} svcs -Ho state milestone/single-user | grep online")

    def adm(self, command: str) -> str:
        return self.host.do(f"zoneadm -z {self.name} {command}")

    def fails(self, command: str, status: int = 1) -> str:
        return self.host.fails(f"zoneadm -z {self.name} {command}", status)
