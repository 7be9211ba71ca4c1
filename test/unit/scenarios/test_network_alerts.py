"""A standby that keeps losing its networks keeps one alert open, and one fault of a network opens few."""

import asyncio

import pytest

from unit.scenarios.test_outage_alerts import await_mail, run_with_alerts
from virtual.cabling import BOTH
from virtual.judge.sequence import JudgedSequence

pytestmark = pytest.mark.full


async def cut_off_standby(service, has_mail, down_s=90, up_s=70):
    (standby,) = service.standbys
    cluster = service.cluster
    cluster.partition([standby.name], [service.owner.name, "w1"])
    cluster.mailbox.unreached_by = set() if has_mail else {standby.name}
    await asyncio.sleep(down_s)
    cluster.heal()
    cluster.mailbox.unreached_by = set()
    await asyncio.sleep(up_s)


@pytest.mark.parametrize("has_mail", [False, True])
def test_a_flapping_standby_falls_silent_and_an_outage_is_still_sent(tmp_path, has_mail):
    async def scene(service, mailbox):
        for _ in range(3):
            await cut_off_standby(service, has_mail)
        count = len(mailbox)
        await cut_off_standby(service, has_mail, up_s=45)
        assert [mail.message.subject for mail in mailbox[count:]] == []
        assert sum("is flapping" in mail.message.subject for mail in mailbox) == 1
        assert has_mail or not [mail.message.subject for mail in mailbox if "quorum" in mail.message.subject]
        service.cut_power(service.owner)
        assert "db failed over" in (await await_mail(service.cluster)).subject

    run_with_alerts(tmp_path, "witness", scene)


def test_the_reboot_of_a_switch_opens_alerts_only_for_the_outages_and_the_network(tmp_path):
    async def scene(sequence):
        await asyncio.sleep(3)
        await sequence.faults.reboot_switch(None, 50, BOTH, [11, 0])
        await asyncio.sleep(20)

    sequence = JudgedSequence(1, scene, "cabled pair")
    sequence.run(tmp_path)
    assert {mail.message.problem["code"] for mail in sequence.cluster.mailbox if mail.message.problem} == {
        "network-impaired"
    }


def test_a_real_loss_of_quorum_is_sent_although_the_alert_of_a_flapping_standby_is_open(tmp_path):
    async def scene(service, mailbox):
        for _ in range(3):
            await cut_off_standby(service, True, down_s=45, up_s=70)
        assert any("is flapping" in mail.message.subject for mail in mailbox)
        service.cluster.partition(["w1"], ["n1", "n2"])
        service.cut_power(service.owner)
        assert (await await_mail(service.cluster, 120)).level == "critical"

    run_with_alerts(tmp_path, "witness", scene)
