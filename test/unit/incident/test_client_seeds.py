"""Random sequences in which the client has found a false report."""

import pytest

from virtual.judge.sequence import JudgedSequence

pytestmark = [pytest.mark.slow, pytest.mark.full]

SEEDS = {
    "offline order during a stop for a shutdown": 412900011,
    "start that ends while a new coordinator has no lease": 412900019,
}


@pytest.mark.parametrize("seed", SEEDS.values(), ids=list(SEEDS))
def test_outputs_agree_with_the_client(tmp_path, seed):
    JudgedSequence(seed).run(tmp_path)
