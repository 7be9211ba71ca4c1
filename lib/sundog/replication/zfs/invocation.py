"""Runs the zfs command, and turns its error messages into a `ZfsFailure`. Its exit status is 1 for every failure."""

import re
import signal
import time
from collections.abc import Sequence

from sundog.messages import msg
from sundog.replication.zfs.interface import IsCancelled, ZfsError, ZfsFailure
from sundog.solaris.storage.zfs import ZFS
from sundog.solaris.storage.zpool import ZPOOL
from sundog.system.process import FOREVER
from sundog.system.run import CommandNotRun, CommandResult, run, spawn, start_command

TIMEOUT_S = 300.0
#: Each change waits for a transaction group. Commands that run at the same time share one.
CONCURRENT_COMMANDS = 4
#: A cancelled transfer has this long to notice its closed pipe and to clean up, before its command is killed.
CANCEL_GRACE_S = 2.0

#: The first pattern that matches decides. The phrases are those of libzfs_util.c, libzfs_sendrecv.c and zfs_main.c.
_FAILURES = (
    (ZfsFailure.SUSPENDED, r"I/O is currently suspended"),
    (ZfsFailure.CANNOT_RESUME, r"cannot resume send"),
    (ZfsFailure.NO_SPACE, r"out of space|quota exceeded|No space left|size is (greater|less) than"),
    (ZfsFailure.MODIFIED, r"has been modified"),
    (ZfsFailure.WRONG_BASE, r"match incremental source|not an earlier snapshot|is not earlier than"),
    (ZfsFailure.HAS_DEPENDENTS, r"has children|has dependent clones|more recent snapshots|snapshot is cloned"),
    (ZfsFailure.KEY, r"key must be loaded|key not loaded|encryption key|encryption root|Key load error"),
    (ZfsFailure.BUSY, r"is busy|Device busy|resource busy|partially-complete state|being held"),
    (ZfsFailure.EXISTS, r"already exists|' exists|bookmark exists|conflicting snapshot|snapshot name .* conflicts"),
    (ZfsFailure.NOT_FOUND, r"does not exist|no such pool|could not find any snapshots"),
    (ZfsFailure.BROKEN_STREAM, r"(invalid|incomplete) (backup )?stream|read from stream|checksum mismatch|Broken pipe"),
    (ZfsFailure.BROKEN_STREAM, r"signal received|invalid stream"),
    (ZfsFailure.UNSUPPORTED, r"must be upgraded|unsupported|not supported|invalid option|unrecognized command"),
)
_NAME = re.compile(r"[A-Za-z][\w.: /-]*([@#][\w.: -]+)?", re.ASCII)
_PROPERTY = re.compile(r"[\w.:][\w.:@ -]*", re.ASCII)


def check_name(name: str, separator: str = "") -> str:
    """Return a name after checking that it has this separator (@, # or none), and that zfs reads it as one name.

    For `zfs destroy`, "a@b%c" is a range of snapshots, and a name without @ is a whole dataset.
    """
    match = _NAME.fullmatch(name)
    if match is None or (match.group(1) or "")[:1] != separator:
        raise ZfsError(ZfsFailure.OTHER, "use the name", repr(name))
    return name


def check_property(prop: str) -> str:
    if not _PROPERTY.fullmatch(prop):
        raise ZfsError(ZfsFailure.OTHER, "use the property", repr(prop))
    return prop


def classify(message: str) -> ZfsFailure:
    # Names may contain spaces, and thus any phrase.
    words = re.sub(r"'[^'\n]*'", "''", message)
    return next((failure for failure, pattern in _FAILURES if re.search(pattern, words)), ZfsFailure.OTHER)


def check_result(result: CommandResult, action: str, name: str, harmless: Sequence[str] = ()) -> str:
    """Return the output of a command, or raise its error. Error lines with a `harmless` phrase do not count."""
    if result.ok:
        return result.out
    if result.timed_out:
        raise ZfsError(
            ZfsFailure.TIMED_OUT, action, name, msg("zfs did not end within {took_s:.0f} s", took_s=result.took_s)
        )
    if result.rc == -signal.SIGPIPE:
        raise ZfsError(ZfsFailure.BROKEN_STREAM, action, name, "Broken pipe")
    lines = result.err.partition("usage:")[0].strip().splitlines()
    errors = [line for line in lines if not any(phrase in line for phrase in harmless)]
    if result.rc == 1 and lines and not errors:
        return result.out
    said = " ".join(errors[:2]) or msg("zfs ended with status {status}", status=result.rc)
    raise ZfsError(classify("\n".join(errors)), action, name, said)


def call_zfs(action: str, name: str, *arguments: str, harmless: Sequence[str] = ()) -> str:
    """Run zfs and return its output. `action` and `name` are for the error message."""
    try:
        return check_result(run([ZFS, *arguments], timeout_s=TIMEOUT_S), action, name, harmless)
    except CommandNotRun as error:
        raise ZfsError(ZfsFailure.OTHER, action, name, error.what) from error


def read_altroot(pool: str) -> str:
    """Return what zfs prints before the pool's mount points; usually nothing."""
    try:
        result = run([ZPOOL, "list", "-H", "-o", "altroot", pool], timeout_s=TIMEOUT_S)
    except CommandNotRun as error:
        raise ZfsError(ZfsFailure.OTHER, "read", pool, error.what) from error
    altroot = check_result(result, "read", pool).removesuffix("\n")
    return "" if altroot in ("-", "/") else altroot


def call_zfs_for_each(action: str, names: Sequence[str], *arguments: str, harmless: Sequence[str] = ()) -> None:
    """Run zfs once for each name, which follows the arguments. Several commands run at a time.

    A name that is busy or has dependents fails the call only at the end, or it would keep all later names for ever.
    """
    obstacle = None
    for first in range(0, len(names), CONCURRENT_COMMANDS):
        batch = names[first : first + CONCURRENT_COMMANDS]
        waits = []
        try:
            for name in batch:
                waits.append(start_command([ZFS, *arguments, name], timeout_s=TIMEOUT_S))
        except CommandNotRun as error:
            raise ZfsError(ZfsFailure.OTHER, action, batch[0], error.what) from error
        finally:
            results = [wait() for wait in waits]
        for name, result in zip(batch, results):
            try:
                check_result(result, action, name, harmless)
            except ZfsError as error:
                if error.failure not in (ZfsFailure.BUSY, ZfsFailure.HAS_DEPENDENTS):
                    raise
                obstacle = obstacle or error
    if obstacle is not None:
        raise obstacle


def call_zfs_with_stream(
    action: str,
    name: str,
    arguments: Sequence[str],
    is_cancelled: IsCancelled,
    *,
    stdin: int | None = None,
    stdout: int | None = None,
) -> None:
    """Run zfs on these descriptors, without a time limit."""
    kill_at = FOREVER

    def must_be_killed() -> bool:
        nonlocal kill_at
        if is_cancelled():
            kill_at = min(kill_at, time.monotonic() + CANCEL_GRACE_S)
        return time.monotonic() >= kill_at

    def start(argv: Sequence[str], _stdin: int | None, out: int, err: int) -> int:
        return spawn(argv, stdin, out if stdout is None else stdout, err)

    if is_cancelled():
        raise ZfsError(ZfsFailure.CANCELLED, action, name)
    try:
        result = run([ZFS, *arguments], timeout_s=FOREVER, over=must_be_killed, start=start)
    except CommandNotRun as error:
        raise ZfsError(ZfsFailure.OTHER, action, name, error.what) from error
    if not result.ok and is_cancelled():
        raise ZfsError(ZfsFailure.CANCELLED, action, name)
    check_result(result, action, name)
