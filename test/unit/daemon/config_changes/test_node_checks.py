"""The warnings and errors that nodes report before a change is applied."""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from sundog.config.model import ZooKeeperHolder
from sundog.core.group.readiness import ADOPTABLE, ERROR, Finding
from sundog.daemon.config_changes import node_checks
from sundog.kinds import Activity
from sundog.resource import zpool
from sundog.resource._callers import config_change_checks
from sundog.resource._callers.preflight import run_check
from unit.daemon.config_changes.test_impact import OLD, cluster
from unit.daemon.config_changes.test_previews import mock_daemon_on_n2
from unit.scripted import host

WITH_DATASET = OLD.replace("pool: tank}", "pool: tank}, orders: {type: dataset, dataset: tank/orders, needs: [data]}")
NO_DATASET = (1, "", "cannot open 'tank/none': dataset does not exist\n")


def check_results(
    old: str,
    new: str,
    running: Mapping[str, dict[str, str]] = {"web": {}},
    preflight: Mapping[str, list[str]] = {},
    code: str = "storage-missing",
) -> dict[str, node_checks.NodeCheckResult]:
    def check_readiness(config, node, checks):
        found = {
            name: [Finding(code, text.split(": ")[0], ERROR, text.split(": ")[1]) for text in texts]
            for name, texts in preflight.items()
        }
        for check in (one for one in checks if "preflight" not in one.hooks):
            found.setdefault(check.group.name, []).extend(run_check(host(zfs=NO_DATASET)[0], check, config.files))
        return found

    async def asked() -> dict[str, node_checks.NodeCheckResult]:
        daemon = mock_daemon_on_n2(cluster(old))
        daemon.rollout.parse_config = AsyncMock(return_value=cluster(new))
        daemon.rollout.save_to_history = AsyncMock()
        daemon.early_copies.describe_restarts = AsyncMock(return_value=[])
        daemon.readiness.of_owner.check_now = AsyncMock(return_value={})
        daemon.group_runner.active.return_value = tuple(running)
        daemon.group_runner.host.check_readiness = check_readiness
        daemon.group_runner.states = running.__getitem__
        daemon.peers.up.return_value = ["n1"]
        daemon.peers.ask_all = AsyncMock(
            return_value={"n1": {"check": {"checked": True, "errors": [], "warnings": []}}}
        )
        return await node_checks.check_all_nodes(daemon, cluster(new))

    return asyncio.run(asked())


def test_node_warns_of_missing_alert_file(tmp_path: Path) -> None:
    token = tmp_path / "token"
    new = OLD + f"alerts:\n  chat: {{type: webhook, url: 'https://chat.example.com/', token_file: {token}}}\n"
    found = check_results(OLD, new)
    (warning,) = found["n2"]["warnings"]
    assert warning.startswith(f"alert chat: password file {token}: No such file") and not node_checks.format_errors(
        found
    )
    token.write_text("secret\n")
    token.chmod(0o600)
    assert check_results(OLD, new)["n2"]["warnings"] == []


def test_warning_about_a_changed_dataset_allows_for_a_rename() -> None:
    found = check_results(WITH_DATASET, WITH_DATASET.replace("tank/orders", "tank/sales"))
    (warning,) = (text for verdict in found.values() for text in verdict["warnings"])
    assert "unless you have only renamed it, tank/orders" in warning


def test_removed_dataset_is_warned_of_once_with_remount_command() -> None:
    found = check_results(WITH_DATASET, OLD)
    (warning,) = (text for verdict in found.values() for text in verdict["warnings"])
    assert "zfs set canmount=on tank/orders" in warning and not node_checks.format_errors(found)


@pytest.mark.parametrize(
    "new",
    [WITH_DATASET.replace("orders: {", "sales: {"), WITH_DATASET.replace("tank/orders", "tank/orders, quota: 1G")],
    ids=["name", "quota"],
)
def test_a_dataset_that_a_resource_still_names_is_not_warned_of(new: str) -> None:
    assert not any(verdict["warnings"] for verdict in check_results(WITH_DATASET, new).values())


def test_new_group_is_refused_only_if_no_node_could_start_it(tmp_path: Path) -> None:
    group = f"  new: {{nodes: [n2], resources: {{app: {{type: exec, start: {tmp_path}/app}}}}}}\n"
    assert "none of its nodes: app: this host has no" in node_checks.format_errors(check_results(OLD, OLD + group))
    assert not node_checks.format_errors(check_results(OLD, OLD + group.replace("[n2]", "[n2, n1]")))
    (tmp_path / "app").write_text("#!/bin/sh\n")
    assert "is not executable" in node_checks.format_errors(check_results(OLD, OLD + group))
    (tmp_path / "app").chmod(0o755)
    assert not node_checks.format_errors(check_results(OLD, OLD + group))


@pytest.mark.parametrize(
    "resource, said",
    [
        ("type: nfs-share, path: /tank/none", "no directory /tank/none"),
        ("type: smb-share, path: /tank/none, name: none", "no directory /tank/none"),
        ("type: dataset, dataset: tank/none", "no file system tank/none"),
        ("type: iscsi-target, target: 'iqn.2026-01.com.example:a', volumes: [tank/none]", "no volume tank/none"),
        ("type: exec, start: /tank/none", "no /tank/none"),
    ],
)
def test_resource_on_pool_is_checked_where_pool_is_imported(resource: str, said: str) -> None:
    new = OLD.replace("pool: tank}", f"pool: tank}}, more: {{{resource}, needs: [data]}}")
    assert said in node_checks.format_errors(check_results(OLD, new, {"db": {"data": "online"}}))
    assert not check_results(OLD, new)["n2"]["warnings"]


def test_quorum_device_that_the_coordinator_could_not_use_is_refused(tmp_path: Path) -> None:
    holder = ZooKeeperHolder("zookeeper", ("10.0.0.5:2181",), user="ann", password_file=str(tmp_path / "none"))
    new = replace(cluster(OLD), holders={holder.name: holder})
    assert "could not use ZooKeeper" in node_checks._coordinator_start_errors(cluster(OLD), new)[0]
    assert node_checks._coordinator_start_errors(new, new) == []


def test_a_new_group_whose_pool_was_imported_by_hand_is_not_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    new = OLD + "  new: {nodes: [n2], resources: {data: {type: zpool, pool: made}}}\n"
    assert node_checks.format_errors(check_results(OLD, new, preflight={"new": ["data: pool made is on no device"]}))
    monkeypatch.setattr(zpool, "find_activity", lambda *_: Activity("pool made is imported", "", adoptable=True))
    assert not node_checks.format_errors(
        check_results(OLD, new, preflight={"new": ["data: pool made is imported here"]})
    )


REPLICATED = OLD.replace("type: zpool, pool: tank", "type: zfs-replica, dataset: tank/db")
NO_POOL = {"db": ["data: this host has no pool tank"]}


@pytest.mark.parametrize(
    ("old", "preflight", "is_refused"),
    [(OLD, NO_POOL, True), (OLD, {"db": ["app: this host has no /opt/app"]}, False), (REPLICATED, NO_POOL, False)],
    ids=["new replica", "other resource", "known replica"],
)
def test_running_group_gets_no_replica_while_a_standby_lacks_the_pool(
    monkeypatch: pytest.MonkeyPatch, old: str, preflight: Mapping[str, list[str]], is_refused: bool
) -> None:
    monkeypatch.setattr(config_change_checks.PlannedResource, "select_hooks", lambda _: ())
    errors = node_checks.format_errors(check_results(old, REPLICATED, preflight=preflight))
    assert ("n2: group db would stop" in errors) == is_refused


def test_new_replica_warns_of_a_standby_that_was_not_checked(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_checks, "check_local_node", AsyncMock(return_value=None))
    found = check_results(OLD, REPLICATED)
    assert "group db would stop" in found["n2"]["warnings"][-1] and not node_checks.format_errors(found)


@pytest.mark.parametrize("code", ["active-here", "hostid-missing"])
def test_only_the_advice_to_stop_an_adoptable_resource_is_replaced(monkeypatch: pytest.MonkeyPatch, code: str) -> None:
    new = OLD + "  new: {nodes: [n2], resources: {data: {type: zpool, pool: made}}}\n"
    monkeypatch.setattr(zpool, "find_activity", lambda *_: Activity("imported", "zpool export made", adoptable=True))
    (warning,) = check_results(OLD, new, preflight={"new": ["data: any wording"]}, code=code)["n2"]["warnings"]
    assert warning.endswith("the group adopts it") == (code == "active-here")


@pytest.mark.parametrize("codes, errors", [(("active-here", ADOPTABLE), 0), (("active-here",), 1)])
def test_a_running_group_may_gain_a_resource_that_it_can_adopt(codes: tuple[str, ...], errors: int) -> None:
    result = {"errors": [], "warnings": [], "lacks": {}, "unfit": [], "findings": {}}
    node_checks._add_findings(result, "web", [Finding(code, "data2", ERROR, "imported") for code in codes], True)
    assert (len(result["errors"]), len(result["warnings"])) == (errors, 1 - errors)


def test_a_warning_about_a_resource_refuses_no_change() -> None:
    result = {"errors": [], "warnings": [], "lacks": {}, "unfit": [], "findings": {}}
    node_checks._add_findings(result, "web", [Finding("installation-differs", "app", "warning", "another ID")], True)
    assert (result["errors"], result["unfit"], len(result["warnings"])) == ([], [], 1)


def test_each_reason_why_a_group_starts_nowhere_is_an_error_of_its_own() -> None:
    new = OLD + "  new: {nodes: [n2], resources: {a: {type: zpool, pool: one}, b: {type: zpool, pool: two}}}\n"
    lacks = ["a: pool one is on no device", "b: pool two is on no device"]
    errors = check_results(OLD, new, preflight={"new": lacks})["n2"]["errors"]
    assert errors == [f"group new could start on none of its nodes: {text}" for text in lacks]
