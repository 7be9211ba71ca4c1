"""The chronicle: how the cluster's groups and hosts fared, on every host.

A leader's journal has what it decided, an owner's what it did. The ledger reaches all of them, so each host writes what
it sees change there into a file of its own, which is enough to make incidents of (sundog/incident). `was`: where a
group served until then; `ledger`: the version, the same on every host; `late`: it was over when this host learned it;
`own`: of this host's journal, as no other knows it. What is found ill while it is suspended is written when that ends.
"""
import os
import time
from typing import Callable, Dict, Iterator, List, Mapping, Tuple, Union

from sundog.core.group.recovery import monitor_of
from sundog.core.lead import fencing, told
from sundog.core.ledger import upkeep, whys
from sundog.core.ledger.effects import Journal as Line
from sundog.core.ledger.ledger import NEW, ONLINE, STOPPING, GroupEntry, Ledger
from sundog.daemon.journal import Entry, Journal, stamped
from sundog.incident.read import FILE, WARNINGS

LARGEST = 1 << 20
#: A cluster that has had no leader for so long is worth a line.
LEADERLESS_S = 30.0
_PASSED_OVER = ("VOTERS", "VOTERS-CHANGE", "CONFIG-VERSION", "FORMAT", "VOTE-DISTRUSTED")


#: A resource that is restarted where it runs changes nothing in the ledger.
_OWN = ("RESOURCE-ILL", "RESTARTING", "RESOURCE-WELL", "ADOPTED", "HOST-MONITOR-BAD", "HOST-MONITOR-GOOD",
        "LAST-WORDS", *WARNINGS)


class Chronicle:
    """`follow` is told of each ledger, `look` of who leads now and then. Instants are seconds of one clock."""

    def __init__(self, node: str, folder: str, say: Callable[[str], None],
                 tell: Callable[..., None], ledger: Callable[[], Ledger] = Ledger) -> None:
        self._file, self._node, self._tell = Journal(os.path.join(folder, FILE), say, LARGEST, 0), node, tell
        self._first = True                              # no ledger has come since this daemon started
        self._led_at = float("inf")
        self._leaderless = False
        self._version = 0
        self._away_at: Dict[str, float] = {}
        self._ledger = ledger
        self._withheld: Dict[Tuple[str, str], Entry] = {}       # by group and resource: ill, and suspended

    def hear(self, entry: Entry) -> None:
        """Follows this host's journal."""
        code = entry["code"]
        if code in ("RESOURCE-ILL", "RESOURCE-WELL"):
            self._withheld.pop(_about(entry), None)
        if code in ("RESOURCE-ILL", "STARTED-AGAIN") and _is_suspended(entry, self._ledger().upkeep):
            if code == "RESOURCE-ILL":
                self._withheld[_about(entry)] = entry
        elif code in _OWN:
            self._file.put({**entry, "ledger": self._version, "was": entry["node"], "own": 1})

    def is_late(self, leads: bool) -> bool:
        """Does the next ledger tell of what came about without this host?"""
        return self._first and not leads

    def _release(self, ledger: Ledger) -> None:
        """What is still ill when its suspension ends is trouble from now on; what has stopped here is none."""
        for (group, resource), ill in list(self._withheld.items()):
            entry = ledger.groups.get(group, NEW)
            if entry.owner != self._node or entry.state not in (ONLINE, STOPPING):
                del self._withheld[group, resource]
            elif entry.state == ONLINE and not _is_suspended(ill, ledger.upkeep):
                self.hear(stamped(ill["code"], ill["severity"], ill["text"], group, ill["node"]))

    def follow(self, before: Ledger, after: Ledger, leads: bool, leaving: Mapping[str, float],
               silent_s: Callable[[str], float]) -> None:
        """`silent_s`: how long a node that is lost had been silent by now."""
        late, self._version = self.is_late(leads), after.version
        for line in lines(before, after, leaving):
            more: List[Tuple[str, Union[str, float]]] = [("ledger", after.version)]
            served = _serving(before.groups.get(line.group, NEW))
            if served:
                more.append(("was", served))
            if line.code == "NODE-DOWN":
                more.append(("silent_s", silent_s(line.node)))
            if late:
                more.append(("late", 1))
            self._file.add(line.code, line.severity, line.text, line.group, line.node, dict(more))
            if line.group and not late:
                self._time_away(line.group, served, after, leads, silent_s)
        self._first = False
        self._release(after)

    def _time_away(self, group: str, served: str, after: Ledger, leads: bool, silent_s: Callable[[str], float]) -> None:
        """Every host measures it, as any may lead when the group is back."""
        serves = _serving(after.groups.get(group, NEW))
        if served and not serves:
            lost = served in after.members and not after.members[served].joined
            self._away_at[group] = time.monotonic() - (silent_s(served) if lost else 0.0)
        elif serves and group in self._away_at:
            away_s = time.monotonic() - self._away_at.pop(group)
            if leads:
                self._tell("GROUP-BACK", "notice", f"group {group} serves on {serves}, was away {away_s:.1f} s", group,
                           serves)

    def look(self, now: float, leader: str, version: int, waits: Callable[[], str]) -> None:
        """`waits`: what a cluster without a leader waits for."""
        self._version = version
        if leader and self._leaderless:
            self._say("LEADER-BACK", "notice", f"{leader} leads the cluster", version)
        elif not leader and not self._leaderless and now >= self._led_at + LEADERLESS_S:
            self._say("NO-LEADER", "error", f"{self._node} has heard no leader for {LEADERLESS_S:g} s: {waits()}",
                      version)
        self._led_at = now if leader or self._led_at == float("inf") else self._led_at

    def _say(self, code: str, severity: str, text: str, version: int) -> None:
        self._leaderless = code == "NO-LEADER"
        self._tell(code, severity, text)
        silent_s = {"silent_s": LEADERLESS_S} if self._leaderless else {}
        self._file.add(code, severity, text, "", self._node, {"ledger": version, **silent_s})

    def close(self) -> None:
        self._file.close()


def lines(before: Ledger, after: Ledger, leaving: Mapping[str, float] = {}) -> Iterator[Line]:
    """What an operator would tell of the change from one ledger to the next. Pure."""
    for name, member in before.members.items():
        now = after.members.get(name)
        if member.joined and now is not None and not now.joined:
            how = "has left the cluster: its coordinator was ended" if name in leaving \
                else "is down, or cut off from the others"
            yield Line("NODE-DOWN", "warning", f"{name} {how}", "", name)
    yield from (line for line in told.lines(before, after) if line.code not in _PASSED_OVER)
    for name, entry in after.groups.items():
        was = before.groups.get(name, NEW)
        if was is entry:
            continue
        waited = was.why.startswith(fencing.WAITS)
        if _serving(entry) and (was.epoch != entry.epoch or was.state not in (ONLINE, STOPPING) or waited):
            yield Line("GROUP-ONLINE", "notice", f"group {name} is online on {entry.owner}: {entry.why}", name,
                       entry.owner or "")


def _about(entry: Entry) -> Tuple[str, str]:
    """Group and resource of a line whose text begins with the resource's name."""
    return entry["group"], entry["text"].partition(" ")[0].rstrip(":")


def _is_suspended(entry: Entry, entries: upkeep.Entries) -> bool:
    """The cluster, the group, the resource, or the monitor that has found it."""
    group, resource = _about(entry)
    return upkeep.suspended(entries, group) is not None \
        or not upkeep.parts(entries, group).isdisjoint((resource, monitor_of(entry["text"].partition(": ")[2])))


def _serving(entry: GroupEntry) -> str:
    """The node where users find it; empty: nowhere."""
    waits = entry.why.startswith(fencing.WAITS) or bool(whys.illness(entry))
    return entry.owner or "" if entry.state == ONLINE and not waits else ""
