"""Measures how long each group took to start and to stop, from the cluster history. Durations are in seconds."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from sundog.incident import history_files
from sundog.incident._outage_parts import OutageParts, find_all_outages
from sundog.incident.failover_timeline import NOTICED, PASSED_ON, STARTED, STOPPED, Entry, find_moves
from sundog.incident.outage_record import Outage

#: The number of recent moves to use. Older ones say little about the group as it is now.
RECENT_MOVES = 20


class GroupDurations(NamedTuple):
    """The measured durations of one group.

    `fencings` run from declaring the owner down until the group was reassigned.
    """

    starts: Sequence[float] = ()
    stops: Sequence[float] = ()
    fencings: Sequence[float] = ()

    @property
    def start_s(self) -> float | None:
        return median(self.starts)

    @property
    def stop_s(self) -> float | None:
        return median(self.stops)

    @property
    def away_s(self) -> float | None:
        """The expected downtime of a stop and a start, if no such downtime has been measured.

        A group that has never stopped is assumed to stop as fast as it starts.
        """
        if self.start_s is None:
            return None
        return round(self.start_s + (self.start_s if self.stop_s is None else self.stop_s), 3)


class DurationsWithDowntime(GroupDurations):
    """A stop and a start take longer than their outage, so the forecast repeats the downtime that was measured."""

    measured_s: float | None = None

    @property
    def away_s(self) -> float | None:
        return super().away_s if self.measured_s is None else self.measured_s


def median(values: Sequence[float]) -> float | None:
    return round(sorted(values)[len(values) // 2], 3) if values else None


def read_durations_with_downtime(folder: str, groups: Iterable[str]) -> dict[str, tuple[GroupDurations, float | None]]:
    """Return also the median downtime of each group's recent switchovers. Raises ConfigProblem."""
    history = history_files.read_history(folder)
    outages: dict[str, list[Outage]] = {}
    for outage in OutageParts(history, find_all_outages(history, 0.0)).list_moves():
        outages.setdefault(outage.group, []).append(outage)
    return {
        name: (durations, _find_planned_downtime_s(outages.get(name, ())))
        for name, durations in measure_durations(history, groups).items()
    }


def _find_planned_downtime_s(outages: Sequence[Outage]) -> float | None:
    planned = [item for item in outages if item.is_planned and item.source and item.target not in ("", item.source)]
    return median([item.downtime_s for item in planned[-RECENT_MOVES:] if not item.is_lower_bound])


def measure_durations(entries: Iterable[Entry], groups: Iterable[str]) -> dict[str, GroupDurations]:
    own: dict[str, list[Entry]] = {name: [] for name in groups}
    for entry in entries:
        for name in own if entry["code"] == "NODE-DOWN" else own.keys() & {entry.get("group")}:
            own[name].append(entry)
    return {name: _durations_of_group(found, name) for name, found in own.items()}


def _durations_of_group(entries: Sequence[Entry], group: str) -> GroupDurations:
    past = find_moves(entries, group, outages=())[-RECENT_MOVES:]
    return GroupDurations(
        starts=[move.phases[-1].took_s for move in past if move.target and move.phases[-1].kind == STARTED],
        stops=[phase.took_s for move in past for phase in move.phases if phase.kind == STOPPED],
        fencings=[
            move.phases[1].took_s for move in past if [phase.kind for phase in move.phases[:2]] == [NOTICED, PASSED_ON]
        ],
    )
