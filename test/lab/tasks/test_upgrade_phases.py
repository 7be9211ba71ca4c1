"""Upgrades a pair with a pool, a zone, PostgreSQL, a replica and an alert, and pauses pkg between its phases.

The hosts run the last release under the distribution's Python, which cannot compile this tree.
"""

import itertools
import socket
import subprocess
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path

import pg8000.native
import pytest

from lab import manual, witness_site
from lab.released_package import PREDECESSOR, REPOSITORY, add_current_python, installing_release, offer_package
from lab.replica_site import SHARED_DISK, ReplicaSite, replica_lab
from lab.tasks.test_upgrade import INSTALL, has_format, has_joined_with
from sundog.core.ledger import formats
from sundog.version import VERSION
from sunlab import host_python
from sunlab.commands.pkg import PHASE_HOOK
from sunlab.linux import in_network
from unit.resource.application.servers import POSTGRES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

NET = 96
NODES = ("n1", "n2")
ADDRESS = f"10.{NET}.0.100"
LATER = f"{VERSION}-0.1"
#: Longer than the interval of the health checks and of the replica, so that the old daemons work on the mixed files.
PHASE_S = 6
GROUPS = f"""\
  shop:
    nodes: [n1, n2]
    resources:
      data: {{type: zfs-replica, dataset: tank/shop, link: data, every: 5s, max_loss: 60s}}
      server: {{type: postgresql, data: /shop/pg}}
      ip: {{type: floating-ip, address: {ADDRESS}/24}}
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: web}}
      zone: {{type: zone, zone: web, config: web.cfg, needs: [data]}}
  job:
    nodes: [n1, n2]
    resources:
      server: {{type: exec, start: /usr/bin/sleep 300000 &}}
alerts:
  file: {{type: command, run: /opt/alert}}
"""
ZONE = "create -b\nset zonepath=/web/zone\nset brand=sparse\nset ip-type=exclusive\nset autoboot=false\n"
SETUP = f"""set -e; cd /
zfs create -o mountpoint=/shop -o compression=on tank/shop
chown postgres /shop
su postgres -c '{POSTGRES}/initdb -N --wal-segsize=1 -D /shop/pg'
echo "listen_addresses = '*'" >> /shop/pg/postgresql.conf
echo 'host all all 10.{NET}.0.0/24 trust' >> /shop/pg/pg_hba.conf
zpool create web {SHARED_DISK}
zonecfg -z web -f /etc/sundog/web.cfg
zoneadm -z web install
zoneadm -z web detach
zonecfg -z web delete -F
zpool export web
"""
KILL_DATABASE = "kill -9 $(head -1 /shop/pg/postmaster.pid)"
#: Stands in for ssh: the test runs the command on the node that this names, and replies with the exit status.
VIA = """/bin/sh -c 'echo "log in to $0"; read status; exit $status' {node}"""


class Writer:
    """A client that inserts numbered rows, and connects again after an error."""

    def __init__(self, site: ReplicaSite) -> None:
        self.site = site
        self.acknowledged: list[int] = []
        self.errors: list[Exception] = []
        self._ended = threading.Event()

    @contextmanager
    def connect(self) -> Iterator[pg8000.native.Connection]:
        with in_network(f"/run/netns/{self.site.lab.places.client_netns('third')}"):
            connection = socket.create_connection((ADDRESS, 5432), 60)
        with connection:
            yield pg8000.native.Connection("postgres", sock=connection, ssl_context=False)

    @contextmanager
    def writing(self) -> Iterator["Writer"]:
        with self.connect() as database:
            database.run("CREATE TABLE orders (number int)")
        thread = threading.Thread(target=self._write)
        thread.start()
        try:
            self.await_write()
            yield self
        finally:
            self._ended.set()
            thread.join()

    def _write(self) -> None:
        numbers = itertools.count()
        while not self._ended.wait(0.5):
            try:
                with self.connect() as database:
                    while not self._ended.wait(0.2):
                        number = next(numbers)
                        database.run(f"INSERT INTO orders VALUES ({number})")
                        self.acknowledged.append(number)
            except (OSError, pg8000.Error) as error:
                self.errors.append(error)

    def await_write(self) -> None:
        count = len(self.acknowledged)
        self.site.until("the database takes a write", lambda: len(self.acknowledged) > count + 1)

    def list_lost(self) -> set[int]:
        acknowledged = set(self.acknowledged)
        with self.connect() as database:
            return acknowledged - {number for (number,) in database.run("SELECT number FROM orders")}


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ReplicaSite]:
    files = {"/etc/sundog/web.cfg": ZONE, "/opt/alert": "#!/bin/sh\ncat >> /var/tmp/alerts\n"}
    with ExitStack() as stack:
        with installing_release(PREDECESSOR, tmp_path, with_old_python=True) as library:
            monkeypatch.setattr(witness_site, "LIB", str(library))
            lab = replica_lab(tmp_path, "phases", NET, GROUPS, 8, "256M", files, has_shared_disk=True)
            site = stack.enter_context(lab)
        site.lab.exec("n1", ["/bin/sh", "-c", SETUP], timeout=300)
        for node in NODES:
            site.sh(node, "chmod 755 /opt/alert && svcadm enable -r sundog")
        offer_package(site.lab, tmp_path)
        site.until_in_step("n1")
        await_service(site)
        site.until("the format is agreed", partial(has_format, site, formats.OLDEST))
        assert "runtime/python-313" in site.sh("n1", f"{INSTALL} 2>&1", check=False)
        for node in NODES:
            add_current_python(site.lab, node)
            assert host_python.NAME not in read_interpreter(site, node)
        yield site


def read_interpreter(site: ReplicaSite, node: str) -> str:
    return site.sh(node, f"readlink /proc/{site.pid(node)}/exe")


def await_service(site: ReplicaSite) -> None:
    def all_serve() -> bool:
        groups = site.status("n1").get("groups", {}).values()
        return {(group["state"], group["service"]["state"]) for group in groups} == {("online", "serving")}

    site.until("all groups serve", all_serve)


def await_upgrade(site: ReplicaSite, node: str, version: str = VERSION) -> None:
    site.until(f"{node} has joined with {version}", partial(has_joined_with, site, node, version))
    site.until("sundog/upgrade has finished", lambda: site.state(node, "sundog/upgrade") == "online")


def describe_groups(site: ReplicaSite, *names: str) -> list[object]:
    """Return what changes if a host is reset, the zone boots, or one of these groups stops."""
    groups = site.status("n1")["groups"]
    placements = [(groups[name]["state"], groups[name]["owner"], groups[name]["epoch"]) for name in names]
    return [site.lab.init_pids(), site.sh("n1", "zoneadm -z web list -p"), *placements]


def pause_between_phases(site: ReplicaSite, node: str, after_removal: str = ":") -> None:
    script = f'#!/bin/sh\n[ "$1" != removal ] || {after_removal}\nsleep {PHASE_S}\n'
    site.lab.exec(node, ["/bin/sh", "-c", f"cat > {PHASE_HOOK} && chmod 755 {PHASE_HOOK}"], input=script)


def install(site: ReplicaSite, node: str) -> int:
    return site.lab.exec(node, ["/bin/sh", "-c", INSTALL], timeout=300).returncode


def run_upgrade_command(site: ReplicaSite) -> None:
    """Run `sundog upgrade --run` on n1, which it upgrades last."""
    argv = ["/usr/sbin/sundog", "upgrade", "--run", INSTALL, "--via", VIA]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    output = ""
    with site.lab.popen("n1", argv, text=True, **pipes) as command:
        try:
            for line in command.stdout:
                output += line
                if line.startswith("log in to "):
                    print(install(site, line.split()[-1]), file=command.stdin, flush=True)
        finally:
            with suppress(BrokenPipeError):
                command.stdin.close()
    assert command.returncode == 0, output + site.told("n1")


def restart_database_by_hand(site: ReplicaSite) -> None:
    """Check that the follower keeps the server's instance running, although an earlier release has started it."""

    def count_restarts() -> int:
        return site.sh("n1", "cat $(svcs -L postgresql:shop,server)").count("was restarted by hand")

    before = count_restarts()
    site.sh("n1", f"cd /; su postgres -c '{POSTGRES}/pg_ctl -D /shop/pg -l /shop/log -m fast restart'")
    site.until("the follower has found the new server", lambda: count_restarts() > before, 30)


def test_upgrade_command_interrupts_nothing_and_the_next_upgrade_suspends_recovery(
    site: ReplicaSite, tmp_path: Path
) -> None:
    before = describe_groups(site, "shop", "web")
    with Writer(site).writing() as writer:
        pause_between_phases(site, "n2")
        pause_between_phases(site, "n1", "pkill -9 -f 'slee[p] 300000'")
        run_upgrade_command(site)
        await_service(site)
        writer.await_write()
        assert (writer.errors, describe_groups(site, "shop", "web")) == ([], before)
        assert all(host_python.NAME in read_interpreter(site, node) for node in NODES)
        site.until("all nodes use the new format", partial(has_format, site, formats.NEWEST))
        assert site.status("n1")["maintenance"] == []
        restart_database_by_hand(site)

        offer_package(site.lab, tmp_path, LATER, moved_module="sundog.method_args")
        await_service(site)
        pause_between_phases(site, "n1", KILL_DATABASE)
        run_upgrade_command(site)
        assert site.status("n1")["maintenance"] == []
        writer.await_write()
        assert describe_groups(site, "shop", "web") == before

        offer_package(site.lab, tmp_path, f"{VERSION}-0.2")
        site.sh("n1", f"rm {PHASE_HOOK}")
        install(site, "n1")
        await_upgrade(site, "n1", f"{VERSION}-0.2")
        restart_database_by_hand(site)
        await_service(site)

        site.move("n1")
        writer.await_write()
        assert writer.list_lost() == set()
    site.sh("n1", "rm -f /var/tmp/alerts && sundog alert test file && test -s /var/tmp/alerts")


def test_database_that_dies_on_the_recommended_route_serves_again_and_costs_no_host(site: ReplicaSite) -> None:
    begin, *on_each_node, end = manual.commands("The safe route", manual.DOCS / "upgrade.md")
    before = describe_groups(site, "web", "job")
    with Writer(site).writing() as writer:
        site.sh("n1", begin)
        pause_between_phases(site, "n1", KILL_DATABASE)
        for node in reversed(NODES):
            script = "\n".join(on_each_node).replace("/path/to/sundog-NEWER.p5p", REPOSITORY)
            site.lab.exec(node, ["/bin/sh", "-ec", script], timeout=300)
            await_upgrade(site, node)
            assert bool(writer.errors) == (node == "n1")
        site.sh("n1", end)
        writer.await_write()
        await_service(site)
        assert (writer.list_lost(), describe_groups(site, "web", "job")) == (set(), before)
