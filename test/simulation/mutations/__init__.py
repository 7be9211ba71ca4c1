"""Guards of the core, each taken out by one small change of its source. The simulator must miss every one of them."""

from simulation.mutations import cures, groups, parts, rights, two, voting
from simulation.mutations.mutation import Mutation

MUTATIONS: tuple[Mutation, ...] = (
    *voting.MUTATIONS,
    *rights.MUTATIONS,
    *groups.MUTATIONS,
    *cures.MUTATIONS,
    *two.MUTATIONS,
    *parts.MUTATIONS,
)
