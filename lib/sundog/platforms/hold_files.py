"""Hold files: one for each service whose resource is suspended on this host. A reboot removes them.

The service manager does not start a service of the host while its hold file exists. The stop method of an `exec`
resource checks for its file too. Both mechanisms work while no coordinator runs.
"""

import contextlib
import os
from collections.abc import Iterable

from sundog.directories import RUN, make_directory

DIRECTORY_NAME = "suspended"


class HoldFiles:
    """The hold files below `run`, the runtime directory, by the host's name of a service or unit.

    All methods except `path` and `has` raise OSError.
    """

    def __init__(self, run: str = RUN) -> None:
        self._directory = os.path.join(run, DIRECTORY_NAME)

    def path(self, name: str) -> str:
        return os.path.join(self._directory, name.removeprefix("svc:/").replace("/", "+").replace(":", "@"))

    def has(self, name: str) -> bool:
        return os.path.exists(self.path(name))

    def create(self, name: str) -> None:
        make_directory(self._directory, 0o755)
        os.close(os.open(self.path(name), os.O_WRONLY | os.O_CREAT, 0o644))

    def remove(self, name: str) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path(name))

    def keep_only(self, names: Iterable[str]) -> None:
        """Remove the hold files of all services except `names`."""
        wanted = set(map(self.path, names))
        with contextlib.suppress(FileNotFoundError):
            for entry in list(os.scandir(self._directory)):
                if entry.path not in wanted:
                    os.unlink(entry.path)
