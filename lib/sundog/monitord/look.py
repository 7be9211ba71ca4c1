"""One look at one resource, by the module of its type. Blocks as long as the type does: it has a thread of its own."""

import contextlib
import threading
import time
from typing import Any, Callable, Mapping, NamedTuple, Optional, Sequence

from sundog import fmris
from sundog.errors import SundogError
from sundog.kinds import MONITORS, Condition
from sundog.monitor import ask
from sundog.monitor.parts.reserve import Reserve
from sundog.monitord.answers import Answers
from sundog.monitord.judge import BAD, GOOD, SECOND, UNSURE, Look
from sundog.monitord.watch import Order
from sundog.resource import module
from sundog.solaris.host import Host
from sundog.solaris.run import Done, Run, run
from sundog.words import made, pairs

MEANS = {Condition.ONLINE: GOOD, Condition.OFFLINE: BAD, Condition.FAILED: BAD, Condition.UNKNOWN: UNSURE}


class Looked(NamedTuple):
    """`newest`: when the newest command was begun of those that were asked. `known` None: nobody asked.

    `keep`: what its type does after a good look.
    """

    look: Look
    newest: float
    known: Optional[Mapping[str, str]]
    keep: Optional[Callable[[Host], object]] = None


class Keeping:
    """Runs `keep` when its look is over, one at a time for each resource: it writes to storage, which may hang."""

    def __init__(self, run: Run = run) -> None:
        # No time limit: a shell that is killed leaves its hanging child behind, and the next one would add another.
        self._host = Host(lambda argv, *, timeout_s, **more: run(argv, timeout_s=float("inf"), **more))
        self._turns: dict[tuple[str, str], threading.Lock] = {}

    def after(self, order: Order, looked: Looked) -> None:
        if looked.keep is None:
            return
        turn = self._turns.setdefault((order.group, order.resource), threading.Lock())
        if turn.acquire(blocking=False):
            try:
                with contextlib.suppress(SundogError, OSError):  # it is well all the same
                    looked.keep(self._host)
            finally:
                turn.release()


class Beheld(Host):
    """The host, as one look may ask it: nothing takes longer than the look may, and answers are shared."""

    def __init__(self, answers: Answers, order: Order) -> None:
        super().__init__(self._ask)
        self.fmri = fmris.of_resource(order.spec.type, order.group, order.resource, order.spec.separator)
        self._answers = answers
        self._after = order.after
        self._within_s = order.spec.within_s
        self.newest = order.after
        self.timed_out = False

    def _ask(self, argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> Done:
        done, began_at = self._answers.ask(argv, self._after, min(timeout_s, self._within_s), input)
        self.newest = max(self.newest, began_at)
        self.timed_out = self.timed_out or done.timed_out
        return done

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> Done:
        self.newest = max(self.newest, time.monotonic())
        return super().run_as(user, argv, timeout_s=self._within_s)


def look(answers: Answers, order: Order, reserve: Optional[Reserve] = None) -> Looked:
    """What the type finds. Whatever goes wrong on the way says nothing of the resource."""
    if order.spec.is_monitor:
        return Looked(_answer(order, reserve), order.at, None)
    host = Beheld(answers, order)
    known: Optional[Mapping[str, str]] = None
    try:
        kind = module(order.spec.type)
        params = made(kind.Params, pairs([f"{name}={text}" for name, text in order.spec.params.items()]))
        ask = getattr(kind, "second_look", None) if order.how == SECOND else kind.probe
        if ask is None:
            return Looked(Look(UNSURE, "there is no other way to look"), host.newest, None)
        state = ask(host, params)
        # A second look finds what no waiting cures, such as stopped processes: the time to come up is no excuse.
        settles_s = kind.settles_s(params) if hasattr(kind, "settles_s") and order.how != SECOND else 0.0
        found = Look(
            MEANS[state.condition],
            state.detail or state.condition.value,
            state.cure,
            state.warning,
            settles_s=settles_s,
        )
        if found.answer == BAD and host.timed_out and order.how != SECOND:
            found = found._replace(answer=UNSURE)
        is_other = getattr(kind, "is_other", None)
        if found.answer == GOOD and (order.identify or is_other is not None and is_other(host, params, order.known)):
            known = identity(kind, host, params)
        if found.answer == GOOD and hasattr(kind, "keep"):
            return Looked(found, host.newest, known, lambda patient: kind.keep(patient, params))
    except SundogError as error:
        found = Look(UNSURE, f"{error.what} (output: {error.said})" if error.said else error.what)
    except OSError as error:
        found = Look(UNSURE, f"{error.filename or 'it cannot be looked at'}: {error.strerror}")
    except Exception as error:  # noqa: BLE001 (a defect in one type must not end the looks at all others)
        found = Look(UNSURE, f"the probe of type {order.spec.type} is defective: {error!r}")
    return Looked(found, host.newest, known)


def _answer(order: Order, reserve: Optional[Reserve]) -> Look:
    """What a monitor's question is answered."""
    spec = order.spec
    try:
        given = pairs([f"{name}={text}" for name, text in spec.params.items()])
        params = made(MONITORS.module(spec.type).Params, given)
        found = ask(
            spec.type, params, spec.within_s, order.how == SECOND, spec.zone, reserve, order.overdue, order.verified
        )
    except SundogError as error:
        return Look(UNSURE, str(error))
    except Exception as error:  # noqa: BLE001 (as above)
        return Look(UNSURE, f"the monitor type {spec.type} is defective: {error!r}")
    return Look(MEANS[found.condition], found.detail, found.cure, found.warning)


def identity(kind: Any, host: Host, params: Any) -> Optional[dict[str, str]]:
    """What the resource is told by from others of its name; None: it could not be found out now."""
    ask = getattr(kind, "known", None)
    try:
        return dict(ask(host, params)) if ask is not None else {}
    except SundogError:
        return None
