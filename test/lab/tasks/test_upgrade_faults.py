"""An upgrade resets no host if the new release cannot load the configuration, or if pkg outlasts the stop timeouts."""

import time
from functools import partial
from pathlib import Path

import pytest

from lab.released_package import offer_package
from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from lab.tasks.test_upgrade import INSTALL, NET, NODES, SECOND_GROUP, has_format, has_joined_with, running_release
from sundog.cli.parts.package_restart import LEASE_S
from sundog.core.ledger import formats
from sundog.version import VERSION
from sunlab.commands.pkg import PHASE_HOOK
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

PAGER = "/usr/lib/sundog/lib/sundog/alert/pager.py"
PAGER_WITH_OLD_NAME = """\
from typing import NamedTuple
TITLE = "pager"
EXAMPLE = "{type: pager}"
class Params(NamedTuple): ...
def send(params, message): ...
def hint(params): return ""
"""
SHOP = f"""\
  shop:
    nodes: [n1, n2]
    resources:
      server: {{type: exec, start: /usr/bin/sleep 200000 &, stop: /usr/bin/true, stop_timeout: 5s}}
      ip: {{type: floating-ip, address: 10.{NET}.0.101/24, needs: [server]}}"""
#: Longer than the stop methods of that group may take, and than the coordinator waits for them.
SLOW_PKG_S = 100


def test_node_that_cannot_load_the_configuration_detaches_and_its_group_keeps_running(tmp_path: Path) -> None:
    more = SECOND_GROUP + "\nalerts: {pager: {type: pager}}"
    with running_release(tmp_path, more=more, files={PAGER: PAGER_WITH_OLD_NAME}) as site:
        site.until("the format is agreed", partial(has_format, site, formats.OLDEST))
        read_server = partial(site.sh, "n1", "pgrep -f 'http[.]server'", check=False)
        before = site.lab.init_pids(), read_server()
        site.sh("n1", INSTALL)
        site.until("the coordinator has failed", lambda: site.state("n1", COORDINATOR) == "maintenance", 90)
        assert "describe_receiver_setup" in site.sh("n1", f"cat $(svcs -L {COORDINATOR})")
        time.sleep(2 * LEASE_S)  # an armed failfast would reset the host in this time
        assert (site.lab.init_pids(), read_server()) == before
        assert "node-detached" in [problem["code"] for problem in site.status("n2")["problems"]]

        site.sh("n1", f"sed -i s/hint/describe_receiver_setup/ {PAGER} && svcadm clear {COORDINATOR}")
        site.until("n1 has joined", partial(has_joined_with, site, "n1"), 60)
        site.sh("n1", "sundog group resume tcp --reason upgrade-of-n1")
        site.until("no suspension is left", lambda: site.status("n2")["maintenance"] == [], 90)
        assert (site.lab.init_pids(), read_server(), site.owner("n2")) == (*before, "n1")


def test_application_that_dies_under_a_slow_pkg_is_restarted_in_place(tmp_path: Path) -> None:
    later = f"{VERSION}-0.1"
    with Lab.up(layout(tmp_path, "slow", NET, NODES, timeout_s=RESTARTS_WITHIN_S, more=SHOP)) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES, "shop")
        site.start()
        offer_package(lab, tmp_path, later)
        owner = site.until("the group is online", partial(site.owner, "n3"), 60)
        booted = lab.init_pids()
        hook = f"#!/bin/sh\n[ $1 = removal ] || exit 0\npkill -9 -f 'slee[p] 200000'\nsleep {SLOW_PKG_S}\n"
        lab.exec(owner, ["/bin/sh", "-c", f"cat > {PHASE_HOOK} && chmod 755 {PHASE_HOOK}"], input=hook)
        lab.exec(owner, ["/bin/sh", "-c", INSTALL], timeout=300)
        site.until(f"{owner} has joined", partial(has_joined_with, site, owner, later), 60)
        site.until("the server runs", partial(site.sh, owner, "pgrep -f 'slee[p] 200000'", check=False), 90)
        site.until("the group serves", lambda: site.status("n3")["groups"]["shop"]["service"]["state"] == "serving")
        assert "timed out" in site.sh(owner, "cat $(svcs -L exec:shop,server)")
        assert (lab.init_pids(), site.owner("n3")) == (booted, owner)
