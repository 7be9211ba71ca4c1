"""The process that sends alerts. It ends when none is configured, or when the monitord that started it is gone."""

import contextlib
import os
import sys
from typing import Any, Optional

from sundog.alertd.messages import is_for as is_for
from sundog.alertd.outlet import say as say
from sundog.alertd.queue import PLACE
from sundog.alertd.teller import Teller
from sundog.config.model import Cluster
from sundog.control.client import CONTROL, Control
from sundog.errors import ConfigProblem
from sundog.solaris import spawner
from sundog.solaris.lock import OnlyOne

#: Between two looks: while something waits, and otherwise.
BUSY_S = 1.0
IDLE_S = 3.0
ANSWER_S = 5.0
#: With this argument, a byte on standard output tells monitord after each look that this process does not hang.
SIGNS = "--signs"


class InForce:
    """The configuration of this host, read again when its file is another one."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._seen: list[Any] = []
        self._cluster: Optional[Cluster] = None

    def __call__(self) -> Optional[Cluster]:
        try:
            found = os.stat(self._path)
            seen = [found.st_mtime_ns, found.st_ino, found.st_size]
            if seen != self._seen:
                with open(self._path, encoding="utf-8", errors="replace") as file:
                    self._cluster = self._read() if "alerts" in file.read() else None
                self._seen = seen
        except OSError:
            pass  # It is being put in place.
        return self._cluster

    def _read(self) -> Optional[Cluster]:
        from sundog.config.load import examine_file
        from sundog.resource import parameters

        return examine_file(self._path, parameters(), in_force=True).cluster


def go_on(
    var: str = "/var/sundog",
    config: str = "/etc/sundog/cluster.yaml",
    control: str = CONTROL,
    gives_signs: bool = False,
) -> None:
    parent = os.getppid()
    in_force = InForce(config)
    with contextlib.ExitStack() as held:
        try:
            os.makedirs(os.path.join(var, PLACE), 0o700, exist_ok=True)
            held.callback(OnlyOne(os.path.join(var, PLACE, "lock"), "another alertd runs", "").close)
        except ConfigProblem:
            sys.exit(1)  # That of an earlier monitord is about to end, and monitord tries again.
        except OSError:
            pass  # The disk is full, which is worth an alert.
        teller = Teller(var, in_force, Control(control, ANSWER_S))
        while os.getppid() == parent and (cluster := in_force()) is not None and cluster.alerts:
            teller.woken.clear()
            is_busy = teller.look()
            if gives_signs and not _give_sign():
                break
            teller.woken.wait(BUSY_S if is_busy else IDLE_S)
        teller.finish(ANSWER_S)


def _give_sign() -> bool:
    """Return whether monitord still listens."""
    try:
        os.write(1, b".")
    except BrokenPipeError:
        return False
    return True


if __name__ == "__main__":
    spawner.enable()
    go_on(gives_signs=SIGNS in sys.argv[1:])
