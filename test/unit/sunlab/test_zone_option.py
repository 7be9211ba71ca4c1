"""The -z option of the SMF commands selects a zone's svc.startd, and rejects invalid zone names."""

import pytest

from sunlab.smf.client import DOOR, find_door, find_zone_option


@pytest.mark.parametrize(
    "words, zone",
    [
        (["-z", "z1", "-a"], "z1"),
        (["-zz1"], "z1"),
        (["-Ho", "state", "-z", "z1"], "z1"),
        (["x", "-z", "z1"], None),
        (["-z"], None),
        (["-o", "-z"], None),
        (["-z", ""], ""),
    ],
)
def test_z_is_an_option_with_a_value_before_the_operands(words: list[str], zone: str | None) -> None:
    assert find_zone_option("svcs", words) == zone


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "../run"])
def test_invalid_zone_name_is_rejected(name: str) -> None:
    with pytest.raises(LookupError, match="^invalid zone '"):
        find_door("svcs", ["-z", name])


def test_global_zone_selects_the_local_startd() -> None:
    assert find_door("svcs", []) == find_door("svcs", ["-z", "global"]) == DOOR
