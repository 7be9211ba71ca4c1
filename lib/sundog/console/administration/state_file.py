"""A private JSON file with a list of records, which only the console writes."""

import json
import os
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from sundog.atomic_files import write_atomically
from sundog.config.install import write_failure_hint
from sundog.console.service_remedies import restart_command
from sundog.errors import SundogError
from sundog.messages import msg, strerror


class StateUnavailable(SundogError):
    """The file cannot be read or written."""


class StateFile[T]:
    """`records` are the file's contents. A damaged file counts as empty, and is never overwritten."""

    def __init__(self, path: str, parse: Callable[[Any], T]) -> None:
        self._path = path
        self._damage: str | None = None
        self.records: list[T] = []
        try:
            with open(path, "rb") as file:
                self.records = [parse(record) for record in json.load(file)["records"]]
        except FileNotFoundError:
            pass
        except (OSError, ValueError, TypeError, KeyError) as error:
            self._damage = msg("{path} cannot be read: {error}", path=path, error=error)

    def check(self) -> None:
        """Raise `StateUnavailable` if the file was damaged when the console started."""
        if self._damage:
            raise StateUnavailable(
                self._damage,
                msg("repair or remove the file, and run '{command}'", command=restart_command("console")),
            )

    def write(self, records: Iterable[T], encode: Callable[[T], Mapping[str, Any]]) -> None:
        """Replace the records. Raise `StateUnavailable`, and change nothing, if they cannot be stored."""
        self.check()
        records = list(records)
        text = json.dumps({"records": [encode(record) for record in records]}, indent=1)
        try:
            write_atomically(self._path, text.encode())
        except OSError as error:
            hint = write_failure_hint(os.path.dirname(self._path))
            raise StateUnavailable(
                msg("{path} cannot be written: {error}", path=self._path, error=strerror(error)), hint
            ) from None
        self.records = records
