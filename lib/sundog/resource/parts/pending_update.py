"""The record of an update that a start has left pending, and the guard that keeps it from being sent after a stop.

The record is a file that a reboot removes. A retry runs this module as a program, which takes two locks on the file
and then becomes the sending command. The first lock excludes other senders, and the second says that the pid in the
file is valid. A sender takes both and then checks that the file still exists. A stop removes the file and then tests
the second lock. So either the sender sees the stop, or the stop kills the sender. The stop never waits.
"""

import contextlib
import fcntl
import os
import signal
import sys
from collections.abc import Sequence

DIRECTORY = "/var/run/sundog/private"
_SENDER_LOCK = 0
_PID_LOCK = 1
_PID_BYTES = 12
_REASON_BYTES = 1000
_MESSAGE_IDS_BYTES = 4000


class PendingUpdate:
    """All methods raise OSError."""

    def __init__(self, key: str) -> None:
        self._path = f"{DIRECTORY}/pending.{key}"

    def create(self, reason: str) -> None:
        os.close(os.open(self._path, os.O_WRONLY | os.O_CREAT, 0o600))
        self.set_reason(reason)

    def set_reason(self, reason: str) -> None:
        """Record why the update is still pending, unless it has been removed."""
        with contextlib.suppress(FileNotFoundError), open(self._path, "r+b") as file:
            os.pwrite(file.fileno(), _encode_reason(reason), _PID_BYTES)

    def read_reason(self) -> str | None:
        """Return why the update is pending, or None if it is not."""
        try:
            with open(self._path, "rb") as file:
                return _decode_reason(file.read()[_PID_BYTES:])
        except FileNotFoundError:
            return None

    def remove(self) -> None:
        """Remove the record, and kill the command that is sending the update."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(self._path, "r+b") as file:
            os.unlink(self._path)
            if not _try_lock(file.fileno(), _PID_LOCK):
                os.kill(int(file.read(_PID_BYTES)), signal.SIGKILL)

    @property
    def guard(self) -> list[str]:
        """The words before a command that may run only while the update is pending."""
        return [sys.executable, "-I", "-S", __file__, self._path]


def _encode_reason(reason: str) -> bytes:
    """Return the English, and then the same with its IDs. The size is fixed, so one write replaces a reason."""
    # As a program, this module cannot import sundog.
    from sundog.json_lines import encode_line
    from sundog.message_codec import attach

    fields = ((reason.encode(), _REASON_BYTES), (encode_line(attach({"reason": reason})), _MESSAGE_IDS_BYTES))
    return b"".join(data[:size].ljust(size) for data, size in fields)


def _decode_reason(record: bytes) -> str:
    from sundog.json_lines import MalformedLine, decode_line
    from sundog.message_codec import restore

    english = record[:_REASON_BYTES].decode(errors="replace").rstrip()
    try:
        reason = restore(decode_line(record[_REASON_BYTES:])).get("reason")
    except MalformedLine:
        return english
    return reason if reason == english else english


def _try_lock(descriptor: int, offset: int) -> bool:
    try:
        fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, offset)
    except (BlockingIOError, PermissionError):
        return False
    return True


def _execute_if_pending(path: str, command: Sequence[str]) -> None:
    descriptor = os.open(path, os.O_RDWR)
    os.set_inheritable(descriptor, True)  # closing it would release the locks
    if _try_lock(descriptor, _SENDER_LOCK):
        os.pwrite(descriptor, str(os.getpid()).encode().ljust(_PID_BYTES), 0)
        if _try_lock(descriptor, _PID_LOCK) and os.fstat(descriptor).st_nlink:
            os.execv(command[0], list(command))


if __name__ == "__main__":
    with contextlib.suppress(FileNotFoundError):
        _execute_if_pending(sys.argv[1], sys.argv[2:])
    sys.exit(1)
