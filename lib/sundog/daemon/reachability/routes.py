"""Finds out whether this node has lost its route in a network, while another node still has one.

Clients behind a router get no replies from such a node, although its neighbours still answer. Only a route that the
host has had by itself counts: a node may lack one by design, and a group's script may add one while the group runs.
The file of responders remembers such a route, because one that was added without `route -p` is lost at a reboot.
Times are on the loop's clock.
"""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.config.model import Resource
from sundog.config.script_files import CLUSTERPRO
from sundog.core.member.reachability import PATIENCE_S, RETURN_PATIENCE_S, Contact, Contacts, NetworkLoss
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.reachability.client_networks import ClientNetwork
from sundog.daemon.reachability.contacts import ContactTracker

#: The key of a finding about the route in a subnet begins with this.
ROUTE_PREFIX = "route "


class _Reading(NamedTuple):
    """The routers that the routing table has in one subnet."""

    routers: tuple[str, ...]
    since: float  # the first reading that had them
    is_first: bool  # this coordinator has read no others before


class RouteTracker:
    def __init__(self, daemon: Coordinator, contacts: ContactTracker) -> None:
        self._daemon = daemon
        self._contacts = contacts
        self._networks: Mapping[str, ClientNetwork] = {}
        self._readings: dict[str, _Reading] = {}  # by subnet
        self._read_at = 0.0

    def may_have_group_route(self) -> bool:
        """Return whether a stop on this node may remove a route. To miss that route later would move healthy groups."""
        daemon = self._daemon
        owned = daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id)
        groups = (group for name, group in daemon.cluster.groups.items() if name in owned)
        resources = (resource for group in groups for resource in group.resources)
        return any(may_add_route(resource) or _has_stop_program(resource) for resource in resources)

    def record_reading(self, networks: Mapping[str, ClientNetwork], read_at: float, has_group_route: bool) -> None:
        """Record the routers of the networks. `has_group_route` says whether a group may have added one of them."""
        self._networks = {subnet: network for subnet, network in networks.items() if network.routed}
        self._read_at = read_at
        earlier = self._readings
        self._readings = {}
        for subnet, network in self._networks.items():
            reading = earlier.get(subnet)
            if reading is None or reading.routers != network.host_routers:
                reading = _Reading(network.host_routers, read_at, reading is None)
            self._readings[subnet] = reading
            if reading.routers and not has_group_route:
                self._contacts.remember_route(subnet)

    def list_routes(self) -> dict[str, Contacts]:
        """Return the routers that answer, by subnet. Each was in the table and answered from `first_s` to `last_s`."""
        now = self._daemon.loop.time()
        return {
            subnet: {
                address: Contact(max(contact.last_s, now - self._read_at), min(contact.first_s, now - reading.since))
                for address, contact in self._list_router_contacts(subnet).items()
                if not contact.is_silent
            }
            for subnet, reading in self._readings.items()
            if self._contacts.has_had_route(subnet)
        }

    def _list_router_contacts(self, subnet: str) -> Contacts:
        contacts = self._contacts.list_contacts(subnet, self._networks[subnet])
        return {address: contacts[address] for address in self._readings[subnet].routers if address in contacts}

    def list_missing(self) -> dict[str, float]:
        """Return the subnets in which this node's routers are gone or all silent, each with the time since then."""
        missing = {}
        for subnet in filter(self._contacts.has_had_route, self._readings):
            reading = self._readings[subnet]
            silent_s = [contact.last_s for contact in self._list_router_contacts(subnet).values() if contact.is_silent]
            if len(silent_s) == len(reading.routers):
                missing[subnet] = min(silent_s, default=self._daemon.loop.time() - reading.since)
        return missing

    def judge(
        self, subnet: str, missing_s: float, others: Mapping[str, Contacts], was_cut_off: bool
    ) -> NetworkLoss | None:
        """Compare a missing route with the `list_routes` of other nodes. Return None unless this node is cut off.

        A router that both nodes use is left to the comparison of their pings.
        """
        own = self._readings[subnet].routers
        needs_patience = not (was_cut_off or self._is_idle_since_start(subnet))
        better_nodes = sorted(
            node
            for node, routers in others.items()
            if any(
                address not in own and (not needs_patience or self._has_outlasted(route, missing_s))
                for address, route in routers.items()
            )
        )
        if better_nodes or (was_cut_off and not others):
            return NetworkLoss(missing_s, tuple(better_nodes))
        return None

    def _is_idle_since_start(self, subnet: str) -> bool:
        """Return whether the route has been gone since the start, and no group here needs it, as after a reboot.

        Waiting would spare no group, and would let one fail back.
        """
        daemon = self._daemon
        reading = self._readings[subnet]
        owned = daemon.node.ledger.groups_assigned_to(daemon.name, daemon.boot.boot_id)
        return reading.is_first and not reading.routers and self._networks[subnet].routed.keys().isdisjoint(owned)

    def _has_outlasted(self, theirs: Contact, missing_s: float) -> bool:
        """Return whether another node's route has worked for long enough. After a common loss, that is longer."""
        patience_s = PATIENCE_S if theirs.first_s > missing_s else RETURN_PATIENCE_S
        return min(theirs.first_s, missing_s) - theirs.last_s >= max(patience_s, self._daemon.cluster.timing.timeout_s)


def may_add_route(resource: Resource) -> bool:
    """Return whether the resource runs an agent or a script in the global zone, and not just a server."""
    agent, oneshot, environment, zone = (
        getattr(resource.params, key, None) for key in ("agent", "oneshot", "environment", "zone")
    )
    return bool(agent or oneshot == "true" or environment == CLUSTERPRO) and not zone


def _has_stop_program(resource: Resource) -> bool:
    """Return whether the resource has a stop command or is a service, in the global zone."""
    stop, service, zone = (getattr(resource.params, key, None) for key in ("stop", "fmri", "zone"))
    return bool(stop or service) and not zone
