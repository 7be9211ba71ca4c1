"""Monitors: a real question to what a group runs. Each file here is a type (sundog/kinds.py); parts/ is shared.

A type has `Params` and `ask(p, call) -> str`: what the server has answered, in a few words, where that is good. It
speaks by `call` alone (parts/talk.py), which keeps to the monitor's time. It raises (parts/verdicts.py)

* NotServed: the server itself says no, or nobody listens: bad;
* NotTold: nothing is said of whether it serves (silence, a login that it does not take): could not tell;
* Missing: the server lacks what was asked for: bad once the same question has been good, else could not tell;

and calls `call.warn` for what an operator should know though it serves.

A type may have its own defaults EVERY_S, WITHIN_S, START_WAIT_S and RESTARTS, COMPARED (daemon/monitors/compare.py),
and these functions:

* `objection(p, zone) -> str`: what is wrong with its keys taken together;
* `is_per_host(p) -> bool`: a good result on one host does not show that the question is right on another.

NEWER_KEYS names what a node of an earlier version would refuse: "key", or "key: value".
"""

from typing import Any, Optional

from sundog.config.model import Monitor
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MONITORS, Condition, State
from sundog.link.key import password_of
from sundog.monitor.parts.reserve import Reserve
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import Missing, NotServed, NotTold, Stalled, Untrusted
from sundog.monitor.parts.words import Secret

#: Who has said nothing three times is waited for once more, for so many times as long. It is bad if that is not enough.
PATIENT = 6


def ask(
    type_name: str,
    params: Any,
    within_s: float,
    again: bool = False,
    zone: str = "",
    reserve: Optional[Reserve] = None,
    overdue: bool = False,
    verified: bool = False,
) -> State:
    """Ask once; `again`: after it could not be told several times. Blocks for `within_s`, or PATIENT times that.

    `zone`: ask from inside it. `reserve`: where a database's connection stays open until the next look.
    `overdue`: several long looks have run out of time, so a stalled answer is bad too.
    `verified`: the same question has had a good result, so something that is missing has been lost.
    """
    lacking = MONITORS.lacking(type_name)
    if lacking:
        return State(Condition.UNKNOWN, lacking[0].what, warning=str(lacking[0]))
    call = Call(within_s * (PATIENT if again else 1), zone)
    call.reserve = reserve
    call.verified = verified
    try:
        try:
            said = MONITORS.module(type_name).ask(params, call)
        except Untrusted as error:
            # Its users are warned as well: neither a restart nor another host has a better certificate.
            call.warn(error.what)
            call.trusts = True
            said = MONITORS.module(type_name).ask(params, call)
    except NotServed as error:
        return State(Condition.FAILED, error.what, warning=call.warning)
    except NotTold as error:
        if verified and isinstance(error, Missing):
            return State(Condition.FAILED, error.what, warning=call.warning)
        if again and (error.silent or overdue and isinstance(error, Stalled)):
            return State(Condition.FAILED, error.what, warning=call.warning)
        if error.tells:
            call.warn(str(error))
        return State(Condition.UNKNOWN, error.what, warning=call.warning)
    except SundogError as error:  # a password file that is absent, or open to others
        call.warn(str(error))
        return State(Condition.UNKNOWN, error.what, warning=call.warning)
    return State(Condition.ONLINE, said, warning=call.warning)


def lacks(monitor: Monitor) -> list[str]:
    """What this host lacks to ask it: a package, a password."""
    found = list(map(str, MONITORS.lacking(monitor.type)))
    for word in monitor.params:
        if isinstance(word, Secret):
            try:
                password_of(word)
            except ConfigProblem as error:
                found.append(f"monitor {monitor.name}: {error}")
    return found
