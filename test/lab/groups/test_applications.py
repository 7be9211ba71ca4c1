"""PostgreSQL, MariaDB, Apache and nginx from Debian in one group, through a switchover, a hang and a power cut.

All four run in the global zone. A second PostgreSQL and a second nginx run in a zone of the group. Some OCF resource
agents run beside them.
"""

import json
import shutil
import subprocess
from collections.abc import Iterator

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab
from unit.resource.application import servers

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("lab-applications")]
NET = 149
WITHIN_S = 240
WATCH = "watch: {every: 3s}"
ZONE_FILE = "create -b\nset zonepath=/shop/app\nset ip-type=exclusive\n"
ZONE_ROOT = "/shop/app/root"
APPLICATIONS = {
    "pg": "type: postgresql, data: /shop/pg",
    "maria": "type: mysql, data: /shop/maria",
    "apache": "type: apache, config: /shop/apache/httpd.conf",
    "nginx": "type: nginx, config: /shop/nginx/nginx.conf",
    "zonepg": "type: postgresql, data: /opt/pg, zone: app",
    "zonenginx": "type: nginx, config: /opt/nginx/nginx.conf, zone: app, user: www-data",
}
AGENTS = {
    "rsyncd": "agent: 'heartbeat:rsyncd', params: {binpath: /usr/bin/rsync, conffile: /shop/ocf/rsyncd.conf}",
    "dummy": "agent: 'heartbeat:Dummy'",
    "careless": "agent: /shop/ocf/careless",
    "stubborn": "agent: /shop/ocf/careless, stop_timeout: 8s, params: {waits: true}",
    "zonedummy": "agent: 'heartbeat:Dummy', zone: app, secrets: {state: /etc/sundog/state}",
}
ZONE_MONITOR = """\
    monitors:
      who: {type: command, run: /bin/echo $LOGNAME $SUNDOG_MONITOR, zone: app, user: postgres, every: 10s}
"""
DUMMY_STATE = "/var/run/resource-agents/Dummy-{}.dummy.state"
#: An agent whose server ignores SIGTERM. Its stop action either leaves the server behind, or waits for it forever.
CARELESS_AGENT = """#!/bin/sh
file=$HA_RSCTMP/$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent><parameters><parameter name="waits"/></parameters></resource-agent>' ;;
start) trap '' TERM; setsid sleep 77777 & echo $! >$file ;;
monitor) [ -f $file ] || exit 7 ;;
stop) while [ "$OCF_RESKEY_waits" ] && [ -f $file ] && kill -0 `cat $file`; do sleep 1; done; rm -f $file ;;
esac
"""
#: The pid files on the pool, which survive a power cut.
PID_FILES = {
    "pg": "/shop/pg/postmaster.pid",
    "apache": "/shop/apache/server.pid",
    "nginx": "/shop/nginx/server.pid",
    "zonepg": "/opt/pg/postmaster.pid",
    "zonenginx": "/opt/nginx/server.pid",
}
SQL = {
    "pg": "runuser -u postgres -- psql -XAtc",
    "maria": "mariadb --no-defaults -S /var/run/maria/socket -NB mysql -e",
    "zonepg": f"zlogin -l postgres app {servers.POSTGRES}/psql -XAtc",
}
#: The service of a PostgreSQL package, set to the same data as the cluster's resource.
HOST_SERVICE = "svc:/ooce/database/postgresql15:default"
MANIFEST = f"""<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='postgresql'>
<service name='ooce/database/postgresql15' type='service' version='1'>
<create_default_instance enabled='false'/>
<method_context><method_credential user='postgres'/></method_context>
<exec_method type='method' name='start' timeout_seconds='200'
  exec='{servers.POSTGRES}/pg_ctl -D %{{application/datadir}} -l /tmp/pg.log -w %m'/>
<exec_method type='method' name='stop' timeout_seconds='200'
  exec='{servers.POSTGRES}/pg_ctl -D %{{application/datadir}} %m'/>
<property_group name='application' type='application'>
  <propval name='datadir' type='astring' value='DATA'/></property_group>
</service></service_bundle>
"""


def write_server_files(top):
    """Write the files of all servers, as they will be on the pool."""
    servers.create_postgresql(top / "pg")
    servers.create_mariadb(top / "maria")
    with open(top / "maria/my.cnf", "a") as file:
        file.write("socket=/var/run/maria/socket\ninnodb_use_native_aio=0\ninnodb_flush_method=fsync\n")
    configurations = {
        "apache/httpd.conf": servers.apache_config("/shop/apache", "8081"),
        "nginx/nginx.conf": servers.nginx_config("/shop/nginx", "8082"),
        "zone/nginx/nginx.conf": servers.nginx_config("/opt/nginx", "8083"),
    }
    for name, text in configurations.items():
        (top / name).parent.mkdir(parents=True)
        (top / name).write_text(text)
        (top / name).with_name("index.html").write_text("shop")
    shutil.chown(top / "zone/nginx", "www-data")
    (top / "ocf").mkdir()
    (top / "ocf/rsyncd.conf").write_text("pid file = /var/run/rsyncd.pid\nlog file = /dev/null\nport = 8873\n")
    (top / "ocf/careless").write_text(CARELESS_AGENT)
    (top / "ocf/careless").chmod(0o755)


@pytest.fixture
def site(tmp_path) -> Iterator[Site]:
    resources = {
        "data": "type: zpool, pool: shop",
        "zone": "type: zone, zone: app, config: app.cfg, needs: [data]",
        **{name: f"{keys}, {WATCH}" for name, keys in APPLICATIONS.items()},
        **{name: f"type: ocf, {keys}" for name, keys in AGENTS.items()},
    }
    file = layout(
        tmp_path,
        "ap",
        NET,
        ("n1", "n2"),
        quorum="quorum: {holders: {disk: {type: disk, device: /dev/rdsk/c0t1d0s0}}}",
        disks={"c0t1d0s0": {"size": "16M"}, "c0t2d0s0": {"size": "512M"}},
        files={"/etc/sundog/app.cfg": ZONE_FILE, "/opt/postgresql.xml": MANIFEST},
        more="".join(f"      {name}: {{{keys}}}\n" for name, keys in resources.items()) + ZONE_MONITOR,
        timeout_s=8,
    )
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
            lab.exec(node, ["/bin/sh", "-c", 'umask 77; echo "/var/run/it\'s-secret" >/etc/sundog/state'])
        site = Site(lab, ("n1", "n2"))
        site.asks_each_s = 0.3
        source = lab.path("n1", "/opt/servers")
        files = servers.public_directory()
        try:
            write_server_files(files)
            subprocess.run(["cp", "-a", files, source], check=True)
        finally:
            shutil.rmtree(files)
        steps = (
            "zpool create -f -o cachefile=none shop c0t2d0s0",
            "cd /opt/servers && cp -a pg maria apache nginx ocf /shop",
            "zonecfg -z app -f /etc/sundog/app.cfg && zoneadm -z app install",
            f"cp -a /opt/servers/pg /opt/servers/zone/nginx {ZONE_ROOT}/opt",
            f"mkdir -p {ZONE_ROOT}/var/lib/postgresql && echo Welcome >{ZONE_ROOT}/etc/motd",
            "zoneadm -z app detach && zonecfg -z app delete -F && zpool export shop",
        )
        for step in steps:
            lab.exec("n1", ["/bin/sh", "-c", step], timeout=WITHIN_S)
        site.start()
        yield site


def in_place(name, command):
    return f"zlogin app '{command}'" if name.startswith("zone") else command


def main_pid(site, node, name):
    file = PID_FILES.get(name, "/var/run/sundog-mysql-*/server/mysqld.pid")
    return site.sh(node, in_place(name, f"head -1 {file}"), check=False).strip()


def sql(site, node, name, statement):
    quoted = f"\"'{statement}'\"" if name.startswith("zone") else f"'{statement}'"
    return site.sh(node, f"cd / && {SQL[name]} {quoted}").removeprefix("Welcome").strip()


def until_healthy(site, node):
    def is_healthy():
        checks = site.status(node).get("groups", {}).get(site.group, {}).get("watch", {})
        states = {checks.get(name, {}).get("state") for name in (*APPLICATIONS, *AGENTS)}
        return site.owner(node) == node and states == {"good"}

    site.until(f"all servers are healthy on {node}", is_healthy, WITHIN_S)


def assert_serves_and_write(site, node, rows):
    """Check that each database has the rows that were committed so far, add one, and fetch a page from each server."""
    for name in SQL:
        assert sql(site, node, name, "select count(*) from orders") == str(rows)
        sql(site, node, name, "insert into orders values (1)")
    for name, port in {"apache": 8081, "nginx": 8082, "zonenginx": 8083}.items():
        fetch = f'printf "GET /index.html HTTP/1.0\\r\\n\\r\\n" | socat -t 60 - TCP:127.0.0.1:{port},shut-none'
        assert site.sh(node, in_place(name, fetch)).endswith("\nshop")
    assert site.sh(node, "echo | socat -t 60 - TCP:127.0.0.1:8873").startswith("@RSYNCD")
    assert "it's-secret" in site.sh(node, "zlogin app ls /var/run/")


def test_servers_survive_a_switchover_a_hang_and_a_power_cut(site):
    site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
    first = site.owner("n1")
    second = "n2" if first == "n1" else "n1"
    until_healthy(site, first)
    for name in SQL:
        sql(site, first, name, "create table orders (n int)")
    assert_serves_and_write(site, first, 0)
    checks = site.status(first)["groups"][site.group]["watch"]
    assert all("200 OK" in str(checks[name]) for name in ("apache", "nginx", "zonenginx"))
    assert not checks["zonepg"].get("warning")
    assert site.sh(first, f"ps -o user= -p {main_pid(site, first, 'maria')}").strip() == servers.MARIADB_USER
    assert site.sh(first, f"zlogin app ps -o user= -p {main_pid(site, first, 'zonenginx')}").strip() == "www-data"
    site.until(
        "the monitor in the zone has its variables, and ignores the message of the day",
        lambda: "'postgres who'" in str(site.status(first)["groups"][site.group]["monitors"]["who"]),
        WITHIN_S,
    )

    # The standby compares the user's ID with the one that the owner has recorded.
    def standby_problems():
        return site.lab.exec(first, ["sundog", "preflight", "--json"], check=False, timeout=WITHIN_S).stdout

    assert [row["problems"] for row in json.loads(standby_problems())["preflight"] if row["node"] == first] == [[]]
    # A file in a zone whose root is on the pool is the same on every node.
    for file in ("/opt/pg/postgresql.conf", "/opt/nginx/nginx.conf"):
        site.sh(first, f"cp {ZONE_ROOT}{file} /opt/saved && echo 'misspelt on;' >> {ZONE_ROOT}{file}")
        found = standby_problems()
        assert "fails-everywhere" in found and file in found, found
        site.sh(first, f"cat /opt/saved > {ZONE_ROOT}{file}")
    assert "start-refused" not in standby_problems()
    site.sh(second, "cp /etc/passwd /etc/passwd.good && sed -i 's/^postgres:x:[0-9]*/postgres:x:54321/' /etc/passwd")
    site.until("the standby reports the user ID", lambda: "has ID 54321" in standby_problems(), WITHIN_S)
    site.sh(second, "cp /etc/passwd.good /etc/passwd")
    site.sh(second, "sed s,DATA,/shop/pg, /opt/postgresql.xml >/tmp/pg.xml && svccfg import /tmp/pg.xml")
    site.sh(second, f"svcadm enable {HOST_SERVICE}")
    check = site.lab.exec(second, ["sundog", "check", "--here"], check=False, timeout=WITHIN_S)
    assert f"svcadm disable {HOST_SERVICE}" in check.stdout + check.stderr
    site.sh(second, f"svcadm disable {HOST_SERVICE}")

    # The monitor action of an agent finds a copy that was started by hand.
    def has_stray():
        return bool(site.status(first)["groups"][site.group].get("strays"))

    site.sh(second, f"touch {DUMMY_STATE.format(site.group)}")
    site.until("the standby reports the stray", has_stray, WITHIN_S)
    site.sh(second, f"rm {DUMMY_STATE.format(site.group)}")
    site.until("the stray is gone", lambda: not has_stray(), WITHIN_S)

    # The zone's own service will start the same database when the zone boots on the other node.
    site.sh(
        first, "sed s,DATA,/opt/pg, /opt/postgresql.xml | zlogin app 'cat >/tmp/pg.xml && svccfg import /tmp/pg.xml'"
    )
    site.sh(first, f"zlogin app svccfg -s {HOST_SERVICE} setprop general/enabled = true")

    site.until_fit(second, first, WITHIN_S)
    assert len(site.sh(first, "pgrep -f 'sleep 7777[7]'").split()) == 2
    site.lab.exec(first, ["sundog", "group", "move", site.group, "--node", second], timeout=WITHIN_S)
    # The standby's checks briefly run the agent rsyncd, and each server's program for its version.
    listing = "pgrep -l 'postgres|mariadbd|apache2|nginx|rsync'"
    site.until("no server is left", lambda: not site.sh(first, listing, check=False), WITHIN_S)
    assert site.sh(first, "pgrep -f 'sleep 7777[7]'", check=False) == ""
    assert "database system is shut down" in site.sh(first, "cat /var/log/sundog-postgresql-*.log")
    assert "Shutdown complete" in site.sh(first, "cat /var/log/sundog-mysql-*.log")
    until_healthy(site, second)
    assert site.sh(second, f"zlogin app svcs -Ho state {HOST_SERVICE}").strip() == "disabled"
    site.sh(second, f"zlogin app svcadm disable {HOST_SERVICE}")
    assert_serves_and_write(site, second, 1)

    hung = {name: main_pid(site, second, name) for name in APPLICATIONS}
    for name, pid in hung.items():
        site.sh(second, in_place(name, f"kill -STOP {pid}"))
    for name, pid in hung.items():
        site.until(f"{name} is restarted", lambda: main_pid(site, second, name) not in ("", pid), WITHIN_S)  # noqa: B023
    until_healthy(site, second)
    # PostgreSQL's recovery ends with a checkpoint, whose fsyncs zfs-fuse ignores (docs/developer/lab-nodes.md).
    site.sh(second, "zfs snapshot shop@checkpoint && zfs destroy shop@checkpoint")
    assert_serves_and_write(site, second, 2)

    # After the power cut, the stale pid files name a process of the database's user on the next node.
    line = "setpriv --reuid postgres sleep 100000 >/dev/null 2>&1 & echo $!"
    bystander = site.sh(first, line).strip()
    for name, file in PID_FILES.items():
        pid = "1" if name.startswith("zone") else bystander
        rewrite = f"sed 1s/.*/{pid}/ {file} >/tmp/pid && dd if=/tmp/pid of={file} conv=fsync"
        site.sh(second, in_place(name, rewrite))
    site.until_fit(first, first, WITHIN_S)
    site.lab.kill(second)
    until_healthy(site, first)
    assert_serves_and_write(site, first, 3)
    assert "automatic recovery in progress" in site.sh(first, "cat /var/log/sundog-postgresql-*.log")
    assert site.sh(first, f"ps -o s= -p {bystander}").strip() == "S"
