"""Two nodes that each carried on alone hear each other again (rule 9): who gives way, and what had two owners.

And, while one node is alone: which groups wait, since the other may still have them.
"""

from dataclasses import dataclass, field, replace
from typing import Iterable, Mapping, Sequence

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import moves
from sundog.core.ledger.effects import Effect, Journal
from sundog.core.ledger.events import Heard
from sundog.core.ledger.frames import GroupReport, Heartbeat
from sundog.core.ledger.ledger import OFFLINE, GroupEntry, Ledger
from sundog.core.vote.arbiter import ALONE, FORKED, GAVE_WAY, LED_ALONE

STOP_BOTH = "stop-both"


def forked(alone: bool, vote: str) -> bool:
    """Have both nodes changed the ledger without the other? `alone`: we have; `vote`: as the other's heartbeat says."""
    return alone and vote in FORKED


def gives_way(me: str, order: Sequence[str], led: bool, vote: str) -> bool:
    """Rule 9: does this node give way? One that has not led in this run does, to one that has; else the later named.

    Having led does not go away while a daemon runs, and who gives way never leads: both cannot come to it.
    """
    if vote == GAVE_WAY:
        return False
    if led != (vote == LED_ALONE):
        return not led
    return me != order[0]


def owners(on_double_owner: str, here: Iterable[GroupReport], there: Iterable[GroupReport]) -> frozenset[str]:
    """Rule 9: the groups to stop on both nodes, since each says of itself that it is active there."""
    if on_double_owner != STOP_BOTH:
        return frozenset()
    active = [{one.group for one in side if one.state != "stopped"} for side in (here, there)]
    return frozenset(active[0] & active[1])


@dataclass(frozen=True)
class View:
    """What planning takes from here. `answering`: group -> its address that answers on the LAN."""

    absent: bool = False  # the other node has been silent, and has acknowledged nothing since
    doubled: frozenset[str] = frozenset()
    answering: Mapping[str, str] = field(default_factory=dict)


NO_FORK = View()


class Fork:
    """What a node keeps of it. `gives_way`: why it does; empty: it does not."""

    def __init__(self, cluster: Cluster, me: str) -> None:
        self._me = me
        self.doubled: frozenset[str] = frozenset()
        self.answering: dict[str, str] = {}
        self.gives_way = ""
        self.is_known = False  # the other knows it, and all that we found on both
        self.succeeds = 0  # the run of the other that has given way to us
        self.forgotten = self._told = False
        self.found: tuple[str, ...] = ()  # on both, by us or the other: what heartbeats say
        self.configured(cluster)

    def configured(self, cluster: Cluster) -> None:
        self._order = tuple(cluster.nodes)
        self._policy = cluster.on_double_owner

    def view(self, absent: bool) -> View:
        return View(absent, self.doubled, self.answering if absent else {})

    def met(self, event: Heard, here: Sequence[GroupReport], beat: Heartbeat, led: bool) -> list[Effect]:
        """A heartbeat of the other node, which has carried on alone as we have."""
        said: list[Effect] = []
        other = event.sender
        self.succeeds = event.incarnation if beat.vote == GAVE_WAY else 0
        # The other may have heard us long before we hear it, and have stopped what it found.
        both = owners(self._policy, here, beat.groups) | (frozenset(beat.doubled) & {one.group for one in here})
        for group in sorted(both - self.doubled):
            said.append(
                Journal(
                    "DOUBLE-OWNER",
                    "error",
                    f"group {group} is active on {self._me} and on {other}: both "
                    f"stop it; look at its data, then: sundog group online {group}",
                    group,
                    self._me,
                )
            )
        self.doubled |= both
        self.found = tuple(sorted({*self.found, *both, *beat.doubled}))
        if gives_way(self._me, self._order, led, beat.vote):
            self.gives_way = f"{other} and {self._me} have each carried on alone, and {other} goes on"
        if not self._told:
            self._told = True
            said.append(
                Journal(
                    "FORK",
                    "error",
                    self.gives_way or f"{other} and {self._me} have each carried on alone: {other} gives way",
                    "",
                    self._me,
                )
            )
        return said

    def answered(self, other: str, run: int, beat: Heartbeat) -> list[Effect]:
        """The other node has spoken again since this one gives way. `run`: our incarnation.

        It may have been to what the other said once, and it has no ledger to go on with by now, or gives way as well.
        Then this one takes it back, and is judged anew.
        """
        self.is_known = self.is_known or (beat.succeeds == run and set(self.found) <= set(beat.doubled))
        if self.is_known or beat.vote in (ALONE, LED_ALONE):
            return []
        self.gives_way = ""
        return [
            Journal("FORK", "warning", f"{other} does not go on with what it did alone: {self._me} does", "", self._me)
        ]

    def learned(self, ledger: Ledger) -> None:
        """A newer ledger is chosen: what it says an operator must begin again needs no word of ours any more."""
        self.doubled = frozenset(
            name for name in self.doubled if ledger.groups.get(name, GroupEntry()).wanted != OFFLINE
        )
        if not ledger.alone:
            self._told = False
            self.found = ()


def settled(ledger: Ledger, me: str, view: View) -> Ledger:
    """The ledger that says who is alone, and that an operator must begin again what had two owners."""
    alone = me if view.absent else ""
    if ledger.alone != alone:
        ledger = replace(ledger, alone=alone)
    for name in sorted(view.doubled):
        entry = ledger.groups.get(name, GroupEntry())
        if entry.wanted != OFFLINE:
            cause = Cause(codes.SPLIT_BRAIN, group=name)
            stopped = replace(moves.stop(entry, cause), wanted=OFFLINE, target=None, gentle=False)
            ledger = ledger.with_group(name, stopped.because(cause))
    return ledger


def held(cluster: Cluster, me: str, view: View) -> dict[str, str]:
    """Rule 9: group -> why no node takes it for now, since the other may still have it."""
    other = next((node for node in cluster.nodes if node != me), "")
    return {
        name: f"{address} of {name} still answers on the LAN: {other} may be alive"
        for name, address in view.answering.items()
    }
