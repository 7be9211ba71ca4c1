"""The death of a leader costs no other node its groups, even if some nodes had lost contact with that leader."""

import pytest

from simulation.leader_deaths import kill_leader


@pytest.mark.parametrize("first", range(250, 330, 20))
def test_no_owner_is_reset_when_a_leader_dies_that_some_have_not_heard_for_a_while(first: int) -> None:
    deaths = [death for death in map(kill_leader, range(first, first + 20)) if death is not None]
    assert deaths and not [death for death in deaths if death.reset]
