"""Troubles that are common in monitoring: false recoveries, lost alerts, and alarms without an outage."""

from asyncio import sleep

import pytest

from sundog.monitord.health_state import GOOD, ProbeResult
from sundog.unavailability import Unavailability
from unit.scenarios.test_outage_alerts import await_all_resolved, await_mail, run_with_alerts

pytestmark = pytest.mark.slow


def block_clients(machine, check="query", code="no-commit"):
    machine.check_results[f"db.{check}"] = ProbeResult(GOOD, unavailable=Unavailability(code, f"{check} finds {code}"))


async def repair(service):
    service.owner.check_results.clear()
    await await_all_resolved(service.cluster)


async def suspend(machine, duration):
    assert (await machine.sundog("resource", "suspend", "db.app", "--for", duration, "--reason", "work")).status == 0


def test_each_further_finding_during_an_outage_is_sent_once(tmp_path):
    async def scene(service, mailbox):
        for check, code in ("query", "no-commit"), ("query", "no-connection"), ("data", "no-space"):
            block_clients(service.owner, check, code)
            assert f"{check} finds {code}" in (await await_mail(service.cluster)).text.splitlines()[0]
        block_clients(service.owner)
        await sleep(20)
        await repair(service)
        assert [mail.message.level for mail in mailbox] == ["critical"] * 3 + ["ok"]

    run_with_alerts(tmp_path, "single", scene)


@pytest.mark.full
def test_failover_to_a_server_that_commits_nothing_is_sent_with_the_diagnosis(tmp_path):
    async def scene(service, mailbox):
        block_clients(*service.standbys)
        service.cut_power(service.owner)
        await sleep(45)
        assert {mail.message.level for mail in mailbox} == {"critical"}
        assert "query finds no-commit" in mailbox[-1].message.text
        assert "query finds no-commit" in (await service.cluster["n2"].sundog("health")).out

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.full
def test_restarts_of_the_daemons_neither_resolve_nor_repeat_an_alert(tmp_path):
    async def scene(service, mailbox):
        owner = service.owner
        block_clients(owner)
        await await_mail(service.cluster)
        for process in owner.alertd, owner, owner.monitord:
            await sleep(20)
            process.kill()
        owner.start_monitord()
        await sleep(40)
        assert len(mailbox) == 1
        await repair(service)

    run_with_alerts(tmp_path, "single", scene)


@pytest.mark.full
def test_suspension_loses_neither_a_failure_nor_a_recovery(tmp_path):
    async def scene(service, mailbox):
        await suspend(service.owner, "1m")
        block_clients(service.owner)
        await sleep(59)
        assert not mailbox
        await await_mail(service.cluster)
        await suspend(service.owner, "1h")
        await sleep(20)
        assert len(mailbox) == 1
        await repair(service)

    run_with_alerts(tmp_path, "single", scene)


@pytest.mark.full
def test_clients_that_are_blocked_from_the_boot_count_as_downtime(tmp_path):
    async def scene(service, mailbox):
        owner = service.owner
        owner.reboot_s = 5
        owner.shut_down(is_reboot=True)
        block_clients(owner)
        await sleep(65)
        await repair(service)
        outages = (await owner.ask(op="timeline", group="db"))["outages"]
        assert outages[-1]["away_s"] == pytest.approx(60, abs=5)

    run_with_alerts(tmp_path, "single", scene)


@pytest.mark.full
def test_different_outage_just_after_a_repair_is_a_new_incident(tmp_path):
    async def scene(service, mailbox):
        for code in "no-commit", "no-connection":
            block_clients(service.owner, code=code)
            assert code in (await await_mail(service.cluster)).facts["cause"]
            await repair(service)
        assert len({mail.message.key for mail in mailbox}) == 2

    run_with_alerts(tmp_path, "single", scene)
