"""Previews, refusals and the preflight, on a stable ledger."""

import asyncio
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from sundog.cli.parts.dry_run import format_preview
from sundog.config.diff import diff
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.placement.forecast import stable_ledger
from sundog.core.placement.group_placement import conditions_from_ledger
from sundog.daemon._readiness.node_findings import list_fence_tests
from sundog.daemon.config_changes import group_request_preview
from sundog.daemon.config_changes.impact import forecast_impacts
from sundog.daemon.config_changes.plan import make_plan
from sundog.errors import ConfigProblem
from sundog.health.redundancy import collect_fence_errors
from unit.daemon.config_changes.test_impact import OLD, cluster

TOGETHER = OLD.replace("[n2, n1], after", "[n1, n2], together")


def in_maintenance(configured, *keys):
    return replace(stable_ledger(configured), maintenance=dict.fromkeys(keys, MaintenanceRecord("patching", "ann", 0)))


def mock_daemon_on_n2(configured):
    daemon = Mock(loop=asyncio.get_running_loop(), forecast_lock=asyncio.Lock(), identity_problem="")
    daemon.name = "n2"
    daemon.host_health.unready_reason = ""
    daemon.secret_replicator = Mock(wrong_values={})
    daemon.journal.path = "journal"
    daemon.cluster = daemon.rollout.cluster = configured
    daemon.node.ledger = stable_ledger(configured)
    daemon.rollout.layout_errors = {}
    daemon.child_runner.call = AsyncMock(return_value={})
    daemon.peers.ask = AsyncMock(side_effect=lambda node, asked, _: {"obstacles": [f"a shell in {asked['group']}"]})
    daemon.group_runner.active.return_value = ()
    daemon.list_relayed_nodes.return_value = ()
    daemon.stray_scanner.register.list_copies.return_value = ()
    daemon.stray_scanner.is_active = AsyncMock(return_value=False)
    daemon.owed_stops.list_unconfigured.return_value = []
    return daemon


@pytest.mark.parametrize(
    "text, asked, said",
    [
        (TOGETHER, "move", "with it, web would move from n1 to n2"),
        (OLD.replace("[n2, n1]", "[n1]"), "offline", "with it, web would go offline"),
    ],
    ids=["together", "after"],
)
def test_preview_names_related_groups_and_their_blocking_processes(text, asked, said, monkeypatch):
    async def query_conditions(daemon, group):
        return conditions_from_ledger(daemon.cluster, daemon.node.ledger, {})

    monkeypatch.setattr(group_request_preview.forecast_inputs, "query_conditions", query_conditions)

    async def shown():
        configured = cluster(text)
        return "\n".join(
            format_preview(
                await group_request_preview.preview_request(
                    mock_daemon_on_n2(configured), configured.groups["db"], asked, ""
                )
            )
        )

    found = asyncio.run(shown())
    assert said in found and "blocked: a shell in web" in found


@pytest.mark.parametrize(
    "old, new, drained, expected",
    [
        (TOGETHER, TOGETHER.replace("db: {nodes: [n1, n2]", "db: {nodes: [n2]"), (), "db move n2, web move n2"),
        (TOGETHER, TOGETHER, (), "db restart n1"),
        (OLD.replace("after: [db], ", ""), OLD.replace("after", "together"), (), "db move n2, web keep n2"),
        (OLD, OLD, ("node n1",), "web restart n2, db move n2"),
        (OLD, OLD, ("node n1", "node n2"), "db stop None, web stop None"),
    ],
    ids=range(5),
)
def test_diff_shows_target_of_restart_and_groups_that_follow(old, new, drained, expected):
    before = cluster(old)
    after = cluster(new.replace("tank", "other"))
    found = forecast_impacts(before, after, diff(before, after), in_maintenance(before, *drained), (), {})
    assert ", ".join(f"{one.group} {one.action} {one.to}" for one in found) == expected


def test_no_change_stops_a_suspended_group_that_runs_after_the_changed_one():
    before = cluster(OLD)
    after = cluster(OLD.replace("tank", "other"))
    rollout = Mock(cluster=before, difference=diff)
    rollout.ledger.return_value = in_maintenance(before, "group web")
    rollout.live_groups.return_value = {}
    refusal = make_plan(rollout, before, after, None).refusal
    assert isinstance(refusal, ConfigProblem) and "group web is suspended" in refusal.what


@pytest.mark.parametrize(
    "node, errors, ready",
    [
        ("n1", {"unknown": "no answer"}, False),
        ("n1", {"unknown": "no answer", "operator": ""}, False),
        ("n1", {"unknown": "no answer", "on": ""}, True),
        ("n1", {"unknown": "no answer", "remote": ""}, False),
        ("n1", {"operator": ""}, True),
        ("n2", {"unknown": "no answer"}, True),
    ],
)
def test_standby_is_not_ready_if_no_fence_device_of_owner_is_reachable(node, errors, ready):
    devices = {
        node: [{"device": "ipmi", "tested": "now", "state": state, "error": error} for state, error in errors.items()]
    }
    assert ("n1" not in collect_fence_errors({"n2": list_fence_tests("n2", devices)})) == ready
