"""Which pools with permanent data errors are reported, and for how long."""

import asyncio
from types import SimpleNamespace

from sundog.daemon.health_reports.pool_data_errors import CHECK_INTERVAL_S, DataErrorMonitor, examine_pools
from unit.scripted import host
from virtual.process import run_in_virtual_time

DAMAGED = "  pool: {}\n state: ONLINE\nconfig:\n\nerrors: 2 data errors, use '-v' for a list\n\n"
DEGRADED = "  pool: tank\n state: DEGRADED\nconfig:\n\nerrors: No known data errors\n"
HALF_MIRROR = """  pool: local
 state: DEGRADED
config:

\tNAME        STATE     READ WRITE CKSUM
\tlocal       DEGRADED     0     0     0
\t  mirror-0  DEGRADED     0     0     0
\t    c0t1d0  ONLINE       0     0     0
\t    c0t2d0  REMOVED      0     0     0

errors: No known data errors
"""
GROUPS = {
    "db": SimpleNamespace(name="db", nodes=("n1",), pools=("tank",), replica=None),
    "web": SimpleNamespace(name="web", nodes=("n1",), pools=(), replica=SimpleNamespace(dataset="local/web")),
}


def test_errors_of_shared_pools_and_standby_copies_last_until_a_reading_shows_none():
    active = ["db"]
    monitor = DataErrorMonitor("n1", lambda: SimpleNamespace(groups=GROUPS), lambda: active)

    async def reported_after(*reply):
        watch = asyncio.ensure_future(monitor.watch(host(zpool=reply, zfs=(1, "", "I/O error"))[0].run))
        await asyncio.sleep(CHECK_INTERVAL_S + 1)
        watch.cancel()
        return {problem.name: problem.group for problem in monitor.problems()}

    async def scene():
        damaged = "".join(map(DAMAGED.format, ("rpool", "tank", "local")))
        assert await reported_after(0, damaged, "") == {"tank": "db", "local": "web"}
        assert await reported_after(1, "", "out of memory") == {"tank": "db", "local": "web"}
        assert await reported_after(0, DEGRADED, "") == {}
        active.clear()
        assert await reported_after(0, damaged, "") == {"local": "web"}
        assert await reported_after(0, HALF_MIRROR, "") == {"local": "web"}
        assert [problem.code for problem in monitor.problems()] == ["standby-pool-degraded"]

    run_in_virtual_time(scene())


def test_a_pool_is_read_once_for_all_its_replicas():
    answers = {
        "zpool status -x": DAMAGED.format("tank"),
        "zpool status -v": "errors: Permanent errors have been detected in the following files:\ntank/a:/x\ntank/b:/x",
        "mount": "",
        "zfs list": "",
        "zfs get": "-",
        "zfs get -H -o value sundog:record": "[1,false,null,[]]",
        "zfs get -H -o value sundog:accept-damage tank/b.sundog": "on",
    }
    here, script = host(**{line: (0, output, "") for line, output in answers.items()})
    found, _ = examine_pools(here.run, {name: f"tank/{name}" for name in "abc"}, {})
    assert [line for line in script.asked if line.startswith("zpool")] == ["zpool status -x", "zpool status -v tank"]
    assert found == {"tank": {"a": False, "b": True}}
