"""A client of the example two-sites, which writes all the time and finds the database by its name."""

import contextlib
import itertools
import socket
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

import dns.exception
import dns.resolver
import pg8000.native

from lab.example import PASSWORD
from sunlab.lab import Lab
from sunlab.linux import in_network

NAME = "shop.example.com."
NAME_SERVER = "172.16.1.53"
CONNECTION_ERRORS = (OSError, pg8000.Error)
LOGIN_S = 30.0


class Commit(NamedTuple):
    """An acknowledged row. The database has committed it between the two times."""

    number: int
    address: str
    sent_at: float
    acknowledged_at: float


class OrderClient:
    """Inserts numbered rows from a lab client. It reconnects if a row is not acknowledged within `answer_s`."""

    def __init__(self, lab: Lab, host: str, connect_s: float = 1.0, answer_s: float = 10.0) -> None:
        self.commits: list[Commit] = []
        self._netns = f"/run/netns/{lab.places.client_netns(host)}"
        self._connect_s = connect_s
        self._answer_s = answer_s
        self._address = ""
        self._ended = threading.Event()

    @contextlib.contextmanager
    def writing(self) -> Iterator["OrderClient"]:
        threads = [threading.Thread(target=target) for target in (self._follow_name, self._write)]
        for thread in threads:
            thread.start()
        try:
            yield self
        finally:
            self._ended.set()
            for thread in threads:
                thread.join()

    def _follow_name(self) -> None:
        """Act as a caching resolver, which keeps its last answer while the name server is unreachable."""
        resolver = dns.resolver.Resolver(configure=False)
        resolver.nameservers = [NAME_SERVER]
        wait_s = 0.0
        with in_network(self._netns):
            while not self._ended.wait(wait_s):
                wait_s = 1.0
                with contextlib.suppress(dns.exception.DNSException):
                    answer = resolver.resolve(NAME, "A")
                    (record,) = answer
                    self._address, wait_s = record.address, answer.ttl

    def _write(self) -> None:
        numbers = itertools.count()
        with in_network(self._netns):
            while not self._ended.wait(0.02):
                if self._address:
                    with contextlib.suppress(*CONNECTION_ERRORS):
                        self._write_to(self._address, numbers)

    def _write_to(self, address: str, numbers: Iterator[int]) -> None:
        with socket.create_connection((address, 5432), self._connect_s) as connection:
            connection.settimeout(LOGIN_S)
            database = pg8000.native.Connection("shop", password=PASSWORD, sock=connection, ssl_context=False)
            connection.settimeout(self._answer_s)
            for number in numbers:
                sent_at = time.time()
                database.run(f"INSERT INTO orders (item) VALUES ('{number}')")
                self.commits.append(Commit(number, address, sent_at, time.time()))
                if self._ended.wait(0.2):
                    return
