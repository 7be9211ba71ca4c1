"""Manages COMSTAR, the host's SCSI target: logical units, host and target groups, and iSCSI targets.

A pool cannot be exported while one of its volumes is a logical unit. The commands are stmfadm(8) and itadm(8), and the
parsed messages come from stmfadm.c and itadm.c of illumos.
"""

import os

from sundog.system.run import CommandFailed, CommandResult, Run

STMFADM = "/usr/sbin/stmfadm"
ITADM = "/usr/sbin/itadm"
VOLUME_DIRECTORIES = ("/dev/zvol/rdsk/", "/dev/zvol/dsk/")
QUERY_TIMEOUT_S = 30.0
CHANGE_TIMEOUT_S = 60.0
BUSY = "resource busy"
#: Transient errors: another command is running, or a target needs more than the 9 s that stmfadm waits.
TRANSIENT_ERRORS = (BUSY, "Configuration changed during processing", "Waiting for completion timed out")


def logical_units_of_pool(run: Run, pool: str) -> dict[str, str]:
    """Like `list_logical_units`, for the volumes of one pool or dataset tree. The result is empty if the host has no
    COMSTAR. Raises CommandFailed after a timeout.
    """
    if not os.path.exists(STMFADM):
        return {}
    result = run([STMFADM, "list-lu", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    return {
        volume: unit for volume, unit in _parse_logical_units(result).items() if f"{volume}/".startswith(f"{pool}/")
    }


def list_logical_units(run: Run, online: bool = False) -> dict[str, str]:
    """Map each volume to the GUID of its logical unit; with `online`, only units that are online.

    Raises CommandFailed.
    """
    result = run([STMFADM, "list-lu", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result, "svcadm enable svc:/system/stmf:default")
    if BUSY in result.err:  # the exit status covers only the last unit, and a busy unit is listed without its file
        raise CommandFailed(result._replace(rc=1))
    return _parse_logical_units(result, online)


def _parse_logical_units(result: CommandResult, online: bool = False) -> dict[str, str]:
    unit_by_volume = {}
    unit = ""
    state = ""
    for line in result.out.splitlines() if result.ok else ():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key == "LU Name":
            unit = value
        elif key == "Operational Status":
            state = value
        volume = next((value[len(directory) :] for directory in VOLUME_DIRECTORIES if value.startswith(directory)), "")
        if key == "Data File" and volume and (state == "Online" or not online):
            unit_by_volume[volume] = unit
    return unit_by_volume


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
    result = run([STMFADM, f"list-{kind}", "-v"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    group_by_member = {}
    group = ""
    for line in result.out.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key in ("Host Group", "Target Group"):
            group = value
        elif key == "Member":
            group_by_member[value] = group
    return group_by_member


def run_change(run: Run, *argv: str, fine: str = "") -> CommandResult:
    """Run a command that changes the configuration. Raises CommandFailed, unless the error message contains `fine`."""
    result = run(argv, timeout_s=CHANGE_TIMEOUT_S)
    if not result.ok and not (fine and fine in result.said):
        raise CommandFailed(result)
    return result
