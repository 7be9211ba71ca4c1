"""A PostgreSQL that runs but serves no client is an outage: it is critical, mailed and counted, and is not restarted.

The health check, the monitor and the alert have their default settings.
"""

import json
import mailbox
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager

import pg8000.native
import pytest

from lab.site import Site, layout
from sunlab.lab import Lab
from sunlab.linux import in_network
from unit.resource.application import servers

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("lab-applications")]
NET = 149
NODES = ("n1", "n2")
ADDRESS = f"10.{NET}.0.100"
CLIENT = f"10.{NET}.0.200"
WITHIN_S = 180
MAIL_WITHIN_S = 30
OUTAGE_S = 60
#: An outage is dated from the last good check, up to 10 s early. Its end is found within 2.5 s and one check's time.
TOLERANCE_S = 17
SETTINGS = f"""\
      data: {{type: zpool, pool: shop}}
    monitors:
      sql: {{type: postgresql, resource: server, host: {ADDRESS}, user: shop, database: postgres}}
alerts:
  mail: {{type: mail, to: [ops@example.com], server: {CLIENT}}}
"""


class DatabaseSite(Site):
    asks_each_s = 1.0

    def connect(self, user="shop"):
        with in_network(f"/run/netns/{self.lab.places.client_netns('client')}"):
            return pg8000.native.Connection(user, ADDRESS, "postgres", timeout=5, ssl_context=False)

    def can_commit(self):
        try:
            with self.connect() as client:
                client.run("insert into orders values (1)")
        except (OSError, pg8000.Error):
            return False
        return True

    def has_health(self, health):
        return all(self.status(node).get("health") == health for node in NODES)


def create_database(site):
    site.sh("n1", "touch /opt")  # creates the directory in the node's own layer
    files = servers.public_directory()
    try:
        servers.create_postgresql(files / "pg")
        with open(files / "pg/postgresql.conf", "a") as config:
            config.write("listen_addresses = '*'\nmax_connections = 15\n")
        (files / "pg/pg_hba.conf").write_text("local all all peer\nhost all all samenet trust\n")
        statements = b"create user shop\ncreate table orders (n int)\ngrant all on orders to shop\n"
        single_user = [f"{servers.POSTGRES}/postgres", "--single", "-D", files / "pg", "postgres"]
        subprocess.run(single_user, input=statements, user="postgres", cwd="/", check=True, capture_output=True)
        subprocess.run(["cp", "-a", files / "pg", site.lab.path("n1", "/opt/pg")], check=True)
    finally:
        shutil.rmtree(files)
    create = "zpool create -f -o cachefile=none shop c0t2d0s0 && cp -a /opt/pg /shop && zpool export shop"
    site.lab.exec("n1", ["/bin/sh", "-c", create], timeout=WITHIN_S)


@pytest.fixture
def site(tmp_path):
    file = layout(
        tmp_path,
        "un",
        NET,
        NODES,
        quorum="quorum: {holders: {disk: {type: disk, device: /dev/rdsk/c0t1d0s0}}}",
        disks={"c0t1d0s0": {"size": "16M"}, "c0t2d0s0": {"size": "256M"}},
        server="postgresql, data: /shop/pg",
        more=SETTINGS,
        timeout_s=15,
    )
    clients = {"client": {"addresses": {"public": f"{CLIENT}/24"}}}
    file.write_text(json.dumps({**json.loads(file.read_text()), "clients": clients}))
    with Lab.up(file) as lab, ExitStack() as stack:
        site = DatabaseSite(lab, NODES)
        site.mailbox = mailbox.Maildir(tmp_path / "mail")
        command = [sys.executable, "-m", "aiosmtpd", "-n", "-l", f"{CLIENT}:25", "-c", "aiosmtpd.handlers.Mailbox"]
        mail_server = lab.popen("client", [*command, str(tmp_path / "mail")], stdin=subprocess.DEVNULL)
        stack.callback(mail_server.wait)
        stack.callback(mail_server.terminate)
        for node in NODES:
            lab.wait_booted(node, WITHIN_S)
        create_database(site)
        site.start()
        yield site


@contextmanager
def missing_standby(site):
    with site.connect("postgres") as administrator:
        administrator.run("alter system set synchronous_standby_names = 'gone'")
        administrator.run("select pg_reload_conf()")
        try:
            yield
        finally:
            administrator.run("alter system reset synchronous_standby_names")
            administrator.run("select pg_reload_conf()")


@contextmanager
def used_up_connections(site):
    """Leave two of the three reserved connections, so that the resource's own check can still log in."""
    with ExitStack() as stack:
        for _ in range(12):  # the monitor holds one more
            stack.enter_context(site.connect("postgres"))
        yield


@pytest.mark.parametrize("fault, cause", [(missing_standby, "synchronous"), (used_up_connections, "free connection")])
def test_outage_is_reported_until_its_repair_and_restarts_nothing(site, fault, cause, record_property):
    site.until("the cluster serves", lambda: site.has_health("ok") and site.can_commit(), WITHIN_S)
    owner = site.owner("n1")
    pid = site.sh(owner, "head -1 /shop/pg/postmaster.pid")

    def is_cause_mailed():
        bodies = [one.get_payload(decode=True).decode() for one in site.mailbox if site.group in one["Subject"]]
        return any(cause in " ".join(body.split()) for body in bodies)

    def is_ok_mailed():
        return any("OK:" in one["Subject"] for one in site.mailbox)

    with fault(site):
        began_at = time.monotonic()
        site.until("the client fails", lambda: not site.can_commit())
        site.until("health is critical", lambda: site.has_health("critical"), 45)
        site.until("a mail names the group and the cause", is_cause_mailed, MAIL_WITHIN_S)
        while time.monotonic() < began_at + OUTAGE_S:
            assert site.has_health("critical") and site.status(owner)["groups"][site.group]["serving"] is False
            time.sleep(1)
        assert not site.can_commit() and not is_ok_mailed()
    site.until("the client works", site.can_commit)
    client_downtime_s = time.monotonic() - began_at

    site.until("the repair is reported", lambda: is_ok_mailed() and site.has_health("ok"), WITHIN_S)
    (incident,) = site.control("n1").ask(op="incidents")["incidents"]
    (outage,) = incident["groups"]
    record_property("downtime_s", {"client": round(client_downtime_s, 1), "recorded": outage["away_s"]})
    assert incident["ended"] and cause in incident["cause"]
    assert -2 < outage["away_s"] - client_downtime_s < TOLERANCE_S
    assert site.owner("n1") == owner and site.sh(owner, "head -1 /shop/pg/postmaster.pid") == pid
