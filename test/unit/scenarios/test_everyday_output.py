"""The commands of an ordinary day show what an operator needs, and say it once."""

import json
import mmap
import re

import pytest

from sundog.system.run import CommandResult
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

GIB = 1 << 30
KSTATS = {
    "unix:0:system_pages:physmem": 64 * GIB // mmap.PAGESIZE,
    "unix:0:system_pages:freemem": 2 * GIB // mmap.PAGESIZE,
    "zfs:0:arcstats:size": 40 * GIB,
    "zfs:0:arcstats:c_min": 2 * GIB,
}


def answer_kstat(statistics):
    def run(argv, timeout_s):
        lines = "".join(f"{name}\t{value}\n" for name, value in statistics.items() if name in argv)
        return CommandResult(tuple(argv), 0, lines, "", False, 0.01)

    return run


@scenario
def test_a_node_shows_its_usage_and_the_cache_of_zfs_counts_as_available(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.operations.host_diagnostics.run", answer_kstat(KSTATS))
    site = VirtualSite(tmp_path, ("n1", "n2", "n3"), timeout_s=5).boot()
    site.cluster["n3"].power_off()
    site.until("n3 is evicted", lambda: site.status("n1")["nodes"]["n3"]["state"] == "out")

    nodes = json.loads(site.run("n1", "sundog node list --usage --json").out)
    assert nodes["n3"]["usage"] is None
    for usage in (nodes["n1"]["usage"], nodes["n2"]["usage"]):
        assert (usage["memory_bytes"], usage["memory_available_bytes"]) == (64 * GIB, 40 * GIB)
        assert (
            usage["cpus"] >= 1 and len(usage["load"]) == 3 and 0 < usage["disk_available_bytes"] < usage["disk_bytes"]
        )
    table = site.run("n1", "sundog node list --usage").out
    assert re.search(r"n2\*? +up .* 40 GiB of 64 GiB", table) and re.search(r"n3 +down +-", table)

    monkeypatch.setattr("sundog.daemon.operations.host_diagnostics.run", answer_kstat({}))
    usage = json.loads(site.run("n1", "sundog node list --usage --json").out)["n2"]["usage"]
    assert usage["memory_available_bytes"] is None and usage["disk_bytes"]

    assert not re.search(r"\bout\b", site.run("n1", "sundog status").out + site.run("n1", "sundog node list").out)


@scenario
def test_a_drain_has_the_missing_standbys_as_its_consequences(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2"), timeout_s=5).boot()
    assert site.run("n1", "sundog node drain n2 --reason patching").status == 0
    site.until("the standby is missed", lambda: len(site.status("n1")["problems"]) > 1)
    problems = {one["code"]: one for one in site.status("n1")["problems"]}
    assert problems["no-standby"]["caused_by"] == problems["maintenance"]["id"]
