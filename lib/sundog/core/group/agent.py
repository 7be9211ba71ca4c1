"""Starts and stops this node's groups as the ledger prescribes, and reports their state to the leader.

The agent keeps a local record for every group that is, or may be, active on this node. It keeps the record of a stopped
group until the ledger has registered the stop. `reconcile` compares these records with the ledger and returns the
effects that close the gap. The records also go to the leader in every heartbeat, and the leader advances the ledger on
their evidence (core/group/moves.py).

A coordinator that restarts adopts the groups that are already running (rule 8). If a resource of an online group
becomes unhealthy, the agent restarts it locally, and reports the failure to the leader when restarts do not help
(core/group/ills.py).
"""

from dataclasses import dataclass, field, replace
from typing import Final, Literal, Mapping, Optional, Union

from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster
from sundog.core.cause import codes, legacy, sentences
from sundog.core.cause.codes import NO_CAUSE, Cause
from sundog.core.cause.cutting import fitted
from sundog.core.group import dependencies, mirrors, moves, permits
from sundog.core.group.ills import Ills
from sundog.core.ledger import causes, formats, lease
from sundog.core.ledger.effects import SUSPENDED, USED_UP, Activate, AnswerRestart, Deactivate, Effect, Journal, Restart
from sundog.core.ledger.events import (
    Activated,
    Deactivated,
    DevicesChecked,
    GroupFailed,
    Identified,
    ResourceIll,
    ResourceWell,
    RestartAsked,
    Restarted,
)
from sundog.core.ledger.frames import GroupReport, ReportedState
from sundog.core.ledger.ledger import NEW, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.upkeep import parts, suspended
from sundog.kinds import RESET

#: The group was adopted, not started by this coordinator, and only part of it is running.
PARTIAL: Final = "partial"
#: A graceful stop was aborted, as in GroupReport. The state lasts until the ledger shows the group online again.
KEPT: Final = "kept"
LocalState = Union[ReportedState, Literal["partial"]]
_UP = ("starting", "online", PARTIAL, KEPT)
_ADOPTED = ("online", PARTIAL, "stop-failed")
_FOUND = Cause(codes.ADOPTED, detail="found in this state when the coordinator started")
_OTHERWISE = Cause(
    codes.RESOURCE_FAILED, detail="this node's configuration lists different pools, zones, addresses or services for it"
)


@dataclass(frozen=True)
class Local:
    """The state of one group on this node."""

    epoch: int
    state: LocalState
    finding: Cause = NO_CAUSE  # as in GroupReport
    blocked: bool = False  # the stop has failed, and the ledger has recorded that
    cure: str = ""  # as in GroupReport
    gentle: bool = False  # while stopping: the stop may be aborted, so stopped resources may start again
    known: Mapping[str, str] = field(default_factory=dict)  # the identities of the group's resources on this node
    cause: str = ""  # as in GroupReport

    def report(self, group: str) -> GroupReport:
        state: ReportedState = "starting" if self.state == "partial" else self.state
        finding = None if self.finding == NO_CAUSE else fitted((self.finding,))[0]
        return GroupReport(group, self.epoch, state, "", self.cure, self.known, finding, self.cause).with_sentence()


def adopted_state(smf_state: str) -> LocalState:
    """Return the local state of a group found at startup (rule 8).

    A running group is kept, and a failed stop is retried.
    """
    states: dict[str, LocalState] = {"online": "online", "partial": PARTIAL}
    return states.get(smf_state, "stop-failed")


def _lacks(entry: Optional[GroupEntry], known: Mapping[str, str]) -> bool:
    """Return whether any of these identities is missing from the ledger's entry, or has changed."""
    return entry is not None and bool(moves.news(entry, known))


class Agent:
    """Manages the groups of one node during one run of its coordinator."""

    def __init__(self, name: str, boot_id: str, cluster: Cluster, sure: bool) -> None:
        """`sure` says whether all groups that earlier runs of the coordinator may have left active are known."""
        self.name = name
        self.boot_id = boot_id
        self._cluster = cluster
        self.local: dict[str, Local] = {}
        self.active = False  # some group is, or may be, active on this node
        self.reports: tuple[GroupReport, ...] = ()  # the group reports for the next heartbeat
        self.known = False  # the coordinator has reported which groups were running at startup
        self.unsure = not sure  # a newer ledger may assign more groups to this boot than the local one
        self._reconciled: Optional[tuple[Ledger, tuple[GroupReport, ...], bool, bool]] = None
        self.fenced = False  # rule 10: this host must reset itself
        self._ills = Ills(cluster.timing.timeout_s)
        # groups whose failures are explained by a host fault or by a failing dependency
        self._explained: set[str] = set()
        self._devices = mirrors.Observations()

    def _set(self, group: str, record: Optional[Local]) -> None:
        """Replace or delete the record of a group, and update `active` and `reports`."""
        if record is None:
            del self.local[group]
            self._devices.forget(group)
        else:
            self.local[group] = record
        self.active = any(other.state != "stopped" for other in self.local.values())
        unchanged = {report.group: report for report in self.reports if report.group != group}
        self.reports = tuple(
            unchanged.get(name) or self._devices.attach(other.report(name))
            for name, other in sorted(self.local.items())
        )

    def said(self, ledger: Ledger) -> tuple[GroupReport, ...]:
        """Return the reports as they are sent: in the ledger's format, and without data that the ledger already has."""
        reports = tuple(mirrors.without_recorded(report, ledger) for report in self.reports)
        if ledger.format < formats.NEWEST:
            reports = tuple(report.reduced(ledger.format) for report in reports)
        return tuple(
            report
            if not report.known or _lacks(ledger.groups.get(report.group), report.known)
            else replace(report, known={})
            for report in reports
        )

    def configured(self, cluster: Cluster) -> None:
        """Switch to a new configuration. A group that the change partly restarts begins with a clean health state."""
        old = self._cluster
        self._cluster = cluster
        self._reconciled = None

        def replaced(name: str) -> list[str]:
            return resources_to_stop(old, cluster, name) if name in old.groups and name in cluster.groups else []

        self._ills.forget_restarts(lambda name, resource: resource in replaced(name))
        for name, record in list(self.local.items()):
            if record.state == "online" and replaced(name):
                removed = set(old.groups[name].holds) - set(cluster.groups[name].holds)
                identities = {key: identity for key, identity in record.known.items() if key not in removed}
                self._ills.forget(name)
                self._set(name, replace(record, finding=NO_CAUSE, cure="", known=identities, cause=""))

    def stopping(self, group: str) -> bool:
        """Return whether the group is stopped or stopping for good, so that none of its resources may start."""
        record = self.local.get(group)
        return record is None or record.state not in _UP and not record.gentle

    def deadline(self, now: float, lease_until: Optional[float], current_deadline: Optional[float]) -> Optional[float]:
        """Return the deadline for failfast: the expiry of the lease, or the current time if the host must
        reset itself.
        """
        if self.fenced:
            return now if current_deadline is None else min(now, current_deadline)
        if self._cluster.single and self.active:
            return float("inf")  # in a single-node cluster, no other host waits for the lease to expire
        return lease.deadline(self.active, lease_until, current_deadline)

    # ---- local events

    def assigned(self, ledger: Ledger) -> dict[str, str]:
        """Return the states to assume for the groups that the ledger assigns to this boot, in the form that `adopt`
        takes.

        These groups count as active whatever SMF reports. SMF does not stop an instance whose start has failed, so a
        resource can be disabled and still active, and the coordinator that knew of it has exited.
        """
        return {
            group: "stop-failed" if entry.state == STOP_FAILED else PARTIAL
            for group, entry in ledger.held(self.name, self.boot_id).items()
        }

    def adopt(self, groups: Mapping[str, str], ledger: Ledger) -> None:
        """Record the groups that SMF is running at startup, and those that the ledger assigns to this boot (rule 8)."""
        self.known = True
        for group, smf_state in {**self.assigned(ledger), **groups}.items():
            self._found(group, smf_state, ledger)

    def learned(self, ledger: Ledger) -> None:
        """Adopt further groups that a newer ledger assigns to this boot.

        The local vote file may be lost or out of date.
        """
        if self.unsure and self.known:
            for group, smf_state in self.assigned(ledger).items():
                if group not in self.local:
                    self._found(group, smf_state, ledger)

    def _found(self, group: str, smf_state: str, ledger: Ledger) -> None:
        entry = ledger.groups.get(group, NEW)
        state = adopted_state(smf_state)
        self._set(group, Local(entry.epoch, state, NO_CAUSE if state == "online" else _FOUND, known=entry.known))

    def activated(self, event: Activated) -> list[Effect]:
        """Record the result of a group's start."""
        record = self.local.get(event.group)
        if record is None or record.epoch != event.epoch or record.state != "starting":
            return []
        if event.ok:
            self._set(event.group, replace(record, state="online"))
            text = f"group {event.group} is online on {self.name}"
            return [Journal("GROUP-ONLINE", "notice", text, event.group, self.name)]
        return self._failed(event.group, record, legacy.start_failure_of(event.resource, event.reason))

    def failed(self, now: float, event: GroupFailed, ledger: Ledger) -> list[Effect]:
        """Record that SMF has given up on a resource.

        From format 2 on, every leader understands a report of an unhealthy group, so an online group stays up until a
        better node is found. Otherwise the group is stopped at once.
        """
        record = self.local.get(event.group)
        if record is None or record.state not in _UP:
            return []
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, detail=event.reason)
        if (
            record.state in ("online", KEPT)
            and ledger.format >= formats.SECOND
            and self._has(event.group, event.resource)
        ):
            self._ills.gave_up(now, event)
            return [self._ill(event.group, finding)]
        return self._failed(event.group, record, finding)

    def identified(self, event: Identified) -> list[Effect]:
        """Record the identities of a group's resources, and log each pool whose GUID has changed."""
        record = self.local.get(event.group)
        if record is None or record.state not in _UP or event.known.items() <= record.known.items():
            return []
        self._set(event.group, replace(record, known={**record.known, **event.known}))
        return [
            Journal(
                "POOL-REGUID",
                "notice",
                f"{key} of group {event.group} has a new GUID, {guid} instead of {record.known[key]} (zpool reguid); "
                "the new GUID now identifies it",
                event.group,
                self.name,
            )
            for key, guid in event.known.items()
            if key.startswith("pool ") and record.known.get(key, guid) != guid
        ]

    def devices_checked(self, event: DevicesChecked) -> None:
        """Record the current devices of a pool for the group's reports."""
        record = self.local.get(event.group)
        if record is not None and record.epoch == event.epoch and self._devices.add(event):
            self._set(event.group, record)

    # ---- unhealthy resources

    def _has(self, group: str, resource: str) -> bool:
        return group in self._cluster.groups and any(
            configured.name == resource for configured in self._cluster.groups[group].resources
        )

    def _ill(self, group: str, finding: Cause) -> Journal:
        text = f"{finding.resource} of group {group} is unhealthy on {self.name}: {sentences.check_result(finding)}"
        return Journal("RESOURCE-ILL", "warning", text, group, self.name, finding)

    def fell_ill(self, event: ResourceIll) -> list[Effect]:
        """Record a failed health check, and log it if the resource was healthy before."""
        is_local = event.group in self.local and self._has(event.group, event.resource)
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, monitor=event.monitor, detail=event.result.said)
        return [self._ill(event.group, finding)] if is_local and self._ills.fell_ill(event) else []

    def well(self, event: ResourceWell) -> list[Effect]:
        """Record a good health check, and log it if the resource was unhealthy before."""
        if not self._ills.well(event):
            return []
        text = f"{event.resource} of group {event.group} is healthy again on {self.name}"
        cause = Cause(codes.RECOVERED, resource=event.resource)
        return [Journal("RESOURCE-WELL", "notice", text, event.group, self.name, cause)]

    def restarted(self, now: float, event: Restarted) -> list[Effect]:
        """Record the result of a local restart, and log a failure."""
        if not self._ills.restarted(now, event, self._cluster.groups.get(event.group)) or event.ok:
            return []
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, detail=event.reason)
        return [
            Journal(
                "RESTART-FAILED",
                "error",
                f"{event.resource} of group {event.group} could not be restarted on {self.name}: {event.reason}",
                event.group,
                self.name,
                finding,
            )
        ]

    def restart_asked(self, now: float, event: RestartAsked, ledger: Ledger) -> AnswerRestart:
        """Decide whether SMF may restart a resource on its own, by the same rules as Sundog's restarts.

        A restart in a stopping group is not counted, because its permit is refused anyway.
        """
        group = event.group
        resource = event.resource
        refusal = ""
        if suspended(ledger.upkeep, group) is not None or resource in parts(ledger.upkeep, group):
            refusal = SUSPENDED
        elif (
            self._has(group, resource)
            and not self.stopping(group)
            and not self._ills.take_restart(now, self._cluster.groups[group], resource)
        ):
            refusal = USED_UP
        return AnswerRestart(group, resource, refusal)

    @property
    def tends(self) -> bool:
        """Whether a resource is unhealthy, or was at the last call of `tend`."""
        return self._ills.any or bool(self._explained)

    def tend(self, now: float, ledger: Ledger, may_start: bool) -> list[Effect]:
        """Restart unhealthy resources if their start methods would get permits, and update the reports for
        the leader.
        """
        groups = dict.fromkeys([*self._ills.groups, *sorted(self._explained)])
        return [effect for group in groups for effect in self._tend(now, group, ledger, may_start)]

    def _tend(self, now: float, group: str, ledger: Ledger, may_start: bool) -> list[Effect]:
        record = self.local.get(group)
        entry = ledger.groups.get(group, NEW)
        if record is not None and record.state == KEPT:
            return []  # check results that arrive now count when the group is online again
        if record is None or record.state != "online" or group not in self._cluster.groups:
            self._note_explanation(now, group, False)
            self._ills.forget(group)
            return []
        configured = self._cluster.groups[group]
        host_faults = self._ills.host_faults(group)
        failing_dependency = dependencies.first_failing(configured, ledger)
        self._note_explanation(now, group, bool(host_faults or failing_dependency))
        may_restart = (
            may_start
            and entry.state == ONLINE
            and entry.is_with(self.name, self.boot_id)
            and suspended(ledger.upkeep, group) is None
            and not entry.probation
            and dependencies.first_down(configured, ledger) is None
        )
        decision = self._ills.care(now, configured, may_restart, entry.is_unhealthy, parts(ledger.upkeep, group))
        # Earlier versions would treat a request for a reset as a failure that a stop can resolve.
        withhold = decision.cure == RESET and ledger.format < formats.SECOND
        subject = decision.finding.resource
        cause = ""
        if subject in host_faults:
            cause = causes.HOST_FAULT
        elif subject and failing_dependency:
            cause = causes.DEPENDENCY
        updated = replace(
            record,
            finding=NO_CAUSE if withhold else decision.finding,
            cure="" if withhold else decision.cure,
            cause=cause,
        )
        if updated != record:
            self._set(group, updated)
        if not decision.restart:
            return []
        reason = sentences.check_result(decision.restart_cause)
        text = f"{decision.restart} of group {group} is restarted on {self.name}: {reason}"
        return [
            Journal("RESTARTING", "notice", text, group, self.name, decision.restart_cause),
            Restart(group, record.epoch, decision.restart, reason, decision.restart_cause.monitor),
        ]

    def _note_explanation(self, now: float, group: str, explained: bool) -> None:
        """Track whether a fault outside the group explains its failures.

        Reset the restart limit when the fault ends or the group leaves.
        """
        if explained:
            self._explained.add(group)
        elif group in self._explained:
            self._explained.discard(group)
            if group in self._cluster.groups:
                self._ills.excuse(now, self._cluster.groups[group])

    def _failed(self, group: str, record: Local, finding: Cause) -> list[Effect]:
        """Mark a group as failed, and stop the rest of it at once.

        The leader learns of the failure first, then of the stop.
        """
        self._set(group, Local(record.epoch, "failed", finding))
        reason = sentences.sentence(finding)
        return [
            Journal(
                "GROUP-FAILED",
                "error",
                f"group {group} failed on {self.name}: {reason}",
                group,
                self.name,
                finding.recoded(codes.FAILED, self.name),
            ),
            Deactivate(group, record.epoch, f"it failed: {reason}"),
        ]

    def deactivated(self, event: Deactivated) -> list[Effect]:
        """Record the result of a group's stop: completed, aborted or failed."""
        record = self.local.get(event.group)
        if record is None or record.epoch != event.epoch or record.state not in ("stopping", "failed"):
            return []
        if event.kept and not record.gentle:
            return []  # this result belongs to an earlier, graceful stop; the current stop cannot be aborted
        finding = Cause(codes.OTHER, detail=event.reason)
        if event.kept:
            self._set(event.group, replace(record, state=KEPT, finding=finding, gentle=False))
            return [
                Journal(
                    "GROUP-KEPT",
                    "warning",
                    f"stop of group {event.group} aborted on {self.name}: {event.reason}",
                    event.group,
                    self.name,
                    finding.recoded(codes.STOP_ABORTED),
                )
            ]
        if event.ok:
            self._set(event.group, replace(record, state="stopped", gentle=False))
            return [
                Journal(
                    "GROUP-STOPPED", "notice", f"group {event.group} has stopped on {self.name}", event.group, self.name
                )
            ]
        self._set(event.group, Local(record.epoch, "stop-failed", finding))
        return [
            Journal(
                "STOP-FAILED",
                "error",
                f"group {event.group} failed to stop on {self.name}: {event.reason}",
                event.group,
                self.name,
                finding.recoded(codes.STOP_FAILED, self.name),
            )
        ]

    # ---- following the ledger

    def depose(self, reason: str) -> list[Effect]:
        """Reset this host at once if a group is active.

        Another node may already run the group, and an orderly stop would write.
        """
        if self.fenced or not self.active:
            return []
        self.fenced = True
        return [Journal("SELF-FENCING", "error", f"{self.name} resets itself: {reason}", "", self.name)]

    def stop_all(self, reason: str, may_have_paused: bool) -> list[Effect]:
        """Stop all groups, because the cluster does not admit this node.

        If the host may have been paused, reset it instead.
        """
        if may_have_paused and self.active:
            return self.depose(f"it was paused, and the cluster does not admit it: {reason}")
        return [
            effect
            for group, record in list(self.local.items())
            if record.state in (*_UP, "stop-failed")
            for effect in self._stop(group, record.epoch, reason)
        ]

    def reconcile(self, ledger: Ledger, may_start: bool, lags: bool = False) -> list[Effect]:
        """Return the effects that bring the local groups in line with the ledger.

        `may_start` means that the node holds a lease and its ledger is up to date. `lags` means that the active
        configuration has not reached this node yet. Groups that the new configuration changes wait for it, because a
        group that was started with the old one would block its installation.
        """
        self.unsure = self.unsure and not may_start
        last = self._reconciled
        if last is not None and last[0] is ledger and last[1] is self.reports and last[2:] == (may_start, lags):
            return []
        self._reconciled = (ledger, self.reports, may_start, lags)
        effects: list[Effect] = []
        for group in {**self.local, **ledger.groups}:
            entry = ledger.groups.get(group, NEW)
            if entry.owner == self.name or group in self.local:
                effects += self._reconcile(group, entry, may_start, lags)
        return effects

    def _reconcile(self, group: str, entry: GroupEntry, may_start: bool, lags: bool) -> list[Effect]:
        record = self.local.get(group)
        if not entry.is_with(self.name, self.boot_id):
            return self._not_mine(group, record, may_start)
        if may_start and record is not None and record.state in _ADOPTED and record.epoch < entry.epoch:
            # The group was adopted without an up-to-date ledger, so the running instance is the one that the ledger
            # refers to.
            record = replace(record, epoch=entry.epoch)
            self._set(group, record)
        if entry.state in (STARTING, ONLINE):
            # A newly configured group waits until this node has that configuration.
            return self._up(group, entry, record, lags) if may_start and group in self._cluster.groups else []
        if record is None or (record.state == "stopped" and record.epoch < entry.epoch):
            # Nothing runs here, and nothing ran in this epoch: the assignment was withdrawn before this node learned of
            # it.
            self._set(group, Local(entry.epoch, "stopped"))
            return []
        if entry.state == STOPPING and entry.resets and record.state in _UP:
            return self.depose(entry.why) if may_start else []
        if entry.state == STOPPING:
            retried = (record.state == "stop-failed" and record.blocked) or (record.gentle and not entry.gentle)
            due = record.state in _UP and not (record.state == KEPT and entry.gentle) and not entry.waits_for
            return self._stop(group, entry.epoch, entry.why, entry.gentle, entry.cause) if due or retried else []
        return self._stop_failed(group, entry, record)

    def _not_mine(self, group: str, record: Optional[Local], may_start: bool) -> list[Effect]:
        """Handle a group that the ledger does not assign to this boot: drop its record, stop it, or self-fence."""
        if record is None:
            return []
        if record.state == "stopped":
            self._set(group, None)
        elif may_start and (record.state in _UP or (record.state == "stop-failed" and record.finding == _FOUND)):
            return self._stop(group, record.epoch, f"the cluster has not assigned it to {self.name}")
        elif record.state == "stop-failed" and record.finding != _FOUND and not self.fenced:
            return self._fence(group)
        return []

    def _up(self, group: str, entry: GroupEntry, record: Optional[Local], lags: bool) -> list[Effect]:
        """Handle a group that the ledger has as starting or online on this node."""
        if record is not None and record.epoch == entry.epoch and record.state == "stop-failed":
            self._set(group, Local(entry.epoch, "failed", record.finding))
            return [Deactivate(group, entry.epoch, "it was found in a failed state")]
        if record is not None and record.state == KEPT:
            self._set(group, replace(record, state="online", finding=NO_CAUSE))
            return []
        if record is not None and not (
            record.state == PARTIAL or (record.state == "stopped" and record.epoch != entry.epoch)
        ):
            return []
        if (lags and entry.changed) or self._cluster.groups[group].holds != entry.holds:
            # The active configuration defines this group differently. A group that is only assumed to be active would
            # also block the installation of that configuration, so it is failed and stopped.
            return self._failed(group, record, _OTHERWISE) if record is not None and record.state == PARTIAL else []
        self._set(group, Local(entry.epoch, "starting", known=entry.known))
        force = " by force" if entry.force else ""
        return [
            Journal(
                "GROUP-STARTING",
                "notice",
                f"group {group} starts{force} on {self.name}: {entry.why}",
                group,
                self.name,
                entry.cause,
            ),
            Activate(group, permits.permit(group, self.name, entry)),
        ]

    def _stop(self, group: str, epoch: int, reason: str, gentle: bool = False, cause: Cause = NO_CAUSE) -> list[Effect]:
        identities = self.local[group].known if gentle else {}
        self._set(group, Local(epoch, "stopping", gentle=gentle, known=identities))
        text = f"group {group} stops on {self.name}: {reason}"
        return [
            Journal("GROUP-STOPPING", "notice", text, group, self.name, cause),
            Deactivate(group, epoch, reason, gentle, cause),
        ]

    def _stop_failed(self, group: str, entry: GroupEntry, record: Local) -> list[Effect]:
        """Apply rule 10 once the ledger has recorded the failed stop."""
        if entry.state != STOP_FAILED or record.state != "stop-failed" or record.blocked:
            return []
        self._set(group, replace(record, blocked=True))
        return self._fence(group)

    def _fence(self, group: str) -> list[Effect]:
        """Reset this host to end a group that failed to stop, if `recovery.on_stop_failed` says so (rule 10)."""
        if not moves.fences(self._cluster.recovery.on_stop_failed):
            return []
        self.fenced = True
        return [
            Journal(
                "SELF-FENCING", "error", f"group {group} failed to stop: {self.name} resets itself", group, self.name
            )
        ]
