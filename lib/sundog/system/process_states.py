"""Reads from proc(5) whether a process is stopped, in the format of Solaris or of Linux."""

import struct
from typing import Any, Optional, Sequence

from sundog.errors import SundogError
from sundog.system.run import CommandResult, Run

#: prheader_t: the number of the entries that follow, and the size of one.
_HEADER = struct.Struct("@2l")
#: In lwpsinfo_t, pr_sname follows the flags, the ID, two addresses, pr_stype and pr_state.
_STATE_OFFSET = struct.calcsize("@2i2P2c")


class LocalRun:
    """A `Run` whose commands see this host's processes, so that an adapter may read /proc instead of running ps."""

    def __init__(self, run: Run) -> None:
        self._run = run

    def __call__(self, argv: Sequence[str], **options: Any) -> CommandResult:
        return self._run(argv, **options)


def is_stopped(pid: int, proc: str = "/proc") -> Optional[bool]:
    """Return whether a signal or a debugger has stopped the process, or None if it has exited. Raises SundogError."""
    try:
        states = set(_read_state_letters(f"{proc}/{pid}")) - set(b"ZX")
    except (FileNotFoundError, ProcessLookupError):
        return None
    except (OSError, struct.error) as error:
        raise SundogError(f"{proc}/{pid}: {getattr(error, 'strerror', error)}") from None
    return states <= set(b"Tt") if states else None


def _read_state_letters(directory: str) -> bytes:
    """Return the letter that ps(1) shows for each thread, or on Linux for the first one."""
    try:
        # Unlike psinfo, this file needs no lock on the address space, which a hung process may hold.
        with open(f"{directory}/lpsinfo", "rb") as file:
            table = file.read()
    except FileNotFoundError:
        with open(f"{directory}/stat", "rb") as file:
            return file.read().rpartition(b") ")[2][:1]
    _, entry_bytes = _HEADER.unpack_from(table)
    return table[_HEADER.size + _STATE_OFFSET :: entry_bytes]
