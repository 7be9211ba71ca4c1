"""A fault that is the same on every node costs one host, and a fault of one host ends in an ordinary failover."""

import json
from asyncio import sleep
from functools import partial

import pytest

from sundog.core.lead import failback
from sundog.core.recovery import _host_losses
from sundog.kinds import RESET
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.retry_scenes import NO_ANSWER, NO_START, SIDECAR, Shop, build_source, play

pytestmark = [pytest.mark.slow, pytest.mark.full]

BOOT_S = 30.0
PAUSE_S = 200.0
MAIL = "  mail: {nodes: [n2, n1], resources: {app: {type: exec, start: /opt/mail}}}\n"


@pytest.fixture(autouse=True)
def shorten_pauses(monkeypatch):
    monkeypatch.setattr(_host_losses, "_FIRST_PAUSE_S", PAUSE_S)


def watch_losses(shop):
    """Return a list that gets the name of each host that goes down."""
    lost = []

    def power_off(machine):
        if machine.is_on:
            lost.append(machine.name)
        type(machine).power_off(machine)

    for machine in shop.cluster.machines:
        machine.reboot_s = BOOT_S
        machine.power_off = partial(power_off, machine)
    return lost


def break_stops(shop, *nodes, resource="data"):
    for node in nodes or ("n1", "n2"):
        shop.cluster[node].resource("web", resource).stop_error = "device busy"


def panic_at_starts(shop, group="web", resource="data"):
    for machine in shop.cluster.machines:
        one = machine.resource(group, resource)
        one.start_s = 3.0
        one.during_start = partial(shop.cluster.scheduler.call_later, 2.0, machine.reset)


def repair(shop):
    shop.faults.clear()
    for machine in shop.cluster.machines:
        for name in "app", "data":
            machine.resource("web", name).stop_error = ""
        machine.resource("web", "data").during_start = lambda: None


async def run(shop, *words):
    return await next(one for one in shop.cluster.machines if one.is_running).sundog(*words)


async def read_problems(shop):
    return {one["code"]: one for one in json.loads((await run(shop, "status", "--json")).out)["problems"]}


async def block_beside_mail(shop):
    lost = watch_losses(shop)
    break_stops(shop)
    shop.break_on(NO_START)
    await sleep(150)
    assert lost == ["n1"]
    return lost


def test_failing_start_and_stop_spare_the_host_of_another_group(tmp_path):
    async def scene(shop):
        lost = await block_beside_mail(shop)
        problem = (await read_problems(shop))["group-cost-host"]
        assert "device busy" in problem["message"] and "n2 is not reset" in problem["message"]
        assert "sundog group clear web" in problem["remedy"]
        assert problem["message"] in " ".join((await run(shop, "explain", "web")).out.split())
        starts = shop.count_starts("app")
        await sleep(PAUSE_S)
        assert (lost, shop.count_starts("app"), shop.count_starts("app", "mail")) == (["n1"], starts, 1)
        repair(shop)
        await shop.expect_service(within_s=int(2 * PAUSE_S))
        assert lost == ["n1"]

    play(tmp_path, 2, scene, MAIL)


def test_alert_names_the_cause_and_how_to_try_again(tmp_path):
    async def scene(shop):
        await block_beside_mail(shop)
        texts = [" ".join(mail.message.text.split()) for mail in shop.cluster.mailbox]
        wanted = ("has cost a host", "device busy", "sundog group clear web")
        assert any(all(words in text for words in wanted) for text in texts), texts

    play(tmp_path, 2, scene, MAIL + ALERTS)


def test_clear_tries_again_at_once(tmp_path):
    async def scene(shop):
        lost = await block_beside_mail(shop)
        await run(shop, "group", "clear", "web")
        await sleep(20)
        assert lost == ["n1"], "a clear before the repair costs no host"
        repair(shop)
        assert (await run(shop, "group", "clear", "web")).status == 0
        await shop.expect_service(within_s=20)
        assert "group-cost-host" not in await read_problems(shop)
        assert lost == ["n1"]

    play(tmp_path, 2, scene, MAIL)


def test_blocked_host_is_reset_when_its_other_groups_have_left(tmp_path):
    async def scene(shop):
        lost = await block_beside_mail(shop)
        assert (await run(shop, "group", "move", "mail")).status == 0
        await sleep(PAUSE_S + 100)
        assert lost == ["n1", "n2", "n2"], "the retry uses the idle host"
        assert shop.count_starts("app", "mail") == 2

    play(tmp_path, 2, scene, MAIL)


def test_pause_outlasts_the_reset_of_all_nodes_and_doubles(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        break_stops(shop)
        shop.break_on(NO_START)
        await sleep(180)
        assert lost == ["n1", "n2"]
        for machine in shop.cluster.machines:
            machine.reset()
        lost.clear()
        await sleep(PAUSE_S)
        assert not lost
        await sleep(2 * PAUSE_S)
        assert len(lost) == 1

    play(tmp_path, 2, scene)


@pytest.mark.parametrize("fault, unstoppable", [(NO_START, "data"), (NO_ANSWER, "app")])
def test_other_application_of_the_group_is_interrupted_once(tmp_path, fault, unstoppable):
    async def scene(shop):
        lost = watch_losses(shop)
        break_stops(shop, resource=unstoppable)
        shop.break_on(fault)
        await sleep(400)
        assert lost == ["n1"]
        assert shop.runs("n2", "side")
        assert (shop.count_starts("side"), shop.count_starts("app", "mail")) == (2, 1)

    play(tmp_path, 2, scene, SIDECAR + MAIL)


def test_single_failed_stop_is_followed_by_a_failover_and_is_forgotten(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        break_stops(shop, "n1")
        shop.break_on(NO_START, "n1")
        await shop.cluster.until(lambda: lost, 120)
        await shop.expect_service("n2", 30)
        assert "group-cost-host" in await read_problems(shop)
        await sleep(150)
        assert "group-cost-host" not in await read_problems(shop)

    play(tmp_path, 2, scene, MAIL + "recovery: {window: 2m}\n")


def test_pool_that_hangs_on_every_node_costs_one_host(tmp_path):
    def run_check(ordinary, order):
        return ProbeResult(BAD, "the pool is suspended", RESET) if order.resource == "data" else ordinary(order)

    async def scene(shop):
        lost = watch_losses(shop)
        for machine in shop.cluster.machines:
            machine.run_check = partial(run_check, machine.run_check)
        await sleep(300)
        assert (lost, shop.count_starts("app", "mail")) == (["n1"], 1)

    play(tmp_path, 2, scene, MAIL + "recovery: {window: 1m}\n")


def test_final_reset_takes_no_second_host_that_serves(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        shop.break_on(NO_ANSWER)
        await sleep(200)
        assert len(lost) == 1

    monitor = "resource: app, recovery: {restarts: 0, moves: 0, final: reset-host}}"

    async def begin(cluster):
        shop = Shop(cluster)
        await shop.expect_service("n1")
        await scene(shop)

    run_cluster(tmp_path, build_source(2, MAIL).replace("resource: app}", monitor), begin, within_s=86400.0)


def test_start_that_panics_is_retried_on_an_idle_host_after_a_pause(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        panic_at_starts(shop)
        await run(shop, "group", "restart", "web", "--no-wait")
        await sleep(PAUSE_S)
        assert len(lost) == 3
        assert "group-cost-host" in await read_problems(shop)
        starts = shop.count_starts("app", "mail")
        await sleep(PAUSE_S)
        assert (len(lost), shop.count_starts("app", "mail")) == (4, starts)
        repair(shop)
        await run(shop, "group", "clear", "web")
        await shop.expect_service(within_s=20)

    play(tmp_path, 2, scene, MAIL)


def test_group_that_starts_beside_the_culprit_is_not_kept_down(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        panic_at_starts(shop)
        for machine in shop.cluster.machines:
            machine.resource("mail", "app").start_s = 10.0
        shop.cluster["n1"].reset()
        await sleep(PAUSE_S)
        assert len(lost) <= 4
        assert any(shop.runs(node, "app", "mail") for node in ("n1", "n2"))
        assert (await read_problems(shop))["group-cost-host"]["group"] == "web"

    play(tmp_path, 2, scene, MAIL.replace("n2, n1", "n1, n2"))


def test_power_cuts_during_two_consecutive_starts_do_not_keep_the_group_down(tmp_path):
    async def scene(shop):
        lost = watch_losses(shop)
        for machine in shop.cluster.machines:
            machine.resource("web", "data").start_s = 10.0
        await run(shop, "group", "restart", "web", "--no-wait")
        for node in ("n1", "n2"):
            data = shop.cluster[node].resource("web", "data")
            await shop.cluster.until(lambda data=data: data.is_active and not data.has_started, 90)
            await sleep(5)
            shop.cluster[node].reset()
        await shop.expect_service(within_s=120)
        await sleep(10)
        assert lost == ["n1", "n2"] and "group-cost-host" not in await read_problems(shop)

    play(tmp_path, 2, scene, MAIL)


def test_power_cut_during_a_start_is_followed_by_a_failover(tmp_path):
    async def scene(shop):
        for lost, survivor in ("n1", "n2"), ("n2", "n1"):
            shop.cluster[lost].resource("web", "data").start_s = 10.0
            await run(shop, "group", "offline", "web")
            await run(shop, "group", "online", "web", "--node", lost, "--no-wait")
            await sleep(5)
            assert shop.cluster[survivor].run.node.ledger.groups["web"].state == "starting"
            shop.cluster[lost].reset()
            await shop.expect_service(survivor, 60)
            await sleep(BOOT_S + 30)
            assert "group-cost-host" not in await read_problems(shop)

    play(tmp_path, 2, scene, MAIL)


def panic_when_online(shop):
    def panic(machine, boot):
        if machine.power_cuts == boot and shop.runs(machine.name, "data"):
            machine.panic()

    def arm(machine):
        shop.cluster.scheduler.call_later(25.0, partial(panic, machine, machine.power_cuts))

    for machine in shop.cluster.machines:
        machine.resource("web", "data").during_start = partial(arm, machine)
    shop.cluster[shop.server()].panic()


@pytest.mark.parametrize("neighbours, most", [((), 3), (("mail", "news"), 5)])
def test_group_that_panics_its_hosts_once_online_is_paused_and_its_neighbours_serve(tmp_path, neighbours, most):
    async def scene(shop):
        lost = watch_losses(shop)
        panic_when_online(shop)
        await sleep(45 * most)
        assert 3 <= len(lost) <= most
        before = len(lost)
        await sleep(75)
        assert len(lost) == before and not shop.server()
        assert all(shop.runs("n1", "app", name) or shop.runs("n2", "app", name) for name in neighbours)
        problems = json.loads((await run(shop, "status", "--json")).out)["problems"]
        assert [one["group"] for one in problems if one["code"] == "group-cost-host"] == ["web"]
        repair(shop)
        await run(shop, "group", "clear", "web")
        await shop.expect_service(within_s=20)

    play(tmp_path, 2, scene, "".join(MAIL.replace("mail", name).replace("n2, n1", "n1, n2") for name in neighbours))


def test_power_cuts_in_a_row_after_a_panic_keep_no_group_down(tmp_path):
    async def scene(shop):
        for lose in ("panic", "reset", "reset", "reset", "reset"):
            owner = shop.cluster[shop.server()]
            getattr(owner, lose)()
            await shop.expect_service(within_s=30)
            await shop.cluster.until(lambda owner=owner: owner.is_member, 60)
            await sleep(5)
        assert "group-cost-host" not in await read_problems(shop)

    play(tmp_path, 2, scene, MAIL)


async def panic_in_turn(shop, *nodes):
    watch_losses(shop)
    for node in nodes:
        shop.cluster[node].panic()
        await sleep(BOOT_S + 10)


def list_neighbours(keys):
    return "".join(MAIL.replace("mail", name).replace("[n2, n1]", keys) for name in ("mail", "news", "wiki"))


def test_drain_after_two_panics_keeps_no_suspect_down(tmp_path):
    async def scene(shop):
        await panic_in_turn(shop, "n1", "n2")
        assert "group-cost-host" in await read_problems(shop)
        drained = await run(shop, "node", "drain", "n1", "--reason", "repair")
        assert len(shop.cluster["n2"].active_groups()) == 4 and drained.status == 0, drained

    play(tmp_path, 2, scene, list_neighbours("[n1, n2]"))


def test_failback_does_not_reunite_the_suspects_of_panics(tmp_path, monkeypatch):
    monkeypatch.setattr(failback, "_required_uptime_s", lambda view, node: BOOT_S)

    async def scene(shop):
        await panic_in_turn(shop, "n2", "n1", "n2")
        starts = [shop.count_starts("app", name) for name in ("mail", "news", "wiki")]
        for _ in range(60):
            await sleep(1)
            assert [shop.count_starts("app", name) for name in ("mail", "news", "wiki")] == starts
        assert sum(len(machine.active_groups()) for machine in shop.cluster.machines) == 4

    play(tmp_path, 2, scene, list_neighbours("[n2, n1], failback: automatic"))
