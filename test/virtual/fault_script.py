"""A fault script: everything that a random run has chosen, by name, so that it can be saved, edited and replayed.

A seed gives another run as soon as a list of faults changes. A replay consults no such list. Each line is JSON:

* The first has the judge, the cluster's shape, and the seed of the latencies.
* `set_up` has the clock and the speed of a machine.
* `wait` lets that many seconds pass, `times` times. Each wait draws a latency, so two are not the same as their sum.
* `fault` names a method of `Faults`, which begins on `node` and runs beside the later lines. It is null for a fault
  that found its machine off or paused. `at` is the virtual time of the recording, for the reader only.

All other fields are parameters that the run has drawn. A name gets a number if it is drawn again: `seconds_2`.
"""

import itertools
import json
from contextvars import ContextVar

#: The line that gets the parameters which this task draws. The tasks that it starts inherit it.
_current_line = ContextVar("line", default=0)


class FaultScript:
    """Records a run in `lines`. A parameter comes from the `replayed` lines if they have it, or else from `random`."""

    def __init__(self, judge, seed, random, replayed=()):
        self.lines = [{"judge": judge, "seed": seed}]
        self.replayed = list(replayed)
        self._random = random

    # ---- parameters

    def draw(self, name, generate):
        """Return a parameter of the current line. `generate(random)` draws it, as a value that JSON can store."""
        number = _current_line.get()
        line = self.lines[number]
        given = self.replayed[number] if number < len(self.replayed) else {}
        keys = itertools.chain([name], (f"{name}_{count}" for count in itertools.count(2)))
        key = next(key for key in keys if key not in line)
        line[key] = given[key] if key in given else json.loads(json.dumps(generate(self._random)))
        return line[key]

    def choice(self, name, among):
        return self.draw(name, lambda random: random.choice(among))

    def chance(self, name, probability):
        return self.draw(name, lambda random: random.random() < probability)

    def uniform(self, name, low, high):
        return self.draw(name, lambda random: random.uniform(low, high))

    def duration(self, limits):
        """Return the seconds up to one of these limits."""
        return self.draw("seconds", lambda random: random.uniform(0, random.choice(limits)))

    # ---- lines

    def add(self, **fields):
        """Append a line, and return its index."""
        self.lines.append(fields)
        return len(self.lines) - 1

    def enter(self, number):
        """Make that line the current one of this task."""
        _current_line.set(number)

    def list_remaining(self):
        return self.replayed[len(self.lines) :]

    def find_deviations(self):
        """Describe each replayed line whose fault did not happen, or took other parameters."""
        pairs = itertools.zip_longest(self.replayed, self.lines if self.replayed else (), fillvalue={})
        for number, (given, line) in enumerate(pairs, 1):
            if {**given, "at": None} != {**line, "at": None}:
                yield f"script: line {number} is {json.dumps(given)}, but the run had {json.dumps(line)}"

    def format(self):
        return "".join(f"{json.dumps(line)}\n" for line in self.lines)


def read_lines(path):
    """Return the lines of a script. Raise ValueError with the line number if one is not a JSON object."""
    lines = []
    for number, text in enumerate(path.read_text().splitlines() or [""], 1):
        try:
            lines.append({**json.loads(text)})
        except (TypeError, ValueError) as error:
            raise ValueError(f"{path}:{number}: not a line of a script: {error}") from None
    return lines
