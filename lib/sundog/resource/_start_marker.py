"""Marks the resources that have begun a start that no stop command has undone yet.

Sundog cannot see what an operator's start command has set up, so only the success of the stop command, or an
operator's confirmation, removes the marker. The markers are files in /var/run: they outlast a restart of the
coordinator, and end with the host's boot. A resource that has one never counts as stopped
(resource/_callers/observation.py).
"""

import contextlib
import os
from typing import Iterator

from sundog.directories import PRIVATE, RUN, make_directory
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.resource._unit_name import split_unit_name
from sundog.system.lock import exclusive_lock, is_locked

DIRECTORY = f"{RUN}/{PRIVATE}/starts"


class StartMarker:
    """The marker of the resource whose unit has this name."""

    def __init__(self, unit_name: str) -> None:
        _, group, resource = split_unit_name(unit_name)
        self._path = os.path.join(DIRECTORY, f"{group}.{resource}.started")
        self._lock_path = os.path.join(DIRECTORY, f"{group}.{resource}.lock")

    def exists(self) -> bool:
        return os.path.exists(self._path)

    @contextlib.contextmanager
    def starting(self) -> Iterator[None]:
        """Create the marker before a start. Raises SundogError."""
        self._create()
        with exclusive_lock(self._lock_path, wait=True):
            yield

    @contextlib.contextmanager
    def stopping(self) -> Iterator[None]:
        """Remove the marker after a stop that raises no error. A stop beside a running start proves nothing."""
        is_starting = is_locked(self._lock_path)
        yield
        if not is_starting:
            self.remove()

    def adopt(self) -> None:
        """Create the marker for a running resource if a release before 0.6.0 has started it. Raises SundogError."""
        if not os.path.exists(self._lock_path):
            self._create()

    def remove(self) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self._path)

    def _create(self) -> None:
        try:
            make_directory(DIRECTORY, 0o700)
            for path in (self._path, self._lock_path):
                os.close(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600))
        except OSError as error:
            raise SundogError(
                msg("cannot write {path}: {error}", path=self._path, error=strerror(error)), f"df -h {RUN}"
            ) from None
