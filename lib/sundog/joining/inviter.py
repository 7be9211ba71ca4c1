"""The inviting host's side of the join protocol, from authentication until the joining hosts are nodes.

Nothing changes until all joining hosts have confirmed that they have staged the files.
"""

import threading
import time
from collections.abc import Callable

from sundog import polling
from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.risks import find_missing_tie_breaker
from sundog.errors import SundogError
from sundog.joining import secrets_and_pools_transfer
from sundog.joining.admission import JoiningHost, check_clock, parse_joining_host
from sundog.joining.barrier import JoinBarrier
from sundog.joining.inviter_cluster_access import InvitingCluster
from sundog.joining.json_connection import MAX_SHORT_MESSAGE_BYTES, JoinConnection, JoinConnectionLost
from sundog.messages import msg
from sundog.net.key_files import format_key_file, load_key
from sundog.resource import parameters

_HELLO_TIMEOUT_S = 60.0
_STAGE_TIMEOUT_S = 300.0  # the joining host reads a configuration, which may be large
_CONFIRM_TIMEOUT_S = 600.0  # an operator must confirm, or other hosts must arrive
_POLL_INTERVAL_S = 0.1


class Inviter:
    """Admits the hosts of one invitation.

    `handle_join` is the listener's handler. `joined` is complete once `over` is set.
    """

    def __init__(self, home: InvitingCluster, report: Callable[[str], None], hosts: int = 1) -> None:
        self.home = home
        self.report = report
        self.hosts = hosts
        self.joined: list[JoiningHost] = []
        self.finished = threading.Event()
        self._slots = threading.BoundedSemaphore(hosts)
        self._joining: list[JoiningHost] = []
        self._lock = threading.Lock()
        self._confirm_barrier = JoinBarrier(hosts, self._plan_config)
        self._stage_barrier = JoinBarrier(hosts, self._apply)
        self._result_text = ""
        self._accepts_no_tie_breaker = False

    @property
    def has_all_joiners(self) -> bool:
        """Whether all invited hosts have connected, so that the invitation will finish soon."""
        return len(self._joining) == self.hosts

    def handle_join(self, connection: JoinConnection, address: str) -> None:
        """Run the join protocol with one authenticated host, and report a failure."""
        if not self._slots.acquire(blocking=False):
            connection.send(
                ok=False,
                error=msg("another host is joining with this code"),
                remedy=msg("run 'sundog invite' once for each host"),
            )
            return
        try:
            if not self.finished.is_set():
                self._negotiate(connection)
        except JoinConnectionLost as error:
            self.report(msg("{address} has the code, but did not join: {error}", address=address, error=error))
        except SundogError as error:
            self.report(msg("{address} is refused: {error}", address=address, error=error))
            connection.send(
                ok=False,
                error=str(SundogError(error.what, said=error.said)),
                remedy=error.remedy,
            )
        finally:
            self._slots.release()

    def give_up(self, within_s: float) -> None:
        """Stop waiting for further hosts, and send an error to those that are waiting."""
        for _ in polling.attempts(within_s, _POLL_INTERVAL_S):
            if not self._joining or self.finished.is_set():
                return
            self._confirm_barrier.abort()

    def _negotiate(self, connection: JoinConnection) -> None:
        joiner = parse_joining_host(connection.receive(_HELLO_TIMEOUT_S).get("host"))
        check_clock(joiner, time.time())
        with self._lock:
            old, new = self.home.with_joiners([*self._joining, joiner])
            self._joining.append(joiner)
        lacks_tie_breaker = self.hosts == 1 and new is not old and any(find_missing_tie_breaker(new))
        try:
            connection.send(
                ok=True,
                cluster=new.name,
                nodes=[name for name in new.nodes if name != joiner.name],
                node=joiner.name,
                addresses=list(new.nodes[joiner.name].addresses),
                site=new.nodes[joiner.name].site,
                lacks_tie_breaker=lacks_tie_breaker,
            )
            answer = connection.receive(_CONFIRM_TIMEOUT_S, MAX_SHORT_MESSAGE_BYTES)
            if answer.get("joins") is not True:
                raise JoinConnectionLost(msg("{joiner} cancelled the join", joiner=joiner.name))
            self._accepts_no_tie_breaker = lacks_tie_breaker and answer.get("no_tie_breaker") is True
            self._admit(connection, joiner, load_key_text(old.key_file))
        finally:
            with self._lock:
                self._joining.remove(joiner)

    def _admit(self, connection: JoinConnection, joiner: JoiningHost, key: str) -> None:
        missing = self._confirm_barrier.missing
        if missing:
            self.report(
                msg("{joiner} has connected; waiting for {count} more host(s)", joiner=joiner.name, count=missing)
            )
            connection.send(waits=missing)
        self._confirm_barrier.wait(_CONFIRM_TIMEOUT_S, connection.check_alive)
        new = self._new
        try:
            connection.send(
                key_file=new.key_file,
                key=key,
                source=new.source,
                files=dict(new.files),
                **secrets_and_pools_transfer.collect_state(self.home.places),
            )
            if connection.receive(_STAGE_TIMEOUT_S, MAX_SHORT_MESSAGE_BYTES).get("ok") is not True:
                raise JoinConnectionLost(msg("{joiner} cannot store the files", joiner=joiner.name))
        except JoinConnectionLost:
            self._stage_barrier.abort()
            raise
        self._stage_barrier.wait(_STAGE_TIMEOUT_S, connection.check_alive)
        try:
            connection.send(ok=True, text=self._result_text)
        except JoinConnectionLost:
            raise JoinConnectionLost(
                msg("it disconnected before it received the result: {result}", result=self._result_text),
                msg("join it again with the same code"),
            ) from None
        with self._lock:
            self.joined.append(joiner)
            if len(self.joined) == self.hosts:
                self.finished.set()

    def _plan_config(self) -> None:
        """Compute the new configuration, once all joining hosts have confirmed."""
        self._old, self._new = self.home.with_joiners(self._joining)
        if self._accepts_no_tie_breaker:
            text = yaml_editor.with_value(self._new.source, ("no_tie_breaker",), "accept")
            self._new = parse(text, name=FILE, types=parameters(), files=self._new.files)

    def _apply(self) -> None:
        """Apply the new configuration, once all joining hosts have staged the files."""
        self._result_text = self.home.apply(self._old, self._new)


def load_key_text(path: str) -> str:
    """Validate the key file, and return its text, without a byte order mark. Raises ConfigProblem."""
    key = load_key(path)
    with open(path, "rb") as file:
        text = file.read()
    return (text if text.isascii() else format_key_file(key)).decode()
