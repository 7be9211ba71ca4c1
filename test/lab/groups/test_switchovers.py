"""A switchover names its blocking processes and ends in bounded time. A start reports what obstructs it."""

import os
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from lab.serving_site import ORDERS, ServingSite, groups, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("watching-stops")]
NET = 90
#: A server that ignores SIGTERM.
IGNORES_SIGTERM = "#!/bin/sh\ntrap '' TERM\nwhile :; do sleep 1; done\n"
#: A process that runs beside a server, and delays the stop of their resource while a flag file exists.
GATE = "#!/bin/sh\ntrap 'while [ -e /var/tmp/hold ]; do sleep 0.1; done; exit' TERM\nsleep 100000 &\nwait\n"
STAY_OPEN = "exec sleep 1000"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServingSite]:
    """Health checks are off, so the coordinators alone detect everything in these tests."""
    files = groups(NET)["files"]
    wanted = {
        "files": {**files, "server": files["server"].replace(" &", " & /usr/bin/sh /opt/shop/gate &")},
        "deep": {"outer": "type: zpool, pool: outer", "inner": "type: zpool, pool: inner, needs: [outer]"},
        "deaf": {"server": "type: exec, start: /usr/bin/sh /opt/shop/deaf &, stop_timeout: 8s"},
        "lone": {"ip": f"type: floating-ip, address: 10.{NET}.0.105/32"},
    }
    file = write_lab_files(
        tmp_path_factory.mktemp("stops"),
        f"ws{os.getpid() % 100000}",
        NET,
        wanted,
        "off",
        disks={"c0t3d0s0": {"size": "64M"}, "c0t4d0s0": {"size": "64M"}},
        files={"/opt/shop/deaf": IGNORES_SIGTERM, "/opt/shop/gate": GATE},
    )
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.prepare({"files": "c0t2d0s0", "outer": "c0t3d0s0", "inner": "c0t4d0s0"})
        site.sh("n1", "zpool import inner; zfs set mountpoint=/outer/inner inner; zpool export inner; rm -rf /outer")
        site.begin(wanted)
        yield site


@pytest.fixture
def site(built: ServingSite) -> ServingSite:
    built.verify_clean()
    return built


def move(site: ServingSite, group: str, node: str, *more: str) -> "subprocess.CompletedProcess[str]":
    return site.lab.exec("n1", ["sundog", "group", "move", group, "--node", node, *more], check=False, timeout=90)


@contextmanager
def shell(site: ServingSite, node: str, line: str) -> Iterator[None]:
    """Run `line` in a user's shell, which is killed at the end of the block."""
    with site.lab.popen(node, ["/bin/sh", "-c", f"echo; {line}"], stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield
        finally:
            process.kill()


def test_switchover_names_blocking_processes_and_mounts_and_stops_nothing_unless_forced(
    site: ServingSite,
) -> None:
    here, other = site.places("files")
    site.sh(here, "mkdir -p /files/ann /export/ann && mount -F lofs /files/ann /export/ann")
    with shell(site, here, f"cd /files && {STAY_OPEN}"):
        site.until("the blocking process runs", lambda: site.sh(here, "pgrep -xf 'sleep 1000'", check=False))
        served_by = site.sh(here, "pgrep -f '[s]tore.py 7000'")
        done = move(site, "files", other)
        assert done.returncode != 0 and "(sleep) of root sits in /files" in done.stderr
        assert "/export/ann (lofs)" in done.stderr and "--force" in done.stderr
        assert site.asked("files") == here and site.sh(here, "pgrep -f '[s]tore.py 7000'") == served_by
        site.sh(here, "umount /export/ann")
        assert move(site, "files", other, "--anyway", "--no-wait").returncode == 0
        site.until("the forced stop has begun", lambda: not site.asked("files"))
    site.serves("files", other, 60)


def test_stop_is_aborted_if_a_blocking_process_appears_during_it(site: ServingSite) -> None:
    here, other = site.places("files")
    server = site.sh(here, "pgrep -of '[s]tore.py 7000'").strip()
    slips_in = f"while [ -d /proc/{server} ]; do sleep 0.05; done; cd /files && rm /var/tmp/hold && {STAY_OPEN}"
    site.sh(here, "touch /var/tmp/hold")
    with shell(site, here, slips_in):
        done = move(site, "files", other)
        assert done.returncode != 0 and "sits in /files" in done.stderr
        site.serves("files", here, 30)


def test_process_that_outlives_a_stop_is_reported_with_its_kill_time(site: ServingSite) -> None:
    here, other = site.places("deaf")
    assert move(site, "deaf", other, "--no-wait").returncode == 0

    def named() -> str:
        waits: str = site.entry("deaf", here).get("waits_for", "")
        return waits if "of server still running, to be killed at" in waits else ""

    assert "(sh)" in site.until("the process is reported", named)
    site.until("the group has moved", lambda: site.places("deaf")[0] == other, 60)
    assert "switchover from" in site.entry("deaf")["why"]


def test_32_bit_prefix_finds_its_interface_and_a_similarly_named_host_address_stays(site: ServingSite) -> None:
    here, _ = site.places("lone")
    assert f"10.{NET}.0.105/32" in site.sh(here, "ipadm show-addr -p -o addrobj,addr | grep net0/")
    site.sh(here, f"ipadm create-addr -t -T static -a 10.{NET}.0.77/24 net0/sdlan")
    site.sh("n1", "sundog group offline lone")
    assert f"10.{NET}.0.77" in site.sh(here, "ipadm show-addr") and f"10.{NET}.0.105" not in site.sh(
        here, "ipadm show-addr"
    )
    site.sh("n1", f"sundog group online lone --node {here}")
    assert "offline" not in site.entry("lone")["why"]
    site.sh(here, "ipadm delete-addr net0/sdlan")


def test_files_under_a_mount_point_are_reported_and_empty_directories_are_tolerated(site: ServingSite) -> None:
    """The file appears during the stop. Either the standby's preflight or the start finds it, and both must name it."""
    here, other = site.places("files")
    site.sh(here, "touch /var/tmp/hold")
    with ThreadPoolExecutor() as beside:
        moving = beside.submit(move, site, "files", other)
        site.until("the group stops", lambda: site.entry("files").get("state") == "stopping", 60)
        site.sh(other, f"mkdir -p /files/old/empty && echo mine > /files/{'long-' * 48}notes")
        site.sh(here, "rm /var/tmp/hold")
        done = moving.result()
    assert done.returncode != 0 and "notes" in done.stderr
    site.serves("files", here, 30)
    explanation = site.sh(here, "sundog explain files").split("\n\n")[0]
    assert "is not empty on this host: it contains " in explanation and " ... " in explanation
    assert "long-notes; inspect it and move it away: ls -la /files" in explanation
    site.sh(other, "rm /files/*notes; sundog group clear files")
    site.fit("files", other)
    assert move(site, "files", other).returncode == 0
    site.serves("files", other, 30)
    assert site.sh(other, f"ls -d /files/old {ORDERS} || :") == f"{ORDERS}\n"


def test_pools_with_nested_mount_points_move_together(site: ServingSite) -> None:
    here, other = site.places("deep")
    site.sh(here, "echo 1 > /outer/inner/one")
    for node in (other, here):
        assert move(site, "deep", node).returncode == 0
        assert site.sh(node, "cat /outer/inner/one; zfs list -H -o mounted outer inner") == "1\nyes\nyes\n"


def test_switchover_of_a_group_with_a_suspended_pool_completes(site: ServingSite) -> None:
    here, other = site.places("files")
    # Keep the nested pools out of the failover that follows the reset. One zfs-fuse process serves all pools of a lab
    # host, so a hung import of theirs would also stop the pool that this test is about.
    site.sh(other, "sundog group offline deep")
    try:
        site.lab.disk(here, "c0t2d0s0", "fail")
        for order in (1, 2):
            site.asked("files", order)
        move(site, "files", other, "--no-wait")
        site.serves("files", other, 90)
        assert site.journal("SELF-FENCING")
    finally:
        site.sh(other, "sundog group online deep --no-wait", check=False)


def test_move_is_refused_if_a_standby_that_never_had_the_pool_has_files_in_its_mount_point(site: ServingSite) -> None:
    here, other = site.places("files")
    served_by = site.sh(here, "pgrep -f '[s]tore.py 7000'")
    site.sh(other, "rm -f /var/sundog/pools/*.mounts; mkdir -p /files && echo mine > /files/notes")
    done = move(site, "files", other)
    assert done.returncode != 0 and "notes" in done.stderr
    assert site.sh(here, "pgrep -f '[s]tore.py 7000'") == served_by
    site.sh(other, "rm /files/notes")
    site.fit("files", other)
    assert move(site, "files", other).returncode == 0
    site.serves("files", other, 30)
