"""The clusters that are compared, each with three hosts, one floating address and one small TCP service.

All settings that differ from the packages' defaults are in this file. `timeout_s` is how long each product waits,
according to its documentation, before it declares a silent host dead.
"""

import json
import time
from pathlib import Path
from typing import Any, Callable

import yaml
from peers import Host

from lab.chaos_site import journal, pids
from lab.linux.pacemaker_cluster import corosync_conf, new_authkey
from sunlab.demo import shop
from sunlab.lab import Lab

PORT = 7000
STORE = "store.py"  # in the run's directory, which the peers' hosts see at the same path
PLAIN = Path(__file__).parents[1] / "plain"
#: VRRP's interval, as a fraction of the timeout. Three advertisements plus the skew of (256 - priority) / 256 of an
#: interval make 1.01 timeouts for priority 100 (RFC 5798, 6.1).
ADVERT_FRACTION = 0.28
BMC_PASSWORD = "sunlab"


def wait_for(what: str, claim: Callable[[], bool], within_s: float = 60.0) -> None:
    shop.wait_for(what, claim, within_s)


class Sundog:
    name = "Sundog"
    service = "sundog"
    address = "10.78.0.100"
    hosts: "tuple[str, ...]" = ("n1", "n2", "n3")
    group = "tcp"
    fencing = "none; failfast on every host"

    def __init__(self, lab: Lab, timeout_s: float) -> None:
        self.lab = lab
        self.timeout_s = timeout_s
        self.settings = {
            "timing.timeout": f"{timeout_s:g}s",
            "links": "two LANs, HMAC-SHA256",
            "fencing": self.fencing,
            "service": "exec and floating-ip, side by side",
        }

    def configuration(self) -> dict[str, Any]:
        """Return the configuration of the plain benchmark, for these hosts and this timeout."""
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
            self.lab.exec(
                node,
                ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"],
            )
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


class SundogWithBmc(Sundog):
    name = "Sundog with IPMI"
    service = "sundog-ipmi"
    address = "10.78.0.130"
    hosts = ("b1", "b2", "b3")
    fencing = "required, with early_failover; ipmitool and ipmi_sim, which keeps its power when the host loses it"

    def __init__(self, lab: Lab, timeout_s: float) -> None:
        super().__init__(lab, timeout_s)
        self.booted_at = dict.fromkeys(self.hosts, 0.0)

    def configuration(self) -> dict[str, Any]:
        level = {
            "type": "ipmi",
            "user": "admin",
            "password_file": "/etc/sundog/bmc",
            "cipher": 3,
            "early_failover": True,
        }
        fence = {host: [{**level, "address": bmc_address(number)}] for number, host in enumerate(self.hosts, 1)}
        return {**super().configuration(), "fence": fence}

    def start(self) -> None:
        super().start()
        wait_for("the verification of the fence devices", self.are_devices_verified)

    def boot(self, host: str) -> None:
        self.booted_at[host] = time.monotonic()
        super().boot(host)
        wait_for("the verification of the fence devices", self.are_devices_verified)

    def are_devices_verified(self) -> bool:
        """Return whether each host has verified the devices of the other two, since either of them booted."""
        verified = {
            (host, entry["node"])
            for host in self.hosts
            for entry in journal(self.lab, host)
            if entry["code"] == "FENCE-VERIFIED"
            and entry["at"] > max(self.booted_at[host], self.booted_at[entry["node"]])
        }
        return len(verified) == len(self.hosts) * (len(self.hosts) - 1)


def bmc_address(number: int) -> str:
    return f"192.168.78.{130 + number}"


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
    name = "Pacemaker + Corosync"
    service = "pacemaker"
    address = "10.78.0.110"
    hosts = ("p1", "p2", "p3")
    first_host_number = 11  # the last part of the first host's addresses
    programs = ("corosync", "pacemaker")
    disks: "tuple[str, ...]" = ()

    def __init__(self, lab: Lab, folder: Path, timeout_s: float) -> None:
        self.key = new_authkey()
        self.token_ms = round(1000 * timeout_s)
        self.settings = {
            "totem": f"token {self.token_ms}, token_coefficient 0, knet over two LANs, crypto_hash sha256, "
            "crypto_cipher none",
            "consensus": "its default and least, 1.2 token",
            "fencing": "stonith-enabled=false (in its favour)",
            "service": "ocf:heartbeat:anything and IPaddr2, colocated, not ordered, monitor 1 s, stickiness 100",
        }
        super().__init__(lab, folder, timeout_s)

    def machine(self, number: int, name: str) -> Host:
        rings = {host: (f"192.168.78.{n}", f"10.78.0.{n}") for n, host in enumerate(self.hosts, self.first_host_number)}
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
        self.settings = {
            "vrrp": f"version 3, advert_int {self.advert_s} (3 beats and skew: {3.61 * self.advert_s:.2f} s), "
            "nopreempt, priorities 100, 90, 80",
            "links": "one LAN, no authentication (VRRPv3 has none)",
            "fencing": "none, and no quorum",
            "service": "runs on every host all the time; only the address moves (in its favour)",
        }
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


def everyone(lab: Lab, folder: Path, timeout_s: float) -> list[Any]:
    return [
        Sundog(lab, timeout_s),
        SundogWithBmc(lab, timeout_s),
        Pacemaker(lab, folder, timeout_s),
        Keepalived(lab, folder, timeout_s),
    ]


def lay_out(folder: Path) -> Path:
    """Write the lab file: the hosts of the plain benchmark, three more with BMCs, and the peers' hosts as clients."""
    (folder / "cluster.yaml").write_text((PLAIN / "cluster.yaml").read_text())
    (folder / STORE).write_text((shop.PARTS / STORE).read_text())
    (folder / STORE).chmod(0o755)
    (folder / "bmc").write_text(f"{BMC_PASSWORD}\n")
    shop.write_key(folder)
    lab = yaml.safe_load((PLAIN / "lab.yaml").read_text())
    lab["files"]["/etc/sundog/bmc"] = {"from": "bmc", "mode": "0600"}
    for offset, hosts in ((10, Pacemaker.hosts), (20, Keepalived.hosts)):
        for number, host in enumerate(hosts, 1):
            lab["clients"][host] = {"addresses": host_addresses(offset + number)}
    for number, host in enumerate(SundogWithBmc.hosts, 1):
        bmc = {"address": {"private": f"{bmc_address(number)}/24"}, "password": BMC_PASSWORD, "driver": True}
        lab["nodes"][host] = {"addresses": host_addresses(30 + number), "bmc": bmc}
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


def host_addresses(number: int) -> dict[str, str]:
    return {"public": f"10.78.0.{number}/24", "private": f"192.168.78.{number}/24"}
