"""COMSTAR, the host's SCSI target: logical units, who sees them, and iSCSI targets (stmfadm(8), itadm(8)).

A volume of a pool that is a logical unit keeps the pool from being exported. Texts: stmfadm.c and itadm.c of illumos.
"""

import os

from sundog.solaris.run import CommandFailed, Done, Run

STMFADM = "/usr/sbin/stmfadm"
ITADM = "/usr/sbin/itadm"
VOLUMES = ("/dev/zvol/rdsk/", "/dev/zvol/dsk/")
LOOK_S = 30.0
CHANGE_S = 60.0
BUSY = "resource busy"
#: Refusals that pass: another command is at work, or a target needs more than the 9 s that stmfadm waits.
PASSING = (BUSY, "Configuration changed during processing", "Waiting for completion timed out")


def of(run: Run, pool: str) -> dict[str, str]:
    """As `served`, of one pool; none where the host has no COMSTAR."""
    if not os.path.exists(STMFADM):
        return {}
    done = run([STMFADM, "list-lu", "-v"], timeout_s=LOOK_S)
    return {volume: unit for volume, unit in _volumes(done).items() if volume.partition("/")[0] == pool}


def served(run: Run, online: bool = False) -> dict[str, str]:
    """Volume -> the GUID of the logical unit that it is; `online`: only those that answer. Raises CommandFailed."""
    done = run([STMFADM, "list-lu", "-v"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done, "svcadm enable svc:/system/stmf:default")
    if BUSY in done.err:  # its status is that of the last unit, and a busy one is listed without its file
        raise CommandFailed(done._replace(rc=1))
    return _volumes(done, online)


def _volumes(done: Done, online: bool = False) -> dict[str, str]:
    found = {}
    unit = ""
    state = ""
    for line in done.out.splitlines() if done.ok else ():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key == "LU Name":
            unit = value
        elif key == "Operational Status":
            state = value
        volume = next((value[len(folder) :] for folder in VOLUMES if value.startswith(folder)), "")
        if key == "Data File" and volume and (state == "Online" or not online):
            found[volume] = unit
    return found


def targets(run: Run) -> dict[str, str]:
    """Target -> "Online", "Offline" or on the way there. Raises CommandFailed."""
    done = run([STMFADM, "list-target", "-v"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done, "svcadm enable svc:/system/stmf:default")
    found = {}
    target = ""
    for line in done.out.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key == "Target":
            target = value
        elif key == "Operational Status":
            found[target] = value
    return found


def groups(run: Run, kind: str) -> dict[str, str]:
    """Initiator (`kind` "hg") or target ("tg") -> the one group that it is in. Raises CommandFailed."""
    done = run([STMFADM, f"list-{kind}", "-v"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    found = {}
    group = ""
    for line in done.out.splitlines():
        key, _, value = (part.strip() for part in line.partition(":"))
        if key in ("Host Group", "Target Group"):
            group = value
        elif key == "Member":
            found[value] = group
    return found


def change(run: Run, *argv: str, fine: str = "") -> Done:
    """Carry it out; `fine`: a refusal in these words is none. Raises CommandFailed."""
    done = run(argv, timeout_s=CHANGE_S)
    if not done.ok and not (fine and fine in done.said):
        raise CommandFailed(done)
    return done
