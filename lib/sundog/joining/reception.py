"""What a host that invites says to those that have the code, until they are nodes.

Nothing changes before all guests have the files beside their places and say so.
"""

import threading
import time
from typing import Callable

from sundog.errors import SundogError
from sundog.joining import extras
from sundog.joining.guest import Guest, guest_of, must_agree
from sundog.joining.home import Home
from sundog.joining.line import SHORT, Line, LineLost
from sundog.joining.meeting import Meeting
from sundog.link.key import load_key

_SAYS_WITHIN_S = 60.0
_READS_WITHIN_S = 300.0  # a configuration, which may be large
_CONFIRMS_WITHIN_S = 600.0  # a person is asked there, or others have to come
_LOOK_S = 0.1


class Reception:
    """`welcome` is for door.Door. `joined` are those who have, once `over` is set."""

    def __init__(self, home: Home, tell: Callable[[str], None], hosts: int = 1) -> None:
        self.home = home
        self.tell = tell
        self.hosts = hosts
        self.joined: list[Guest] = []
        self.over = threading.Event()
        self._talking = threading.BoundedSemaphore(hosts)
        self._coming: list[Guest] = []
        self._lock = threading.Lock()
        self._agreed, self._kept = Meeting(hosts, self._decide), Meeting(hosts, self._apply)
        self._said = ""

    @property
    def busy(self) -> bool:
        """Are all here that were invited? Then it is soon over."""
        return len(self._coming) == self.hosts

    def welcome(self, line: Line, address: str) -> None:
        if not self._talking.acquire(blocking=False):
            line.say(
                ok=False, error="another host is joining by this code", remedy="'sundog invite' shows one for each"
            )
            return
        try:
            if not self.over.is_set():
                self._receive(line, address)
        except LineLost as error:
            self.tell(f"{address} has the code, and has not joined: {error}")
        except SundogError as error:
            self.tell(f"{address} is refused: {error}")
            line.say(
                ok=False, error=error.what + (f" (it said: {error.said})" if error.said else ""), remedy=error.remedy
            )
        finally:
            self._talking.release()

    def give_up(self, within_s: float) -> None:
        """Nobody else comes: who waits is told."""
        until = time.monotonic() + within_s
        while self._coming and not self.over.is_set() and time.monotonic() < until:
            self._agreed.dismiss()
            time.sleep(_LOOK_S)

    def _receive(self, line: Line, address: str) -> None:
        guest = guest_of(line.hear(_SAYS_WITHIN_S).get("host"))
        must_agree(guest, time.time())
        with self._lock:
            old, new = self.home.with_guests([*self._coming, guest])
            self._coming.append(guest)
        try:
            line.say(
                ok=True,
                cluster=new.name,
                nodes=[name for name in new.nodes if name != guest.name],
                node=guest.name,
                addresses=list(new.nodes[guest.name].addresses),
            )
            if line.hear(_CONFIRMS_WITHIN_S, SHORT).get("joins") is not True:
                raise LineLost(f"{guest.name} has thought better of it")
            self._let_in(line, guest, load_key_text(old.key_file))
        finally:
            with self._lock:
                self._coming.remove(guest)

    def _let_in(self, line: Line, guest: Guest, key: str) -> None:
        missing = self._agreed.missing
        if missing:
            self.tell(f"{guest.name} is here, and waits for {missing} more")
            line.say(waits=missing)
        self._agreed.wait(_CONFIRMS_WITHIN_S, line.must_stand)
        new = self._new
        try:
            line.say(
                key_file=new.key_file,
                key=key,
                source=new.source,
                files=dict(new.files),
                **extras.gather(self.home.places),
            )
            if line.hear(_READS_WITHIN_S, SHORT).get("ok") is not True:
                raise LineLost(f"{guest.name} cannot keep the files")
        except LineLost:
            self._kept.dismiss()
            raise
        self._kept.wait(_READS_WITHIN_S, line.must_stand)
        try:
            line.say(ok=True, text=self._said)
        except LineLost:
            raise LineLost(
                f"it went away before it heard that {self._said}", "let it join again, by the same code"
            ) from None
        with self._lock:
            self.joined.append(guest)
            if len(self.joined) == self.hosts:
                self.over.set()

    def _decide(self) -> None:
        """All have agreed: what the cluster is to be."""
        self._old, self._new = self.home.with_guests(self._coming)

    def _apply(self) -> None:
        """All have the files beside their places."""
        self._said = self.home.apply(self._old, self._new)


def load_key_text(path: str) -> str:
    """The key file as it stands, once it is known to be good. Raises ConfigProblem."""
    load_key(path)
    with open(path, encoding="ascii") as file:
        return file.read()
