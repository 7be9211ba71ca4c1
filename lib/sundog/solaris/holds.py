"""Hold files: one for each SMF instance whose resource is suspended on this host. A reboot removes them.

A service of the host has an exclude_all dependency on its hold file, so SMF does not start it while the file exists.
The stop method of an `exec` resource checks for its file too. Both mechanisms work while no coordinator runs.
"""

import contextlib
import os
from typing import Iterable

from sundog.folders import RUN, make_directory
from sundog.solaris import smf
from sundog.solaris.run import Run

FOLDER = "suspended"
DEPENDENCY = "sundog-suspended"


class Holds:
    """The hold files below `run`, the runtime directory. All methods except `path` and `has` raise OSError."""

    def __init__(self, run: str = RUN) -> None:
        self._folder = os.path.join(run, FOLDER)

    def path(self, fmri: str) -> str:
        return os.path.join(self._folder, fmri.removeprefix("svc:/").replace("/", "+").replace(":", "@"))

    def has(self, fmri: str) -> bool:
        return os.path.exists(self.path(fmri))

    def put(self, fmri: str) -> None:
        make_directory(self._folder, 0o755)
        os.close(os.open(self.path(fmri), os.O_WRONLY | os.O_CREAT, 0o644))

    def lift(self, fmri: str) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path(fmri))

    def keep_only(self, fmris: Iterable[str]) -> None:
        """Remove the hold files of all instances except `fmris`."""
        wanted = set(map(self.path, fmris))
        with contextlib.suppress(FileNotFoundError):
            for entry in list(os.scandir(self._folder)):
                if entry.path not in wanted:
                    os.unlink(entry.path)


def has_dependency(run: Run, fmri: str) -> bool:
    """Return whether the service has the dependency on its hold file. Raises CommandFailed."""
    return bool(smf.values(run, fmri, f"{DEPENDENCY}/entities"))


def add_dependency(run: Run, fmri: str) -> None:
    """Make a stopped service depend on the absence of its hold file. Raises CommandFailed.

    The dependency is never removed, because it has no effect without the file.
    """
    has_group = f"{DEPENDENCY} " in smf.configure(run, f"select {fmri}\nlistpg {DEPENDENCY}\n")
    properties = {
        "grouping": "astring: exclude_all",
        "restart_on": "astring: none",
        "type": "astring: path",
        "entities": f"fmri: {smf.quoted('file://localhost' + Holds().path(fmri))}",
    }
    lines = [
        f"select {fmri}",
        *([] if has_group else [f"addpg {DEPENDENCY} dependency"]),
        *(f"setprop {DEPENDENCY}/{name} = {value}" for name, value in properties.items()),
        "refresh",
    ]
    smf.configure(run, "".join(line + "\n" for line in lines))
