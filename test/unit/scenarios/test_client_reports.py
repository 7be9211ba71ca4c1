"""A simulated client judges the states and mails of the nodes: in scripted cases, and on defective products."""

import asyncio

import pytest

from sundog import alert, runtime
from sundog.cli import explain
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon.service_verdicts import ServiceVerdicts
from sundog.health import group_problems, service_state
from sundog.monitord.health_state import UNKNOWN, ProbeResult
from virtual import threads
from virtual.judge.applications import BLOCKED, FAILS
from virtual.judge.outputs import read_outputs
from virtual.judge.sequence import JudgedSequence
from virtual.judge.shapes import CHECK_INTERVAL_S

pytestmark = pytest.mark.slow
#: n1 runs web, and n2 runs db.
TWO_NODES = "two nodes and a witness"


def judge(folder, script, shape=TWO_NODES):
    JudgedSequence(2, script, shape).run(folder)


async def run_command(sequence, line):
    return await sequence.faults.run_command(sequence.cluster["n1"], line)


async def block_clients(sequence):
    await sequence.faults.block_clients(None, 8, "web")


async def block_clients_beyond_the_first_mail(sequence):
    await sequence.faults.block_clients(None, 35, "web")


async def stall_backend(sequence):
    await sequence.faults.stall_backend(None, 9, "db")


async def warm_up(sequence):
    sequence.client.applications["web"]["n2"].warm_up_s = 3.5
    await run_command(sequence, "group move web")


async def fail_without_monitord(sequence):
    sequence.cluster["n1"].monitord.kill()
    await sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 9)
    sequence.cluster["n1"].start_monitord()


async def restart_the_unhealthy_owner(sequence):
    cluster = sequence.cluster
    applications = sequence.client.applications["db"].values()
    for one in applications:
        one.breakages += 1
    await cluster.until(lambda: cluster.entry("n1", "db").is_unhealthy, 90)
    cluster[cluster.entry("n1", "db").owner].kill()
    await asyncio.sleep(8)
    for one in applications:
        one.breakages -= 1


async def lose_quorum(sequence):
    await sequence.faults.lose_quorum(None, 45)


async def lose_site(sequence):
    await sequence.faults.lose_site(None, 45)


async def suspend_during_a_failing_change(sequence):
    change = asyncio.ensure_future(sequence.faults.apply_defect(sequence.cluster["n1"], "web", FAILS, "--rollback"))
    await sequence.cluster.until(lambda: "web" in sequence.client.current)
    await run_command(sequence, "group suspend web --for 8s --reason test")
    await change


async def lose_an_owner_before_its_start_is_registered(sequence):
    cluster = sequence.cluster
    await run_command(sequence, "group move web --node n2 --no-wait")
    await cluster.until(lambda: cluster["n2"].resource("web", "app").is_active)
    cluster.isolate("n2")
    await cluster.until(lambda: cluster["n2"].resets)
    cluster.heal()


async def reboot_an_owner_during_an_election(sequence):
    sequence.cluster["n3"].reboot_s = 2
    sequence.cluster["n3"].reset()
    await asyncio.sleep(1.5)
    sequence.cluster["n1"].kill()


async def move_a_blocked_group_slowly(sequence):
    sequence.cluster["n1"].resource("web", "app").stop_s = 4
    blockage = asyncio.ensure_future(block_clients(sequence))
    await asyncio.sleep(5)
    move = asyncio.ensure_future(run_command(sequence, "group move web"))
    await asyncio.sleep(2.5)
    assert (await sequence.cluster["n2"].status())["health"] == "critical"
    await asyncio.gather(blockage, move)


async def roll_back_slowly(sequence):
    sequence.cluster["n2"].resource("db", "server").start_s = 5
    await sequence.faults.apply_defect(sequence.cluster["n1"], "db", FAILS, "--rollback")


async def flap(sequence):
    for _ in range(5):
        await sequence.faults.block_clients(None, 6, "web")
        await asyncio.sleep(14)
    assert len(sequence.cluster.mailbox) <= 4


async def restart_before_the_second_try(sequence):
    blockage = asyncio.ensure_future(block_clients(sequence))
    await sequence.cluster.until(lambda: sequence.cluster.trace[-1].endswith("web.page fails"))
    await asyncio.sleep(1.8)
    await run_command(sequence, "group restart web")
    await blockage


async def restart_after_timeouts(sequence):
    application = sequence.client.applications["web"]["n1"]
    application.is_hung = True
    application.is_silent = True
    await asyncio.sleep(6)
    await run_command(sequence, "group restart web")


async def reboot_the_leader_with_a_slow_clock(sequence):
    leader = sequence.cluster[sequence.cluster["n1"].run.node.leader]
    sequence.faults.has_set_clock = True
    leader.reboot_s = 1
    leader.reset()
    leader.clock.step(-9)


async def boot_beside_a_node_with_an_old_report(sequence):
    for name, reboot_s in (("n1", 20), ("n3", 8)):
        sequence.cluster[name].reboot_s = reboot_s
        sequence.cluster[name].reset()


async def hear_the_lost_owner_before_it_joins(sequence):
    cluster = sequence.cluster
    for name, reboot_s in (("n1", 9), ("n3", 10)):
        cluster[name].reboot_s = reboot_s
        cluster[name].reset()
    cluster.partition(["n1"], ["n3"])
    await asyncio.sleep(13)
    cluster.heal()


async def roll_back_while_a_dependent_waits(sequence):
    await sequence.faults.apply_defect(sequence.cluster["n1"], "db", FAILS, "--rollback")


async def time_out_after_a_move(sequence):
    application = sequence.client.applications["web"]["n2"]
    application.is_silent = True
    await asyncio.gather(sequence.faults.break_for([application], 8), run_command(sequence, "group move web"))


async def fail_over_ahead_of_the_history(sequence):
    """Only the ledger tells the new owner which check has failed."""
    applications = sequence.client.applications["web"]
    applications["n1"].breakages = 1
    applications["n2"].warm_up_s = 3.5
    await sequence.cluster.until(lambda: applications["n2"].is_answering, 90)


async def take_offline_before_the_fencing(sequence):
    sequence.cluster["n2"].power_off()
    await run_command(sequence, "group offline db")
    await asyncio.sleep(6)
    sequence.cluster["n2"].power_on()


async def lose_the_owner_during_a_restart(sequence):
    sequence.cluster["n2"].power_off()
    await run_command(sequence, "group restart db")
    sequence.cluster["n2"].power_on()
    (outage,) = (await sequence.cluster["n1"].ask(op="timeline", group="db"))["outages"]
    assert not outage["planned"]


async def lose_the_owner_during_a_move(sequence):
    """The move waits for the owner's check, and must not interrupt the group again after its failover."""
    cluster = sequence.cluster
    owner = cluster[cluster.entry("n1", "db").owner]
    other = next(machine for machine in cluster.machines if machine is not owner)
    owner.power_off()
    await sequence.faults.run_command(other, "group move db")
    owner.power_on()
    (outage,) = (await other.ask(op="timeline", group="db"))["outages"]
    assert not outage["planned"]


async def reboot_the_second_owner_of_a_hung_group(sequence):
    cluster = sequence.cluster
    stall = asyncio.ensure_future(sequence.faults.stall_backend(None, 62, "web"))
    await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
    cluster["n2"].reboot_s = 2
    cluster["n2"].reset()
    await stall


async def stay_blocked_beyond_a_suspension(sequence):
    standby = sequence.cluster["n2"]
    await run_command(sequence, "group suspend web --for 8s --reason test")
    blockage = asyncio.ensure_future(sequence.faults.block_clients(None, 12, "web"))
    await asyncio.sleep(1)
    await sequence.cluster.until(lambda: not standby.run.node.ledger.maintenance)
    assert (await standby.status())["health"] != "ok"
    await blockage


async def disable_a_group_without_a_leader(sequence):
    cluster = sequence.cluster
    owner = cluster["n1"]
    cluster["n2"].power_off()
    await asyncio.sleep(20)  # n1 gets a long lease
    loss = asyncio.ensure_future(sequence.faults.lose_quorum(None, 25))
    await cluster.until(lambda: owner.run.node.leader is None)
    ordered_at = cluster.scheduler.now
    owner.smf.stop([owner.smf.find_unit("web")])
    await loss
    await cluster.until(lambda: cluster.entry("n1", "web").state == "offline")
    sequence.faults.commands.append((["group", "offline", "web"], None, ordered_at, cluster.scheduler.now))
    await run_command(sequence, "group online web")
    cluster["n2"].power_on()


async def lose_the_owner_during_a_change(sequence):
    cluster = sequence.cluster
    path = cluster.tmp_path / "changed.yaml"
    path.write_text(cluster["n1"].run.node.cluster.source.replace("/opt/db ", "/opt/db 7"))
    change = asyncio.ensure_future(run_command(sequence, f"apply {path} --yes"))
    await cluster.until(lambda: cluster.entry("n1", "db").state == "stopping")
    cluster["n2"].reboot_s = 2
    cluster["n2"].reset()
    await change
    (outage,) = (await cluster["n1"].ask(op="timeline", group="db"))["outages"]
    assert not outage["planned"]


async def recover_unchecked_after_a_freeze(sequence):
    owner = sequence.cluster["n1"]
    await run_command(sequence, "monitor freeze web.page --for 8s --reason test")
    breakage = asyncio.ensure_future(sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 9.5))
    await asyncio.sleep(7)
    owner.monitord.kill()
    await breakage
    await asyncio.sleep(1)
    owner.start_monitord()


@pytest.mark.full
@pytest.mark.parametrize(
    ("script", "shape"),
    [
        (recover_unchecked_after_a_freeze, TWO_NODES),
        (lose_the_owner_during_a_change, "after"),
        (disable_a_group_without_a_leader, "after"),
        (stay_blocked_beyond_a_suspension, TWO_NODES),
        (reboot_the_second_owner_of_a_hung_group, TWO_NODES),
        (lose_the_owner_during_a_restart, TWO_NODES),
        (lose_the_owner_during_a_move, "three nodes"),
        (take_offline_before_the_fencing, "two nodes, a disk and fencing"),
        (time_out_after_a_move, TWO_NODES),
        (fail_over_ahead_of_the_history, TWO_NODES),
        (roll_back_while_a_dependent_waits, "after"),
        (hear_the_lost_owner_before_it_joins, "three nodes"),
        (suspend_during_a_failing_change, TWO_NODES),
        (lose_an_owner_before_its_start_is_registered, "three nodes"),
        (reboot_an_owner_during_an_election, "three nodes"),
        (move_a_blocked_group_slowly, TWO_NODES),
        (roll_back_slowly, TWO_NODES),
        (flap, TWO_NODES),
        (restart_before_the_second_try, TWO_NODES),
        (restart_after_timeouts, TWO_NODES),
        (reboot_the_leader_with_a_slow_clock, TWO_NODES),
        (boot_beside_a_node_with_an_old_report, "three nodes"),
        (block_clients, TWO_NODES),
        (block_clients_beyond_the_first_mail, TWO_NODES),
        (stall_backend, TWO_NODES),
        (stall_backend, "after"),
        (warm_up, TWO_NODES),
        (fail_without_monitord, TWO_NODES),
        (restart_the_unhealthy_owner, TWO_NODES),
        (lose_quorum, "ping targets"),
        (lose_site, "sites"),
    ],
)
def test_reports_agree_with_the_client(tmp_path, script, shape):
    judge(tmp_path, script, shape)


@pytest.mark.full
def test_stop_does_not_hide_a_failed_monitor_that_awaits_the_check_of_its_resource(tmp_path):
    async def script(sequence):
        owner = sequence.cluster["n1"]
        bad_results = owner.run.daemon.health_tracker.bad_results
        breakage = asyncio.ensure_future(sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 7))
        await sequence.cluster.until(lambda: bad_results.find("web", "page"))
        run_check = owner.run_check
        owner.run_check = lambda order: ProbeResult(UNKNOWN, "busy") if order.resource == "app" else run_check(order)
        await sequence.cluster.until(lambda: (run := bad_results.find("web", "page")).last_at > run.first_at)
        await asyncio.sleep(0.2)
        assert "RESTARTING" not in owner.codes()
        await run_command(sequence, "group move web")
        owner.run_check = run_check
        await breakage
        [outage] = (await owner.ask(op="timeline", group="web"))["outages"]
        assert not outage["planned"]
        await sequence.cluster.until(lambda: sequence.cluster.mailbox, 60)

    judge(tmp_path, script)


@pytest.mark.full
def test_late_alert_about_an_offline_group_says_that_it_serves_again(tmp_path):
    async def script(sequence):
        blockage = asyncio.ensure_future(sequence.faults.block_clients(None, 30, "web"))
        await asyncio.sleep(28)
        await run_command(sequence, "group offline web")
        await blockage
        await run_command(sequence, "group online web")
        await asyncio.sleep(20)
        mails = [line for line in sequence.cluster.trace if "MAIL" in line]
        assert mails[-1].endswith("web was taken offline as requested; serving again: web"), mails

    judge(tmp_path, script)


@pytest.mark.full
def test_health_is_critical_while_a_bad_result_awaits_the_units(tmp_path):
    async def script(sequence):
        sequence.cluster["n1"].run.daemon.health_tracker._poll_if_older = lambda at, then: True
        await sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 5)
        assert (await sequence.cluster["n1"].status())["health"] == "critical"  # although the poll never comes

    judge(tmp_path, script)


@pytest.mark.full
@pytest.mark.parametrize("setting", ["within: 20s", "within: 20s, on_timeout: recover"])
@pytest.mark.parametrize("answers_again", [False, True])
def test_stop_during_a_hanging_check_counts_the_hang(tmp_path, setting, answers_again):
    async def script(sequence):
        if answers_again:
            await sequence.faults.stall_backend(None, 6, "web")
            await asyncio.sleep(1)
            await run_command(sequence, "group restart web")
        else:
            await restart_after_timeouts(sequence)
        (outage,) = (await sequence.cluster["n1"].ask(op="timeline", group="web"))["outages"]
        assert outage["away_s"] == pytest.approx(sequence.client.outages[-1].seconds, abs=2)
        sequence.watch.statements.clear()  # their judge expects the usual timeout

    sequence = JudgedSequence(2, script, TWO_NODES)
    source = sequence._build_source().replace("within: 1s, start_wait", f"{setting}, start_wait")
    sequence._build_source = lambda: source
    sequence.run(tmp_path)


@pytest.mark.full
def test_group_whose_clients_are_blocked_is_not_logged_as_answering(tmp_path):
    async def script(sequence):
        def has_answered():
            entries = sequence.cluster["n2"].entries
            return any((one["code"], one["group"]) == ("GROUP-ANSWERS", "web") for one in entries)

        blockage = sequence.faults.block_clients(None, 15, "web")
        await asyncio.gather(blockage, run_command(sequence, "group move web --no-wait"))
        assert not has_answered()
        await sequence.cluster.until(has_answered, 5)

    judge(tmp_path, script)


@pytest.mark.full
@pytest.mark.parametrize(("is_hung", "is_checked_again"), [(True, False), (False, False), (False, True)])
def test_move_of_an_unwatched_group_gives_a_lower_bound(tmp_path, is_hung, is_checked_again):
    async def script(sequence):
        owner = sequence.cluster["n1"]
        owner.monitord.kill()
        sequence.client.applications["web"]["n1"].is_hung = is_hung
        await asyncio.sleep(5)
        if is_checked_again:
            owner.start_monitord()
            await asyncio.sleep(3)
        await run_command(sequence, "group move web")
        if not is_checked_again:
            owner.start_monitord()
        (outage,) = (await owner.ask(op="timeline", group="web"))["outages"]
        assert outage["at_least"] != is_checked_again

    judge(tmp_path, script)


# ---- defective products


def expect_violation(folder, script, kind):
    with pytest.raises(AssertionError, match=f"(?m)^ *{kind}"):
        judge(folder, script)


def take_for_a_pass(monkeypatch, is_taken):
    passes = CheckEvidence.passes.fget
    monkeypatch.setattr(CheckEvidence, "passes", property(lambda check: passes(check) or is_taken(check)))


@pytest.mark.parametrize(
    ("script", "is_taken", "kind"),
    [
        pytest.param(fail_without_monitord, lambda check: not check.is_running, "serving:", id="no checks"),
        pytest.param(warm_up, lambda check: check.is_starting, "serving:", id="first check", marks=pytest.mark.full),
        pytest.param(stall_backend, lambda check: not check.failure, "serving:", id="timeout", marks=pytest.mark.full),
        pytest.param(
            restart_the_unhealthy_owner,
            lambda check: check.result is None,
            "false recovery:",
            id="no result",
            marks=pytest.mark.full,
        ),
    ],
)
def test_client_notices_missing_evidence_that_counts_as_health(tmp_path, monkeypatch, script, is_taken, kind):
    take_for_a_pass(monkeypatch, is_taken)
    expect_violation(tmp_path, script, kind)


@pytest.mark.full
def test_client_notices_that_blocked_clients_are_only_a_warning(tmp_path, monkeypatch):
    monkeypatch.setattr(CheckEvidence, "failure", None)
    monkeypatch.setattr(group_problems, "find_unexplained_doubts", lambda *arguments: ())
    expect_violation(tmp_path, block_clients, "health:")


@pytest.mark.full
def test_client_notices_a_new_owner_that_forgets_the_failed_check(tmp_path, monkeypatch):
    monkeypatch.setattr(ServiceVerdicts, "_begin_assessment", lambda *arguments: ServiceAssessment())
    expect_violation(tmp_path, fail_over_ahead_of_the_history, "not critical:")


@pytest.mark.full
def test_client_notices_an_ordered_restart_that_hides_a_failure(tmp_path, monkeypatch):
    def read_only_the_ledger(group, entry, evidence):
        return service_state.read_ledger_entry(entry, evidence.ledger)

    monkeypatch.setattr(service_state, "_read_transition", read_only_the_ledger)
    expect_violation(tmp_path, roll_back_slowly, "not critical:")


@pytest.mark.full
def test_client_notices_an_alarm_about_a_group_that_answers(tmp_path):
    async def script(sequence):
        application = sequence.client.applications["db"]["n2"]
        application.run_check = lambda order: BLOCKED
        await asyncio.sleep(15)
        del application.run_check

    expect_violation(tmp_path, script, "false alarm:")


@pytest.mark.full
def test_client_notices_an_explanation_with_its_own_state(tmp_path, monkeypatch):
    monkeypatch.setattr(explain, "_describe", lambda group, explanation: [f"{group} is {explanation['state']}"])
    expect_violation(tmp_path, block_clients, "disagreement: .* explain prints")


@pytest.mark.full
def test_client_notices_a_node_with_its_own_state(tmp_path, monkeypatch):
    read_verdict = service_state.read_verdict

    def read_differently(verdict):
        return service_state.NOT_ASSESSED if runtime.current().host.name == "n2" else read_verdict(verdict)

    monkeypatch.setattr(service_state, "read_verdict", read_differently)
    expect_violation(tmp_path, block_clients, "disagreement: .* n2 says unknown")


@pytest.mark.full
def test_client_notices_a_late_mail(tmp_path):
    async def script(sequence):
        mailbox = sequence.cluster.mailbox
        mailbox.unreached_by.update(("n1", "n2"))
        await block_clients_beyond_the_first_mail(sequence)
        mailbox.unreached_by.clear()
        await sequence.cluster.until(lambda: mailbox, 70)

    expect_violation(tmp_path, script, "no mail:")


@pytest.mark.full
@pytest.mark.parametrize(("subject", "kind"), [("CRITICAL: n1 has a problem", "no mail:"), ("OK: web", "false OK:")])
def test_client_notices_a_wrong_subject(tmp_path, monkeypatch, subject, kind):
    monkeypatch.setattr(alert.Message, "subject", subject)
    expect_violation(tmp_path, block_clients_beyond_the_first_mail, kind)


@pytest.mark.full
def test_heartbeats_that_waited_for_a_stalled_leader_do_not_shorten_the_downtime(tmp_path, monkeypatch):
    async def script(sequence):
        cluster = sequence.cluster
        cluster["n1"].coordinator.stop()
        await asyncio.sleep(2)
        cluster["n2"].reboot_s = 4
        cluster["n2"].reset()
        await asyncio.sleep(5)
        cluster["n1"].coordinator.resume()

    monkeypatch.setattr("virtual.judge.sequence._SCRIPT_TIMEOUT_S", 10.0)
    judge(tmp_path, script)


@pytest.mark.full
def test_failure_during_the_search_that_refuses_a_stop_is_recovered(tmp_path):
    def find_holders_slowly(group, name):
        if name != "data":
            return []
        threads.sleep(4.5)
        return ["4711 (bash)"]

    async def script(sequence):
        host = sequence.cluster["n1"].smf
        host.holders = find_holders_slowly
        sequence.client.applications["web"]["n1"].is_hung = True
        assert (await run_command(sequence, "group move web")).status == 1
        host.holders = lambda group, name: []
        await sequence.cluster.until(lambda: not sequence.client.current, 3)

    judge(tmp_path, script)


@pytest.mark.full
def test_start_whose_checks_time_out_until_a_suspension_ends_gives_a_lower_bound(tmp_path):
    async def script(sequence):
        restart = asyncio.ensure_future(run_command(sequence, "group restart web"))
        await sequence.cluster.until(lambda: "web" in sequence.client.current)
        stall = asyncio.ensure_future(sequence.faults.stall_backend(None, 18, "web"))
        await asyncio.sleep(6)
        await run_command(sequence, "group suspend web --for 8s --reason test")
        await asyncio.gather(restart, stall)

    judge(tmp_path, script)


@pytest.mark.full
def test_expired_suspension_does_not_wait_for_a_node_that_is_declared_down(tmp_path):
    async def script(sequence):
        await run_command(sequence, "group suspend web --for 8s --reason test")
        await asyncio.sleep(7)
        sequence.client.applications["web"]["n1"].is_hung = True
        await sequence.faults.stay_off(sequence.cluster["n2"], 22)

    judge(tmp_path, script)


def test_check_that_fails_after_a_crash_does_not_date_the_outage_from_its_last_pass(tmp_path):
    async def script(sequence):
        cluster = sequence.cluster
        application = sequence.client.applications["db"]["n2"]
        run_check = application.run_check
        checked_at = []
        application.run_check = lambda order: checked_at.append(cluster.scheduler.now) or run_check(order)
        cluster["n2"].resource("db", "server").stop_s = 0.5
        await cluster.until(lambda: len(checked_at) == 2, 10)
        await asyncio.sleep(checked_at[1] + CHECK_INTERVAL_S - 0.2 - cluster.scheduler.now)
        sequence.faults._crash("db", "server")
        await asyncio.sleep(10)
        (recorded,) = (await read_outputs(cluster["n2"])).figures["record"]
        (seen,) = sequence.client.outages
        assert recorded.began_at == pytest.approx(seen.began_at, abs=0.15)

    judge(tmp_path, script)


def test_application_that_recovers_while_smf_is_unavailable_serves_and_is_not_restarted(tmp_path):
    async def script(sequence):
        smf = sequence.cluster["n1"].smf
        smf.failure_rate = 1.0
        await sequence.faults.break_for([sequence.client.applications["web"]["n1"]], 7)
        await asyncio.sleep(12)
        smf.failure_rate = 0.0
        await asyncio.sleep(10)
        assert len(sequence.client.outages) == 1

    judge(tmp_path, script)


@pytest.mark.parametrize("lost", [["n2"], ["n1", "n2"]])
def test_planned_restart_that_the_loss_of_a_node_prolongs_is_reported(tmp_path, lost):
    async def script(sequence):
        cluster = sequence.cluster
        sequence.faults.changes = ["server"]
        apply = asyncio.ensure_future(sequence.faults.apply(cluster["n2"]))
        await cluster.until(lambda: cluster.entry("n1", "db").state == "offline")
        await asyncio.gather(apply, *(sequence.faults.stay_off(cluster[name], 15) for name in lost))
        await cluster.until(lambda: any("db" in mail.message.groups for mail in cluster.mailbox), 60)

    judge(tmp_path, script)


def test_start_that_fails_while_a_switchover_waits_for_it_is_critical(tmp_path):
    async def script(sequence):
        apply = asyncio.ensure_future(sequence.faults.apply_defect(sequence.cluster["n1"], "web", FAILS, "--rollback"))
        await asyncio.sleep(1.5)
        await asyncio.gather(apply, run_command(sequence, "group move web"))

    judge(tmp_path, script)


def test_history_whose_disk_hangs_stalls_no_coordinator_and_loses_nothing(tmp_path, monkeypatch):
    def hanging(method, until):
        def call(*arguments):
            threads.sleep(max(until - runtime.current().time(), 0.0))
            return method(*arguments)

        return call

    async def script(sequence):
        until = runtime.current().time() + 60
        for name in ("add", "merge", "merge_totals", "renew_checkpoint", "digests", "page"):
            monkeypatch.setattr(HistoryStore, name, hanging(getattr(HistoryStore, name), until))
        began_at = sequence.cluster.scheduler.now
        sequence.client.cut_off["n2"].spans.append([began_at, began_at + 60])  # the leader gets none of its records
        for node in ("n2", "n1"):
            assert (await run_command(sequence, f"group move web --node {node}")).status == 0
            assert sequence.client.hosts["web"] == node
        assert runtime.current().time() < until
        await asyncio.sleep(70)
        for machine in sequence.cluster.machines:
            assert len((await machine.ask(op="timeline", group="web"))["outages"]) == 2

    judge(tmp_path, script)
