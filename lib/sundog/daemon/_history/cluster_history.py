"""Records the changes to groups and nodes that this node observes, for the cluster history.

The journal of a leader holds only its decisions, and that of an owner only its actions. The ledger reaches every node,
so each node writes the ledger changes that it sees to its own history file, /var/sundog/chronicle. It adds the few
entries of its journal that no other node can know. The nodes merge these records into one history
(daemon/_history_feeds/history_sync.py), and incident/history_merge.py describes their fields.
"""

import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Any

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.lead import cluster_stop, journal_entries
from sundog.core.ledger import maintenance as ledger_maintenance
from sundog.core.ledger._patch_run import must_be_up
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.replicas import ON_CONSENT, ON_IN_STEP
from sundog.core.messages.effects import JournalMessage as Line
from sundog.daemon._history.recent_outages import RecentOutages
from sundog.incident import entry_fields
from sundog.incident._stopped_groups import ALL_STOPPED
from sundog.incident.cluster_clock import ClusterClock
from sundog.incident.history_files import FILE
from sundog.incident.repeated_attempts import RepeatedAttempts
from sundog.incident.timestamps import format_timestamp
from sundog.journal.writer import Entry, JournalWriter, make_entry
from sundog.messages import msg
from sundog.system._listeners import Listeners

MAX_FILE_BYTES = 1 << 20
#: A cluster without a leader is reported after this time.
NO_LEADER_DELAY_S = 30.0
_IGNORED_CODES = ("VOTERS", "VOTERS-CHANGE", "CONFIG-VERSION", "FORMAT", "VOTE-DISTRUSTED")
_LOCAL_CODES = (
    *entry_fields.HEALTH_CHECK_CODES,
    "ADOPTED",
    "HOST-MONITOR-BAD",
    "HOST-MONITOR-GOOD",
    "HOST-WAS-RESET",
    "LAST-WORDS",
    "SELF-FENCING",
    "DOUBLE-OWNER",
    entry_fields.SITE_TAKEOVER,
    *entry_fields.WARNING_SOURCES,
)
#: With these causes, Sundog itself has decided that a group stays offline.
_FINAL_CAUSES = (codes.FINAL_STOP, codes.SPLIT_BRAIN)
#: A node was cut off if it hears no leader for this long, and then finds that it has missed ledger versions.
_ISOLATION_S = 5.0


class HistoryRecorder:
    """Writes this node's history file from ledger changes, journal entries and changes of leader.

    All points in time are seconds on one clock.
    """

    def __init__(
        self,
        node: str,
        directory: str,
        log_line: Callable[[str], None],
        log: Callable[..., None],
        ledger: Callable[[], Ledger],
        clock: ClusterClock,
        cluster: str,
        failing_for_s: Callable[[str, str], float],
        bad_monitors: Callable[[], Iterable[str]],
        last_round_at: Callable[[str], int],
        describe_proof: Callable[[str, GroupEntry, float], dict[str, Any]],
        is_stopped: Callable[[str], bool],
    ) -> None:
        self._file = JournalWriter(os.path.join(directory, FILE), log_line, MAX_FILE_BYTES, 0)
        self._attempts = RepeatedAttempts(self._store, remind=lambda group: None)
        self._node = node
        self._log = log
        self._ledger = ledger
        self.clock = clock
        self._cluster = cluster
        #: Called with each entry that is written.
        self.on_written: Listeners[Callable[[Entry], None]] = Listeners()
        #: Returns the seconds since the last good result of a resource whose health check fails.
        self.failing_for_s = failing_for_s
        #: Returns the names of the host monitors that fail.
        self.bad_monitors = bad_monitors
        #: Returns when this node's replica of a group got its last round, in seconds since 1970; 0 if unknown.
        self.last_round_at = last_round_at
        #: Returns the field `served` for a group and its entry, given how long its owner has been silent.
        self.describe_proof = describe_proof
        #: Returns whether all applications of a group are stopped on request.
        self.is_stopped = is_stopped
        self._lacked_quorum = True  # no leader since this daemon started, or since it lost quorum
        self._awaits_first_ledger = True  # no ledger has arrived since this daemon started
        self._leader_seen_at = float("inf")
        self._was_isolated = False  # no leader was heard for a while since the last ledger
        self._is_leaderless = False
        self._must_record_leader = True  # write LEADER-BACK when this node next has a leader
        self._reported_leaderless = False
        self._version = ledger().version
        self._generation = ledger().generation
        self._orders: dict[str, float] = {}  # node -> `order` of its newest local entry
        self.outages = RecentOutages(self.clock, log)
        self._changed_at: float | None = None  # when a change of the ledger was last written, by this host's clock
        self._resumed: dict[
            str, tuple[ledger_maintenance.MaintenanceRecord, float]
        ] = {}  # maintenance that has ended, with its end time

    # ---- events that only this node knows

    def record_journal_entry(self, entry: Entry) -> None:
        """Copy an entry of this node's journal to the history, if other nodes cannot derive it from the ledger."""
        code = entry["code"]
        if code == "GROUP-BACK":
            self.record_evidence(entry)  # tells the next leader that it has been logged
        if code not in _LOCAL_CODES or entry.get("deferred"):  # a deferred entry came here when it was made
            return
        if code == "HOST-WAS-RESET" and not entry["fields"]["single"]:
            return  # the loss of this node already has its incident
        if code == "DOUBLE-OWNER":  # Only a cluster of two nodes has a tie-breaker.
            entry = {**entry, "fields": {"nodes": sorted(self._ledger().members)}}
        if code in ("RESOURCE-ILL", "STARTED-AGAIN") and _is_suspended(entry, self._ledger().maintenance):
            return  # SERVICE-DOWN follows if the failure outlasts the suspension
        if code == "RESOURCE-ILL":
            resource = entry_fields.entry_check_result(entry).resource
            entry = {**entry, "silent_s": round(self.unsuspended_failure_s(entry["group"], resource), 3)}
        self._write_local(entry)

    def unsuspended_failure_s(self, group: str, resource: str) -> float:
        """Return the seconds since the last good result, but count from no earlier than the end of a suspension."""
        return self.exclude_suspension(group, self.failing_for_s(group, resource))

    def exclude_suspension(self, group: str, seconds: float) -> float:
        """Return how many of the last `seconds` have passed since the end of the group's last suspension."""
        now = self.clock.reading().seconds
        resumed = [
            now - at
            for name, (maintenance, at) in self._resumed.items()
            if ledger_maintenance.find_suspension({name: maintenance}, group)
            or ledger_maintenance.suspended_parts({name: maintenance}, group)
        ]
        return max(min([seconds, *resumed]), 0.0)

    def record_evidence(self, entry: Entry) -> None:
        """Record evidence for outages."""
        age = {} if self._changed_at is None else {"ledger_s": round(self.clock.monotonic() - self._changed_at, 3)}
        self._write_local({**entry, **age})

    def record_quorum_loss(self, entry: Entry, is_certain: bool) -> None:
        """Record a loss of quorum. It is not certain while an election may only be slow."""
        self._must_record_leader = True
        self._lacked_quorum = self._lacked_quorum or is_certain
        self._write_local(entry)

    def record_still_heard(self, peer: str, leader: str) -> None:
        fields = {"peer": peer, "leader": leader}
        text = msg("the leader {leader} is cut off from {peer}, which {node} still hears", node=self._node, **fields)
        self._write_local(make_entry("STILL-HEARD", "warning", text, "", self._node, fields))

    def _record_last_round(self, group: str) -> None:
        """Record the age of the replica on which this node starts a group. The ledger has only a bound."""
        taken_at = self.last_round_at(group)
        if taken_at:
            time = format_timestamp(taken_at)
            text = msg("the last round of {group} on {node} is from {time}", group=group, node=self._node, time=time)
            self._write_local(make_entry("LAST-ROUND", "notice", text, group, self._node, {"last_round": time}))

    def record_output(self, group: str, excerpt: Mapping[str, Any]) -> None:
        """Record the last log lines of a failed resource. They stay out of the journal, which goes to syslog."""
        text = msg("the output of {resource} on {node} is kept", resource=excerpt["resource"], node=self._node)
        self._write_local(make_entry("METHOD-OUTPUT", "notice", text, group, self._node, excerpt))

    def record_shutdown(self) -> None:
        """Record an orderly shutdown of the coordinator, so that the silence after it counts as planned."""
        text = msg("{node} shuts down its coordinator", node=self._node)
        members = sorted(name for name, member in self._ledger().members.items() if member.joined)
        self._write_local(make_entry("NODE-LEAVES", "notice", text, "", self._node, {"members": members}))

    def record_stopped_groups(self, groups: Collection[str]) -> None:
        """Record the groups that the coordinator stopped at its shutdown, when no leader was there to record it."""
        if groups:
            text = msg(
                "{node} has stopped its groups without a leader: {groups}",
                node=self._node,
                groups=", ".join(sorted(groups)),
            )
            self._write_local(make_entry("NODE-LEAVES", "notice", text, "", self._node, {"stopped": sorted(groups)}))

    def _write_local(self, entry: Entry) -> None:
        order = round(max(self._orders.get(self._node, 0.0) + 0.001, self.clock.reading().seconds), 3)
        self._orders[self._node] = order
        epoch = {"epoch": self._ledger().groups.get(entry["group"], NEW_ENTRY).epoch} if entry["group"] else {}
        self._write({**entry, "was": entry["node"], "own": 1, "order": order, **epoch})

    def _write(self, entry: Entry) -> None:
        entry = {
            **entry,
            "time": format_timestamp(self.clock.time_of_day()),
            "ledger": self._version,
            "by": self._node,
            "cluster": self._cluster,
            "clock": list(self.clock.reading()),
        }
        entry.pop("seq", None)  # its number in this node's journal
        if self._generation:
            entry["generation"] = self._generation
        if entry["group"]:
            entry["metered"] = 1
        if self.is_stopped(entry["group"]):
            entry[ALL_STOPPED] = 1
        self._attempts.offer(self.clock.monotonic(), entry)

    def _store(self, entry: Entry) -> None:
        self._file.put(entry)
        self.on_written(entry)
        self.track_record(entry)

    def track_record(self, record: Mapping[str, Any]) -> None:
        """Update the entry order and the recent outages from a history record of any node."""
        self.outages.add(record)
        self.track_order(record)

    def track_order(self, record: Mapping[str, Any]) -> None:
        if not record.get("own"):
            return
        author = record.get("by", "")
        self._orders[author] = max(self._orders.get(author, 0.0), record.get("order", 0.0))

    # ---- the ledger

    def is_late(self, leads: bool) -> bool:
        """Return whether the next ledger holds changes that happened while this node was absent."""
        return self._awaits_first_ledger and not leads

    def record_ledger_change(
        self,
        before: Ledger,
        after: Ledger,
        leads: bool,
        leaving: Collection[str],
        silent_s: Callable[[str], float],
        describe_loss: Callable[[GroupEntry], Mapping[str, Any]],
    ) -> None:
        """Record the changes between two ledgers.

        `leaving` holds the nodes whose coordinators are shutting down. `silent_s` returns how long a lost node has been
        silent, and `describe_loss` the fields that say when the lost owner of a group last ran.
        """
        skipped = after.version != before.version + 1
        late = self.is_late(leads) or (skipped and (self._was_isolated or self._awaits_first_ledger))
        is_inherited = self._awaits_first_ledger and self._lacked_quorum
        self._version = after.version
        self._generation = after.generation
        if leads:
            self.clock.lead()
        marks = {name: 1 for name, is_set in (("leads", leads), ("skipped", skipped), ("late", late)) if is_set}
        all_leave = all(name in leaving for name, member in after.members.items() if member.joined)
        for line in describe_changes(before, after, leaving):
            old = before.groups.get(line.group, NEW_ENTRY)
            extra_keys: dict[str, Any] = {"was": old.owner} if _serving_node(old) else {}
            fields = line.fields
            if line.group in after.groups:
                entry = after.groups[line.group]
                extra_keys["epoch"] = entry.epoch
                fields = {**fields, **_describe_lost_halves(old, entry), **_describe_lost_writes(old, entry)}
                if line.code == "GROUP-ONLINE" and is_inherited and entry.owner != self._node:
                    extra_keys["late"] = 1  # a new leader has inherited it, and the owner may be dead by now
                if line.cause == entry.cause and len(entry.causes) > 1:
                    fields = {**fields, "further_causes": [cause.as_json() for cause in entry.causes[1:]]}
            if not late and _is_owner_lost(old, after):
                extra_keys.update(describe_loss(old))
                if "down_s" in extra_keys:  # the loss has bounds
                    extra_keys.update(self.describe_proof(line.group, old, extra_keys["heard_s"]))
            if line.code == "OFFLINE" and all_leave:
                extra_keys["planned"] = 1
            if line.code == "NODE-DOWN":
                extra_keys["silent_s"] = silent_s(line.node)
            subject = _holder(old) or line.node
            if subject in self._orders:
                extra_keys["seen"] = self._orders[subject]
            record = make_entry(line.code, line.severity, line.text, line.group, line.node, fields)
            self._write({**record, **extra_keys, **marks})
            self._changed_at = self.clock.monotonic()
        self._awaits_first_ledger = self._was_isolated = False
        for name, entry in after.groups.items():
            is_starting_here = entry.owner == self._node and entry.state == STARTING
            if is_starting_here and _describe_lost_writes(before.groups.get(name, NEW_ENTRY), entry):
                self._record_last_round(name)
        for name in sorted(before.maintenance.keys() - after.maintenance.keys()):
            self._resumed[name] = before.maintenance[name], self.clock.reading().seconds

    # ---- the leader

    def check_leader(
        self,
        now: float,
        leader: str,
        version: int,
        waits: Callable[[], str],
        speaks: Callable[[], bool],
    ) -> None:
        """Report the loss or the return of a leader. Called periodically.

        `waits` explains what a cluster without a leader is waiting for. `speaks` returns whether this node reports for
        all the nodes that hear each other.
        """
        self._version = version
        self._attempts.release_due(self.clock.monotonic())
        if leader == self._node:
            self.clock.lead()
        if leader:
            self._report_leader(leader)
        elif now >= self._leader_seen_at + NO_LEADER_DELAY_S:
            self._report_no_leader(now - self._leader_seen_at, waits, speaks)
        self.outages.log_ended(leader == self._node)
        if not leader and now >= self._leader_seen_at + _ISOLATION_S:
            self._was_isolated = True
        self._leader_seen_at = now if leader or self._leader_seen_at == float("inf") else self._leader_seen_at

    def _report_no_leader(self, silent_s: float, waits: Callable[[], str], speaks: Callable[[], bool]) -> None:
        if self._reported_leaderless or (self._is_leaderless and not speaks()):
            return
        text = msg(
            "{node} has had no leader for {no_leader_delay_s:g} s: {reason}",
            node=self._node,
            no_leader_delay_s=NO_LEADER_DELAY_S,
            reason=waits(),
        )
        if not self._is_leaderless:
            self._is_leaderless = self._must_record_leader = True
            self._log("NO-LEADER", "error", text)
        if speaks():
            self._reported_leaderless = True
            planned = {"planned": 1} if cluster_stop.is_stopped(self._ledger()) else {}
            self._write_local(
                {**make_entry("NO-LEADER", "error", text, "", self._node), "silent_s": round(silent_s, 3), **planned}
            )

    def _report_leader(self, leader: str) -> None:
        """Record that there is a leader.

        The first leader after each start is recorded too, which closes an incident that the previous run left open.
        """
        if self._must_record_leader:
            text = msg("{leader} is the leader", leader=leader)
            if self._is_leaderless:
                self._log("LEADER-BACK", "notice", text)
            entry = make_entry(
                "LEADER-BACK", "notice", text, "", self._node, {"bad_monitors": list(self.bad_monitors())}
            )
            if leader == self._node and (self._lacked_quorum or self._is_leaderless):
                entry["elected"] = 1
            self._write_local(entry)
        self._lacked_quorum = False
        self._is_leaderless = self._reported_leaderless = self._must_record_leader = False

    def close(self) -> None:
        self._attempts.release_all()
        self._file.close()


def describe_changes(before: Ledger, after: Ledger, leaving: Collection[str] = ()) -> Iterator[Line]:
    """Yield the changes between two ledgers that matter to an operator. This function is pure."""
    for name, member in before.members.items():
        if name not in after.members:
            yield Line("NODE-REMOVED", "notice", msg("{name} is removed from the cluster", name=name), "", name)
        elif member.joined and not after.members[name].joined:
            yield _describe_node_down(name, before, after, leaving)
    entries = [line for line in journal_entries.describe_changes(before, after) if line.code not in _IGNORED_CODES]
    losses = {line.group: line for line in _describe_broken_restarts(before, after, leaving)}
    entries = [*losses.values(), *(line for line in entries if line.code != "OFFLINE" or line.group not in losses)]
    cluster_stops = cluster_stop.is_stopped(after) and not cluster_stop.is_stopped(before)
    # The ledger keeps the cause of a stop that was under way, or of the owner's loss, when an operator's order arrives.
    unexplained = {
        name
        for name, entry in after.groups.items()
        if entry.state == OFFLINE
        and entry.cause.code not in codes.WANTED_OFFLINE
        and (cluster_stops or (_is_off_on_request(entry) and not _is_off_on_request(before.groups.get(name, entry))))
    }
    yield from (line for line in entries if line.code != "OFFLINE" or line.group not in unexplained)
    for name, entry in after.groups.items():
        old_entry = before.groups.get(name, NEW_ENTRY)
        if name in unexplained:
            cause = codes.CLUSTER_STOPPED if cluster_stop.is_stopped(after) else codes.OFFLINE_REQUESTED
            yield _describe_offline(name, entry, Cause(cause))
        elif _serving_node(entry) and (
            old_entry.epoch != entry.epoch
            or old_entry.state not in (ONLINE, STOPPING)
            or old_entry.cause.code == codes.WAITS_FOR_FENCE
        ):
            template = (
                msg("group {group} is online on {node}: {reason}")
                if entry.cause.code == codes.NODE_RETURNED
                else msg("group {group} is online on {node}, reason for the start: {reason}")
            )
            yield Line(
                "GROUP-ONLINE",
                "notice",
                template.format(group=name, node=entry.owner, reason=entry.reason),
                name,
                entry.owner or "",
                entry.cause,
            )
    for name in sorted(before.groups.keys() - after.groups.keys()):
        yield _describe_offline(name, before.groups[name], Cause(codes.REMOVED))


def _describe_lost_writes(before: GroupEntry, entry: GroupEntry) -> dict[str, Any]:
    """Return the field `lost_writes`, if the group starts on a replica that may lack its last writes."""
    replica = entry.replica
    if replica is None or entry.epoch == before.epoch or replica.basis not in (ON_IN_STEP, ON_CONSENT):
        return {}
    return {"lost_writes": {"max_s": replica.max_loss_of(replica.source) if replica.basis == ON_IN_STEP else None}}


def _describe_lost_halves(before: GroupEntry, entry: GroupEntry) -> dict[str, Any]:
    """Return the field `lost_writes` at the end of a start that has given up a half of a mirror."""
    pools = [key.removeprefix("pool ") for key, record in entry.devices.items() if record.gave_up_in == entry.epoch]
    if not (pools and entry.epoch) or (before.state != STARTING and before.epoch == entry.epoch):
        return {}
    return {"lost_writes": {"max_s": None, "pools": pools}}


def _holder(entry: GroupEntry) -> str | None:
    return None if entry.state == OFFLINE else entry.owner


def _is_owner_lost(entry: GroupEntry, after: Ledger) -> bool:
    member = after.members.get(entry.owner or "")
    return entry.state != OFFLINE and (member is None or not member.joined or member.boot_id != entry.boot_id)


def _find_proof(name: str, before: Ledger, after: Ledger) -> Cause | None:
    """Return the proof that the node is off or resetting, if this change has taken a group from it for that reason."""
    if after.version != before.version + 1:
        return None  # the node may have been fenced because it was lost, and not the reverse
    for group, entry in after.groups.items():
        was_taken = _holder(before.groups.get(group, NEW_ENTRY)) == name != _holder(entry)
        if was_taken and entry.cause.code in codes.PROVEN_DOWN and entry.cause.node == name:
            return entry.cause
    return None


def _describe_node_down(name: str, before: Ledger, ledger: Ledger, leaving: Collection[str]) -> Line:
    proof = _find_proof(name, before, ledger)
    if name in leaving:
        text = msg("{name} has left the cluster: its coordinator was ended", name=name)
        cause = codes.SHUTDOWN
    elif ledger_maintenance.find_drain(ledger.maintenance, name) is not None and not must_be_up(ledger.patch, name):
        text = msg("{name} is down while it is drained", name=name)
        cause = codes.DRAINED
    elif proof is not None:
        return Line("NODE-DOWN", "warning", sentences.render_cause(proof), "", name, proof)
    else:
        text = msg("{name} is down, or cut off from the others", name=name)
        cause = codes.NODE_SILENT
    return Line("NODE-DOWN", "warning", text, "", name, Cause(cause, name))


def _describe_offline(name: str, entry: GroupEntry, cause: Cause) -> Line:
    return Line(
        "OFFLINE",
        "notice",
        msg("group {name} is offline: {cause}", name=name, cause=sentences.render_cause(cause)),
        name,
        entry.owner or "",
        cause,
    )


def _is_suspended(entry: Entry, entries: ledger_maintenance.MaintenanceRecords) -> bool:
    """Return whether the cluster, or the group, resource or monitor of this entry, is suspended."""
    group = entry["group"]
    finding = entry_fields.entry_check_result(entry)
    return ledger_maintenance.find_suspension(entries, group) is not None or not ledger_maintenance.suspended_parts(
        entries, group
    ).isdisjoint((finding.resource, finding.monitor))


def _describe_broken_restarts(before: Ledger, after: Ledger, leaving: Collection[str]) -> Iterator[Line]:
    """Yield the groups whose owner was lost while it stopped them for a restart. The ledger names only the restart."""
    for name, old in before.groups.items():
        if not old.restarter or old.owner is None or old.owner not in after.members or not _is_owner_lost(old, after):
            continue
        entry = after.groups.get(name, NEW_ENTRY)
        if entry.force and _is_due_to_run(entry) and entry.cause.code in codes.PLANNED:
            cause = Cause(codes.NODE_REBOOTED, old.owner)
            if not after.members[old.owner].joined:
                cause = Cause(codes.OTHER, detail=_describe_node_down(old.owner, before, after, leaving).text)
            yield _describe_offline(name, old, cause)


def _is_due_to_run(entry: GroupEntry) -> bool:
    return entry.wanted == ONLINE or bool(entry.restarter)


def _is_off_on_request(entry: GroupEntry) -> bool:
    return entry.state == OFFLINE and not _is_due_to_run(entry) and entry.cause.code not in _FINAL_CAUSES


def _serving_node(entry: GroupEntry) -> str:
    """Return the node on which the group serves its users, or "" if there is none."""
    is_unavailable = entry.cause.code == codes.WAITS_FOR_FENCE or entry.is_unhealthy
    return entry.owner or "" if entry.state == ONLINE and not is_unavailable else ""
