"""ClusterLabs' agents, unchanged from Debian's package, on hosts and in a zone whose /bin/sh is ksh93."""

import shutil
import subprocess
from collections.abc import Iterator

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab
from unit.resource.application import servers

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("lab-ocf-agents")]
NET = 193
NODES = ("n1", "n2")
WITHIN_S = 180
ZONE_FILE = "create -b\nset zonepath=/shop/app\nset ip-type=exclusive\n"
PGSQL = f"pgctl: {servers.POSTGRES}/pg_ctl, psql: {servers.POSTGRES}/psql, socketdir: /var/run/postgresql"
AGENTS = {
    "pgsql": f"agent: 'heartbeat:pgsql', promotable: false, params: {{{PGSQL}, pgdata: /shop/pg}}",
    "nginx": "agent: 'heartbeat:nginx', params: {configfile: /shop/nginx/nginx.conf, httpd: /usr/sbin/nginx}",
    "rsyncd": "agent: 'heartbeat:rsyncd', params: {binpath: /usr/bin/rsync, conffile: /shop/rsyncd.conf}",
    "anything": "agent: 'heartbeat:anything', params: {binfile: /usr/bin/sleep, cmdline_options: 55555}",
    "symlink": "agent: 'heartbeat:symlink', params: {link: /etc/shop.conf, target: /shop/rsyncd.conf}",
    "zonepgsql": f"agent: 'heartbeat:pgsql', zone: app, promotable: false, params: {{{PGSQL}, pgdata: /opt/pg}}",
}
SQL = {
    "pgsql": f"cd / && runuser -u postgres -- {servers.POSTGRES}/psql -XAt template1",
    "zonepgsql": f"zlogin -l postgres app {servers.POSTGRES}/psql -XAt template1",
}
#: For each resource, a command that uses it, and the end of that command's output.
USES = {
    **{name: (f"echo 'select item from orders' | ({client})", "tea") for name, client in SQL.items()},
    "nginx": (r"printf 'GET /index.html HTTP/1.0\r\n\r\n' | socat -t 30 - TCP:127.0.0.1:8082,shut-none", "shop"),
    "rsyncd": ("rsync rsync://127.0.0.1:8873/", "files"),
    "anything": ("pgrep -lxf '/usr/bin/sleep 55555'", "sleep"),
    "symlink": ("readlink /etc/shop.conf", "/shop/rsyncd.conf"),
}
FAULTS = {
    "pgsql": "kill -s INT $(head -1 /shop/pg/postmaster.pid)",
    "nginx": "kill $(cat /shop/nginx/server.pid)",
    "rsyncd": "kill $(cat /var/run/rsyncd.pid)",
    "anything": "kill $(cat /var/run/anything_*.pid)",
    "symlink": "rm /etc/shop.conf",
    "zonepgsql": "zlogin app 'kill -s INT $(head -1 /opt/pg/postmaster.pid)'",
}


def copy_server_files(target):
    top = servers.public_directory()
    try:
        servers.create_postgresql(top / "pg")
        # zfs-fuse creates files slowly, so only the database template1 is kept.
        for database in set((top / "pg/base").iterdir()) - {top / "pg/base/1"}:
            shutil.rmtree(database)
        (top / "nginx").mkdir()
        (top / "nginx/nginx.conf").write_text(servers.nginx_config("/shop/nginx", "8082"))
        (top / "nginx/index.html").write_text("shop")
        settings = "pid file = /var/run/rsyncd.pid\nlog file = /dev/null\nport = 8873\nreverse lookup = no\n"
        (top / "rsyncd.conf").write_text(f"{settings}[files]\npath = /shop/nginx\n")
        subprocess.run(["cp", "-a", top, target], check=True)
    finally:
        shutil.rmtree(top)


@pytest.fixture
def site(tmp_path) -> Iterator[Site]:
    resources = {
        "data": "type: zpool, pool: shop",
        "zone": "type: zone, zone: app, config: app.cfg, needs: [data]",
        **{name: f"type: ocf, {keys}, watch: {{every: 10s}}" for name, keys in AGENTS.items()},
    }
    file = layout(
        tmp_path,
        "ocf",
        NET,
        NODES,
        quorum="quorum: {holders: {disk: {type: disk, device: /dev/rdsk/c0t1d0s0}}}",
        disks={"c0t1d0s0": {"size": "16M"}, "c0t2d0s0": {"size": "384M"}},
        files={"/etc/sundog/app.cfg": ZONE_FILE},
        more="".join(f"      {name}: {{{keys}}}\n" for name, keys in resources.items()),
        timeout_s=8,
    )
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        lab.exec("n1", ["touch", "/opt"])  # puts the directory into the node's own layer
        copy_server_files(lab.path("n1", "/opt/servers"))
        steps = (
            "zpool create -f -o cachefile=none shop c0t2d0s0 && cp -a /opt/servers/* /shop",
            "zonecfg -z app -f /etc/sundog/app.cfg && zoneadm -z app install",
            "cp -a /opt/servers/pg /shop/app/root/opt && mkdir -p /shop/app/root/var/lib/postgresql",
            "zoneadm -z app detach && zonecfg -z app delete -F && zpool export shop",
        )
        for step in steps:
            lab.exec("n1", ["/bin/sh", "-c", step], timeout=WITHIN_S)
        site = Site(lab, NODES)
        site.asks_each_s = 0.5
        site.start()
        yield site


def list_serving(site, node):
    return {name for name, (line, end) in USES.items() if site.sh(node, line, check=False).strip().endswith(end)}


def until_healthy(site, node):
    def is_healthy():
        group = site.status(node).get("groups", {}).get(site.group, {})
        assert not [entry for entry in site.errors(node) if entry["code"] == "GROUP-FAILED"], site.told(node)
        states = {group.get("watch", {}).get(name, {}).get("state") for name in AGENTS}
        return site.owner(node) == node and states == {"good"}

    site.until(f"all agents report health on {node}", is_healthy, WITHIN_S)


def count_starts(site, node, name):
    root = "/shop/app/root" if name.startswith("zone") else ""
    return int(site.sh(node, f"grep -c 'action start' {root}/var/log/sundog-ocf-{site.group}.{name}.log"))


def test_agents_start_are_monitored_and_fail_over(site):
    def assigned_node():
        return site.status("n1").get("groups", {}).get(site.group, {}).get("owner")

    first = site.until("the group has an owner", assigned_node, WITHIN_S)
    second = "n2" if first == "n1" else "n1"
    until_healthy(site, first)
    for shell in ("/bin/sh", "/sbin/sh", "zlogin app /bin/sh"):
        assert " 93" in site.sh(first, f"echo 'echo $KSH_VERSION' | {shell}")
    for client in SQL.values():
        site.sh(first, f"echo \"create table orders as select 'tea' as item\" | ({client})")
    assert list_serving(site, first) == set(AGENTS)

    starts = {name: count_starts(site, first, name) for name in AGENTS}
    for line in FAULTS.values():
        site.sh(first, line)
    for name, count in starts.items():
        site.until(f"{name} is restarted", lambda: count_starts(site, first, name) > count, WITHIN_S)  # noqa: B023
    site.until("all resources serve again", lambda: list_serving(site, first) == set(AGENTS), WITHIN_S)
    until_healthy(site, first)

    site.until_fit(second, first, WITHIN_S)
    site.lab.exec(first, ["sundog", "group", "move", site.group, "--node", second], timeout=WITHIN_S)
    until_healthy(site, second)
    assert (list_serving(site, first), list_serving(site, second)) == (set(), set(AGENTS))

    site.until_fit(first, first, WITHIN_S)
    site.lab.kill(second)
    until_healthy(site, first)
    assert list_serving(site, first) == set(AGENTS)
