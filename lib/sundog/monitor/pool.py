"""pool: is a ZFS pool healthy, have its disks errors, how full is it, and when will it be full?"""

import re
import time
from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Duration
from sundog.monitor.parts import forecast
from sundog.monitor.parts.host import Percent, Pool, finished, output, percent, rated, unreadable
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed

TITLE = "health and filling of a pool"
EXAMPLE = "{type: pool, pool: data, warn: 80%, forecast: 7d}"
EVERY_S = 60.0
WITHIN_S = 30.0
RESTARTS = 0
ZFS = "/usr/sbin/zfs"
ZPOOL = "/usr/sbin/zpool"
#: A row of the device tree: NAME STATE READ WRITE CKSUM. Large counts are abbreviated: 1.2K.
DEVICE = re.compile(r"^\s+(\S+) +([A-Z]+) +(\d\S*) +(\d\S*) +(\d\S*)", re.MULTILINE)
#: illumos shows a suspended pool as ONLINE, with one of these messages.
SUSPENDED = re.compile(r"ZFS-8000-(?:HC|JQ|MM)\b")


class Params(NamedTuple):
    pool: Annotated[Pool, "the pool"]
    warn: Annotated[Percent, "a warning when it is this full"] = Percent("80%")
    bad: Annotated[Optional[Percent], "bad when it is this full", "never"] = None
    forecast: Annotated[Duration, "a warning when it will be full within this time"] = Duration("7d")


def ask(p: Params, call: Call) -> str:
    state = _health(p.pool, call)
    text = output(call, ZFS, "get", "-H", "-p", "-o", "value", "used,available", p.pool)
    try:
        used, available = map(int, text.split())
    except ValueError:
        raise unreadable("zfs get", text) from None
    now = time.time()
    full = percent(used, used + available)
    left_s = forecast.seconds_left(forecast.sampled(p.pool, now, used), available)
    if left_s is not None and left_s <= p.forecast.seconds:
        call.warn(f"pool {p.pool} is full {forecast.day(now, now + left_s)} if it keeps growing at this rate")
    return f"{rated(call, f'pool {p.pool} is {full} % full', full, p.warn, p.bad)}, {state}"


def _health(pool: str, call: Call) -> str:
    done = finished(call, ZPOOL, "status", pool)
    if "no such pool" in done.err:
        raise NotServed(f"pool {pool} is not imported")
    found = re.search(r"^ *state: (\w+)", done.out, re.MULTILINE)
    if found is None:
        raise unreadable("zpool status", done.said)
    state = "SUSPENDED" if SUSPENDED.search(done.out) else found[1]
    if state not in ("ONLINE", "DEGRADED"):
        raise NotServed(f"pool {pool} is {state}")
    troubles = []
    for name, condition, *counts in DEVICE.findall(done.out):
        errors = [f"{count} {kind}" for count, kind in zip(counts, ("read", "write", "checksum")) if count != "0"]
        troubles += [f"{name} is {condition}"] if condition != "ONLINE" else []
        troubles += [f"{name} has {' and '.join(errors)} errors"] if errors else []
    troubles += re.findall(r"^errors: (\d+ data errors)", done.out, re.MULTILINE)
    if troubles:
        call.warn(f"zpool status {pool}: {', '.join(troubles)}")
    return state
