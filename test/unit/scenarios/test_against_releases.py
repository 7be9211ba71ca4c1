"""This tree is no worse than the last release, and passes two scenarios in which that release does badly."""

from contextlib import ExitStack, closing
from functools import cache

import pytest

from source_tree import TOP, resolve_commit
from unit.compatibility.releases import COMMITS
from virtual.comparison.command import describe_verdict
from virtual.comparison.differences import RESETS, Measure
from virtual.comparison.drawing import draw_scenario
from virtual.comparison.libraries import find_library
from virtual.comparison.scenario import (
    ADDRESSED,
    BOTH,
    DISK,
    PUBLIC,
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    WITNESS,
    Group,
    PathQuality,
    Scenario,
    Trouble,
)
from virtual.comparison.trades import list_trades
from virtual.comparison.verdict import judge_scenario

pytestmark = pytest.mark.slow
SEEDS = range(20)
NODES = ("n1", "n2", "n3")
WEB = Group("web", ADDRESSED, NODES)
PATHS = tuple(PathQuality(node, 0.002) for node in NODES)
SHORT_FAULT = Scenario(0, NODES, "n2", DISK, PATHS, (WEB,), (Trouble("unplug", 0.0, 12.0, ("n1",), BOTH),))
FAILING_STOP = SHORT_FAULT._replace(
    groups=(WEB._replace(stop_habit=STOP_FAILS_IF_DOWN),),
    troubles=(
        Trouble("unplug", 0.0, 40.0, ("n1",), (PUBLIC,)),
        Trouble("break_application", 0.0, 40.0, ("n1",), group="web"),
    ),
)


@pytest.fixture(scope="module")
def open_library():
    """A function that returns the library of a commit, or that of this tree."""
    with ExitStack() as libraries:

        @cache
        def open_once(commit=""):
            if commit and not resolve_commit(commit):
                pytest.skip(f"this tree lacks the release {commit[:7]}; run 'git fetch --unshallow'")
            return libraries.enter_context(closing(find_library(commit or str(TOP))))

        yield open_once


@pytest.mark.parametrize("seed", SEEDS)
def test_tree_is_no_worse_than_the_last_release(open_library, seed):
    release = open_library(COMMITS[max(COMMITS)])
    trades = list_trades(release.read_version())
    verdict = judge_scenario(draw_scenario(seed), release.play, open_library().play, trades)
    assert not verdict.has_failed, "\n".join(describe_verdict(verdict, release.name, "this tree"))


def test_short_fault_costs_no_host(open_library):
    outcome = open_library().play(SHORT_FAULT)
    assert not (outcome.error or outcome.resets or outcome.second_copies), outcome.describe()


def test_group_with_a_failing_stop_leaves_an_unplugged_host_before_the_repair(open_library):
    outcome = open_library().play(FAILING_STOP)
    assert not (outcome.error or outcome.second_copies), outcome.describe()
    assert 0 < outcome.measure_downtime_s("web") < 30, outcome.describe()
    assert {reset.node for reset in outcome.resets} <= {"n1"}, outcome.describe()


def test_clients_see_the_reset_and_the_lost_writes_of_an_owner_that_is_split_off(open_library):
    split = Trouble("split", 0.0, 20.0, ("n1",), BOTH, NODES[1:])
    scenario = Scenario(0, NODES, "n3", WITNESS, (), (Group("db", REPLICATED, NODES[:2]),), (split,))
    outcome = open_library().play(scenario)
    assert Measure(RESETS).read(outcome) == 1, outcome.describe()
    assert outcome.measure_lost_writes_s("db") == pytest.approx(outcome.resets[0].at_s, abs=1.0)
    assert outcome.outages[0].at_s == pytest.approx(outcome.resets[0].at_s, abs=0.2)
    assert open_library().play(scenario) == outcome
