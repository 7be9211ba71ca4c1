"""swap: how much virtual swap is reserved? At 100 % fork(2) and malloc(3C) fail, however much memory is free."""

import re
from typing import Annotated, NamedTuple, Optional

from sundog.monitor.parts.host import Percent, output, percent, rated, tightest, unreadable
from sundog.monitor.parts.talk import Call

TITLE = "virtual swap"
EXAMPLE = "{type: swap, warn: 80%, bad: 98%}"
EVERY_S = 60.0
SWAP = "/usr/sbin/swap"


class Params(NamedTuple):
    warn: Annotated[Percent, "a warning when this much is reserved"] = Percent("90%")
    bad: Annotated[Optional[Percent], "bad when this much is reserved", "never"] = None


def ask(p: Params, call: Call) -> str:
    text = output(call, SWAP, "-s")
    found = re.search(r"(\d+)k used, (\d+)k available", text)
    if found is None:
        raise unreadable("swap -s", text)
    used, size = tightest(call, "swapresv", int(found[1]) << 10, int(found[1]) + int(found[2]) << 10)
    full = percent(used, size)
    return rated(call, f"{full} % of {size >> 20} MiB of swap are reserved", full, p.warn, p.bad)
