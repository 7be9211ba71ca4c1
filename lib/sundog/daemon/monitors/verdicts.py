"""A monitor as sundog-monitord is told of it, its verdict, and which verdicts count. Pure."""

from typing import Callable, Mapping, NamedTuple, Optional, Sequence

from sundog.config.model import Monitor
from sundog.core.ledger import upkeep
from sundog.core.ledger.events import RESTART
from sundog.json_types import Plain
from sundog.monitor.parts.combined import combined
from sundog.words import encoded, text_of

GOOD = "good"
BAD = "bad"
UNKNOWN = "unknown"
OFF = "off"
WAITING = "waiting"


class Found(NamedTuple):
    """The verdict on a resource, or of a monitor."""

    state: str
    said: str
    cure: str = RESTART
    warning: str = ""
    known: Mapping[str, str] = {}
    question: str = ""  # the key of what the monitor has asked
    unverified: bool = False  # a new monitor without a good result, which recovers nothing yet

    def row(self, for_s: float) -> Plain:
        """For the status."""
        return {
            "state": self.state,
            "said": self.said,
            "for_s": round(for_s, 1),
            **({"warning": self.warning} if self.warning else {}),
            **({"unverified": True} if self.unverified else {}),
        }

    @property
    def kind_of_warning(self) -> str:
        """ "96 % full" and "97 % full" are told once."""
        return "".join(letter for letter in self.warning if not letter.isdigit())


def spec(monitor: Monitor) -> Plain:
    params = {name: encoded(text_of(getattr(monitor.params, name))) for name in type(monitor.params).__annotations__}
    return {
        "type": monitor.type,
        "params": {name: text for name, text in params.items() if text},
        "every_s": monitor.watch.every_s,
        "within_s": monitor.watch.within_s,
        "needs": [monitor.resource] if monitor.resource else [],
        "tries": monitor.tries,
        "start_wait_s": monitor.start_wait_s,
        **({"zone": monitor.zone} if monitor.zone else {}),
    }


def specs(monitors: Sequence[Monitor]) -> Plain:
    return {one.name: spec(one) for one in monitors if not one.members}


def redefined(before: Sequence[Monitor], after: Sequence[Monitor]) -> list[str]:
    """The monitors that ask another question now, so that their last verdict says nothing."""
    asked = {one.name: (one.type, one.params, one.zone) for one in before}
    return [one.name for one in after if asked.get(one.name) != (one.type, one.params, one.zone)]


def acting(monitors: Sequence[Monitor], entries: upkeep.Entries, group: str) -> list[Monitor]:
    """Those whose verdict leads to recovery: not members of `any` or `all`, and not frozen."""
    idle = {name for one in monitors for name in one.members} | upkeep.parts(entries, group)
    return [one for one in monitors if one.name not in idle]


def combinations(
    monitors: Sequence[Monitor], entries: upkeep.Entries, group: str, verdict: Callable[[str], Optional[Found]]
) -> dict[str, Found]:
    """The verdict of each `any` and `all`. A frozen member is never bad."""
    frozen = upkeep.parts(entries, group)

    def member(name: str) -> "tuple[str, str]":
        one = verdict(name)
        return (UNKNOWN, "") if one is None or (name in frozen and one.state == BAD) else (one.state, one.said)

    return {
        one.name: Found(*combined(one, {name: member(name) for name in one.members})) for one in monitors if one.members
    }
