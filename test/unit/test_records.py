"""sundog.records makes the same classes as the standard dataclass decorator, without compiling unused methods."""

import copy
import dataclasses
import inspect
import re
from pathlib import Path
from typing import ClassVar

import pytest

from sundog import records


def define(decorator):
    @decorator(frozen=True)
    class Sample:
        kind: ClassVar[str] = "sample"
        name: str
        count: int = 1
        notes: dict = dataclasses.field(default_factory=dict, compare=False)
        secret: str = dataclasses.field(default="", repr=False)

    return Sample


@pytest.mark.parametrize("arguments", [("a",), ("a", 2), ("a", 2, {"x": 1}, "hidden")])
def test_instances_match_those_of_the_standard_decorator(arguments):
    ours = define(records.dataclass)(*arguments)
    standard = define(dataclasses.dataclass)(*arguments)
    assert (vars(ours), repr(ours), hash(ours)) == (vars(standard), repr(standard), hash(standard))
    assert dataclasses.asdict(ours) == dataclasses.asdict(standard)
    assert ours != standard
    assert copy.deepcopy(ours) == dataclasses.replace(ours, notes={"other": 2}) == ours
    assert dataclasses.replace(ours, secret="changed") != ours


def test_instances_are_frozen_and_share_no_default():
    sample = define(records.dataclass)
    one = sample(name="a")
    assert one.notes is not sample("a").notes
    with pytest.raises(dataclasses.FrozenInstanceError):
        one.name = "b"
    with pytest.raises(dataclasses.FrozenInstanceError):
        del one.name
    with pytest.raises(TypeError, match="name"):
        sample()


def test_methods_are_compiled_at_their_first_use():
    sample = define(records.dataclass)
    assert not inspect.isfunction(vars(sample)["__init__"])
    assert list(inspect.signature(sample).parameters) == ["name", "count", "notes", "secret"]
    assert inspect.isfunction(vars(sample)["__init__"])
    assert not inspect.isfunction(vars(sample)["__eq__"])


@pytest.mark.parametrize("decorator", [records.dataclass, dataclasses.dataclass])
def test_subclass_adds_fields_and_may_validate(decorator):
    @decorator(frozen=True)
    class Checked(define(records.dataclass)):
        limit: int = 5

        def __post_init__(self):
            if self.count > self.limit:
                raise ValueError("too many")

    assert Checked("a", limit=2) != Checked("a")
    with pytest.raises(ValueError, match="too many"):
        Checked("a", 6)


def test_product_uses_no_option_that_the_decorator_ignores():
    unsupported = re.compile(r"InitVar|KW_ONLY|\bfield\([^()]*\b(?:init|hash|kw_only)=")
    paths = Path(records.__file__).parent.rglob("*.py")
    assert [path.name for path in paths if unsupported.search(path.read_text(encoding="utf-8"))] == []
