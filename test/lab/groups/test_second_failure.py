"""With default settings and no operator, a dead application starts again wherever its fault has passed."""

import os

import pytest

from lab.serving_site import ServingSite, write_lab_files
from lab.site import RESTARTS_WITHIN_S
from sundog.core.ledger import formats
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(500), pytest.mark.xdist_group("second-failure")]
NET = 154
SERVE = "[ -e /var/tmp/$1.broken ] && exit 1\nsleep 100000 &\necho $! > /var/tmp/$1.pid\n"
SH = "type: exec, start: /usr/bin/sh /opt/serve"
GROUPS = {"shop": {"shop": f"{SH} shop"}, "office": {"mail": f"{SH} mail", "report": f"{SH} report"}}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("second-failure")
    file = write_lab_files(folder, f"sf{os.getpid() % 100000}", NET, GROUPS, files={"/opt/serve": SERVE})
    config = file.with_name("cluster.yaml")
    config.write_text(config.read_text().replace("timeout: 3s", f"timeout: {RESTARTS_WITHIN_S}s"))
    with Lab.up(file) as lab:
        for node in ("n1", "n2"):
            lab.wait_booted(node, 60)
        built = ServingSite(lab, NET)
        built.start()
        built.until(
            "the format is the newest", lambda: f"format {formats.NEWEST}," in " ".join(built.journal("FORMAT")), 90
        )
        yield built


def find_pid(site, node, name):
    return site.sh(node, f"pid=$(cat /var/tmp/{name}.pid) && kill -0 $pid && echo $pid; true").strip()


def await_online(site, node, group, name):
    def is_online():
        status = site.entry(group)
        return (status.get("state"), status.get("owner")) == ("online", node) and find_pid(site, node, name)

    site.until(f"{name} runs on {node}", is_online, 60)


def break_on(site, node, name):
    site.sh(node, f"cd /var/tmp; touch {name}.broken; pid=$(cat {name}.pid); rm {name}.pid; kill -9 $pid")


def count_failed_restarts(site, node):
    return sum((one["code"], one["group"]) == ("RESTART-FAILED", "office") for one in site.read_journal(node))


def test_application_that_fails_on_its_second_node_returns_to_the_first(site):
    await_online(site, "n1", "shop", "shop")
    site.fit("shop", "n2")
    break_on(site, "n1", "shop")
    await_online(site, "n2", "shop", "shop")
    site.sh("n1", "rm /var/tmp/shop.broken")
    break_on(site, "n2", "shop")
    await_online(site, "n1", "shop", "shop")


def test_instance_in_maintenance_is_retried_beside_the_application_that_works(site):
    await_online(site, "n1", "office", "report")
    site.fit("office", "n2")
    site.sh("n2", "touch /var/tmp/report.broken")
    break_on(site, "n1", "report")
    mail = site.until("the group has made its only move", lambda: find_pid(site, "n2", "mail"), 180)
    site.until("the restart limit is passed", lambda: count_failed_restarts(site, "n2") >= 3, 180)
    site.sh("n2", "rm /var/tmp/report.broken")
    await_online(site, "n2", "office", "report")
    assert find_pid(site, "n2", "mail") == mail
