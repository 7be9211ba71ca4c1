"""Incidents of the entries of a chronicle (sundog/daemon/chronicle.py). Pure.

Trouble begins one: a host that is lost, a group that does not serve any more, a cluster without a leader. All that
happens until every group serves again, or is off because somebody wants that, belongs to it, and so does new trouble
within a minute. What an operator has asked for makes incidents too, which say so.
"""
from datetime import datetime, timezone
from heapq import merge
from typing import Any, Dict, Iterable, List, Mapping, NamedTuple, Optional, Tuple

from sundog.core.ledger import whys
from sundog.incident.read import WARNINGS

Entry = Mapping[str, Any]

TOGETHER_S = 60.0
#: A host that had said that it ends is silent some time later, when its groups are with others.
_LEFT_S = 600.0

#: How a group is. All but the first and the last: nobody can use it, or not all of it.
SERVES, STARTING, STOPPING, DOWN, NOWHERE, WAITS, BLOCKED, ILL, OFF = (
    "serves", "starting", "stopping", "down", "nowhere", "waits", "blocked", "ill", "off")
_STATES = {"ASSIGNED": STARTING, "TAKEOVER": STARTING, "MOVE": STOPPING, "STOPPING": STOPPING, "OFFLINE": DOWN,
           "SUSPENDED-DOWN": DOWN,
           "WAITS-FOR-FENCE": WAITS, "BLOCKED": BLOCKED, "GROUP-ILL": ILL, "GROUP-WELL": SERVES, "STAYS": SERVES,
           "GROUP-ONLINE": SERVES, "RESOURCE-ILL": ILL, "RESTARTING": ILL, "RESOURCE-WELL": SERVES}


class Fared(NamedTuple):
    """How a group fared in an incident.

    `away_s`: until it served again, all in all; up to now while it does not; None: it was over before this host knew.
    """
    group: str
    state: str
    was: str                            # where it served before; "": nowhere
    node: str                           # where it is, or is going to
    since: str                          # in this state, UTC
    away_s: Optional[float]
    why: str                            # of what it is in now
    code: str                           # which said so


class Lost(NamedTuple):
    node: str
    since: str
    back: str                           # when; "": not yet


class Finding(NamedTuple):
    """What moves no group: a bad answer to a host's own monitor, or a warning of any monitor or resource."""
    node: str
    group: str
    name: str
    warning: bool


class Incident(NamedTuple):
    """`ended` is empty while it lasts. A host may come back later, which is the last of it."""
    id: str
    began: str
    ended: str
    changed: str                        # when the last of it happened
    asked: bool                         # an operator wanted all of it
    cause: str
    groups: Tuple[Fared, ...]
    nodes: Tuple[Lost, ...]
    leaderless: str                     # the host that hears no leader; "": it hears one
    late: bool                          # it was over before this host knew: others have told of it
    own: bool                           # no other host knows it: what was restarted where it ran
    entries: Tuple[Entry, ...]
    finding: Optional[Finding] = None   # it is about this alone


def incidents(entries: Iterable[Entry], now: float, warnings: bool = False) -> List[Incident]:
    """All of them, the oldest first. `now`: seconds since 1970. `warnings`: one for each warning besides."""
    story, findings = _Story(), _Findings()
    for entry in entries:
        (findings if entry["code"] in _Findings.CODES else story).take(entry)
    found = [one for one in findings.incidents.values() if warnings or not (one.finding and one.finding.warning)]
    return list(merge([one.told(now) for one in story.incidents if one.counts()], found, key=lambda one: one.began))


def seconds(instant: str) -> float:
    """Of a time in UTC, as entries have it."""
    try:
        return datetime.fromisoformat(instant.replace("Z", "+00:00")).timestamp()
    except ValueError:
        return 0.0


def instant(at: float) -> str:
    return datetime.fromtimestamp(at, timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class _Group:
    """`away_at`: since when nobody can use it, while that is so."""

    def __init__(self, name: str, was: str) -> None:
        self.name, self.was, self.away_at, self.away_s = name, was, 0.0, 0.0
        self.state, self.node, self.since, self.why, self.code = SERVES, was, "", "", ""
        self.late = False

    def told(self, now: float) -> Fared:
        away_s = self.away_s + (0.0 if self.over else max(now - self.away_at, 0.0))
        return Fared(self.name, self.state, self.was, self.node, self.since, None if self.late else round(away_s, 1),
                     self.why, self.code)

    @property
    def over(self) -> bool:
        return self.state in (SERVES, OFF)

    def becomes(self, state: str, at: float, gone_at: float, entry: Entry, why: str) -> None:
        """`gone_at`: since when nobody could use it, if it served until then."""
        if self.over and state not in (SERVES, OFF):
            self.away_at = gone_at
        elif not self.over and state in (SERVES, OFF):
            self.away_s += max(at - self.away_at, 0.0)
        self.state, self.node, self.since, self.why = state, str(entry["node"]), str(entry["time"]), why
        self.code = str(entry["code"])
        self.was = self.was or str(entry.get("was", ""))                # a group's first start may have come before
        self.late = self.late or bool(entry.get("late"))


class _Incident:
    def __init__(self, entry: Entry, number: str, asked: bool, cause: str) -> None:
        self.id, self.began, self.ended, self.asked, self.cause = number, str(entry["time"]), "", asked, cause
        self.groups: Dict[str, _Group] = {}
        self.nodes: Dict[str, Lost] = {}
        self.leaderless = ""
        self.own = bool(entry.get("own"))
        self.entries: List[Entry] = []

    def counts(self) -> bool:
        """Not the first start of a group, which waits until the nodes have come up."""
        return bool(self.nodes or self.leaderless) or not self.ended or any(one.was for one in self.groups.values())

    def told(self, now: float) -> Incident:
        return Incident(self.id, self.began, self.ended, str(self.entries[-1]["time"]), self.asked, self.cause,
                        tuple(one.told(now) for one in self.groups.values()), tuple(self.nodes.values()),
                        self.leaderless, any(one.get("late") for one in self.entries), self.own,
                        tuple(self.entries))


class _Findings:
    """Each is an incident of its own: a full disk must not keep open the incident of a failover."""
    GOOD = "HOST-MONITOR-GOOD"
    CODES = ("HOST-MONITOR-BAD", GOOD, *WARNINGS)

    def __init__(self) -> None:
        self.incidents: Dict[str, Incident] = {}
        self._open: Dict[Finding, str] = {}

    def take(self, entry: Entry) -> None:
        time, (name, _, said) = str(entry["time"]), str(entry["text"]).partition(": ")
        if WARNINGS.get(entry["code"]):
            name, said = WARNINGS[entry["code"]], str(entry["text"])
        about = Finding(str(entry["node"]), str(entry.get("group") or ""), name, entry["code"] in WARNINGS)
        if entry["code"] == self.GOOD and about in self._open:
            old = self.incidents[self._open.pop(about)]
            self.incidents[old.id] = old._replace(ended=time, changed=time, entries=(*old.entries, entry))
        elif entry["code"] != self.GOOD and about not in self._open:
            number = int(seconds(time))
            while f"{about.node}-{number}" in self.incidents:
                number += 1
            new = Incident(f"{about.node}-{number}", time, time if about.warning else "", time, False, said, (), (), "",
                           False, True, (entry,), about)
            self.incidents[new.id] = new
            if not about.warning:
                self._open[about] = new.id


class _Story:
    def __init__(self) -> None:
        self.incidents: List[_Incident] = []
        self._leaves: Dict[str, float] = {}             # node -> when a group has left it because it ends
        self._last_words: Dict[str, Entry] = {}
        self._unled = (0.0, 0.0)                        # from when to when nobody led, the last time

    def take(self, entry: Entry) -> None:
        code, at = str(entry["code"]), seconds(str(entry["time"]))
        if entry.get("group") and code in _STATES:
            self._group(str(entry["group"]), code, at, entry)
        elif code == "LAST-WORDS":
            self._last_words[str(entry["node"])] = entry
        elif code == "NODE-DOWN":
            node = str(entry["node"])
            left = at - self._leaves.get(node, float("-inf")) < _LEFT_S or "its coordinator was ended" in entry["text"]
            last = self._last_words.pop(node, None)
            said = last is not None and abs(at - seconds(str(last["time"]))) < TOGETHER_S
            cause = f"{entry['text']}; its last words: {last['text']}" if last and said else str(entry["text"])
            incident = self._trouble(at, entry, left and not said, cause)
            incident.nodes[node] = Lost(node, instant(at - float(entry.get("silent_s", 0.0))), "")
        elif code == "JOINED":
            for incident in self.incidents[-1:-9:-1]:
                lost = incident.nodes.get(str(entry["node"]))
                if lost is not None and not lost.back:
                    incident.nodes[lost.node] = lost._replace(back=str(entry["time"]))
                    incident.entries.append(entry)
                    break
        elif code == "ADOPTED" and self._open() is not None and self.incidents[-1].own:
            for group in self.incidents[-1].groups.values():
                group.becomes(SERVES, at, at, entry, "")        # or its monitor says again that it does not
        elif code == "NO-LEADER":
            self._trouble(at, entry, False, str(entry["text"])).leaderless = str(entry["node"])
            self._unled = (at - float(entry.get("silent_s", 0.0)), float("inf"))
        elif code == "LEADER-BACK" and self.incidents and self.incidents[-1].leaderless:
            self._unled = (self._unled[0], at)
            self.incidents[-1].leaderless = ""
            self.incidents[-1].entries.append(entry)
        self._close(entry)

    def _group(self, name: str, code: str, at: float, entry: Entry) -> None:
        why = str(entry["text"]).partition(": ")[2]
        state = _STATES[code]
        if state == DOWN:
            state = NOWHERE if why.startswith(whys.NOWHERE) else OFF if whys.wanted_off(why) else DOWN
        if whys.leaves(why) and entry.get("was"):
            self._leaves[str(entry["was"])] = at
        incident = self._open()
        known = incident.groups.get(name) if incident is not None else None
        if incident is not None and known is not None:
            known.becomes(state, at, self._gone_at(at, entry), entry, why)
            self._add(incident, entry)
            if state not in (SERVES, OFF) and not whys.by_operator(why):
                self._blame(incident, why)
            return
        was = str(entry.get("was", ""))
        moved = state == SERVES and was and was != entry["node"]
        if not (moved if state == SERVES else was or state in (NOWHERE, BLOCKED, ILL)):
            return
        incident = self._trouble(at, entry, whys.by_operator(why), why or str(entry["text"]))
        incident.groups.setdefault(name, _Group(name, was)).becomes(state, at, self._gone_at(at, entry), entry, why)

    def _gone_at(self, at: float, entry: Entry) -> float:
        """When a group went that is seen to be away: with its host, or with the cluster's leader."""
        hosts = [seconds(one.since) for one in (self.incidents[-1].nodes.values() if self.incidents else ())
                 if one.node == entry.get("was") and not one.back]
        return min([at, *hosts, *([self._unled[0]] if at - self._unled[1] < TOGETHER_S else [])])

    def _open(self) -> Optional[_Incident]:
        return self.incidents[-1] if self.incidents and not self.incidents[-1].ended else None

    def _trouble(self, at: float, entry: Entry, asked: bool, cause: str) -> _Incident:
        """The incident that this belongs to, or a new one."""
        last = self.incidents[-1] if self.incidents else None
        if last is None or last.ended and (asked or last.asked or at - seconds(last.ended) > TOGETHER_S):
            last = _Incident(entry, self._number(entry), asked, cause)
            self.incidents.append(last)
        elif not asked:
            self._blame(last, cause)
        last.ended = ""
        self._add(last, entry)
        return last

    def _number(self, entry: Entry) -> str:
        """The same on all hosts that know of it."""
        number = f"{entry.get('ledger', len(self.incidents) + 1)}" + (f"-{entry['node']}" if entry.get("own") else "")
        taken = sum(one.id.partition("+")[0] == number for one in self.incidents)
        return f"{number}+{taken}" if taken else number

    def _add(self, incident: _Incident, entry: Entry) -> None:
        if incident.own and not entry.get("own"):
            incident.own, incident.id = False, self._number(entry)
        incident.entries.append(entry)

    @staticmethod
    def _blame(incident: _Incident, cause: str) -> None:
        """What nobody has asked for is the cause."""
        if incident.asked:
            incident.asked, incident.cause = False, cause

    def _close(self, entry: Entry) -> None:
        incident = self._open()
        if incident is not None and not incident.leaderless and all(one.over for one in incident.groups.values()):
            incident.ended = str(entry["time"])
