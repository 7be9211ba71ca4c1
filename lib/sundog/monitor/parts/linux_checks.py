"""Helpers for the host monitors on Linux, which read /proc and /sys in place of running commands."""

from collections.abc import Callable

from sundog.linux import host_statistics
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckInconclusive


def read_linux[Reading](read: Callable[[], Reading]) -> Reading:
    """Return what `read` finds in /proc or /sys. Raises `CheckInconclusive`."""
    try:
        return read()
    except (OSError, LookupError, ValueError) as error:
        raise CheckInconclusive(
            msg("the kernel's statistics cannot be read: {error}", error=error), tells=True
        ) from None


def list_linux_pids(name: str | None = None) -> list[str]:
    """Return the pids of all processes but zombies, optionally by program name. Raises `CheckInconclusive`."""
    processes = read_linux(host_statistics.list_processes)
    return [str(process.pid) for process in processes if name in (None, process.name) and not process.is_zombie]
