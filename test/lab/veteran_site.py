"""One cluster of three nodes with four kinds of group, a client that writes, and an observer of double runs."""

import itertools
import socket
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pg8000.native
import yaml

from lab.chaos_watch import LOCAL, listening_ports
from lab.example_hosts import install_cluster
from lab.zone_host import WITHIN_S, SiteZone, ZoneHosts
from sundog.replication.receive_guard import DIRECTORY
from sundog.replication.shared_pool import replay_marker
from sunlab.lab import Lab, LabError
from sunlab.linux import in_network
from unit.resource.application.servers import POSTGRES

NODES = ("n1", "n2", "n3")
QUORUM_DISK = "c0t5d0s6"
DATABASE_DISK = "c0t1d0s0"
ZONES = (SiteZone("www", "sparse", "zones", 101), SiteZone("mail", "sparse", "zones", 102))
DATABASE_ADDRESS = "10.0.0.110"
#: Until this file exists, a former source may mount its own copy for a moment, to replay the intent logs.
REPLAYED = replay_marker("tank/store", DIRECTORY).removeprefix("/var")  # /var/run is an absolute link
#: The addresses, mount points and ports that show a group on a host.
SIGNS = {
    "db": {DATABASE_ADDRESS, "/pgdata", 5432},
    "store": {"10.0.0.111", "/tank/store", 7001},
    "web": {"10.0.0.112", 7002, 7003},
    "hosting": {"/zones"},
}
#: A server whose start fails, and whose stop hangs once, while a file of that name exists.
SERVER = """#!/bin/sh
case $1 in
start)
    [ ! -e /var/tmp/broken.$2 ] || exit 1
    socat -U TCP-LISTEN:$2,fork,reuseaddr EXEC:hostname > /dev/null 2>&1 &
    echo $! > /var/run/server.$2 ;;
stop)
    if [ -e /var/tmp/hangs.$2 ]; then rm /var/tmp/hangs.$2; sleep 1000; fi
    kill $(cat /var/run/server.$2) || : ;;
probe) socat -u TCP:127.0.0.1:$2 - ;;
esac
"""
CLUSTER = """
cluster: veteran
timing: {timeout: 10s}
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
  n3: {addresses: [10.0.0.3, 192.168.7.3]}
links:
  public: {type: lan, network: 10.0.0.0/24}
  private: {type: lan, network: 192.168.7.0/24}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  db:
    nodes: [n1, n2, n3]
    resources:
      data: {type: zpool, pool: pgdata}
      server: {type: postgresql, data: /pgdata/15}
      ip: {type: floating-ip, address: 10.0.0.110/24, needs: [server]}
  store:
    nodes: [n2, n3, n1]
    resources:
      data: {type: zfs-replica, dataset: tank/store, link: private, every: 15s, max_loss: 5m}
      server: {SERVER 7001, needs: [data]}
      ip: {type: floating-ip, address: 10.0.0.111/24, needs: [server]}
  web:
    nodes: [n1, n2]
    resources:
      back: {SERVER 7002, stop_timeout: 15s}
      front: {SERVER 7003, needs: [back]}
      ip: {type: floating-ip, address: 10.0.0.112/24}
"""


def build_configuration():
    text = CLUSTER
    for port in (7001, 7002, 7003):
        commands = ", ".join(f"{method}: /opt/server {method} {port}" for method in ("start", "stop", "probe"))
        text = text.replace(f"SERVER {port}", f"type: exec, {commands}")
    return yaml.safe_load(text)


def describe_lab():
    shared = {DATABASE_DISK: {"size": "512M", "faults": True}, "c0t2d0s0": {"size": "256M"}}
    shared[QUORUM_DISK] = {"size": "8M", "faults": True}
    nodes = {}
    for number, name in enumerate(NODES, 1):
        stems = {"public": "10.0.0.", "private": "192.168.7.", "guests": "10.0.0.1"}
        addresses = {network: f"{stem}{number}/24" for network, stem in stems.items()}
        nodes[name] = {"addresses": addresses, "disks": [*shared, f"c1t{number}d0s0"]}
    return {
        "lab": f"vet{time.time_ns() % 100000}",
        "networks": {
            "public": {"subnet": "10.0.0.0/24"},
            "private": {"subnet": "192.168.7.0/24"},
            "guests": {"switch": "public"},
        },
        "disks": {**shared, **{f"c1t{number}d0s0": {"size": "128M"} for number in (1, 2, 3)}},
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24"}}},
        "nodes": nodes,
    }


class VeteranSite(ZoneHosts):
    asks_each_s = 1.0

    def __init__(self, lab):
        super().__init__(lab, NODES, "db")
        self.commits = []  # the rows that the database has acknowledged
        self.files = set()  # the names that the replica must have
        self.double_runs = []
        self.samples = 0

    def until(self, what, claim, within_s=WITHIN_S):
        return super().until(what, claim, within_s)

    def type(self, node, line, status=0):
        """Return the output and the errors of a command, which must exit with `status`."""
        result = self.lab.exec(node, ["/bin/sh", "-c", f"exec 2>&1; {line}"], check=False, timeout=WITHIN_S)
        assert result.returncode == status, f"{node}# {line}\n{result.stdout}exit status {result.returncode}"
        return result.stdout

    def describe(self, group):
        """Return the group's status on the first node that has a lease."""
        statuses = (self.status(node) for node in NODES)
        return next((status["groups"].get(group, {}) for status in statuses if status.get("lease_s")), {})

    def locate(self, group):
        """Wait until the group serves, and return its owner."""

        def find_owner():
            found = self.describe(group)
            return found.get("serving") and found["state"] == "online" and found["owner"]

        return self.until(f"{group} serves", find_owner)

    def pick_standby(self, group):
        owner = self.locate(group)
        return next(node for node in NODES if node != owner)

    def bring_to(self, group, node):
        if self.locate(group) != node:
            ZoneHosts(self.lab, NODES, group).until_fit(node, node, WITHIN_S)
            self.type(node, f"sundog group move {group} --node {node}")
            self.until(f"{group} runs on {node}", lambda: self.locate(group) == node)

    def edit_configuration(self, old, new):
        text = self.run("n1", "cat /etc/sundog/cluster.yaml")
        assert old in text, text
        self.lab.exec("n1", ["/bin/sh", "-c", "cat > /etc/sundog/next.yaml"], input=text.replace(old, new))
        self.type("n1", "sundog apply /etc/sundog/next.yaml --yes")

    def power_on(self, node):
        self.lab.boot(node)
        self.lab.wait_booted(node, WITHIN_S)

    def settle(self):
        """Wait until all nodes are members with the usual lease, and all groups serve."""
        for node in NODES:
            self.until(f"{node} is a member", lambda node=node: self.status(node).get("lease_s"))
            self.until_leases_are_short(node)
        for group in SIGNS:
            self.locate(group)
        for node in NODES:
            self.until(f"{node} has replayed its logs", lambda node=node: self._has_replayed(node))
        committed = len(self.commits)
        self.until("the client commits a row", lambda: len(self.commits) > committed)

    # ---- the data

    def query(self, statement):
        return self.run(self.locate("db"), f'cd / && su postgres -c "{POSTGRES}/psql -XAtq -c \\"{statement}\\""')

    def write_file(self, name):
        self.run(self.locate("store"), f"echo {name} > /tank/store/{name}")
        self.files.add(name)

    def list_lost_writes(self):
        acknowledged = list(self.commits)
        rows = set(map(int, self.query("SELECT number FROM orders").split()))
        files = set(self.run(self.locate("store"), "ls /tank/store").split())
        return [*sorted(set(acknowledged) - rows), *sorted(self.files - files)]

    def _write_rows(self, is_over):
        numbers = itertools.count()
        with in_network(f"/run/netns/{self.lab.places.client_netns('client')}"):
            while not is_over.wait(0.5):
                with suppress(OSError, pg8000.Error), socket.create_connection((DATABASE_ADDRESS, 5432), 2) as link:
                    link.settimeout(10)
                    database = pg8000.native.Connection("postgres", sock=link, ssl_context=False)
                    while not is_over.wait(0.5):
                        number = next(numbers)
                        database.run(f"INSERT INTO orders VALUES ({number})")
                        self.commits.append(number)

    # ---- double runs

    def _has_replayed(self, node):
        return Path(f"/proc/{self.lab.pid(node)}/root{REPLAYED}").exists()

    def _list_holders(self):
        """Return the hosts with a sign of each group, as their kernels show them."""
        holders = {group: set() for group in SIGNS}
        for node in NODES:
            with suppress(OSError, ValueError, LabError):
                pid = self.lab.pid(node)
                is_replayed = self._has_replayed(node)
                signs = {line.split()[1] for line in Path(f"/proc/{pid}/mounts").read_text().splitlines()}
                if not is_replayed:
                    signs.discard("/tank/store")
                signs.update(LOCAL.findall(Path(f"/proc/{pid}/net/fib_trie").read_text()), listening_ports(pid))
                for group in (group for group in SIGNS if SIGNS[group] & signs):
                    holders[group].add(node)
        return holders

    def _watch(self, is_over):
        while not is_over.wait(0.25):
            self.samples += 1
            for group, nodes in self._list_holders().items():
                # A sample reads the hosts in turn, so it can see both ends of a move.
                if len(nodes) > 1 and nodes <= self._list_holders()[group]:
                    self.double_runs.append((time.strftime("%T"), group, sorted(nodes)))

    @contextmanager
    def observe(self):
        is_over = threading.Event()
        threads = [threading.Thread(target=target, args=(is_over,)) for target in (self._write_rows, self._watch)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            is_over.set()
            for thread in threads:
                thread.join()


def prepare_hosts(site):
    for number, node in enumerate(NODES, 1):
        site.lab.wait_booted(node, WITHIN_S)
        site.lab.exec(node, ["/bin/sh", "-c", "cat > /opt/server && chmod 755 /opt/server"], input=SERVER)
        site.run(node, f"zpool create tank c1t{number}d0s0")
        site.run(node, f"mkdir -p /opt/ooce/pgsql-15 && ln -sfn {POSTGRES} /opt/ooce/pgsql-15/bin")
    site.run("n1", f"zpool create -o cachefile=none pgdata {DATABASE_DISK} && chown postgres /pgdata")
    site.run("n1", f"cd / && su postgres -c '{POSTGRES}/initdb -N -A trust -E UTF8 -D /pgdata/15'")
    settings = "listen_addresses = '*'\\narchive_mode = on\\narchive_command = 'true'\\n"
    site.run("n1", f'printf "{settings}" >> /pgdata/15/postgresql.conf')
    site.run("n1", "echo 'host all all 10.0.0.0/24 trust' >> /pgdata/15/pg_hba.conf && zpool export pgdata")
    site.run("n2", "zfs create tank/store && zfs create tank/store/logs")
    site.run("n3", "zpool create zones c0t2d0s0 && zfs create zones/zones")
    site.install_and_boot("n3", ZONES)


@contextmanager
def run_veteran_site():
    with Lab.up(describe_lab()) as lab, ExitStack() as stack:
        site = VeteranSite(lab)
        prepare_hosts(site)
        install_cluster(site, build_configuration())
        site.run("n1", f"sundog quorum init-disk /dev/rdsk/{QUORUM_DISK}")
        for node in NODES:
            site.run(node, "svcadm enable -r sundog")
        site.query("CREATE TABLE orders (number int)")
        site.type("n3", "sundog group add hosting --pool zones --yes")
        stack.enter_context(site.observe())
        site.settle()
        yield site
