"""What the types that mount share: is it mounted, mount it, unmount it or say who is in the way, does it answer.

A look reads the mount table, which asks no file system; only then df(1) asks the one it is about, in a process that is
ended in time. df finds that by the device numbers of the table (df.c, devid_matches), so no other one can hang it.
"""

import os
import re
import time
from typing import Optional

from sundog.config.fields import Field, TablePath, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Condition, Problem, State
from sundog.resource.parts import holding
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed, Done
from sundog.solaris.storage import mnttab

UMOUNT = "/usr/sbin/umount"
DF = "/usr/sbin/df"
UNMOUNT_S = 120.0
ANSWER_S = 10.0
SECOND_LOOK_S = 600.0  # watch.within shortens it
BUSY_PAUSES_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0)
FULL = 95  # percent, from which an operator is told


class PlaceTaken(ConfigProblem):
    """Another file system is mounted where this one is to be."""


class FileSystemBusy(SundogError):
    """It cannot be unmounted: somebody uses it."""


class Mountpoint(TablePath):
    """Where a file system is mounted."""

    kind = "the place of a file system"
    example = "/shop"
    exclusive = "mountpoint"


class MountOptions(Field):
    """What follows -o of mount(8)."""

    kind = "options of mount(8)"
    example = "noatime,logging"

    @classmethod
    def objection(cls, text: str) -> str:
        if "bg" in text.split(","):
            return "with bg a mount that fails counts as made, and what needs it would write to the empty folder"
        return strangers(text, ",=_-.:/") if text else "it is empty"

    @property
    def refusal(self) -> str:
        """mount(8) succeeds with m (ufs/mount/mount.c, MS_NOMNTTAB), and the next host would mount it as well."""
        hidden = "m" in self.split(",")
        return "with m the mount table does not list the mount, so a stop would leave it mounted" if hidden else ""


def there(host: Host, place: str) -> Optional[mnttab.Mount]:
    """What is mounted at a place; the last one hides the others. Raises CommandFailed."""
    return next((one for one in reversed(mnttab.mounts(host.run)) if one.place == place), None)


def is_mounted(host: Host, source: str, place: str) -> bool:
    """Raises PlaceTaken where something else is, CommandFailed."""
    found = there(host, place)
    if found is not None and found.source != source:
        raise PlaceTaken(f"{found.source} is mounted on {place}, where {source} is to be", f"umount {place}")
    return found is not None


def refuse_link(place: str) -> None:
    """Raises ConfigProblem."""
    if os.path.realpath(place) != place:
        raise ConfigProblem(
            f"a part of {place} is a symbolic link, and this host does not list it by that name",
            f"write {os.path.realpath(place)}",
        )


def mount(host: Host, kind: str, source: str, place: str, options: str, timeout_s: float) -> Done:
    """What mount(8) says of it; a folder for it is made where there is none. Raises ConfigProblem, OSError."""
    refusal = MountOptions(options).refusal
    if refusal:
        raise ConfigProblem(f"{source} is not mounted: {refusal}", "remove that option")
    refuse_link(place)
    os.makedirs(place, 0o755, exist_ok=True)
    return host.run(
        [mnttab.MOUNT, "-F", kind, *(["-o", options] if options else []), source, place], timeout_s=timeout_s
    )


def unmount(host: Host, source: str, place: str, within_s: float = UNMOUNT_S, deaf: bool = False) -> None:
    """Success if it is not mounted. `deaf`: by force, if it does not answer. Raises FileSystemBusy, CommandFailed."""
    for pause_s in (*BUSY_PAUSES_S, None):
        found = there(host, place)
        if found is None or found.source != source:
            return
        done = host.run([UMOUNT, place], timeout_s=within_s)
        # What waits for a silent server keeps the mount busy for ever.
        if deaf and not done.ok and (done.timed_out or look(host, source, place).condition is not Condition.ONLINE):
            done = host.run([UMOUNT, "-f", place], timeout_s=within_s)
        if done.ok:
            return
        if "busy" not in done.said.lower():
            # NFSv3 unmounts first, and then waits to tell the server (nfs/umount/umount.c, inform_server).
            if there(host, place) != found:
                return
            raise CommandFailed(done)
        if pause_s is None:
            break
        # Processes that were told to end a moment ago may not be gone yet.
        time.sleep(pause_s)
    raise busy(host, source, place)


def busy(host: Host, source: str, place: str, pool: str = "") -> FileSystemBusy:
    """With those who use it."""
    try:
        named = ", ".join(holders(host, place, pool, everybody=True))
    except SundogError as error:
        # Busy is what the operator must know first.
        named = f"by whom could not be found out: {error.what}"
    return FileSystemBusy(
        f"{source} is not unmounted: {place} is in use{f' ({named})' if named else ''}",
        f"end what uses it: fuser -cu {place}",
    )


def holders(host: Host, place: str, pool: str = "", everybody: bool = False) -> list[str]:
    """Who would hold up the unmount; nobody where nothing is mounted: fuser would name the users of what is above.

    `pool`: what is mounted of it below goes along.
    """
    if there(host, place) is None:
        return []
    return [*holding.processes(host, [place], everybody), *holding.mounts(host, [place], pool, everybody)]


def look(host: Host, source: str, place: str) -> State:
    """Is it mounted there, and does it answer? Raises CommandFailed, CommandNotRun."""
    found = there(host, place)
    if found is None:
        return State(Condition.OFFLINE, f"{source} is not mounted on {place}")
    if found.source != source:
        return State(Condition.FAILED, f"{found.source} is mounted on {place}, not {source}")
    done = host.run([DF, "-k", place], timeout_s=ANSWER_S)
    if done.timed_out:
        return State(Condition.UNKNOWN, f"{source} does not answer on {place}")
    if not done.ok:
        return State(Condition.FAILED, f"{place}: {done.last_line}")
    used = re.search(r"\s(\d+)%", done.out)
    full = used is not None and int(used[1]) >= FULL
    return State(
        Condition.ONLINE,
        f"mounted on {place}",
        warning=f"{source} is more than {FULL - 1} % full: free space on {place}" if full else "",
    )


def left_here(host: Host, source: str, place: str) -> list[Problem]:
    """What a standby says of its place: it must be free there, and no link."""
    found = there(host, place)
    if found is None:
        try:
            refuse_link(place)
        except ConfigProblem as wrong:
            return [Problem(wrong.what, wrong.remedy)]
        return []
    if found.source == source:
        return [Problem(f"{source} is mounted on {place} here although its group does not run here", f"umount {place}")]
    return [Problem(f"{found.source} is mounted on {place} here, where {source} is to be", f"umount {place}")]
