"""A client behind a router judges cables, switches and shutdowns: on the product, and on defective products."""

import pytest

from sundog.core.disk_relay import DiskRelay
from sundog.core.lead import timeout_change
from sundog.core.member import reachability
from sundog.daemon.monitors.check_results import CheckResults
from sundog.daemon.reachability import network_watch
from sundog.daemon.reachability.network_watch import NetworkWatch
from virtual.cabling import BOTH, PUBLIC
from virtual.judge import exemptions
from virtual.judge.sequence import JudgedSequence

pytestmark = pytest.mark.full


def judge(folder, scene, shape="cabled pair"):
    sequence = JudgedSequence(1, scene, shape)
    sequence.run(folder)
    return sequence


def expect_violation(folder, scene, kind, shape="cabled pair"):
    with pytest.raises(AssertionError, match=f"(?m)^ *{kind}: "):
        judge(folder, scene, shape)


def find_leader(sequence):
    return sequence.cluster[sequence.cluster["n1"].run.node.leader]


async def pull_cables_of_the_leader(sequence):
    await sequence.faults.pull_cables(find_leader(sequence), 9, BOTH)


async def drop_traffic_for_long(sequence):
    await sequence.faults.drop_traffic(find_leader(sequence), 42, BOTH)


async def drop_traffic_briefly(sequence):
    await sequence.faults.drop_traffic(sequence.cluster["n1"], 12, [PUBLIC])


async def reboot_switch(sequence):
    await sequence.faults.reboot_switch(None, 5, [PUBLIC], [11, 0])


async def reboot_router(sequence):
    await sequence.faults.reboot_router(None, 25)


async def shut_everything_down(sequence):
    await sequence.run_other_fault(sequence.faults.run_command(sequence.cluster["n1"], "group move db"))
    await sequence.run_other_fault(sequence.faults.shut_down_by_ups(None, {"n2": 0, "n1": 4, "w1": 5}, 20))


@pytest.mark.parametrize(
    "scene", [pull_cables_of_the_leader, drop_traffic_for_long, drop_traffic_briefly, reboot_switch, reboot_router]
)
def test_pair_follows_the_network(tmp_path, scene):
    counts = judge(tmp_path, scene).exemptions
    assert not {exemptions.FAULTY_HOST, exemptions.LOST_VOTES, exemptions.FLAPPING} & counts.keys()


def test_shutdown_of_all_voters_is_orderly(tmp_path):
    sequence = judge(tmp_path, shut_everything_down, "cabled pair with a witness")
    assert not any(machine.resets for machine in sequence.cluster.machines)


def test_judge_notices_a_pair_that_does_not_talk_through_its_disk(tmp_path, monkeypatch):
    monkeypatch.setattr(DiskRelay, "attach_notes", lambda *arguments: None)
    expect_violation(tmp_path, pull_cables_of_the_leader, "needless reset")


def test_judge_notices_a_lease_that_is_too_short_for_a_shutdown(tmp_path, monkeypatch):
    monkeypatch.setattr(timeout_change, "_long_lease_s", lambda cluster, *others: cluster.timing.timeout_s)
    expect_violation(tmp_path, shut_everything_down, "reset in a shutdown", "cabled pair with a witness")


def test_judge_notices_a_group_that_stays_on_a_cut_off_node(tmp_path, monkeypatch):
    monkeypatch.setattr(network_watch, "judge_network", lambda *arguments: None)
    expect_violation(tmp_path, drop_traffic_for_long, "stranded")


def test_judge_notices_a_stop_on_old_evidence(tmp_path, monkeypatch):
    publish = NetworkWatch._publish

    def publish_late(watch):
        def publish_old_findings(findings):
            current, watch._findings = watch._findings, findings
            publish(watch)
            watch._findings = current

        watch._daemon.loop.call_later(6, publish_old_findings, watch._findings)

    async def scene(sequence):
        await sequence.faults.drop_traffic(sequence.cluster["n1"], 19, [PUBLIC])

    monkeypatch.setattr(NetworkWatch, "_publish", publish_late)
    expect_violation(tmp_path, scene, "needless stop")


def test_judge_notices_a_stop_for_a_switch_port_that_returns_later(tmp_path, monkeypatch):
    monkeypatch.setattr(reachability, "RETURN_PATIENCE_S", 0.0)
    expect_violation(tmp_path, reboot_switch, "shared fault")


def test_judge_notices_health_that_ignores_a_silent_router(tmp_path, monkeypatch):
    monkeypatch.setattr(NetworkWatch, "start", lambda watch: None)
    expect_violation(tmp_path, reboot_router, "unreported network")


def test_judge_notices_downtime_that_counts_only_from_the_detection(tmp_path, monkeypatch):
    monkeypatch.setattr(CheckResults, "failing_for_s", lambda results, online, name: 0.0)
    expect_violation(tmp_path, drop_traffic_for_long, "upper bound too low")
