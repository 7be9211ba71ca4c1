"""Two editors' changes are merged by key, and only the same field is a conflict."""

import random

import pytest

from sundog.config.yaml_editor import parse_root, value_of, with_value
from sundog.console.builder.merging import merge
from unit.config.test_yaml_editor import TEXT, entries

MAIN = "cluster.yaml"
BASE = """\
cluster: shop   # the name
fence:
  n1: [{type: ipmi, user: a, address: b}]
groups:
  web:
    nodes: [n1, n2]
    resources:
      ip: {type: floating-ip, address: 10.0.0.1/24, interface: net0}
"""
IP = ["groups", "web", "resources", "ip"]


def merged(mine, theirs, choices=()):
    result = merge({MAIN: BASE}, {MAIN: mine}, {MAIN: theirs}, choices)
    return result.draft[MAIN], result.undecided


def values(text):
    return value_of(parse_root(text))


@pytest.mark.parametrize(
    "mine, theirs",
    [
        (([*IP, "address"], "10.0.0.2/24"), ([*IP, "interface"], "net1")),
        (([*IP, "interface"], None), ([*IP, "watch", "every"], "5s")),
        ((["groups", "a"], {"nodes": "any"}), (["groups", "b"], {"nodes": "any"})),
        ((["alerts", "a"], {"type": "syslog"}), (["alerts", "b"], {"type": "syslog"})),
        ((["groups", "web", "recovery", "moves"], "0"), (["groups", "web", "recovery", "restarts"], "0")),
        ((["fence", "n1", 0, "user"], "c"), (["fence", "n1", 0, "address"], "d")),
        ((["cluster"], "mall"), (["cluster"], "mall")),
    ],
)
def test_changes_to_different_fields_are_both_kept(mine, theirs):
    text, undecided = merged(with_value(BASE, *mine), with_value(BASE, *theirs))
    assert not undecided and "# the name" in text
    assert values(text) == values(with_value(with_value(BASE, *theirs), *mine))


def test_comments_of_both_sides_survive_changes_to_one_line():
    mine = BASE.replace("net0}", "net1}  # cable moved")
    theirs = BASE.replace("10.0.0.1/24, interface: net0}", "10.0.0.2/24, interface: net0}  # new address")
    text, _ = merged(mine, theirs)
    assert text.endswith(
        "      # cable moved\n      ip: {type: floating-ip, address: 10.0.0.2/24, interface: net1}  # new address\n"
    )


@pytest.mark.parametrize(
    "path, mine, theirs",
    [
        ([*IP, "interface"], "net1", "net2"),
        ([*IP, "interface"], None, "net2"),
        (["groups", "web", "nodes"], ["n2", "n1"], ["n1"]),
        (["groups", "web", "resources", "data"], {"type": "zpool", "pool": "a"}, {"type": "zpool", "needs": ["ip"]}),
    ],
)
def test_the_same_field_is_a_choice_and_other_changes_are_kept(path, mine, theirs):
    texts = with_value(BASE, path, mine), with_value(BASE, path, theirs).replace("shop", "mall")
    conflict = {"file": MAIN, "path": path, "mine": mine, "theirs": theirs}
    assert merged(*texts)[1] == [conflict]
    for side in ("mine", "theirs"):
        text, undecided = merged(*texts, [{**conflict, "keep": side}])
        assert not undecided
        assert values(text) == values(with_value(BASE, path, conflict[side]).replace("shop", "mall"))


def test_a_choice_does_not_apply_to_a_value_that_has_changed_again():
    mine = BASE.replace("net0", "net1")
    (conflict,) = merged(mine, BASE.replace("net0", "net2"))[1]
    assert merged(mine, BASE.replace("net0", "net3"), [{**conflict, "keep": "mine"}])[1]


def test_conflicting_lines_of_another_file_are_a_choice():
    drafts = [{MAIN: BASE, "zone.cfg": f"create\n{line}\n"} for line in "abc"]
    (conflict,) = merge(*drafts).undecided
    assert merge(*drafts, [{**conflict, "keep": "theirs"}]) == (drafts[2], [])


def edited_at_random(chance, name):
    text = TEXT
    for number in range(chance.randint(1, 3)):
        path, old = chance.choice(list(entries(text).items()))
        if not isinstance(old, str) and chance.random() < 0.5:
            path = (*path, len(old) if isinstance(old, list) else f"{name}{number}")
        text = with_value(text, path, chance.choice([None, name, [name], {name: {"a": "b"}}]))
    return text


@pytest.mark.parametrize("seed", range(40))
def test_any_two_edits_can_be_merged_and_the_order_of_the_editors_does_not_matter(seed):
    chance = random.Random(seed)
    base, one, other = ({MAIN: text} for text in (TEXT, edited_at_random(chance, "x"), edited_at_random(chance, "y")))
    result = merge(base, one, other)
    choices = [{**conflict, "keep": "theirs"} for conflict in merge(base, other, one).undecided]
    assert len(choices) == len(result.undecided)
    assert values(merge(base, other, one, choices).draft[MAIN]) == values(result.draft[MAIN])
