"""The inviting host's side of the join protocol, from authentication until the joining hosts are nodes.

Nothing changes until all joining hosts have confirmed that they have staged the files.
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
_READS_WITHIN_S = 300.0  # the joining host reads a configuration, which may be large
_CONFIRMS_WITHIN_S = 600.0  # an operator must confirm, or other hosts must arrive
_LOOK_S = 0.1


class Reception:
    """Admits the hosts of one invitation.

    `welcome` is the listener's handler. `joined` is complete once `over` is set.
    """

    def __init__(self, home: Home, report: Callable[[str], None], hosts: int = 1) -> None:
        self.home = home
        self.tell = report
        self.hosts = hosts
        self.joined: list[Guest] = []
        self.over = threading.Event()
        self._talking = threading.BoundedSemaphore(hosts)
        self._coming: list[Guest] = []
        self._lock = threading.Lock()
        self._agreed = Meeting(hosts, self._decide)
        self._kept = Meeting(hosts, self._apply)
        self._said = ""

    @property
    def busy(self) -> bool:
        """Whether all invited hosts have connected, so that the invitation will finish soon."""
        return len(self._coming) == self.hosts

    def welcome(self, connection: Line, address: str) -> None:
        """Run the join protocol with one authenticated host, and report a failure."""
        if not self._talking.acquire(blocking=False):
            connection.say(
                ok=False,
                error="another host is joining with this code",
                remedy="run 'sundog invite' once for each host",
            )
            return
        try:
            if not self.over.is_set():
                self._receive(connection, address)
        except LineLost as error:
            self.tell(f"{address} has the code, but did not join: {error}")
        except SundogError as error:
            self.tell(f"{address} is refused: {error}")
            connection.say(
                ok=False, error=error.what + (f" (output: {error.said})" if error.said else ""), remedy=error.remedy
            )
        finally:
            self._talking.release()

    def give_up(self, within_s: float) -> None:
        """Stop waiting for further hosts, and send an error to those that are waiting."""
        until = time.monotonic() + within_s
        while self._coming and not self.over.is_set() and time.monotonic() < until:
            self._agreed.dismiss()
            time.sleep(_LOOK_S)

    def _receive(self, connection: Line, address: str) -> None:
        joiner = guest_of(connection.hear(_SAYS_WITHIN_S).get("host"))
        must_agree(joiner, time.time())
        with self._lock:
            old, new = self.home.with_guests([*self._coming, joiner])
            self._coming.append(joiner)
        try:
            connection.say(
                ok=True,
                cluster=new.name,
                nodes=[name for name in new.nodes if name != joiner.name],
                node=joiner.name,
                addresses=list(new.nodes[joiner.name].addresses),
            )
            if connection.hear(_CONFIRMS_WITHIN_S, SHORT).get("joins") is not True:
                raise LineLost(f"{joiner.name} cancelled the join")
            self._let_in(connection, joiner, load_key_text(old.key_file))
        finally:
            with self._lock:
                self._coming.remove(joiner)

    def _let_in(self, connection: Line, joiner: Guest, key: str) -> None:
        missing = self._agreed.missing
        if missing:
            self.tell(f"{joiner.name} has connected, and waits for {missing} more")
            connection.say(waits=missing)
        self._agreed.wait(_CONFIRMS_WITHIN_S, connection.must_stand)
        new = self._new
        try:
            connection.say(
                key_file=new.key_file,
                key=key,
                source=new.source,
                files=dict(new.files),
                **extras.gather(self.home.places),
            )
            if connection.hear(_READS_WITHIN_S, SHORT).get("ok") is not True:
                raise LineLost(f"{joiner.name} cannot store the files")
        except LineLost:
            self._kept.dismiss()
            raise
        self._kept.wait(_READS_WITHIN_S, connection.must_stand)
        try:
            connection.say(ok=True, text=self._said)
        except LineLost:
            raise LineLost(
                f"it disconnected before it received the result: {self._said}", "join it again with the same code"
            ) from None
        with self._lock:
            self.joined.append(joiner)
            if len(self.joined) == self.hosts:
                self.over.set()

    def _decide(self) -> None:
        """Compute the new configuration, once all joining hosts have confirmed."""
        self._old, self._new = self.home.with_guests(self._coming)

    def _apply(self) -> None:
        """Apply the new configuration, once all joining hosts have staged the files."""
        self._said = self.home.apply(self._old, self._new)


def load_key_text(path: str) -> str:
    """Validate the key file, and return its text unchanged. Raises ConfigProblem."""
    load_key(path)
    with open(path, encoding="ascii") as file:
        return file.read()
