"""The base class of an application's server that uses the clone from the global zone."""

import os
import zlib
from abc import abstractmethod
from collections.abc import Collection, Sequence
from typing import Any

from sundog.config.application_fields import ApplicationPath, ApplicationUser
from sundog.directories import make_directory
from sundog.drill.network import without_network
from sundog.drill.paths import ClonePaths
from sundog.messages import edit
from sundog.replication.planning.names import is_within
from sundog.resource.parts.application._identity import settle_user
from sundog.resource.parts.application._path_access import PathInspector
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.shell import ServerShell
from sundog.solaris.host import Host


class ClonedServer(Application):
    """Its sockets and logs are in the drill's dataset too. The constructor raises NotTried, SundogError, OSError."""

    def __init__(self, host: Host, paths: ClonePaths, params: Any) -> None:
        self.paths = paths
        super().__init__(ServerShell(host), params)
        if params.user is None:
            # The redirected paths no longer show the links that have led to them.
            inspector = PathInspector(self.shell, self._locate, paths.directory)
            params = params._replace(user=ApplicationUser(settle_user(self, inspector=inspector).name))
        changed = self.redirect(paths, params)
        if params.bin is not None:
            changed["bin"] = paths.resolve(params.bin)
        values = {key: ApplicationPath(path) for key, path in changed.items()}
        super().__init__(ServerShell(host), params._replace(**values))
        self.run_directory = f"{paths.directory}/.run-{zlib.crc32(self.name.encode()):08x}"
        self.user_directory = f"{self.run_directory}/server"
        self.scratch_file = f"{self.run_directory}/output"
        self.log_file = f"{self.run_directory}/server.log"
        make_directory(self.run_directory, 0o755)

    def _locate(self, path: str) -> str:
        """Return where a path of production is now. A takeover would create the missing parents of a mount point."""
        places = self.paths.mountpoints
        is_replicated = any(is_within(path, place) for place in places)
        is_created = any(is_within(place, path) for place in places) and not os.path.lexists(path)
        return self.paths.directory + path if is_replicated or is_created else path

    @staticmethod
    @abstractmethod
    def redirect(paths: ClonePaths, params: Any) -> dict[str, str]:
        """Prepare the server's files in the clone, and return the parameters that get other paths."""

    @property
    def title(self) -> str:
        return edit(super().title, lambda text: text.replace(self.paths.directory, ""))

    def run_in_background(self, setup: ServerSetup, argv: Sequence[str], stale: Sequence[str] = ()) -> int:
        return super().run_in_background(setup, without_network(argv), stale)

    def is_run_by_service(self, name: str, words: Collection[str]) -> bool:
        """A drill never disables a service of the host."""
        return False
