"""A CLUSTERPRO configuration is imported on one of its servers, and runs without an edit."""

import base64
import json
import os
from pathlib import Path

from lab.site import Site
from sunlab.lab import Lab

NET = 243
SAMPLE = Path(__file__).parents[2] / "data/clusterpro/solaris"
NODES = ("n1", "n2")
WITHIN_S = 180
PREPARE = """
set -e
zpool create -o cachefile=none orders c0t1d0s0
mkdir /orders/pg
chown postgres /orders/pg
su postgres -c 'cd / && /usr/lib/postgresql/*/bin/initdb -D /orders/pg -A trust --no-sync --no-locale --wal-segsize=1'
cat >> /orders/pg/postgresql.conf <<END
listen_addresses = '*'
unix_socket_directories = '/tmp'
dynamic_shared_memory_type = mmap
shared_buffers = 8MB
END
echo 'host all all 10.243.0.0/23 trust' >> /orders/pg/pg_hba.conf
zpool export orders
echo old heartbeats | dd of=/dev/rdsk/c0t2d0s6 bs=512 conv=sync,notrunc
"""


def plan():
    files = [path for path in SAMPLE.rglob("*") if path.is_file()]
    return {
        "lab": f"clpi{os.getpid() % 100000}",
        "networks": {"public": {"subnet": f"10.{NET}.0.0/23"}, "private": {"subnet": f"192.168.{NET}.0/24"}},
        "disks": {"c0t1d0s0": {"size": "256M"}, "c0t2d0s6": {"size": "4M"}},
        "nodes": {
            node: {"addresses": {"public": f"10.{NET}.0.{number}/23", "private": f"192.168.{NET}.{number}/24"}}
            for number, node in enumerate(NODES, 1)
        },
        "clients": {"client": {"addresses": {"public": f"10.{NET}.1.254/23"}}},
        "files": {f"/root/clp/{path.relative_to(SAMPLE)}": str(path) for path in files},
    }


def test_imported_cluster_switches_over_and_survives_a_power_cut():
    with Lab.up(plan()) as lab:
        site = Site(lab, NODES, "failover1")

        def run(node, line):
            return lab.exec(node, ["/bin/sh", "-ec", line], timeout=WITHIN_S).stdout.strip()

        def query(sql):
            return site.sh("client", f'PGCONNECT_TIMEOUT=5 psql -XAtq -h 10.{NET}.1.100 -U postgres -c "{sql}"', False)

        def until_served_by(node):
            site.until(f"{node} serves", lambda: site.owner(node) == node and query("select 1"), WITHIN_S)

        key = base64.b64encode(os.urandom(32)).decode()
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
            run(node, f"umask 077; echo {key} > /etc/sundog/key; getent passwd postgres || useradd postgres")
        run("n1", PREPARE)
        report = json.loads(run("n1", "sundog import clusterpro /root/clp --out /root/new --json || [ $? = 1 ]"))
        # NEC's defaults differ from Sundog's fixed rules. The site accepts that, so the result needs no edit.
        accepted = {"failed-stop", "start-attempts", "restart-count", "failover-count", "refused-login"}
        assert not report["ok"] and {note["code"] for note in report["todo"]} == accepted
        # No network is assumed: the host has told that it is a /23.
        assert report["valid"] and [note["code"] for note in report["assumed"]] == ["monitor-defaults"]
        steps = {step["code"]: step["action"] for step in report["steps"]}
        archive = run("n1", "cd /root && tar cf - new | base64")
        lab.exec("n2", ["/bin/sh", "-ec", "cd /root && base64 -d | tar xf -"], input=archive)
        for node in NODES:
            run(node, f"cd /root/new; {steps['set-secret']}; sundog apply cluster.yaml")
        run("n1", steps["label-disk"])
        for node in NODES:
            run(node, "svcadm enable -r sundog")
        site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
        if site.owner("n1") != "n1":
            site.until_fit("n1", "n1", WITHIN_S)
            run("n1", "sundog group move failover1 --node n1")
        until_served_by("n1")
        assert json.loads(run("n1", "sundog monitor test psqlw1 --json"))["state"] == "good"
        run("n1", ": > /orders/events")

        site.until_fit("n2", "n1", WITHIN_S)
        run("n1", "sundog group move failover1 --node n2")
        until_served_by("n2")
        assert query("create table orders as select 42 as id; select id from orders").strip() == "42"
        run("n2", "dd if=/dev/null of=/orders/events conv=notrunc,fsync")
        site.until_fit("n1", "n2", WITHIN_S)
        lab.kill("n2")
        until_served_by("n1")
        assert query("select id from orders").strip() == "42"
        assert run("n1", "cat /orders/events").splitlines() == [
            "stop START HOME SUCCESS failover1 exec-db",
            "start START OTHER SUCCESS failover1 exec-db",
            "start FAILOVER HOME SUCCESS failover1 exec-db",
        ]
