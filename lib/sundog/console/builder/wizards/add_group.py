"""The wizard "Add group": builds the group from the answers, with its dependencies and monitors."""

import ipaddress
from itertools import permutations
from typing import Any, Mapping, Optional

from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_editor import Change, Step
from sundog.console.builder import drafts
from sundog.console.builder.wizards.findings import REVIEW, SHAPE_ERRORS, split_list
from sundog.console.builder.wizards.group_answers import GroupAnswers
from sundog.console.builder.wizards.offers import build_offers
from sundog.console.builder.wizards.zone_storage import find_dataset
from sundog.control.operation_table import BadRequest
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.platforms import SOLARIS
from sundog.resource import parameters

#: Stands in for a name that is refused, so that the other answers are still validated.
_STAND_IN = "unnamed-group-of-the-wizard"
#: The key with which a `service` resource names its service, by platform.
_SERVICE_KEYS = {"solaris": "fmri", "linux": "unit"}


def plan_group(
    base: drafts.Draft,
    inventory: Optional[Mapping[str, Any]],
    given: Mapping[str, str],
    platform: str = SOLARIS.name,
    only_adopts: bool = False,
) -> dict[str, Any]:
    """Add a group to `base`. The result has `files` only if they are valid. Raises ConfigProblem if `base` is not."""
    try:
        cluster = parse(base[FILE], name=FILE, types=parameters(), files=base)
    except ConfigError as error:
        raise ConfigProblem(
            msg("the draft has errors: {what}", what=error.what), msg("correct them in the editor first")
        ) from None
    old = yaml_editor.value_of(yaml_editor.parse_root(base[FILE]))
    try:
        offers = build_offers(cluster, old, inventory, platform)
    except SHAPE_ERRORS as error:
        raise BadRequest(msg("inventory is not a reply of the operation 'inventory'")) from error
    answers = GroupAnswers(given, offers, only_adopts)
    plan = {
        "offers": answers.offers.plain(),
        "values": answers.values,
        "choices": answers.choices,
        "findings": answers.findings.entries,
        "addresses": answers.zone_addresses,
        "files": None,
    }
    if not answers.kind or (only_adopts and answers.findings.has_error()):
        return plan
    builder = _GroupBuilder(answers, base)
    changes = [(("groups", builder.name), builder.group), *builder.list_network_changes(old)]
    files = {**base, **builder.files, FILE: yaml_editor.with_values(base[FILE], changes)}
    answers.findings.add_problems(drafts.check_draft(files)["problems"], builder.paths)
    if answers.findings.has_error():
        return plan
    return {**plan, "files": files, "group": builder.group, "difference": drafts.diff_drafts(base, files)}


class _GroupBuilder:
    """Writes the group. `paths` records which field has filled each key."""

    def __init__(self, answers: GroupAnswers, base: drafts.Draft) -> None:
        self._answers = answers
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
        # The name must not be that of a file with other contents, which another resource may use.
        names = (f"zones/{zone}{suffix}.cfg" for suffix in ("", *(f"-{n}" for n in range(2, len(self._base) + 2))))
        file = next(name for name in names if name not in self._base)
        self.files[file] = self._answers.zone_config
        source = next(field for field in ("zone_config", "zone_path", "zone") if field in self._values)
        self.paths[(file,)] = source
        self.paths["groups", self.name, "resources", "zone", "config"] = source
        return self._add("resources", "zone", "zone", {"zone": self._field_of("zone")}, storage, config=file)

    def _add_shares(self, storage: list[str]) -> list[str]:
        clients = split_list(self._values.get("clients", ""))
        options = "rw=" + ":".join(map(_access_entry, clients)) if clients else ""
        shares = []
        if self._values["protocol"] != "smb":
            shares += self._add("resources", "nfs", "nfs-share", {"path": "path"}, storage, options=options)
        if self._values["protocol"] != "nfs":
            asked = {"path": "path", "name": "share_name"}
            shares += self._add("resources", "smb", "smb-share", asked, [*storage, *shares], options=options)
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
