"""Monitor type `swap`: checks how much virtual swap is reserved.

At 100 %, fork(2) and malloc(3C) fail regardless of free memory.
"""

import re
from typing import Annotated, NamedTuple, Optional

from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import (
    Percent,
    apply_thresholds,
    percent,
    read_output,
    tightest_limit,
    unparsable_output_error,
)

TITLE = "virtual swap"
EXAMPLE = "{type: swap, warn: 80%, bad: 98%}"
EVERY_S = 60.0
SWAP = "/usr/sbin/swap"


class Params(NamedTuple):
    warn: Annotated[Percent, "warn when this much is reserved"] = Percent("90%")
    bad: Annotated[Optional[Percent], "bad when this much is reserved", "never"] = None


def ask(p: Params, call: CheckContext) -> str:
    text = read_output(call, SWAP, "-s")
    match = re.search(r"(\d+)k used, (\d+)k available", text)
    if match is None:
        raise unparsable_output_error("swap -s", text)
    used, size = tightest_limit(call, "swapresv", int(match[1]) << 10, int(match[1]) + int(match[2]) << 10)
    full = percent(used, size)
    return apply_thresholds(call, f"{full} % of {size >> 20} MiB of swap are reserved", full, p.warn, p.bad)
