"""The monitor daemon on a lab host: its start with the coordinator, its health checks, and disabling it."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lab.manual import commands
from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from sunlab.lab import Lab

pytestmark = pytest.mark.lab
MONITOR = "svc:/system/sundog/monitor:default"
PROBE = """test -e /var/tmp/hangs && sleep 100
test -e /var/tmp/ill && { echo refused; exit 1; }
echo serves
"""
ALERTS = 'alerts: {file: {type: command, run: "/usr/bin/cat >> /var/tmp/told"}}'
SERVER = "exec, start: /usr/bin/sleep 100000 &, probe: /usr/bin/sh /opt/probe, watch: {every: 1s, within: 1s}"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder: Path = tmp_path_factory.mktemp("monitor")
    with Lab.up(
        layout(
            folder,
            "mon",
            83,
            ("n1",),
            server=SERVER,
            files={"/opt/probe": PROBE},
            more=ALERTS,
            timeout_s=RESTARTS_WITHIN_S,
        )
    ) as lab:
        lab.wait_booted("n1", 60)
        site = Site(lab, ("n1",))
        site.start()
        site.until("the group is online", lambda: site.owner("n1") == "n1")
        yield site


@pytest.fixture
def site(built: Site) -> Site:
    """Wait for good checks first: a server that has had no good result would get a minute to start."""
    built.until("all checks are good", lambda: check_states(built) == {"server": "good", "ip": "good"}, 60)
    return built


def check_states(site: Site) -> dict[str, Any]:
    found = site.status("n1").get("groups", {}).get("tcp", {}).get("watch", {})
    return {name: row["state"] for name, row in found.items()}


def test_monitor_starts_with_the_coordinator_and_finds_all_resources_healthy(site: Site) -> None:
    site.until("all checks are good", lambda: check_states(site) == {"server": "good", "ip": "good"}, 30)
    assert site.sh("n1", f"svcprop -c -p sundog/begun {MONITOR}") == "true\n"


def test_hanging_probe_is_unknown_and_failing_probe_restarts_the_resource(site: Site) -> None:
    site.sh("n1", "touch /var/tmp/hangs")
    site.until("the check is unknown", lambda: check_states(site).get("server") == "unknown")
    site.sh("n1", "touch /var/tmp/ill; rm /var/tmp/hangs")
    expected = "server of group tcp is restarted on n1: refused"
    site.until(
        "the unhealthy server is restarted", lambda: expected in site.lab.path("n1", "/var/sundog/journal").read_text()
    )
    site.sh("n1", "rm /var/tmp/ill")
    assert expected in site.sh("n1", "sundog log --local -n 50")
    site.until("the server is healthy", lambda: check_states(site).get("server") == "good")
    site.until("the alert is sent", lambda: "tcp recovered on n1" in site.sh("n1", "cat /var/tmp/told", False), 60)
    assert '"cause": "refused"' in site.sh("n1", "sundog incident show --json")


def test_documented_log_and_alert_commands_work(site: Site) -> None:
    assert site.sh("n1", " && ".join(commands("Read the cluster log"))).count("backup begins") == 2
    assert "file: sent" in site.sh("n1", " && ".join(commands("Test the alerts")))
    assert site.control("n1").ask(op="alert-test")["alerts"][0]["ok"]
    assert site.sh("n1", "cat /var/tmp/told").count("site: this is a test of alert file") == 2


def test_status_warns_while_the_monitor_is_disabled(site: Site) -> None:
    site.sh("n1", f"svcadm disable {MONITOR}")
    site.until("no health check runs", lambda: check_states(site) == {"server": "waiting", "ip": "waiting"})
    assert "svcadm enable system/sundog/monitor" in site.sh("n1", "sundog status --json")
    site.sh("n1", f"svcadm restart {COORDINATOR}; svcadm enable {MONITOR}")
    site.until("all checks are good", lambda: check_states(site) == {"server": "good", "ip": "good"}, 30)


@pytest.mark.spoils_lab
def test_deleted_address_is_restored_at_once(site: Site) -> None:
    """The routing socket reports the loss long before the next check.

    The test spoils the lab, because its incident would absorb those of later tests.
    """
    name = site.sh("n1", "ipadm show-addr -p -o addrobj,addr | grep 10.83.0.100").partition(":")[0]
    site.sh("n1", f"ipadm delete-addr {name}")
    journal = site.lab.path("n1", "/var/sundog/journal")
    site.until(
        "the loss of the address is detected", lambda: "10.83.0.100/24 is not on this host" in journal.read_text(), 8
    )
    site.until("the address is restored", lambda: name in site.sh("n1", "ipadm show-addr -p -o addrobj"))
