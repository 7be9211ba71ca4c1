"""Finds the running `zfs send`, `zfs receive` and `zfs diff` commands of the global zone, and the pool of each.

Such a command holds its pool for as long as it runs, so that an export fails (spa.c, spa_export_common). It has only
/dev/zfs open, and fuser(8) does not find it. Each of them ends at a signal (issig in dmu_send.c, dmu_recv.c and
dmu_diff.c).
"""

import re
import zlib
from collections.abc import Sequence
from typing import NamedTuple

from sundog.system import _untrusted
from sundog.system._answers import require_end
from sundog.system.run import CommandFailed, Run
from sundog.text import clean

PGREP = "/usr/bin/pgrep"
PARGS = "/usr/bin/pargs"
QUERY_TIMEOUT_S = 20.0
_SUBCOMMANDS = ("send", "receive", "recv", "diff")
_ARGUMENT = re.compile(r"^argv\[[0-9]+\]: (.*)$", re.MULTILINE)
#: A version, a checksum, a length, and a packed and compressed nvlist (dsl_dataset.c, get_receive_resume_stats).
_RESUME_TOKEN = re.compile(r"(?:-[A-Za-z]*t|--resume=)?[0-9]+-[0-9a-f]+-[0-9a-f]+-((?:[0-9a-f]{2}){16,})")
_SNAPSHOT_IN_TOKEN = re.compile(rb"toname\0+([^\0]+)")
_MAX_TOKEN_BYTES = 1 << 16


class Transfer(NamedTuple):
    pid: int
    pool: str
    command: str  # for messages


def list_zfs_processes(run: Run) -> set[int]:
    """Return the processes of the global zone that run zfs(8). Raises CommandFailed."""
    result = run([PGREP, "-z", "global", "-x", "zfs"], timeout_s=QUERY_TIMEOUT_S)
    if result.timed_out or result.rc not in (0, 1):
        raise CommandFailed(result)
    return set(map(int, result.out.split()))


def read_transfer(run: Run, pid: int) -> Transfer | None:
    """Return the transfer of a process of zfs(8), or None if it does something else or has exited.

    ps(1) would show only the first 80 characters, and the dataset comes last. Raises CommandFailed.
    """
    result = run(_untrusted.Reply([PARGS, "-a", str(pid)]), timeout_s=QUERY_TIMEOUT_S)
    require_end(result)
    arguments = _ARGUMENT.findall(result.out)[1:]
    if not arguments or arguments[0] not in _SUBCOMMANDS:
        return None
    # The first line has the command as it was given. In its memory, `zfs send` cuts off the name of the snapshot.
    given = result.out.partition("\n")[0].split()[2:]
    return Transfer(pid, _find_pool(arguments[1:]), clean(" ".join(["zfs", *(given or arguments)])))


def _find_pool(arguments: Sequence[str]) -> str:
    """Return the pool of the last operand, or "" if there is none. The options name no other pool."""
    for argument in reversed(arguments):
        token = _RESUME_TOKEN.fullmatch(argument)
        name = _read_resumed_snapshot(token[1]) if token else argument
        pool = re.split("[/@#]", name)[0]
        if pool[:1].isalpha():
            return pool
    return ""


def _read_resumed_snapshot(payload: str) -> str:
    try:
        packed = zlib.decompressobj().decompress(bytes.fromhex(payload), _MAX_TOKEN_BYTES)
    except zlib.error:
        return ""
    match = _SNAPSHOT_IN_TOKEN.search(packed)
    return match[1].decode(errors="replace") if match else ""
