"""A check of the coordinator that gives no result blocks nothing, and withdraws no earlier finding."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from sundog.config.model import Group, Resource
from sundog.daemon.health_reports import pool_data_errors
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.stop_confirmation import StopConfirmer
from sundog.errors import NotPermitted
from sundog.resource import exec as exec_type
from sundog.resource import zpool
from unit import scripted
from unit.components import ignore

POOL = Resource("data", "zpool", (), zpool.Params("tank"))
APP = Resource("app", "exec", (), exec_type.Params(start="/opt/app", probe="/opt/ask"))


class SilentHost:
    """An owner of group web on which no check gives a result."""

    def __init__(self, tmp_path):
        self.codes = []
        loop = asyncio.get_running_loop()
        daemon = Mock(loop=loop, start_task=loop.create_task, log=lambda code, *_: self.codes.append(code))
        daemon.name = "n1"
        daemon.rollout.cluster.groups = {"web": Group("web", ("n1",), (POOL, APP))}
        daemon.node.ledger.groups = {"web": Mock(state="online")}
        daemon.node.ledger.list_released.return_value = ()
        daemon.group_runner.snapshots.latest = {}
        probes = Mock(run=AsyncMock(return_value=None), evaluate_after_stop=Mock(return_value=False))
        self.scanner = StrayScanner(daemon, Mock(), probes, str(tmp_path / "strays"), changed=ignore)
        self.scanner._check_batch = AsyncMock(return_value=())
        self.confirmer = StopConfirmer(daemon, self.scanner)


def test_pool_that_was_never_checked_is_reported_once(tmp_path):
    async def scene():
        host = SilentHost(tmp_path)
        for _ in range(2):
            await host.scanner.check([("web", POOL)], 5)
        assert host.codes == ["STRAY-UNCHECKED"]

    asyncio.run(scene())


@pytest.mark.parametrize("probed, missed", [([APP], []), ([], [APP])])
def test_unconfirmed_stop_succeeds_with_a_warning(tmp_path, probed, missed):
    async def scene():
        host = SilentHost(tmp_path)
        assert await host.confirmer._confirm("web", probed, missed, False, set()) == ""
        assert host.codes == ["STRAY-UNCHECKED"]

    asyncio.run(scene())


def test_refused_restart_stays_refused_until_a_check_finds_nothing(tmp_path):
    async def scene():
        host = SilentHost(tmp_path)
        host.scanner.record_probe("web", APP, True)
        host.scanner.refused.add(("web", "app"))
        with pytest.raises(NotPermitted):
            await host.confirmer.before_start("web", "app")
        host.scanner.record_probe("web", APP, False)
        host.scanner.report()
        await host.confirmer.before_start("web", "app")

    asyncio.run(scene())


def test_damaged_standby_stays_damaged_while_it_cannot_be_read():
    host, _ = scripted.host(zpool=(-9, "", ""), zfs=(-9, "", ""))
    last = {"tank": {"web": False}}
    pools = {"tank": Mock(has_data_errors=True)}
    assert pool_data_errors._select_damaged(host.run, pools, {"web": "tank/web"}, last) == last
