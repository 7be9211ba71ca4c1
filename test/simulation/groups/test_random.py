"""Random faults violate no invariant, and the cluster recovers fully when they stop."""

import os

import pytest

from simulation.seed_run import run_seed

#: Set SUNDOG_SIM_SEEDS to run more seeds. Each takes about three minutes of virtual time.
SEEDS = int(os.environ.get("SUNDOG_SIM_SEEDS", "10"))
_BATCH = 10


@pytest.mark.parametrize("first", range(0, SEEDS, _BATCH))
def test_no_seed_violates_an_invariant_and_every_group_recovers(first: int) -> None:
    for seed in range(first, min(first + _BATCH, SEEDS)):
        run_seed(seed, storm_s=60.0)
