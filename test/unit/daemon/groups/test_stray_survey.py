"""`sundog resume` names the checks for strays that gave no result."""

import asyncio
from types import SimpleNamespace

import pytest

from sundog.config.load import parse
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.probe_commands import StandbyProbes
from sundog.resource import parameters
from unit.components import ignore

SOURCE = """
cluster: shop
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups:
  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank},
                                     app: {type: exec, start: /opt/app, probe: /opt/ask, needs: [data]}}}
"""


async def note(folder, pool_answers, probe_answer):
    async def ask_all(*_):
        return {}

    loop = asyncio.get_running_loop()
    daemon = SimpleNamespace(
        name="n1",
        loop=loop,
        start_task=loop.create_task,
        log=print,
        members=lambda: ["n1"],
        rollout=SimpleNamespace(cluster=parse(SOURCE, name="cluster.yaml", types=parameters(), files={})),
        node=SimpleNamespace(leader="n1", ledger=Ledger(format=formats.OLDEST)),
        group_runner=SimpleNamespace(snapshots=SimpleNamespace(latest={})),
    )
    host = SimpleNamespace(check_activity=lambda _: pool_answers, run_probe=lambda _: probe_answer)
    peers = SimpleNamespace(ask_all=ask_all, up=list, others=list)
    scanner = StrayScanner(
        daemon,
        host,
        StandbyProbes(daemon, host, peers, f"{folder}/trust", lambda group, resource: False),
        f"{folder}/strays",
        changed=ignore,
    )
    return await StraySurvey(daemon, scanner, peers).check_all()


@pytest.mark.parametrize("pool, probe, failed", [({}, False, "web.data"), ({0: None}, None, "web.app")])
def test_a_check_that_fails_is_named_with_its_node(tmp_path, pool, probe, failed):
    assert f"the check of {failed} failed on n1" in asyncio.run(note(tmp_path, pool, probe))


def test_checks_that_find_nothing_need_no_note(tmp_path):
    assert asyncio.run(note(tmp_path, {0: None}, False)) == ""
