"""Stop commands that fail, and holders of a pool, cost no host. Two zones share the pool, and a second group runs."""

import os
from contextlib import contextmanager

import pytest

from lab.serving_site import ZONE, ServingSite, groups, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("stop-ladder")]
NET = 139
#: A boot of the host or the zone removes this file.
BROKEN = "/var/run/broken"
SERVER = f"type: exec, start: '/usr/bin/sleep {{}} &', stop: '/usr/bin/test ! -e {BROKEN}'"
#: Outside a zone, only a stop command that succeeds after the kill spares the host.
UNTIL_KILLED = f'/usr/bin/test ! -e {BROKEN} || ! pgrep -f "sleep [7]002"'
#: The command is longer than the 80 characters that ps(1) shows on illumos.
SNAPSHOT = f"shop/backups@{'nightly-' * 10}"
SEND = f"zfs send -i {SNAPSHOT}1 {SNAPSHOT}2"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    shop = {
        **groups(NET)["shop"],
        "neighbour": "type: zone, zone: wiki, config: wiki.cfg, needs: [data]",
        "app": f"{SERVER.format(7001)}, zone: web1, probe: '/usr/bin/test ! -e {BROKEN}', timeout: 10s",
        "rule": f"type: exec, oneshot: true, zone: web1, start: /usr/bin/true, stop: '/usr/bin/test ! -e {BROKEN}'",
        "helper": f"type: exec, start: '/usr/bin/sleep 7002 &', stop: '{UNTIL_KILLED}', needs: [data]",
    }
    wanted = {"shop": shop, "files": groups(NET)["files"]}
    folder = tmp_path_factory.mktemp("ladder")
    zones = {f"/etc/sundog/{name}.cfg": ZONE.replace("web1", name) for name in ("wiki", "guest")}
    file = write_lab_files(folder, f"sl{os.getpid() % 100000}", NET, wanted, files=zones, timeout_s=20)
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 120)
        site = ServingSite(lab, NET)
        site.prepare({"shop": "c0t1d0s0", "files": "c0t2d0s0"}, "web1")
        site.sh("n1", "zpool import -o cachefile=none shop")
        for zone in ("wiki", "guest"):
            site.sh("n1", f"zonecfg -z {zone} -f /etc/sundog/{zone}.cfg && zoneadm -z {zone} install")
            site.sh("n1", f"zoneadm -z {zone} detach && zonecfg -z {zone} delete -F")
        site.sh("n1", f"zfs create shop/backups && zfs snapshot {SNAPSHOT}1")
        site.sh("n1", f"head -c 2000000 /dev/urandom > /shop/backups/a && zfs snapshot {SNAPSHOT}2")
        site.sh("n1", "zpool export shop")
        site.start()
        for group in wanted:
            site.serves(group, "n1", 120)
        yield site


def move(site, node, *options):
    command = ["sundog", "group", "move", "shop", "--node", node, *options]
    return site.lab.exec(node, command, check=False, timeout=120)


@contextmanager
def running(site, node, line, process):
    """Run a pipeline, and yield the pid of its `process`."""
    with site.lab.popen(node, ["/bin/sh", "-c", line]) as pipeline:
        try:
            yield site.until("it runs", lambda: site.sh(node, f"pgrep -f '^[^ ]*{process}'", check=False).strip())
        finally:
            pipeline.kill()


def test_stop_commands_that_fail_in_a_zone_and_on_the_host_reset_no_host(site):
    here, other = site.places("shop")
    site.fit("shop", other)
    boots = site.lab.init_pids()
    bystander = site.sh("n1", "pgrep -f '[s]tore.py 7000'")
    zones = site.sh(here, "zoneadm list -p")
    site.sh(here, f"touch {BROKEN} && zlogin web1 touch {BROKEN}")
    site.until("the application is killed", lambda: any("app of" in text for text in site.journal("STOP-FORCED")), 90)
    assert site.sh(here, "zoneadm list -p") == zones
    move(site, other, "--force", "--no-wait")
    site.serves("shop", other, 200)
    site.sh(here, f"rm {BROKEN}")
    forced = "\n".join(site.journal("STOP-FORCED"))
    assert "rule of group shop did not stop, and ends with zone web1" in forced
    assert "helper of group shop did not stop, so its processes are killed" in forced
    assert not site.sh(here, "pgrep -f 'sleep 700[12]'", check=False)
    assert site.lab.init_pids() == boots and not site.journal("STOP-FAILED")
    assert site.sh("n1", "pgrep -f '[s]tore.py 7000'") == bystander


@pytest.mark.spoils_lab
def test_send_refuses_a_switchover_and_is_ended_with_the_other_holders_at_a_shutdown(site):
    here, other = site.places("shop")
    site.sh(here, "sundog group clear shop", check=False)
    site.fit("shop", other)
    site.sh(here, "zonecfg -z guest -f /etc/sundog/guest.cfg && zoneadm -z guest attach && zoneadm -z guest boot")
    zones = site.sh(here, "zoneadm list -p")
    site.sh(here, f"zfs send {SNAPSHOT}2 > /var/tmp/stream")
    receive = "(head -c 500000 /var/tmp/stream; sleep 600) | zfs receive shop/copy"
    with running(site, here, f"{SEND} | sleep 600", "zfs send") as pid, running(site, here, receive, "zfs receive"):
        for options in (["--dry-run"], []):
            done = move(site, other, *options)
            said = " ".join((done.stdout + done.stderr).split())
            assert done.returncode != 0 and f"process {pid} (zfs send" in said and "zone guest" in said, said
            assert "(zfs receive shop/copy)" in said
        assert site.sh(here, "zoneadm list -p") == zones
        site.sh(here, "init 5", check=False)
        site.until("the host is off", lambda: here not in site.lab.init_pids(), 200)
    site.serves("shop", other, 90)
    assert any(f"process {pid} (zfs send" in text for text in site.journal("STOP-FORCED"))
    assert not site.journal("STOP-FAILED", "SELF-FENCING") and here not in site.lab.init_pids()
