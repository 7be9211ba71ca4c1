"""Storage whose holders return, or belong to another group, is unmounted by force. No host is reset."""

import os
from contextlib import contextmanager

import pytest

from lab.serving_site import ServingSite, groups, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("forced-unmount")]
NET = 140
ROOT = "/shop/web1/root"
RUNS = "/var/run/watchdog"
READER = "#!/bin/sh\n[ ! -d /files/logs ] || exec 7>> /files/logs/other\nexec /usr/bin/sleep 7003\n"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    wanted = {
        "shop": groups(NET)["shop"],
        "files": {**groups(NET)["files"], "logs": "type: dataset, dataset: files/logs, needs: [data]"},
        "other": {"server": "type: exec, start: /bin/sh /opt/shop/reader &"},
    }
    folder = tmp_path_factory.mktemp("force")
    files = {"/opt/shop/reader": READER}
    with Lab.up(write_lab_files(folder, f"fu{os.getpid() % 100000}", NET, wanted, files=files, timeout_s=20)) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 120)
        site = ServingSite(lab, NET)
        site.prepare({"shop": "c0t1d0s0", "files": "c0t2d0s0"}, "web1")
        site.sh("n1", "zpool import -o cachefile=none files && zfs create -o canmount=noauto files/logs")
        site.sh("n1", "zpool export files")
        for node in ("n1", "n2"):  # a shutdown that leaves the zone down waits for this long
            site.sh(node, "svccfg -s system/zones setprop stop/timeout_seconds = 10; svcadm refresh system/zones")
        site.start()
        for group in ("shop", "files"):
            site.serves(group, "n1", 120)
        yield site


def move(site, group, node, *options):
    return site.lab.exec(node, ["sundog", "group", "move", group, "--node", node, *options], check=False, timeout=200)


@contextmanager
def respawning(site, node, directory):
    """Run a watchdog outside the storage, which starts a new worker in `directory` before the old has ended."""
    worker = f"(cd {directory} && trap '' TERM && exec sleep 4) 2>/dev/null"
    line = f"touch {RUNS}; while [ -e {RUNS} ]; do {worker} & sleep 1; done"
    with site.lab.popen(node, ["/bin/sh", "-c", line]) as watchdog:
        try:
            site.until("the watchdog runs", lambda: site.sh(node, f"ls {RUNS}", check=False))
            yield
        finally:
            watchdog.kill()
            site.sh(node, f"rm -f {RUNS}", check=False)


def test_server_of_another_group_refuses_a_move_and_survives_a_forced_one(site):
    here, other = site.places("files")
    site.fit("files", other)
    site.sh(here, f"sundog group offline other && sundog group online other --node {here}")
    reader = site.until("it runs", lambda: site.sh(here, "pgrep -f '[s]leep 7003'", check=False).strip())
    server = site.sh(here, "pgrep -f '[s]tore.py 7000'")
    for options in (["--dry-run"], []):
        done = move(site, "files", other, *options)
        said = " ".join((done.stdout + done.stderr).split())
        assert done.returncode != 0 and f"group other: process {reader} " in said, said
    assert site.sh(here, "pgrep -f '[s]tore.py 7000'") == server
    assert "blocked" not in site.sh(other, f"sundog node drain {here} --dry-run")
    move(site, "files", other, "--force")
    site.serves("files", other, 60)
    assert any(f"group other: process {reader} " in text for text in site.journal("STOP-FORCED"))
    assert site.sh(here, "pgrep -f '[s]leep 7003'").strip() == reader


@contextmanager
def sitting_in(site, node, directory):
    """Run a process of the global zone in `directory`, and yield its pid."""
    with site.lab.popen(node, ["/bin/sh", "-c", f"cd {directory} && exec sleep 7004"]) as shell:
        try:
            yield site.until("it runs", lambda: site.sh(node, "pgrep -f '^[s]leep 7004'", check=False).strip())
        finally:
            shell.kill()


def test_shell_in_a_mount_of_the_zone_refuses_a_move_and_is_ended_by_a_forced_one(site):
    here, other = site.places("shop")
    site.fit("shop", other)
    boots = site.lab.init_pids()
    running = site.sh(here, "zoneadm -z web1 list -p")
    for mount in ("usr", "tmp", "dev"):
        with sitting_in(site, here, f"{ROOT}/{mount}") as pid:
            done = move(site, "shop", other)
            said = " ".join((done.stdout + done.stderr).split())
            assert done.returncode != 0 and f"process {pid} (sleep) of root sits in {ROOT}/{mount}" in said, said
            assert site.sh(here, "zoneadm -z web1 list -p") == running
    with sitting_in(site, here, f"{ROOT}/usr") as pid:
        move(site, "shop", other, "--force")
        site.serves("shop", other, 60)
    assert not site.journal("STOP-FAILED") and site.lab.init_pids() == boots
    assert any(f"process {pid} (sleep)" in text for text in site.journal("STOP-FORCED"))


def test_shell_in_a_further_file_system_of_a_loopback_mount_refuses_a_move_and_resets_no_host(site):
    here, other = site.places("shop")
    site.fit("shop", other)
    boots = site.lab.init_pids()
    site.sh(here, f"mount -F tmpfs swap /usr/src && mkdir -p {ROOT}/usr/src")
    with sitting_in(site, here, f"{ROOT}/usr/src") as pid:
        done = move(site, "shop", other)
        said = " ".join((done.stdout + done.stderr).split())
        assert done.returncode != 0 and f"process {pid} (sleep) uses {ROOT}/usr/src" in said, said
        move(site, "shop", other, "--force")
        site.serves("shop", other, 60)
    site.sh(here, "umount /usr/src")
    assert not site.journal("STOP-FAILED") and site.lab.init_pids() == boots


@pytest.mark.parametrize(("group", "directory"), [("files", "/files"), ("shop", ROOT), ("shop", f"{ROOT}/usr")])
def test_worker_that_returns_resets_no_host(site, group, directory):
    here, other = site.places(group)
    site.fit(group, other)
    boots = site.lab.init_pids()
    with respawning(site, here, directory):
        move(site, group, other, "--force")
        assert not site.journal("STOP-FAILED") and site.lab.init_pids() == boots
        site.serves(group, other, 60)
    assert any("by force" in text and f"in {directory}," in text for text in site.journal("STOP-FORCED"))
    site.fit(group, here)
    assert move(site, group, here).returncode == 0
