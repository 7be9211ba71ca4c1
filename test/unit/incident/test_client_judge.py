"""A simulated client judges health and downtime: on a few seeds, in scripted cases, and on defective products."""

import asyncio

import pytest

from sundog.daemon._downtime import metering
from sundog.daemon._downtime.outage_findings import OutageFindings
from sundog.daemon._downtime.service_meter import ServiceMeter
from sundog.health import service_state
from sundog.incident import availability
from sundog.incident._metered_outages import MeteredOutages
from virtual.judge.applications import FAILS, NEVER_ANSWERS
from virtual.judge.sequence import JudgedSequence

pytestmark = pytest.mark.full
#: n1 runs web.
TWO_NODES = "two nodes and a witness"
#: n3 runs db.
THREE_NODES = "three nodes"
#: n4 runs db.
FOUR_NODES = "four nodes and a disk"


def judge(folder, scene, shape=TWO_NODES):
    """Play a scene. The seed chooses only the latencies, and the speed of the machines."""
    sequence = JudgedSequence(2, scene, shape)
    sequence.run(folder)
    return sequence


@pytest.mark.parametrize("seed", [0, 13, 17])
def test_outputs_agree_with_the_client_under_random_faults(tmp_path, seed):
    JudgedSequence(seed).run(tmp_path)


async def run_command(sequence, line):
    return await sequence.faults.run_command(sequence.cluster["n1"], line)


def test_restart_of_a_detached_coordinator_leaves_no_unproven_time_since_the_boot(tmp_path):
    async def scene(sequence):
        owner = sequence.cluster["n1"]
        await asyncio.sleep(20)
        assert (await owner.ask(op="maintain", request="suspend", for_s=30, reason="upgrade", by="ann"))["ok"]
        owner.disable()
        await sequence.cluster.until(lambda: not owner.is_running)
        assert owner.name in sequence.cluster["n2"].run.node.ledger.detached
        owner.enable()
        await asyncio.sleep(35)
        timeline = await owner.ask(op="timeline", group="web")
        assert not timeline["outages"] and all(one["max_s"] < 20 for one in timeline["unproven"])

    judge(tmp_path, scene)


async def move(sequence):
    await run_command(sequence, "group move web")


async def break_through_a_restart(sequence):
    await sequence.faults.break_for(sequence.client.applications["web"].values(), 9)


async def answer_long_after_the_start(sequence):
    sequence.client.applications["web"]["n2"].warm_up_s = 3.5
    await move(sequence)
    assert (await sequence.cluster["n2"].status())["health"] != "critical"


async def warm_up_without_monitord(sequence):
    sequence.cluster["n2"].monitord.kill()
    sequence.client.applications["web"]["n2"].warm_up_s = 3.5
    await move(sequence)
    await asyncio.sleep(5)
    sequence.cluster["n2"].start_monitord()


async def suspend_the_monitor_during_a_restart(sequence):
    sequence.client.applications["web"]["n1"].warm_up_s = 3.5
    sequence.cluster["n1"].resource("web", "app").start_s = 1.0
    restart = asyncio.ensure_future(run_command(sequence, "resource restart web.app"))
    await asyncio.sleep(0.6)
    await run_command(sequence, "monitor freeze web.page --for 8s --reason test")
    await restart


async def fail_a_late_first_check(sequence):
    repair = asyncio.ensure_future(sequence.faults.break_for([sequence.client.applications["db"]["n1"]], 4))
    await run_command(sequence, "group move db")
    await repair


async def stop_before_the_confirmation(sequence):
    sequence.client.applications["web"]["n1"].is_hung = True
    await sequence.cluster.until(lambda: sequence.cluster.trace[-1].endswith("web.page fails"))
    await sequence.faults.refuse_stop(sequence.cluster["n1"])
    await asyncio.sleep(3)
    await move(sequence)


async def apply_a_server_that_never_answers(sequence):
    await sequence.faults.apply_defect(sequence.cluster["n1"], "web", NEVER_ANSWERS, "--rollback")
    (outage,) = (await sequence.cluster["n1"].ask(op="timeline", group="web"))["outages"]
    assert not outage["planned"]
    await expect_named_change(sequence)


async def roll_back_before_svcs_has_answered(sequence):
    checks = sequence.cluster["n1"].run.daemon.health_tracker
    checks._poll_if_older = lambda at, then: True
    await apply_a_server_that_never_answers(sequence)


async def apply_a_server_that_fails_to_start(sequence):
    await sequence.faults.apply_defect(sequence.cluster["n1"], "web", FAILS, "--no-rollback")
    await expect_named_change(sequence)


async def expect_named_change(sequence):
    incidents = (await sequence.cluster["n1"].ask(op="incidents", group="web"))["incidents"]
    (incident,) = (one for one in incidents if one["groups"])
    assert "after the change to configuration 2: " in incident["text"]


async def lose_the_leader_after_a_move(sequence):
    await move(sequence)
    sequence.cluster[sequence.cluster["n1"].run.node.leader].kill()
    await asyncio.sleep(2)


async def lose_the_leader_during_a_start(sequence):
    leader = sequence.cluster[sequence.cluster["n1"].run.node.leader]
    (other,) = (one for one in sequence.cluster.machines if one is not leader)
    leader.disable()
    await sequence.cluster.until(lambda: len(other.active_groups()) == 2)
    await asyncio.sleep(6)
    (outage,) = (await other.ask(op="timeline", group=sequence.client.outages[0].group))["outages"]
    assert outage["away_s"] == pytest.approx(sequence.client.outages[0].seconds, abs=0.2)
    leader.enable()


async def report_bad_results_late(sequence):
    """monitord delivers its queue when the resource has restarted, and its check has passed again."""
    await run_command(sequence, "resource restart web.app")
    await asyncio.sleep(0.1)
    for failing_s in (0.3, 0.6):
        fields = {"group": "web", "epoch": 1, "resource": "page", "bad": True, "failing_s": failing_s}
        assert (await sequence.cluster["n1"].ask(op="check-evidence", **fields))["ok"]


async def fail_without_monitord(sequence):
    sequence.cluster["n1"].monitord.kill()
    sequence.client.applications["web"]["n1"].is_hung = True
    await asyncio.sleep(5)
    sequence.cluster["n1"].start_monitord()


async def fail_during_a_suspension(sequence):
    await run_command(sequence, "group suspend web --for 8s --reason test")
    await break_through_a_restart(sequence)
    (incident,) = (await sequence.cluster["n1"].ask(op="incidents", group="web"))["incidents"]
    assert incident["headline"].startswith("health check web.page failed on n1")


async def set_the_clocks_back(sequence):
    sequence.faults.has_set_clock = True
    for machine in sequence.cluster.machines:
        machine.clock.step(-40)
    await asyncio.sleep(3)
    await move(sequence)


async def cut_all_power(sequence):
    for machine in sequence.cluster.machines:
        machine.reset()


@pytest.mark.parametrize(
    "script",
    [
        break_through_a_restart,
        answer_long_after_the_start,
        warm_up_without_monitord,
        suspend_the_monitor_during_a_restart,
        fail_a_late_first_check,
        stop_before_the_confirmation,
        apply_a_server_that_never_answers,
        roll_back_before_svcs_has_answered,
        apply_a_server_that_fails_to_start,
        lose_the_leader_after_a_move,
        lose_the_leader_during_a_start,
        report_bad_results_late,
        fail_without_monitord,
        fail_during_a_suspension,
        set_the_clocks_back,
        cut_all_power,
    ],
)
def test_outputs_agree_with_the_client(tmp_path, script):
    judge(tmp_path, script)


@pytest.mark.parametrize("line", ["resource restart web.app", "group move web"])
def test_stop_is_no_downtime_while_svcadm_fails(tmp_path, line):
    async def script(sequence):
        sequence.cluster["n1"].smf.failure_rate = 1.0
        command = asyncio.ensure_future(run_command(sequence, line))
        await asyncio.sleep(4)
        sequence.cluster["n1"].smf.failure_rate = 0.0
        assert (await command).status == 0

    judge(tmp_path, script)


def test_judge_awaits_the_start_after_its_own_slow_command(tmp_path):
    async def script(sequence):
        await run_command(sequence, "group offline web")
        run_at_once = sequence.faults.run_command

        async def run_late(machine, line):
            await asyncio.sleep(sequence.steady_s)
            return await run_at_once(machine, line)

        sequence.faults.run_command = run_late

    judge(tmp_path, script)


def test_follower_dates_a_loss_that_the_restarted_leader_has_forgotten(tmp_path):
    async def script(sequence):
        assert sequence.cluster["n1"].run.node.leader == "n1"
        sequence.cluster["n3"].reset()
        await asyncio.sleep(1.5)
        sequence.cluster["n1"].kill()

    judge(tmp_path, script, THREE_NODES)


def test_old_report_of_a_lost_owner_does_not_count_when_quorum_returns(tmp_path):
    async def script(sequence):
        for name, reboot_s in (("n1", 9), ("n3", 13)):
            sequence.cluster[name].reboot_s = reboot_s
            sequence.cluster[name].reset()

    judge(tmp_path, script, THREE_NODES)


def test_old_report_of_a_lost_owner_does_not_count_after_a_brief_loss_of_quorum(tmp_path):
    async def script(sequence):
        for name, reboot_s in (("n1", 4.2), ("n3", 9), ("n4", 9)):
            sequence.cluster[name].reboot_s = reboot_s
            sequence.cluster[name].reset()

    judge(tmp_path, script, FOUR_NODES)


def test_journal_stays_true_when_the_only_witness_returns(tmp_path):
    async def script(sequence):
        sequence.cluster["n1"].reboot_s = 14
        for name in ("n2", "n3"):
            sequence.cluster[name].reboot_s = 4
            sequence.cluster[name].reset()

    judge(tmp_path, script, THREE_NODES)


def expect_violation(folder, script, kind):
    with pytest.raises(AssertionError, match=f"(?m)^ *{kind}: "):
        judge(folder, script)


def test_client_notices_health_that_trusts_a_restart(tmp_path, monkeypatch):
    monkeypatch.setattr(service_state, "read_verdict", lambda verdict: service_state.ServiceState("serving", "online"))
    expect_violation(tmp_path, break_through_a_restart, "serving")


def test_client_notices_a_restart_that_is_not_recorded(tmp_path, monkeypatch):
    monkeypatch.setattr(OutageFindings, "list_present", lambda *arguments: ())
    expect_violation(tmp_path, lambda sequence: run_command(sequence, "resource restart web.app"), "missing")


def test_client_notices_a_refused_stop_that_is_recorded(tmp_path, monkeypatch):
    follow_ledger = MeteredOutages._follow_ledger

    def count_every_order(group, step):
        follow_ledger(group, step)
        if step.entry["code"] == "STAYS":
            group._begin(step, "n1")
            group._close(step, "n1", step.at, False)

    monkeypatch.setattr(MeteredOutages, "_follow_ledger", count_every_order)
    expect_violation(tmp_path, lambda sequence: sequence.faults.refuse_stop(sequence.cluster["n1"]), "invented")


def test_client_notices_an_output_with_its_own_figure(tmp_path, monkeypatch):
    describe = availability._describe

    def understate(spans):
        figures = describe(spans)
        return {**figures, "planned_s": max(figures["planned_s"] - 0.1, 0.0)}

    monkeypatch.setattr(availability, "_describe", understate)
    expect_violation(tmp_path, move, "disagreement")


def test_client_notices_an_outage_that_ends_before_the_first_answer(tmp_path, monkeypatch):
    sample = ServiceMeter.sample

    def ignore_first_results(meter, now, assessment, checks, stopped_at):
        sample(meter, now, assessment._replace(warming_up=frozenset()), [], stopped_at)

    monkeypatch.setattr(ServiceMeter, "sample", ignore_first_results)
    expect_violation(tmp_path, answer_long_after_the_start, "upper bound too low")


async def fail_only_without_monitord(sequence):
    sequence.cluster["n1"].monitord.kill()
    await sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 5)
    sequence.cluster["n1"].start_monitord()


def test_outage_that_no_check_has_seen_is_listed_as_unproven(tmp_path, monkeypatch):
    accept_proof = metering._accept_proof

    def prove_without_a_record(meter, sample, records):
        if meter.state is metering.State.DOUBTED:
            meter = meter._replace(state=metering.State.SERVING)
        return accept_proof(meter, sample, records)

    (tmp_path / "sound").mkdir()
    judge(tmp_path / "sound", fail_only_without_monitord)
    monkeypatch.setattr(metering, "_accept_proof", prove_without_a_record)
    expect_violation(tmp_path, fail_only_without_monitord, "unnoticed")


@pytest.mark.parametrize(
    ("script", "change", "kind"),
    [
        (move, {"downtime_s": 4.0}, "too long"),
        (move, {"min_s": 2.0}, "lower bound too high"),
        (move, {"max_s": 0.3}, "upper bound too low"),
        (move, {"max_s": 9.0}, "too wide"),
        (move, {"is_lower_bound": True, "min_s": 0.5, "downtime_s": 0.5}, "needless 'at least'"),
        (break_through_a_restart, {"downtime_s": 4.0}, "too short"),
        (fail_without_monitord, {"max_s": 4.0}, "upper bound too low"),
        (cut_all_power, {"downtime_s": 12.0}, "too long"),
    ],
)
def test_client_notices_a_wrong_figure_on_which_all_outputs_agree(tmp_path, monkeypatch, script, change, kind):
    describe = MeteredOutages._describe
    monkeypatch.setattr(MeteredOutages, "_describe", lambda *given: describe(*given)._replace(**change))
    expect_violation(tmp_path, script, kind)


@pytest.mark.parametrize("verb", ["offline", "move", "restart"])
@pytest.mark.parametrize("victims", [("n1",), ("n1", "n2")], ids="+".join)
def test_owner_that_reboots_before_it_has_followed_an_order_is_sent(tmp_path, verb, victims):
    async def scene(sequence):
        cluster = sequence.cluster
        cluster["n1"].resource("web", "app").stop_s = 3
        command = asyncio.ensure_future(run_command(sequence, f"group {verb} web"))
        await asyncio.sleep(1)
        for name in victims:
            cluster[name].reboot_s = 1
            cluster[name].reset()
        await command
        await asyncio.sleep(25)
        assert any("web" in mail.message.subject for mail in cluster.mailbox)
        await run_command(sequence, "group online web")

    judge(tmp_path, scene)
