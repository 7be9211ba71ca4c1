"""Manages the session with a ZooKeeper ensemble, and switches from a silent server to the next before a lease expires.

Left to itself, kazoo tries the servers in random order, waits the whole session timeout of several seconds for each,
and gives up permanently after a refused login. This module therefore gives kazoo one server at a time. Sundog stores
nothing that ends with a session.

All calls block. kazoo is imported on first use.
"""

import contextlib
import logging
import random
import socket
import ssl
import threading
import time
from typing import Any

from sundog.config.model import ZooKeeperHolder
from sundog.errors import ConfigProblem
from sundog.messages import msg, strerror
from sundog.net import pinned_tls, tls_contexts
from sundog.net.key_files import read_password, require_private_file

SCHEME = "digest"
#: The session timeout in seconds, and the longest wait for one server after all have been silent for a while.
_SESSION_TIMEOUT_S = 4.0
#: The pause between two rounds over all servers.
_ROUND_PAUSE_S = 0.25


def load_auth_data(holder: ZooKeeperHolder) -> list[tuple[str, str]]:
    """Return the credentials that a new session sends. Raises ConfigProblem."""
    return [(SCHEME, f"{holder.user}:{read_password(holder.password_file)}")] if holder.user else []


def load_tls_context(holder: ZooKeeperHolder) -> ssl.SSLContext | None:
    """Return the TLS context, or None for unencrypted connections. Raises ConfigProblem."""
    if not holder.certificate:
        return None
    file = holder.certificate
    try:
        context = tls_contexts.require_tls_1_2(pinned_tls.create_client_context(file))
        if holder.client_certificate:
            file = holder.client_certificate
            require_private_file(file)
            context.load_cert_chain(file)
    except (OSError, ssl.SSLError) as error:
        raise ConfigProblem(
            msg("zookeeper.tls: {file}: {error}", file=file, error=error),
            msg("use PEM format; a client certificate's file must also contain its private key"),
        ) from None
    return context


class ZooKeeperSession:
    """One attempt to connect to one server. An event is set when the server answers or the attempt fails."""

    def __init__(self, holder: ZooKeeperHolder, server: str, within_s: float, patience_s: float) -> None:
        from kazoo.client import KazooClient
        from kazoo.handlers.threading import SequentialThreadingHandler

        self.server = server
        self.connect_timeout_s = patience_s
        self.until = time.monotonic() + patience_s
        self.state_changed = threading.Event()
        self.failed = ""
        self.refused = False
        self._holder = holder
        self._has_tls = load_tls_context(holder) is not None
        handler = SequentialThreadingHandler()
        handler.create_connection = self._create_connection
        self.client: Any = KazooClient(
            server,
            timeout=max(_SESSION_TIMEOUT_S, 2 * within_s),
            handler=handler,
            auth_data=load_auth_data(holder),
            connection_retry={"max_tries": -1, "max_delay": 1.0},
        )
        self.client.add_listener(self._on_state_change)
        self.client.start_async()

    def _on_state_change(self, _: Any) -> None:
        self.refused = self.refused or self.client.client_state == "AUTH_FAILED"
        self.state_changed.set()

    def _create_connection(self, address: Any, *_: Any, **__: Any) -> socket.socket:
        """Open the socket for kazoo, whose own TLS setup would trust every certificate authority of the host."""
        try:
            if self._has_tls:
                return pinned_tls.connect(address, self.connect_timeout_s, self._reload_tls, self._holder.certificate)
            sock = socket.create_connection(address, self.connect_timeout_s)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return sock
        except OSError as error:
            self.failed = strerror(error)
            self.state_changed.set()
            raise

    def _reload_tls(self) -> ssl.SSLContext:
        """Raises OSError, on which kazoo tries again."""
        try:
            context = load_tls_context(self._holder)
        except ConfigProblem as error:
            raise OSError(error.what) from None
        assert context is not None
        return context

    def end(self) -> None:
        """Close the session without waiting for the server."""
        threading.Thread(target=self._end, name="zookeeper-end", daemon=True).start()

    def _end(self) -> None:
        from kazoo.exceptions import KazooException

        with contextlib.suppress(KazooException, OSError):
            self.client.stop()
            self.client.close()


class Ensemble:
    """The servers of one ensemble, of which one is in use at a time.

    `within_s` is the timeout of one exchange. In the first round, a silent server is given half of that time.
    """

    def __init__(self, holder: ZooKeeperHolder, within_s: float) -> None:
        logging.getLogger("kazoo").addHandler(logging.NullHandler())
        self.holder = holder
        self.within_s = within_s
        self.session: ZooKeeperSession | None = None
        self._server_index = random.randrange(len(holder.servers))  # spreads the nodes over the servers
        self._failed_attempts = 0  # servers tried since the last one that answered
        # Set after a round in which every server failed.
        self._paused_until = 0.0
        self._last_error = ""

    def client(self, end: float) -> Any:
        """Return a client with an established session.

        Raises KazooTimeoutError if there is none by the monotonic time `end`, and AuthFailedError if the login is
        refused.
        """
        from kazoo.exceptions import AuthFailedError
        from kazoo.handlers.threading import KazooTimeoutError

        while True:
            if self.session is None:
                time.sleep(max(0.0, min(end, self._paused_until) - time.monotonic()))
            session = self.session = self.session or self._start_session()
            if session.client.connected:
                self._failed_attempts = 0
                return session.client
            if session.refused:
                self.switch_server()
                raise AuthFailedError(msg("{host} refuses the login", host=session.server))
            now = time.monotonic()
            if now >= session.until or session.failed:
                self._last_error = msg("{host}: {error}", host=session.server, error=session.failed or msg("no answer"))
                self.switch_server()
            elif now < end:
                session.state_changed.wait(min(end, session.until) - now)
                session.state_changed.clear()
            if now >= end:
                problem = msg("no connection to any server")
                raise KazooTimeoutError(self._last_error + ", " + problem if self._last_error else problem)

    def _start_session(self) -> ZooKeeperSession:
        servers = self.holder.servers
        rounds = self._failed_attempts // len(servers)
        patience_s = min(max(_SESSION_TIMEOUT_S, self.within_s), self.within_s / 2 * 2 ** min(rounds, 10))
        return ZooKeeperSession(self.holder, servers[self._server_index % len(servers)], self.within_s, patience_s)

    def switch_server(self) -> None:
        """Close the session, so that the next attempt uses the next server."""
        self.close()
        self._server_index += 1
        self._failed_attempts += 1
        if self._failed_attempts % len(self.holder.servers) == 0:
            self._paused_until = time.monotonic() + _ROUND_PAUSE_S

    def close(self) -> None:
        session = self.session
        self.session = None
        if session is not None:
            session.end()
