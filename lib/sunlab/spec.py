"""Parses and validates the lab file, which describes a lab's nodes, networks, disks and clients.

Each error is reported with its line. docs/developer/lab.md describes the format. Parsing changes nothing on the
machine.
"""

import ipaddress
import json
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import yaml

from sunlab.commands.smbios import HYPERVISORS
from sunlab.platform import PLATFORMS

NAME = re.compile(r"^[a-z][a-z0-9-]{0,10}$")
DISK = re.compile(r"^c\d+t\d+d\d+s\d+$")
CONTROLLER = re.compile(r"^c\d+$")
EXPORTED = re.compile(r"^(/[A-Za-z0-9][A-Za-z0-9._-]*)+$")
PORT = re.compile(r"^[a-z]$")
SIZE = re.compile(r"^(\d+)([KMG])$")
MILLISECONDS = re.compile(r"^(\d+)ms$")
LOGIN = re.compile(r"^[A-Za-z0-9._@%+=:,/-]{1,16}$")  # IPMI 1.5 stores 16 characters; none of these needs quoting
SYSTEMS = ("solaris", "linux")
UNITS = {"K": 1 << 10, "M": 1 << 20, "G": 1 << 30}


class SpecError(Exception):
    """The lab file is invalid. `problems` has one line `FILE:LINE:COLUMN: error: …` for each error."""

    def __init__(self, problems: list[str]) -> None:
        super().__init__("\n".join(problems))
        self.problems = problems


@dataclass(frozen=True)
class BmcSpec:
    """A node's baseboard management controller."""

    addresses: Mapping[str, str]  # network -> address/prefix; exactly one entry
    user: str
    password: str
    driver: bool = False  # the node can ask this controller for its address, as through /dev/bmc


@dataclass(frozen=True)
class NodeSpec:
    name: str
    addresses: Mapping[str, str]  # network -> address/prefix, in the order of the interfaces net0, net1, …
    hostid: int
    disks: tuple[str, ...]
    platform: str = "illumos"
    bmc: BmcSpec | None = None
    controllers: Mapping[str, str] = field(default_factory=dict)  # name in the lab file (c0) -> name on this node (c3)
    system: str = "solaris"  # one of SYSTEMS
    hypervisor: str = ""  # one of HYPERVISORS; empty for a physical host

    @property
    def is_linux(self) -> bool:
        return self.system == "linux"

    def local_disk_name(self, disk: str) -> str:
        """Return the name that a disk has on this node. Each host numbers its controllers independently."""
        controller = disk[: disk.index("t")]
        return self.controllers.get(controller, controller) + disk[len(controller) :]


@dataclass(frozen=True)
class NasSpec:
    name: str
    addresses: Mapping[str, str]
    exports: tuple[str, ...]  # paths


@dataclass(frozen=True)
class RouterSpec:
    name: str
    addresses: Mapping[str, str]
    round_trip_ms: int = 0  # between any two of its networks
    limit: int = 0  # bytes per second out of each network; 0 for no limit


@dataclass(frozen=True)
class FileSpec:
    source: str  # absolute
    target: str  # on each node
    mode: int


@dataclass(frozen=True)
class Spec:
    lab: str
    networks: Mapping[str, str]
    disks: Mapping[str, int]  # name -> bytes
    nodes: Mapping[str, NodeSpec]
    clients: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    files: tuple[FileSpec, ...] = ()
    switches: Mapping[str, str] = field(default_factory=dict)  # network -> the network whose switch it shares
    faulty: tuple[str, ...] = ()  # disks that can be given faults
    nas: Mapping[str, NasSpec] = field(default_factory=dict)
    serial: tuple[Mapping[str, str], ...] = ()  # for each line, node -> port at both ends
    arrays: Mapping[str, str] = field(default_factory=dict)  # disk -> the client that serves it by iSCSI
    preinstalled: bool = True  # the nodes have Sundog's package
    python_packages: tuple[str, ...] = ()  # distributions for the site-packages of the nodes' Python
    file_servers: bool = False  # the nodes serve their shares by NFS and SMB
    routers: Mapping[str, RouterSpec] = field(default_factory=dict)
    iscsi_disks: tuple[str, ...] = ()  # disks that a node has only while its iSCSI initiator service runs

    @property
    def hosts(self) -> dict[str, Mapping[str, str]]:
        """The addresses of every node, client, NAS and router, by name and in a stable order."""
        return {
            **{name: node.addresses for name, node in self.nodes.items()},
            **self.clients,
            **{name: nas.addresses for name, nas in self.nas.items()},
            **{name: router.addresses for name, router in self.routers.items()},
        }

    def routes(self, addresses: Mapping[str, str]) -> dict[str, str]:
        """Return the gateway for each destination of a host that has these addresses.

        The first router on the host's networks is its default router. Any other leads only to its own networks.
        """
        routes: dict[str, str] = {}
        for router in self.routers.values():
            ports = {network: ipaddress.ip_interface(address) for network, address in router.addresses.items()}
            for gateway in (port.ip for network, port in ports.items() if network in addresses):
                default = "0.0.0.0/0" if gateway.version == 4 else "::/0"
                if default not in routes:
                    routes[default] = str(gateway)
                    continue
                for network, port in ports.items():
                    if network not in addresses and port.version == gateway.version:
                        routes.setdefault(str(port.network), str(gateway))
        return routes

    def dump(self) -> str:
        """Serialise the spec as JSON, so that a running lab can store it."""
        return json.dumps(asdict(self))

    @classmethod
    def load(cls, text: str) -> "Spec":
        """Restore a spec from the output of `dump`."""
        data = json.loads(text)
        nodes = {
            name: NodeSpec(
                **{**node, "disks": tuple(node["disks"]), "bmc": BmcSpec(**node["bmc"]) if node["bmc"] else None}
            )
            for name, node in data["nodes"].items()
        }
        files = tuple(FileSpec(**file) for file in data["files"])
        nas = {name: NasSpec(**{**server, "exports": tuple(server["exports"])}) for name, server in data["nas"].items()}
        return cls(
            **{
                **data,
                "nodes": nodes,
                "files": files,
                "faulty": tuple(data["faulty"]),
                "iscsi_disks": tuple(data.get("iscsi_disks", ())),
                "nas": nas,
                "routers": {name: RouterSpec(**router) for name, router in data.get("routers", {}).items()},
                "serial": tuple(data["serial"]),
                "python_packages": tuple(data.get("python_packages", ())),
            }
        )


class YamlReader:
    """Reads values from PyYAML's nodes, which carry their position, and collects all errors instead of stopping at the
    first.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.problems: list[str] = []
        self.used_addresses: set[tuple[Any, str]] = set()  # address and subnet

    def add_error(self, node: Any, text: str) -> None:
        mark = node.start_mark
        self.problems.append(f"{self.name}:{mark.line + 1}:{mark.column + 1}: error: {text}")

    def mapping(self, node: Any, allowed: tuple[str, ...] | None = None) -> dict[str, Any]:
        if not isinstance(node, yaml.MappingNode):
            self.add_error(node, "expected `key: value` pairs here")
            return {}
        result: dict[str, Any] = {}
        for key, value in node.value:
            if allowed is not None and key.value not in allowed:
                self.add_error(key, f"unknown key {key.value!r}; allowed here: {', '.join(allowed)}")
            elif key.value in result:
                self.add_error(key, f"duplicate key {key.value!r}; remove one")
            else:
                result[key.value] = value
        return result

    def text(self, node: Any) -> str:
        if not isinstance(node, yaml.ScalarNode):
            self.add_error(node, "expected one value here")
            return ""
        return str(node.value)

    def number(self, node: Any, base: int, what: str, example: str) -> int:
        try:
            return int(self.text(node), base)
        except ValueError:
            self.add_error(node, f"{what} must be a base-{base} number, such as {example}")
            return 0

    def subnet(self, node: Any) -> str:
        """Return the subnet as text, or "" if it is invalid."""
        text = self.text(node)
        try:
            return str(ipaddress.ip_network(text))
        except ValueError:
            self.add_error(node, f"{text!r} is not NETWORK/PREFIX, such as 10.0.0.0/24")
            return ""

    def address(self, node: Any, subnet: str) -> str:
        """Return an interface's address. It must be unused, and in `subnet` if both have the same address family."""
        text = self.text(node)
        try:
            interface = ipaddress.ip_interface(text)
        except ValueError:
            self.add_error(node, f"{text!r} is not ADDRESS/PREFIX, such as 10.0.0.1/24")
            return text
        network = ipaddress.ip_network(subnet) if subnet else interface.network
        if interface.version == network.version and interface.network != network:
            self.add_error(node, f"{text!r} is not in the network's subnet {subnet}")
        if (interface.ip, subnet) in self.used_addresses:
            self.add_error(node, f"{interface.ip} is already in use; each interface on a network needs its own address")
        self.used_addresses.add((interface.ip, subnet))
        return text

    def size(self, node: Any) -> int:
        match = SIZE.match(self.text(node))
        if not match:
            self.add_error(node, "a size needs a number and a unit, such as 128M")
            return 0
        return int(match.group(1)) * UNITS[match.group(2)]


def read(path: Path) -> Spec:
    """Read a lab file. Raises SpecError with all its errors, or OSError if it cannot be read."""
    return parse(path.read_text(encoding="utf-8"), str(path), path.parent)


def parse(text: str, name: str, folder: Path) -> Spec:
    """Parse the text of a lab file, as `read` does.

    Errors cite the file as `name`. Relative paths start at the given directory.
    """
    reader = YamlReader(name)
    try:
        tree = yaml.compose(text)
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        position = f"{mark.line + 1}:{mark.column + 1}" if mark else "1:1"
        raise SpecError([f"{name}:{position}: error: invalid YAML: {error.problem}"]) from error
    if tree is None:
        raise SpecError([f"{name}:1:1: error: the file is empty; see docs/developer/lab.md for the format"])
    spec = _parse_spec(reader, tree, folder)
    if reader.problems:
        raise SpecError(reader.problems)
    return spec


def _parse_spec(reader: YamlReader, tree: Any, folder: Path) -> Spec:
    top = reader.mapping(
        tree,
        (
            "lab",
            "networks",
            "disks",
            "nodes",
            "clients",
            "nas",
            "routers",
            "serial",
            "files",
            "preinstalled",
            "python-packages",
            "file-servers",
        ),
    )
    for key in ("lab", "networks", "nodes"):
        if key not in top:
            reader.add_error(tree, f"{key!r} is missing")
    name = reader.text(top["lab"]) if "lab" in top else ""
    if "lab" in top and not NAME.match(name):
        reader.add_error(
            top["lab"], "a lab name must start with a letter and have at most 11 characters from a-z, 0-9 and -"
        )
    networks, switches = _parse_networks(reader, _section(reader, top, "networks"))
    disks, faulty, iscsi_disks, arrays = _parse_disks(reader, _section(reader, top, "disks"))
    nodes = {
        key: _parse_node(reader, key, value, networks, disks, number)
        for number, (key, value) in enumerate(_section(reader, top, "nodes").items(), 1)
    }
    clients = {
        key: _parse_client(reader, key, value, networks, nodes)
        for key, value in _section(reader, top, "clients").items()
    }
    for disk, (mark, array) in arrays.items():
        if array not in clients:
            reader.add_error(mark, f"disk {disk} is on array {array!r}, which is not in `clients`")
    nas = {
        key: _parse_nas(reader, key, value, networks, {**nodes, **clients})
        for key, value in _section(reader, top, "nas").items()
    }
    routers = {
        key: _parse_router(reader, key, value, networks, {**nodes, **clients, **nas})
        for key, value in _section(reader, top, "routers").items()
    }
    files = tuple(_parse_file(reader, key, value, folder) for key, value in _section(reader, top, "files").items())
    serial = _parse_serial(reader, top["serial"], nodes) if "serial" in top else ()
    preinstalled = reader.text(top["preinstalled"]) if "preinstalled" in top else "true"
    if preinstalled not in ("true", "false"):
        reader.add_error(top["preinstalled"], "preinstalled must be true or false")
    file_servers = reader.text(top["file-servers"]) if "file-servers" in top else "false"
    if file_servers not in ("true", "false"):
        reader.add_error(top["file-servers"], "file-servers must be true or false")
    python_packages = _parse_python_packages(reader, top["python-packages"]) if "python-packages" in top else ()
    return Spec(
        name,
        networks,
        disks,
        nodes,
        clients,
        files,
        switches,
        faulty,
        nas,
        serial,
        {disk: array for disk, (_, array) in arrays.items()},
        preinstalled == "true",
        python_packages,
        file_servers == "true",
        routers,
        iscsi_disks,
    )


def _parse_python_packages(reader: YamlReader, section: Any) -> tuple[str, ...]:
    if not isinstance(section, yaml.SequenceNode):
        reader.add_error(section, "python-packages must be a list, such as [pyodbc]")
        return ()
    return tuple(reader.text(item) for item in section.value)


def _parse_serial(reader: YamlReader, section: Any, nodes: Mapping[str, NodeSpec]) -> tuple[dict[str, str], ...]:
    """Return the serial lines. Each port may be used only once."""
    if not isinstance(section, yaml.SequenceNode):
        reader.add_error(section, "serial must be a list of lines, such as - {n1: a, n2: a}")
        return ()
    lines: list[dict[str, str]] = []
    for item in section.value:
        line = {node: reader.text(port) for node, port in reader.mapping(item).items()}
        if len(line) != 2:
            reader.add_error(item, "a serial line must have two ends, such as {n1: a, n2: a}")
        for node, port in line.items():
            if node not in nodes:
                reader.add_error(item, f"there is no node {node!r}")
            elif nodes[node].is_linux:
                reader.add_error(item, f"{node} is a Linux node, which has no serial ports")
            if not PORT.match(port):
                reader.add_error(item, f"a port must be a letter, as in /dev/term/a, not {port!r}")
            if any(before.get(node) == port for before in lines):
                reader.add_error(item, f"port {port} of {node} is already in use")
        lines.append(line)
    return tuple(lines)


def _parse_disks(
    reader: YamlReader, section: Mapping[str, Any]
) -> tuple[dict[str, int], tuple[str, ...], tuple[str, ...], dict[str, tuple[Any, str]]]:
    """Return each disk's size, the disks that support faults, those behind the iSCSI initiator, and for each array
    disk the YAML node and name of its array.
    """
    sizes: dict[str, int] = {}
    faulty: list[str] = []
    iscsi_disks: list[str] = []
    arrays: dict[str, tuple[Any, str]] = {}
    for key, value in section.items():
        fields = reader.mapping(value, ("size", "faults", "array", "iscsi"))
        if "array" in fields:
            arrays[key] = fields["array"], reader.text(fields["array"])
        if not DISK.match(key):
            reader.add_error(value, f"{key!r} is not a disk name, such as c0t1d0s0")
        sizes[key] = reader.size(fields.get("size", value))
        faults = reader.text(fields["faults"]) if "faults" in fields else "false"
        if faults not in ("true", "false"):
            reader.add_error(fields["faults"], "faults must be true or false")
        iscsi = reader.text(fields["iscsi"]) if "iscsi" in fields else "false"
        if iscsi not in ("true", "false"):
            reader.add_error(fields["iscsi"], "iscsi must be true or false")
        if iscsi == "true":
            iscsi_disks.append(key)
        if "true" in (faults, iscsi) or key in arrays:
            faulty.append(key)
    return sizes, tuple(faulty), tuple(iscsi_disks), arrays


def _parse_networks(reader: YamlReader, section: Mapping[str, Any]) -> tuple[dict[str, str], dict[str, str]]:
    """Return each network's subnet, and for each network with `switch` the network that it names."""
    subnets: dict[str, str] = {}
    switches: dict[str, str] = {}
    for key, value in section.items():
        fields = reader.mapping(value, ("subnet", "switch"))
        if "switch" not in fields:
            subnets[key] = reader.subnet(fields.get("subnet", value))
            continue
        other = reader.text(fields["switch"])
        if other not in subnets or other in switches or "subnet" in fields:
            reader.add_error(
                fields["switch"],
                "switch must name an earlier network that has a subnet, and cannot be combined with subnet",
            )
        subnets[key] = subnets.get(other, "")
        switches[key] = other
    return subnets, switches


def _section(reader: YamlReader, top: Mapping[str, Any], key: str) -> dict[str, Any]:
    return reader.mapping(top[key]) if key in top else {}


def _parse_node(
    reader: YamlReader, name: str, node: Any, networks: Mapping[str, str], disks: Mapping[str, int], number: int
) -> NodeSpec:
    if not NAME.match(name):
        reader.add_error(node, f"a node name must have at most 11 characters from a-z, 0-9 and -, not {name!r}")
    fields = reader.mapping(
        node, ("addresses", "hostid", "disks", "platform", "bmc", "controllers", "system", "hypervisor")
    )
    system = reader.text(fields["system"]) if "system" in fields else "solaris"
    if system not in SYSTEMS:
        reader.add_error(fields["system"], f"system must be one of {', '.join(SYSTEMS)}")
    if system == "linux":
        return _parse_linux_node(reader, name, fields, networks)
    chosen = tuple(reader.text(item) for item in fields["disks"].value) if "disks" in fields else tuple(disks)
    for disk in chosen:
        if disk not in disks:
            reader.add_error(node, f"disk {disk!r} is not in `disks`")
    platform = reader.text(fields["platform"]) if "platform" in fields else "illumos"
    if platform not in PLATFORMS:
        reader.add_error(fields["platform"], f"platform must be one of {', '.join(PLATFORMS)}")
    hostid = reader.number(fields["hostid"], 16, "a hostid", "1845715f") if "hostid" in fields else 0x18450000 + number
    addresses = _parse_addresses(reader, fields.get("addresses"), networks)
    bmc = _parse_bmc(reader, fields["bmc"], networks) if "bmc" in fields else None
    controllers = {key: reader.text(value) for key, value in _section(reader, fields, "controllers").items()}
    hypervisor = reader.text(fields["hypervisor"]) if "hypervisor" in fields else ""
    if hypervisor and hypervisor not in HYPERVISORS:
        reader.add_error(fields["hypervisor"], f"hypervisor must be one of {', '.join(HYPERVISORS)}")
    node_spec = NodeSpec(name, addresses, hostid, chosen, platform, bmc, controllers, hypervisor=hypervisor)
    if not all(map(CONTROLLER.match, (*controllers, *controllers.values()))):
        reader.add_error(fields["controllers"], "controllers must be named c0, c1 and so on, as in {c0: c3}")
    elif len({node_spec.local_disk_name(disk) for disk in chosen if DISK.match(disk)}) < len(
        [d for d in chosen if DISK.match(d)]
    ):
        reader.add_error(
            fields["controllers"], "two disks would have the same name; give each controller a different name"
        )
    return node_spec


def _parse_linux_node(
    reader: YamlReader, name: str, fields: Mapping[str, Any], networks: Mapping[str, str]
) -> NodeSpec:
    for key, value in fields.items():
        if key not in ("system", "addresses"):
            reader.add_error(value, f"a Linux node has only `addresses`; remove `{key}`")
    addresses = _parse_addresses(reader, fields.get("addresses"), networks)
    return NodeSpec(name, addresses, hostid=0, disks=(), platform="linux", system="linux")


def _parse_bmc(reader: YamlReader, node: Any, networks: Mapping[str, str]) -> BmcSpec:
    fields = reader.mapping(node, ("address", "user", "password", "driver"))
    addresses = _parse_addresses(reader, fields.get("address"), networks)
    if len(addresses) != 1:
        reader.add_error(
            fields.get("address", node),
            "a bmc needs an address on exactly one network, such as {private: 192.168.7.101/24}",
        )
    credentials = {}
    for key, default in (("user", "admin"), ("password", "sunlab")):
        credentials[key] = reader.text(fields[key]) if key in fields else default
        if not LOGIN.match(credentials[key]):
            reader.add_error(
                fields[key], f"a bmc {key} must have at most 16 characters from letters, digits and . _ @ % + = : , / -"
            )
    driver = reader.text(fields["driver"]) if "driver" in fields else "false"
    if driver not in ("true", "false"):
        reader.add_error(fields["driver"], "a bmc's driver must be true or false")
    return BmcSpec(addresses, credentials["user"], credentials["password"], driver == "true")


def _parse_client(
    reader: YamlReader, name: str, node: Any, networks: Mapping[str, str], nodes: Mapping[str, NodeSpec]
) -> dict[str, str]:
    if not NAME.match(name) or name in nodes:
        reader.add_error(
            node, f"a client name must be unique and have at most 11 characters from a-z, 0-9 and -, not {name!r}"
        )
    return _parse_addresses(reader, reader.mapping(node, ("addresses",)).get("addresses"), networks)


def _parse_nas(
    reader: YamlReader, name: str, node: Any, networks: Mapping[str, str], others: Mapping[str, Any]
) -> NasSpec:
    if not NAME.match(name) or name in others:
        reader.add_error(
            node, f"a NAS name must be unique and have at most 11 characters from a-z, 0-9 and -, not {name!r}"
        )
    fields = reader.mapping(node, ("addresses", "exports"))
    if not isinstance(fields.get("exports"), yaml.SequenceNode) or not fields["exports"].value:
        reader.add_error(fields.get("exports", node), "exports must be a list of paths, such as [/export/home]")
        return NasSpec(name, {}, ())
    exports = [(item, reader.text(item)) for item in fields["exports"].value]
    for item, path in exports:
        if not EXPORTED.match(path):
            reader.add_error(item, f"{path!r} is not a valid export path, such as /export/home")
    return NasSpec(
        name, _parse_addresses(reader, fields.get("addresses"), networks), tuple(path for _, path in exports)
    )


def _parse_router(
    reader: YamlReader, name: str, node: Any, networks: Mapping[str, str], others: Mapping[str, Any]
) -> RouterSpec:
    if not NAME.match(name) or name in others:
        reader.add_error(
            node, f"a router name must be unique and have at most 11 characters from a-z, 0-9 and -, not {name!r}"
        )
    fields = reader.mapping(node, ("addresses", "round-trip", "limit"))
    addresses = _parse_addresses(reader, fields.get("addresses"), networks)
    if len(addresses) < 2:
        reader.add_error(fields.get("addresses", node), "a router needs addresses on at least two networks")
    round_trip = MILLISECONDS.match(reader.text(fields["round-trip"]) if "round-trip" in fields else "0ms")
    if not round_trip:
        reader.add_error(fields["round-trip"], "round-trip must be in milliseconds, such as 80ms")
    limit = reader.size(fields["limit"]) if "limit" in fields else 0
    return RouterSpec(name, addresses, int(round_trip[1]) if round_trip else 0, limit)


def _parse_addresses(reader: YamlReader, node: Any, networks: Mapping[str, str]) -> dict[str, str]:
    result = {}
    for network, value in (reader.mapping(node) if node is not None else {}).items():
        if network not in networks:
            reader.add_error(value, f"network {network!r} is not in `networks`")
        result[network] = reader.address(value, networks.get(network) or "")
    return result


def _parse_file(reader: YamlReader, target: str, node: Any, folder: Path) -> FileSpec:
    fields = reader.mapping(node, ("from", "mode")) if isinstance(node, yaml.MappingNode) else {"from": node}
    source = folder / reader.text(fields.get("from", node))
    if not target.startswith("/"):
        reader.add_error(node, f"{target!r} must be an absolute path on the node")
    if not source.is_file():
        reader.add_error(node, f"there is no file {source}")
    mode = reader.number(fields["mode"], 8, "a mode", '"0600"') if "mode" in fields else 0o644
    return FileSpec(str(source), target, mode)
