"""The parameters that 0.5.0 began with an underscore are accepted under both names."""

from dataclasses import replace

import pytest

from sundog._old_keywords import accepts_old_keywords
from sundog.records import dataclass


@accepts_old_keywords("_keep")
def plan(name, keep=()):
    return name, keep


@accepts_old_keywords("_keep")
@dataclass(frozen=True)
class Plan:
    name: str
    keep: tuple = ()


@pytest.mark.parametrize("target", [plan, Plan])
def test_both_names_and_the_position_give_the_same_result(target):
    assert target("web", _keep=(1,)) == target("web", keep=(1,)) == target("web", (1,)) != target("web")


@pytest.mark.parametrize("target", [plan, Plan])
def test_other_names_get_no_underscore(target):
    with pytest.raises(TypeError):
        target(_name="web")


def test_class_remains_a_dataclass():
    assert replace(Plan("web", (1,)), name="db") == Plan("db", (1,))
