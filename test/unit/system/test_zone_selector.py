"""A zone whose name is a number is not mistaken for the zone that has this ID."""

import pytest

from sundog.system._zone_selector import select_zones
from sundog.system.run import CommandResult

LISTING = "0:global:running:/\n3:web:running:/z/web\n7:3:running:/z/3\n-:7:installed:/z/7\n9:0x3:running:/z/x\n"


@pytest.mark.parametrize(
    "names, selector", [(["3"], "7"), (["7"], ""), (["0x3"], "9"), (["web", "7", "3", "3a"], "web,7,3a")]
)
def test_a_number_is_replaced_by_the_zones_own_id(names, selector):
    assert select_zones(lambda argv, timeout_s: CommandResult(tuple(argv), 0, LISTING, "", False, 0), names) == selector
