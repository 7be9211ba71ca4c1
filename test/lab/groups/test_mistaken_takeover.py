"""PostgreSQL loses no acknowledged row when a mistaken takeover is undone, before or after reconnection."""

import json
import time

import pytest

from lab.example_hosts import install_postgresql
from lab.replica_site import other_node, replica_lab
from sundog.incident.timestamps import parse_timestamp
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

CLUSTER = """cluster: site
timing: {timeout: 10s}
nodes:
  n1: {addresses: [10.214.0.1], site: east}
  n2: {addresses: [10.214.0.2], site: west, votes: 0}
links:
  public: {type: lan, network: 10.214.0.0/24}
groups:
  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: tank/shop, every: 15s, max_loss: 10m}
      server: {type: postgresql, data: /shop/15}
"""
SETUP = f"""cd / && zfs create -o mountpoint=/shop -o compression=on tank/shop && zfs create tank/shop/log &&
chown postgres /shop /shop/log && su postgres -c '{POSTGRES}/initdb -N --wal-segsize=1 -D /shop/15 -X /shop/log/wal'"""
#: psql prints a row only after its commit. The values are random, because both sites would use a sequence's numbers.
WRITER = f"""while :; do
  printf '%s\\n' "INSERT INTO orders VALUES (gen_random_uuid()) RETURNING item" '\\watch 0.5' | {POSTGRES}/psql -XAtq
  sleep 2
done"""


def query(site, node, statement, options=""):
    argv = ["su", "postgres", "-c", f"cd /; {POSTGRES}/psql -XAtq -v ON_ERROR_STOP=1 {options}"]
    return set(site.lab.exec(node, argv, input=statement, timeout=120).stdout.split())


def start_writer(site):
    site.sh("n1", "cd /; su postgres -c '/bin/sh /opt/writer.sh' >>/var/tmp/acknowledged 2>/dev/null &")


def read_acknowledged(site):
    return set(site.sh("n1", "cat /var/tmp/acknowledged").split())


def await_writes(site):
    count = len(read_acknowledged(site))
    site.until("production writes", lambda: len(read_acknowledged(site)) > count + 2)


def await_standby(site, owner):
    standby = other_node(owner)
    site.until(f"{standby} is in step", lambda: site.owner(standby) == owner and site.copy(standby, standby)["in_step"])


def take_over_by_mistake(site, row):
    """Return the time at which the sites lost each other."""
    await_standby(site, "n1")
    site.lab.cut("n1", peer="n2")
    cut_at = time.time()
    site.until("n2 has no quorum", lambda: not site.status("n2").get("leader", True))
    site.run("n2", "site takeover west --yes")
    query(site, "n2", f"INSERT INTO orders VALUES ('{row}')")
    await_writes(site)
    return cut_at


def check_production(site, stray_row):
    await_writes(site)
    acknowledged = read_acknowledged(site)
    rows = query(site, "n1", "SELECT item FROM orders")
    assert acknowledged <= rows and stray_row not in rows


def read_kept_rows(site, node, name):
    """Follow the manual: hold a drill, and read through its socket."""
    site.sh(node, f"(sundog drill shop --kept {name} --node {node} --hold; echo exit $?) >/tmp/drill 2>&1 &")
    site.until("the drill is held", lambda: site.sh(node, "egrep 'Ctrl-C|^exit' /tmp/drill", False))
    output = site.sh(node, "cat /tmp/drill")
    sockets = [line.split()[-1] for line in output.splitlines() if "hold server" in line]
    assert sockets, output
    rows = query(site, node, "SELECT item FROM orders", f"-h {sockets[0]}")
    site.run(node, "drill shop --abort")
    site.until("the drill has ended", lambda: "exit" in site.sh(node, "cat /tmp/drill"))
    assert "exit 0" in site.sh(node, "cat /tmp/drill")
    return rows


def await_kept(site, node, count):
    site.until(f"{node} keeps data", lambda: len(site.copy(node, node).get("kept", ())) == count)
    return site.copy(node, node)["kept"][-1]["name"]


def test_production_ends_with_every_row_that_it_acknowledged(tmp_path):
    files = {"/etc/sundog/cluster.yaml": CLUSTER, "/opt/writer.sh": WRITER}
    with replica_lab(tmp_path, "mis", 214, "", disk_size="512M", files=files) as site:
        install_postgresql(site)
        site.lab.exec("n1", ["/bin/sh", "-c", SETUP], timeout=300)
        site.start()
        await_standby(site, "n1")
        query(site, "n1", "CREATE TABLE orders (item text)")
        site.sync("n1")
        start_writer(site)

        take_over_by_mistake(site, "abandoned")
        site.run("n2", "site abandon west --yes")
        site.lab.heal()
        await_kept(site, "n2", 1)
        site.sync("n1")
        check_production(site, "abandoned")

        cut_at = take_over_by_mistake(site, "displaced")
        site.lab.heal()
        kept = await_kept(site, "n1", 1)
        await_standby(site, "n2")
        for _ in range(3):  # enough to prune the common snapshot, unless it is retained
            site.sync("n2")
        # An operator finds the writes of the split brain by these times.
        (dataset,) = site.copy("n1", "n1")["kept"]
        assert parse_timestamp(dataset["diverged"]) <= cut_at <= parse_timestamp(dataset["created"])
        acknowledged = read_acknowledged(site)
        assert not acknowledged <= query(site, "n2", "SELECT item FROM orders")
        assert acknowledged <= read_kept_rows(site, "n1", kept)
        assert json.loads(site.run("n2", f"replica restore shop {kept} --node n1 --yes --json"))["restored"]
        start_writer(site)  # the first one did not outlast the reconnection
        check_production(site, "displaced")

        displaced = await_kept(site, "n2", 2)
        await_standby(site, "n1")
        assert "@" in site.sh("n2", f"zfs get -H -o value origin {displaced}"), "n2 has received a full copy"

        # The restore can itself be undone, here by the source.
        site.run("n1", "replica restore shop kept-2 --node n1 --yes")
        assert "displaced" in query(site, "n1", "SELECT item FROM orders")
