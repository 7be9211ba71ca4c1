"""A group that can neither start nor stop on any node costs one host, and a healthy group keeps serving."""

import os
import time
from pathlib import Path

import pytest

from lab.serving_site import FILES, NODES, ServingSite, groups, write_lab_files
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NET = 247
BROKEN = "/var/tmp/broken"
#: Longer than the first two pauses between ordinary retries.
WATCHED_S = 20


def test_failing_start_and_stop_cost_one_host(tmp_path: Path) -> None:
    unless_broken = f"/usr/bin/test ! -e {BROKEN}"
    wanted = {
        "db": groups(NET)["db"],
        "bad": {
            "route": f"type: exec, oneshot: true, start: /usr/bin/true, stop: {unless_broken}, on_unproven_stop: reset",
            "server": "type: exec, start: /usr/bin/sh /opt/shop/bad, needs: [route], recovery: {restarts: 0}",
        },
    }
    script = f"{unless_broken} || exit 1\n{FILES} 7002 /var/tmp/bad &\n"
    file = write_lab_files(
        tmp_path,
        f"hc{os.getpid() % 100000}",
        NET,
        wanted,
        files={"/opt/shop/bad": script},
        order={"db": "[n2, n1]"},
        timeout_s=6,
    )
    with Lab.up(file) as lab:
        for node in NODES:
            lab.wait_booted(node, 60)
        site = ServingSite(lab, NET)
        site.begin(wanted)
        for group, node in ("db", "n2"), ("bad", "n1"):
            if site.places(group)[0] != node:
                site.sh("n2", f"sundog group move {group} --node {node}")
        server = site.sh("n2", "pgrep -f '[s]tore.py 7001'")
        for node in NODES:
            site.sh(node, f"touch {BROKEN}")
        site.sh("n1", "kill $(pgrep -f '[s]tore.py 7002')")

        def is_blocked_on_n2() -> bool:
            entry = site.entry("bad")
            return (entry.get("state"), entry.get("owner")) == ("stop-failed", "n2")

        def count_failed_stops() -> int:
            return sum(entry["node"] == "n2" for entry in site.entries("STOP-FAILED"))

        site.until("bad is blocked on n2", is_blocked_on_n2, 150)
        time.sleep(WATCHED_S)
        assert [entry["node"] for entry in site.entries("SELF-FENCING")] == ["n1"]
        assert site.asked("db", within_s=5) == "n2"
        assert site.sh("n2", "pgrep -f '[s]tore.py 7001'") == server
        for command in "status", "explain bad":
            shown = " ".join(site.sh("n2", f"sundog {command}", check=False).split())
            assert "has cost a host" in shown and "sundog group clear bad" in shown, shown

        site.sh("n2", "sundog group clear bad")  # too early
        site.until("the stop has failed again", lambda: count_failed_stops() == 2 and is_blocked_on_n2())
        lab.wait_booted("n1", 60)
        for node in NODES:
            site.sh(node, f"rm {BROKEN}")
        site.sh("n2", "sundog group clear bad")
        site.until("bad is online", lambda: site.entry("bad").get("state") == "online", 60)
        assert len(site.entries("SELF-FENCING")) == 1
