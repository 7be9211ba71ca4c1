"""Which lost voters could form a quorum, by what the survivors know."""

from dataclasses import replace

import pytest

from sundog.config.load import parse
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.ledger import formats
from sundog.core.ledger.forced_quorum_generations import ForcedQuorum
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.quorum._second_quorum import find_second_quorum
from sundog.procedures.forced_quorum import describe_risks
from sundog.resource import parameters
from unit.console.lost_site import FORCE
from virtual.shapes import DISK, build_nodes

PING = "quorum: {arbiter: ping, targets: [192.0.2.254], threshold: 1}\n"
KEY = "key_file: /etc/sundog/key\n"


def build_voters(names):
    return dict.fromkeys(names.split(), "store")


def build_ledger(voters, next_voters="", set_aside="", **fields):
    sets = {"voters": voters, "next_voters": next_voters, "set_aside": set_aside}
    ledger = Ledger(5, format=formats.NEWEST, **{field: build_voters(names) for field, names in sets.items()})
    return replace(ledger, **fields)


def find(source, ledger, surviving, store_id="store"):
    """Return the cause and the voters as one text, or None."""
    cluster = parse(KEY + source, name="cluster.yaml", types=parameters(), files={})
    survivors = [
        Survivor(node, "boot", 1, store_id, "", 4.0, 0, ledger, None, "", 60.0, 0.0, {}, {})
        for node in surviving.split()
    ]
    found = find_second_quorum(cluster, ledger, survivors, sorted(cluster.nodes.keys() - set(surviving.split())))
    return found and " ".join([f"{found['cause']}:", *found["nodes"], *found["devices"]])


@pytest.mark.parametrize(
    "size, quorum, ledger, surviving, expected",
    [
        (3, "", build_ledger("n1 n2 n3"), "n3", "majority: n1 n2"),
        (3, "", build_ledger("n1 n2 n3"), "n2 n3", None),
        (2, "", build_ledger("n1 n2"), "n2", None),
        (2, DISK, build_ledger("n1 n2 disk1"), "n2", "majority: n1 disk1"),
        (2, DISK, build_ledger("n1 n2 disk1"), "n1 n2", None),
        (2, PING, build_ledger("n1 n2 arbiter"), "n2", "majority: n1 arbiter"),
        (4, "", build_ledger("n1 n2 n3", set_aside="n4"), "n3 n4", "set-aside: n1 n2"),
        (4, "", build_ledger("n1 n2 n3 n4", "n1 n2 n3", "n4"), "n3 n4", "set-aside: n1 n2"),
        (4, "", build_ledger("n1 n2 n3", "n1 n2 n3 n4", "n4"), "n3 n4", "set-aside: n1 n2"),
        (3, DISK, build_ledger("n1 n2 disk1", set_aside="n3"), "n2 n3", "set-aside: n1 disk1"),
        (4, "", build_ledger("n1 n2 n3 n4"), "n3 n4", "possibly-set-aside: n1 n2"),
        (2, "", build_ledger("n1 n2", "n1"), "n2", "moved-votes: n1"),
        (2, "", Ledger(), "n2", "unknown-votes: n1"),
    ],
)
def test_cause_follows_from_the_voters(size, quorum, ledger, surviving, expected):
    assert find(build_nodes(size, quorum), ledger, surviving) == expected


def test_a_reinstalled_survivor_may_have_handed_its_vote_over():
    assert find(build_nodes(2), build_ledger("n1 n2"), "n2", store_id="new+") == "unknown-votes: n1"


def test_neither_of_two_equal_sites_has_a_quorum():
    source = build_nodes(4)
    for number, site in enumerate(("east", "east", "west", "west"), 1):
        source = source.replace(f"n{number}: {{", f"n{number}: {{site: {site}, ")
    assert find(source, build_ledger("n1 n2 n3 n4"), "n3 n4") is None


@pytest.mark.parametrize("size, expected", [(4, "majority: n1 n2 n3"), (6, "unknown-votes: n1 n2 n3")])
def test_nodes_that_an_earlier_forced_quorum_has_left_out_are_named_again(size, expected):
    surviving = " ".join(f"n{number}" for number in range(4, size + 1))
    ledger = build_ledger(f"n3 {surviving}", forced=ForcedQuorum(1, 4, 0, "root", {}, ("n1", "n2")))
    assert find(build_nodes(size), ledger, surviving) == expected


@pytest.mark.parametrize(
    "cause", ["majority", "set-aside", "moved-votes", "possibly-set-aside", "unknown-votes", "new"]
)
@pytest.mark.parametrize("sites_wait, remedy", [(False, "Keep n1 powered off"), (True, "start no group there")])
def test_every_cause_is_one_more_risk_with_a_remedy(cause, sites_wait, remedy):
    plan = {**FORCE, "lost_sites_wait": sites_wait}
    second = {"nodes": ["n1"], "devices": ["disk1"], "cause": cause}
    (risk,) = set(describe_risks({**plan, "second_quorum": second})) - set(describe_risks(plan))
    assert risk.startswith("n1, disk1 ") and remedy in risk
