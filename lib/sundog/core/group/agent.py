"""What this node does with its own groups: starts and stops what the ledger says, and reports how it went.

A record is kept for every group that is, or may be, active here, and for one that has stopped until the ledger knows.
What of an online group is ill is restarted here, and told to the leader where that does not help (ills.py).
"""

from dataclasses import dataclass, field, replace
from typing import Final, Literal, Mapping, Optional, Union

from sundog.config.diff import affected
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

#: Adopted, not started by this daemon: part of it runs.
PARTIAL: Final = "partial"
#: As in GroupReport, until the ledger has it online again.
KEPT: Final = "kept"
LocalState = Union[ReportedState, Literal["partial"]]
_UP = ("starting", "online", PARTIAL, KEPT)
_ADOPTED = ("online", PARTIAL, "stop-failed")
_FOUND = Cause(codes.ADOPTED, detail="found so when the daemon started")
_OTHERWISE = Cause(
    codes.RESOURCE_FAILED, detail="the configuration of this node gives it other pools, zones, addresses or services"
)


@dataclass(frozen=True)
class Local:
    epoch: int
    state: LocalState
    finding: Cause = NO_CAUSE  # as in GroupReport
    blocked: bool = False  # stop-failed, and the ledger knows
    cure: str = ""  # as in GroupReport
    gentle: bool = False  # stopping: what has stopped may start again
    known: Mapping[str, str] = field(default_factory=dict)  # what tells the things that it has here from others
    cause: str = ""  # as in GroupReport

    def report(self, group: str) -> GroupReport:
        state: ReportedState = "starting" if self.state == "partial" else self.state
        finding = None if self.finding == NO_CAUSE else fitted((self.finding,))[0]
        return GroupReport(group, self.epoch, state, "", self.cure, self.known, finding, self.cause).with_sentence()


def adopted_state(found: str) -> LocalState:
    """Rule 8: what SMF says runs here already is kept; what does not stop is stopped again."""
    states: dict[str, LocalState] = {"online": "online", "partial": PARTIAL}
    return states.get(found, "stop-failed")


def _lacks(entry: Optional[GroupEntry], known: Mapping[str, str]) -> bool:
    """Is something of it news to the ledger?"""
    return entry is not None and bool(moves.news(entry, known))


class Agent:
    def __init__(self, name: str, boot_id: str, cluster: Cluster, sure: bool) -> None:
        """`sure`: what earlier runs of the daemon may have left here is known."""
        self.name = name
        self.boot_id = boot_id
        self._cluster = cluster
        self.local: dict[str, Local] = {}
        self.active = False  # something is, or may be, active here
        self.reports: tuple[GroupReport, ...] = ()  # what a heartbeat says of it
        self.known = False  # whether the daemon has said what runs here
        self.unsure = not sure  # a newer ledger may have more with this boot than ours
        self._reconciled: Optional[tuple[Ledger, tuple[GroupReport, ...], bool, bool]] = None
        self.fenced = False  # rule 10: this host is to reset itself
        self._ills = Ills(cluster.timing.timeout_s)
        self._explained: set[str] = set()  # ill groups: this host has a fault, or a group that they need
        self._devices = mirrors.Observations()

    def _set(self, group: str, one: Optional[Local]) -> None:
        if one is None:
            del self.local[group]
            self._devices.forget(group)
        else:
            self.local[group] = one
        self.active = any(one.state != "stopped" for one in self.local.values())
        kept = {report.group: report for report in self.reports if report.group != group}
        self.reports = tuple(
            kept.get(name) or self._devices.attach(one.report(name)) for name, one in sorted(self.local.items())
        )

    def said(self, ledger: Ledger) -> tuple[GroupReport, ...]:
        """The reports as they travel: what the leader can read, and without what the ledger has already."""
        reports = tuple(mirrors.without_recorded(one, ledger) for one in self.reports)
        if ledger.format < formats.NEWEST:
            reports = tuple(one.reduced(ledger.format) for one in reports)
        return tuple(
            one if not one.known or _lacks(ledger.groups.get(one.group), one.known) else replace(one, known={})
            for one in reports
        )

    def configured(self, cluster: Cluster) -> None:
        """Another configuration is in force on this node. A group that it restarts in part is judged afresh."""
        old = self._cluster
        self._cluster = cluster
        self._reconciled = None

        def replaced(name: str) -> list[str]:
            return affected(old, cluster, name) if name in old.groups and name in cluster.groups else []

        self._ills.forget_restarts(lambda name, resource: resource in replaced(name))
        for name, one in list(self.local.items()):
            if one.state == "online" and replaced(name):
                gone = set(old.groups[name].holds) - set(cluster.groups[name].holds)
                known = {thing: told for thing, told in one.known.items() if thing not in gone}
                self._ills.forget(name)
                self._set(name, replace(one, finding=NO_CAUSE, cure="", known=known, cause=""))

    def stopping(self, group: str) -> bool:
        one = self.local.get(group)
        return one is None or one.state not in _UP and not one.gentle

    def deadline(self, now: float, lease_until: Optional[float], standing: Optional[float]) -> Optional[float]:
        """What failfast must hold: the end of the lease, or this very instant when the host must reset itself."""
        if self.fenced:
            return now if standing is None else min(now, standing)
        if self._cluster.single and self.active:
            return float("inf")  # no other host waits for the end of a lease
        return lease.deadline(self.active, lease_until, standing)

    # ---- what happened here

    def assigned(self, ledger: Ledger) -> dict[str, str]:
        """What the ledger has with this boot is taken to be here, whatever SMF says, as `adopt` takes it.

        SMF stops nothing whose start has failed: it may be disabled and be there, and the daemon that knew is dead.
        """
        return {
            group: "stop-failed" if entry.state == STOP_FAILED else PARTIAL
            for group, entry in ledger.held(self.name, self.boot_id).items()
        }

    def adopt(self, groups: Mapping[str, str], ledger: Ledger) -> None:
        self.known = True
        for group, found in {**self.assigned(ledger), **groups}.items():
            self._found(group, found, ledger)

    def learned(self, ledger: Ledger) -> None:
        """A newer ledger tells what may be here besides: the vote file may be lost, or an older copy."""
        if self.unsure and self.known:
            for group, found in self.assigned(ledger).items():
                if group not in self.local:
                    self._found(group, found, ledger)

    def _found(self, group: str, found: str, ledger: Ledger) -> None:
        entry = ledger.groups.get(group, NEW)
        state = adopted_state(found)
        self._set(group, Local(entry.epoch, state, NO_CAUSE if state == "online" else _FOUND, known=entry.known))

    def activated(self, event: Activated) -> list[Effect]:
        one = self.local.get(event.group)
        if one is None or one.epoch != event.epoch or one.state != "starting":
            return []
        if event.ok:
            self._set(event.group, replace(one, state="online"))
            return [
                Journal(
                    "GROUP-ONLINE", "notice", f"group {event.group} is online on {self.name}", event.group, self.name
                )
            ]
        return self._failed(event.group, one, legacy.start_failure_of(event.resource, event.reason))

    def failed(self, now: float, event: GroupFailed, ledger: Ledger) -> list[Effect]:
        """Where every leader knows what it means, the group stays up until there is a better place for it."""
        one = self.local.get(event.group)
        if one is None or one.state not in _UP:
            return []
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, detail=event.reason)
        if one.state in ("online", KEPT) and ledger.format >= formats.SECOND and self._has(event.group, event.resource):
            self._ills.gave_up(now, event)
            return [self._ill(event.group, finding)]
        return self._failed(event.group, one, finding)

    def identified(self, event: Identified) -> list[Effect]:
        one = self.local.get(event.group)
        if one is None or one.state not in _UP or event.known.items() <= one.known.items():
            return []
        self._set(event.group, replace(one, known={**one.known, **event.known}))
        return [
            Journal(
                "POOL-REGUID",
                "notice",
                f"{thing} of group {event.group} has another GUID now, {guid} and not "
                f"{one.known[thing]} (zpool reguid): it is known by that",
                event.group,
                self.name,
            )
            for thing, guid in event.known.items()
            if thing.startswith("pool ") and one.known.get(thing, guid) != guid
        ]

    def devices_checked(self, event: DevicesChecked) -> None:
        one = self.local.get(event.group)
        if one is not None and one.epoch == event.epoch and self._devices.add(event):
            self._set(event.group, one)

    # ---- what is ill

    def _has(self, group: str, resource: str) -> bool:
        return group in self._cluster.groups and any(
            one.name == resource for one in self._cluster.groups[group].resources
        )

    def _ill(self, group: str, finding: Cause) -> Journal:
        said = f"{finding.resource} of group {group} is ill on {self.name}: {sentences.check_result(finding)}"
        return Journal("RESOURCE-ILL", "warning", said, group, self.name, finding)

    def fell_ill(self, event: ResourceIll) -> list[Effect]:
        known = event.group in self.local and self._has(event.group, event.resource)
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, monitor=event.monitor, detail=event.result.said)
        return [self._ill(event.group, finding)] if known and self._ills.fell_ill(event) else []

    def well(self, event: ResourceWell) -> list[Effect]:
        if not self._ills.well(event):
            return []
        said = f"{event.resource} of group {event.group} serves again on {self.name}"
        cause = Cause(codes.RECOVERED, resource=event.resource)
        return [Journal("RESOURCE-WELL", "notice", said, event.group, self.name, cause)]

    def restarted(self, now: float, event: Restarted) -> list[Effect]:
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
        """SMF's own restarts follow the rules of ours. In a group that stops the permit is refused anyhow."""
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
        """Is something ill, or was it when it was looked at last?"""
        return self._ills.any or bool(self._explained)

    def tend(self, now: float, ledger: Ledger, may_start: bool) -> list[Effect]:
        """Restart what is ill, if start methods would get their permits; and have the leader told."""
        groups = dict.fromkeys([*self._ills.groups, *sorted(self._explained)])
        return [effect for group in groups for effect in self._tend(now, group, ledger, may_start)]

    def _tend(self, now: float, group: str, ledger: Ledger, may_start: bool) -> list[Effect]:
        one = self.local.get(group)
        entry = ledger.groups.get(group, NEW)
        if one is not None and one.state == KEPT:
            return []  # what is heard of it now counts when it is online again
        if one is None or one.state != "online" or group not in self._cluster.groups:
            self._note_explanation(now, group, False)
            self._ills.forget(group)
            return []
        configured = self._cluster.groups[group]
        host_faults = self._ills.host_faults(group)
        needed = dependencies.first_failing(configured, ledger)
        self._note_explanation(now, group, bool(host_faults or needed))
        right = (
            may_start
            and entry.state == ONLINE
            and entry.is_with(self.name, self.boot_id)
            and suspended(ledger.upkeep, group) is None
            and not entry.probation
            and dependencies.first_down(configured, ledger) is None
        )
        care = self._ills.care(now, configured, right, entry.is_unhealthy, parts(ledger.upkeep, group))
        # Earlier versions would take it for something that a stop can end.
        silent = care.cure == RESET and ledger.format < formats.SECOND
        subject = care.finding.resource
        cause = causes.HOST_FAULT if subject in host_faults else causes.DEPENDENCY if subject and needed else ""
        told = replace(one, finding=NO_CAUSE if silent else care.finding, cure="" if silent else care.cure, cause=cause)
        if told != one:
            self._set(group, told)
        if not care.restart:
            return []
        why = sentences.check_result(care.restart_cause)
        said = f"{care.restart} of group {group} is restarted on {self.name}: {why}"
        return [
            Journal("RESTARTING", "notice", said, group, self.name, care.restart_cause),
            Restart(group, one.epoch, care.restart, why, care.restart_cause.monitor),
        ]

    def _note_explanation(self, now: float, group: str, explained: bool) -> None:
        """When a fault outside the group ends, or the group leaves it behind, its restart budget begins anew."""
        if explained:
            self._explained.add(group)
        elif group in self._explained:
            self._explained.discard(group)
            if group in self._cluster.groups:
                self._ills.excuse(now, self._cluster.groups[group])

    def _failed(self, group: str, one: Local, finding: Cause) -> list[Effect]:
        """Stop what is left of it at once; the leader learns of the failure, then of the stop."""
        self._set(group, Local(one.epoch, "failed", finding))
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
            Deactivate(group, one.epoch, f"it failed: {reason}"),
        ]

    def deactivated(self, event: Deactivated) -> list[Effect]:
        one = self.local.get(event.group)
        if one is None or one.epoch != event.epoch or one.state not in ("stopping", "failed"):
            return []
        if event.kept and not one.gentle:
            return []  # of the order before this one, which nobody may give up
        finding = Cause(codes.OTHER, detail=event.reason)
        if event.kept:
            self._set(event.group, replace(one, state=KEPT, finding=finding, gentle=False))
            return [
                Journal(
                    "GROUP-KEPT",
                    "warning",
                    f"group {event.group} goes on on {self.name}: {event.reason}",
                    event.group,
                    self.name,
                    finding.recoded(codes.STOP_ABORTED),
                )
            ]
        if event.ok:
            self._set(event.group, replace(one, state="stopped", gentle=False))
            return [
                Journal(
                    "GROUP-STOPPED", "notice", f"group {event.group} has stopped on {self.name}", event.group, self.name
                )
            ]
        self._set(event.group, Local(one.epoch, "stop-failed", finding))
        return [
            Journal(
                "STOP-FAILED",
                "error",
                f"group {event.group} does not stop on {self.name}: {event.reason}",
                event.group,
                self.name,
                finding.recoded(codes.STOP_FAILED, self.name),
            )
        ]

    # ---- what the ledger wants

    def depose(self, why: str) -> list[Effect]:
        """This host is to reset itself at once: others may have what is active here, and a stop would write."""
        if self.fenced or not self.active:
            return []
        self.fenced = True
        return [Journal("SELF-FENCING", "error", f"{self.name} resets itself: {why}", "", self.name)]

    def stop_all(self, why: str, doubtful: bool) -> list[Effect]:
        """The cluster does not admit this node: it must not run anything. `doubtful`: it may have been paused."""
        if doubtful and self.active:
            return self.depose(f"it was paused, and the cluster does not admit it: {why}")
        return [
            effect
            for group, one in list(self.local.items())
            if one.state in (*_UP, "stop-failed")
            for effect in self._stop(group, one.epoch, why)
        ]

    def reconcile(self, ledger: Ledger, may_start: bool, lags: bool = False) -> list[Effect]:
        """Bring what is here to what the ledger says. `may_start`: a lease is in hand and the ledger is up to date.

        `lags`: another configuration is in force than ours, and on its way. What it changes waits for it: started by
        the one before, it would keep it out.
        """
        self.unsure = self.unsure and not may_start
        done = self._reconciled
        if done is not None and done[0] is ledger and done[1] is self.reports and done[2:] == (may_start, lags):
            return []
        self._reconciled = (ledger, self.reports, may_start, lags)
        effects: list[Effect] = []
        for group in {**self.local, **ledger.groups}:
            entry = ledger.groups.get(group, NEW)
            if entry.owner == self.name or group in self.local:
                effects += self._reconcile(group, entry, may_start, lags)
        return effects

    def _reconcile(self, group: str, entry: GroupEntry, may_start: bool, lags: bool) -> list[Effect]:
        one = self.local.get(group)
        if not entry.is_with(self.name, self.boot_id):
            return self._not_mine(group, one, may_start)
        if may_start and one is not None and one.state in _ADOPTED and one.epoch < entry.epoch:
            # It was adopted without the ledger: what runs here is what the ledger means.
            one = replace(one, epoch=entry.epoch)
            self._set(group, one)
        if entry.state in (STARTING, ONLINE):
            # A group that is new in the configuration waits until this node has that configuration.
            return self._up(group, entry, one, lags) if may_start and group in self._cluster.groups else []
        if one is None or (one.state == "stopped" and one.epoch < entry.epoch):
            # Nothing runs here, and of this epoch nothing has: it was taken back before it was heard of.
            self._set(group, Local(entry.epoch, "stopped"))
            return []
        if entry.state == STOPPING and entry.resets and one.state in _UP:
            return self.depose(entry.why) if may_start else []
        if entry.state == STOPPING:
            retried = (one.state == "stop-failed" and one.blocked) or (one.gentle and not entry.gentle)
            due = one.state in _UP and not (one.state == KEPT and entry.gentle) and not entry.waits_for
            return self._stop(group, entry.epoch, entry.why, entry.gentle, entry.cause) if due or retried else []
        return self._stop_failed(group, entry, one)

    def _not_mine(self, group: str, one: Optional[Local], may_start: bool) -> list[Effect]:
        if one is None:
            return []
        if one.state == "stopped":
            self._set(group, None)
        elif may_start and (one.state in _UP or (one.state == "stop-failed" and one.finding == _FOUND)):
            return self._stop(group, one.epoch, f"the cluster has not assigned it to {self.name}")
        elif one.state == "stop-failed" and one.finding != _FOUND and not self.fenced:
            return self._fence(group)
        return []

    def _up(self, group: str, entry: GroupEntry, one: Optional[Local], lags: bool) -> list[Effect]:
        if one is not None and one.epoch == entry.epoch and one.state == "stop-failed":
            self._set(group, Local(entry.epoch, "failed", one.finding))
            return [Deactivate(group, entry.epoch, "it was found failed")]
        if one is not None and one.state == KEPT:
            self._set(group, replace(one, state="online", finding=NO_CAUSE))
            return []
        if one is not None and not (one.state == PARTIAL or (one.state == "stopped" and one.epoch != entry.epoch)):
            return []
        if (lags and entry.changed) or self._cluster.groups[group].holds != entry.holds:
            # The configuration in force means something else by that name. What is only taken to be here would keep it
            # out as well.
            return self._failed(group, one, _OTHERWISE) if one is not None and one.state == PARTIAL else []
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

    def _stop(self, group: str, epoch: int, why: str, gentle: bool = False, cause: Cause = NO_CAUSE) -> list[Effect]:
        known = self.local[group].known if gentle else {}
        self._set(group, Local(epoch, "stopping", gentle=gentle, known=known))
        said = f"group {group} stops on {self.name}: {why}"
        return [
            Journal("GROUP-STOPPING", "notice", said, group, self.name, cause),
            Deactivate(group, epoch, why, gentle, cause),
        ]

    def _stop_failed(self, group: str, entry: GroupEntry, one: Local) -> list[Effect]:
        if entry.state != STOP_FAILED or one.state != "stop-failed" or one.blocked:
            return []
        self._set(group, replace(one, blocked=True))
        return self._fence(group)

    def _fence(self, group: str) -> list[Effect]:
        """Rule 10: what does not stop ends with this host, if that is wanted."""
        if not moves.fences(self._cluster.recovery.on_stop_failed):
            return []
        self.fenced = True
        return [
            Journal(
                "SELF-FENCING", "error", f"group {group} does not stop: {self.name} resets itself", group, self.name
            )
        ]
