"""Upgrades Solaris hosts from the last release to this tree with pkg, one by one, while groups run."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from lab.client import start_polling, stop_polling
from lab.released_package import PREDECESSOR, REPOSITORY, installing_release, offer_package
from lab.site import COORDINATOR, FAILFAST, RESTARTS_WITHIN_S, Site, layout
from sundog.core.ledger import formats
from sundog.version import VERSION
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

NET = 99
NODES = ("n1", "n2", "n3")
INSTALL = f"pkg install -I -g {REPOSITORY} sundog"
SECOND_GROUP = "  other: {nodes: [n2], resources: {server: {type: exec, start: /usr/bin/sleep 100000 &}}}"


@contextmanager
def running_release(folder: Path, preparation_of_n3: str = ":", **overrides: Any) -> Iterator[Site]:
    """Yield three hosts that run the last release, with one group on n1 and one on n2."""
    server = "exec, start: /usr/bin/python3 -m http.server 8000 &"
    options = {"server": server, "timeout_s": RESTARTS_WITHIN_S, "platform": "solaris11.4", "more": SECOND_GROUP}
    place = layout(folder, "older", NET, NODES, **(options | overrides))
    with ExitStack() as stack:
        with installing_release(PREDECESSOR, folder):
            lab = stack.enter_context(Lab.up(place))
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.sh("n3", preparation_of_n3)
        site.start()
        offer_package(lab, folder)
        site.until("the group is online on n1", lambda: site.owner("n2") == "n1", 60)
        site.until("the other one is online on n2", lambda: Site(lab, NODES, "other").owner("n2") == "n2", 60)
        yield site


@pytest.fixture
def old(tmp_path: Path) -> Iterator[Site]:
    with running_release(tmp_path) as site:
        site.until("the format is agreed", partial(has_format, site, formats.OLDEST))
        yield site


def has_format(site: Site, ledger_format: int) -> bool:
    return all(site.control(node).quorum()["format"] == ledger_format for node in site.nodes)


def has_joined_with(site: Site, node: str, version: str = VERSION) -> bool:
    status = site.status(node)
    return bool(status.get("lease_s")) and status["nodes"][node]["version"] == version


def upgrade(site: Site, node: str) -> None:
    site.sh(node, INSTALL)
    site.until(f"{node} is back", partial(has_joined_with, site, node), 60)


def upgrade_with_failfast_first(site: Site, node: str) -> None:
    """Check that the old coordinator extends the deadline of a new failfast. sundog/upgrade takes the other order."""
    site.sh(node, f"svcadm disable -s sundog/upgrade && {INSTALL} && svcadm restart {FAILFAST}")
    seen = set()
    read_deadline = partial(site.sh, node, "od -An -N8 -tx1 /var/run/sundog/deadline")
    site.until("the deadline moves", lambda: seen.add(read_deadline()) or len(seen) > 2, 60)
    site.sh(node, f"svcadm restart {COORDINATOR}")
    site.until(f"{node} is back", partial(has_joined_with, site, node), 60)


def has_all_reports(site: Site) -> bool:
    return all(problem["code"] != "report-missing" for problem in site.status("n3")["problems"])


@pytest.mark.smoke
@pytest.mark.slow
def test_rolling_upgrade_loses_no_client_request(old: Site) -> None:
    def read_server() -> str:
        return old.sh("n1", "svcs -Hp sundog/resource/exec:tcp,server").split("\n")[1].split()[1]

    server = read_server()
    booted = old.lab.init_pids()
    client = start_polling(old.lab, "n2", f"10.{NET}.0.100", 8000)
    upgrade(old, "n3")
    upgrade(old, "n1")
    upgrade_with_failfast_first(old, "n2")
    old.until("all nodes use the new format", partial(has_format, old, formats.NEWEST))
    old.until("all nodes report", partial(has_all_reports, old))
    assert stop_polling(client) == ""
    assert (old.lab.init_pids(), old.owner("n3"), read_server()) == (booted, "n1", server)
    old.sh("n1", "sundog group move tcp --node n3")
    old.until("the group is online on n3", lambda: old.owner("n1") == "n3")


def test_owner_leaves_in_order_if_another_node_holds_the_format_back(tmp_path: Path) -> None:
    def advertise(name: str) -> str:
        return f"sed -i 's/^NEWEST = .*/NEWEST = {name}/' /usr/lib/sundog/lib/sundog/core/ledger/formats.py"

    with running_release(tmp_path, advertise("SEVENTH")) as site:
        site.until("the format is agreed", partial(has_format, site, formats.OLDEST - 1))
        booted = site.lab.init_pids()
        pid = site.pid("n1")
        site.sh("n1", INSTALL)
        site.until("the group has moved", lambda: site.owner("n2") in ("n2", "n3"), 60)
        site.until("a new coordinator runs", lambda: site.pid("n1") not in ("", pid) and site.status("n1"), 60)
        site.sh("n3", f"{advertise('EIGHTH')} && svcadm restart {COORDINATOR}")
        site.until("n1 has joined", partial(has_joined_with, site, "n1"), 60)
        assert site.lab.init_pids() == booted


def test_requests_and_reports_pass_between_the_versions(old: Site) -> None:
    booted = old.lab.init_pids()
    upgrade(old, "n3")
    for owner, asking in ("n3", "n2"), ("n1", "n3"):
        old.sh("n3", f"sundog group move tcp --node {owner} --accept-outage")
        for verb in "restart", "stop", "start":
            old.sh(asking, f"sundog resource {verb} tcp.server")
    old.sh("n3", "sundog node drain n3 --reason test --accept-outage && sundog node resume n3")
    old.sh("n1", "sundog resource stop tcp.ip --yes")
    old.sh("n3", f"ipadm create-addr -t -T static -a 10.{NET}.0.100/24 net0/stray")
    assert "outside the cluster on n3" in old.sh("n2", "sundog resource start tcp.ip 2>&1", check=False)
    assert [old.status(node)["counters"]["dropped"] for node in NODES] == [{}] * len(NODES)
    assert old.lab.init_pids() == booted
