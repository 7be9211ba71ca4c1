"""Remembers the stop commands whose failure a restart has ignored, because a failover will not ignore it.

A record is named after the command and the modification time of its program, so a change of either ends it. It only
causes a warning, and no stop fails because it cannot be written.
"""

import contextlib
import os
import zlib

from sundog.resource import _start_marker
from sundog.resource.parts.exec_shell import program_name


def record_failure(command: str) -> None:
    with contextlib.suppress(OSError):
        os.close(os.open(_locate_record(command), os.O_WRONLY | os.O_CREAT, 0o600))


def forget_failure(command: str) -> None:
    with contextlib.suppress(OSError):
        os.unlink(_locate_record(command))


def has_failed(command: str) -> bool:
    return os.path.exists(_locate_record(command))


def _locate_record(command: str) -> str:
    try:
        modified_ns = os.stat(program_name(command)).st_mtime_ns
    except OSError:
        modified_ns = 0
    return os.path.join(_start_marker.DIRECTORY, f"{zlib.crc32(command.encode()):08x}-{modified_ns}.failed")
