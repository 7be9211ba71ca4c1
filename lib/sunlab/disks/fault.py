"""What is wrong with a disk, as one node sees it, and when a request to it is carried out. Pure."""

from __future__ import annotations

import math

FORM = "slow MILLISECONDS, hang, fail, volatile, lose or ok"


class Fault:
    """`delay_s`: how long a request waits (inf: until healed); `fails`: it then ends with EIO.

    `volatile`: what is written stays in the disk's cache until it is flushed; `loses`: the cache is empty now.
    """

    def __init__(self, delay_s: float = 0.0, fails: bool = False, volatile: bool = False, loses: bool = False) -> None:
        self.delay_s = delay_s
        self.fails = fails
        self.volatile = volatile
        self.loses = loses

    @property
    def hangs(self) -> bool:
        return math.isinf(self.delay_s)


OK = Fault()
NAMED = {
    "ok": OK,
    "hang": Fault(math.inf),
    "fail": Fault(fails=True),
    "volatile": Fault(volatile=True),
    "lose": Fault(loses=True),
}


def fault_of(text: str) -> Fault:
    """`slow 200`, or one of NAMED. Raises ValueError, whose text says what is wrong."""
    words = text.split()
    if len(words) == 1 and words[0] in NAMED:
        return NAMED[words[0]]
    if len(words) == 2 and words[0] == "slow" and words[1].isdigit() and int(words[1]) > 0:
        return Fault(int(words[1]) / 1000)
    raise ValueError(f"{text!r} is no fault of a disk; say {FORM}")
