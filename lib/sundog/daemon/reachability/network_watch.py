"""Collects the evidence for core/member/reachability.py, and passes its findings on.

A finding fails the health checks of the resources in that network as a fault of the host, for as long as the answers
are missing, and the heartbeats report it for placement. Other nodes are asked for their contacts only while this node
misses its own.
"""

import asyncio
import contextlib
import os
from collections.abc import Callable, Mapping
from typing import NamedTuple, Protocol

from sundog.config.model import Cluster
from sundog.core.group.readiness import Finding
from sundog.core.member.membership import NEVER
from sundog.core.member.reachability import (
    LINK_PATIENCE_S,
    Contacts,
    NetworkLoss,
    find_missed_neighbours,
    has_lost_routers_too,
    judge_network,
)
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.events import ContactsListed, NetworksChecked
from sundog.core.messages.frames import LostNetwork
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.monitors.check_results import Key, NetworkFault
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.reachability._links import LINK, LINK_PREFIX, LinkTracker, ListLinksDown
from sundog.daemon.reachability._peer_comparison import PeerComparison
from sundog.daemon.reachability._peer_contacts import PeerContacts
from sundog.daemon.reachability.client_networks import ClientNetwork, find_client_networks, find_served_subnets
from sundog.daemon.reachability.contacts import REPEAT_S, REPLY_WAIT_S, ContactTracker
from sundog.daemon.reachability.routes import ROUTE_PREFIX, RouteTracker
from sundog.daemon.tasks import Alarm, in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health._impaired_networks import find_network_problems
from sundog.kinds import MOVE
from sundog.messages import msg, strerror
from sundog.peer_requests import PeerClient
from sundog.platforms.addresses import NextHop
from sundog.system import host_speed

RESPONDERS_FILE = "neighbours"
ROUND_INTERVAL_S = 2.0
ROUTES_INTERVAL_S = 30.0
#: The same while a route is missing.
_MISSING_ROUTE_INTERVAL_S = 5.0
#: A node in trouble judges this long after each round of pings, and this often once a lost link is due for a verdict.
_STEP_S = 0.5
#: While a router is down, every node asks every other. The pause between two requests grows with their number.
_PAUSE_PER_NODE_S = 0.25
_LONGEST_PAUSE_S = 3.5


class NetworkWatchContext(Coordinator, Protocol):
    health_tracker: HealthTracker
    peers: PeerClient

    def network_changed(self) -> None: ...


class _Finding(NamedTuple):
    users: list[Key]
    fault: NetworkFault | None  # None between two gaps
    better_nodes: tuple[str, ...]


def _name_network(key: str) -> str:
    return key.removeprefix(LINK_PREFIX).removeprefix(ROUTE_PREFIX)


class NetworkWatch:
    """`list_next_hops` and `list_links_down` block. `directory` survives a reboot."""

    def __init__(
        self,
        daemon: NetworkWatchContext,
        list_next_hops: Callable[[], list[NextHop]],
        directory: str,
        list_links_down: ListLinksDown,
    ) -> None:
        self._daemon = daemon
        self._list_next_hops = list_next_hops
        self._tracker = ContactTracker(daemon, os.path.join(directory, RESPONDERS_FILE))
        self.routes = RouteTracker(daemon, self._tracker)
        self._hops: list[NextHop] = []
        self._routes_read_at = NEVER
        self._networks_of: Cluster | None = None  # the configuration from which they were derived
        self._links = LinkTracker(daemon, list_links_down)
        self._link_alarm = Alarm(daemon.loop)
        self._links_read_at = NEVER
        self._judge_alarm = Alarm(daemon.loop)
        self._peer_contacts = PeerContacts(daemon, daemon.peers, self._judge_soon)
        self._comparison = PeerComparison(daemon, daemon.peers)
        self._networks: Mapping[str, ClientNetwork] = {}
        self._findings: dict[str, _Finding] = {}  # by the key in `list_contacts`, or that of a route
        self._reported: tuple[LostNetwork, ...] = ()
        self._errors: set[str] = set()
        self._impaired: set[str] = set()  # as logged

    def start(self) -> None:
        if not self._daemon.cluster.single:
            # These are separate tasks, so that neither a slow command nor a silent node delays the pings.
            for work in (self._follow_routes, self._follow_links, self._keep_in_touch, self._judge_periodically):
                self._daemon.start_task(work())
            self._daemon.start_task(self._comparison.run())

    def is_cut_off(self, group: str) -> bool:
        """Return whether the group's network is missing now. Between two gaps, only placement avoids this node."""
        return any(name == group for finding in self._findings.values() if finding.fault for name, _ in finding.users)

    def list_contacts(self) -> dict[str, Contacts]:
        """Return this node's contacts by subnet, and the entries for its links."""
        contacts = {subnet: self._tracker.list_contacts(subnet, network) for subnet, network in self._networks.items()}
        return {**contacts, **self._links.list_contacts()}

    def find_silence_s(self, user: Key) -> float:
        """Return for how long no neighbour has answered in a resource's network, or 0 unless a router is missed."""
        group, resource = user
        for subnet, network in self._networks.items():
            if resource in network.resources.get(group, ()):
                contacts = self._tracker.list_contacts(subnet, network).values()
                if any(contact.is_router and contact.last_s > ROUND_INTERVAL_S + REPLY_WAIT_S for contact in contacts):
                    return min(contact.last_s for contact in contacts)
        return 0.0

    def list_impaired(self) -> dict[str, str]:
        """Return the networks whose routers or link are in trouble without a finding, each with that link or ""."""
        impaired = {}
        for key, own in self.list_contacts().items():  # links come last, and explain a silent router
            if any(own[address].is_router for address in find_missed_neighbours(own)):
                link = self._links.troubled.get(key)
                impaired[key.removeprefix(LINK_PREFIX)] = link.datalink if link else ""
        lost = {loss.subnet for loss in self._reported}
        # A link may carry several networks, as with IPv4 and IPv6. One stands for it: if possible, one with heartbeats.
        cluster = self._daemon.cluster
        beating = {subnet for link in cluster.links for subnet in cluster.subnets.get(link, ())}
        by_fault: dict[str, str] = {}
        for subnet in sorted(impaired, key=lambda subnet: (subnet not in lost, subnet not in beating, subnet)):
            by_fault.setdefault(impaired[subnet] or subnet, subnet)
        return {subnet: impaired[subnet] for subnet in by_fault.values() if subnet not in lost}

    def list_warnings(self) -> list[Finding]:
        """Return the closed ports and missing routes."""
        found = [*self._comparison.list_closed_ports()]
        for subnet, network in self._networks.items():
            if ROUTE_PREFIX + subnet not in self._findings:
                contacts = self._tracker.list_contacts(subnet, network)
                found += self._comparison.find_missing_route(subnet, network, contacts)
        return found

    # ---- evidence

    async def _follow_routes(self) -> None:
        daemon = self._daemon
        while True:
            interval_s = _MISSING_ROUTE_INTERVAL_S if self.routes.list_missing() else ROUTES_INTERVAL_S
            is_due = daemon.loop.time() >= self._routes_read_at + host_speed.scale(interval_s)
            if is_due or daemon.cluster is not self._networks_of:
                await self._read_routes()
            for subnet, network in self._networks.items():
                await self._detect_filter(subnet, network)
            await self._tracker.save_responders()
            await sleep_aligned(ROUND_INTERVAL_S)

    async def _read_routes(self) -> bool:
        """Derive the networks from the configuration and the routing table. Return whether the table is known now."""
        daemon = self._daemon
        cluster = daemon.cluster
        read_at = daemon.loop.time()
        self._routes_read_at = read_at
        has_group_route = self.routes.may_have_group_route()
        hops = self._hops
        is_read = True
        if self._networks or find_served_subnets(cluster, daemon.name):
            try:
                hops = await in_thread(daemon.loop, self._list_next_hops)
            except SundogError as error:
                self._log_error_once("routes", error.what)
                is_read = False
        if cluster is not self._networks_of or hops != self._hops:
            self._hops = hops
            self._networks_of = cluster
            self._networks = find_client_networks(cluster, daemon.name, hops)
        if is_read:
            self.routes.record_reading(self._networks, read_at, has_group_route or self.routes.may_have_group_route())
        return is_read

    async def _detect_filter(self, subnet: str, network: ClientNetwork) -> None:
        """Stop expecting replies to pings if they fail while a request passes. The next reply undoes that."""
        tracker = self._tracker
        peer = tracker.find_heard_node(subnet, network)
        if peer is None or not await self._daemon.peers.answers_on(peer.node, peer.link, ROUND_INTERVAL_S):
            return
        await tracker.ping_again()  # the network may just have returned
        if tracker.find_heard_node(subnet, network) is not None:
            tracker.forget_responders(subnet, network)
            self._log_error_once(subnet, msg("a firewall drops the pings in {network}", network=subnet))

    async def _follow_links(self) -> None:
        while True:
            await self._link_alarm.wait()
            await self._read_links()

    def read_links_soon(self) -> None:
        self._link_alarm.set(self._daemon.loop.time())

    async def renew_contacts(self) -> None:
        """Read the links for another node. A slow command must not withhold the other contacts from that node."""
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._read_links(), host_speed.scale(ROUND_INTERVAL_S))

    async def _read_links(self) -> bool:
        """Return whether the state of the links is known now."""
        self._links_read_at = self._daemon.loop.time()
        try:
            await self._links.read()
        except SundogError as error:
            self._log_error_once("links", error.what)
            return False
        if self._share_contacts() or self._findings:
            self._judge_soon()
        return True

    async def _keep_in_touch(self) -> None:
        try:
            while True:
                self._tracker.run_round(self._networks)
                self._log_impaired()
                is_needed = self._share_contacts() or bool(self._links.troubled)
                if is_needed or self._findings or self.routes.list_missing():
                    self._judge_alarm.set(self._daemon.loop.time() + _STEP_S)
                if is_needed or self._daemon.loop.time() >= self._links_read_at + self._links.interval_s:
                    self.read_links_soon()
                if self._tracker.socket_error is not None:
                    self._log_error_once("socket", strerror(self._tracker.socket_error))
                await sleep_aligned(ROUND_INTERVAL_S)
        finally:
            self._tracker.close()

    def ping_neighbours(self) -> None:
        """Carry out a `PingNeighbours`."""
        self._tracker.test_networks(self._networks)

    def _share_contacts(self) -> bool:
        """Give the contacts to the core if any node may need them, and return whether one may."""
        daemon = self._daemon
        contacts = self.list_contacts()
        is_missing = any(map(find_missed_neighbours, contacts.values()))
        is_needed = is_missing or daemon.node.disk_relay.needs_contacts(daemon.loop.time())
        if is_needed:
            daemon.submit(ContactsListed(contacts))
        return is_needed

    def _log_impaired(self) -> None:
        daemon = self._daemon
        impaired = self.list_impaired()
        for problem in find_network_problems(daemon.name, impaired):
            if problem.name not in self._impaired:
                daemon.log("NETWORK-IMPAIRED", "warning", problem.message, node=daemon.name)
        for network in sorted(self._impaired - impaired.keys() - {loss.subnet for loss in self._reported}):
            text = msg("{node} reaches network {network} again", node=daemon.name, network=network)
            daemon.log("NETWORK-STEADY", "notice", text, node=daemon.name)
        self._impaired = set(impaired)

    def _log_error_once(self, subject: str, error: str) -> None:
        if subject not in self._errors:
            self._errors.add(subject)
            text = msg("the groups' networks cannot be checked: {error}", error=error)
            self._daemon.log("NETWORK-UNCHECKED", "warning", text)

    # ---- findings

    def _judge_soon(self) -> None:
        self._judge_alarm.set(self._daemon.loop.time())

    async def _judge_periodically(self) -> None:
        daemon = self._daemon
        while True:
            await self._judge_alarm.wait()
            pause_s = min(1 + _PAUSE_PER_NODE_S * len(daemon.cluster.nodes), _LONGEST_PAUSE_S)
            due_in_s = LINK_PATIENCE_S - self._links.down_for_s
            if due_in_s > -LINK_PATIENCE_S:
                self._judge_alarm.set(daemon.loop.time() + (due_in_s if due_in_s > 0 else _STEP_S) + 0.01)
                pause_s = pause_s if due_in_s > 0 else _STEP_S
            if any(map(find_missed_neighbours, self.list_contacts().values())) or self.routes.list_missing():
                self._peer_contacts.ask(pause_s)
            losses = self._find_losses()
            new = {key for key, loss in losses.items() if loss.better_nodes and not self._has_better_nodes(key)}
            confirmed = new
            if new:
                confirmed = await self._confirm(new)
                losses = self._find_losses()
            if self._tracker.is_current:
                self._update_findings(losses, confirmed)
            if self._may_lose_group():  # the core calls the failover off if the network returns first
                self._tracker.ping_silent()
                self._judge_alarm.set(daemon.loop.time() + REPEAT_S)

    def _may_lose_group(self) -> bool:
        """Return whether a finding may stop a group of this node at any moment."""
        daemon = self._daemon
        owned = daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id)
        users = (user for finding in self._findings.values() if finding.better_nodes for user in finding.users)
        return any(group in owned for group, _ in users)

    def _has_better_nodes(self, key: str) -> bool:
        return key in self._findings and bool(self._findings[key].better_nodes)

    async def _confirm(self, keys: set[str]) -> set[str]:
        """Renew this node's evidence, which may be older than the other's. Return the keys for which that worked."""
        links = {key for key in keys if key.startswith(LINK_PREFIX)}
        if links and await self._read_links():
            return links
        routes = {key for key in keys if key.startswith(ROUTE_PREFIX)}
        unread = routes if routes and not await self._read_routes() else set()
        await self._tracker.ping_again()
        return keys - links - unread

    def _find_losses(self) -> dict[str, NetworkLoss]:
        cluster = self._daemon.cluster
        losses = {}
        for key, own in self.list_contacts().items():
            others = self._peer_contacts.list_by_node(key)
            if key in self._links.troubled:
                rivals = self._list_rivals(key, own[LINK].last_s)
                others = {node: contacts for node, contacts in others.items() if node in rivals}
            loss = judge_network(own, others, key in self._findings, cluster.timing.timeout_s)
            if loss is not None:
                losses[key] = loss
        for subnet, missing_s in self.routes.list_missing().items():
            key = ROUTE_PREFIX + subnet
            loss = self.routes.judge(subnet, missing_s, self._peer_contacts.list_routes(subnet), key in self._findings)
            if loss is not None and subnet in self._networks:
                losses[key] = loss
        return losses

    def _list_rivals(self, key: str, down_s: float) -> set[str]:
        """Return the nodes whose link says something about this one. A node without its groups does not watch it."""
        groups = self._daemon.cluster.groups
        nodes = {node for name, _ in self._list_users(key) if name in groups for node in groups[name].nodes}
        return nodes - {
            node
            for subnet in self._networks
            for node, theirs in self._peer_contacts.list_by_node(subnet).items()
            if has_lost_routers_too(theirs, down_s)
        }

    def _list_users(self, key: str) -> list[Key]:
        if key in self._links.troubled:
            return sorted(self._links.troubled[key].users)
        network = self._networks[_name_network(key)]
        users = network.routed if key.startswith(ROUTE_PREFIX) else network.resources
        return [(group, name) for group, names in users.items() for name in names]

    def _update_findings(self, losses: Mapping[str, NetworkLoss], confirmed: set[str]) -> None:
        earlier = self._findings
        findings = {}
        for key, loss in losses.items():
            better_nodes = loss.better_nodes if key in confirmed or self._has_better_nodes(key) else ()
            fault = earlier[key].fault if key in earlier and loss.silent_s else None
            if better_nodes or key in earlier:
                fault = fault or (self._build_fault(key, loss) if better_nodes else None)
                findings[key] = _Finding(self._list_users(key), fault, better_nodes)
        self._findings = findings
        if findings != earlier:
            self._publish()
        if any(finding.fault and (key not in findings or not findings[key].fault) for key, finding in earlier.items()):
            self._daemon.network_changed()

    def _build_fault(self, key: str, loss: NetworkLoss) -> NetworkFault:
        text = msg(
            "{node} is cut off from network {network}, which {other} still reaches",
            node=self._daemon.name,
            network=_name_network(key),
            other=loss.better_nodes[0],
        )
        if key in self._links.troubled:
            text = msg("{link} has no link: {finding}", link=self._links.troubled[key].datalink, finding=text)
        elif key.startswith(ROUTE_PREFIX):
            text = msg("no route via a router that answers (see 'netstat -rn'): {finding}", finding=text)
        now = self._daemon.loop.time()
        return NetworkFault(failed_check(text, MOVE), now, now - loss.silent_s)

    def _publish(self) -> None:
        """Pass the findings on. The leader must know the better nodes for as long as it sees a failed check."""
        daemon = self._daemon
        known = {loss.subnet for loss in self._reported}
        lost: dict[str, LostNetwork] = {}
        faults: dict[Key, NetworkFault] = {}
        for key, finding in reversed(self._findings.items()):  # a lost link explains a silent router
            name = _name_network(key)
            if finding.fault is not None and name not in known and name not in lost:
                daemon.log("NETWORK-LOST", "warning", finding.fault.result.message, node=daemon.name)
            if finding.fault is not None:
                faults = {**dict.fromkeys(finding.users, finding.fault), **faults}
            other = lost.get(name, LostNetwork(name, ()))
            groups = tuple(sorted({*other.groups, *(group for group, _ in finding.users)}))
            lost[name] = LostNetwork(name, groups, other.better_nodes or finding.better_nodes)
        current = tuple(sorted(lost.values(), key=lambda loss: not loss.better_nodes))  # placement reads the first
        ended = tuple(LostNetwork(old.subnet, old.groups) for old in self._reported if old.subnet not in lost)
        self._report(current + ended)
        daemon.health_tracker.set_network_faults(faults)
        self._report(current)
        for loss in ended:
            text = msg(
                "{node} no longer counts as cut off from network {network}", node=daemon.name, network=loss.subnet
            )
            daemon.log("NETWORK-BACK", "notice", text, node=daemon.name)

    def _report(self, lost: tuple[LostNetwork, ...]) -> None:
        if lost != self._reported:
            self._reported = lost
            self._daemon.submit(NetworksChecked(lost))
