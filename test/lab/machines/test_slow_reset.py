"""However slowly the owner's host goes down, it has stopped writing before the next owner starts."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.site import Site, layout
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(170), pytest.mark.xdist_group("host-end")]

NODES = ("n1", "n2", "n3")
SERVE = """import time
while True:
    with open("/var/tmp/alive", "a") as file:
        file.write(f"{time.time()}\\n")
    time.sleep(0.02)
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder: Path = tmp_path_factory.mktemp("end")
    file = layout(
        folder, "end", 89, NODES, server="exec, start: /usr/bin/python3 -IS /opt/serve &", files={"/opt/serve": SERVE}
    )
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = Site(lab, NODES)
        site.start()
        yield site


def assert_writes_stop_before_failover(site: Site, command: str) -> None:
    """Bring the owner's host down with `command`, and check that its last write precedes the new owner's first."""
    old = site.until("the group is online", lambda: site.owner("n2") or site.owner("n1"), 90)
    ask = next(node for node in NODES if node != old)
    site.until(
        "all nodes are up",
        lambda: [one["state"] for one in site.status(ask).get("nodes", {}).values()] == ["up"] * len(NODES),
        60,
    )
    site.until("it writes", lambda: site.sh(old, "head -1 /var/tmp/alive", check=False))
    for node in set(NODES) - {old}:
        site.sh(node, "rm -f /var/tmp/alive")
    before = site.lab.init_pids()[old]
    site.sh(old, "touch /run/sunlab-attaching")
    site.sh(old, command.replace("COORDINATOR", site.pid(old)), check=False)
    new = site.until("another node has the group", lambda: site.owner(ask) not in (None, old) and site.owner(ask), 60)
    site.until("the old owner has rebooted", lambda: site.lab.init_pids().get(old, before) != before, 30)
    site.lab.wait_booted(old)
    site.until("the new owner has written", lambda: site.sh(new, "head -1 /var/tmp/alive", check=False))
    last = float(site.sh(old, "tail -1 /var/tmp/alive"))
    first = float(site.sh(new, "head -1 /var/tmp/alive"))
    assert last < first, f"{old} wrote for {last - first:.1f} s beside {new}"


def test_reset_after_lease_expiry_does_not_wait_for_a_device_attach(site: Site) -> None:
    assert_writes_stop_before_failover(site, "kill -STOP COORDINATOR")


def test_failfast_enforces_its_deadline_during_halt(site: Site) -> None:
    assert_writes_stop_before_failover(site, "halt")
