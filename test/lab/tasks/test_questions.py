"""Types the procedures of docs/guide/questions.md on one pair, with a database on a shared pool and a replica.

Debian has one major version of PostgreSQL, so pg_upgrade converts between two data directories of that version. For a
real upgrade, set NEWER_POSTGRES to the directory of a later version's programs, outside /tmp and /home.
"""

import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from lab.example import PASSWORD, PROMPTED_COMMAND, WITHIN_S, path_in_host
from lab.example_hosts import describe_host, describe_lab, install_cluster, install_postgresql
from lab.mail_server import submission_server
from lab.manual import DOCS, section
from lab.replica_site import ReplicaSite
from sunlab.lab import Lab
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("lab-questions")]

PAGE = DOCS / "guide/questions.md"
NODES = ("n1", "n2")
CLIENT = "10.0.0.254"
NEWER_POSTGRES = Path(os.environ.get("NEWER_POSTGRES", POSTGRES))
SHARED_DISKS = {
    "c0t1d0s0": "384M",
    "c0t2d0s0": "320M",
    "c0t5d0s6": "8M",
    "c0t7d0s0": "384M",
    "c0t8d0s0": "72M",
    "c0t9d0s0": "72M",
}
LOCAL_DISKS = {"n1": ["c1t1d0s0"], "n2": ["c1t2d0s0", "c1t3d0s0", "c1t4d0s0"]}
CLUSTER = """
cluster: shop
timing: {timeout: 10s}
nodes: {n1: {addresses: [10.0.0.1, 192.168.7.1]}, n2: {addresses: [10.0.0.2, 192.168.7.2]}}
links: {lan1: {type: lan, network: 10.0.0.0/24}, lan2: {type: lan, network: 192.168.7.0/24}}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  db:
    nodes: [n1, n2]
    resources:
      data: {type: zpool, pool: tank, lost_half: wait}
      server: {type: postgresql, data: /tank/pg/15}
      ip: {type: floating-ip, address: 10.0.0.110/24, needs: [server]}
  shop:
    nodes: [n1, n2]
    resources:
      data: {type: zfs-replica, dataset: local/shop, every: 5s, max_loss: 60s}
"""
CREATE_DATA = """set -e
zfs create local/shop
echo tea > /local/shop/orders
zpool create -f -o cachefile=none tank mirror c0t1d0 c0t2d0
mkdir /tank/pg
chown postgres /tank/pg
su postgres -c 'cd /tank/pg && /opt/ooce/pgsql-15/bin/initdb -A peer -E UTF8 -D 15'
echo 'max_connections = 23' >> /tank/pg/15/postgresql.conf
echo "listen_addresses = '*'" >> /tank/pg/15/postgresql.conf
echo "unix_socket_directories = '/tmp'" >> /tank/pg/15/postgresql.conf
zpool export tank
"""


@pytest.fixture(scope="module")
def running_lab() -> Iterator[Lab]:
    hosts = {node: describe_host(number, [*SHARED_DISKS, *LOCAL_DISKS[node]]) for number, node in enumerate(NODES, 1)}
    sizes = {**SHARED_DISKS, **{disk: "96M" for disks in LOCAL_DISKS.values() for disk in disks}}
    with Lab.up(describe_lab("faq", hosts, sizes)) as lab:
        db = ReplicaSite(lab, NODES, "db")
        install_cluster(db, yaml.safe_load(CLUSTER))
        install_postgresql(db)
        for node in NODES:
            db.sh(node, f"zpool create -o cachefile=none local {LOCAL_DISKS[node][0]}")
        lab.exec("n1", ["/bin/sh", "-c", CREATE_DATA], timeout=WITHIN_S)
        db.start()
        db.until_owner("n1", "n1")
        query(db, "n1", "CREATE TABLE orders AS SELECT 'tea' AS item")
        yield lab


@pytest.fixture
def db(running_lab: Lab) -> ReplicaSite:
    """Return the group db, which runs on n1."""
    site = ReplicaSite(running_lab, NODES, "db")
    site.bring("n1", "n1", WITHIN_S)
    site.until_fit("n2", "n1", WITHIN_S)
    return site


@pytest.fixture
def shop(running_lab: Lab) -> ReplicaSite:
    """Return the group shop, which runs on n1 and is in step."""
    site = ReplicaSite(running_lab, NODES, "shop")
    site.bring("n1", "n1", WITHIN_S)
    site.until_in_step("n1")
    return site


def read_blocks(heading: str) -> list[str]:
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", section(heading, PAGE))


def type_block(site: ReplicaSite, block: str, edit: Callable[[str], str] | None = None) -> None:
    """Run the block's commands, which must succeed. `edit` stands in for vi."""
    steps = [(node, command) for nodes, command in PROMPTED_COMMAND.findall(block) for node in nodes.split(",")]
    assert steps
    for node, command in steps:
        if command.startswith("vi "):
            assert edit
            file = path_in_host(site, node, f"/root/{command.removeprefix('vi ')}")
            file.write_text(edit(file.read_text()))
        elif command == "pkg install ooce/database/postgresql-17":
            site.sh(node, f"mkdir /opt/ooce/pgsql-17 && ln -s {NEWER_POSTGRES} /opt/ooce/pgsql-17/bin")
        else:
            argv = ["/bin/sh", "-ec", f"cd /root; {command}"]
            done = site.lab.exec(node, argv, input=f"{PASSWORD}\n", check=False, timeout=WITHIN_S)
            transcript = f"{node}# {command}\n{done.stdout}{done.stderr}"
            assert done.returncode == 0, transcript + site.told(node)


def query(site: ReplicaSite, node: str, statement: str) -> str:
    argv = ["su", "postgres", "-c", f"cd / && {POSTGRES}/psql -XAtq -v ON_ERROR_STOP=1 -h /tmp"]
    return site.lab.exec(node, argv, input=statement).stdout.strip()


def read_pool(site: ReplicaSite, node: str, pool: str, name: str) -> str:
    return site.sh(node, f"zpool list -H -o {name} {pool}").strip()


def test_mail_arrives_from_both_nodes_through_a_server_that_needs_a_login(db: ReplicaSite, tmp_path: Path) -> None:
    alerts, commands = read_blocks("How do I send mail through a server that needs a login?")
    login = ("sundog@example.com", PASSWORD)
    with submission_server(db.lab, "client", CLIENT, tmp_path, "mail.example.com", login) as (inbox, certificate):
        for node in NODES:
            db.sh(node, f"echo {CLIENT} mail.example.com >> /etc/hosts")
            db.lab.exec(node, ["/bin/sh", "-c", "cat >> /etc/ssl/certs/ca-certificates.crt"], input=certificate)
        type_block(db, commands, lambda text: text + alerts)
        assert [mail["X-RcptTo"] for mail in inbox if mail["Subject"].startswith("INFO")] == ["ops@example.com"] * 2

        db.lab.exec("n1", ["sundog", "secret", "set", "mail"], input="another password")
        assert db.sundog("n1", "alert test").returncode == 1
    db.run("n1", "rollback --yes")


def test_a_pool_with_a_new_drive_and_another_mirror_starts_on_the_standby(db: ReplicaSite) -> None:
    replace, grow = read_blocks("How do I replace a drive, or grow a pool?")
    epoch = db.entry("n1")["epoch"]
    sizes = [read_pool(db, "n1", "tank", "size")]  # The lab's ZFS expands the mirror at the end of the resilver.
    type_block(db, replace)
    db.until("the resilver has ended", lambda: "c0t2d0" not in db.sh("n1", "zpool status tank"))
    for line in grow.splitlines():
        type_block(db, line)
        sizes.append(read_pool(db, "n1", "tank", "size"))
    assert len(set(sizes)) == 3, sizes
    assert (db.owner("n1"), db.entry("n1")["epoch"]) == ("n1", epoch)

    db.run("n1", "preflight db")
    db.run("n1", "group move db --node n2")
    assert read_pool(db, "n2", "tank", "size,health").split() == [sizes[-1], "ONLINE"]
    assert query(db, "n2", "SELECT item FROM orders") == "tea"
    db.until("health is ok, so no device counts as stale", lambda: db.sundog("n2", "health").returncode == 0, 60)


def test_a_replica_serves_from_its_new_pool(shop: ReplicaSite) -> None:
    (commands,) = read_blocks("How do I move a replica to new disks?")
    old_guid = read_pool(shop, "n2", "local", "guid")
    type_block(shop, commands)
    assert shop.move("n1") == "n2"
    assert read_pool(shop, "n2", "local", "guid") != old_guid
    assert shop.sh("n2", "cat /local/shop/orders") == "tea\n"


def test_an_upgraded_database_runs_on_both_nodes_and_can_go_back(db: ReplicaSite) -> None:
    convert, switch = read_blocks("How do I upgrade a database to a new major version?")
    type_block(db, convert)
    type_block(db, switch, lambda text: text.replace("/tank/pg/15", "/tank/pg/17"))
    query(db, "n1", "INSERT INTO orders VALUES ('rice')")
    db.run("n1", "group move db --node n2")
    state = "SHOW data_directory; SHOW max_connections; SELECT item FROM orders ORDER BY item"
    assert query(db, "n2", state).split() == ["/tank/pg/17", "23", "rice", "tea"]
    assert query(db, "n2", "SHOW server_version") in db.sh("n2", f"{NEWER_POSTGRES}/postgres --version")

    db.run("n2", "rollback --yes")
    db.until_owner("n2", "n2")
    assert query(db, "n2", state).split() == ["/tank/pg/15", "23", "tea"]


def cut_all_power_and_boot_n2(db: ReplicaSite) -> None:
    db.until_leases_are_short("n2")
    db.sh("n1", "zfs snapshot tank@durable && zfs destroy tank@durable")  # the lab's ZFS ignores a checkpoint's fsync
    for node in NODES:
        db.lab.kill(node)
    db.boot("n2")


def assert_n2_serves_and_n1_rejoins(db: ReplicaSite, shop: ReplicaSite) -> None:
    for site in (db, shop):
        site.until_owner("n2", "n2")
    assert query(db, "n2", "SELECT item FROM orders") == "tea"
    assert shop.sh("n2", "cat /local/shop/orders") == "tea\n"
    db.boot("n1")
    shop.until_in_step("n2")


def test_one_host_alone_starts_all_groups_after_a_power_cut(db: ReplicaSite, shop: ReplicaSite) -> None:
    cut_all_power_and_boot_n2(db)
    assert_n2_serves_and_n1_rejoins(db, shop)


def test_groups_wait_for_a_dead_fence_device_until_the_operator_confirms(db: ReplicaSite, shop: ReplicaSite) -> None:
    (confirm,) = read_blocks("Both hosts lost power, and only one returns. What do I do?")
    db.apply("n1", "groups:", "fence: {n1: [{type: manual}]}\ngroups:")
    cut_all_power_and_boot_n2(db)
    db.until("n2 asks for the confirmation", lambda: "sundog fence confirm n1" in db.sundog("n2", "status").stdout)
    assert db.owner("n2") != "n2"
    type_block(db, f"{confirm.strip()} --yes")  # without a terminal, the command cannot ask
    assert_n2_serves_and_n1_rejoins(db, shop)
    db.run("n2", "rollback --yes")
