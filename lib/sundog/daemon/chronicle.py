"""The chronicle: what this node sees happen to the cluster's groups and nodes.

A leader's journal has what it decided, an owner's what it did. The ledger reaches all nodes, so each one writes the
changes that it sees there into a file of its own, with a few entries of its journal that no other node can know. The
nodes merge these entries into one history (history_sync.py); incident/records.py describes their fields.
A health check that fails during a suspension is written when the suspension ends.
"""

import os
from typing import Any, Callable, Collection, Iterable, Iterator, Mapping, Optional

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.lead import told, whole
from sundog.core.ledger import upkeep
from sundog.core.ledger.effects import Journal as Line
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STOPPING, GroupEntry, Ledger
from sundog.incident import facts
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.read import FILE
from sundog.incident.times import instant
from sundog.journal.writer import Entry, Journal, stamped

LARGEST = 1 << 20
#: A cluster that has had no leader for so long is worth a line.
LEADERLESS_S = 30.0
_PASSED_OVER = ("VOTERS", "VOTERS-CHANGE", "CONFIG-VERSION", "FORMAT", "VOTE-DISTRUSTED")
_OWN = (*facts.CHECKS, "ADOPTED", "HOST-MONITOR-BAD", "HOST-MONITOR-GOOD", "LAST-WORDS", *facts.WARNINGS)
#: A node that hears no leader for this long, and then finds that it has missed versions, was cut off.
_AWAY_S = 5.0


class Chronicle:
    """`follow` is told of each ledger, `look` of who leads now and then. Instants are seconds of one clock."""

    def __init__(
        self,
        node: str,
        folder: str,
        say: Callable[[str], None],
        tell: Callable[..., None],
        ledger: Callable[[], Ledger] = Ledger,
        clock: Optional[ClusterClock] = None,
        cluster: str = "",
    ) -> None:
        self._file = Journal(os.path.join(folder, FILE), say, LARGEST, 0)
        self._node = node
        self._tell = tell
        self._ledger = ledger
        self.clock = clock or ClusterClock()
        self._cluster = cluster
        #: Is called with each entry that is written.
        self.written: Callable[[Entry], None] = lambda entry: None
        #: Gives the seconds since the failing check of a group's resource was last good.
        self.failing_for_s: Callable[[str, str], float] = lambda group, resource: 0.0
        #: Gives the names of this host's own monitors that are bad.
        self.bad_monitors: Callable[[], Iterable[str]] = tuple
        self._first = True  # no ledger has come since this daemon started
        self._led_at = float("inf")
        self._was_away = False  # it has heard no leader for a while since the last ledger
        self._leaderless = False
        self._owes_leader_back = True  # the history is to learn when this node has a leader
        self._reported_leaderless = False
        self._version = ledger().version
        self._generation = ledger().generation
        self._orders: dict[str, float] = {}  # node -> `order` of its newest own entry
        self._away_at: dict[str, tuple[float, int]] = {}  # group -> since when, and its epoch before
        self._failed_checks: dict[str, dict[str, Mapping[str, Any]]] = {}  # group -> resource -> RESOURCE-ILL
        self._resumed: dict[str, tuple[upkeep.Upkeep, float]] = {}  # maintenance that has ended, and when
        self._withheld: dict[tuple[str, str], Entry] = {}  # by group and resource: ill, and suspended

    # ---- what only this node knows

    def hear(self, entry: Entry) -> None:
        """Follows this host's journal."""
        code = entry["code"]
        if code not in _OWN:
            return
        about = entry["group"], facts.finding(entry).resource
        if code in ("RESOURCE-ILL", "RESOURCE-WELL"):
            self._withheld.pop(about, None)
        if code in ("RESOURCE-ILL", "STARTED-AGAIN") and _is_suspended(entry, self._ledger().upkeep):
            if code == "RESOURCE-ILL":
                self._withheld[about] = entry
        elif code == "RESOURCE-ILL":
            self._write_own({**entry, "silent_s": round(self._downtime_s(*about), 3)})
        else:
            self._write_own(entry)

    def _downtime_s(self, group: str, resource: str) -> float:
        """Count from the last good result, but not from before the end of a suspension."""
        now = self.clock.reading().seconds
        resumed = [
            now - at
            for name, (one, at) in self._resumed.items()
            if upkeep.suspended({name: one}, group) or upkeep.parts({name: one}, group)
        ]
        return max(min([self.failing_for_s(group, resource), *resumed]), 0.0)

    def leave(self) -> None:
        """The coordinator ends in an orderly way, so the silence that follows is planned."""
        self._write_own(stamped("NODE-LEAVES", "notice", f"{self._node} shuts down its coordinator", "", self._node))

    def stopped(self, groups: Collection[str]) -> None:
        """The coordinator has stopped these groups as it ended, and found no leader to record that."""
        if groups:
            text = f"{self._node} has stopped its groups without a leader: {', '.join(sorted(groups))}"
            self._write_own(stamped("NODE-LEAVES", "notice", text, "", self._node, {"stopped": sorted(groups)}))

    def _release(self, ledger: Ledger) -> None:
        """What is still ill when its suspension ends is trouble from now on; what has stopped here is none."""
        for (group, resource), ill in list(self._withheld.items()):
            entry = ledger.groups.get(group, NEW)
            if entry.owner != self._node or entry.state not in (ONLINE, STOPPING):
                del self._withheld[group, resource]
            elif entry.state == ONLINE and not _is_suspended(ill, ledger.upkeep):
                del self._withheld[group, resource]
                self._write_own(
                    stamped(ill["code"], ill["severity"], ill["text"], group, ill["node"], ill.get("fields", {}))
                )

    def _write_own(self, entry: Entry) -> None:
        order = round(max(self._orders.get(self._node, 0.0) + 0.001, self.clock.reading().seconds), 3)
        epoch = {"epoch": self._ledger().groups.get(entry["group"], NEW).epoch} if entry["group"] else {}
        self.learn(self._write({**entry, "was": entry["node"], "own": 1, "order": order, **epoch}))

    def _write(self, entry: Entry) -> Entry:
        entry = {
            **entry,
            "time": instant(self.clock.time_of_day()),
            "ledger": self._version,
            "by": self._node,
            "cluster": self._cluster,
            "clock": list(self.clock.reading()),
        }
        entry.pop("seq", None)  # its number in this node's journal
        if self._generation:
            entry["generation"] = self._generation
        self._file.put(entry)
        self.written(entry)
        return entry

    def learn(self, record: Mapping[str, Any]) -> None:
        """Take note of a record of the history, from this node or another."""
        if not record.get("own"):
            return
        by = record.get("by", "")
        self._orders[by] = max(self._orders.get(by, 0.0), record.get("order", 0.0))
        if record["code"] == "RESOURCE-ILL":
            failed = self._failed_checks.setdefault(record["group"], {})
            resource = facts.finding(record).resource
            if resource not in failed or failed[resource].get("epoch") != record.get("epoch"):
                failed[resource] = record
        elif record["code"] == "RESOURCE-WELL":
            self._failed_checks.get(record["group"], {}).pop(facts.finding(record).resource, None)
        elif record["code"] == "ADOPTED":
            self._failed_checks = {
                group: {name: one for name, one in failed.items() if one["node"] != by}
                for group, failed in self._failed_checks.items()
            }

    # ---- the ledger

    def is_late(self, leads: bool) -> bool:
        """Does the next ledger tell of what came about without this host?"""
        return self._first and not leads

    def follow(
        self, before: Ledger, after: Ledger, leads: bool, leaving: Collection[str], silent_s: Callable[[str], float]
    ) -> None:
        """`leaving`: the nodes whose coordinators end. `silent_s`: how long a lost node had been silent by now."""
        skipped = after.version != before.version + 1
        late = self.is_late(leads) or (self._was_away and skipped)
        self._version = after.version
        self._generation = after.generation
        if leads:
            self.clock.lead()
        marks = {name: 1 for name, holds in (("leads", leads), ("skipped", skipped), ("late", late)) if holds}
        all_leave = all(name in leaving for name, member in after.members.items() if member.joined)
        for line in lines(before, after, leaving):
            served = _serving(before.groups.get(line.group, NEW))
            more: dict[str, Any] = {"was": served} if served else {}
            fields = line.fields
            if line.group in after.groups:
                entry = after.groups[line.group]
                more["epoch"] = entry.epoch
                if line.cause == entry.cause and len(entry.causes) > 1:
                    fields = {**fields, "further_causes": [one.as_json() for one in entry.causes[1:]]}
            if line.code == "OFFLINE" and all_leave:
                more["planned"] = 1
            if line.code == "NODE-DOWN":
                more["silent_s"] = silent_s(line.node)
            if (served or line.node) in self._orders:
                more["seen"] = self._orders[served or line.node]
            self._write(
                {**stamped(line.code, line.severity, line.text, line.group, line.node, fields), **more, **marks}
            )
            if line.group and not late:
                self._time_away(line.group, before, after, leads, silent_s)
        self._first = self._was_away = False
        for name in before.upkeep.keys() - after.upkeep.keys():
            self._resumed[name] = before.upkeep[name], self.clock.reading().seconds
        self._release(after)

    def _time_away(
        self, group: str, before: Ledger, after: Ledger, leads: bool, silent_s: Callable[[str], float]
    ) -> None:
        """Every host measures it, as any may lead when the group is back."""
        was = before.groups.get(group, NEW)
        entry = after.groups.get(group, NEW)
        served = _serving(was)
        serves = _serving(entry)
        now = self.clock.reading().seconds
        if served and not serves:
            lost = served in after.members and not after.members[served].joined
            gone_at = now - (silent_s(served) if lost else 0.0)
            self._away_at[group] = self._last_good_at(group, was.epoch, gone_at), was.epoch
        elif serves and group in self._away_at:
            gone_at, epoch = self._away_at.pop(group)
            away_s = max(now - self._last_good_at(group, epoch, gone_at), 0.0)
            if leads:
                self._tell(
                    "GROUP-BACK", "notice", f"group {group} serves on {serves}, was away {away_s:.1f} s", group, serves
                )
        if entry.cause.code == codes.REMOVED:
            self._away_at.pop(group, None)

    def _last_good_at(self, group: str, epoch: int, at_latest: float) -> float:
        clock = self.clock.reading().id
        return float(
            min(
                [
                    at_latest,
                    *(
                        one["clock"][1] - facts.silent_s(one)
                        for one in self._failed_checks.get(group, {}).values()
                        if one.get("epoch") == epoch and one.get("clock", [""])[0] == clock
                    ),
                ]
            )
        )

    # ---- the leader

    def look(
        self, now: float, leader: str, version: int, waits: Callable[[], str], speaks: Callable[[], bool] = lambda: True
    ) -> None:
        """`waits`: what a cluster without a leader waits for. `speaks`: for the nodes that hear each other."""
        self._version = version
        if leader == self._node:
            self.clock.lead()
        if leader:
            self._found_leader(leader)
        elif now >= self._led_at + LEADERLESS_S:
            self._miss_leader(now - self._led_at, waits, speaks)
        if not leader and now >= self._led_at + _AWAY_S:
            self._was_away = True
        self._led_at = now if leader or self._led_at == float("inf") else self._led_at

    def _miss_leader(self, silent_s: float, waits: Callable[[], str], speaks: Callable[[], bool]) -> None:
        if self._reported_leaderless or (self._leaderless and not speaks()):
            return
        text = f"{self._node} has heard no leader for {LEADERLESS_S:g} s: {waits()}"
        if not self._leaderless:
            self._leaderless = self._owes_leader_back = True
            self._tell("NO-LEADER", "error", text)
        if speaks():
            self._reported_leaderless = True
            planned = {"planned": 1} if whole.is_stopped(self._ledger()) else {}
            self._write_own(
                {**stamped("NO-LEADER", "error", text, "", self._node), "silent_s": round(silent_s, 3), **planned}
            )

    def _found_leader(self, leader: str) -> None:
        """The first leader of each coordinator is written too: that closes what an earlier coordinator left open."""
        if self._leaderless:
            self._tell("LEADER-BACK", "notice", f"{leader} leads the cluster")
        if self._owes_leader_back:
            self._write_own(
                stamped(
                    "LEADER-BACK",
                    "notice",
                    f"{leader} leads the cluster",
                    "",
                    self._node,
                    {"bad_monitors": list(self.bad_monitors())},
                )
            )
        self._leaderless = self._reported_leaderless = self._owes_leader_back = False

    def close(self) -> None:
        self._file.close()


def lines(before: Ledger, after: Ledger, leaving: Collection[str] = ()) -> Iterator[Line]:
    """What an operator would tell of the change from one ledger to the next. Pure."""
    for name, member in before.members.items():
        if name not in after.members:
            yield Line("NODE-REMOVED", "notice", f"{name} is removed from the cluster", "", name)
        elif member.joined and not after.members[name].joined:
            yield _node_down(name, after, leaving)
    said = [line for line in told.lines(before, after) if line.code not in _PASSED_OVER]
    yield from said
    told_offline = {line.group for line in said if line.code == "OFFLINE"}
    stops = whole.is_stopped(after) and not whole.is_stopped(before)
    for name, entry in after.groups.items():
        was = before.groups.get(name, NEW)
        if (
            entry.state == OFFLINE
            and name not in told_offline
            and entry.cause.code not in codes.WANTED_OFFLINE
            and (stops or (was.state == OFFLINE and was.wanted == ONLINE != entry.wanted))
        ):
            yield _offline(name, entry, Cause(codes.CLUSTER_STOPPED if stops else codes.OFFLINE_REQUESTED))
        elif (
            was is not entry
            and _serving(entry)
            and (
                was.epoch != entry.epoch
                or was.state not in (ONLINE, STOPPING)
                or was.cause.code == codes.WAITS_FOR_FENCE
            )
        ):
            yield Line(
                "GROUP-ONLINE",
                "notice",
                f"group {name} is online on {entry.owner}: {entry.why}",
                name,
                entry.owner or "",
                entry.cause,
            )
    for name in sorted(before.groups.keys() - after.groups.keys()):
        yield _offline(name, before.groups[name], Cause(codes.REMOVED))


def _node_down(name: str, ledger: Ledger, leaving: Collection[str]) -> Line:
    if name in leaving:
        text = f"{name} has left the cluster: its coordinator was ended"
        cause = codes.SHUTDOWN
    elif upkeep.drained(ledger.upkeep, name) is not None:
        text = f"{name} is down while it is drained"
        cause = codes.DRAINED
    else:
        text = f"{name} is down, or cut off from the others"
        cause = codes.NODE_SILENT
    return Line("NODE-DOWN", "warning", text, "", name, Cause(cause, name))


def _offline(name: str, entry: GroupEntry, cause: Cause) -> Line:
    return Line(
        "OFFLINE", "notice", f"group {name} is offline: {sentences.sentence(cause)}", name, entry.owner or "", cause
    )


def _is_suspended(entry: Entry, entries: upkeep.Entries) -> bool:
    """The cluster, the group, the resource, or the monitor that has found it."""
    group = entry["group"]
    found = facts.finding(entry)
    return upkeep.suspended(entries, group) is not None or not upkeep.parts(entries, group).isdisjoint(
        (found.resource, found.monitor)
    )


def _serving(entry: GroupEntry) -> str:
    """The node where users find it; empty: nowhere."""
    waits = entry.cause.code == codes.WAITS_FOR_FENCE or entry.is_unhealthy
    return entry.owner or "" if entry.state == ONLINE and not waits else ""
