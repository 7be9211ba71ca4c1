"""What has been told of each incident, and by whom. Pure, but for the file that outlives the process.

All hosts know all incidents but those of one host alone, which tells them itself. Of the others one host tells: the
leader; without one, the first by name of those that hear each other. The rest note what it was to tell, and ask for
its receipts. If it is lost, the next one sends all that is not known to have gone out: rather twice than never.
"""
import json
from typing import Any, Dict, List, Mapping, NamedTuple, Optional

from sundog.config.install import write_whole
from sundog.incident import words
from sundog.incident.story import Incident, seconds

#: An incident that is over is told when nothing has followed for so long.
SETTLES_S = 3.0
#: One that goes on is told after so long, and so is what has changed since.
AT_MOST_S = 60.0
#: What was over so long before anybody could tell it is of no use any more.
OLD_S = 600.0
#: Whoever was to tell something, and is lost within so long of its last receipt, may not have got round to it.
DOUBTED_S = 600.0


class Note(NamedTuple):
    news: str                           # as words.news, in JSON
    at: float                           # seconds since 1970
    by: str
    number: int                         # how many were told of it before
    waiting: Optional[List[str]] = None                 # the alerts that `by` had yet to send it to; None: not known
    heard_at: float = 0.0               # when `by` said so

    def is_doubted(self, now: float) -> bool:
        return self.waiting != [] and now - max(self.at, self.heard_at) < DOUBTED_S


class Due(NamedTuple):
    incident: Incident
    number: int
    alerts: Optional[List[str]] = None  # only these; None: all

    @property
    def news(self) -> str:
        return _news(self.incident)


class Notes:
    def __init__(self, path: str) -> None:
        self._path = path
        self._notes: Dict[str, Note] = _read(path)
        self._kept = dict(self._notes)

    def due(self, found: List[Incident], now: float, me: str, status: Mapping[str, Any]) -> List[Due]:
        """What `me` is to tell now; `keep` notes that it is told. `status`: as the coordinator has it."""
        if not status["leader"] and not any(one.leaderless for one in found):
            return []                   # one is being elected: each host would take itself for the first
        up, teller = nodes_up(status, me), teller_of(status, me)
        told: List[Due] = []
        for incident in found:
            note = self._notes.get(incident.id)
            doubted = teller == me and note is not None and note.by not in up and note.is_doubted(now)
            if not is_due(incident, note, now) and not doubted:
                continue
            same = note if doubted and note is not None and note.news == _news(incident) else None
            number = 0 if note is None else note.number if same else note.number + 1
            by = me if incident.own else teller
            self._notes[incident.id] = Note(_news(incident), now, by, number)
            if by == me:
                told.append(Due(incident, number, same.waiting if same else None))
        known = {incident.id for incident in found}
        self._notes = {name: note for name, note in self._notes.items() if name in known}
        return told

    def owed(self, me: str, now: float) -> Dict[str, Note]:
        """By incident, what other hosts may still have to send."""
        return {name: note for name, note in self._notes.items() if note.by != me and note.is_doubted(now)}

    def covers(self, incident: str, news: str, now: float) -> bool:
        """Does this host know by itself whether that has to be sent?"""
        note = self._notes.get(incident)
        return note is not None and note.news == news and (note.waiting == [] or note.is_doubted(now))

    def confirm(self, node: str, told: Mapping[str, Mapping[str, Any]], now: float) -> None:
        """Take the receipts of `node`, which may have taken over from the host that was noted."""
        for name, note in self._notes.items():
            one = told.get(name)
            if one and one["news"] == note.news and note.waiting != [] and (note.by == node or one["at"] > note.at):
                # Rounded to minutes, so that the file is not written at each answer.
                self._notes[name] = note._replace(by=node, waiting=list(one["waiting"]), heard_at=now - now % 60)

    def keep(self) -> None:
        """When what was due is on its way: what is lost in between is told again."""
        if self._notes != self._kept:
            write_whole(self._path, json.dumps(self._notes).encode(), 0o600)
            self._kept = dict(self._notes)

    def ripe(self, found: List[Incident], now: float) -> bool:
        return any(is_due(one, self._notes.get(one.id), now) for one in found)

    def waits(self, found: List[Incident], now: float) -> bool:
        """Will something be due though nothing else happens?"""
        return any(_is_to_tell(one, self._notes.get(one.id), now) for one in found)


def nodes_up(status: Mapping[str, Any], me: str) -> List[str]:
    return sorted(name for name, node in status["nodes"].items() if node["state"] == "up" or name == me)


def teller_of(status: Mapping[str, Any], me: str) -> str:
    return str(status["leader"] or nodes_up(status, me)[0])


def is_due(incident: Incident, note: Optional[Note], now: float) -> bool:
    if not _is_to_tell(incident, note, now):
        return False
    # A host that is lost alone may be back within the minute.
    settled = incident.ended and (incident.groups or incident.finding) and now >= seconds(incident.changed) + SETTLES_S
    return bool(settled) or now >= max(seconds(incident.began), note.at if note else 0.0) + AT_MOST_S


def _is_to_tell(incident: Incident, note: Optional[Note], now: float) -> bool:
    if incident.asked or incident.late and incident.ended:
        return False
    if note is None:
        return not incident.ended or now - seconds(incident.changed) < OLD_S
    return note.news != _news(incident)


def _news(incident: Incident) -> str:
    return json.dumps(words.news(incident))


def _read(path: str) -> Dict[str, Note]:
    try:
        with open(path, encoding="utf-8") as file:
            return {str(name): Note(*note) for name, note in json.load(file).items()}
    except (OSError, ValueError, TypeError, AttributeError):
        return {}
