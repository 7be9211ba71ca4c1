"""Asks pkg(1) for the versions of the core packages of a host, a zone or an image. Calls block.

A running zone is asked with its own pkg, because the host's must not touch that image (_package_data.py). That is too
slow for a health check, which therefore reads a record of the last answer. The record is in the zonepath, where the
zone cannot write and the next owner finds it.
"""

import contextlib
import os
import re
from collections.abc import Callable, Mapping

from sundog.atomic_files import write_atomically
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import _untrusted, _untrusted_files
from sundog.system.run import CommandFailed, CommandResult, Run
from sundog.text import clean

PKG = "/usr/bin/pkg"
HOST_ROOT = "/"
#: Every image has this package. It changes with every update of the kernel and libc.
BASE_PACKAGE = "SUNWcs"
#: The attach compares `entire`, which names no versions on OmniOS. The others are built together with the kernel.
_NAMES = ("entire", BASE_PACKAGE, "system/library")
_LIST = ("list", "-Hv", "--no-refresh", *(f"pkg:/{name}" for name in _NAMES))
_ROW = re.compile(rf"^pkg://[^/\s]{{1,255}}/({'|'.join(_NAMES)})@(\d[\d.,:TZ-]{{0,80}}) ", re.MULTILINE | re.ASCII)
_PARTIAL = 3  # the exit status if one of the packages is not installed
_TIMEOUT_S = 60.0
_MAX_REASON_LENGTH = 300

#: The last answer for each root, with the time at which pkg had last modified that image.
_answers: dict[str, tuple[int | None, dict[str, str]]] = {}


def list_on_host(run: Run) -> dict[str, str]:
    """Raises SundogError."""
    return _list_if_modified(HOST_ROOT, lambda: run([PKG, *_LIST], timeout_s=_TIMEOUT_S))


def list_in_zone(run: Run, name: str, zonepath: str) -> dict[str, str]:
    """Ask a running zone. Raises SundogError."""
    from sundog.solaris.zone import services

    return _list_if_modified(f"{zonepath}/root", lambda: services.run_inside(run, name, PKG, _LIST))


def list_in_image(run: Run, image: str) -> dict[str, str]:
    """The image must have passed the safeguards of _package_data.py. Raises SundogError."""
    return _parse(image, run(_untrusted.Reply([PKG, "-R", image, *_LIST]), timeout_s=_TIMEOUT_S))


def _list_if_modified(root: str, ask: Callable[[], CommandResult]) -> dict[str, str]:
    """pkg(1) documents that every change of an image sets the time of var/pkg/modified."""
    modified_at = None
    with contextlib.suppress(OSError), _untrusted_files.open_below(root, "var/pkg/modified") as fd:
        modified_at = os.fstat(fd).st_mtime_ns
    if root not in _answers or _answers[root][0] != modified_at:
        _answers[root] = (modified_at, _parse(root, ask()))
    return _answers[root][1]


def _parse(root: str, result: CommandResult) -> dict[str, str]:
    versions = dict(_ROW.findall(result.out))
    if result.rc not in (0, _PARTIAL) or BASE_PACKAGE not in versions:
        reason = clean(result.said, _MAX_REASON_LENGTH) or CommandFailed(result).what
        raise SundogError(
            msg("the versions of the core packages in {root} are unknown: {reason}", root=root, reason=reason),
            msg("see 'pkg list {package}' in that zone or on that host", package=BASE_PACKAGE),
        )
    return versions


def rank_version(version: str) -> list[int]:
    """Return the numbers of a package's branch and timestamp. A later version compares greater."""
    return [int(number) for number in re.findall(r"\d+", version.partition("-")[2])]


def record_path(zonepath: str) -> str:
    return f"{zonepath}/sundog-core-package"


def read_record(zonepath: str) -> str:
    """Return the zone's base package as NAME@VERSION, or "" if the zone has never answered."""
    with contextlib.suppress(FileNotFoundError), open(record_path(zonepath), encoding="ascii") as file:
        return file.read()
    return ""


def write_record(zonepath: str, *listings: Mapping[str, str]) -> None:
    """Record the oldest base package of the listings. If the pool is full, the next call tries again."""
    oldest = min((versions[BASE_PACKAGE] for versions in listings), key=rank_version)
    record = f"{BASE_PACKAGE}@{oldest}"
    with contextlib.suppress(OSError):
        if read_record(zonepath) != record:
            write_atomically(record_path(zonepath), record.encode())
