"""No reachable state breaks the protocol models, and every guard in them is necessary.

An instance that is unchanged since it was recorded in explored.txt is not explored again, except for one passing and
one failing sample.
"""

import pytest

from model.check import GUARDS, SMALL, WHOLE, explore, recorded_failure

pytestmark = pytest.mark.timeout(900)


@pytest.mark.parametrize("defines", WHOLE, ids=lambda defines: "-".join(f"{k}{v}" for k, v in defines.items()))
def test_every_reachable_state_of_the_model_keeps_its_assertions(defines: dict[str, int]) -> None:
    if recorded_failure(defines) is not False:
        run = explore(defines)
        assert not run.failed, run.trail


@pytest.mark.parametrize("guard", GUARDS)
def test_the_model_breaks_when_a_guard_is_left_out(guard: str) -> None:
    assert recorded_failure(GUARDS[guard][1], guard) or explore(GUARDS[guard][1], guard).failed


def test_spin_confirms_a_passing_and_a_failing_sample() -> None:
    least = {**SMALL, "VERSIONS": 1, "CRASHES": 0, "BALLOTS": 1}
    assert not explore(least, brief=True).failed
    assert explore(GUARDS["PERMIT"][1], "PERMIT", brief=True).failed
