"""The standbys forget only zones that have left the cluster, and the operator learns of those that did not."""

import asyncio
from types import SimpleNamespace

import pytest

from sundog.config.load import parse
from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import _zone_removal
from sundog.resource import parameters
from unit.cli.test_group_removal import FILES, GROUPS
from unit.two_nodes import TWO


def forget(monkeypatch, zone, keeper, replies):
    """Ask n1 after zone b was removed. Return the notes, and the resources that n1 has forgotten."""
    old = parse(TWO + GROUPS, name="c.yaml", types=parameters(), files=FILES)
    forgotten = []

    def returning(value):
        return lambda *args: asyncio.sleep(0, value)

    def hand_back(old, new, group, names, is_owner, boots):
        forgotten.extend([] if is_owner else names)
        return []

    async def ask():
        daemon = SimpleNamespace(
            name="n1",
            loop=asyncio.get_running_loop(),
            rollout=SimpleNamespace(parse_config=returning(old), cluster=None),
            releases=SimpleNamespace(host=SimpleNamespace(hand_back=hand_back)),
            peers=SimpleNamespace(up=lambda: list(replies), ask_all=returning(replies)),
        )
        call = SimpleNamespace(daemon=daemon, control=SimpleNamespace(zones_by_group=lambda: {"web": ["a"]}))
        return await _zone_removal.forget_zones(call, "web", [zone], 3, keeper, False)

    stored = returning({"source": "", "files": {}})
    monkeypatch.setattr(_zone_removal.past_versions_and_durations, "get_configuration", stored)
    return asyncio.run(ask())["notes"], forgotten


def test_standby_forgets_the_zone(monkeypatch):
    assert forget(monkeypatch, "b", "n2", {}) == ({}, ["b"])


@pytest.mark.parametrize("replies", [{}, {"n2": {"ok": False, "error": "unknown op"}}], ids=["down", "older"])
def test_keeper_keeps_the_zone_and_names_a_standby_that_has_not_forgotten_it(monkeypatch, replies):
    notes, forgotten = forget(monkeypatch, "b", "n1", replies)
    assert (list(notes), forgotten) == (["n2"], []) and "zonecfg -z b delete -F" in notes["n2"][0]


@pytest.mark.parametrize("zone", ["a", "other"])
def test_zone_that_is_still_protected_or_never_was_is_refused(monkeypatch, zone):
    with pytest.raises(BadRequest):
        forget(monkeypatch, zone, "n2", {})
