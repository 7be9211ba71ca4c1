"""Every mutation applies to the current core, and the report has a result for each."""

import ast
from pathlib import Path

import pytest

from simulation import failure_search, mutants, mutation_report
from simulation.mutations import MUTATIONS
from simulation.mutations.mutation import Mutation

TOP = Path(__file__).parents[3]
PAGE = TOP / "test/simulation/mutations/mutants.md"


@pytest.mark.parametrize("module", sorted({one.module for one in MUTATIONS}))
def test_every_mutation_applies_and_gives_valid_python(module: str) -> None:
    text = (TOP / "lib" / "sundog" / "core" / f"{module}.py").read_text()
    for mutation in (one for one in MUTATIONS if one.module == module):
        ast.parse(mutation.applied(text), mutation.name)


def test_mutant_names_are_unique() -> None:
    assert len({one.name for one in MUTATIONS}) == len(MUTATIONS)


def test_report_matches_the_table_of_mutations() -> None:
    """After adding a mutation or changing an explanation, run `test/simulation/mutants --left --write`."""
    assert PAGE.read_text() == mutation_report.format_report(mutation_report.read_report(PAGE))


def test_every_mutant_is_either_killed_or_explained() -> None:
    known = mutation_report.read_report(PAGE)
    found = {one.name for one in MUTATIONS if one.name in known and known[one.name].rule}
    assert {one.name for one in MUTATIONS if not one.survives} == found


def test_matching_ignores_layout_comments_and_trailing_commas() -> None:
    source = 'def f():\n    """Return g(a, b)."""\n    return g(\n        a,  # g(a, b)\n        b,\n    )\n'
    mutated = Mutation("m", "return g(a, b)", "if a:\n    return b").applied(source)
    assert mutated == 'def f():\n    """Return g(a, b)."""\n    if a:\n        return b\n'


@pytest.mark.parametrize("source", ["a <= b", "a < bc", "a < b or a < b"])
def test_mutation_must_match_whole_tokens_exactly_once(source: str) -> None:
    with pytest.raises(ValueError, match="occurrences"):
        Mutation("m", "a < b", "True").applied(source)


def test_search_hints_name_existing_modules_and_test_files() -> None:
    assert set(mutants._LIKELY) <= {mutation.module for mutation in MUTATIONS}
    assert set(mutants._LIKELY.values()) <= set(failure_search._TESTS)
    assert {f"test_{name}" for name in failure_search._TESTS} <= {
        path.stem for path in TOP.glob("test/simulation/*/test_*.py")
    }
