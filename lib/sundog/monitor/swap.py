"""Monitor type `swap`: checks how much virtual swap is reserved.

At 100 %, fork(2) and malloc(3C) fail regardless of free memory. Linux reserves swap only with
vm.overcommit_memory=2, so there the swap space in use counts otherwise.
"""

import re
from typing import Annotated, NamedTuple

from sundog.linux import host_statistics
from sundog.messages import msg
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import (
    Percent,
    apply_thresholds,
    percent,
    read_output,
    tightest_limit,
    unparsable_output_error,
)
from sundog.monitor.parts.linux_checks import read_linux

TITLE = "virtual swap"
EXAMPLE = "{type: swap, warn: 80%, bad: 98%}"
INSPECT_COMMAND = "prstat -s size 1 1"
EVERY_S = 60.0
IS_GAUGE = True
SWAP = "/usr/sbin/swap"


class Params(NamedTuple):
    warn: Annotated[Percent, "warn when this much is reserved"] = Percent("90%")
    bad: Annotated[Percent | None, "bad when this much is reserved", "never"] = None


def probe(p: Params, call: CheckContext) -> str:
    text = read_output(call, SWAP, "-s")
    match = re.search(r"(\d+)k used, (\d+)k available", text)
    if match is None:
        raise unparsable_output_error("swap -s", text)
    used, size = tightest_limit(call, "swapresv", int(match[1]) << 10, int(match[1]) + int(match[2]) << 10)
    full = percent(used, size)
    return apply_thresholds(
        call, msg("{full} % of {size} MiB of swap are reserved", full=full, size=size >> 20), full, p.warn, p.bad
    )


def probe_on_linux(p: Params, call: CheckContext) -> str:
    used, size, is_reserved = read_linux(_read_linux_swap)
    if not size:
        return msg("the host has no swap space")
    full = percent(used, size)
    if is_reserved:
        summary = msg("{full} % of {size} MiB of swap are reserved", full=full, size=size >> 20)
    else:
        summary = msg("{full} % of {size} MiB of swap are in use", full=full, size=size >> 20)
    return apply_thresholds(call, summary, full, p.warn, p.bad)


def _read_linux_swap() -> tuple[int, int, bool]:
    memory = host_statistics.read_memory()
    if host_statistics.is_overcommit_strict():
        return memory["Committed_AS"], memory["CommitLimit"], True
    return memory["SwapTotal"] - memory["SwapFree"], memory["SwapTotal"], False
