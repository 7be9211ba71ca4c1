"""Finds the network settings that heartbeats do not test: a closed TCP port, and a route that only others have.

Both are only warnings. A failover needs no TCP, and a node may lack a route by design; routes.py finds one that a node
has lost. One node is asked at a time, so the traffic does not grow with the cluster.
"""

import asyncio
from collections.abc import Iterator

from sundog.config.sections.heartbeat_links import lan_endpoints
from sundog.core.group.readiness import WARNING, Finding
from sundog.core.member.membership import NEVER
from sundog.core.member.reachability import Contacts
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.reachability.client_networks import ClientNetwork
from sundog.daemon.reachability.routes import may_add_route
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.peer_requests import DEFAULT_TIMEOUT_S, PeerClient
from sundog.system import host_speed

_INTERVAL_S = 60.0
_RETRY_S = 10.0
_TRIES = 3


class PeerComparison:
    def __init__(self, daemon: Coordinator, peers: PeerClient) -> None:
        self._daemon = daemon
        self._peers = peers
        self._routers: dict[str, dict[str, list[str]]] = {}  # that answer, by node and subnet
        self._closed: list[Finding] = []

    async def run(self) -> None:
        node = self._daemon.name
        while True:
            await asyncio.sleep(_INTERVAL_S)
            members = sorted(self._peers.up())
            self._routers = {name: routers for name, routers in self._routers.items() if name in members}
            if members:
                node = next((name for name in members if name > node), members[0])
                contacts = (await self._ask_while_heard(node)).get("contacts", {})
                if self._may_have_group_route(node):
                    contacts = {}
                self._routers[node] = {subnet: _list_routers(rows) for subnet, rows in contacts.items()}

    def _may_have_group_route(self, node: str) -> bool:
        entries = self._daemon.node.ledger.groups
        return any(
            may_add_route(resource)
            for name, group in self._daemon.cluster.groups.items()
            if name in entries and entries[name].owner == node
            for resource in group.resources
        )

    async def _ask_while_heard(self, node: str) -> Answer:
        """Return the node's contacts. Its silence is a finding for as long as its heartbeats arrive."""
        failures = 0
        while True:
            replies = await self._peers.ask_all({"op": "network-contacts"}, [node], host_speed.scale(DEFAULT_TIMEOUT_S))
            port = self._find_heard_port(node)
            if not port or not replies[node].get("unreachable"):
                self._closed = []
                return replies[node]
            failures += 1
            if failures == _TRIES:
                text = msg(
                    "{node} gets no answer from TCP port {port} of {other}, which switchovers and changes need",
                    node=self._daemon.name,
                    port=port,
                    other=node,
                )
                remedy = msg("open that port in the firewalls of both nodes")
                self._closed = [Finding("network-unusable", "", WARNING, text, remedy)]
            await asyncio.sleep(_RETRY_S)

    def _find_heard_port(self, node: str) -> int:
        """Return the port of a LAN link that carries the node's heartbeats and has no known fault, or 0."""
        daemon = self._daemon
        if node not in self._peers.up():
            return 0
        heard_at = daemon.node.last_heard_by_link(node)
        since = daemon.loop.time() - daemon.cluster.timing.timeout_s / 2
        for link, (address, port) in lan_endpoints(daemon.cluster, node).items():
            if heard_at.get(link, NEVER) > since and address not in self._peers.paths.lossy:
                return port
        return 0

    def list_closed_ports(self) -> list[Finding]:
        return self._closed

    def find_missing_route(self, subnet: str, network: ClientNetwork, own: Contacts) -> Iterator[Finding]:
        """Yield a finding if this node has no router in the subnet, or only silent ones, and another node has one."""
        used = [neighbour.address for neighbour in network.neighbours if neighbour.is_router]
        if not all(address in own and own[address].is_silent for address in used):
            return
        for other, routers in self._routers.items():
            for router in (address for address in routers.get(subnet, ()) if address not in used):
                text = msg(
                    "{node} has no route via {router}, unlike {other}, so clients behind that router may not reach it",
                    node=self._daemon.name,
                    router=router,
                    other=other,
                )
                remedy = msg("compare 'netstat -rn' on both nodes, and add the route with 'route -p add'")
                yield Finding("network-unusable", "", WARNING, text, remedy)
                return


def _list_routers(rows: Answer) -> list[str]:
    return [address for address, row in rows.items() if row["is_router"] and row["last_s"] <= row["silent_after_s"]]
