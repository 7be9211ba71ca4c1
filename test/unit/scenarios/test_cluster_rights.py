"""Rights belong to the cluster: every node follows `sundog allow`, and a right ends with its zone or group."""

import asyncio
from pathlib import Path

import pytest

from sundog import resource, runtime
from sundog.daemon._clients import caller_rights
from virtual import shapes
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile

pytestmark = pytest.mark.slow

WIKI = "      wiki: {type: zone, zone: wiki, critical: false}\n"
SHOP = "  shop:\n    nodes: [n1, n2]\n    resources:\n      cart: {type: zone, zone: cart}\n"
GROUPS = f"groups:\n  web:\n    nodes: [n1, n2]\n    resources:\n      www: {{type: zone, zone: www}}\n{WIKI}{SHOP}"
SOURCE = shapes.build_nodes(2, shapes.DISK, False, 10.0) + GROUPS
ZONE_RIGHT = "solaris.sundog.zone/wiki"
GROUP_RIGHT = "solaris.smf.manage.sundog/shop"


@pytest.fixture
def play(tmp_path, monkeypatch):
    def look_up_account(user):
        return user, runtime.current().host.smf.accounts.list_authorisations(None, user)

    def play(scene, held=((), ())):
        async def begin(cluster):
            for machine, authorisations in zip(cluster.machines, held):
                machine.smf.accounts.held["ann"] = list(authorisations)
            cluster.boot()
            await cluster.until(lambda: cluster.is_online("web", "n1") and cluster["n2"].is_member, 120)
            await cluster.until(lambda: len(cluster["n1"].run.node.ledger.members) == len(cluster.machines))
            await scene(cluster, *cluster.machines)

        run_cluster(tmp_path, SOURCE, begin, types={**resource.parameters(), "zone": ZoneWithoutFile}, boots=False)

    monkeypatch.setattr(caller_rights, "look_up_account", look_up_account)
    return play


def held_by_ann(machine):
    return sorted(machine.smf.accounts.held["ann"])


async def switch_off(cluster, machine):
    machine.power_off()
    await asyncio.sleep(30)


async def rejoin(cluster, machine):
    machine.power_on()
    await cluster.until(lambda: machine.is_member, 300)
    await asyncio.sleep(3)


def test_a_returning_node_follows_and_honours_no_revoked_right_meanwhile(play):
    async def scene(cluster, n1, n2):
        assert (await n1.sundog("allow", "ann", "wiki")).status == 0
        assert held_by_ann(n2) == [ZONE_RIGHT]
        await switch_off(cluster, n2)
        for words in (("wiki", "--remove"), ("shop",)):
            ran = await n1.sundog("allow", "ann", *words)
            assert ran.status == 0 and "n2: it does not answer" in ran.out
        # It returns while it reaches neither n1 nor the quorum disk.
        for device in cluster.config.holders:
            cluster.device(device).error = "no path"
        cluster.isolate("n2")
        n2.power_on()
        await cluster.until(lambda: n2.is_running, 300)
        assert (await n2.ask(op="status", as_user="ann"))["denied"]
        for device in cluster.config.holders:
            cluster.device(device).error = None
        cluster.heal()
        await cluster.until(lambda: held_by_ann(n2) == [GROUP_RIGHT], 300)
        assert list((await n2.ask(op="status", as_user="ann"))["status"]["groups"]) == ["shop"]

    play(scene)


def test_a_right_ends_with_its_zone_or_group_also_on_a_node_that_is_down(play):
    async def scene(cluster, n1, n2):
        assert (await n1.sundog("allow", "ann", "wiki", "shop")).status == 0
        await switch_off(cluster, n2)
        assert (await n1.sundog("fence", "confirm", "n2", "--yes")).status == 0  # or nothing can be added
        source = (await n1.ask(op="export"))["source"]
        for text in (source.replace(WIKI, "").replace(SHOP, ""), source):
            reply = await n1.ask(op="apply", source=text, stop=True)
            assert reply["ok"], reply
        await rejoin(cluster, n2)
        for machine in (n1, n2):
            assert held_by_ann(machine) == []
            assert (await machine.ask(op="status", as_user="ann"))["denied"]

    play(scene)


def test_a_grant_waits_for_the_account_but_passes_to_no_later_one(play):
    async def scene(cluster, n1, n2):
        assert (await n1.sundog("allow", "anne", "wiki")).status == 1
        ran = await n2.sundog("allow", "ann", "wiki")
        assert ran.status == 0 and "n2: ann gets the right when" in ran.out
        n2.smf.accounts.held["ann"] = []
        await cluster.until(lambda: held_by_ann(n2) == [ZONE_RIGHT], 40)
        n2.smf.accounts.held["ann"] = []  # userdel and useradd
        await asyncio.sleep(70)
        assert held_by_ann(n2) == []
        assert (await n1.sundog("allow", "ann", "wiki")).status == 0
        assert held_by_ann(n2) == [ZONE_RIGHT]

    play(scene, [()])


def test_a_node_follows_again_after_its_return_to_an_earlier_boot_environment(play):
    async def scene(cluster, n1, n2):
        def read_root_files():
            """/var/sundog has its own file system, which keeps its contents."""
            return {path: path.read_bytes() for path in Path(n2.paths.var).parent.iterdir() if path.is_file()}

        assert (await n1.sundog("allow", "ann", "shop")).status == 0
        files, held = read_root_files(), held_by_ann(n2)
        assert (await n1.sundog("allow", "ann", "wiki")).status == 0
        assert (await n1.sundog("allow", "ann", "shop", "--remove")).status == 0
        await switch_off(cluster, n2)
        n2.smf.accounts.held["ann"] = held
        for path, content in files.items():
            path.write_bytes(content)
        await rejoin(cluster, n2)
        assert held_by_ann(n2) == [ZONE_RIGHT]

    play(scene)


def test_earlier_rights_stay_and_are_recorded_if_all_nodes_have_them(play):
    async def scene(cluster, n1, n2):
        await cluster.until(lambda: n1.run.node.ledger.rights, 60)
        assert [(record.name, record.is_granted) for record in n1.run.node.ledger.rights] == [("wiki", True)]
        await asyncio.sleep(40)
        assert (held_by_ann(n1), held_by_ann(n2)) == ([GROUP_RIGHT, ZONE_RIGHT], [ZONE_RIGHT])

    play(scene, [(ZONE_RIGHT, GROUP_RIGHT, "solaris.sundog.zone/gone"), (ZONE_RIGHT,)])
