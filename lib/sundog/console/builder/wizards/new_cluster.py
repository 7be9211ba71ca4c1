"""The wizard "New cluster": builds cluster.yaml from nodes, links, a tie-breaker, fence devices and alerts.

With an imported configuration as its base, the wizard changes only the keys whose answers differ from it. The comments
of the import therefore stay.
"""

import ipaddress
from collections.abc import Mapping
from typing import Any

from sundog.config import yaml_editor
from sundog.config.fence_offers import GUEST_KEYS, USUAL_SETTINGS
from sundog.config.fields import Address, Name, Network, RawPartition
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.config.model import NEW_CLUSTER_TIMEOUT
from sundog.config.schema import Timeout
from sundog.config.sections.single_mode import SINGLE
from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_editor import Step
from sundog.console.builder import drafts
from sundog.console.builder.wizards.findings import REVIEW, SHAPE_ERRORS, Findings, split_list
from sundog.console.builder.wizards.survival import describe_survival
from sundog.console.builder.wizards.typed_text import read_answer
from sundog.control.operation_table import BadRequest
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource import parameters

MAX_ROWS = 32
#: The choice that leaves a section as the import has written it.
KEEP = "keep"
_NEW_FILE = (
    "# Written by the wizard of Sundog's builder. To validate a change, run 'sundog check FILE'.\ncluster: new\n"
)
_IMPORT_REMARKS = ("# TODO: ", "# Assumed: ")
_CLUSTER_SECTIONS = ("cluster", "mode", "timing", "nodes", "links", "networks", "quorum", "fence")
_PLACEHOLDER = "<TODO>"

KeyPath = tuple[Step, ...]


def plan_cluster(imported: drafts.Draft | None, given: Mapping[str, str]) -> dict[str, Any]:
    """Build the configuration. An import may have errors that only the editor can correct; it has `files` anyway."""
    base = imported or {FILE: _NEW_FILE}
    try:
        builder = _ClusterBuilder(base[FILE], given, is_import=bool(imported))
    except SHAPE_ERRORS as error:
        if not imported:
            raise
        raise BadRequest(msg("imported is not the result of an import"), msg("upload clp.conf again")) from error
    files = {**base, FILE: builder.write()}
    report = drafts.check_draft(files)
    findings = builder.findings
    findings.add_problems(report["problems"], builder.paths)
    is_complete = all(entry["severity"] != "error" or entry["field"] == REVIEW for entry in findings.entries)
    return {
        "values": builder.values,
        "choices": builder.choices,
        "findings": findings.entries,
        "files": files if is_complete and (imported or report["usable"]) else None,
        "usable": is_complete and report["usable"],
        "survival": _predict_survival(report["values"]) if is_complete else None,
        "secrets": sorted(_list_password_files(report["values"])),
    }


def _predict_survival(values: Mapping[str, Any]) -> dict[str, Any] | None:
    """Judge the cluster without its groups, which in an import may still lack their scripts."""
    text = yaml_editor.block_text({key: values[key] for key in _CLUSTER_SECTIONS if key in values})
    try:
        return describe_survival(parse(text, name=FILE, types=parameters(), files={}), values)
    except ConfigError:
        return None


class _ClusterBuilder:
    """`values` has exactly the fields that the wizard asks for. A row of a table has the fields TABLE.ROW.KEY."""

    def __init__(self, text: str, given: Mapping[str, str], is_import: bool) -> None:
        self._text = text
        self._old = yaml_editor.value_of(yaml_editor.parse_root(text))
        self._given = given
        self._is_import = is_import
        self._changes: dict[KeyPath, Any] = {}
        self._nodes: dict[str, str] = {}  # the name of each row
        self._addresses: list[str] = []
        self.values: dict[str, str] = {}
        self.choices: dict[str, list[str]] = {}
        self.findings = Findings()
        self.paths: dict[KeyPath, str] = {(key,): REVIEW for key in self._old}
        name = self._take("cluster", self._old["cluster"] if is_import else "")
        self._set(("cluster",), self.findings.require("cluster", name, Name) or "new", REVIEW)
        if self._old.get("mode") != SINGLE:
            self._ask_for_nodes()
            self._ask_for_links()
            self._ask_for_timeout()
            self._ask_for_tie_breaker()
            self._ask_for_fencing()
        self._ask_for_alerts()

    def write(self) -> str:
        text = self._text
        for path, value in self._changes.items():
            if self._is_import:
                text = _without_import_remark(text, path)
            text = yaml_editor.with_value(text, path, value)
        return text

    # ---- single fields

    def _take(self, field: str, default: str = "") -> str:
        self.values[field] = read_answer(field, self._given[field]) if field in self._given else default
        return self.values[field]

    def _require(self, field: str, default: str = "") -> str:
        return self.findings.require(field, self._take(field, default))

    def _choose(self, field: str, section: str, choices: tuple[str, ...], default: str) -> str:
        if section in self._old:
            choices = (KEEP, *choices)
            default = KEEP
        self.choices[field] = list(choices)
        self.values[field] = self._given[field] if self._given.get(field) in choices else default
        self.paths[(section,)] = field
        return self.values[field]

    def _ask_for_consent(self, key: str, choices: tuple[str, ...]) -> None:
        """Ask for a key at the top level that settles a risk. Without an answer, the key is left out."""
        self.choices[key] = list(choices)
        self.values[key] = self._given[key] if self._given.get(key) in choices else ""
        if self.values[key]:
            self._set((key,), self.values[key], key)

    def _rows(self, table: str, default: list[str]) -> list[str]:
        """Return the IDs of a table's rows. Those of an import are fixed, because other sections name them."""
        rows = default if self._is_import or table not in self._given else split_list(self._given[table])
        if len(rows) > MAX_ROWS:
            raise SundogError(
                msg("there are more than {limit} nodes", limit=MAX_ROWS)
                if table == "nodes"
                else msg("there are more than {limit} links", limit=MAX_ROWS),
                msg("remove some of them"),
                code="too-large",
            )
        self.values[table] = ",".join(rows)
        if not rows and not self._is_import:
            self.findings.refuse(table, "required")
        return rows

    def _set(self, path: KeyPath, value: Any, field: str) -> None:
        self.paths[path] = field
        old = self._old
        for step in path:
            old = old.get(step) if isinstance(old, dict) else None
        if value != old:
            self._changes[path] = value

    def _record(self, path: KeyPath, asked: Mapping[str, str], **fixed: Any) -> dict[str, Any]:
        """Return the mapping that belongs at `path`. `asked` has the field for each of its keys."""
        self.paths.update({(*path, key): field for key, field in asked.items()})
        keys: dict[str, Any] = {key: self.values[field] for key, field in asked.items()}
        keys.update({key: split_list(keys[key]) for key in ("to", "disks", "targets", "hosts") if key in keys})
        return {**fixed, **{key: value for key, value in keys.items() if value}}

    # ---- the steps

    def _ask_for_nodes(self) -> None:
        old = self._old.get("nodes", {})
        self.paths[("nodes",)] = REVIEW
        for row in self._rows("nodes", list(old) or ["1", "2"]):
            name = row if self._is_import else self._ask_for_node_name(f"node.{row}.name")
            self.values.setdefault(f"node.{row}.name", name)
            field = f"node.{row}.addresses"
            known = old[row]["addresses"] if row in old else []
            texts = split_list(self._require(field, ", ".join(known)))
            if _PLACEHOLDER in texts:
                self.findings.refuse(field, "placeholder", placeholder=_PLACEHOLDER)
                texts.remove(_PLACEHOLDER)
            addresses = [address for text in texts if (address := self.findings.require(field, text, Address))]
            for address in addresses:
                if address in self._addresses:
                    self.findings.refuse(field, "address-taken", address=address)
            self._addresses += addresses
            if name and addresses:
                self._nodes[row] = name
                # Whether an address fits depends on the networks, which a later step asks for.
                self._set(("nodes", name, "addresses"), addresses, "links")
                self.paths["nodes", name] = "links"

    def _ask_for_node_name(self, field: str) -> str:
        name = self.findings.require(field, self._take(field), Name)
        if name in self._nodes.values():
            self.findings.refuse(field, "name-taken", name=name)
            return ""
        return name

    def _ask_for_links(self) -> None:
        """clp.conf and the nodes' addresses have no prefix lengths, so every network is shown for confirmation."""
        old = {name: link["network"] for name, link in self._old.get("links", {}).items() if "network" in link}
        guesses = dict.fromkeys(
            str(ipaddress.ip_network((address, 64 if ":" in address else 24), strict=False))
            for address in self._addresses
        )
        defaults = old if self._is_import else {f"lan{n}": cidr for n, cidr in enumerate(list(guesses)[:MAX_ROWS], 1)}
        self.paths[("links",)] = "links"
        for row in self._rows("links", list(defaults)):
            self._ask_for_network(f"link.{row}.network", defaults.get(row, ""), ("links", row, "network"))
        for name, link in self._old.get("links", {}).items():
            if link.get("type") == "disk" and _PLACEHOLDER in str(link.get("device")):
                self._ask_for_link_device(name)
        for name, cidr in self._old.get("networks", {}).items():
            self._ask_for_network(f"network.{name}.network", cidr, ("networks", name))
        if not self._is_import:
            # A network without heartbeats may still carry floating addresses, and a node's address must be in one.
            chosen = [self.values[field] for field in self.values if field.startswith("link.")]
            linked = [ipaddress.ip_network(cidr) for cidr in chosen if not Network.objection(cidr)]
            spare = [
                cidr for cidr in guesses if not any(ipaddress.ip_network(cidr).overlaps(network) for network in linked)
            ]
            for number, cidr in enumerate(spare[:MAX_ROWS], 1):
                self._ask_for_network(f"network.net{number}.network", cidr, ("networks", f"net{number}"))

    def _ask_for_network(self, field: str, default: str, path: KeyPath) -> None:
        cidr = self.findings.require(field, self._take(field, default), Network)
        if cidr and path[0] == "links" and not self._is_import:
            self._set(path[:2], {"type": "lan", "network": cidr}, field)
        elif cidr:
            self._set(path, cidr, field)

    def _ask_for_link_device(self, name: str) -> None:
        """Replace a device that the hosts do not have. The quorum disk of the same name is the same partition."""
        field = f"link.{name}.device"
        device = self.findings.require(field, self._take(field), RawPartition) or _PLACEHOLDER
        self.paths["links", name] = field
        self._set(("links", name, "device"), device, field)
        if name in self._old.get("quorum", {}).get("holders", {}):
            self._set(("quorum", "holders", name, "device"), device, field)

    def _ask_for_timeout(self) -> None:
        default = self._old.get("timing", {}).get("timeout", NEW_CLUSTER_TIMEOUT)
        if timeout := self.findings.require("timeout", self._take("timeout", default), Timeout):
            self._set(("timing", "timeout"), timeout, "timeout")

    def _ask_for_tie_breaker(self) -> None:
        count = len(split_list(self.values["nodes"]))
        choices = ("disk", "witness", *(["ping"] if count == 2 else []), "none")
        choice = self._choose("tie_breaker", "quorum", choices, "none" if count % 2 else "disk")
        quorum: dict[str, Any] | None = None
        if choice == "disk":
            self._require("quorum_device")
            holder = self._record(("quorum", "holders", "disk1"), {"device": "quorum_device"}, type="disk")
            quorum = {"holders": {"disk1": holder}}
        elif choice == "witness":
            self._require("witness_address")
            holder = self._record(("quorum", "holders", "w1"), {"address": "witness_address"}, type="witness")
            quorum = {"holders": {"w1": holder}}
        elif choice == "ping":
            self._require("ping_targets")
            quorum = self._record(("quorum",), {"targets": "ping_targets"}, arbiter="ping")
        elif choice == "none" and count == 2:
            self._ask_for_consent("no_tie_breaker", ("accept",))
        if choice != KEEP:
            self._set(("quorum",), quorum, REVIEW if quorum else "tie_breaker")

    def _ask_for_fencing(self) -> None:
        default = "none" if self._is_import else "ipmi"
        choice = self._choose("fence", "fence", ("ipmi", "redfish", *GUEST_KEYS, "scsi", "none"), default)
        if choice in GUEST_KEYS:
            self._ask_for_hypervisor(choice)
            return
        if choice == "none":
            self._set(("fence",), None, "fence")
            self._ask_for_consent("unfenced_vms", ("wait", "accept"))
        if choice in (KEEP, "none"):
            return
        shared = {"disks": "fence_disks"}
        if choice != "scsi":
            shared = {"user": "fence_user", "password_file": "fence_password_file"}
        defaults = {"fence_user": "sundog", "fence_password_file": "/etc/sundog/bmc"}
        for field in shared.values():
            self._require(field, defaults.get(field, ""))
        fence = {}
        for row, node in self._nodes.items():
            own = {} if choice == "scsi" else {"address": f"fence.{row}.address"}
            if own:
                self._require(own["address"])
            if choice == "redfish":
                own["certificate"] = f"fence.{row}.certificate"
                self._require(own["certificate"], f"/etc/sundog/bmc-{node}.pem")
            device = self._record(("fence", node, 0), {**own, **shared}, type=choice)
            # A controller that has lost power cannot confirm anything, so an operator must be able to.
            fence[node] = [device] if choice == "scsi" else [device, {"type": "manual"}]
        self._set(("fence",), fence or None, REVIEW)

    def _ask_for_hypervisor(self, kind: str) -> None:
        shared = {}
        for key, default in {"hosts": "", **USUAL_SETTINGS[kind]}.items():
            shared[key] = f"fence_{kind}_{key}"
            self._require(shared[key], default)
        fence = {}
        for row, node in self._nodes.items():
            field = f"fence.{row}.{GUEST_KEYS[kind]}"
            self._require(field)
            device = self._record(("fence", node, 0), {GUEST_KEYS[kind]: field, **shared}, type=kind)
            fence[node] = [device, {"type": "manual"}]
        self._set(("fence",), fence or None, REVIEW)

    def _ask_for_alerts(self) -> None:
        old = self._old.get("alerts", {})
        self.paths[("alerts",)] = REVIEW
        self.values["imported_alerts"] = ", ".join(old)
        channels = {"mail": {"to": "mail_to"}, "webhook": {"url": "webhook_url"}, "snmp": {"server": "snmp_server"}}
        for kind, asked in channels.items():
            if not self._take(*asked.values()):
                continue
            if kind == "mail":
                self._take("mail_server")
                asked["server"] = "mail_server"
            names = (kind, *(f"{kind}{number}" for number in range(2, len(old) + 2)))
            path = ("alerts", next(name for name in names if name not in old))
            self._set(path, self._record(path, asked, type=kind), REVIEW)
        if not old and not any(path[0] == "alerts" for path in self._changes):
            self.findings.warn("alerts", "no-alerts")


def _without_import_remark(text: str, path: KeyPath) -> str:
    """Remove the importer's TODO or assumption above a key, because the user has just settled that key."""
    root = yaml_editor.parse_root(text)
    lines = text.split("\n")
    end = yaml_editor.line_of(root, path) - 1
    if not lines[end].lstrip().startswith(f"{path[-1]}:"):
        return text
    begin = end
    while begin and lines[begin - 1].lstrip().startswith("#"):
        begin -= 1
    first = next((at for at in range(begin, end) if lines[at].lstrip().startswith(_IMPORT_REMARKS)), end)
    return "\n".join(lines[:first] + lines[end:])


def _list_password_files(value: Any) -> set[str]:
    if isinstance(value, list):
        return {path for child in value for path in _list_password_files(child)}
    if not isinstance(value, dict):
        return set()
    own = {value["password_file"]} if isinstance(value.get("password_file"), str) else set()
    return own | _list_password_files(list(value.values()))
