"""Manages COMSTAR, the host's SCSI target: logical units, host and target groups, and iSCSI targets.

A pool cannot be exported while one of its volumes is a logical unit. The commands are stmfadm(8) and itadm(8), and the
parsed messages come from stmfadm.c and itadm.c of illumos.
"""

import os
from typing import NamedTuple

from sundog.system._answers import require_end
from sundog.system.run import CommandFailed, CommandResult, Run

STMFADM = "/usr/sbin/stmfadm"
ITADM = "/usr/sbin/itadm"
VOLUME_DIRECTORIES = ("/dev/zvol/rdsk/", "/dev/zvol/dsk/")
QUERY_TIMEOUT_S = 30.0
CHANGE_TIMEOUT_S = 60.0
BUSY = "resource busy"
#: Transient errors: another command is running, or a target needs more than the 9 s that stmfadm waits.
TRANSIENT_ERRORS = (BUSY, "Configuration changed during processing", "Waiting for completion timed out")
UNREGISTERED = "unregistered"


class LogicalUnit(NamedTuple):
    """`volume` is "" for a unit in a file, and for an unregistered one, of which only the views are left."""

    guid: str
    volume: str = ""
    state: str = ""
    view_count: int | None = None  # None if stmfadm could not count them
    file: str = ""  # the file that has the unit's data, or else its metadata, if that is not a volume


def logical_units_of_pool(run: Run, pool: str) -> dict[str, str]:
    """Like `list_logical_units`, for the volumes of one pool or dataset tree. The result is empty if the host has no
    COMSTAR. Raises CommandFailed if the listing is incomplete.
    """
    if not os.path.exists(STMFADM):
        return {}
    result = run([STMFADM, "list-lu", "-v"], timeout_s=QUERY_TIMEOUT_S)
    _require_complete(require_end(result))
    return {
        volume: unit for volume, unit in _parse_logical_units(result).items() if f"{volume}/".startswith(f"{pool}/")
    }


def list_logical_units(run: Run, online: bool = False) -> dict[str, str]:
    """Map each volume to the GUID of its logical unit; with `online`, only units that are online.

    Raises CommandFailed.
    """
    return _map_volumes(read_units(run), online)


def read_units(run: Run) -> list[LogicalUnit]:
    """Return all logical units of the host. Raises CommandFailed."""
    result = run([STMFADM, "list-lu", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result, "svcadm enable svc:/system/stmf:default")
    _require_complete(result)
    return _parse_units(result.out)


def _require_complete(result: CommandResult) -> None:
    if BUSY in result.err or "properties failed" in result.err:
        # the exit status covers only the last unit, and a busy unit is listed without its file
        raise CommandFailed(result._replace(rc=1))


def _parse_logical_units(result: CommandResult) -> dict[str, str]:
    return _map_volumes(_parse_units(result.out) if result.ok else [], online=False)


def _map_volumes(units: list[LogicalUnit], online: bool) -> dict[str, str]:
    return {unit.volume: unit.guid for unit in units if unit.volume and (unit.state == "Online" or not online)}


def _parse_units(listing: str) -> list[LogicalUnit]:
    units: list[LogicalUnit] = []
    for line in listing.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key == "LU Name":
            units.append(LogicalUnit(value))
        elif units and key == "Operational Status":
            units[-1] = units[-1]._replace(state=value)
        elif units and key == "View Entry Count" and value.isdigit():
            units[-1] = units[-1]._replace(view_count=int(value))
        elif units and key == "Data File" and value.startswith(VOLUME_DIRECTORIES):
            units[-1] = units[-1]._replace(volume=value.split("/", 4)[4])
        elif units and key in ("Data File", "Meta File") and value.startswith("/") and not value.startswith("/dev/"):
            units[-1] = units[-1]._replace(file=units[-1].file or value)
    return units


def list_targets(run: Run) -> dict[str, str]:
    """Map each target to its state: "Online", "Offline" or a transitional state. Raises CommandFailed."""
    result = run([STMFADM, "list-target", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result, "svcadm enable svc:/system/stmf:default")
    states = {}
    target = ""
    for line in result.out.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key == "Target":
            target = value
        elif key == "Operational Status":
            states[target] = value
    return states


def list_group_members(run: Run, kind: str) -> dict[str, str]:
    """Map each initiator (`kind` "hg") or target ("tg") to its one group. Raises CommandFailed."""
    return {member: group for group, members in list_groups(run, kind).items() for member in members}


def list_groups(run: Run, kind: str) -> dict[str, list[str]]:
    """Map each host group (`kind` "hg") or target group ("tg") to its members. Raises CommandFailed."""
    result = run([STMFADM, f"list-{kind}", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    groups: dict[str, list[str]] = {}
    members: list[str] = []
    for line in result.out.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key in ("Host Group", "Target Group"):
            members = groups.setdefault(value, [])
        elif key == "Member":
            members.append(value)
    return groups


def run_change(run: Run, *argv: str, fine: str = "") -> CommandResult:
    """Run a command that changes the configuration. Raises CommandFailed, unless the error message contains `fine`."""
    result = run(argv, timeout_s=CHANGE_TIMEOUT_S)
    if not result.ok and not (fine and fine in result.said):
        raise CommandFailed(result)
    return result
