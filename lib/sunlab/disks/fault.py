"""The faults of a disk as one node sees it, and the parser for their names."""

from __future__ import annotations

import math

FORM = "slow MILLISECONDS, hang, fail, fail-flush, volatile, lose or ok"


class Fault:
    """The effect of a fault on the requests to a disk.

    * `delay_s`: the time for which a request waits. If it is infinite, the request waits until the fault is changed.
    * `fails`: the request then fails with EIO.
    * `volatile`: written data stays in the disk's cache until it is flushed.
    * `loses`: the contents of the cache are lost when the fault is set.
    * `fails_flush`: a flush of the cache fails with EIO.
    """

    def __init__(
        self,
        delay_s: float = 0.0,
        fails: bool = False,
        volatile: bool = False,
        loses: bool = False,
        fails_flush: bool = False,
    ) -> None:
        self.delay_s = delay_s
        self.fails = fails
        self.volatile = volatile
        self.loses = loses
        self.fails_flush = fails_flush

    @property
    def hangs(self) -> bool:
        return math.isinf(self.delay_s)


OK = Fault()
NAMED = {
    "ok": OK,
    "hang": Fault(math.inf),
    "fail": Fault(fails=True),
    "fail-flush": Fault(volatile=True, fails_flush=True),
    "volatile": Fault(volatile=True),
    "lose": Fault(loses=True),
}


def parse_fault(text: str) -> Fault:
    """Parse a fault such as `slow 200` or a key of `NAMED`. Raise ValueError with a message for the user."""
    words = text.split()
    if len(words) == 1 and words[0] in NAMED:
        return NAMED[words[0]]
    if len(words) == 2 and words[0] == "slow" and words[1].isdigit() and int(words[1]) > 0:
        return Fault(int(words[1]) / 1000)
    raise ValueError(f"{text!r} is not a disk fault; use {FORM}")
