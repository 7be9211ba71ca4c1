"""Monitor type `pool`: checks a ZFS pool's health, device errors and usage, and forecasts when it will be full."""

import re
import time
from typing import Annotated, NamedTuple

from sundog._warning_codes import POOL_FILLING
from sundog.config.fields import Duration
from sundog.messages import join, msg, msg_in
from sundog.monitor.parts import pool_forecast
from sundog.monitor.parts.check_errors import CheckFailed
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import (
    ImportedPoolName,
    Percent,
    apply_thresholds,
    percent,
    read_output,
    run_command,
    unparsable_output_error,
)
from sundog.monitor.parts.reserved_space import LIST_SPACE, has_reserved_space

TITLE = "health and usage of a pool"
EXAMPLE = "{type: pool, pool: data, warn: 80%, forecast: 7d}"
INSPECT_COMMAND = "zpool status -v {pool}; zfs list -r -o space {pool}"
PLATFORMS = ("solaris",)
EVERY_S = 60.0
IS_GAUGE = True
WITHIN_S = 30.0
RESTARTS = 0
ZFS = "/usr/sbin/zfs"
ZPOOL = "/usr/sbin/zpool"
#: A row of the device tree: NAME STATE READ WRITE CKSUM. Large counts are abbreviated: 1.2K.
DEVICE = re.compile(r"^\s+(\S+) +([A-Z]+) +(\d\S*) +(\d\S*) +(\d\S*)", re.MULTILINE)
#: illumos shows a suspended pool as ONLINE, with one of these messages.
SUSPENDED = re.compile(r"ZFS-8000-(?:HC|JQ|MM)\b")
_ERROR_COUNTS = (
    msg_in("device errors", "{count} read"),
    msg_in("device errors", "{count} write"),
    msg_in("device errors", "{count} checksum"),
)


class Params(NamedTuple):
    pool: Annotated[ImportedPoolName, "the pool"]
    warn: Annotated[Percent, "warn when it is this full"] = Percent("80%")
    bad: Annotated[Percent | None, "bad when it is this full", "never"] = None
    forecast: Annotated[Duration, "warn when it will be full within this time"] = Duration("7d")


def probe(p: Params, call: CheckContext) -> str:
    state = _check_health(p.pool, call)
    text = read_output(call, ZFS, "get", "-H", "-p", "-o", "value", "used,available", p.pool)
    try:
        used, available = map(int, text.split())
    except ValueError:
        raise unparsable_output_error("zfs get", text) from None
    now = time.time()
    full = percent(used, used + available)
    left_s = pool_forecast.seconds_until_full(pool_forecast.record_sample(p.pool, now, used), available)
    if full >= int(p.warn):
        call.warning_code = POOL_FILLING
    if left_s is not None and left_s <= p.forecast.seconds:
        call.warning_code = POOL_FILLING
        call.warn(
            msg(
                "pool {pool} will be full {day} if it keeps growing at this rate",
                pool=p.pool,
                day=pool_forecast.describe_day(now, now + left_s),
            )
        )
    usage = msg("pool {pool} is {full} % full", pool=p.pool, full=full)
    if not available and not has_reserved_space(run_command(call, ZFS, *LIST_SPACE, p.pool).out):
        call.report_unavailable("no-space", usage)
    return join(", ", (apply_thresholds(call, usage, full, p.warn, p.bad), state))


def _check_health(pool: str, call: CheckContext) -> str:
    result = run_command(call, ZPOOL, "status", pool)
    if "no such pool" in result.err:
        raise CheckFailed(msg("pool {pool} is not imported", pool=pool))
    match = re.search(r"^ *state: (\w+)", result.out, re.MULTILINE)
    if match is None:
        raise unparsable_output_error("zpool status", result.said)
    state = "SUSPENDED" if SUSPENDED.search(result.out) else match[1]
    if state not in ("ONLINE", "DEGRADED"):
        raise CheckFailed(msg("pool {pool} is {state}", pool=pool, state=state))
    problems = []
    for name, condition, *counts in DEVICE.findall(result.out):
        errors = [kind.format(count=count) for count, kind in zip(counts, _ERROR_COUNTS) if count != "0"]
        problems += [msg("{name} is {condition}", name=name, condition=condition)] if condition != "ONLINE" else []
        problems += [msg("{name} has {errors} errors", name=name, errors=join(msg(" and "), errors))] if errors else []
    problems += re.findall(r"^errors: (\d+ data errors)", result.out, re.MULTILINE)
    if problems:
        call.warn(msg("{command}: {problems}", command=f"zpool status {pool}", problems=join(", ", problems)))
    return state
