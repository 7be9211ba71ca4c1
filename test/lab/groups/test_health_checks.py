"""An online group serves its users: health checks detect faults on its host, and a restart or failover follows.

A standby is checked every 30 s, so after some tests the next one waits that long for a clean cluster.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.manual import commands
from lab.serving_site import ORDERS, ServingSite, groups, write_lab_files
from sundog.monitord.health_state import UNKNOWN_LIMIT
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("watching")]
NET = 89
SERVER_PID = "pgrep -of '[s]tore.py 7001'"
#: A server that handles one request at a time, and computes for a third of a second on each.
SLOW_SERVER = """#!/usr/bin/python3 -IS
import contextlib, socket, time
door = socket.create_server(("", 7002), backlog=64)
while True:
    client, _ = door.accept()
    with client, contextlib.suppress(OSError):
        client.recv(1000)
        done_at = time.monotonic() + 0.3
        while time.monotonic() < done_at:
            pass
        client.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n42\\n")
"""
BUSY = {
    "server": "type: exec, start: /usr/bin/python3 -IS /opt/shop/sums &, "
    "probe: '/usr/bin/echo >> /var/tmp/looks; /opt/shop/ask 7002', watch: {every: 1s, within: 1s}"
}
ODD = {"server": "type: exec, start: /usr/bin/sleep 987654 &"}
ODD_PID = "pgrep -xf '/usr/bin/sleep 987654'"
PAUSED_PID = "pgrep -xf '/usr/bin/sleep 876543'"
#: A probe that stops its server if a flag file exists, and then hangs for as long as that server lives.
PAUSING_PROBE = f"""
rm /var/tmp/pause 2>/dev/null || exit 0
pid=$({PAUSED_PID})
kill -STOP $pid
while kill -0 $pid; do sleep 1; done
"""
PAUSED = {
    "server": "type: exec, start: /usr/bin/sleep 876543 &, probe: /bin/sh /opt/shop/pause, "
    "watch: {every: 2s, within: 9m}"
}
#: Each check runs commands, so only the checks that a test waits for run more often than the default.
CHECK_INTERVALS = {("db", "server"): "{every: 2s}", ("files", "data"): "{every: 5s}", ("shop", "zone"): "{every: 5s}"}
#: The monitor `inside` requests the page from inside the zone, which has its own loopback interface.
MONITORS = {
    "shop": {"inside": "type: http, url: 'http://127.0.0.1/', zone: web1, every: 20s"},
    "odd": {
        "odd": "type: command, run: /usr/bin/test ! -e /var/tmp/odd, every: 1s, start_wait: 1s, "
        "recovery: {restarts: 20}"
    },
}


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServingSite]:
    """A test that reaches a resource's restart limit has that resource to itself: restarts count for ten minutes."""
    wanted = {**groups(NET), "busy": BUSY, "odd": ODD, "paused": PAUSED}
    for (group, resource), watch in CHECK_INTERVALS.items():
        wanted[group] = {**wanted[group], resource: f"{wanted[group][resource]}, watch: {watch}"}
    lab_file = write_lab_files(
        tmp_path_factory.mktemp("watching"),
        f"wa{os.getpid() % 100000}",
        NET,
        wanted,
        files={"/opt/shop/sums": SLOW_SERVER, "/opt/shop/pause": PAUSING_PROBE},
        monitors=MONITORS,
    )
    with Lab.up(lab_file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.prepare({"shop": "c0t1d0s0", "files": "c0t2d0s0"}, zone="web1")
        site.begin(wanted)
        site.sh("n1", "sundog group offline busy && sundog group offline paused")
        yield site


@pytest.fixture
def site(built: ServingSite) -> ServingSite:
    built.verify_clean()
    return built


@pytest.fixture
def with_namesakes(tmp_path: Path) -> Iterator[ServingSite]:
    """Yield a site with name clashes: n1 sees only an older pool `ledger`, and n2 has another zone `web1`."""
    wanted = {"shop": groups(NET)["shop"], "ledger": {"data": "type: zpool, pool: ledger"}}
    lab_file = write_lab_files(
        tmp_path,
        f"wn{os.getpid() % 100000}",
        NET,
        wanted,
        order={"ledger": "[n2, n1]"},
        disks={"c0t3d0s0": {"size": "64M"}, "c0t4d0s0": {"size": "64M"}},
    )
    facts = json.loads(lab_file.read_text())
    shared = ["c0t1d0s0", "c0t5d0s6"]
    facts["nodes"]["n1"]["disks"] = [*shared, "c0t3d0s0"]
    facts["nodes"]["n2"]["disks"] = [*shared, "c0t4d0s0"]
    lab_file.write_text(json.dumps(facts))
    with Lab.up(lab_file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        for node, disk in (("n1", "c0t3d0s0"), ("n2", "c0t4d0s0")):
            site.sh(node, f"zpool create -o cachefile=none ledger {disk}; zpool export ledger")
        site.sh("n2", "zonecfg -z web1 'create -b; set zonepath=/old/web1; set brand=sparse'")
        site.prepare({"shop": "c0t1d0s0"}, zone="web1")
        site.begin(wanted)
        yield site


def test_standby_with_another_pool_or_zone_of_the_same_name_is_not_ready_and_identifies_both(
    with_namesakes: ServingSite,
) -> None:
    site = with_namesakes
    ours = site.sh("n2", "zpool list -H -o guid ledger").strip()
    older = site.sh("n1", "zpool import").partition("pool: ledger")[2].split()[1]
    site.verdict("ledger", "n1", ours, older, "sundog group accept ledger")
    site.verdict("shop", "n2", "/old/web1", "/shop/web1")
    done = site.lab.exec("n1", ["sundog", "group", "move", "ledger", "--node", "n1"], check=False)
    assert done.returncode != 0 and older in done.stderr
    assert site.places("ledger") == ("n2", "n1")


def test_deleted_address_is_restored(site: ServingSite) -> None:
    here, _ = site.places("db")
    name = site.sh(here, f"ipadm show-addr -p -o addrobj,addr | grep 10.{NET}.0.103").partition(":")[0]
    site.sh(here, f"ipadm delete-addr {name}")
    site.serves("db", here, 30)
    assert f"ip of group db is unhealthy on {here}: address 10.{NET}.0.103/24 is not on this host" in site.journal(
        "RESOURCE-ILL"
    )


def test_hanging_server_is_restarted_and_server_that_fails_on_one_host_fails_over(site: ServingSite) -> None:
    here, other = site.places("db")
    stopped = site.sh(here, SERVER_PID)
    site.sh(here, f"kill -STOP {stopped}")
    site.serves("db", here, 45)
    assert site.sh(here, SERVER_PID) != stopped
    site.well("db", "server")
    site.sh(here, "touch /var/tmp/refuse.7001")
    try:
        site.serves("db", other, 90)
        assert "connection refused" in site.entry("db")["why"]
    finally:
        site.sh(here, "rm -f /var/tmp/refuse.7001")


def test_server_that_stops_during_its_probe_is_restarted_without_waiting_for_the_probe(site: ServingSite) -> None:
    site.sh("n1", "sundog group online paused")
    try:
        here, _ = site.places("paused")
        before = site.sh(here, PAUSED_PID)
        site.sh(here, "touch /var/tmp/pause")
        site.until("the server is restarted", lambda: site.sh(here, PAUSED_PID, check=False) not in ("", before), 90)
        assert any("of group paused" in text and "stopped" in text for text in site.journal("RESOURCE-ILL"))
        site.well("paused", "server")
    finally:
        site.sh("n1", "sundog group offline paused")


def test_monitor_runs_inside_a_zone_and_a_bad_result_restarts_the_resource(site: ServingSite) -> None:
    there, _ = site.places("shop")
    site.until(
        "the zone's page is good", lambda: site.entry("shop", there)["monitors"]["inside"]["state"] == "good", 60
    )
    here, _ = site.places("odd")
    before = site.sh(here, ODD_PID)
    site.sh(here, "touch /var/tmp/odd")
    expected = f"server of group odd is unhealthy on {here}: monitor odd: no output (status 1)"
    site.until("the server is unhealthy", lambda: expected in site.journal("RESOURCE-ILL"))
    site.sh(here, "rm /var/tmp/odd")
    site.until("the server is restarted", lambda: site.sh(here, ODD_PID, check=False) not in ("", before))
    site.until("the check is good again", lambda: site.entry("odd", here)["monitors"]["odd"]["state"] == "good")
    assert site.places("odd")[0] == here


def test_group_fails_over_when_the_public_cable_is_pulled(site: ServingSite) -> None:
    here, other = site.places("db")
    site.until(
        "the simulation predicts the failover",
        lambda: (
            other == site.control(other).ask(op="simulate", fail=f"{here}:public")["simulate"]["groups"]["db"]["to"]
        ),
    )
    site.lab.unplug(here, "net0")
    site.serves("db", other, 60)
    assert "net0 has no link" in site.entry("db", other)["why"]


def test_machine_with_a_duplicate_address_is_identified(site: ServingSite) -> None:
    here, _ = site.places("twin")
    address = f"10.{NET}.0.104/24"
    mac = site.sh("client", "ip -o link show net0").split("link/ether ")[1].split()[0]
    site.sh("client", f"ip address add {address} dev net0")
    try:
        warning = site.until("the duplicate address is reported", lambda: site.watch("twin", "ip").get("warning"), 60)
        assert f"another machine, {':'.join(f'{int(part, 16):x}' for part in mac.split(':'))}, also uses" in warning
        assert site.places("twin")[0] == here
    finally:
        site.sh("client", f"ip address del {address} dev net0")


def test_a_healthy_server_that_is_too_busy_to_answer_its_checks_is_left_alone(site: ServingSite) -> None:
    def check_text() -> str:
        return str(site.watch("busy", "server").get("said", ""))

    site.control("n1").request("online", "busy", "")
    try:
        here, _ = site.places("busy")
        server = site.until("the server has started", lambda: site.sh(here, "pgrep -of '[s]hop/sums'", check=False))
        site.until("the server answers", lambda: check_text() == "42")
        with site.crowd(here, 7002, clients=6):
            site.until("a check times out", lambda: "timed out after" in check_text())
            # The health state is decided after that many results, and the next check starts only afterwards.
            enough = len(site.lines(here, "/var/tmp/looks")) + UNKNOWN_LIMIT + 1
            site.until("more checks time out", lambda: len(site.lines(here, "/var/tmp/looks")) >= enough, 60)
            assert "timed out after" in check_text()
        assert site.places("busy")[0] == here and site.sh(here, "pgrep -of '[s]hop/sums'") == server
        assert [line for line in site.journal("RESOURCE-ILL", "RESTARTING", "MOVE") if "group busy" in line] == []
    finally:
        site.control("n1").request("offline", "busy", "")


def test_a_zone_boots_again_with_its_changed_file(site: ServingSite) -> None:
    here, _ = site.places("shop")
    export, vi, apply = commands("Change a zone's configuration")
    file = vi.split()[1].replace("zones/", "")
    edit = f"sed -i '$a add attr; set name=owner; set type=string; set value=ann; end' {file}"
    site.lab.exec(here, ["/bin/sh", "-ec", f"cd /var/tmp; {export}; {edit}; {apply} --yes"], timeout=120)
    site.serves("shop", here, 60)
    assert "value: ann" in site.sh(here, "zonecfg -z web1 info attr")


def test_halted_zone_restarts_on_a_nearly_full_pool_and_fails_over_at_the_restart_limit(site: ServingSite) -> None:
    """A full pool is reported in time, and resets no host."""

    def boots_again_after(command: str) -> None:
        site.sh(here, command)
        site.until("the page is gone", lambda: not site.asked("shop"))
        site.serves("shop", here, 60)

    here, other = site.places("shop")
    booted = site.lab.init_pids()[here]
    site.sh(here, "zfs create shop/room && dd if=/dev/zero of=/shop/room/some bs=1024k count=3")
    site.lab.exec(here, ["sh", "-c", "dd if=/dev/zero of=/shop/all bs=1024k 2> /dev/null || :"], timeout=60)
    try:
        site.until("the full pool is reported", lambda: "full" in site.watch("shop", "data").get("warning", ""))
        # The lab's svc.startd exits, and its zone halts, if it cannot write a single block during the boot.
        site.sh(here, "zfs destroy shop/room")
        site.until(
            "the pool has some free space",
            lambda: int(site.sh(here, "zfs get -Hp -o value available shop")) > 2**20,
            60,
        )
        boots_again_after("zoneadm -z web1 halt")
    finally:
        site.sh(here, "rm /shop/all")
    boots_again_after("zlogin web1 /usr/sbin/init 5")
    site.fit("shop", other)
    site.sh(here, "zoneadm -z web1 halt")
    site.serves("shop", other, 60)
    assert site.lab.init_pids()[here] == booted


def test_host_that_alone_loses_a_pools_disk_is_reset_and_the_group_fails_over(site: ServingSite) -> None:
    here, other = site.places("files")
    site.until("an order is stored", lambda: site.asked("files", 4711))
    booted = site.lab.init_pids()[here]
    site.lab.disk(here, "c0t2d0s0", "fail")
    for order in (4712, 4713):
        site.asked("files", order)
    site.serves("files", other, 90)
    assert site.lab.init_pids().get(here) != booted
    assert "4711" in site.sh(other, f"cat {ORDERS}").split()
    assert f"data of group files is unhealthy on {here}: pool files is SUSPENDED on this host" in site.journal(
        "RESOURCE-ILL"
    )
