"""Writes the unit files of Sundog's own services, and brings the running daemons in line with them.

Every step looks at the host first, so a repeated or interrupted installation does only what is still missing.
"""

import hashlib
import os
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.errors import SundogError
from sundog.linux.python_environment import package_digest
from sundog.linux.service_commands import UNIT_DIRECTORY
from sundog.linux.service_units import FINGERPRINT_VARIABLE, MARKER, ServiceUnit, render_unit
from sundog.linux.systemctl import reload_units, show
from sundog.messages import msg, strerror
from sundog.system.run import Run

JOURNALCTL = "/bin/journalctl"
_JOURNAL_TIMEOUT_S = 20.0
_PROPERTIES = ("ActiveState", "SubState", "UnitFileState", "MainPID", "InvocationID", "NeedDaemonReload")


class ServiceStatus(NamedTuple):
    """A unit as `systemctl show` reports it."""

    active_state: str
    sub_state: str
    file_state: str
    pid: int
    invocation: str
    needs_reload: bool

    @property
    def has_failed(self) -> bool:
        """Whether its daemon has ended by itself, whether or not systemd will start it again."""
        return self.active_state == "failed" or self.sub_state.startswith("auto-restart")


def read_statuses(run: Run, units: Sequence[ServiceUnit]) -> dict[str, ServiceStatus]:
    """Return the status of each unit by its name. Raises CommandFailed."""
    statuses = {}
    for unit, values in zip(units, show(run, [unit.name for unit in units], _PROPERTIES)):
        statuses[unit.name] = ServiceStatus(
            values.get("ActiveState", ""),
            values.get("SubState", ""),
            values.get("UnitFileState", ""),
            int(values.get("MainPID", 0)),
            values.get("InvocationID", ""),
            values.get("NeedDaemonReload") == "yes",
        )
    return statuses


def fingerprint(unit: ServiceUnit, settings: str = "") -> str:
    """Return a value that changes with the code, the unit and `settings`: whenever the daemon needs a restart."""
    return hashlib.sha256(f"{package_digest()}{render_unit(unit, '')}{settings}".encode()).hexdigest()[:16]


def unit_path(unit: ServiceUnit) -> str:
    return os.path.join(UNIT_DIRECTORY, unit.name)


def read_own_file(unit: ServiceUnit) -> str | None:
    """Return the text of the unit's file, or None. Raises SundogError if it is masked, or is the operator's file."""
    path = unit_path(unit)
    if os.path.realpath(path) == os.devnull:
        raise SundogError(
            msg("{unit} is masked", unit=unit.name),
            msg("to use it again, run 'systemctl unmask {unit}'", unit=unit.name),
        )
    try:
        text = Path(path).read_text(encoding="utf-8", errors="replace")
    except FileNotFoundError:
        return None
    if not text.startswith(MARKER.partition(",")[0]):
        raise SundogError(
            msg("{path} was not written by 'sundog init'", path=path),
            msg("move the file away, and keep your settings in a drop-in file"),
        )
    return text


def write_units(run: Run, units: Sequence[ServiceUnit], settings: str = "") -> list[str]:
    """Write the files that differ, and have systemd load them. Return their paths. Raises SundogError."""
    texts = {unit_path(unit): (read_own_file(unit), render_unit(unit, fingerprint(unit, settings))) for unit in units}
    changed = [path for path, (old, new) in texts.items() if old != new]
    for path in changed:
        try:
            write_atomically(path, texts[path][1].encode(), 0o644)
            os.chmod(path, 0o644)
        except OSError as error:
            raise SundogError(
                msg("{path}: {error}", path=path, error=strerror(error)), msg("correct that, then repeat the command")
            ) from None
    if changed or any(status.needs_reload for status in read_statuses(run, units).values()):
        reload_units(run)
    return changed


def is_outdated(unit: ServiceUnit, status: ServiceStatus, settings: str = "") -> bool:
    """Return whether the unit's daemon runs, and was started from other code or settings. Only root can tell."""
    if not status.pid or not unit.module:
        return False
    try:
        environment = Path(f"/proc/{status.pid}/environ").read_bytes().split(b"\0")
    except (FileNotFoundError, ProcessLookupError):
        return False  # it has just ended, and its successor starts from the current files
    return f"{FINGERPRINT_VARIABLE}={fingerprint(unit, settings)}".encode() not in environment


def failure_of(run: Run, unit: ServiceUnit, status: ServiceStatus) -> SundogError:
    """Return the error for a unit that does not run, with the last line that its daemon has written."""
    said = None
    if status.invocation:
        argv = [JOURNALCTL, "--quiet", "--output=cat", "--lines=1", f"_SYSTEMD_INVOCATION_ID={status.invocation}"]
        said = run(argv, timeout_s=_JOURNAL_TIMEOUT_S).out.strip() or None
    return SundogError(
        msg("{unit} has not started", unit=unit.name),
        msg("see 'journalctl -u {unit}', then repeat the command", unit=unit.name),
        said,
    )
