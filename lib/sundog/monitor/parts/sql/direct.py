"""A database whose pure Python driver speaks through a Talk, and so keeps its limits of time and bytes."""

from abc import abstractmethod
from contextlib import contextmanager, suppress
from typing import Any, Iterator

from sundog.errors import SundogError
from sundog.monitor.parts.sql.levels import Database, Rows
from sundog.monitor.parts.talk import Call, Talk

LOGOUT_S = 1.0


class Direct(Database):
    @abstractmethod
    def connect(self, talk: Talk, password: str) -> Any:
        """The driver's connection, logged in."""

    @abstractmethod
    def execute(self, connection: Any, call: Call, statement: str) -> Rows:
        """`run`, with the driver's own errors."""

    @abstractmethod
    def meaning(self, error: Exception) -> SundogError:
        """What an error of the driver means."""

    def login(self, call: Call, password: str) -> None:
        talk = call.to(self.p.socket or self.p.host, int(self.p.port))
        try:
            with self._errors():
                connection = self.connect(talk, password)
        except BaseException:
            talk.close()
            raise
        self.close()
        self._talk = talk
        self._connection = connection

    def run(self, call: Call, statement: str) -> Rows:
        self._talk.resume(call)
        with self._errors():
            return self.execute(self._connection, call, statement)

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            self._talk.resume(Call(LOGOUT_S))
            with suppress(SundogError), self._errors():
                self._connection.close()
            self._talk.close()

    @contextmanager
    def _errors(self) -> Iterator[None]:
        try:
            yield
        except SundogError:
            raise
        except Exception as error:  # noqa: BLE001 (a driver raises anything at bytes of another protocol)
            raise self.meaning(error) from None
