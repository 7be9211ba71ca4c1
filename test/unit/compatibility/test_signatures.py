"""The public functions, classes, methods and fields of 0.2.0 and later releases exist, and accept the same calls."""

from inspect import Parameter
from pathlib import Path
from unittest import mock

import pytest

from sundog.replicad.peer_protocol import ServiceReply
from sundog.replicad.source_rounds import SourceRounds
from unit.compatibility.releases import COMMITS, run_with_library

TOP = Path(__file__).parents[3]
LATEST = max(COMMITS)
VARIABLE = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def accepts_same_calls(old, new):
    """Compare two lists of parameters, as signatures.py prints them."""

    def names(parameters, *kinds):
        return [name for name, kind, _ in parameters if kind in kinds]

    def required(parameters):
        return {name for name, kind, is_required in parameters if is_required and kind not in VARIABLE}

    by_position = (Parameter.POSITIONAL_ONLY, Parameter.POSITIONAL_OR_KEYWORD)
    by_name = (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)
    old_order = names(old, *by_position)
    new_order = names(new, *by_position)
    return (
        all(before == after for before, after in zip(old_order, new_order))
        and (len(old_order) <= len(new_order) or names(new, Parameter.VAR_POSITIONAL))
        and (set(names(old, *by_name)) <= set(names(new, *by_name)) or names(new, Parameter.VAR_KEYWORD))
        and all(names(new, kind) for kind in VARIABLE if names(old, kind))
        and required(new) <= required(old)
    )


def find_breaks(old_library, new_library):
    old = run_with_library(old_library, "signatures.py", None)
    new = run_with_library(new_library, "signatures.py", list(old))
    breaks = {name: "is gone" for name in old if name not in new}
    for name, parameters in new.items():
        if None not in (parameters, old[name]) and not accepts_same_calls(old[name], parameters):
            breaks[name] = f"must still accept ({', '.join(parameter[0] for parameter in old[name])})"
    return breaks


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("release", [*(pytest.param(one, marks=pytest.mark.full) for one in range(3, LATEST)), LATEST])
def test_every_released_call_is_still_accepted(release, library_of):
    breaks = find_breaks(library_of(release), TOP / "lib")
    assert not breaks, "\n".join(f"{name} {problem}" for name, problem in breaks.items())


def test_note_inventory_accepts_the_arguments_of_both_releases():
    rounds = mock.Mock()
    inventory = ServiceReply(needed=(7,))
    for name, value in (("needed", [7]), ("inventory", inventory)):
        SourceRounds.note_inventory(rounds, "n2", value)
        SourceRounds.note_inventory(rounds, "n2", **{name: value})
    assert rounds.record_inventory.call_args_list == [mock.call("n2", inventory)] * 4


def test_changed_and_lost_names_are_found(tmp_path):
    changes = [
        ("def extended(a): pass", "def extended(a, b=1): pass"),
        ("def forwarded(a): pass", "def forwarded(*arguments, **options): pass"),
        ("def renamed(a): pass", "def renamed(b): pass"),
        ("def reordered(a, b=1): pass", "def reordered(a, c=1, b=1): pass"),
        ("def shortened(a, *, b=1): pass", "def shortened(a): pass"),
        ("def stricter(a=1): pass", "def stricter(a): pass"),
        ("class Record:\n field: int\n def method(self): pass", "class Record: pass"),
    ]
    for side, lines in zip(("old", "new"), zip(*changes)):
        (tmp_path / side / "sundog").mkdir(parents=True)
        (tmp_path / side / "sundog/__init__.py").write_text("\n".join(lines))
    found = {name.removeprefix("sundog:") for name in find_breaks(tmp_path / "old", tmp_path / "new")}
    assert found == {"renamed", "reordered", "shortened", "stricter", "Record.field", "Record.method"}
