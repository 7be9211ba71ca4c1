"""A pool is never exported while a resource runs or starts on it, whatever caused the stop."""

import os
from collections.abc import Iterator

import pytest

from lab.serving_site import ServingSite, write_lab_files
from lab.site import RESTARTS_WITHIN_S
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240), pytest.mark.xdist_group("stop-order")]
NET = 137
POOL, DB, APP = (
    f"svc:/system/sundog/resource/{name}" for name in ("zpool:files,data", "exec:files,db", "exec:files,app")
)
NOTES = "/var/tmp/notes"
SLOW = "/var/tmp/slow"
BROKEN = "/var/tmp/broken"
#: A database whose recovery on its pool lasts while the file SLOW exists. It logs whether its data is mounted.
DATABASE = f"""#!/bin/sh
if [ -f /files/db/data ]; then found=mounted; else found=gone; fi
echo $1 $found >> {NOTES}
[ $1 = stop ] && {{ kill $(cat /var/tmp/db.pid); exit 0; }}
cd /files/db
while [ -f {SLOW} ]; do sleep 0.1; done
sleep 100000 &
echo $! > /var/tmp/db.pid
"""
APPLICATION = f"#!/bin/sh\n[ -f {BROKEN} ] && exit 1\nsleep 100000 &\n"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServingSite]:
    wanted = {
        "files": {
            "data": "type: zpool, pool: files",
            "db": "type: exec, start: /usr/bin/sh /opt/db start, stop: /usr/bin/sh /opt/db stop, timeout: 3m, "
            "recovery: {restarts: 20}, "
            "needs: [data]",
            "app": "type: exec, start: /usr/bin/sh /opt/app, needs: [data]",
        }
    }
    file = write_lab_files(
        tmp_path_factory.mktemp("order"),
        f"so{os.getpid() % 100000}",
        NET,
        wanted,
        "off",
        files={"/opt/db": DATABASE, "/opt/app": APPLICATION},
        timeout_s=RESTARTS_WITHIN_S,
    )
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.sh(
            "n1",
            "zpool create -f -o cachefile=none files c0t2d0s0 && mkdir /files/db && touch /files/db/data "
            "&& zpool export files",
        )
        site.begin(wanted)
        yield site


@pytest.fixture
def site(built: ServingSite) -> ServingSite:
    """Bring the group online, and empty the database's log."""
    built.whole()
    for node in built.nodes:
        built.sh(node, f"rm -f {SLOW} {BROKEN}")
    built.sh("n1", "sundog group online files", check=False)
    here, other = built.places("files")
    built.until(
        "all resources are online", lambda: [built.state(here, one) for one in (POOL, DB, APP)] == ["online"] * 3
    )
    built.fit("files", other)
    for node in built.nodes:
        built.sh(node, f"rm -f {NOTES}")
    return built


def is_pool_untouched(site: ServingSite, node: str) -> bool:
    """Return whether the pool's instance is still enabled, and its stop method has not begun."""
    return (
        site.sh(node, f"svcprop -c -p general_ovr/enabled {POOL}").strip() == "true"
        and site.state(node, POOL) == "online"
    )


def crash_into_a_slow_start(site: ServingSite, node: str) -> None:
    site.sh(node, f"touch {SLOW}; kill -9 $(cat /var/tmp/db.pid)")
    site.until("SMF starts the database again", lambda: "start mounted" in site.lines(node, NOTES))


def test_a_failed_start_does_not_export_the_pool_under_a_database_and_resets_no_host(site: ServingSite) -> None:
    here, other = site.places("files")
    boots = site.lab.init_pids()
    site.sh(other, f"touch {SLOW} {BROKEN}")
    site.sh("n1", f"sundog group move files --node {other} --no-wait")
    site.until(
        "the application has failed beside the starting database",
        lambda: site.lines(other, NOTES) and site.state(other, APP) == "maintenance",
        60,
    )
    assert site.state(other, DB) == "offline*" and is_pool_untouched(site, other)
    site.sh(other, f"rm {SLOW}")
    site.until("the group is back", lambda: site.state(here, APP) == "online", 120)
    assert site.lines(other, NOTES) == ["start mounted", "stop mounted"]
    assert site.lab.init_pids() == boots and not site.journal("STOP-FAILED")


def test_move_kills_a_start_that_hangs_and_stops_the_database_before_its_pool(site: ServingSite) -> None:
    here, other = site.places("files")
    boots = site.lab.init_pids()
    crash_into_a_slow_start(site, here)
    site.sh("n1", f"sundog group move files --node {other} --force --no-wait")
    site.until("the group has moved", lambda: site.state(other, DB) == "online", 90)
    notes = site.lines(here, NOTES)
    assert notes[-1] == "stop mounted" and notes.count("start mounted") == 1
    assert site.lab.init_pids() == boots and not site.journal("STOP-FAILED")


def test_stop_waits_for_a_restarting_database_even_across_a_coordinator_restart(site: ServingSite) -> None:
    here, _ = site.places("files")
    boots = site.lab.init_pids()
    crash_into_a_slow_start(site, here)
    site.sh("n1", "sundog group offline files --anyway --no-wait")
    site.until("the stop waits", lambda: "db" in site.entry("files", here).get("waits_for", ""))
    assert is_pool_untouched(site, here) and site.state(here, APP) == "online"
    coordinator = site.pid(here)
    site.sh(here, f"kill -9 {coordinator}")
    site.until(
        "the next coordinator has resumed the stop",
        lambda: site.pid(here) not in ("", coordinator) and "db" in site.entry("files", here).get("waits_for", ""),
    )
    assert is_pool_untouched(site, here)
    site.sh(here, f"rm {SLOW}")
    site.until("the group has stopped", lambda: site.entry("files").get("state") == "offline")
    assert site.lines(here, NOTES)[-1] == "stop mounted" and "files" not in site.sh(here, "zpool list -H -o name")
    assert site.lab.init_pids() == boots


def test_svcadm_restart_of_the_pool_waits_for_a_start_method_on_it_and_restarts_all_in_order(site: ServingSite) -> None:
    here, _ = site.places("files")
    crash_into_a_slow_start(site, here)
    site.sh(here, f"svcadm restart {POOL}")
    site.until("the restart waits", lambda: site.entry("files", here).get("doing") == "restarting")
    assert site.state(here, APP) == "online"
    site.sh(here, f"test -f /files/db/data && rm {SLOW}")
    site.until("the database has started again", lambda: len(site.lines(here, NOTES)) > 3)
    site.until("the group is online again", lambda: site.state(here, "svc:/system/sundog/group:files") == "online")
    assert site.lines(here, NOTES)[-3:] == ["start mounted", "stop mounted", "start mounted"]
    assert site.places("files")[0] == here and not site.entry("files")["failures"]


def test_adding_a_resource_restarts_only_the_group_instance(site: ServingSite) -> None:
    here, _ = site.places("files")
    group = "svc:/system/sundog/group:files"
    gate = "/var/tmp/gate"
    for node in site.nodes:
        site.sh(node, f"echo 'until [ -f {gate} ]; do sleep 0.1; done; sleep 100000 &' > /opt/late")
    site.sh(
        "n1",
        "(cat /etc/sundog/cluster.yaml; echo '      late: {type: exec, start: /usr/bin/sh /opt/late}') "
        "> /var/tmp/more.yaml",
    )
    with site.lab.popen("n1", ["sundog", "apply", "--yes", "/var/tmp/more.yaml"]) as apply:
        try:
            site.until(
                "the group's instance waits for the new resource", lambda: site.state(here, group) == "offline", 60
            )
        finally:
            for node in site.nodes:
                site.sh(node, f"touch {gate}")
        assert apply.wait(120) == 0
    site.until("the group's instance is online again", lambda: site.state(here, group) == "online")
    assert site.lines(here, NOTES) == [] and site.places("files")[0] == here and site.journal("RESOURCE-ADDED")
