"""Which resource is looked at when, and what the coordinator is told of it. No clock, thread or socket: events come in
with their time, looks to be made and findings to be told go out. Instants and durations are monotonic seconds.

Looks are spread over time, those of one type made together: they ask the same commands, which then run once for all.
A look that does not come back is not begun again until it does, so a device that hangs holds up its own resource alone.
"""

import heapq
from binascii import crc32
from typing import Any, Iterable, Mapping, NamedTuple, Optional

from sundog import fmris
from sundog.core.ledger.check_result import CheckResult, to_request
from sundog.kinds import RESTART
from sundog.monitor import PATIENT
from sundog.monitord import history
from sundog.monitord.judge import (
    BAD,
    CONFIRM,
    GOOD,
    PROBE,
    SECOND,
    UNSEEN,
    UNSURE,
    Judgement,
    Look,
    Slowest,
    cleaned,
    judged,
    nearly_late,
    on_trial,
    slowest,
)
from sundog.resource import trait

#: What comes back so long after its time is over has waited for something else than its commands.
GRACE_S = 3.0
#: What a restart does not help is still so after this long, or passes by itself, as a link does that is set up anew. So
#: does a server's no: all its connections may be taken for a moment.
PASSES_S = 5.0
#: What a resource is known by, and its disks, are asked again after half of this or more, each in its own turn.
KNOWN_S = 1200.0
#: A server that came up within some time before has twice that when it is started again, and this at least.
COMES_UP_S = 5.0
#: What does not come up gets its time anew so often: for two starts by SMF, of which beginning and end are told.
MOST_RENEWALS = 3
#: After this many long looks in a row have run out of time, a stalled answer is a hang and no longer load.
OVERDUE_AFTER = 4
#: "Could not tell" becomes a warning when it lasts this long.
BLIND_S = 300.0
#: A good result becomes unknown this long after the next one was due, if the host was too busy to trust any other.
STALE_S = 60.0
#: After a start a monitor also asks between its turns, to time the first answer. This is the shortest pause.
EARLY_S = 0.25


class Spec(NamedTuple):
    """A resource as the coordinator names it; `params` as they stand in its SMF instance.

    Or a monitor, which needs the resource that it is for, and has `tries` and `start_wait_s`.
    """

    type: str
    params: Mapping[str, str]
    every_s: float
    within_s: float
    needs: tuple[str, ...]
    tries: int = 2
    start_wait_s: Optional[float] = None
    zone: str = ""
    separator: str = fmris.COMMA  # in the name of its instance
    question: str = ""  # of a monitor: its key (questions.py); an earlier coordinator sends none

    @property
    def asks(self) -> tuple[str, Mapping[str, str], str]:
        """What it finds out, however often."""
        return self.type, self.params, self.zone

    @property
    def is_monitor(self) -> bool:
        return self.start_wait_s is not None

    @property
    def asks_alone(self) -> bool:
        """Its look is its own, and does not share the answers of others'."""
        return self.is_monitor or bool(trait(self.type, "ASKS_ALONE"))


class Order(NamedTuple):
    """A look to be made now. What a command answered counts if it was begun later than `after`.

    `identify`: what the resource is known by is to be asked anew; `known`: what that was.
    """

    group: str
    resource: str
    spec: Spec
    how: str
    after: float
    at: float
    identify: bool
    known: Mapping[str, str] = {}
    overdue: bool = False
    verified: bool = False


class Item:
    """One resource, since its group has come online."""

    def __init__(self, group: str, resource: str, spec: Spec, since: float) -> None:
        self.group = group
        self.resource = resource
        self.spec = spec
        self.since = since
        self.judgement = Judgement()
        self.slowest = Slowest(since)
        self.known: Optional[Mapping[str, str]] = None
        self.known_until = float("-inf")
        self.took_s: Optional[float] = None  # its last look
        self.served = False  # since it was started
        self.on_trial = False  # a monitor that came in this run: it may itself be wrong until it finds good
        self.again = self.renewals = 0  # the number of its last start by SMF; items before it that never served
        self.timeouts = 0  # long looks in a row that ran out of time
        self.blind = ""  # the warning of a lasting "could not tell"
        self.told: Optional[CheckResult] = None  # the result that the coordinator has
        self.wake_at = 0.0
        self.early_at = float("inf")  # of a look between its turns, which counts only if it finds good
        self.urgent_at = since  # an answer from before that is old
        self.trouble_at = since  # when the first look began that found it other than good
        self.bad_at = float("inf")  # since when no look has found it good, and one bad
        self.good_at = float("-inf")  # when a look found it good last
        self.confirm_at = float("inf")  # when it is to be looked at whether that has passed
        self.looked_at = self.sure_at = float("-inf")  # when the last look began; the last that settled it

    def know(self, now: float, known: Mapping[str, str]) -> None:
        self.known, self.known_until = known, now + KNOWN_S * (1 + _phase(f"{self.group}/{self.resource}")) / 2

    def next_at(self, now: float) -> float:
        phase_s = (
            _phase(f"{self.group}/{self.resource}" if self.spec.asks_alone else self.spec.type) * self.spec.every_s
        )
        gap_s = (phase_s - now) % self.spec.every_s
        return now + gap_s + (self.spec.every_s if gap_s < 0.01 * self.spec.every_s else 0.0)  # not the same again


def _phase(mark: str) -> float:
    return crc32(mark.encode()) / 2**32


class Watched(NamedTuple):
    """A group that is online here. `run` tells one time that it is from the next with the same epoch."""

    epoch: int
    run: int
    items: dict[str, Item]


class Watch:
    """`orders`, `says` and `samples` are taken by who makes the looks and speaks with the coordinator."""

    def __init__(self) -> None:
        self.groups: dict[str, Watched] = {}
        self.verified: set[str] = set()  # the questions that have been good in the cluster
        self.orders: list[Order] = []
        self.says: list[dict[str, Any]] = []
        self.samples: list[tuple[str, history.Sample]] = []  # answers of monitors, by GROUP.MONITOR
        self._out: dict[tuple[str, str, bool], tuple[Item, Order]] = {}
        self._late: set[tuple[str, str, bool]] = set()  # of these: whose time is over
        self._timers: list[tuple[float, int, Item]] = []
        self._count = 0
        self._came_up: dict[tuple[str, str], float] = {}  # resource -> how long that took last, at most

    # ---- the coordinator

    def follow(self, now: float, groups: Mapping[str, Any], first: bool = False) -> None:
        """What is online here, and to be looked at, from now on. `first`: who says so has been told nothing yet."""
        before = self.groups
        self.groups = {}
        for name, told in groups.items():
            old = before.get(name)
            epoch = int(told["epoch"])
            run = int(told.get("first_run", told.get("run", 0)))
            same = old is not None and old.epoch == epoch and (first or old.run == run)
            items = old.items if old is not None and same else {}
            self.groups[name] = Watched(
                epoch,
                run,
                {
                    resource: self._item(
                        now,
                        name,
                        resource,
                        spec(one),
                        items.get(resource),
                        same,
                        first,
                        int(told.get("again", {}).get(resource, 0)),
                    )
                    for resource, one in {**told["resources"], **told.get("monitors", {})}.items()
                },
            )
        if first:
            self._tell_anew(now)

    def _item(
        self,
        now: float,
        group: str,
        resource: str,
        wanted: Spec,
        known: Optional[Item],
        runs: bool,
        first: bool,
        again: int,
    ) -> Item:
        anew = known is not None and known.again != again and not first
        renewals = known.renewals + 1 if anew and known is not None and not known.served else 0
        if known is not None and known.spec.asks == wanted.asks and (not anew or renewals > MOST_RENEWALS):
            known.spec = wanted
            known.again = again
            if anew:
                known.told = None
            return known
        item = Item(group, resource, wanted, now)
        item.again = again
        item.renewals = renewals
        item.on_trial = runs and wanted.is_monitor and not anew
        # The command that has added a monitor may wait for its first answer.
        self._wake(item, now if item.on_trial and group and not first else item.next_at(now))
        if group and not first:
            self._ask_early(item, now)
        return item

    def _ask_early(self, item: Item, at: float) -> None:
        if not (item.served or item.on_trial) and at < min(item.wake_at, item.since + (item.spec.start_wait_s or 0)):
            item.early_at = at
            self._wake(item, at)

    def _tell_anew(self, now: float) -> None:
        """What was well, at once. What was not may have been restarted meanwhile: it is looked at first."""
        self.says.clear()
        for group in self.groups.values():
            for item in group.items.values():
                item.told = None
                if item.judgement.state == GOOD:
                    self._tell(item, now)
                elif item.judgement.state != UNSEEN:
                    item.judgement = Judgement()
                    item.urgent_at = now
                    item.confirm_at = float("inf")
                    self._wake(item, now)

    # ---- time

    def next_at(self) -> float:
        """When `pass_time` has something to do."""
        return self._timers[0][0] if self._timers else float("inf")

    def pass_time(self, now: float) -> None:
        while self._timers and self._timers[0][0] <= now:
            at, _, item = heapq.heappop(self._timers)
            if item.wake_at == at and self._lives(item):
                self._due(item, now, at)

    def network_changed(self, now: float) -> None:
        """The system says that an address or a link has changed: what may feel that is looked at now."""
        for group in self.groups.values():
            for item in group.items.values():
                if not item.spec.is_monitor and trait(item.spec.type, "ON_NETWORK"):
                    item.urgent_at = now
                    if (item.group, item.resource, False) not in self._out:
                        self._wake(item, now)

    def _due(self, item: Item, now: float, at: float) -> None:
        confirms = now >= item.confirm_at
        item.early_at = now if at == item.early_at else float("inf")
        self._wake(item, item.next_at(now) if confirms else min(item.next_at(now), item.confirm_at))
        key = (item.group, item.resource, False)
        if key not in self._out:
            back_s = item.spec.every_s if item.spec.asks_alone else 0.0
            self._begin(item, CONFIRM if confirms else PROBE, now, max(item.urgent_at, min(at, now) - back_s))
            return
        order = self._out[key][1]
        if now >= order.at + order.spec.within_s + GRACE_S:
            self._late.add(key)
            self._judge(item, order, now, Look(UNSURE, "a look at it does not come back"), now)

    def _begin(self, item: Item, how: str, now: float, after: float) -> None:
        key = (item.group, item.resource, how == SECOND)
        if key in self._out:
            return
        item.looked_at = now
        # A monitor that was never good on this host may ask something that has no end.
        overdue = item.timeouts >= OVERDUE_AFTER and (item.group, item.resource) in self._came_up
        order = Order(
            item.group,
            item.resource,
            item.spec,
            how,
            after,
            now,
            now >= item.known_until,
            item.known or {},
            overdue,
            item.served or item.spec.question in self.verified,
        )
        self._out[key] = item, order
        self.orders.append(order)

    def _wake(self, item: Item, at: float) -> None:
        self._count += 1
        item.wake_at = at
        heapq.heappush(self._timers, (at, self._count, item))

    def _lives(self, item: Item) -> bool:
        group = self.groups.get(item.group)
        return group is not None and group.items.get(item.resource) is item

    # ---- what looks have found

    def found(self, now: float, order: Order, look: Look, newest: float, known: Optional[Mapping[str, str]]) -> None:
        """A look has come back. `newest`: when the last command was begun of those whose answers it used."""
        key = (order.group, order.resource, order.how == SECOND)
        item, _ = self._out.pop(key)
        late = key in self._late
        self._late.discard(key)
        early = order.at == item.early_at
        if look.answer == BAD and order.how == PROBE:
            self._ask_early(item, now + max(EARLY_S, (now - item.since) / 2))
        if early and look.answer != GOOD:
            return
        if item.spec.is_monitor and self._lives(item):
            self._record(item, order, now, look)
        if late or not self._lives(item) or order.how == SECOND and item.good_at > order.at:
            return  # its time was over, or what it looked at is, or another look knows better
        if known is not None:
            item.know(now, known)
        # A monitor's long last look shows best how slow its server can be.
        if look.answer == GOOD and not look.starved and (order.how != SECOND or item.spec.is_monitor):
            item.slowest = slowest(item.slowest, now, now - order.at)
        self._judge(item, order, now, look, newest)

    def _record(self, item: Item, order: Order, now: float, look: Look) -> None:
        took_s = now - order.at
        patient = order.how == SECOND
        limit_s = order.spec.within_s * (PATIENT if patient else 1)
        excused = not item.served and (item.on_trial or now < item.since + self._settles_s(item, look))
        flags = {
            history.PATIENT: patient,
            history.STARVED: look.starved,
            history.FIRST: item.took_s is None,
            history.CUT_OFF: look.answer != GOOD and took_s >= limit_s,
            history.EXCUSED: excused,
        }
        item.took_s = took_s
        if look.answer == GOOD or patient and not look.starved:
            item.timeouts = item.timeouts + 1 if flags[history.CUT_OFF] and not excused else 0
        self.samples.append(
            (
                f"{item.group}.{item.resource}",
                history.Sample(now, look.answer, took_s, sum(flag for flag, holds in flags.items() if holds)),
            )
        )

    def timings(self) -> dict[str, str]:
        """As the operation of that name takes them."""
        return {
            f"{item.group}.{item.resource}": f"{item.took_s:.4f} {item.slowest.took_s:.4f}"
            for group in self.groups.values()
            for item in group.items.values()
            if item.took_s is not None
        }

    def _judge(self, item: Item, order: Order, now: float, look: Look, newest: float) -> None:
        before = item.judgement
        look = look._replace(said=cleaned(look.said), warning=cleaned(look.warning))
        if look.answer == BAD:
            item.bad_at = min(item.bad_at, now)
        elif look.answer == GOOD and order.how != SECOND:
            item.bad_at = float("inf")
            item.good_at = now
            if not item.served:
                item.served, self._came_up[item.group, item.resource] = True, now - item.since
        if look.answer != GOOD and item.on_trial and not item.served:
            look = on_trial(look, bool(item.group))
        elif look.answer == BAD and not item.served and now < item.since + self._settles_s(item, look):
            look = look._replace(answer=UNSURE, said=f"it has yet to come up: {look.said}")
        item.judgement = judged(before, order.how, look, item.spec.tries)
        if look.starved and item.judgement.state == GOOD and now > item.good_at + item.spec.every_s + STALE_S:
            said = f"this host is too busy to check it reliably: {look.said}"
            item.judgement = item.judgement._replace(state=UNSURE, said=said)
        if look.answer != GOOD and before.state in (GOOD, UNSEEN) and not before.then:
            item.trouble_at = order.at
        passes_at = (
            now + PASSES_S
            if look.cure != RESTART
            else (now if item.spec.is_monitor else item.bad_at) + min(PASSES_S, item.spec.every_s)
            if item.spec.asks_alone
            else now
        )
        if order.how == CONFIRM:
            item.confirm_at = float("inf")
        waits = item.judgement.then == CONFIRM and passes_at > now
        item.confirm_at = min(item.confirm_at, passes_at) if waits else float("inf")
        if waits:
            self._wake(item, min(item.wake_at, item.confirm_at))
        elif item.judgement.then:
            self._begin(item, item.judgement.then, now, newest)
        elif look.answer == GOOD or not look.starved and (item.judgement.state == BAD or order.how == SECOND):
            item.sure_at = order.at
        if order.after < item.urgent_at:
            self._begin(item, PROBE, now, item.urgent_at)
        for one in self.groups[item.group].items.values():
            if one is item or one.judgement.state == BAD:
                self._tell(one, now)

    def _settles_s(self, item: Item, look: Look) -> float:
        """How long it may take to come up: as its operator says, else as it took before."""
        if item.spec.start_wait_s is not None:
            return item.spec.start_wait_s
        before_s = self._came_up.get((item.group, item.resource))
        if before_s is None or "timeout" in item.spec.params:
            return look.settles_s
        return min(look.settles_s, max(COMES_UP_S, 2 * before_s))

    # ---- what is told

    def _tell(self, item: Item, now: float) -> None:
        judgement = item.judgement
        if judgement.state == UNSEEN:
            return
        state = judgement.state
        said = judgement.said
        if state == BAD:
            needed = list(self._needed(item))
            ill = next((one.resource for one in needed if one.judgement.state == BAD), "")
            unsure = "" if ill else self._ask_first(item, needed, now)
            if ill or unsure:
                state = UNSURE
                said += f"; {ill}, which it needs, is ill" if ill else f"; is {unsure} well, which it needs?"
        late = nearly_late(item.slowest, item.spec.within_s, "within" if item.spec.is_monitor else "watch.within")
        if judgement.state != UNSURE:
            item.blind = ""
        elif not item.blind and now >= max(item.trouble_at + BLIND_S, item.since + (item.spec.start_wait_s or 0.0)):
            item.blind = f"no look could tell for over {BLIND_S / 60:g} minutes whether it serves: {said}"
        warnings = [text for text in (judgement.warning or item.blind, late) if text]
        result = CheckResult(
            state,
            cleaned(said),
            judgement.cure,
            cleaned("; ".join(warnings)),
            dict(item.known or {}),
            item.spec.question,
            unverified=item.on_trial and not item.served,
        )
        if result != item.told:
            item.told = result
            failing_s = now - max(item.good_at, item.since)
            self.says.append(to_request(result, item.group, self.groups[item.group].epoch, item.resource, failing_s))

    def _ask_first(self, item: Item, needed: Iterable[Item], now: float) -> str:
        """What it needs and is to be looked at before it is called ill itself: the end of a pool ends all on it."""
        unsure = [one for one in needed if one.sure_at < item.trouble_at]
        for one in unsure:
            if one.looked_at < item.trouble_at:
                self._begin(one, PROBE, now, now)
        return unsure[0].resource if unsure else ""

    def _needed(self, item: Item) -> Iterable[Item]:
        """What it needs of what is watched, also by way of others."""
        items = self.groups[item.group].items
        names = list(item.spec.needs)
        seen = set()
        while names:
            name = names.pop()
            if name in items and name not in seen:
                seen.add(name)
                names += items[name].spec.needs
                yield items[name]


def spec(told: Mapping[str, Any]) -> Spec:
    """A resource or a monitor of a line of `watched`."""
    wait_s = told.get("start_wait_s")
    separator = str(told.get("separator", fmris.DOT))  # a coordinator of 0.1 sends none, and uses the dot
    return Spec(
        str(told["type"]),
        dict(told["params"]),
        float(told["every_s"]),
        float(told["within_s"]),
        tuple(told["needs"]),
        int(told.get("tries", 2)),
        None if wait_s is None else float(wait_s),
        str(told.get("zone", "")),
        separator,
        str(told.get("question", "")),
    )
