"""An edit changes only its own entry, and preserves all comments."""

import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sundog.config.membership_edits import CannotEdit
from sundog.config.yaml_editor import line_of, parse_root, path_at, value_of, with_renames, with_value

TEXT = """\
# 店 A
cluster: shop    # B
timing:          # C
nodes:
  n1: {addresses: [10.0.0.1,  # D
                   10.0.1.1], votes: 1}
  # E
  n2:
    addresses:   # F
    - 10.0.0.2   # G
    - 10.0.1.2
fence:
  n1:
    - type: ipmi
      user: 'root'
groups:
  web:           # H
    start: >-
      run it

    watch: off
    monitors: {}
# I"""


def paths(value, above=()):
    for step, child in value.items() if isinstance(value, dict) else enumerate(value):
        yield (*above, step), child
        if not isinstance(child, str):
            yield from paths(child, (*above, step))


def entries(text):
    return dict(paths(value_of(parse_root(text))))


def comments(text):
    return re.findall("# .*", text)


@pytest.mark.parametrize(
    "path, value, old, new",
    [
        (["cluster"], "mall", "shop ", "mall "),
        (["cluster"], "no", "shop ", '"no" '),
        (["timing", "timeout"], "2s", "# C", "# C\n  timeout: 2s"),
        (["nodes", "n1", "votes"], None, ", votes: 1", ""),
        (["nodes", "n2", "addresses", 9], "::1", "10.0.1.2\n", '10.0.1.2\n    - "::1"\n'),
        (["fence", "n1", 0, "type"], None, "type: ipmi\n      ", ""),
        (["groups", "web", "watch", "every"], "5s", " off", "\n      every: 5s"),
        (["groups", "web", "monitors", "a"], {"type": "tcp"}, " {}", "\n      a:\n        type: tcp"),
        (["alerts", "a", "to", 0], "x@y", "\n# I", "\nalerts:\n  a:\n    to: [x@y]\n# I"),
        (["fence", "n1", 9], {"type": "manual", "a": "b"}, "'root'", "'root'\n    - type: manual\n      a: b"),
        (["alerts", "a"], None, "", ""),
    ],
)
def test_only_the_entry_changes(path, value, old, new):
    assert with_value(TEXT, path, value) == TEXT.replace(old, new)


@settings(derandomize=True)
@given(
    st.sampled_from([path for path, value in entries(TEXT).items() if isinstance(value, str)]),
    st.text(st.characters(max_codepoint=0xD7FF, exclude_characters="#")),
)
def test_any_text_stays_one_value_and_every_comment_stays(path, value):
    edited = with_value(TEXT, path, value)
    assert entries(edited)[path] == value and entries(edited).keys() == entries(TEXT).keys()
    assert comments(edited) == comments(TEXT)


@pytest.mark.parametrize(
    "text, path, value, edited",
    [
        ("a: {b: 1}  # c\n", ["a", "d"], "2", "a: {b: 1, d: 2}  # c\n"),
        ("a: {b: 'on'}  # c\n", ["a", "d", "e"], "2", "a:  # c\n  b: 'on'\n  d:\n    e: 2\n"),
        (
            "a: {b: {c: 1}, d: {e: 1}}",
            ["a", "d", "f"],
            "x" * 110,
            f"a:\n  b: {{c: 1}}\n  d:\n    e: 1\n    f: {'x' * 110}",
        ),
        ("a: [{b: 1}]", ["a", 1], {"c": "2", "d": "3"}, "a:\n  - {b: 1}\n  - c: 2\n    d: 3"),
        ("a:\n- {b: 1}  # c\n", ["a", 0, "d"], {"e": "2"}, "a:\n- b: 1  # c\n  d:\n    e: 2\n"),
        ("a:\n- b\n", ["a", 1], {"c": "2", "d": "3"}, "a:\n- b\n- c: 2\n  d: 3\n"),
        ('{"a": {"b": 1}}', ["a", "c"], {"d": "2"}, '{"a": {"b": 1, c: {d: 2}}}'),
    ],
)
def test_flow_style_stays_while_it_is_flat_and_short(text, path, value, edited):
    assert with_value(text, path, value) == edited


def test_a_group_that_is_built_field_by_field_is_in_block_style():
    text = "cluster: shop\n"
    for path, value in (
        ([], {}),
        (["nodes", 9], "n1"),
        (["nodes", 9], "n2"),
        (["resources", "data"], {"type": "zpool"}),
        (["resources", "data", "pool"], "tank"),
    ):
        text = with_value(text, ["groups", "web", *path], value)
    assert text.splitlines()[1:] == [
        "groups:",
        "  web:",
        "    nodes: [n1, n2]",
        "    resources:",
        "      data:",
        "        type: zpool",
        "        pool: tank",
    ]


def test_a_nested_value_can_replace_any_entry_or_be_added_to_it():
    nested = {"a": [{"b": "c", "d": ["e"]}], "f": {}}
    for path, old in entries(TEXT).items():
        target = (*path, len(old) if isinstance(old, list) else "new")
        for place in (path, target):
            assert entries(with_value(TEXT, place, nested))[place] == nested
        assert comments(with_value(TEXT, target, nested)) == comments(TEXT)


def test_every_entry_can_be_removed():
    for path in entries(TEXT):
        edited = with_value(TEXT, path, None)
        assert len(entries(edited)) == sum(other[: len(path)] != path for other in entries(TEXT))
        assert edited.startswith("# 店 A") and edited.endswith("# I")


def test_a_name_changes_unless_it_is_taken():
    assert with_renames(TEXT, [(["groups", "web"], "www")], []) == TEXT.replace("web", "www")
    with pytest.raises(CannotEdit, match="n2 is taken"):
        with_renames(TEXT, [(["nodes", "n1"], "n2")], [])


def test_positions_and_paths_convert_both_ways():
    assert line_of(parse_root(TEXT), ["fence", "n1", 0, "user"]) == 15
    assert path_at(parse_root(TEXT), 15, 13) == ["fence", "n1", 0, "user"]
