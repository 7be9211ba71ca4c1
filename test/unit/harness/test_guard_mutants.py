"""Each mutant in test/mutants applies to the source, and its test catches it."""

from dataclasses import replace

import pytest

from mutants import guards_witness
from mutants.mutant import TOP, Mutant, list_mutants

for_each_mutant = pytest.mark.parametrize("mutant", list_mutants(), ids=lambda mutant: mutant.name)


@for_each_mutant
def test_mutant_applies_and_names_an_existing_test(mutant: Mutant) -> None:
    mutant.compile()
    file, _, name = mutant.test.partition("::")
    assert f"def {name.partition('[')[0]}(" in (TOP / "test/unit" / file).read_text()


@pytest.mark.full
@for_each_mutant
def test_mutant_is_caught(mutant: Mutant) -> None:
    ran = mutant.run_test()
    assert ran.returncode == pytest.ExitCode.TESTS_FAILED and "\nFAILED " in ran.stdout, ran.stdout + ran.stderr
    assert NameError.__name__ not in ran.stdout, "the mutant is defective"


@pytest.mark.full
def test_mutant_that_changes_nothing_survives() -> None:
    mutant = guards_witness.MUTANTS[0]
    ran = replace(mutant, new=mutant.old).run_test()
    assert ran.returncode == pytest.ExitCode.OK, ran.stdout + ran.stderr
