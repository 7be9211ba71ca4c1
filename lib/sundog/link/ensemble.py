"""Sessions with an ensemble's servers, one at a time: one that is silent is left for the next before a lease ends.

kazoo by itself gives each server the whole timeout of a session, seconds, in an order by chance, and gives up for good
when a login was refused. A session keeps nothing here that is lost with it. Blocking; kazoo is imported when needed.
"""

import contextlib
import logging
import random
import socket
import ssl
import threading
import time
from typing import Any, Optional

from sundog.config.model import ZooKeeperHolder
from sundog.errors import ConfigProblem
from sundog.link import pinned
from sundog.link.key import must_be_private, password_of

SCHEME = "digest"
#: A server's session, in seconds, and the longest that one is waited for when none has answered for long.
_SESSION_S = 4.0
#: Between two rounds of all servers.
_REST_S = 0.25


def login_of(holder: ZooKeeperHolder) -> list[tuple[str, str]]:
    """What a session says first. Raises ConfigProblem."""
    return [(SCHEME, f"{holder.user}:{password_of(holder.password_file)}")] if holder.user else []


def tls_of(holder: ZooKeeperHolder) -> Optional[ssl.SSLContext]:
    """None: in the clear. Raises ConfigProblem."""
    if not holder.certificate:
        return None
    file = holder.certificate
    try:
        made = pinned.context(file)
        if holder.client_certificate:
            file = holder.client_certificate
            must_be_private(file)
            made.load_cert_chain(file)
    except (OSError, ssl.SSLError) as error:
        raise ConfigProblem(f"zookeeper.tls: {file}: {error}", "write it as PEM, a client's with its key") from None
    return made


class Session:
    """One try at one server. `news`: it has answered, or it failed."""

    def __init__(self, holder: ZooKeeperHolder, server: str, within_s: float, patience_s: float) -> None:
        from kazoo.client import KazooClient
        from kazoo.handlers.threading import SequentialThreadingHandler

        self.server = server
        self.patience_s = patience_s
        self.until = time.monotonic() + patience_s
        self.news = threading.Event()
        self.failed = ""
        self.refused = False
        self._tls = tls_of(holder)
        handler = SequentialThreadingHandler()
        handler.create_connection = self._dial
        self.client: Any = KazooClient(
            server,
            timeout=max(_SESSION_S, 2 * within_s),
            handler=handler,
            auth_data=login_of(holder),
            connection_retry={"max_tries": -1, "max_delay": 1.0},
        )
        self.client.add_listener(self._listen)
        self.client.start_async()

    def _listen(self, _: Any) -> None:
        self.refused = self.refused or self.client.client_state == "AUTH_FAILED"
        self.news.set()

    def _dial(self, address: Any, *_: Any, **__: Any) -> socket.socket:
        """For kazoo, whose own way with TLS trusts every authority that the host knows."""
        try:
            sock = socket.create_connection(address, self.patience_s)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return self._tls.wrap_socket(sock) if self._tls else sock
        except OSError as error:
            self.failed = error.strerror or str(error)
            self.news.set()
            raise

    def end(self) -> None:
        """Does not wait for the server to say good-bye."""
        threading.Thread(target=self._end, name="zookeeper-end", daemon=True).start()

    def _end(self) -> None:
        from kazoo.exceptions import KazooException

        with contextlib.suppress(KazooException, OSError):
            self.client.stop()
            self.client.close()


class Ensemble:
    """`within_s`: how long an exchange may take; a silent server costs half of one at first."""

    def __init__(self, holder: ZooKeeperHolder, within_s: float) -> None:
        logging.getLogger("kazoo").addHandler(logging.NullHandler())
        self.holder = holder
        self.within_s = within_s
        self.session: Optional[Session] = None
        self._turn = random.randrange(len(holder.servers))  # not all nodes ask the same server
        self._in_vain = 0  # servers since one has answered
        # after a round of refusals; the last of them
        self._rests_until = 0.0
        self._said = ""

    def client(self, end: float) -> Any:
        """A client with a session. Raises KazooTimeoutError when there is none by the instant `end`, and
        AuthFailedError."""
        from kazoo.exceptions import AuthFailedError
        from kazoo.handlers.threading import KazooTimeoutError

        while True:
            if self.session is None:
                time.sleep(max(0.0, min(end, self._rests_until) - time.monotonic()))
            session = self.session = self.session or self._next()
            if session.client.connected:
                self._in_vain = 0
                return session.client
            if session.refused:
                self.pass_on()
                raise AuthFailedError(f"{session.server} refuses the login")
            now = time.monotonic()
            if now >= session.until or session.failed:
                self._said = f"{session.server}: {session.failed or 'no answer'}"
                self.pass_on()
            elif now < end:
                session.news.wait(min(end, session.until) - now)
                session.news.clear()
            if now >= end:
                raise KazooTimeoutError(f"{self._said}, no connection to any server".lstrip(", "))

    def _next(self) -> Session:
        servers = self.holder.servers
        rounds = self._in_vain // len(servers)
        patience_s = min(max(_SESSION_S, self.within_s), self.within_s / 2 * 2 ** min(rounds, 10))
        return Session(self.holder, servers[self._turn % len(servers)], self.within_s, patience_s)

    def pass_on(self) -> None:
        """Leave the server for the next."""
        self.close()
        self._turn += 1
        self._in_vain += 1
        if self._in_vain % len(self.holder.servers) == 0:
            self._rests_until = time.monotonic() + _REST_S

    def close(self) -> None:
        session = self.session
        self.session = None
        if session is not None:
            session.end()
