"""Completes the answers of the wizard "Add group" with defaults, and checks them against what the nodes have."""

import ipaddress
import re
from collections.abc import Mapping
from pathlib import PurePosixPath

from sundog.config.fields import Address, Cidr, Name, ZoneName
from sundog.console.builder.wizards import zone_checks, zone_storage
from sundog.console.builder.wizards.findings import Findings, split_list
from sundog.console.builder.wizards.offers import NetworkOffer, Offers, ZoneOffer
from sundog.console.builder.wizards.typed_text import read_answer
from sundog.platforms import PLATFORMS
from sundog.resource.parts._zone import zone_addresses, zone_file
from sundog.resource.parts._zone.zone_file import ZoneFile

KINDS = ("zone", "database", "files", "script", "service")
#: For each kind, a resource type without which the platform cannot run it.
_TYPE_BY_KIND = {"zone": "zone", "database": "postgresql", "files": "nfs-share", "script": "exec", "service": "service"}
ENGINES = ("postgresql", "mysql", "oracle")
PROTOCOLS = ("nfs", "smb", "both")
STORAGES = ("pool", "replica", "none")
BRANDS = ("solaris", "lipkg", "ipkg", "sparse", "pkgsrc")
#: The choice of a pick-list that lets the user type a name.
OTHER = "(other)"
NO_NETWORK = "none"
BUILT_IN = "built-in"
_CHECKS = {
    "zone": (BUILT_IN, "tcp", "http"),
    "database": (BUILT_IN, "sql"),
    "files": ("share", BUILT_IN),
    "script": (BUILT_IN, "probe", "tcp", "http"),
    "service": (BUILT_IN, "tcp", "http"),
}


class GroupAnswers:
    """`values` has exactly the fields that the wizard asks for, given the earlier answers, each with its value.

    The attributes hold what follows from them. An attribute is empty if its answer is missing or refused.

    With `only_adopts`, the group takes a running zone as it is, and adds neither an address nor a replica.
    """

    def __init__(self, answers: Mapping[str, str], offers: Offers, only_adopts: bool = False) -> None:
        self._only_adopts = only_adopts
        self._zone_offer: ZoneOffer | None = None
        self._answers = answers
        self.offers = offers
        self.values: dict[str, str] = {}
        self.choices: dict[str, list[str]] = {}
        self.findings = Findings()
        self.zone = ""
        self.zone_config = ""
        self.zone_addresses: list[str] = []  # those in its configuration
        self.pool = ""
        self.further_pools: list[str] = []
        self.nodes: list[str] = []
        self.cidr = ""  # the floating address
        self.network: NetworkOffer | None = None
        self.host = ""  # the address at which clients reach the service
        self.kind = self._choose("kind", tuple(kind for kind in KINDS if offers.has_type(_TYPE_BY_KIND[kind])), "")
        if not self.kind:
            return
        ask_for_service = {
            "zone": self._ask_for_zone,
            "database": self._ask_for_database,
            "files": self._ask_for_shares,
            "script": self._ask_for_script,
            "service": self._ask_for_host_service,
        }
        self._data_path = ""
        self._suggested_name = ask_for_service[self.kind]()
        if only_adopts and not self._can_adopt():
            return
        self._ask_for_storage()
        self._ask_for_address()
        if self.kind == "files":
            self._ask_for_clients()
        self._ask_for_check()
        self._ask_for_placement()

    @property
    def pools(self) -> list[str]:
        return [self.pool, *self.further_pools] if self.pool else []

    # ---- single fields

    def _take(self, field: str, default: str = "") -> str:
        self.values[field] = read_answer(field, self._answers[field]) if field in self._answers else default
        return self.values[field]

    def _require(self, field: str, default: str = "") -> str:
        return self.findings.require(field, self._take(field, default))

    def _choose(self, field: str, choices: tuple[str, ...], default: str | None = None) -> str:
        """Take one of `choices`, by default the first. A choice that earlier answers have ruled out is dropped."""
        self.choices[field] = list(choices)
        answer = self._answers.get(field, "")
        fallback = choices[0] if default is None else default
        self.values[field] = answer if answer in choices else fallback
        return self.findings.require(field, self.values[field])

    def _pick(self, field: str, part: str, default: str = "") -> tuple[str, bool]:
        """Take a name from a pick-list, or from the field FIELD_name. Return it, and whether it was picked."""
        # A name that was picked earlier stays picked if the list is unavailable, so that it is not taken on trust.
        is_listed = self.offers.reported[part] or self._answers.get(field, OTHER) != OTHER
        if is_listed and self._take(field, default) != OTHER:
            return self.findings.require(field, self.values[field]), True
        return self._require(f"{field}_name"), False

    # ---- the service; each method returns a name for the group

    def _ask_for_zone(self) -> str:
        has_free_zone = any(not zone.group for zone in self.offers.zones.values())
        name, is_picked = self._pick("zone", "zones", "" if has_free_zone else OTHER)
        offer = self.offers.zones.get(name)
        if name and is_picked and offer is None:
            self.findings.refuse("zone", "zone-gone", zone=name, zones=", ".join(self.offers.zones) or "-")
        elif offer is not None and offer.group:
            self.findings.refuse("zone" if is_picked else "zone_name", "in-group", name=name, group=offer.group)
        elif offer is not None and is_picked:
            self.zone = name
            self.zone_config = offer.config
            self._data_path = offer.path
            self._zone_offer = offer
            zone_checks.check_zone(offer, self.findings)
            if not self.offers.is_single:
                zone_checks.warn_of_unchecked_needs(offer, self.findings)
        elif not is_picked:
            self.zone = name and self.findings.require("zone_name", name, ZoneName)
            self._ask_for_zone_config()
        return self.zone

    def _can_adopt(self) -> bool:
        zone = self._zone_offer
        if zone is None:
            return False
        if not zone.running_on:
            self.findings.refuse("zone", "not-running", zone=zone.name, node=zone.node, state=zone.state)
            return False
        if zone.node not in self.offers.reported["pools"]:
            self.findings.refuse("zone", "pools-unlisted", node=zone.node)
            return False
        return True

    def _ask_for_zone_config(self) -> None:
        if self._choose("zone_source", ("generated", "pasted")) == "pasted":
            self.zone_config = zone_file.normalize(self._require("zone_config"))
        else:
            path = self._require("zone_path")
            if path and not re.fullmatch(r"/[\w./+:@-]+", path, re.ASCII):
                self.findings.refuse("zone_path", "not-a-path")
                path = ""
            brand = self._choose("zone_brand", BRANDS)
            settings = (f"zonepath={path}", f"brand={brand}", "autoboot=false", "ip-type=shared")
            self.zone_config = "create -b\n" + "".join(f"set {setting}\n" for setting in settings)
        self._data_path = zone_file.zonepath(self.zone, self.zone_config)

    def _ask_for_database(self) -> str:
        if self._choose("engine", ENGINES) == "oracle":
            self._require("home")
            self._require("sid")
            self._take("listener", "LISTENER")
        else:
            self._data_path = self._require("data")
        return "db"

    def _ask_for_shares(self) -> str:
        protocol = self._choose("protocol", PROTOCOLS)
        self._data_path = self._require("path")
        if protocol != "nfs":
            self._require("share_name", PurePosixPath(self._data_path).name)
        return "files"

    def _ask_for_script(self) -> str:
        self._require("start")
        self._take("stop")
        self._take("user")
        self._take("background")
        return "app"

    def _ask_for_host_service(self) -> str:
        fmri, is_picked = self._pick("service", "services")
        offer = self.offers.services.get(fmri)
        field = "service" if is_picked else "service_name"
        if fmri and is_picked and offer is None:
            self.findings.refuse(field, "service-gone", service=fmri)
        elif offer is not None and offer.group:
            self.findings.refuse(field, "in-group", name=fmri, group=offer.group)
        elif offer is not None and offer.running_on:
            disable = PLATFORMS[self.offers.platform].commands.disable(fmri)
            self.findings.warn(field, "service-enabled", service=fmri, nodes=", ".join(offer.running_on), run=disable)
        return fmri.rpartition("/")[2].partition(":")[0].removesuffix(".service")

    # ---- storage

    def _ask_for_storage(self) -> None:
        if not self.offers.has_type("zpool"):
            return
        dataset = self.offers.find_dataset(self._data_path) if self._data_path.startswith("/") else ""
        zone = self._zone_offer
        if zone is not None and zone.running_on:
            dataset = zone.storage[0].dataset if zone.storage else ""
        is_on_root = zone is not None and zone_checks.is_on_root_pool(zone, self.offers)
        # The mount points of an exported pool are unknown, but by default a pool is mounted under its name.
        likely = self.offers.pools.get(dataset.partition("/")[0] or self._data_path.lstrip("/").partition("/")[0])
        default = "none" if self.kind in ("script", "service") else "pool"
        if likely and likely.obstacle in ("local-pools", "root-pool"):
            default = "none" if self.offers.is_single else "replica"
        if self._only_adopts and default == "replica":
            default = "pool"
        if (is_on_root and self.offers.is_single) or (zone is not None and not zone.storage):
            default = "none"
        storages = tuple(storage for storage in STORAGES if storage != "replica" or not self.offers.is_single)
        storage = self._choose("storage", storages, default)
        if storage == "pool" and zone is not None and is_on_root:
            zone_checks.refuse_root_pool(zone, self.offers, self.findings)
        elif storage == "pool":
            self._ask_for_pool(likely.name if likely else "", dataset)
            if zone is not None and self.pool:
                self.further_pools = zone_checks.find_further_pools(zone, self.pool, self.offers, self.findings)
                zone_checks.check_pools(zone, self.pools, self.offers, self.findings)
        elif storage == "replica":
            self.pool = self._require("dataset", dataset if "/" in dataset else "").partition("/")[0]
            if self.pool and self.pool not in self.offers.pools and self.offers.reported["pools"] == self.offers.nodes:
                self.findings.refuse("dataset", "pool-gone", pool=self.pool)
        elif self.kind not in ("script", "service") and len(self.offers.nodes) > 1:
            has_only_devices = zone and not zone.storage and zone_storage.list_unchecked_devices(zone.config)
            if not has_only_devices:
                self.findings.warn("storage", "no-storage")

    def _ask_for_pool(self, default: str, dataset: str) -> None:
        name, is_picked = self._pick("pool", "pools", default)
        field = "pool" if is_picked else "pool_name"
        offer = self.offers.pools.get(name)
        if name and offer is None and (is_picked or self.offers.reported["pools"] == self.offers.nodes):
            self.findings.refuse(field, "pool-gone", pool=name)
        elif offer is not None and offer.obstacle:
            self.findings.refuse(field, offer.obstacle, name=name, group=offer.group, state=offer.state)
        else:
            self.pool = name
            if offer is not None and offer.is_held_elsewhere:
                self.findings.warn(field, "held-elsewhere", pool=name)
        is_mount_known = bool(dataset or (offer and offer.file_systems))
        if self.pool and self._data_path and is_mount_known and dataset.partition("/")[0] != self.pool:
            self.findings.warn(field, "outside-pool", path=self._data_path, pool=name)

    # ---- network

    def _ask_for_address(self) -> None:
        if not self.offers.has_type("floating-ip"):
            return
        self.zone_addresses = zone_addresses.list_written(self.zone_config)
        names = [text for text in self.zone_addresses if Address.objection(text.partition("/")[0])]
        for name in names:
            self.findings.warn("zone", "host-name", host=name.partition("/")[0])
        own = next((text for text in self.zone_addresses if text not in names), "")
        self.host = own.partition("/")[0]
        # An export on Solaris omits the default ip-type. In a shared-IP zone, every link has an address.
        has_bare_link = bool(self._zone_offer and zone_file.links(self.zone_config)) and not self.zone_addresses
        is_exclusive = ZoneFile.own_network(self.zone_config) or has_bare_link
        if is_exclusive:
            # If a running zone has the address, a new resource finds it in use. If not, its failure stops the zone.
            keeps_own = bool(self._zone_offer and self._zone_offer.running_on) or (bool(own) and "/" not in own)
        else:
            keeps_own = bool(self.zone_addresses)
        if keeps_own or ZoneFile.against_address(self.zone_config):
            self.values["own_address"] = ", ".join(self.zone_addresses)
            return
        if self._only_adopts:
            self.findings.warn("zone", "no-zone-address", zone=self.zone)
            return
        if not is_exclusive and self.offers.networks:
            self._ask_for_network()
            return
        # An exclusive-IP zone configures its address itself, so the hosts need no address in that network.
        text = self._take("address", own)
        self.cidr = text and self.findings.require("address", text, Cidr)
        self.host = self.cidr.partition("/")[0]

    def _ask_for_network(self) -> None:
        # Any of several networks may be a private one for heartbeats, so none is preselected: the address decides.
        networks = list(self.offers.networks)
        self.choices["network"] = [*networks, NO_NETWORK]
        answer = self._answers.get("network", "")
        preselected = networks[0] if len(networks) == 1 else ""
        self.values["network"] = answer if answer in self.choices["network"] else preselected
        if answer == NO_NETWORK:
            if self.kind in ("database", "files"):
                self.findings.warn("network", "no-address")
            return
        text = self._take("address")
        address = self.findings.require("address", text, Cidr if "/" in text else Address).partition("/")[0]
        self.network = self.offers.find_network(address) if address else None
        if address and self.network is None:
            self.findings.refuse("address", "outside-networks", address=address)
        if self.network is None:
            return
        network = ipaddress.ip_network(self.network.network)
        self.values["network"] = self.network.network
        holder = next((node for node, own in self.network.addresses.items() if own == address), "")
        if holder:
            self.findings.refuse("address", "node-address", address=address, node=holder)
            return
        self.host = address
        self.cidr = text if "/" in text else f"{address}/{network.prefixlen}"

    def _ask_for_clients(self) -> None:
        network = self.network.network if self.network is not None else ""
        self._require("clients", "" if ":" in network else network)

    # ---- health check

    def _ask_for_check(self) -> None:
        # Without an address, a check from the global zone would reach the host instead of the zone.
        is_reachable = bool(self.host) or self.kind != "zone"
        check = self._choose("check", _CHECKS[self.kind] if is_reachable else (BUILT_IN,))
        host = self.host or "127.0.0.1"
        if check == "tcp":
            self._require("port")
        elif check == "http":
            self._require("url", f"http://[{host}]/" if ":" in host else f"http://{host}/")
        elif check == "probe":
            self._require("probe")
        elif check == "sql":
            self._require("sql_user", "monitor")
            self._require("sql_password_file", "/etc/sundog/monitor-password")
            if self.values["engine"] == "oracle":
                self._require("sql_service", self.values["sid"])
            else:
                self._take("sql_database")

    # ---- name and nodes

    def _ask_for_placement(self) -> None:
        name = self.findings.require("name", self._take("name", self._free_name()), Name)
        if name in self.offers.groups:
            self.findings.refuse("name", "group-exists", group=name)
        if self.offers.groups:
            self._take("after")
        if self.offers.is_single:
            return
        doubts = {node: self._find_doubt(node) for node in self.offers.nodes}
        first = self._node_in_use()
        # Without a form in which to add it, a node that is down would be left out for good.
        tolerated = ("", "pool-unknown") if self._only_adopts else ("",)
        able = sorted((node for node in doubts if doubts[node] in tolerated), key=lambda node: node != first)
        nodes = split_list(self._require("nodes", ",".join(able or doubts)))
        if self._only_adopts:
            nodes = list(dict.fromkeys([first, *nodes]))
            self._explain_omitted_nodes(nodes, doubts)
        elif nodes and nodes[0] != first and self._zone_offer and self._zone_offer.running_on:
            # A node of an earlier release reports its strays only after a new group has been placed.
            self.findings.refuse("nodes", "owner-not-first", node=first)
        for node in nodes:
            if self.network and node in doubts and node not in self.network.addresses:
                self.findings.refuse("nodes", "not-in-network", node=node)
                continue
            self.nodes.append(node)
            if doubts.get(node):
                self._warn_of_doubt(node, doubts[node])

    def _explain_omitted_nodes(self, nodes: list[str], doubts: Mapping[str, str]) -> None:
        omitted = [node for node in doubts if node not in nodes]
        lacks_standby = bool(omitted) and len(nodes) == 1
        if "nodes" in self._answers:
            if lacks_standby:
                self.findings.refuse("nodes", "owner-as-standby", node=nodes[0])
        elif lacks_standby:
            self.findings.refuse("nodes", "pool-unshared", node=omitted[0], pool=self._find_unseen_pool(omitted[0]))
        else:
            for node in omitted:
                self._warn_of_doubt(node, doubts[node])

    def _warn_of_doubt(self, node: str, code: str) -> None:
        self.findings.warn("nodes", code, node=node, pool=self._find_unseen_pool(node) or self.pool)

    def _find_unseen_pool(self, node: str) -> str:
        for pool in (self.offers.pools[name] for name in self.pools if name in self.offers.pools):
            if node not in (pool.imported_on if self.values["storage"] == "replica" else pool.seen_by):
                return pool.name
        return ""

    def _free_name(self) -> str:
        base = re.sub(r"[^A-Za-z0-9_-]", "-", self._suggested_name)[:28]
        base = "app" if Name.objection(base) else base
        names = (base, *(f"{base}-{number}" for number in range(2, len(self.offers.groups) + 2)))
        return next(name for name in names if name not in self.offers.groups)

    def _node_in_use(self) -> str:
        """Return the node that has the zone or the pool now, where the group can start without moving anything."""
        zone = self.offers.zones.get(self.zone)
        pool = self.offers.pools.get(self.pool)
        if zone is not None:
            return zone.node
        return pool.imported_on[0] if pool and len(pool.imported_on) == 1 else ""

    def _find_doubt(self, node: str) -> str:
        """Return a code for the reason why the node may not be able to run the group, or ""."""
        reported = self.offers.reported
        service = self.offers.services.get(self.values.get("service", ""))
        if self.pool and reported["pools"] and node not in reported["pools"]:
            return "pool-unknown"
        if self._find_unseen_pool(node):
            return "pool-unseen"
        if service and node in reported["services"] and node not in service.nodes:
            return "service-missing"
        if self.network and node not in self.network.addresses:
            return "not-in-network"
        return ""
