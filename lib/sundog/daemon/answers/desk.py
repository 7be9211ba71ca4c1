"""What the daemon's loop and its control socket know of each other."""

from typing import Any, Callable, Mapping, Protocol

from sundog.config.model import Cluster
from sundog.daemon.monitors.watched import Watched

Answer = dict[str, Any]


class Socket(Protocol):
    """daemon/control.py."""

    path: str

    async def open(self) -> None: ...

    async def close(self) -> None: ...

    def changed(self, mark: object = None) -> None: ...


class Desk:
    """What the control socket offers."""

    cluster: Cluster
    watched: Watched
    network_changed: Callable[[], None]

    def tell(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        """Write it into the journal."""
        raise NotImplementedError

    async def permit(self, group: str, resource: str) -> Answer:
        raise NotImplementedError

    def outcome(self, fmri: str, group: str, method: str, ok: bool, error: str, refused: bool) -> bool:
        """False: a method that has failed is not to be tried again."""
        raise NotImplementedError

    def identified(self, group: str, known: dict[str, str]) -> None:
        """What a resource of the group is told by from others of its name."""
        raise NotImplementedError

    async def record_devices(self, group: str, fmri: str) -> None:
        """If the instance is a pool with redundancy, bring the ledger's record of its current devices up to date."""

    def status(self) -> Answer:
        raise NotImplementedError

    async def explain(self, group: str) -> Answer:
        raise NotImplementedError

    async def quorum(self) -> Answer:
        raise NotImplementedError

    async def links(self) -> Answer:
        raise NotImplementedError

    async def standbys(self) -> Answer:
        """Groups that no other host could take, and why."""
        raise NotImplementedError

    async def check_strays_before(self, request: str, group: str) -> str:
        """Have all nodes check for strays if the request lets groups start. Return a note for the operator, or ""."""
        return ""

    async def request(
        self, op: str, group: str, node: str = "", digest: str = "", voters: tuple[str, ...] = ()
    ) -> Answer:
        raise NotImplementedError

    async def fence(self, request: str, node: str) -> Answer:
        raise NotImplementedError

    async def fence_test(self, node: str) -> Answer:
        raise NotImplementedError
