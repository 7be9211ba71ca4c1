"""The judge that compares releases finds what is worse for users, and excuses only chance and the listed trades."""

import pytest

from source_tree import TOP
from virtual.comparison import troubles
from virtual.comparison.differences import DOWNTIME, LOST_WRITES, RESETS, SECOND_COPY, TOLERANCE_S, Measure
from virtual.comparison.drawing import draw_scenario
from virtual.comparison.libraries import LibraryNotFound, find_library
from virtual.comparison.outcome import Outage, Outcome, Reset
from virtual.comparison.scenario import (
    ADDRESSED,
    BOTH,
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    STOP_NEEDS_NETWORK,
    UNWATCHED,
    Group,
    PathQuality,
    Scenario,
    Trouble,
)
from virtual.comparison.trades import TRADES, list_trades
from virtual.comparison.verdict import TIMINGS, judge_scenario

NODES = ("n1", "n2", "n3", "n4")
GROUPS = (Group("web", ADDRESSED, NODES, STOP_FAILS_IF_DOWN), Group("db", REPLICATED, NODES[:2]))
POWER_CUT = Trouble("cut_power", 0.0, 70.0, ("n4",))
SWITCHES = Trouble("reboot_switches", 25.0, 20.0, NODES, BOTH)
TYPO = Trouble("break_application", 0.0, 20.0, ("n1",), group="web")
SCENARIO = Scenario(0, NODES, "n1", "", (), GROUPS, (POWER_CUT, SWITCHES))
FLAWLESS = Outcome()


def down(seconds, group="web", at_s=0.0, resets=()):
    return Outcome(resets, (Outage(group, at_s, at_s + seconds, "n1"),))


def reset(at_s, *nodes):
    return tuple(Reset(node, at_s, "failfast") for node in nodes)


def judge(release, candidate, scenario=SCENARIO, trades=()):
    """Each library is an outcome, or a list with one for each timing."""

    def play_as(outcomes):
        return lambda scenario, timing: outcomes[timing] if isinstance(outcomes, list) else outcomes

    return judge_scenario(scenario, play_as(release), play_as(candidate), trades)


def list_measures(differences):
    return [difference.measure for difference in differences]


@pytest.mark.parametrize(
    ("worse", "measure"),
    [
        (Outcome(resets=reset(8, "n1")), Measure(RESETS)),
        (down(TOLERANCE_S + 0.1), Measure(DOWNTIME, "web")),
        (Outcome(lost_writes_s=(("web", 0.1),)), Measure(LOST_WRITES, "web")),
        (Outcome(lost_writes_s=(("db", TOLERANCE_S + 0.1),)), Measure(LOST_WRITES, "db")),
        (Outcome(second_copies=("web.data",)), Measure(SECOND_COPY, "web.data")),
    ],
)
def test_only_a_worse_candidate_fails(worse, measure):
    verdict = judge(FLAWLESS, worse)
    assert verdict.has_failed and list_measures(verdict.regressions) == [measure]
    assert not judge(worse, FLAWLESS).has_failed
    assert not judge(worse, worse).has_failed


def test_downtime_within_the_tolerance_passes():
    assert not judge(down(10), down(10 + TOLERANCE_S)).has_failed


def test_gain_of_one_client_does_not_excuse_the_loss_of_another():
    assert judge(down(100, "db"), down(20, "web")).has_failed


def test_library_that_cannot_play_fails_with_any_timing():
    crash = Outcome(error="a coordinator has crashed")
    assert judge(FLAWLESS, crash).has_failed
    assert judge(crash, FLAWLESS).has_failed
    assert judge(FLAWLESS, [down(60), crash]).has_error


def test_difference_is_chance_unless_only_the_candidate_repeats_it():
    others = [FLAWLESS] * (TIMINGS - 2)
    for verdict in judge([FLAWLESS, *others, down(60)], down(60)), judge(FLAWLESS, [down(60), *others, FLAWLESS]):
        assert not verdict.has_failed and list_measures(verdict.chances) == [Measure(DOWNTIME, "web")]
    assert judge(FLAWLESS, [down(60), FLAWLESS, FLAWLESS, down(60)]).has_failed


def test_one_second_copy_is_no_chance():
    assert judge(FLAWLESS, [Outcome(second_copies=("web.data",)), *[FLAWLESS] * TIMINGS]).has_failed


def with_disk(*troubles, nodes=NODES, groups=GROUPS[:1]):
    paths = tuple(PathQuality(node, 0.002) for node in nodes)
    return SCENARIO._replace(nodes=nodes, device="disk", paths=paths, groups=groups, troubles=troubles)


UNPLUGGED = Trouble("unplug", 0.0, 60.0, ("n1",), BOTH)
CUT_OFF = SCENARIO._replace(troubles=(UNPLUGGED._replace(links=BOTH[:1]), TYPO._replace(lasts_s=60.0)))


def test_trade_covers_its_resets_and_the_downtime_after_them():
    verdict = judge(down(21, at_s=5), down(139, at_s=5, resets=reset(6, "n1")), CUT_OFF, TRADES)
    assert not verdict.has_failed and verdict.trades == {"an unproven stop resets a host that is cut off"}


@pytest.mark.parametrize(
    "candidate",
    [
        Outcome(reset(6, "n1") + reset(8, "n2")),
        down(139, resets=reset(14, "n1")),
        Outcome(reset(6, "n1"), second_copies=("web.data",)),
    ],
    ids=["another reset", "earlier downtime", "second copy"],
)
def test_trade_covers_nothing_else(candidate):
    assert judge(FLAWLESS, candidate, CUT_OFF, TRADES).has_failed


HANGING = Group("web", ADDRESSED, NODES, STOP_NEEDS_NETWORK)


@pytest.mark.parametrize(
    ("group", "trouble", "down_s", "is_traded"),
    [
        (HANGING, UNPLUGGED, 50, True),
        (Group("web", UNWATCHED, NODES), UNPLUGGED, 50, True),
        (Group("web", REPLICATED, NODES, max_loss_s=30.0), UNPLUGGED._replace(kind="drop_traffic"), 36, True),
        (Group("web", REPLICATED, NODES, max_loss_s=30.0), UNPLUGGED, 36, False),
        (Group("web", REPLICATED, NODES, max_loss_s=60.0), UNPLUGGED._replace(kind="drop_traffic"), 36, False),
        (HANGING, UNPLUGGED, 60, False),
        (Group("web", ADDRESSED, NODES), UNPLUGGED, 50, False),
        (HANGING, UNPLUGGED._replace(lasts_s=12.0), 50, False),
        (HANGING, UNPLUGGED._replace(nodes=("n2",)), 50, False),
        (HANGING, UNPLUGGED._replace(links=BOTH[:1]), 50, False),
    ],
)
def test_later_failover_is_traded_only_if_the_group_cannot_leave_an_isolated_node(group, trouble, down_s, is_traded):
    scenario = with_disk(trouble, groups=(group,))
    assert judge(down(20), down(down_s), scenario, list_trades("0.7.0")).has_failed != is_traded


def test_unproven_stop_resets_no_healthy_host():
    scenario = SCENARIO._replace(troubles=(TYPO,))
    assert judge(down(4), down(4, resets=reset(5, "n1")), scenario, list_trades("0.7.0")).has_failed


def test_unproven_stop_may_reset_a_host_that_is_cut_off_but_not_wait_there():
    scenario = CUT_OFF
    assert judge(down(16), down(60), scenario, list_trades("0.7.0")).has_failed
    assert not judge(down(60), down(16, resets=reset(6, "n1")), scenario, list_trades("0.7.0")).has_failed
    assert judge(down(60), down(16, resets=reset(6, "n2")), scenario, list_trades("0.7.0")).has_failed


@pytest.mark.parametrize("trade", list_trades("0.7.0"), ids=lambda trade: trade.name)
def test_upgrade_notes_name_the_trade(trade):
    assert trade.name.lower() in (TOP / "docs/upgrade.md").read_text().lower()


def test_seeds_draw_short_scenarios_in_all_surroundings():
    scenarios = [draw_scenario(seed) for seed in range(300)]
    assert scenarios[17] == draw_scenario(17)
    assert {len(scenario.nodes) for scenario in scenarios} == set(range(2, 9))
    assert {scenario.device for scenario in scenarios} == {"disk", "witness", ""}
    assert {len(scenario.troubles) for scenario in scenarios} == {1, 2, 3}
    assert all(hasattr(troubles, trouble.kind) for scenario in scenarios for trouble in scenario.troubles)
    assert all(scenario.describe() for scenario in scenarios)


def test_seeds_draw_short_faults_and_failing_stops_on_unplugged_hosts():
    scenarios = [draw_scenario(seed) for seed in range(300)]
    cuts = [trouble for scenario in scenarios for trouble in scenario.troubles if trouble.kind == "unplug"]
    assert {5.0, 12.0, 30.0} <= {cut.lasts_s for cut in cuts}
    failing_stops = [
        scenario
        for scenario in scenarios
        if [trouble.kind for trouble in scenario.troubles[:2]] == ["unplug", "break_application"]
        and scenario.groups[0].stop_habit == STOP_FAILS_IF_DOWN
    ]
    assert len(failing_stops) >= 5


def test_library_is_a_checkout_or_its_directory_lib(tmp_path):
    assert find_library(str(TOP)).directory == find_library(str(TOP / "lib")).directory == (TOP / "lib").resolve()
    with pytest.raises(LibraryNotFound):
        find_library(str(tmp_path))
