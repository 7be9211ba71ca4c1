"""The wizard "Add group": builds the group from the answers, with its dependencies and monitors."""

import ipaddress
from collections.abc import Mapping
from itertools import permutations
from typing import Any

from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.model import Group
from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_editor import Change, Step
from sundog.console.builder import drafts
from sundog.console.builder.wizards import _zone_names, risk_choices
from sundog.console.builder.wizards._zone_additions import AddressChecks, ZoneAdditions
from sundog.console.builder.wizards._zone_selection import ZoneSelection
from sundog.console.builder.wizards.findings import REVIEW, SHAPE_ERRORS, split_list
from sundog.console.builder.wizards.group_answers import GroupAnswers
from sundog.console.builder.wizards.offers import build_offers
from sundog.console.builder.wizards.zone_storage import find_dataset
from sundog.control.operation_table import BadRequest
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.platforms import SOLARIS
from sundog.resource import parameters
from sundog.resource.parts._zone.zone_addresses import list_written

#: Stands in for a name that is refused, so that the other answers are still validated.
_STAND_IN = "unnamed-group-of-the-wizard"
#: The key with which a `service` resource names its service, by platform.
_SERVICE_KEYS = {"solaris": "fmri", "linux": "unit"}


def plan_group(
    base: drafts.Draft,
    inventory: Mapping[str, Any] | None,
    given: Mapping[str, str],
    platform: str = SOLARIS.name,
    only_adopts: bool = False,
) -> dict[str, Any]:
    """Add a group to `base`, or zones to the group that the result names in `extends`.

    The result has `files` only if they are valid. Raises ConfigProblem if `base` is not.
    """
    try:
        cluster = parse(base[FILE], name=FILE, types=parameters(), files=base)
    except ConfigError as error:
        raise ConfigProblem(
            msg("the draft has errors: {what}", what=error.what), msg("correct them in the editor first")
        ) from None
    old = yaml_editor.value_of(yaml_editor.parse_root(base[FILE]))
    try:
        offers = build_offers(cluster, old, inventory, platform)
        selection = ZoneSelection(given, offers, cluster.groups, only_adopts)
        checks = _read_address_checks(inventory, selection)
        hosts = risk_choices.read_host_facts(inventory)
    except SHAPE_ERRORS as error:
        raise BadRequest(msg("inventory is not a reply of the operation 'inventory'")) from error
    if selection.group:
        present = cluster.groups[selection.group]
        plan = _plan_extension(base, old["groups"][present.name], present, selection, checks)
    else:
        plan = _plan_new_group(base, old, given, selection, checks, only_adopts)
    result = {
        "offers": offers.plain(),
        "zones": [zone.name for zone in selection.zones],
        "extends": selection.group,
        "files": None,
        "questions": {},
        **plan,
        "values": {**plan["values"], **selection.values},
        "choices": {**plan["choices"], **selection.choices},
        "findings": selection.findings.entries,
    }
    if selection.zones:
        result["addresses"] = [address for zone in selection.zones for address in list_written(zone.config)]
    if result["files"]:
        name = selection.group or result["values"]["name"]
        risk_choices.ask_about_risks(result, name, given, hosts, selection.findings)
        result["difference"] = drafts.diff_drafts(base, result["files"])
    return result


def _read_address_checks(inventory: Mapping[str, Any] | None, selection: ZoneSelection) -> AddressChecks:
    return {
        zone.name: {address: str(check) for address, check in found.get("address_checks", {}).items()}
        for zone in selection.zones
        for found in (inventory or {})["nodes"][zone.node]["zones"]
        if found["name"] == zone.name
    }


def _plan_new_group(
    base: drafts.Draft,
    old: Mapping[str, Any],
    given: Mapping[str, str],
    selection: ZoneSelection,
    checks: AddressChecks,
    only_adopts: bool,
) -> dict[str, Any]:
    """Write a group for the answers, which concern its first zone, and then add the other zones."""
    answers = GroupAnswers(given, selection.without_accepted_neighbours(), only_adopts)
    findings = selection.findings
    findings.entries[:0] = answers.findings.entries
    plan = {"values": answers.values, "choices": answers.choices, "addresses": answers.zone_addresses}
    if not answers.kind or (only_adopts and "check" not in answers.values):
        return plan
    builder = _GroupBuilder(answers, base, has_several_zones=len(selection.zones) > 1)
    group = builder.group
    files = {**base, **builder.files}
    if selection.zones and selection.zones[0].running_on:
        additions = ZoneAdditions(group, files, answers.offers, findings)
        additions.add_zones(selection.zones[1:], is_new_group=True)
        for zone in selection.zones:
            additions.add_address_checks(zone, checks)
        group = {key: value for key, value in additions.group.items() if value}
        files.update(additions.files)
    if only_adopts and findings.has_error():
        return plan
    changes = [(("groups", builder.name), group), *builder.list_network_changes(old)]
    files[FILE] = yaml_editor.with_values(base[FILE], changes)
    paths: dict[tuple[Step, ...], str] = {(file,): "zone" for file in files if file not in base}
    findings.add_problems(drafts.check_draft(files)["problems"], {**paths, **builder.paths})
    return plan if findings.has_error() else {**plan, "files": files, "group": group}


def _plan_extension(
    base: drafts.Draft,
    definition: Mapping[str, Any],
    present: Group,
    selection: ZoneSelection,
    checks: AddressChecks,
) -> dict[str, Any]:
    """Add the zones to an existing group. In the result, `group` has its nodes and only the new parts."""
    offers = selection.without_accepted_neighbours()
    findings = selection.findings
    plan = {
        "values": {"kind": "zone", "zone": selection.zones[0].name},
        "choices": GroupAnswers({}, offers).choices,
    }
    additions = ZoneAdditions(definition, base, offers, findings)
    additions.pin_monitors(present, base)
    additions.add_zones(selection.zones, is_new_group=False)
    for zone in selection.zones:
        additions.add_address_checks(zone, checks)
    if findings.has_error():
        return plan
    text = base[FILE]
    for changes in additions.list_changes(present.name):
        text = yaml_editor.with_values(text, changes)
    files = {**base, **additions.files, FILE: text}
    added = {section: additions.list_new(section) for section in ("resources", "monitors")}
    paths: dict[tuple[Step, ...], str] = {(file,): "zone" for file in additions.files}
    paths.update({("groups", present.name, section, name): "zone" for section in added for name in added[section]})
    findings.add_problems(drafts.check_draft(files)["problems"], paths)
    group = {key: value for key, value in {"nodes": list(present.nodes), **added}.items() if value}
    return plan if findings.has_error() else {**plan, "files": files, "group": group}


class _GroupBuilder:
    """Writes the group. `paths` records which field has filled each key."""

    def __init__(self, answers: GroupAnswers, base: drafts.Draft, has_several_zones: bool) -> None:
        self._answers = answers
        self._has_several_zones = has_several_zones
        self._values = answers.values
        self._base = base
        self.name = _STAND_IN if answers.findings.has_error("name") else self._values["name"]
        self.group: dict[str, Any] = {}
        self.files: dict[str, str] = {}
        self.paths: dict[tuple[Step, ...], str] = {("groups", self.name): REVIEW}
        for key, names in (("nodes", answers.nodes), ("after", split_list(self._values.get("after", "")))):
            if names:
                self.group[key] = names
                self.paths["groups", self.name, key] = key
        storage = self._add_storage()
        servers = self._add_servers(storage)
        if answers.cidr:
            # The address starts last and stops first, so that no client reaches a server that is not ready.
            self._add("resources", "ip", "floating-ip", {"address": "address"}, servers, zone=answers.zone)
            self.group["resources"]["ip"]["address"] = answers.cidr
        self._add_monitors(servers)

    def _add(
        self, section: str, name: str, kind: str, asked: Mapping[str, str], needs: list[str], **fixed: str
    ) -> list[str]:
        """Add a resource or monitor, and return its name as a list. `asked` has the field for each of its keys."""
        keys = {"type": kind, **{key: self._values.get(field, "") for key, field in asked.items()}, **fixed}
        self.group.setdefault(section, {})[name] = {key: value for key, value in keys.items() if value}
        if needs:
            self.group[section][name]["needs"] = list(needs)
        self.paths.update({("groups", self.name, section, name, key): field for key, field in asked.items()})
        return [name]

    def _field_of(self, pick_list: str) -> str:
        return f"{pick_list}_name" if f"{pick_list}_name" in self._values else pick_list

    def _add_storage(self) -> list[str]:
        if self._values.get("storage") == "pool":
            names = self._add("resources", "data", "zpool", {"pool": self._field_of("pool")}, [])
            for number, pool in enumerate(self._answers.further_pools, 2):
                names += self._add("resources", f"data{number}", "zpool", {}, [], pool=pool)
            self._order_nested_pools(dict(zip(self._answers.pools, names)))
            return names
        if self._values.get("storage") == "replica":
            return self._add("resources", "data", "zfs-replica", {"dataset": "dataset"}, [])
        return []

    def _order_nested_pools(self, resources: Mapping[str, str]) -> None:
        """Make a pool need the pool in which it is mounted, which could not be exported before it."""
        offers = [offer for name, offer in self._answers.offers.pools.items() if name in resources]
        for inner, outer in permutations(offers, 2):
            if any(find_dataset(place, outer.file_systems) for place in inner.file_systems.values()):
                self.group["resources"][resources[inner.name]].setdefault("needs", []).append(resources[outer.name])

    def _add_servers(self, storage: list[str]) -> list[str]:
        kind = self._answers.kind
        if kind == "zone":
            return self._add_zone(storage)
        if kind == "files":
            return self._add_shares(storage)
        if kind == "service":
            key = _SERVICE_KEYS[self._answers.offers.platform]
            return self._add("resources", "server", "service", {key: self._field_of("service")}, storage)
        if kind == "script":
            keys = ("start", "stop", "probe", "user", "background")
            return self._add("resources", "server", "exec", {key: key for key in keys}, storage)
        asked = {key: key for key in ("data", "home", "sid", "listener")}
        return self._add("resources", "server", self._values["engine"], asked, storage)

    def _add_zone(self, storage: list[str]) -> list[str]:
        zone = self._answers.zone or "zone"
        name = _zone_names.name_resource(zone, ()) if self._has_several_zones else "zone"
        file = _zone_names.name_file(zone, self._base)
        self.files[file] = self._answers.zone_config
        source = next(field for field in ("zone_config", "zone_path", "zone") if field in self._values)
        self.paths[(file,)] = source
        self.paths["groups", self.name, "resources", name, "config"] = source
        return self._add("resources", name, "zone", {"zone": self._field_of("zone")}, storage, config=file)

    def _add_shares(self, storage: list[str]) -> list[str]:
        clients = split_list(self._values.get("clients", ""))
        access = {"access": "all"} if clients == ["all"] else {"options": "rw=" + ":".join(map(_access_entry, clients))}
        shares = []
        if self._values["protocol"] != "smb":
            shares += self._add("resources", "nfs", "nfs-share", {"path": "path"}, storage, **access)
        if self._values["protocol"] != "nfs":
            asked = {"path": "path", "name": "share_name"}
            shares += self._add("resources", "smb", "smb-share", asked, [*storage, *shares], **access)
        self.paths.update({("groups", self.name, "resources", share, "options"): "clients" for share in shares})
        return shares

    def _add_monitors(self, servers: list[str]) -> None:
        check = self._values["check"]
        host = self._answers.host
        if check == "tcp":
            self._add("monitors", "port", "tcp", {"port": "port"}, [], host=host, resource=servers[0])
        elif check == "http":
            self._add("monitors", "page", "http", {"url": "url"}, [], resource=servers[0])
        elif check == "sql":
            asked = {key: f"sql_{key}" for key in ("user", "password_file", "database", "service")}
            self._add("monitors", "sql", self._values["engine"], asked, [], host=host, resource=servers[0])
        elif check == "share":
            for share in servers:
                self._add("monitors", f"{share}-server", share, {}, [], host=host, resource=share)
        if self._answers.pool:
            self._add("monitors", "space", "pool", {}, [], pool=self._answers.pool)
        for number, pool in enumerate(self._answers.further_pools, 2):
            self._add("monitors", f"space{number}", "pool", {}, [], pool=pool)

    def list_network_changes(self, old: Mapping[str, Any]) -> list[Change]:
        """Return the changes that name the floating address's network, and the nodes' addresses in that network."""
        offer = self._answers.network
        if offer is None or not self._answers.cidr:
            return []
        changes: list[Change] = []
        if not offer.name:
            taken = {*(old.get("links") or ()), *(old.get("networks") or ())}
            names = ("clients", *(f"clients{number}" for number in range(2, len(taken) + 2)))
            changes.append((("networks", next(name for name in names if name not in taken)), offer.network))
        for node in self.group.get("nodes", ()):
            if node not in offer.addresses:
                continue
            addresses = old["nodes"][node]["addresses"]
            if not any(ipaddress.ip_address(own) in ipaddress.ip_network(offer.network) for own in addresses):
                changes.append((("nodes", node, "addresses", len(addresses)), offer.addresses[node]))
        return changes


def _access_entry(client: str) -> str:
    """Return a client as an entry of an access list of share_nfs(8), which marks an address with @."""
    return f"@{client}" if client[0].isdigit() else client
