"""Hold files: one for each SMF instance whose resource is suspended on this host. A reboot removes them.

A service of the host has an exclude_all dependency on its hold file, so SMF does not start it while the file exists.
The stop method of an `exec` resource checks for its file too. Both mechanisms work while no coordinator runs.
"""

import contextlib
import os
from typing import Iterable

from sundog.directories import RUN, make_directory
from sundog.solaris import smf
from sundog.system.run import Run

DIRECTORY_NAME = "suspended"
DEPENDENCY = "sundog-suspended"


class HoldFiles:
    """The hold files below `run`, the runtime directory. All methods except `path` and `has` raise OSError."""

    def __init__(self, run: str = RUN) -> None:
        self._directory = os.path.join(run, DIRECTORY_NAME)

    def path(self, fmri: str) -> str:
        return os.path.join(self._directory, fmri.removeprefix("svc:/").replace("/", "+").replace(":", "@"))

    def has(self, fmri: str) -> bool:
        return os.path.exists(self.path(fmri))

    def create(self, fmri: str) -> None:
        make_directory(self._directory, 0o755)
        os.close(os.open(self.path(fmri), os.O_WRONLY | os.O_CREAT, 0o644))

    def remove(self, fmri: str) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path(fmri))

    def keep_only(self, fmris: Iterable[str]) -> None:
        """Remove the hold files of all instances except `fmris`."""
        wanted = set(map(self.path, fmris))
        with contextlib.suppress(FileNotFoundError):
            for entry in list(os.scandir(self._directory)):
                if entry.path not in wanted:
                    os.unlink(entry.path)


def has_dependency(run: Run, fmri: str) -> bool:
    """Return whether the service has the dependency on its hold file. Raises CommandFailed."""
    return bool(smf.read_property(run, fmri, f"{DEPENDENCY}/entities"))


def add_dependency(run: Run, fmri: str) -> None:
    """Make a stopped service depend on the absence of its hold file. Raises CommandFailed.

    The dependency is never removed, because it has no effect without the file.
    """
    has_group = f"{DEPENDENCY} " in smf.run_svccfg(run, f"select {fmri}\nlistpg {DEPENDENCY}\n")
    properties = {
        "grouping": "astring: exclude_all",
        "restart_on": "astring: none",
        "type": "astring: path",
        "entities": f"fmri: {smf.quote_value('file://localhost' + HoldFiles().path(fmri))}",
    }
    lines = [
        f"select {fmri}",
        *([] if has_group else [f"addpg {DEPENDENCY} dependency"]),
        *(f"setprop {DEPENDENCY}/{name} = {value}" for name, value in properties.items()),
        "refresh",
    ]
    smf.run_svccfg(run, "".join(line + "\n" for line in lines))
