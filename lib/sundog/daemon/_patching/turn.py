"""Takes this node's turn in a patch run. It blocks, so it has a thread of its own.

A turn sends the same requests to the control socket as an operator's commands, so a drain, a reboot and a restart have
their usual checks and journal entries. Each step is recorded in the ledger before it begins, and can be repeated: after
an interruption, a new turn begins at the recorded step.
"""

import math
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Protocol

from sundog import runtime
from sundog._interfaces.resource_type import load_type
from sundog.config.model import Group, Resource
from sundog.config.start_stop_timeouts import restart_s
from sundog.control.client import APPLY_TIMEOUT_S, Control, NoDaemon, Refused
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.control.replies.nodes import SwitchOffHazard
from sundog.control.replies.status import ClusterStatus
from sundog.core.cause import codes
from sundog.core.cause.truncation import truncate_reason
from sundog.core.group.readiness import read_finding
from sundog.core.ledger import _patch_run
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE
from sundog.core.ledger.maintenance import find_drain, find_suspension, suspended_parts
from sundog.core.placement._start_outlook import find_sole_zone
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import ACTIVE
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.status._patch_progress import is_drained_by_run, list_packaged, list_updatable
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.procedures._upgrade_conditions import (
    DOWN,
    SERVING,
    find_failed_applications,
    find_patch_blockers,
    has_starting_application,
    rank_troubled_services,
)
from sundog.solaris import _system_update
from sundog.solaris.host import Host
from sundog.system.run import CommandResult

_POLL_S = 1.0
#: The interval of a check that runs commands on the hosts, after it has found a problem.
_RECHECK_S = 10.0
#: A group may be without a node for this long, for example while the hosts return from a power cut.
_UNPLACED_S = 10.0
#: An application that has failed after its move gets this long for a local restart to begin.
_RECOVERY_S = 15.0
#: It gets this long in all, because slow starts that fail follow each other without a pause.
_MAX_RECOVERY_S = 120.0
#: The state of a resource whose start method runs.
_STARTING = "offline*"
#: A step may itself crash the host or the coordinator, so it is not repeated for ever.
_MAX_ATTEMPTS = 3


class TurnContext(Coordinator, Protocol):
    group_runner: GroupRunner
    is_shutting_down: bool
    readiness: Readiness


class Interrupted(Exception):
    """The turn ends without a result, because the coordinator stops or the record has changed."""


class NodeUnfit(SundogError):
    """The node is not as it should be after its reboot. It stays drained."""


def list_hazards(status: ClusterStatus, hazards: Iterable[SwitchOffHazard]) -> list[SwitchOffHazard]:
    """Return those reasons against cutting a node's power that also speak against its orderly reboot.

    `find_patch_blockers` checks that other drained nodes are up. One of only two voters hands its vote to the other.
    """
    voters = [name for name, node in status["nodes"].items() if node.get("votes")]
    is_pair = len(voters) == status["votes"]["present"] == status["votes"]["total"] == 2
    return [
        hazard
        for hazard in hazards
        if hazard["code"] != "other-drains" and not (is_pair and hazard["code"] == "vote-needed")
    ]


def find_lasting_hazards(status: ClusterStatus, hazards: Iterable[SwitchOffHazard]) -> list[SwitchOffHazard]:
    """Return the reasons against a node's reboot that its drain would not remove."""
    removed = ("not-drained", "groups-left", "replica-source")
    return [hazard for hazard in list_hazards(status, hazards) if hazard["code"] not in removed]


class Turn:
    """`store` writes a record to the ledger, and returns it with its revision. It raises Interrupted."""

    def __init__(
        self, daemon: TurnContext, control: str, host: Host, run: PatchRun, store: Callable[[PatchRun], PatchRun]
    ) -> None:
        self._daemon = daemon
        self._node = daemon.name
        self._control = Control(control, APPLY_TIMEOUT_S, message_ids=True)
        self._plain_host = host
        self._host = Host(self._run_command)
        self._run = run
        self._store = store
        # A failure on a patched node always counts: it may date from a reboot, during which no turn watches.
        patched = set(run.nodes) - set(run.unpatched)
        self._known_failures = {
            (group, node, epoch) for group, node, epoch in self._list_failures() if node not in patched
        }
        self._unplaced_since = math.inf
        self._checked_at = -math.inf
        self._failed_since = math.inf  # of an application that this node's drain has moved
        self._starting_at = -math.inf  # when a start was last under way in such an application's group
        self._was_starting = False  # at the last poll
        self._moved_groups = {
            name
            for name, entry in daemon.node.ledger.groups.items()
            if any((cause.code, cause.node) == (codes.DRAINED, self._node) for cause in entry.causes)
        }

    def take(self) -> None:
        """Carry out the steps until the turn passes to another node, or the run ends. Raises Interrupted."""
        steps = {
            _patch_run.CHECK: self._check,
            _patch_run.DRAIN: self._drain,
            _patch_run.UPDATE: self._update,
            _patch_run.REBOOT: self._reboot,
            _patch_run.VERIFY: self._verify,
            _patch_run.RESOURCES: self._update_next_group,
        }
        self._record(attempts=self._run.attempts + 1)  # also proves that this node's copy of the ledger is current
        try:
            if self._run.attempts > _MAX_ATTEMPTS:
                kind = NodeUnfit if self._run.step == _patch_run.VERIFY else SundogError
                raise kind(msg("the step was interrupted repeatedly"), msg("see 'sundog log'"))
            while self._run.state == _patch_run.RUNNING and self._run.node == self._node:
                steps[self._run.step]()
        except NoDaemon:
            raise Interrupted from None
        except SundogError as error:
            self._raise_if_interrupted()
            if self._daemon.node.leader is None:
                raise Interrupted from None
            if not isinstance(error, NodeUnfit):
                self._resume()
            problem = msg("{what}: {said}", what=error.what, said=error.said) if error.said else error.what
            self._record(state=_patch_run.FAILED, problem=problem, remedy=error.remedy)

    # ---- steps

    def _check(self) -> None:
        self._wait(self._find_blockers)
        self._wait(self._find_drain_obstacles, _RECHECK_S)
        self._record(step=_patch_run.DRAIN, baseline=self._raise_baseline())

    def _drain(self) -> None:
        groups = [group for group in self._daemon.cluster.groups.values() if self._is_owner(group)]
        self._moved_groups.update(group.name for group in groups)
        if find_drain(self._daemon.node.ledger.maintenance, self._node) is None:
            self._maintain("suspend")
        try:
            self._wait(self._find_drain_remainder, extra_s=self._extend(groups))
        except NoDaemon:
            raise
        except SundogError as error:
            self._raise_if_interrupted()
            returning = self._move_back()
            if not returning:
                raise
            text = msg("{problem}; moved back to {node}: {groups}")
            problem = text.format(problem=error.what, node=self._node, groups=", ".join(returning))
            raise SundogError(problem, error.remedy) from error
        self._record(step=_patch_run.UPDATE)

    def _extend(self, groups: Iterable[Group]) -> float:
        """Return the seconds that are added to the limit of a wait for these groups."""
        return 0.0 if self._run.is_timeout_fixed else sum(map(restart_s, groups))

    def _move_back(self) -> list[str]:
        """End the drain, and fetch the groups that it has moved and that have lost an application. Return those."""
        names = self._list_harmed(self._control.status())
        self._resume()
        moved = []
        for name in names:
            with suppress(Refused):
                self._control.ask(op="request", request="move", group=name, node=self._node, by=_patch_run.DRAIN_REASON)
                moved.append(name)
        return moved

    def _update(self) -> None:
        if not _system_update.update(self._host.run, self._run.pkg_args):
            self._record(step=_patch_run.VERIFY)
            return
        self._wait(self._find_reboot_obstacles)
        self._record(step=_patch_run.REBOOT, boot_id=self._daemon.boot.boot_id)

    def _reboot(self) -> None:
        if self._run.boot_id == self._daemon.boot.boot_id:
            self._wait(self._find_reboot_obstacles)
            self._control.ask(op="host-shutdown", reboot=True, by=_patch_run.DRAIN_REASON)
            self._wait(lambda: [msg("the host has not shut down")], error=NodeUnfit)
        self._record(step=_patch_run.VERIFY)

    def _verify(self) -> None:
        previous = self._run.boot_environments[self._run.nodes.index(self._node)]
        if self._run.boot_id and _system_update.read_boot_environments(self._host.run).current == previous:
            raise SundogError(msg("the host has booted its previous boot environment, {name}", name=previous))
        runtime.current().sleep(2 * self._daemon.cluster.timing.timeout_s)  # a crash would show in this time
        self._wait(self._find_missing_prerequisites, _RECHECK_S, error=NodeUnfit)
        _system_update.confirm_update(self._host.run, previous)
        self._resume()
        later = self._run.unpatched[1:]
        if later:
            self._record(node=later[0], step=_patch_run.CHECK, boot_id="")
        else:
            self._record(step=_patch_run.RESOURCES)

    def _update_next_group(self) -> None:
        """Update the resources of the next group, or pass the turn to its owner."""
        if self._run.updates_resources and self._run.nodes[-1:] == (self._node,) and not self._run.last_group:
            self._wait(self._compare_packages, _RECHECK_S)
        self._wait(self._find_blockers)
        ledger = self._daemon.node.ledger
        groups = self._daemon.cluster.groups if self._run.updates_resources else {}
        due = [name for name in groups if name > self._run.last_group and owner(ledger, name)]
        files = self._daemon.cluster.files
        group = next((groups[name] for name in sorted(due) if list_updatable(groups[name], files)), None)
        if group is None and self._run.download_error:
            raise SundogError(
                self._run.download_error, msg("see 'sundog health' for the zones that are still outdated")
            )
        if group is None:
            self._record(state=_patch_run.DONE)
        elif not self._is_owner(group):
            self._record(node=owner(ledger, group.name))
        else:
            running = ledger.groups[group.name].without_stopped(group)
            count = sum(self._update_resource(group, resource) for resource in list_updatable(running, files))
            with suppress(Refused):  # health shows the outdated zones again when the run ends
                self._control.ask(op="preflight", groups=[group.name], here=True, skip_fencing=True)
            self._record(last_group=group.name, updated_resources=self._run.updated_resources + count)

    def _update_resource(self, group: Group, resource: Resource) -> bool:
        """Download the update while the resource serves, and restart it. Return whether there was an update."""
        self._wait(self._find_blockers)
        records = self._daemon.node.ledger.maintenance
        is_suspended = find_suspension(records, group.name) or resource.name in suspended_parts(records, group.name)
        if is_suspended or self._was_down(group.name, resource.name):
            return False
        if not self._download(resource):
            return False
        finish_update = partial(load_type(resource.type).finish_update, self._plain_host, resource.params)
        try:
            try:
                self._restart(group, resource)
            except SundogError:
                with suppress(SundogError):
                    finish_update()
                raise
            finish_update()
            self._wait(self._find_blockers)
        except NoDaemon:
            raise
        except SundogError as error:
            self._go_on_without(group, resource, error)
            return False
        return True

    def _go_on_without(self, group: Group, resource: Resource, error: SundogError) -> None:
        """Record a failed update, so that the other resources get theirs. Raises SundogError if they should not.

        If a second resource stays down, the update itself is suspect.
        """
        self._raise_if_interrupted()
        changes: dict[str, Any] = {"download_error": self._run.download_error or truncate_reason(error.what)}
        labels = [f"{group.name}.{name}" for name in group.applications_by_resource.get(resource.name, ())]
        ranks = rank_troubled_services(self._control.status())
        if not resource.critical and any(label in ranks for label in labels):
            if self._run.lost_resource:
                raise error
            baseline = {**self._run.baseline, **dict.fromkeys(labels, DOWN)}
            changes.update(baseline=baseline, lost_resource=f"{group.name}.{resource.name}")
        self._record(attempts=self._run.attempts, **changes)
        self._raise_if_over()

    def _download(self, resource: Resource) -> bool:
        """Return whether an update waits. A zone chooses its publishers, so its failure must not hold up the others."""
        try:
            return bool(load_type(resource.type).prepare_update(self._host, resource.params))
        except SundogError as error:
            self._raise_if_over()
            first = self._run.download_error or truncate_reason(error.what)
            self._record(download_error=first, attempts=self._run.attempts)
            return False

    def _restart(self, group: Group, resource: Resource) -> None:
        self._wait(partial(self._find_operation, group.name))
        label = f"{group.name}.{resource.name}"
        wait_s = min(math.ceil(self._run.within_s + self._extend([group])), MAX_RESTART_WAIT_S)
        reply = Control(self._control.path, wait_s + APPLY_TIMEOUT_S, message_ids=True).ask(
            op="resource-restart", group=group.name, resource=resource.name, wait_s=wait_s, by=_patch_run.DRAIN_REASON
        )
        remedy = msg("see 'sundog status {group}' and 'sundog log'", group=group.name)
        if reply["result"] != "done":
            text = msg("the restart of {resource} failed on {node}: {reason}")
            raise SundogError(text.format(resource=label, node=self._node, reason=reply["reason"]), remedy)

    # ---- conditions

    def _find_blockers(self) -> Iterable[str]:
        return find_patch_blockers(self._control.status(), self._run.baseline)

    def _find_operation(self, group: str) -> Iterator[str]:
        """The recovery of a neighbour would make the coordinator refuse a restart."""
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        if snapshot is not None and snapshot.phase != ACTIVE:
            yield msg("a resource of group {group} is starting or stopping", group=group)

    def _raise_baseline(self) -> dict[str, int]:
        """Return the baseline without the services that have recovered, so that their next failure stops the run."""
        if self._run.accepts_outage:
            return dict(self._run.baseline)  # it also has the services that a later drain will cost
        ranks = rank_troubled_services(self._control.status())
        best = {name: max(rank, ranks.get(name, SERVING)) for name, rank in self._run.baseline.items()}
        best.update(dict.fromkeys(self._list_broken_zones(), DOWN))
        return {name: rank for name, rank in best.items() if rank < SERVING}

    def _list_broken_zones(self) -> Iterator[str]:
        """Yield this node's non-critical zones that would start on no node. No drain waits for their repair."""
        if not supports(self._daemon.node.ledger.format, Feature.ZONE_FAULTS):
            return
        for group in filter(self._is_owner, self._daemon.cluster.groups.values()):
            for resource in self._daemon.readiness.of_owner.find_start_facts(group.name).fails_everywhere:
                if zone := find_sole_zone(group, resource):
                    yield f"{group.name}.{zone}" if group.applications else group.name

    def _was_down(self, group: str, resource: str = "") -> bool:
        """Return whether all that needs the resource, or else the whole group, has been down since the run began."""
        definition = self._daemon.cluster.groups.get(group)
        applications = definition.applications_by_resource.get(resource, definition.applications) if definition else ()
        names = [f"{group}.{name}" for name in applications] or [group]
        return all(self._run.baseline.get(name) == DOWN for name in names)

    def _compare_packages(self) -> Iterable[str]:
        """Raise SundogError if another node may be behind this last one, so that no updated zone could start there.

        Only the refusal of that node is worth a wait.
        """
        skipped = [node for node in self._daemon.cluster.nodes if node not in self._run.nodes]
        oldest = (skipped or self._run.nodes)[0]
        control = Control(self._control.path, 3 * _system_update.PLAN_TIMEOUT_S, message_ids=True)
        pkg_args = _system_update.omit_environment_names(self._run.pkg_args)
        if oldest != self._node and control.ask(op="patch-check", node=oldest, pkg_args=pkg_args)["has_updates"]:
            raise SundogError(msg("{node} lacks packages that were published during the run", node=oldest))
        return ()

    def _find_drain_obstacles(self) -> Iterator[str]:
        yield from self._find_blockers()
        for preview in self._control.ask(op="preview-drain", node=self._node, accept_outage=self._run.accepts_outage)[
            "previews"
        ]:
            for reason in filter(None, [preview["refusal"], *preview["obstacles"]]):
                yield msg("group {group} cannot move: {reason}", group=preview["group"], reason=reason)
        hazards = self._control.ask(op="drain-status", node=self._node)["hazards"]
        yield from (hazard["message"] for hazard in find_lasting_hazards(self._control.status(), hazards))
        for node in self._list_later_standbys():
            self._control.ask(op="patch-refresh", node=node)  # `_wait` shows a refusal

    def _list_later_standbys(self) -> list[str]:
        """Return the nodes whose attach would update a zone of this node, from package servers that may be down."""
        groups = [group for group in self._daemon.cluster.groups.values() if self._is_owner(group)]
        packaged = {(group.name, resource.name) for group in groups for resource in list_packaged(group)}
        if not packaged:
            return []
        names = sorted({name for name, _ in packaged})
        rows = self._control.ask(op="preflight", groups=names, skip_fencing=True, reuse_recent=True)["preflight"]
        later = {
            row["node"]
            for row in rows
            for finding in map(read_finding, row.get("findings", ()))
            if finding.code == "installation-differs"
            and finding.is_tolerated
            and (row["group"], finding.resource) in packaged
        }
        return sorted(later - {self._node})

    def _list_harmed(self, status: ClusterStatus) -> dict[str, str]:
        """Return the groups that should move back, because the drain has cost them an application. Each has a reason.

        An attach may update a zone, so that it boots on no older host. The leader refuses such a move only once
        that zone has passed a health check.
        """
        ledger = self._daemon.node.ledger
        return {
            name: reason
            for name, reason in find_failed_applications(status, self._run.baseline).items()
            if name in self._moved_groups
            and owner(ledger, name) not in (None, self._node)
            and not has_starting_application(status["groups"][name])
        }

    def _find_drain_remainder(self) -> Iterator[str]:
        """Raise SundogError if an application does not come up on its new node, because waiting prolongs its outage."""
        status = self._control.status()
        harmed = self._list_harmed(status)
        now = runtime.current().monotonic()
        self._failed_since = min(self._failed_since, now) if harmed else math.inf
        is_starting = any(_STARTING in status["groups"][name]["resources"].values() for name in harmed)
        if is_starting and self._was_starting:  # a retry that fails at once is no reason to wait longer
            self._starting_at = now
        self._was_starting = is_starting
        idle_since = max(self._failed_since, self._starting_at)
        if now >= min(idle_since + _RECOVERY_S, self._failed_since + _MAX_RECOVERY_S):
            raise SundogError(join("; ", harmed.values()), msg("see 'sundog log' and 'sundog preflight'"))
        return self._find_reboot_obstacles()

    def _find_reboot_obstacles(self) -> Iterator[str]:
        reply = self._control.ask(op="drain-status", node=self._node)
        for row in reply["groups"]:
            if row["step"] == "blocked":
                reason = msg("group {group} cannot move: {reason}", group=row["group"], reason=row["reason"])
                # The leader repeats an aborted stop. If that has interrupted the group, each further attempt could too.
                if row["code"] == "stop-failed" or (row["code"] == "in-use" and self._has_begun_stop(row["group"])):
                    raise SundogError(reason, msg("see 'sundog status'"))
                yield reason
        status = self._control.status()
        yield from (hazard["message"] for hazard in list_hazards(status, reply["hazards"]))
        yield from find_patch_blockers(status, self._run.baseline)

    def _find_missing_prerequisites(self) -> Iterator[str]:
        for row in self._control.ask(op="preflight", here=True, skip_fencing=True)["preflight"]:
            for finding in map(read_finding, row["findings"]):
                if finding.is_obstacle:
                    yield msg("it is not ready for group {group}: {reason}", group=row["group"], reason=finding.text)

    def _wait(
        self,
        find_problems: Callable[[], Iterable[str]],
        interval_s: float = _POLL_S,
        extra_s: float = 0.0,
        error: type[SundogError] = SundogError,
    ) -> None:
        """Wait until there is no problem. The record shows the problems that last. Raises `error` after the limit."""
        clock = runtime.current()
        began = shown_at = clock.monotonic()
        while True:
            self._raise_if_over()
            try:
                problems = join("; ", find_problems())
            except Refused as refused:  # for example, during an election
                problems = refused.what
            if not problems:
                return
            now = clock.monotonic()
            if now >= began + self._run.within_s + extra_s:
                raise error(problems, msg("see 'sundog status'"))
            if now >= shown_at + _RECHECK_S and problems != self._run.problem:
                shown_at = now
                self._record(problem=problems, attempts=self._run.attempts)
            while clock.monotonic() < now + interval_s:
                clock.sleep(_POLL_S)
                self._raise_if_over()

    def _raise_if_interrupted(self) -> None:
        stored = self._daemon.node.ledger.patch
        if self._daemon.is_shutting_down or stored is None or stored.revision > self._run.revision:
            raise Interrupted

    def _raise_if_over(self) -> None:
        """Raise Interrupted, or SundogError if a group has failed or needs this node."""
        self._raise_if_interrupted()
        ledger = self._daemon.node.ledger
        for (group, node, epoch), reason in self._list_failures().items():
            if (group, node, epoch) not in self._known_failures:
                raise SundogError(
                    msg("group {group} has failed on {node}: {reason}", group=group, node=node, reason=reason),
                    msg("see 'sundog explain {name}'", name=group),
                )
        now = runtime.current().monotonic()
        unplaced = [name for name in self._daemon.cluster.groups if self._needs_node(name) and not self._was_down(name)]
        self._unplaced_since = min(self._unplaced_since, now) if unplaced else math.inf
        if now >= self._unplaced_since + _UNPLACED_S and is_drained_by_run(ledger, self._node):
            raise SundogError(
                msg("no other node can run {groups}", groups=", ".join(unplaced)), msg("see 'sundog status'")
            )

    def _list_failures(self) -> dict[tuple[str, str, int], str]:
        """Return the reason for each failure, by its group, node and epoch."""
        groups = self._daemon.node.ledger.groups
        return {
            (name, failure.node, failure.epoch): failure.reason
            for name, entry in groups.items()
            for failure in entry.failures
            if not self._was_down(name, failure.finding.resource)
        }

    def _needs_node(self, name: str) -> bool:
        entry = self._daemon.node.ledger.groups.get(name, NEW_ENTRY)
        return (entry.wanted, entry.state, entry.cause.code) == (ONLINE, OFFLINE, codes.NO_NODE)

    def _has_begun_stop(self, name: str) -> bool:
        snapshot = self._daemon.group_runner.snapshots.latest.get(name)
        return (
            snapshot is None or snapshot.last_stop_epoch == self._daemon.node.ledger.groups.get(name, NEW_ENTRY).epoch
        )

    def _is_owner(self, group: Group) -> bool:
        return owner(self._daemon.node.ledger, group.name) == self._node

    # ---- actions

    def _run_command(self, argv: list[str], **options: Any) -> CommandResult:
        """Run a command of the host, and kill it if the turn ends meanwhile."""
        endings: list[Exception] = []

        def is_over() -> bool:
            now = runtime.current().monotonic()
            if not endings and now >= self._checked_at + _POLL_S:
                self._checked_at = now
                try:
                    self._raise_if_over()
                except (Interrupted, SundogError) as ending:
                    endings.append(ending)
            return bool(endings)

        result = self._plain_host.run(argv, **{**options, "over": is_over})
        if endings:
            raise endings[0]
        return result

    def _maintain(self, request: str) -> None:
        reason = _patch_run.DRAIN_REASON
        consent = request == "suspend" and self._run.accepts_outage
        self._control.ask(
            op="maintain", request=request, node=self._node, reason=reason, by=self._run.by, accept_outage=consent
        )

    def _resume(self) -> None:
        if is_drained_by_run(self._daemon.node.ledger, self._node):
            try:
                self._maintain("resume")
            except SundogError:
                raise Interrupted from None  # the next turn tries again

    def _record(self, **changes: Any) -> None:
        self._run = self._store(replace(self._run, **{"problem": "", "attempts": 0, **changes}))
