"""One group's hanging stop holds up no other group."""

from asyncio import ensure_future, sleep

import pytest

from virtual.containment.estate import play
from virtual.containment.sequence import NO_ANSWER

pytestmark = pytest.mark.slow

GROUPS = """
groups:
  slow:
    nodes: [NODES]
    resources:
      app: {type: exec, start: /opt/slow-v1, probe: /opt/slow ping}
      cron: {type: exec, start: /opt/cron}
  quick:
    nodes: [NODES]
    resources:
      app: {type: exec, start: /opt/quick-v1, probe: /opt/quick ping}
      other: {type: exec, start: /opt/other, probe: /opt/other ping}
"""


def apply(tmp_path, node, *replacements):
    source = node.run.node.cluster.source
    for old, new in replacements:
        source = source.replace(old, new)
    (tmp_path / "new.yaml").write_text(source)
    return ensure_future(node.sundog("apply", tmp_path / "new.yaml", "--yes"))


@pytest.mark.parametrize("result", ["stops", pytest.param("fails", marks=pytest.mark.full)])
def test_changed_group_serves_and_is_checked_while_the_stop_of_another_hangs(tmp_path, result):
    async def scene(estate):
        cluster = estate.cluster
        n1 = cluster["n1"]
        slow = estate.find(n1, "slow.app")
        slow.stop_s = 150
        slow.stop_error = "status 1" if result == "fails" else ""
        applying = apply(tmp_path, n1, ("-v1", "-v2"))
        await cluster.until(lambda: not estate.server("quick.app"), 30)
        await cluster.until(lambda: estate.server("quick.app"), 30)
        estate.break_resource("quick.other", NO_ANSWER, "n1")
        await cluster.until(lambda: "RESTARTING" in n1.codes(), 60)
        estate.repair("quick.other")
        slow.stop_s = 0.1
        assert not applying.done()
        await cluster.until(lambda: result == "stops" or "RESOURCE-NOT-CHANGED" in n1.codes(), 150)
        slow.stop_error = ""
        assert ((await applying).status == 0) == (result == "stops")
        await cluster.until(estate.all_serve, 60)
        assert ("quick-v2" in n1.run.node.cluster.source) == (result == "stops")
        assert len(estate.interruptions["quick.app"]) == (2 if result == "stops" else 1) and not n1.resets

    play(tmp_path, GROUPS, scene)


def test_change_stops_nothing_while_an_earlier_stop_of_one_of_its_groups_hangs(tmp_path):
    async def scene(estate):
        n1 = estate.cluster["n1"]
        estate.find(n1, "slow.app").stop_s = 60
        ensure_future(n1.sundog("resource", "restart", "slow.app"))
        await sleep(3)
        applying = apply(tmp_path, n1, ("-v1", "-v2"))
        await sleep(40)
        assert not estate.interruptions["quick.app"]
        estate.find(n1, "slow.app").stop_s = 0.1
        assert (await applying).status == 0

    play(tmp_path, GROUPS, scene)


def test_renamed_group_serves_while_the_stop_of_another_hangs(tmp_path):
    async def scene(estate):
        cluster = estate.cluster
        n1 = cluster["n1"]
        estate.find(n1, "slow.app").stop_s = 100
        applying = apply(tmp_path, n1, ("  slow:", "  slow2:"), ("  quick:", "  quick2:"))
        await cluster.until(lambda: not estate.server("quick.app"), 30)
        await cluster.until(lambda: estate.server("quick.app"), 30)
        assert not applying.done()
        applied = await applying
        assert applied.status == 0, applied
        await cluster.until(lambda: cluster.is_online("slow2") and cluster.is_online("quick2"), 30)

    play(tmp_path, GROUPS, scene)
