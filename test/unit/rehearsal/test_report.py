"""A rehearsal finds the known weak points of a configuration, and no others."""

from random import Random

import pytest

from sundog.config.load import parse
from sundog.incident.start_stop_durations import GroupDurations
from sundog.rehearsal.faults import single_faults
from sundog.rehearsal.report import rehearse
from sundog.rehearsal.simulation_run import SimulationRun
from sundog.resource import parameters
from unit.two_nodes import TWO, WITNESS

pytestmark = pytest.mark.slow

WEB = "groups:\n  web: {nodes: [n1, n2], resources: {app: {type: exec, start: /bin/app}}}\n"
ADDRESS = WEB.replace("exec, start: /bin/app", "floating-ip, address: 10.0.0.9/24")
DISK = TWO + "quorum: {holders: {d1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}\n"
PING = TWO + "quorum: {arbiter: ping, targets: [10.0.0.254]}\n"
IPMI = "fence:\n" + "".join(
    f"  n{n}: [{{type: ipmi, address: 10.8.0.{n}, user: u, password_file: /p}}]\n" for n in "12"
)
TIMES = {"web": GroupDurations([30.0], [2.0], [7.0])}


def cluster(text):
    return parse(text, name="c.yaml", types=parameters(), files={})


def away(text, *faults, times=TIMES):
    made = cluster(text)
    return SimulationRun(made, times, Random(1)).play([one for one in single_faults(made) if one.text in faults])


@pytest.mark.parametrize(
    "text, points",
    [
        (WITNESS + WEB, []),
        (PING + WEB, []),
        (TWO + WEB, ["n1 crashes", "n2 crashes"]),
        (DISK + WEB.replace("[n1, n2]", "[n2], start: manual"), ["n2 crashes"]),
        (DISK + ADDRESS, ["link a fails"]),
        (DISK + IPMI + WEB, ["n1 and its controller lose power"]),
    ],
    ids=range(6),
)
def test_single_points_of_failure(text, points):
    found = rehearse(cluster(text), TIMES, len(single_faults(cluster(text))), 600)
    assert [one["fault"] for one in found["single_points"]] == points
    assert found["groups"][0]["runs"] and not found["untried"] and not found["two_owners"]


def test_downtime_is_timeout_plus_fencing_plus_start():
    assert 31.5 < away(DISK + WEB, "n1 crashes")["web"] < 33.5
    assert 38.5 < away(DISK + IPMI + WEB, "n1 crashes")["web"] < 40.5
    assert away(DISK + WEB, "n2 crashes") == {"web": 0}


def test_a_group_waits_for_the_one_that_it_runs_after():
    text = DISK + WEB + "  top: {nodes: [n1, n2], after: [web], resources: {app: {type: exec, start: /bin/top}}}\n"
    found = away(text, "n1 crashes", times={**TIMES, "top": GroupDurations([4.0])})
    assert found["top"] - found["web"] == pytest.approx(4, abs=0.5)


def test_two_of_three_votes_are_too_many_to_lose():
    assert away(DISK + WEB, "n2 crashes", "disk d1 fails") == {"web": None}


def test_same_seed_gives_the_same_report_and_a_short_run_counts_untried_faults():
    assert rehearse(cluster(DISK + WEB), TIMES, 20, 600) == rehearse(cluster(DISK + WEB), TIMES, 20, 600)
    assert rehearse(cluster(DISK + WEB), TIMES, 1000, 0)["untried"] == len(single_faults(cluster(DISK + WEB))) - 1
