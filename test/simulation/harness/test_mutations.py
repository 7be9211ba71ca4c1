"""The mutation check is of the core as it is, and the page says of each guard what became of it."""

import ast
from pathlib import Path

import pytest

from simulation import mutation_report
from simulation.mutations import MUTATIONS

TOP = Path(__file__).parents[3]
PAGE = TOP / "test/simulation/mutations/mutants.md"


@pytest.mark.parametrize("module", sorted({one.module for one in MUTATIONS}))
def test_a_guard_that_is_taken_out_is_there_and_leaves_a_module(module: str) -> None:
    text = (TOP / "lib" / "sundog" / "core" / f"{module}.py").read_text()
    for mutation in (one for one in MUTATIONS if one.module == module):
        ast.parse(mutation.applied(text), mutation.name)


def test_no_two_mutants_have_one_name() -> None:
    assert len({one.name for one in MUTATIONS}) == len(MUTATIONS)


def test_the_page_has_a_row_for_every_mutant_and_says_nothing_else() -> None:
    """A guard that is new, or is explained in other words, is on it when `test/simulation/mutants --write` has run."""
    assert PAGE.read_text() == mutation_report.format_report(mutation_report.read_report(PAGE))


def test_every_mutant_is_found_out_or_explained_and_none_is_both() -> None:
    known = mutation_report.read_report(PAGE)
    found = {one.name for one in MUTATIONS if one.name in known and known[one.name].rule}
    assert {one.name for one in MUTATIONS if not one.survives} == found
