"""The clusters that are compared, each with three hosts, one floating address and one small TCP service.

All settings that differ from the packages' defaults are in this file. `timeout_s` is how long each product waits,
according to its documentation, before it declares a silent host dead.
"""

import json
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import yaml

from bench.clusters.peers import Host
from bench.trees import enable_sundog
from lab.chaos_site import pids
from lab.linux.pacemaker_cluster import corosync_conf, new_authkey
from sunlab.demo import shop
from sunlab.lab import Lab

PORT = 7000
STORE = "store.py"  # in the run's directory, which the peers' hosts see at the same path
PLAIN = Path(__file__).with_name("plain")
#: VRRP's interval, as a fraction of the timeout. Three advertisements plus the skew of (256 - priority) / 256 of an
#: interval make 1.01 timeouts for priority 100 (RFC 5798, 6.1).
ADVERT_FRACTION = 0.28


def wait_for(what: str, claim: Callable[[], bool], within_s: float = 60.0) -> None:
    shop.wait_for(what, claim, within_s)


class Sundog:
    name = "Sundog"
    service = "sundog"
    address = "10.78.0.100"
    hosts: "tuple[str, ...]" = ("n1", "n2", "n3")
    group = "tcp"

    def __init__(self, lab: Lab, timeout_s: float) -> None:
        self.lab = lab
        self.timeout_s = timeout_s

    def configuration(self) -> dict[str, Any]:
        """Return the configuration of plain/cluster.yaml, for these hosts and this timeout."""
        cluster = dict(yaml.safe_load((PLAIN / "cluster.yaml").read_text()))
        cluster["cluster"] = self.service
        cluster["timing"] = {"timeout": f"{round(1000 * self.timeout_s)}ms"}
        cluster["nodes"] = {
            host: {"addresses": [address.partition("/")[0] for address in self.lab.spec.nodes[host].addresses.values()]}
            for host in self.hosts
        }
        cluster["groups"]["tcp"]["nodes"] = list(self.hosts)
        cluster["groups"]["tcp"]["resources"]["ip"]["address"] = f"{self.address}/24"
        return cluster

    def start(self) -> None:
        for node in self.hosts:
            self.lab.path(node, "/etc/sundog/cluster.yaml").write_text(yaml.safe_dump(self.configuration()))
        enable_sundog(self.lab)
        wait_for(f"the group of {self.name} online", lambda: self.group in shop.groups_online(self.lab, self.hosts[-1]))

    def cut(self, host: str) -> None:
        self.lab.kill(host)

    def boot(self, host: str) -> None:
        self.lab.boot(host)
        self.lab.wait_booted(host)
        other = next(node for node in self.hosts if node != host)
        wait_for(f"{host} back in Sundog", lambda: shop.status(self.lab, other)["nodes"][host]["state"] == "up")
        # Until then, the next power cut of a pair would measure the lease of a lone owner.
        wait_for("the end of the long lease", lambda: "long_leases" not in shop.status(self.lab, other)["timeouts"])

    def daemons(self, host: str) -> list[int]:
        return pids(self.lab, host, "-m\0sundog.") + pids(self.lab, host, "spawner_main.py")

    def close(self) -> None:
        """Do nothing: the lab stops Sundog's daemons."""


class Peers:
    """The base class of the other products, which manages their hosts."""

    hosts: "tuple[str, ...]" = ()
    programs: "tuple[str, ...]" = ()

    def __init__(self, lab: Lab, folder: Path, timeout_s: float) -> None:
        self.lab = lab
        self.timeout_s = timeout_s
        self.store = str(folder / STORE)
        self.machines = {name: self.machine(number, name) for number, name in enumerate(self.hosts, 1)}

    def machine(self, number: int, name: str) -> Host:
        raise NotImplementedError

    def cut(self, host: str) -> None:
        self.machines[host].cut()

    def daemons(self, host: str) -> list[int]:
        found = []
        for pid in self.machines[host].processes():
            try:
                program = Path(f"/proc/{pid}/cmdline").read_text().split("\0")[0]
            except OSError:
                continue
            if Path(program).name.startswith(self.programs):
                found.append(pid)
        return found

    def close(self) -> None:
        for machine in self.machines.values():
            if machine.pid:
                machine.cut()


def primitive(name: str, agent: str, values: dict[str, str], interval_s: int = 1) -> str:
    """Return the CIB's element for a resource with one of ClusterLabs' agents and a recurring monitor."""
    pairs = "".join(f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in values.items())
    monitor = f'<op id="{name}-mon" name="monitor" interval="{interval_s}s" timeout="10s"/>'
    return (
        f'<primitive id="{name}" class="ocf" provider="heartbeat" type="{agent}">'
        f'<instance_attributes id="{name}-attributes">{pairs}</instance_attributes>'
        f"<operations>{monitor}</operations></primitive>"
    )


class Pacemaker(Peers):
    name = "Pacemaker"
    service = "pacemaker"
    address = "10.78.0.110"
    hosts = ("p1", "p2", "p3")
    programs = ("corosync", "pacemaker")
    disks: "tuple[str, ...]" = ()

    def __init__(self, lab: Lab, folder: Path, timeout_s: float) -> None:
        self.key = new_authkey()
        self.token_ms = round(1000 * timeout_s)
        super().__init__(lab, folder, timeout_s)

    def machine(self, number: int, name: str) -> Host:
        rings = {host: (f"192.168.78.{n}", f"10.78.0.{n}") for n, host in enumerate(self.hosts, 11)}
        config = corosync_conf("peer", rings, self.token_ms, "/var/log/corosync.log")
        return Host(
            self.lab,
            name,
            {"/etc/corosync/corosync.conf": config, "/etc/corosync/authkey": self.key},
            [
                "corosync 2>/run/corosync.out",
                "until corosync-quorumtool -s >/dev/null 2>&1 || [ $? = 2 ]; do sleep 0.05; done",
                "pacemakerd >/run/pacemaker.out 2>&1 </dev/null &",
            ],
            self.disks,
        )

    def start(self) -> None:
        for machine in self.machines.values():
            machine.boot()
        self.configure()

    def configure(self) -> None:
        wait_for("Pacemaker's hosts", lambda: self.online() == len(self.hosts))
        self.tell(["crm_attribute", "-n", "stonith-enabled", "-v", "false"])
        self.tell(["crm_attribute", "-t", "rsc_defaults", "-n", "resource-stickiness", "-v", "100"])
        for scope, xml in self.configuration():
            self.tell(["cibadmin", "--create", "--scope", scope, "--xml-pipe"], xml)

    def ignore_machine_load(self) -> None:
        """Each host sees the load of the whole machine, at which Pacemaker would run only one action at a time."""
        self.tell(["crm_attribute", "-n", "load-threshold", "-v", "10000%"])

    def tell(self, argv: list[str], text: str = "") -> None:
        done = self.machines[self.hosts[0]].run(argv, text)
        if done.returncode:
            raise RuntimeError(f"{' '.join(argv)} {text}: {done.stderr}")

    def configuration(self) -> "list[tuple[str, str]]":
        """Return the parts of the CIB, in the order in which they are loaded."""
        return [
            ("resources", primitive("ip", "IPaddr2", {"ip": self.address, "cidr_netmask": "24", "nic": "net0"})),
            (
                "resources",
                primitive(
                    "server",
                    "anything",
                    {"binfile": self.store, "cmdline_options": f"{PORT} /var/tmp/store", "pidfile": "/run/store.pid"},
                ),
            ),
            ("constraints", '<rsc_colocation id="together" rsc="server" with-rsc="ip" score="INFINITY"/>'),
        ]

    def online(self) -> int:
        """Return the number of online hosts, as a running host sees it."""
        for machine in self.machines.values():
            if machine.pid:
                shown = machine.run(["crm_mon", "-1", "--output-as=xml", "--include=nodes"]).stdout
                if "<nodes>" in shown:
                    return shown.count('online="true"')
        return 0

    def boot(self, host: str) -> None:
        self.machines[host].boot()
        wait_for(f"{host} back in Pacemaker", lambda: self.online() == 3)


class Keepalived(Peers):
    name = "keepalived"
    service = "keepalived"
    address = "10.78.0.120"
    hosts = ("k1", "k2", "k3")
    programs = ("keepalived",)

    def __init__(self, lab: Lab, folder: Path, timeout_s: float) -> None:
        self.advert_s = round(ADVERT_FRACTION * timeout_s, 2)  # VRRP counts in centiseconds
        super().__init__(lab, folder, timeout_s)

    def machine(self, number: int, name: str) -> Host:
        config = (
            "global_defs {\n vrrp_version 3\n}\nvrrp_instance peer {\n state BACKUP\n interface net0\n"
            f" virtual_router_id 78\n priority {110 - 10 * number}\n advert_int {self.advert_s}\n nopreempt\n"
            f" virtual_ipaddress {{\n  {self.address}/24\n }}\n}}\n"
        )
        return Host(
            self.lab,
            name,
            {"/run/keepalived.conf": config},
            [
                f"{self.store} {PORT} /var/tmp/store &",
                "keepalived -n -l -f /run/keepalived.conf >/run/keepalived.out 2>&1 &",
            ],
        )

    def start(self) -> None:
        for machine in self.machines.values():
            machine.boot()

    def boot(self, host: str) -> None:
        self.machines[host].boot()
        time.sleep(3 * self.timeout_s)  # keepalived does not report readiness; three advertisements are enough


def lay_out(folder: Path) -> Path:
    """Write the lab file: the hosts of plain/lab.yaml, and the peers' hosts as clients."""
    (folder / "cluster.yaml").write_text((PLAIN / "cluster.yaml").read_text())
    (folder / STORE).write_text((shop.PARTS / STORE).read_text())
    (folder / STORE).chmod(0o755)
    shop.write_key(folder)
    lab = yaml.safe_load((PLAIN / "lab.yaml").read_text())
    for offset, hosts in ((10, Pacemaker.hosts), (20, Keepalived.hosts)):
        for number, host in enumerate(hosts, 1):
            lab["clients"][host] = {"addresses": host_addresses(offset + number)}
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


def host_addresses(number: int) -> dict[str, str]:
    return {"public": f"10.78.0.{number}/24", "private": f"192.168.78.{number}/24"}
