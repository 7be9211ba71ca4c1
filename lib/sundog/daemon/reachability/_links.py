"""Follows the datalinks that this node's groups need, on owners and standbys, and presents them as contacts.

Nodes compare a link under a name from the configuration, because their interfaces may differ: the subnet of an address,
or the datalink that a zone or VNIC names. Only links with recent gaps are listed. One more entry stands for all others.
"""

from collections.abc import Callable, Mapping
from math import inf
from typing import NamedTuple

from sundog.config.fields import Cidr
from sundog.config.model import Cluster, Resource
from sundog.core.member.reachability import SILENT_AFTER_S, Contacts
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.monitors.check_results import Key
from sundog.daemon.reachability._answer_log import AnswerLog
from sundog.daemon.reachability.client_networks import find_served_subnets
from sundog.daemon.tasks import SharedCheck, in_thread
from sundog.resource._callers.lost_links import uses_links

#: The key of the entry for all other links, and the address of the only contact in each entry.
LINK = "link"
#: The key of a link's entry is this prefix and its name.
LINK_PREFIX = "link "
#: The routing socket reports a change at once, but only for a link with an IP interface in the global zone.
_ADDRESS_INTERVAL_S = 30.0
_DATALINK_INTERVAL_S = 6.0

ListLinksDown = Callable[[Mapping[Key, Resource]], Mapping[Key, list[str]]]


class TroubledLink(NamedTuple):
    log: AnswerLog
    datalink: str  # its name on this host
    users: set[Key]


class LinkTracker:
    """`list_links_down` blocks."""

    def __init__(self, daemon: Coordinator, list_links_down: ListLinksDown) -> None:
        self._daemon = daemon
        self._list_links_down = list_links_down
        self._cluster: Cluster | None = None
        self._resources: dict[Key, Resource] = {}
        self._subnets: dict[Key, str] = {}  # of the addresses among them
        self._vnics: set[str] = set()
        self._reading = SharedCheck(self._read)
        self._steady = AnswerLog(daemon.loop.time())
        self._started_at = self._steady.last_at
        self.troubled: dict[str, TroubledLink] = {}  # by the key of its entry

    @property
    def interval_s(self) -> float:
        """The time between two readings while nothing is wrong."""
        if self._daemon.cluster is not self._cluster:
            return 0.0
        return _DATALINK_INTERVAL_S if self._resources.keys() - self._subnets.keys() else _ADDRESS_INTERVAL_S

    @property
    def down_for_s(self) -> float:
        """The time since the last link has gone down, or infinity if all are up."""
        now = self._daemon.loop.time()
        return min((now - link.log.last_at for link in self.troubled.values() if link.log.is_missing), default=inf)

    async def read(self) -> None:
        """Wait for a reading that begins after this call. Raises SundogError."""
        await self._reading.join()

    def _configure(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._resources = {
            (group.name, resource.name): resource
            for group in cluster.groups.values()
            if self._daemon.name in group.nodes
            for resource in group.resources
            if resource.watch.on and uses_links(resource)
        }
        self._subnets = {
            (group, resource.name): str(subnet)
            for subnet, groups in find_served_subnets(cluster, self._daemon.name).items()
            for group, members in groups.items()
            for resource in members
            if any(isinstance(value, Cidr) for value in resource.param_values)
        }
        self._vnics = {name for resource in self._resources.values() for name in resource.exclusive_names("vnic")}

    async def _read(self, _: list[None]) -> None:
        loop = self._daemon.loop
        if self._daemon.cluster is not self._cluster:
            self._configure(self._daemon.cluster)
        resources = self._resources
        found = await in_thread(loop, lambda: self._list_links_down(resources)) if resources else {}
        now = loop.time()
        down: dict[str, TroubledLink] = {}
        for user, datalinks in found.items():
            # A group's own VNIC exists only on the owner, so the link below it is compared instead.
            for datalink in (name for name in datalinks if name not in self._vnics):
                key = LINK_PREFIX + self._subnets.get(user, datalink)
                log = self.troubled[key].log if key in self.troubled else AnswerLog(self._started_at)
                down.setdefault(key, TroubledLink(log, datalink, set())).users.add(user)
        links = {**self.troubled, **down}
        for key, link in links.items():
            if key not in down or not link.log.is_missing:  # a gap counts from the reading that shows it
                link.log.record_answer(now, 0.0 if link.log.is_missing else inf)
            if key in down:
                link.log.record_miss(now)
        self.troubled = {key: link for key, link in links.items() if link.log.has_gaps(now)}
        self._steady.record_answer(now, inf)

    def list_contacts(self) -> dict[str, Contacts]:
        now = self._daemon.loop.time()
        logs = {LINK: self._steady, **{key: link.log for key, link in self.troubled.items()}}
        return {
            key: {LINK: log.to_contact(now, True, 0.0 if log.is_missing else SILENT_AFTER_S)}
            for key, log in logs.items()
        }
