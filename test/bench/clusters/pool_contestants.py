"""The clusters whose groups keep their data in a pool on a shared disk.

Timeouts, links and fencing are those of contestants.py. Each cluster also names its client, reads back the writes that
it has stored, and reports when it began to start the group and when each resource had started.
"""

import json
import re
import sys
from datetime import datetime
from pathlib import Path
from typing import Any

import yaml

from bench.clusters.contestants import PLAIN, Pacemaker, Sundog, host_addresses, primitive, wait_for
from bench.clusters.peers import DISK_DIRECTORY
from lab.chaos_site import journal
from sunlab.demo import shop
from sunlab.lab import Lab

HERE = Path(__file__).parent
SERVER_SETTINGS = HERE.parents[2] / "examples/postgresql/cluster.conf"
POOL = "pgdata"
MOUNT_POINT = f"/var/tmp/{POOL}"  # the peers' hosts have their own /var/tmp, but the machine's root
DATA = f"{MOUNT_POINT}/data"
SUNDOG_DISK = "c0t1d0s0"
PACEMAKER_DISK = "c0t2d0s0"
QUORUM_DISK = "c0t5d0s0"
#: Sundog's default interval of health checks, which Pacemaker's monitors get too.
CHECK_INTERVAL_S = 10


def postgresql_programs() -> Path:
    return max(Path("/usr/lib/postgresql").glob("*/bin"))


def database_script(device: str) -> str:
    """Return the script that creates a pool and a database as the PostgreSQL example does, and exports the pool."""
    as_postgres = f"setpriv --reuid=postgres --regid=postgres --clear-groups {postgresql_programs()}"
    return f"""
zpool create -o cachefile=none -O atime=off -O recordsize=32k -m {MOUNT_POINT} {POOL} {device}
chown postgres {MOUNT_POINT}
cd /
{as_postgres}/initdb --no-sync --no-locale -A trust -E UTF8 -D {DATA}
cat >> {DATA}/postgresql.conf <<'END'
{SERVER_SETTINGS.read_text()}
END
echo 'host all postgres 10.78.0.0/24 trust' >> {DATA}/pg_hba.conf
echo 'CREATE TABLE writes (number integer PRIMARY KEY)' | {as_postgres}/postgres --single -D {DATA} postgres
until zpool export {POOL}; do sleep 0.2; done
"""


class DatabaseClient:
    """The client's side of a cluster that runs PostgreSQL."""

    lab: Lab
    address: str

    def client_command(self, log: Path) -> list[str]:
        return [sys.executable, str(HERE / "sql_writer.py"), self.address, str(log)]

    def take_writes(self, owner: str) -> set[int]:
        """Return the numbers of the stored writes, and delete them."""
        return set(map(int, self.query("DELETE FROM writes RETURNING number").split()))

    def query(self, statement: str) -> str:
        psql = [f"{postgresql_programs()}/psql", "-XAtqw", "-h", self.address, "-U", "postgres", "-c", statement]
        return self.lab.exec("client", psql).stdout


class SundogWithPool(Sundog):
    """The base class of Sundog's clusters."""

    resources: dict[str, dict[str, Any]]

    def configuration(self) -> dict[str, Any]:
        group = {"nodes": list(self.hosts), "resources": self.resources}
        return {**super().configuration(), "groups": {self.group: group}}

    def wait_for_owner(self, host: str) -> str:
        """Wait until `host` sees the group online, and return its owner."""
        wait_for(f"{self.group} online", lambda: self.group in shop.groups_online(self.lab, host))
        return shop.groups_online(self.lab, host)[self.group]

    def read_steps(self, owner: str) -> dict[str, float]:
        """Return the times of the last failover's steps, from the journals and SMF."""
        takeover = max(
            entry["time"] for host in self.hosts for entry in journal(self.lab, host) if entry["code"] == "TAKEOVER"
        )
        steps = {"failover decided": datetime.fromisoformat(takeover).timestamp()}
        for name, resource in self.resources.items():
            fmri = f"svc:/system/sundog/resource/{resource['type']}:{self.group},{name}"
            since = self.lab.exec(owner, ["svcprop", "-p", "restarter/state_timestamp", fmri]).stdout
            steps[f"{name} started"] = float(since)
        return steps


class SundogZone(SundogWithPool):
    """The README's example: two nodes with a quorum disk, and a pool, a zone and an address."""

    hosts = ("n1", "n2")
    group = "web"
    resources = {
        "pool": {"type": "zpool", "pool": "shopweb"},
        "zone": {"type": "zone", "zone": "web1", "config": "web1.cfg", "needs": ["pool"]},
        "address": {"type": "floating-ip", "address": f"{Sundog.address}/24", "zone": "web1", "needs": ["zone"]},
    }

    def configuration(self) -> dict[str, Any]:
        disk = {"type": "disk", "device": f"/dev/rdsk/{QUORUM_DISK}"}
        return {**super().configuration(), "quorum": {"holders": {"disk1": disk}}}

    def start(self) -> None:
        script = f"""
            cat > /etc/sundog/cluster.yaml
            sundog quorum init-disk /dev/rdsk/{QUORUM_DISK}
            zpool create -o cachefile=none shopweb {SUNDOG_DISK}
            zonecfg -z web1 -f /etc/sundog/web1.cfg
            zoneadm -z web1 install
            install -D -t /shopweb/web1/root/opt/shop /opt/shop/store.py
            install -D -t /shopweb/web1/root/var/svc/manifest/site -m 644 /opt/shop/shop.xml
            zoneadm -z web1 detach
            zonecfg -z web1 delete -F
            zpool export shopweb
        """
        self.lab.exec("n1", ["/bin/sh", "-ec", script], input=yaml.safe_dump(self.configuration()), timeout=120)
        super().start()

    def client_command(self, log: Path) -> list[str]:
        poller = [sys.executable, "-m", "sunlab.measure.poller"]
        return [*poller, "--write-each", "1", "--out", str(log), f"web={self.address}:{shop.PORTS['web']}"]

    def take_writes(self, owner: str) -> set[int]:
        """Return the numbers of the stored writes, and delete them."""
        numbers = set(shop.stored_writes(self.lab, owner, self.group))
        self.lab.exec(owner, ["dd", "if=/dev/null", f"of={shop.STORES[self.group]}", "conv=fsync"])
        return numbers


class SundogDatabase(SundogWithPool, DatabaseClient):
    group = "db"
    resources = {
        "pool": {"type": "zpool", "pool": POOL},
        "server": {"type": "postgresql", "data": DATA, "needs": ["pool"]},
        "address": {"type": "floating-ip", "address": f"{Sundog.address}/24", "needs": ["server"]},
    }

    def start(self) -> None:
        self.lab.exec("n1", ["/bin/sh", "-ec", database_script(SUNDOG_DISK)], timeout=120)
        super().start()


class PacemakerDatabase(Pacemaker, DatabaseClient):
    disks = (PACEMAKER_DISK,)

    def configure(self) -> None:
        self.tell(["/bin/sh", "-ec", database_script(f"{DISK_DIRECTORY}/{PACEMAKER_DISK}")])
        super().configure()
        self.ignore_machine_load()

    def configuration(self) -> "list[tuple[str, str]]":
        programs = postgresql_programs()
        server_values = {
            "pgctl": f"{programs}/pg_ctl",
            "psql": f"{programs}/psql",
            "pgdata": DATA,
            "socketdir": "/var/run/postgresql",
            "logfile": "/var/log/postgresql.log",
        }
        address_values = {"ip": self.address, "cidr_netmask": "24", "nic": "net0"}
        pool = primitive("pool", "ZFS", {"pool": POOL, "importargs": f"-d {DISK_DIRECTORY}"}, CHECK_INTERVAL_S)
        server = primitive("server", "pgsql", server_values, CHECK_INTERVAL_S)
        address = primitive("address", "IPaddr2", address_values, CHECK_INTERVAL_S)
        return [("resources", f'<group id="db">{pool}{server}{address}</group>')]

    def wait_for_owner(self, host: str) -> str:
        """Wait until no action is pending, and return the owner. A failed action would make the comparison unfair."""
        self.machines[host].run(["crm_resource", "--wait"]).check_returncode()
        status = self.machines[host].run(["crm_mon", "-1", "--output-as=xml"]).stdout
        if "<failure " in status:
            raise RuntimeError(f"an action of Pacemaker has failed: {status}")
        return self.machines[host].run(["crm_resource", "--locate", "--quiet", "--resource", "server"]).stdout.strip()

    def read_steps(self, owner: str) -> dict[str, float]:
        """Return the times of the last failover's steps, from Pacemaker's log."""
        log = self.machines[owner].run(["cat", "/var/log/pacemaker/pacemaker.log"]).stdout
        messages = {"failover decided": "Requesting local execution of start operation for pool"}
        for name in ("pool", "server", "address"):
            messages[f"{name} started"] = f"Result of start operation for {name}"
        steps = {}
        for step, message in messages.items():
            stamp = re.findall(rf"(?m)^(\w+ +\d+ [\d:.]+) .*{message}", log)[-1]
            steps[step] = datetime.strptime(f"{datetime.now().year} {stamp}", "%Y %b %d %H:%M:%S.%f").timestamp()
        return steps


def lay_out(folder: Path, has_zone: bool) -> Path:
    """Write the lab file for the zone's cluster, or for the two clusters of the database."""
    shop.copy_files(folder)
    lab = yaml.safe_load((PLAIN / "lab.yaml").read_text())
    if has_zone:
        del lab["nodes"]["n3"]
        lab["disks"] = {SUNDOG_DISK: {"size": "128M"}, QUORUM_DISK: {"size": "16M"}}
        lab["files"].update({"/etc/sundog/web1.cfg": "zones/web1.cfg", "/opt/shop/shop.xml": "shop.xml"})
    else:
        lab["disks"] = {disk: {"size": "512M"} for disk in (SUNDOG_DISK, PACEMAKER_DISK)}
        for node in lab["nodes"].values():
            node["disks"] = [SUNDOG_DISK]
        for number, host in enumerate(Pacemaker.hosts, 1):
            lab["clients"][host] = {"addresses": host_addresses(10 + number)}
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"
