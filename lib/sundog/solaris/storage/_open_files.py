"""Finds the processes of the global zone that use a directory, by the paths that proc(5) shows for their files.

fuser(8) misses a process that has passed through a loopback mount into a further file system. The kernel gives such
files a file system of their own, whose root fuser does not accept (lofs_subr.c, makelonode; utssys.c, uts_fusers).
Their device is that of the original, so only the path tells this process from one that has taken the direct way.
"""

import json
import sys
from collections.abc import Sequence

from sundog.messages import msg
from sundog.solaris.storage.fuser import FileSystemUser
from sundog.system import host_speed
from sundog.system.run import CommandNotRun, Run

PGREP = "/usr/bin/pgrep"
PROC = "/proc"
_TIMEOUT_S = 5.0
#: The kernel verifies each path by a lookup (lookup.c, vnodetopath), which can hang, so a child process reads them. It
#: prints a pid and the index of a directory. Linux has no directory `path`, and shows the paths in the other links.
_SEARCH = """import json, os, sys
proc, pids, directories, originals = json.load(sys.stdin)
def attempt(function, path):
    try:
        return function(path)
    except OSError:
        return None
devices = [getattr(attempt(os.stat, original), "st_dev", None) for original in originals]
for pid in pids:
    has_paths = os.path.isdir(f"{proc}/{pid}/path")
    descriptors = [f"fd/{number}" for number in attempt(os.listdir, f"{proc}/{pid}/fd") or ()]
    for name in ("cwd", "root", "a.out" if has_paths else "exe", *descriptors):
        file = f"{proc}/{pid}/{name}"
        path = attempt(os.readlink, f"{proc}/{pid}/path/{os.path.basename(name)}" if has_paths else file)
        status = attempt(os.stat, file) if devices and not path else None
        for index, directory in enumerate(directories):
            if f"{path}/".startswith(f"{directory}/") or status and status.st_dev == devices[index]:
                print(pid, index, flush=True)
"""


def find_processes(run: Run, directories: Sequence[str], originals: Sequence[str] = ()) -> list[FileSystemUser]:
    """Return the processes that use a file in these directories. A search that hangs returns those found by then.

    A file that was removed or renamed has no path. It counts if it is on the file system of one of the `originals`,
    which has a mount point for each directory, although its user may never have entered that directory.
    """
    timeout_s = host_speed.scale(_TIMEOUT_S)
    pids = run([PGREP, "-z", "global"], timeout_s=timeout_s).out.split() if directories else []
    if not pids:
        return []
    request = json.dumps([PROC, pids, directories, originals])
    try:
        result = run([sys.executable, "-IS", "-c", _SEARCH], timeout_s=timeout_s, input=request)
    except CommandNotRun:
        return []  # earlier searches may still hang, which must not keep the caller from asking fuser
    rows = [line.split() for line in result.out.split("\n")[:-1]]
    places = {int(pid): directories[int(index)] for pid, index in rows}
    return [FileSystemUser(pid, "", place, msg("uses")) for pid, place in places.items()]
