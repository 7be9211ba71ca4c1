"""The placement keys: their model and their error messages."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import validate
from sundog.config.sections.placement import is_window_open
from sundog.resource import parameters
from unit.config.test_docs import examples

SHOP = examples("docs/reference/placement.md")[0]


def read(old="", new=""):
    assert old in SHOP
    return validate(SHOP.replace(old, new, 1), name="c.yaml", types=parameters(), fetch=lambda name: "")


def test_rules_include_the_effects_of_other_groups_rules():
    cluster, problems = read("after: [db]", "after: [db]\n    priority: 20")
    db = cluster.groups["db"]
    web = cluster.groups["web"]
    assert not problems and (web.nodes, web.rules.place, db.rules.place) == (("n1", "n2", "n3"), "spread", "order")
    assert (db.rules.apart, db.rules.before, db.rules.priority) == (("web",), ("web",), 20)


@pytest.mark.parametrize(
    "old, new, said",
    [
        ("after: [db]", "after: [dbs]", "there is no group 'dbs'; did you mean 'db'"),
        ("after: [db]", "after: [web]", "names the group itself"),
        ("after: [db]", "after: db", "write [db]"),
        ("priority: 10", "after: [web]", "db after web after db"),
        ("after: [db]", "together: [db]", "both together and apart"),
        ("priority: 10", "together: [test]", "needs more capacity than any of its nodes has"),
        ("nodes: any\n    uses: {memory: 40G}", "nodes: [n3]\n    together: [db]", "no node in common"),
        ("[n1, n2]", "[n1, n3]", "fits on n1 only"),
        ("[n1, n2]", "[n.1]", "is not a name"),
        ("memory: 8G", "memory: 8", "memory is a size"),
        ("memory: 8G", "memory: 8GB", "'GB' is not a unit"),
        ("memory: 8G", "cpu: -1", "not a number from 0"),
        ("memory: 8G", "memroy: 8G", "did you mean 'memory'"),
        ("02:00-04:00", "02:00-25:00", "02:00-04:00"),
        ("02:00-04:00", "02:00-2:00", "begins and ends at the same time"),
        ("after: [db]", "failback: automatic", "no preferred node"),
    ],
)
def test_error_is_reported_once(old, new, said):
    (problem,) = [one for one in read(old, new).problems if "has one node" not in str(one)]
    assert said in str(problem)


@pytest.mark.parametrize(
    "window, hours", [("02:00-04:00", [2, 3]), ("22:30 - 1:00", [0, 23]), ("23:00-24:00", [23]), ("manual", [])]
)
def test_a_window_is_open_from_its_beginning_until_its_end(window, hours):
    assert [hour for hour in range(24) if is_window_open(window, 60 * hour)] == hours


def test_rules_and_capacity_change_while_groups_run():
    assert str(diff(read().cluster, read("priority: 10", "priority: 9").cluster)) == "placement changed: db"
    assert diff(read().cluster, read("32G", "33G").cluster).live == ("capacity",)
