"""A change is planned once, and validated again only if the state of the cluster has changed."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from sundog.config import diff as diff_module
from sundog.core.ledger.ledger import Ledger, Member
from sundog.daemon.config import change_validation, rollout
from sundog.daemon.config_changes.plan import make_plan, submit
from sundog.errors import ConfigProblem
from unit.daemon.config import test_rollout
from unit.daemon.config.test_rollout import NEW, OLD, RolloutFixture
from unit.daemon.config_changes.operator import play  # noqa: F401


@pytest.fixture
def diffs(monkeypatch):
    """Count the differences that any module computes."""
    counter = Mock(wraps=diff_module.ConfigDiff)
    monkeypatch.setattr(diff_module, "ConfigDiff", counter)
    return counter


async def plan_for(scene, source, ledger, base=None):
    settlement = scene.settlement
    settlement.ledger = lambda: ledger
    settlement.validate_change = Mock(wraps=settlement.validate_change)
    return make_plan(settlement, settlement.cluster, await settlement.parse_config(source, {}), base)


@pytest.mark.slow
def test_each_node_computes_one_difference_for_preview_and_apply_together(play, diffs):  # noqa: F811
    async def scene(cluster, ann):
        diffs.reset_mock()
        assert (await ann.run_command("apply", ann.file(cluster.text("/bin/other")), "--yes"))[0] == 0
        await ann.wait_for_version(2)
        assert diffs.call_count == len(cluster.machines)

    play(scene)


def test_a_plan_is_validated_once_while_nothing_changes(tmp_path, monkeypatch, diffs):
    monkeypatch.setattr(rollout, "_COMMIT_TIMEOUT_S", 0.0)

    async def scene():
        here = RolloutFixture(tmp_path)
        plan = await plan_for(here, NEW, Ledger())
        assert (await submit(here.settlement, plan))["ok"]
        assert (diffs.call_count, here.settlement.validate_change.call_count) == (1, 1)

    test_rollout.play(scene)


@pytest.mark.parametrize(
    "meanwhile, error",
    [
        ({"config_version": 2, "config_digest": "other"}, change_validation.OutdatedChange),
        ({"members": {"n3": Member("b", 1, "h")}}, ConfigProblem),
    ],
)
def test_plan_is_validated_again_when_ledger_changes(tmp_path, diffs, meanwhile, error):
    async def scene():
        here = RolloutFixture(tmp_path)
        ledger = Ledger(config_version=1)
        plan = await plan_for(here, NEW, ledger, base=1)
        assert plan.refusal is None
        here.settlement.ledger = lambda: replace(ledger, **meanwhile)
        with pytest.raises(error):
            await submit(here.settlement, plan)
        assert not here.asked and diffs.call_count == 1

    test_rollout.play(scene)


def test_link_change_is_validated_again_when_remaining_link_fails(tmp_path):
    async def scene():
        here = RolloutFixture(tmp_path)
        states = {"private": "up", "spare": "up"}
        here.settlement.link_states = lambda peer: states
        spare = "  spare: {type: lan, network: 127.0.1.0/24}\n"
        two_links = OLD.replace("0.1]", "0.1, 127.0.1.1]").replace("0.2]", "0.2, 127.0.1.2]") + spare
        here.settlement.cluster = await here.settlement.parse_config(two_links, {})
        plan = await plan_for(here, OLD, Ledger())
        assert plan.refusal is None
        states["private"] = "down"
        with pytest.raises(ConfigProblem, match="only private would stay"):
            await submit(here.settlement, plan)

    test_rollout.play(scene)
