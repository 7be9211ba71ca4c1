"""A fault script: the faults of a storm with their times and random values, which can be saved, edited and replayed.

The file has JSON lines. The first has the parameters of the run, and each further line is one fault, with `at` in
virtual seconds.
"""

import json
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from random import Random
from typing import Any, TypeVar

T = TypeVar("T")


class FaultNotApplicable(Exception):
    """A value that the script recorded for a fault does not exist in this run, so the fault is skipped."""


@dataclass(frozen=True)
class Fault:
    """One injected fault. `drawn` collects its random values while it lasts.

    `said` describes it, for the reader only.
    """

    at: float
    kind: str
    drawn: list[Any] = field(default_factory=list)
    said: str = field(default="", repr=False)


@dataclass(frozen=True)
class Script:
    """The parameters and faults of one run. The faults end `storm_s` after the cluster has settled."""

    seed: int
    profile: str
    timeout_s: float
    storm_s: float
    faults: tuple[Fault, ...] = ()

    def save(self, path: Path) -> None:
        head = {name: value for name, value in asdict(replace(self, faults=())).items() if name != "faults"}
        lines = [head, *map(asdict, self.faults)]
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))

    @classmethod
    def load(cls, path: Path) -> "Script":
        """Read a script. Raise ValueError with the line number if `save` cannot have written the file."""
        head = None
        faults = []
        for number, line in enumerate(path.read_text().splitlines(), 1):
            try:
                if head is None:
                    head = cls(**json.loads(line))
                else:
                    faults.append(Fault(**json.loads(line)))
            except (TypeError, ValueError) as error:
                raise ValueError(f"{path}:{number}: not a line of a script: {error}") from None
        if head is None:
            raise ValueError(f"{path}: empty")
        return replace(head, faults=tuple(faults))


class RecordingRandom:
    """A random generator that records each value with the current fault, or replays the values from a script.

    A machine or disk is recorded by name. When the script has no more values for a fault, new ones are drawn.
    """

    def __init__(self, random: Random) -> None:
        self.unrecorded = random
        self._fault: Fault | None = None
        self._script: deque[Any] | None = None

    def call_for_fault(self, fault: Fault | None, script: deque[Any] | None, call: Callable[[], T]) -> T:
        """Call `call`, and attribute the values that it draws to `fault`."""
        outer = self._fault, self._script
        self._fault = fault
        self._script = script
        try:
            return call()
        finally:
            self._fault, self._script = outer

    def bind_to_fault(self, call: Callable[..., T]) -> Callable[..., T]:
        """Wrap `call`, so that the values that it draws later are attributed to the current fault."""
        fault = self._fault
        script = self._script
        return lambda *args: self.call_for_fault(fault, script, lambda: call(*args))

    def pick(self, draw: Callable[[], T], known: Callable[[Any], T]) -> T:
        """Draw a value, or look up the script's next value with `known`, which raises `FaultNotApplicable` if it does
        not exist.
        """
        try:
            value = known(self._script.popleft()) if self._script else draw()
        except (TypeError, ValueError):
            raise FaultNotApplicable("the fault draws another type of value in this run") from None
        if self._fault is not None:
            self._fault.drawn.append(to_json_value(value))
        return value

    def choice(self, among: Sequence[T]) -> T:
        return self.pick(lambda: self.unrecorded.choice(among), lambda name: _find(name, among))

    def choices(self, among: Sequence[T], weights: Sequence[float]) -> list[T]:
        return [self.pick(lambda: self.unrecorded.choices(among, weights)[0], lambda name: _find(name, among))]

    def sample(self, among: Sequence[T], count: int) -> list[T]:
        return self.pick(
            lambda: self.unrecorded.sample(among, count), lambda names: [_find(name, among) for name in names]
        )

    def random(self) -> float:
        return self.pick(lambda: round(self.unrecorded.random(), 4), float)

    def uniform(self, low: float, high: float) -> float:
        return self.pick(lambda: round(self.unrecorded.uniform(low, high), 4), float)

    def randint(self, low: int, high: int) -> int:
        return self.pick(lambda: self.unrecorded.randint(low, high), int)


def to_json_value(value: Any) -> Any:
    """Return the value as JSON can store it: a machine as its key, a disk as its name."""
    if isinstance(value, str):
        return str(value)  # a member of an enum has a `name` too
    if isinstance(value, (list, tuple)):
        return [to_json_value(item) for item in value]
    return getattr(value, "key", getattr(value, "name", value))


def _find[T](name: Any, among: Sequence[T]) -> T:
    for candidate in among:
        if to_json_value(candidate) == name:
            return candidate
    raise FaultNotApplicable(name)


def prepare_replay(fault: Fault) -> tuple[Fault, deque[Any]]:
    """Return a fresh record for a fault of a script, and the values that it is to draw."""
    return Fault(fault.at, fault.kind, [], fault.said), deque(fault.drawn)
