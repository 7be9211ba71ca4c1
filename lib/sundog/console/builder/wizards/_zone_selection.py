"""Decides which zones the wizard "Add group" protects together, and whether they join an existing group.

The field `zone` names the first zone, and `zone_more` the others, which must be running on the same node. The command
`sundog group add` extends the group in `name`; the console asks for it in `zone_group`.
"""

from collections.abc import Mapping, Sequence

from sundog.config.model import Group
from sundog.console.builder.wizards.findings import Findings, split_list
from sundog.console.builder.wizards.offers import Offers, ZoneOffer
from sundog.console.builder.wizards.typed_text import read_answer
from sundog.solaris.storage.dataset_trees import is_in_tree

NEW_GROUP = "(new)"


class ZoneSelection:
    """`zones` is empty unless the first zone is one that a node has, and no group. `group` is empty for a new group.

    `values` and `choices` have the fields that this class asks for, as those of `GroupAnswers` do.
    """

    def __init__(
        self, answers: Mapping[str, str], offers: Offers, groups: Mapping[str, Group], only_adopts: bool
    ) -> None:
        self._groups = groups
        self._answers = {field: read_answer(field, text) for field, text in answers.items()}
        self._offers = offers
        self.values: dict[str, str] = {}
        self.choices: dict[str, list[str]] = {}
        self.findings = Findings()
        self.zones: list[ZoneOffer] = []
        self.group = ""
        first = offers.zones.get(self._answers.get("zone", ""))
        if answers.get("kind") != "zone" or first is None or first.group:
            return
        self.zones.append(first)
        if first.running_on:
            self._ask_for_more_zones(first, only_adopts)
            self._ask_for_group(first, only_adopts)
        self._warn_of_omitted_zones()

    def without_accepted_neighbours(self) -> Offers:
        """Return the offers, in which a pool lists only the zones that forbid its move: running and not selected."""
        selected = {zone.name for zone in self.zones}
        blocking = {name for name, zone in self._offers.zones.items() if zone.running_on or zone.group} - selected
        pools = {
            name: pool._replace(zones=[zone for zone in pool.zones if zone in blocking])
            for name, pool in self._offers.pools.items()
        }
        return self._offers._replace(pools=pools)

    def _ask_for_more_zones(self, first: ZoneOffer, only_adopts: bool) -> None:
        free = [
            name
            for name, zone in self._offers.zones.items()
            if first.node in zone.running_on and not zone.group and name != first.name
        ]
        if not free and not self._answers.get("zone_more"):
            return
        default = [] if only_adopts else self._list_neighbours(first, free)
        self.choices["zone_more"] = free
        self.values["zone_more"] = self._answers.get("zone_more", ",".join(default))
        for name in (name for name in split_list(self.values["zone_more"]) if name != first.name):
            zone = self._offers.zones.get(name)
            if zone is None:
                self.findings.refuse("zone_more", "zone-gone", zone=name, zones=", ".join(self._offers.zones))
            elif zone.group:
                self.findings.refuse("zone_more", "in-group", name=name, group=zone.group)
            elif not zone.running_on:
                self.findings.refuse("zone_more", "not-running", zone=name, node=zone.node, state=zone.state)
            elif name not in free:
                self.findings.refuse("zone_more", "other-node", zone=name, node=zone.node, first=first.name)
            else:
                self.zones.append(zone)

    def _list_neighbours(self, first: ZoneOffer, free: Sequence[str]) -> list[str]:
        """Return the zones that must move with the first one, also through the further pools of its neighbours."""
        found = [first]
        for zone in found:
            users = {name for pool in self._list_movable_pools(zone) for name in self._offers.pools[pool].zones}
            found += [
                self._offers.zones[name] for name in free if name in users - {neighbour.name for neighbour in found}
            ]
        return [zone.name for zone in found[1:]]

    def _list_movable_pools(self, zone: ZoneOffer) -> list[str]:
        pools = (self._offers.pools.get(name) for name in dict.fromkeys(use.pool for use in zone.storage))
        return [pool.name for pool in pools if pool and pool.obstacle in ("", "in-group")]

    def _ask_for_group(self, first: ZoneOffer, only_adopts: bool) -> None:
        holders = self._list_holders(first)
        pools = [pool for pool in self._offers.pools.values() if first.node in pool.imported_on]
        zones = [zone for zone in self._offers.zones.values() if first.node in zone.running_on]
        active = {*holders, *(pool.group for pool in pools), *(zone.group for zone in zones)}
        local = [name for name, group in self._groups.items() if name in active and first.node in group.nodes]
        field = "name" if only_adopts else "zone_group"
        name = self._answers.get(field, holders[0] if holders and not only_adopts else NEW_GROUP)
        if name in self._groups:
            self.group = name
            if name not in local:
                self.findings.refuse(field, "group-elsewhere", group=name, node=first.node)
        if not only_adopts and (local or self.group):
            self.choices[field] = [NEW_GROUP, *dict.fromkeys(filter(None, (*local, self.group)))]
            self.values[field] = self.group or NEW_GROUP

    def _list_holders(self, zone: ZoneOffer) -> list[str]:
        """Return the groups that have some of the zone's storage."""
        holders = []
        for use in (use for use in zone.storage if use.pool in self._offers.pools):
            pool = self._offers.pools[use.pool]
            holders += [group for dataset, group in pool.dataset_groups if is_in_tree(use.dataset, dataset)]
            holders.append(pool.group)
        return list(filter(None, holders))

    def _warn_of_omitted_zones(self) -> None:
        """Name the zones that stay outside the group. A running one on a pool that is new is refused elsewhere."""
        selected = {zone.name for zone in self.zones}
        for pool in (self._offers.pools[name] for zone in self.zones for name in self._list_movable_pools(zone)):
            for zone in (self._offers.zones[name] for name in pool.zones if name not in selected):
                if zone.group or zone.state == "incomplete":
                    continue
                if not zone.running_on:
                    command = f"zoneadm -z {zone.name} detach"
                    self.findings.warn("zone", "halted-zone", zone=zone.name, node=zone.node, run=command)
                elif self.group and pool.group == self.group:
                    self.findings.warn("zone", "omitted-zone", zone=zone.name, pool=pool.name)
