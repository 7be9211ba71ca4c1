"""Base class for databases with a pure Python driver, which uses a `ServerConnection` and so keeps to its time and size
limits.
"""

from abc import abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from sundog.errors import SundogError
from sundog.monitor.parts.connection import CheckContext, ServerConnection
from sundog.monitor.parts.sql.database_check import Database, Rows

LOGOUT_S = 1.0


class InProcessDatabase(Database):
    @abstractmethod
    def connect(self, talk: ServerConnection, password: str) -> Any:
        """Log in and return the driver's connection."""

    @abstractmethod
    def execute(self, connection: Any, call: CheckContext, statement: str) -> Rows:
        """Run one statement as `run` does, but raise the driver's own errors."""

    @abstractmethod
    def translate_error(self, error: Exception) -> SundogError:
        """Convert an error of the driver into a check error."""

    def login(self, call: CheckContext, password: str) -> None:
        transport = call.to(self.params.socket or self.params.host, int(self.params.port))
        try:
            with self._translate_errors():
                connection = self.connect(transport, password)
        except BaseException:
            transport.close()
            raise
        self.close()
        self._transport = transport
        self._connection = connection

    def run(self, call: CheckContext, statement: str) -> Rows:
        self._transport.resume(call)
        with self._translate_errors():
            return self.execute(self._connection, call, statement)

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            self._transport.resume(CheckContext(LOGOUT_S))
            with suppress(SundogError), self._translate_errors():
                self._connection.close()
            self._transport.close()

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        try:
            yield
        except SundogError:
            raise
        except Exception as error:  # noqa: BLE001 (a driver may raise any error on another protocol's data)
            raise self.translate_error(error) from None
