"""Selects the records before a cut on which later outages and incidents depend. Pure.

With these records, outage_record.py and correlate.py continue after the cut as if they had read the whole history. If
either begins to remember something else, its records must be selected here.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence

from sundog.core.cause import codes
from sundog.incident import entry_fields
from sundog.incident._application_records import APPLICATION_RECORD, list_meter_records, split_subject
from sundog.incident._outage_parts import match_outages
from sundog.incident.entry_fields import LAST_HEARD, QUORUM_LOST, SERVICE_UP, Entry
from sundog.incident.history_merge import find_superseded
from sundog.incident.model import Incident
from sundog.incident.outage_record import Outage, OutageIndex

_LEDGER = "ledger"
_METER = "meter"
#: In place of an application's name: the key of the records that list all applications of a group.
_APPLICATION_LISTS = ""
#: The last record of each of these kinds gives the state of a group or node.
_GROUP_STATE = (_LEDGER, "GROUP-ONLINE", SERVICE_UP, _METER)
_NODE_STATE = (_LEDGER, "NODE-LEAVES", "ADOPTED", "LEADER-BACK")
_BESIDE_START = ("METHOD-OUTPUT", APPLICATION_RECORD)
#: These date the loss of an owner, which the ledger records within a few versions.
_LOSS_EVIDENCE = (LAST_HEARD, QUORUM_LOST, "NO-LEADER", "LAST-WORDS", "NODE-LEAVES", "NODE-DOWN", "LEADER-BACK")
_NEAR_VERSIONS = 8
_NEAR_RECORDS = 64
#: A group with more records than this loses those in the middle.
_MAX_GROUP_RECORDS = 1000


def select_carried(
    history: Sequence[Entry], end: int, outages: Sequence[Outage], live: Sequence[Incident]
) -> list[Entry]:
    """Return the records before position `end` that must be kept. The incidents in `live` stay complete."""
    selection = _Selection(history, outages)
    places = {
        (entry["code"], entry["group"], entry["node"], entry["time"]): place for place, entry in enumerate(history)
    }
    sources = {(entry["node"], entry["time"]): place for place, entry in enumerate(history)}  # of derived entries
    by_identity = {id(entry): place for place, entry in enumerate(history)}
    index = OutageIndex(outages)
    needed = {outage for outage in outages if outage.last >= end}
    for record in (entry for incident in live for entry in incident.entries):
        key = record["code"], record["group"], record["node"], record["time"]
        place = by_identity.get(id(record), places.get(key, sources[key[2:]]))
        selection.places.add(place)
        needed.update(filter(None, [index.find(record["group"], place)]))
    for whole, of_applications in match_outages(outages).items():
        if not needed.isdisjoint((whole, *of_applications)):
            needed.update((whole, *of_applications))
    # The outages of many applications have the same records.
    for outage in {
        (split_subject(candidate.group)[0], candidate.first, candidate.last): candidate for candidate in needed
    }.values():
        if outage.first >= end:
            continue
        group, application = split_subject(outage.group)
        selection.pinned.update([outage.first] if application and outage.last >= end else [])
        outage = outage._replace(group=group)
        selection.add_group_state(outage.group, outage.first)
        selection.add_outage(outage)
        selection.add_node_states(outage.first)
        selection.add_node_states(outage.last)
    for group in selection.list_groups(end):
        selection.add_group_state(group, end)
        selection.pinned.update(selection.list_application_states(group, end))
    selection.add_node_states(end)
    selection.add_forced_quorum()
    return selection.list_records(end)


class _Selection:
    def __init__(self, history: Sequence[Entry], outages: Sequence[Outage]) -> None:
        self.places: set[int] = set()
        self.pinned: set[int] = set()  # these stay even if their group has too many
        self._of_applications: dict[str, dict[str, list[int]]] = {}  # the places by group and application
        self._history = history
        self._outages = outages
        self._superseded = find_superseded(history)
        self._of_groups: dict[str, dict[str, list[int]]] = {}  # the places by kind; "" has those of all kinds
        self._of_nodes: dict[str, dict[str, list[int]]] = {}
        self._evidence: list[int] = []
        for place, entry in enumerate(history):
            if place in self._superseded or entry["code"] in entry_fields.WARNING_SOURCES:
                continue
            kinds = (self._of_groups if entry["group"] else self._of_nodes).setdefault(
                entry["group"] or entry["node"], {}
            )
            source = _METER * ("meter" in entry) if entry.get("own") else _LEDGER
            for kind in {"", entry["code"], source}:
                kinds.setdefault(kind, []).append(place)
            for name in {record.application for record in list_meter_records(entry)}:
                self._of_applications.setdefault(entry["group"], {}).setdefault(name, []).append(place)
            if "applications" in entry:
                self._of_applications.setdefault(entry["group"], {}).setdefault(_APPLICATION_LISTS, []).append(place)
            if entry["code"] in _LOSS_EVIDENCE:
                self._evidence.append(place)

    def list_groups(self, place: int) -> Iterator[str]:
        """Yield the groups, but not those that were removed before this place and have no selected record."""
        for group, kinds in self._of_groups.items():
            causes = [
                entry_fields.entry_cause(self._history[position]).code
                for position in _find_last(kinds, [_LEDGER], place)
            ]
            if causes != [codes.REMOVED] or not self.places.isdisjoint(kinds[""]):
                yield group

    def add_group_state(self, group: str, place: int) -> None:
        """The previous outage matters if it has left the group offline, or makes a failback unplanned."""
        kinds = self._of_groups.get(group, {})
        self.places.update(_find_last(kinds, _GROUP_STATE, place))
        self.places.update(self.list_application_states(group, place))
        previous = next(
            (outage for outage in reversed(self._outages) if outage.group == group and outage.last < place), None
        )
        if previous is not None and not (previous.is_planned and previous.target):
            self.places.update(_find_last(kinds, ["GROUP-ONLINE"], previous.first))
            self.add_outage(previous)

    def list_application_states(self, group: str, place: int) -> Iterator[int]:
        """Yield the last list of the group's applications, and the last record of each application in it."""
        places = self._of_applications.get(group, {})
        for listing in _find_last(places, [_APPLICATION_LISTS], place):
            yield listing
            yield from _find_last(places, self._history[listing]["applications"], place)

    def add_outage(self, outage: Outage) -> None:
        """Add the records of an outage, and those that complete the start which ended it."""
        self.places.add(outage.last)
        places = self._of_groups.get(outage.group, {}).get("", [])
        for place in places[bisect_left(places, outage.first) :]:
            if place > outage.last and self._history[place]["code"] not in (*_GROUP_STATE, *_BESIDE_START):
                break
            self.places.add(place)

    def add_node_states(self, place: int) -> None:
        """Add the state of each node at this place and the evidence near it, with the records that end them."""
        version = self._history[min(place, len(self._history) - 1)]["ledger"]
        middle = bisect_left(self._evidence, place)
        near = self._evidence[max(middle - _NEAR_RECORDS, 0) : middle + _NEAR_RECORDS]
        found = [index for index in near if abs(self._history[index]["ledger"] - version) <= _NEAR_VERSIONS]
        found += [index for kinds in self._of_nodes.values() for index in _find_last(kinds, _NODE_STATE, place)]
        for position in found:
            self.places.add(position)
            kinds = self._of_nodes.get(self._history[position]["node"], {})
            self.places.update(_find_next(kinds, ("JOINED", "NODE-REMOVED", "LEADER-BACK"), position))

    def add_forced_quorum(self) -> None:
        """Add the first record of each generation, and the evidence that both sides have run a group."""
        starts = {entry.get("generation", 0): place for place, entry in reversed(list(enumerate(self._history)))}
        forced = [place for generation, place in starts.items() if generation]
        self.places.update(forced, self._superseded)
        for place in forced if self._superseded else ():
            for kinds in self._of_nodes.values():
                self.places.update(_find_next(kinds, ["JOINED"], place))
            for group, kinds in self._of_groups.items():
                self.add_group_state(group, place)
                self.places.update(_find_next(kinds, ["GROUP-ONLINE"], place))

    def list_records(self, end: int) -> list[Entry]:
        by_group: dict[str, list[int]] = {}
        for place in sorted(position for position in self.places if position < end):
            by_group.setdefault(self._history[place]["group"], []).append(place)
        for places in by_group.values():
            del places[_MAX_GROUP_RECORDS // 2 : -_MAX_GROUP_RECORDS // 2]
        return [self._history[place] for place in sorted(self.pinned.union(*by_group.values()))]


def _find_last(places: dict[str, list[int]], kinds: Sequence[str], before: int) -> Iterator[int]:
    for kind in kinds:
        if index := bisect_left(places.get(kind, ()), before):
            yield places[kind][index - 1]


def _find_next(places: dict[str, list[int]], kinds: Sequence[str], start: int) -> Iterator[int]:
    for kind in kinds:
        index = bisect_left(places.get(kind, ()), start)
        yield from places.get(kind, ())[index : index + 1]
