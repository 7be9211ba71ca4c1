"""Runs a real console in a thread, on a free loopback port, and provides a client for it. Only PAM is replaced."""

import asyncio
import http.client
import json
import threading
import time
from contextlib import contextmanager
from http.cookies import SimpleCookie
from ipaddress import ip_address
from pathlib import Path
from typing import Any, NamedTuple

from sundog.console import other_consoles, tls
from sundog.console.app import ConsoleServer
from sundog.console.coordinator_connections import Endpoint, LocalEndpoint
from sundog.console.login.account_state import AccountState
from sundog.console.main import listen
from sundog.console.request_context import ConsoleState
from sundog.console.settings import ConsoleSettings
from sundog.journal.writer import JournalWriter

#: Every user has this password. A coordinator gives root all rights.
USER = "root"
PASSWORD = "correct horse"


def until(test, within_s=60):
    deadline = time.monotonic() + within_s
    while not (found := test()):
        assert time.monotonic() < deadline, "the condition was not met in time"
        time.sleep(0.02)
    return found


class Reply(NamedTuple):
    status: int
    headers: Any
    text: str

    @property
    def json(self):
        return json.loads(self.text)


class Browser:
    """An HTTPS client that keeps cookies and the CSRF token, and verifies the certificate."""

    def __init__(self, port, certificate, token=""):
        self.port = port
        self.trust = tls.client_context(str(certificate))
        self.cookies = {}
        self.headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}

    @contextmanager
    def open(self, method, path, words=None, headers=None):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.trust, timeout=60)
        try:
            connection.request(
                method,
                path,
                json.dumps(words) if isinstance(words, dict) else words,
                {"Cookie": "; ".join(map("=".join, self.cookies.items())), **self.headers, **(headers or {})},
            )
            yield connection.getresponse()
        finally:
            connection.close()

    def send(self, method, path, words=None, headers=None):
        with self.open(method, path, words, headers) as response:
            for line in response.headers.get_all("Set-Cookie", ()):
                self.cookies.update({name: one.value for name, one in SimpleCookie(line).items()})
            return Reply(response.status, response.headers, response.read().decode())

    def get(self, path):
        return self.send("GET", path)

    def post(self, path, words=None):
        return self.send("POST", path, words)

    def ask(self, op, cluster="shop", **words):
        return self.post(f"/api/v1/clusters/{cluster}/{op}", words)

    def log_in(self, user=USER, password=PASSWORD):
        reply = self.post("/api/v1/session", {"user": user, "password": password})
        self.headers["X-CSRF-Token"] = reply.json.get("csrf", "")
        return reply

    @contextmanager
    def events(self):
        """Yield an iterator of (event name, parsed JSON), without the `alive` events."""
        with self.open("GET", "/api/v1/events") as response:
            assert response.status == 200
            yield (
                (line[7:].strip().decode(), json.loads(response.readline()[6:]))
                for line in response
                if line.startswith(b"event: ") and line != b"event: alive\n"
            )


class RunningConsole:
    def __init__(self, folder, port):
        self.folder = folder
        self.port = port
        self.url = f"https://127.0.0.1:{port}"
        self.certificate = folder / tls.CERTIFICATE
        self.console = self.server = self.loop = None
        self.accounts = {}  # the state of each account that a test has changed

    async def read_account(self, user):
        return self.accounts.get(user, AccountState(1000))

    def stranger(self, token=""):
        return Browser(self.port, self.certificate, token)

    def browser(self, user=USER):
        made = self.stranger()
        assert made.log_in(user).status == 200
        return made

    def end_sessions(self):
        self.console.sessions.open.clear()
        self.loop.call_soon_threadsafe(self.console.wake)

    def journal(self):
        return [json.loads(line) for line in (self.folder / "journal").read_text().splitlines()]


async def passwords(user, password, address):
    return "" if password == PASSWORD else "Authentication failure"


async def probe_loopback_only(address, port, probe=other_consoles._probe):
    """This console runs outside a lab's namespaces, where the addresses of the lab's nodes may be anybody's."""
    return await probe(address, port) if ip_address(address).is_loopback else None


other_consoles._probe = probe_loopback_only


@contextmanager
def serve(clusters, folder, listener=None, **settings):
    """Run a console. `clusters` maps names to control sockets or endpoints; each has replied or failed once
    on entry.
    """
    with listener or listen("127.0.0.1", 0) as listener:
        port = listener.getsockname()[1]
        served = RunningConsole(Path(folder) / f"console-{port}", port)
        certificate = tls.self_signed_context(str(served.folder))
        journal = JournalWriter(str(served.folder / "journal"), lambda text: None)
        given = ConsoleSettings(
            {
                name: [one if isinstance(one, Endpoint) else LocalEndpoint(str(one)) for one in ways]
                for name, ways in clusters.items()
            },
            **{"state_directory": str(served.folder), **settings},
        )

        async def live():
            served.loop = asyncio.get_running_loop()
            served.console = ConsoleState(given, passwords, served.read_account, journal)
            served.server = ConsoleServer(served.console, certificate)
            await served.server.run_until_stopped(listener)

        thread = threading.Thread(target=lambda: asyncio.run(live()), daemon=True)
        thread.start()
        try:
            until(
                lambda: (
                    not thread.is_alive()
                    or served.server
                    and served.server.started
                    and all(feed.serial for feed in served.console.feeds.values())
                )
            )
            assert thread.is_alive()
            yield served
        finally:
            if served.server:
                served.server.should_exit = True
            thread.join(30)
            journal.close()
