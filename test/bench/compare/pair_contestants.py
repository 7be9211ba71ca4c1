"""The pairs of troubles.py. Each host runs one of two groups, which have an application and an address."""

import json
from pathlib import Path
from typing import Any

import trouble_contestants
from contestants import primitive, wait_for
from pool_contestants import CHECK_INTERVAL_S, QUORUM_DISK
from trouble_contestants import PacemakerApplication, SundogApplication
from troubled_application import PORT

ROUTER = "10.78.0.254"
GROUPS = ("first", "second")


class Pair:
    """The addresses and ports of the groups follow those of the cluster."""

    address: str
    service: str

    def list_services(self) -> dict[str, tuple[str, int]]:
        stem, _, last = self.address.rpartition(".")
        return {f"{self.service}-{name}": (f"{stem}.{int(last) + n}", PORT + n) for n, name in enumerate(GROUPS)}

    def list_groups(self) -> list[tuple[str, str, int]]:
        return [(name, *endpoint) for name, endpoint in zip(GROUPS, self.list_services().values())]


class SundogPair(Pair, SundogApplication):
    """It has a quorum disk, and no monitor."""

    hosts = ("n1", "n2")
    group = GROUPS[0]

    def configuration(self) -> dict[str, Any]:
        cluster = super().configuration()
        cluster["quorum"] = {"holders": {"disk1": {"type": "disk", "device": f"/dev/rdsk/{QUORUM_DISK}"}}}
        cluster["groups"] = {}
        for (name, address, port), nodes in zip(self.list_groups(), (self.hosts, self.hosts[::-1])):
            server = {
                "type": "exec",
                "start": f"{self.program} start {port}",
                "probe": f"{self.program} monitor {port}",
            }
            resources = {"server": server, "ip": {"type": "floating-ip", "address": f"{address}/24"}}
            cluster["groups"][name] = {"nodes": list(nodes), "resources": resources}
        return cluster


class PacemakerPair(Pair, PacemakerApplication):
    """It has `two_node`. Without fencing, no host is reset and no failover waits, which favours Pacemaker."""

    hosts: "tuple[str, ...]" = ("p1", "p2")

    def configure(self) -> None:
        super().configure()
        self.watch_network()
        for name in GROUPS:
            self.tell(["crm_resource", "--resource", name, "--meta", "--delete-parameter", "target-role"])

    def watch_network(self) -> None:
        """Do nothing, as by default."""

    def configuration(self) -> "list[tuple[str, str]]":
        """The groups stay stopped until all constraints are there."""
        parts = []
        for (name, address, port), host in zip(self.list_groups(), self.hosts):
            role = f'<nvpair id="{name}-role" name="target-role" value="Stopped"/>'
            members = f'<meta_attributes id="{name}-meta">{role}</meta_attributes>'
            values = {"ip": address, "cidr_netmask": "24", "nic": "net0"}
            members += primitive(f"{name}-ip", "IPaddr2", values, CHECK_INTERVAL_S)
            members += primitive(f"{name}-server", "anything", {"port": str(port)}, CHECK_INTERVAL_S)
            parts.append(("resources", f'<group id="{name}">{members}</group>'))
            parts.append(("constraints", f'<rsc_location id="{name}-home" rsc="{name}" node="{host}" score="50"/>'))
        return parts


class PingingPacemakerPair(PacemakerPair):
    """A group runs only where the router answers, with the settings that the agent's metadata advises."""

    name = "Pacemaker with ocf:pacemaker:ping"
    service = "pinging"
    address = "10.78.0.120"
    hosts = ("r1", "r2")
    first_host_number = 21

    def watch_network(self) -> None:
        ping = primitive("ping", "ping", {"host_list": ROUTER, "dampen": "5s"}, CHECK_INTERVAL_S)
        ping = ping.replace('"heartbeat"', '"pacemaker"').replace('timeout="10s"', 'timeout="60s"')
        self.tell(["cibadmin", "--create", "--scope", "resources", "--xml-pipe"], f'<clone id="pings">{ping}</clone>')
        for name in GROUPS:
            rule = (
                f'<rsc_location id="{name}-connected" rsc="{name}">'
                f'<rule id="{name}-rule" score="-INFINITY" boolean-op="or">'
                f'<expression id="{name}-unknown" attribute="pingd" operation="not_defined"/>'
                f'<expression id="{name}-silent" attribute="pingd" operation="lte" value="0"/></rule></rsc_location>'
            )
            self.tell(["cibadmin", "--create", "--scope", "constraints", "--xml-pipe"], rule)
        wait_for("the router's answers to Pacemaker", lambda: all(map(self.has_pinged, self.hosts)))

    def has_pinged(self, host: str) -> bool:
        query = ["crm_attribute", "--type", "status", "--node", host, "--name", "pingd", "--query", "--quiet"]
        return self.machines[host].run(query).stdout.strip() == "1"


def lay_out(folder: Path) -> Path:
    """Write the lab file for the three pairs, a quorum disk and a router."""
    path = trouble_contestants.lay_out(folder)
    lab = json.loads(path.read_text())
    del lab["nodes"]["n3"]
    lab["disks"] = {QUORUM_DISK: {"size": "16M"}}
    lab["networks"]["office"] = {"subnet": "10.78.1.0/24"}
    lab["routers"] = {"gate": {"addresses": {"public": f"{ROUTER}/24", "office": "10.78.1.254/24"}}}
    path.write_text(json.dumps(lab))
    return path
