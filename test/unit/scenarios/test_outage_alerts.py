"""The operator hears of every outage in time, with its groups and its cause, and of no recovery before it is true."""

import asyncio

import pytest

from sundog.monitord.health_state import GOOD, ProbeResult
from sundog.unavailability import Unavailability
from virtual import threads, two_sites
from virtual.alerts import ALERTS
from virtual.availability.service import SHAPES, Service
from virtual.cluster import run_cluster

pytestmark = pytest.mark.slow

WITHIN_S = 30.0


def run_with_alerts(tmp_path, shape, scene):
    """Play the scene, and check that no OK arrives while the client gets no answer."""

    async def play(cluster):
        def receive(mail):
            if mail.message.level == "ok" and not service.find_server():
                false_oks.append(mail.message.subject)
            list.append(cluster.mailbox, mail)

        false_oks = []
        service = Service(cluster)
        cluster.mailbox.append = receive
        await service.boot()
        assert not cluster.mailbox
        await scene(service, cluster.mailbox)
        assert not false_oks

    run_cluster(tmp_path, SHAPES[shape] + ALERTS, play, boots=False, within_s=86400.0)


async def await_confirmation(machine):
    for _ in range(120):
        if (await machine.status())["health"] == "critical":
            return
        await asyncio.sleep(1)
    pytest.fail("the outage is not confirmed")


async def await_mail(cluster, within_s=WITHIN_S):
    """Return the next message about db."""

    def find():
        return next((mail.message for mail in cluster.mailbox[count:] if "db" in mail.message.groups), None)

    count = len(cluster.mailbox)
    await cluster.until(find, within_s)
    return find()


async def await_all_resolved(cluster):
    """Wait until every alert that was critical is resolved."""

    def are_resolved():
        latest = {mail.message.key: mail.message for mail in cluster.mailbox}
        return all(latest[mail.message.key].resolved for mail in cluster.mailbox if mail.message.level == "critical")

    await cluster.until(are_resolved, 300)


@pytest.mark.full
def test_the_survivor_reports_the_loss_of_the_owner(tmp_path):
    async def scene(service, mailbox):
        service.cut_power(service.owner)
        await asyncio.sleep(WITHIN_S)
        assert [(mail.sender, mail.message.groups) for mail in mailbox] == [(service.owner.name, ["db"])]

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.parametrize(
    "trouble",
    ["dies", *(pytest.param(one, marks=pytest.mark.full) for one in ("hangs", "is refused", "gets no reply"))],
)
def test_an_outage_is_sent_in_time_although_the_sender(tmp_path, trouble):
    async def scene(service, mailbox):
        leader = service.cluster[(await service.owner.status())["leader"]]
        service.has_backend = False
        await await_confirmation(service.owner)
        await asyncio.sleep(8)
        if trouble == "dies":
            service.cut_power(leader)
        elif trouble == "hangs":
            leader.alertd.stop()
        elif trouble == "is refused":
            mailbox.unreached_by.add(leader.name)
        else:
            mailbox.unanswered.add(leader.name)
        message = await await_mail(service.cluster, WITHIN_S - 9)
        assert message.level == "critical" and "the backend does not answer" in message.text

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.full
def test_lost_quorum_names_the_group_and_every_missing_vote(tmp_path):
    async def scene(service, mailbox):
        cluster = service.cluster
        (standby,) = service.standbys
        lost = service.owner
        cluster.partition(["w1"], ["n1", "n2"])
        service.cut_power(lost)
        await await_confirmation(standby)
        message = await await_mail(cluster)
        assert message.level == "critical" and lost.name in message.text and "w1" in message.text
        await asyncio.sleep(120)
        assert len(mailbox) == 1
        service.has_backend = False
        cluster.heal()
        lost.boot()
        await asyncio.sleep(100)
        service.has_backend = True
        await await_all_resolved(cluster)

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.full
def test_the_last_node_reports_lost_quorum_after_its_reset(tmp_path):
    async def scene(service, mailbox):
        cluster = service.cluster
        service.cut_power(*service.standbys)
        cluster.partition(["w1"], ["n1", "n2"])
        await cluster.until(lambda: service.resets, 30)
        await cluster.until(lambda: service.owner.is_on, 200)
        assert (await await_mail(cluster)).level == "critical"

    run_with_alerts(tmp_path, "witness", scene)


def test_the_remote_site_reports_the_loss_of_the_main_site(tmp_path):
    class MonitoredSites(two_sites.SiteCluster):
        has_monitord = True

    async def scene(cluster):
        await cluster.until(lambda: cluster.owners() == ["n1"] * 2 and cluster.is_in_step(), 120)
        await asyncio.sleep(10)
        cluster.lose_east()
        message = await await_mail(cluster)
        assert message.groups == ["db", "web"]
        assert all(word in message.text for word in ("n1", "n2", "w1", "site takeover"))

    run_cluster(tmp_path, two_sites.SOURCE + ALERTS, scene, kind=MonitoredSites)


def test_a_server_that_commits_nothing_is_reported_with_the_diagnosis(tmp_path):
    async def scene(service, mailbox):
        blocked = Unavailability("no-commit", "it completes no commit")
        service.owner.check_results["db.query"] = ProbeResult(GOOD, blocked.detail, unavailable=blocked)
        await await_confirmation(service.owner)
        assert blocked.detail in (await await_mail(service.cluster)).text
        await asyncio.sleep(150)
        service.owner.check_results.clear()
        await await_all_resolved(service.cluster)
        assert [mail.message.level for mail in mailbox] == ["critical", "ok"]

    run_with_alerts(tmp_path, "single", scene)


@pytest.mark.full
@pytest.mark.parametrize("fault", ["check", "start"])
def test_a_lasting_fault_after_a_restart_is_sent_and_its_retries_are_not(tmp_path, fault):
    def set_fault(service, is_present):
        service.has_backend = not (is_present and fault == "check")
        for machine in service.machines:
            machine.resource("db", "app").start_error = "no such file" if is_present and fault == "start" else ""

    async def scene(service, mailbox):
        service.owner.resource("db", "app").is_active = False
        assert (await await_mail(service.cluster, 90)).resolved
        set_fault(service, True)
        service.owner.resource("db", "app").is_active = False
        await await_confirmation(service.owner)
        assert (await await_mail(service.cluster)).level == "critical"
        await asyncio.sleep(400)
        assert len(mailbox) <= 5
        set_fault(service, False)
        await await_all_resolved(service.cluster)

    run_with_alerts(tmp_path, "disk", scene)


@pytest.mark.full
def test_a_standby_that_was_only_cut_off_closes_its_alert(tmp_path):
    async def scene(service, mailbox):
        (standby,) = service.standbys
        service.cluster.partition([standby.name], [service.owner.name, "w1"])
        await await_mail(service.cluster, 40)
        service.cluster.heal()
        await await_all_resolved(service.cluster)

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.full
def test_slow_planned_work_is_no_outage(tmp_path):
    async def scene(service, mailbox):
        for machine in service.machines:
            machine.resource("db", "app").start_s = 25
        former = service.owner
        assert (await former.sundog("group", "move", "db")).status == 0
        former.shut_down(is_reboot=True)
        await asyncio.sleep(170)
        assert not [mail.message.subject for mail in mailbox if mail.message.level == "critical"]

    run_with_alerts(tmp_path, "witness", scene)


@pytest.mark.parametrize("method", ["during_stop", pytest.param("during_start", marks=pytest.mark.full)])
def test_planned_work_that_keeps_a_group_down_for_five_minutes_is_sent(tmp_path, method):
    async def scene(service, mailbox):
        for machine in service.machines:
            for name in ("data", "app"):
                setattr(machine.resource("db", name), method, lambda: threads.sleep(170))
        await service.owner.sundog("group", "move", "db", "--no-wait")
        await asyncio.sleep(290)
        assert not mailbox
        assert (await service.machines[0].status())["health"] == "degraded"
        message = await await_mail(service.cluster)
        assert message.level == "critical" and "db" in message.subject
        for machine in service.machines:
            worst = (await machine.status())["problems"][0]
            assert (worst["code"], worst["severity"], worst["planned"]) == ("group-in-transition", "critical", False)
        await await_all_resolved(service.cluster)

    run_with_alerts(tmp_path, "witness", scene)


def test_orderly_stop_without_quorum_is_no_failure(tmp_path):
    async def scene(service, mailbox):
        cluster = service.cluster
        owner = service.owner
        service.standbys[0].shut_down()
        await cluster.until(lambda: not service.standbys[0].is_on, 60)
        await asyncio.sleep(3)
        cluster.device("w1").error = "it is off"
        await asyncio.sleep(1)
        owner.shut_down()
        await cluster.until(lambda: not owner.is_on, 60)
        assert not owner.resets and "RESOURCE-ILL" not in owner.codes()
        assert {mail.message.key for mail in mailbox} <= {"no-quorum/cluster/shop"}

    run_with_alerts(tmp_path, "witness", scene)
