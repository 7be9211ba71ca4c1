"""The rule for retries: limits protect a service that runs, and never keep a dead one down.

`recovery.restarts` and `recovery.moves` decide when recovery escalates. Whatever is attempted beyond them is a retry.
Retries follow each other after pauses that double from FIRST_PAUSE_S to LONGEST_PAUSE_S. A pause counts from the
beginning of an attempt, so a slow attempt does not lengthen the time until the next.

The owner retries a failed resource (`ResourceRetries`). The leader retries a group in rounds (`GroupRetries`), and each
round tries every node once. A fault that passes on any one node is thus noticed within one pause.

A retry may also do harm, so there are three restrictions:

* A limit of 0 forbids its action, and a written `final` makes both limits strict.
* A move interrupts whatever still works. A group in which something may work gets one round at once, and the pauses
  before its further rounds keep doubling (`first_round_pause_s`). So do those before an offline group displaces
  another, or takes a working partner along (`DisruptiveRounds`), and those before a failover that is possible again
  only because the failures have expired (`GroupRetries.failover_pause`).
* A server that starts but fails its check may only be slow, or the check may be wrong. Its pauses keep doubling,
  unless it is known to start quickly (core/recovery/start_speed.py).

All state is in memory, and times are seconds on one node's clock. A new leader or coordinator begins with the shortest
pause.
"""

from typing import Collection, Iterable, Mapping, Optional, Sequence

from sundog.config.model import Group, Resource, Steps
from sundog.core.ledger.ledger import GroupEntry, Member
from sundog.core.recovery.start_speed import StartSpeed

FIRST_PAUSE_S = 5.0
#: This leaves a third of a minute for the start, and for the groups that wait for it.
LONGEST_PAUSE_S = 40.0
#: An application that serves its own clients is left alone for this long after the first round.
_SPARED_S = 900.0
_DAY_S = 86400.0
#: A resource that stops sooner after its start has not recovered.
_STABLE_S = 60.0
#: A failure that no restart addresses must last this long before it moves a group beyond its limit.
_LASTING_S = 20.0
#: The pauses begin anew after this long without a retry.
_FORGET_S = 300.0
_NEVER = float("-inf")

#: The values of `GroupReport.outage`. Local recovery has failed, and either no application of the group runs, or one
#: may still serve.
DOWN = "down"
IMPAIRED = "impaired"


def pause_s(retries: int, longest_s: float = LONGEST_PAUSE_S) -> float:
    """Return the pause that follows this many retries."""
    return min(FIRST_PAUSE_S * 2.0 ** min(retries, 20), longest_s)


def can_retry_restart(steps: Steps) -> bool:
    return steps.restarts > 0 and not _has_strict_limits(steps)


def can_retry_move(steps: Steps) -> bool:
    return steps.moves > 0 and not _has_strict_limits(steps)


def _has_strict_limits(steps: Steps) -> bool:
    return steps.forbids_retries or steps.final != "nothing"


def transitive_dependencies(group: Group, resource: Resource) -> set[str]:
    """Return the names of the resources that this one depends on, directly or indirectly."""
    dependencies: set[str] = set()
    names = list(resource.needs)
    while names:
        name = names.pop()
        if name not in dependencies:
            dependencies.add(name)
            names += [need for other in group.resources if other.name == name for need in other.needs]
    return dependencies


def has_working_part(group: Group, stopped: Collection[str]) -> bool:
    """Return whether an application of the group runs without these resources.

    A zone or a one-shot command that one of them needs only prepares for it.
    """
    needed = {name for one in group.resources if one.name in stopped for name in one.needs}
    return any(
        _is_application(one)
        and not (one.name in needed and _may_only_prepare(one))
        and transitive_dependencies(group, one).union([one.name]).isdisjoint(stopped)
        for one in group.resources
    )


def first_round_pause_s(group: Group, failed: str, has_working_follower: bool) -> float:
    """Return the pause after the first round of a group in which something still runs."""
    resource = group.find_resource(failed)
    is_spared = has_working_follower or resource is None or _may_serve_without(group, resource)
    return _SPARED_S if is_spared else LONGEST_PAUSE_S


def _may_serve_without(group: Group, failed: Resource) -> bool:
    """Return whether another application of the group may serve clients while this resource is unhealthy."""
    lost = {one.name for one in group.resources if failed.name in {one.name, *transitive_dependencies(group, one)}}
    storage = {one.name for one in group.resources if one.recovery_role == "storage"}
    addresses = {one.name for one in group.resources if one.exclusive_names("address")}
    if not _is_application(failed) and any(vital and vital <= lost for vital in (storage, addresses)):
        return False
    if _is_service(group, failed):
        lost |= transitive_dependencies(group, failed)
    elif failed.name in addresses:
        lost = {failed.name}  # its dependents still answer at another address
    return any(_is_application(one) and one.name not in lost for one in group.resources)


def _is_service(group: Group, resource: Resource) -> bool:
    """Return whether the applications below the resource, such as its database, are taken to run for its sake.

    A monitor or a health check shows that. A command with neither may be a mere helper, such as a log shipper.
    """
    has_own_check = _is_application(resource) and getattr(resource.params, "probe", "") is not None
    return has_own_check or any(monitor.resource == resource.name for monitor in group.monitors)


def _is_application(resource: Resource) -> bool:
    return resource.recovery_role in ("application", "container")


def _may_only_prepare(resource: Resource) -> bool:
    return resource.recovery_role == "container" or getattr(resource.params, "oneshot", None) == "true"


def list_dispensable(group: Group, entry: GroupEntry, node: str) -> tuple[str, ...]:
    """Return the resources whose failed start leaves the rest of the group online on this node.

    The group has already run there without them, and a failover must not leave it worse off than it was.
    """
    failed = {failure.resource for failure in entry.failures if failure.node == node and failure.was_online}
    if entry.is_unhealthy:
        failed.add(entry.cause.resource)
    # A start must have taken over its data before the ledger has the group online.
    dispensable = tuple(
        one.name for one in group.resources if _is_application(one) and not _is_needed_by_storage(group, one)
    )
    return dispensable if failed.intersection(dispensable) else ()


def _is_needed_by_storage(group: Group, resource: Resource) -> bool:
    storage = (one for one in group.resources if one.recovery_role == "storage")
    return any(resource.name in transitive_dependencies(group, one) for one in storage)


class _Pauses:
    """The growing pauses between the retries of one resource or group."""

    def __init__(self) -> None:
        self._count = 0
        self.began_at = _NEVER

    def record_retry(self, now: float) -> None:
        self._count = self._count + 1 if now < self.began_at + _FORGET_S else 1
        self.began_at = now

    def is_due(self, now: float, failed_at: float) -> bool:
        """The rest after a failure lets the leader move the group first, and lets commands report the failure."""
        return now >= max(self.began_at + pause_s(self._count), failed_at + FIRST_PAUSE_S)


class ResourceRetries:
    """The results of one resource's restarts since its group came online on this node."""

    def __init__(self, started_at: float = _NEVER, has_returned: bool = False, quick_until: float = _NEVER) -> None:
        self.speed = StartSpeed(started_at != _NEVER, quick_until)
        self.is_stopped = False  # it is known not to run
        self.has_served = False  # it has worked here, so failures on other nodes belong to an earlier outage
        # It was unhealthy when an outside fault seemed to end. If that fault returns, restarts would only interrupt it.
        self.has_outlasted_fault = False
        self._pauses = _Pauses()
        self._started_at = started_at
        self._failed_at: Optional[float] = None  # None while it is healthy, or a restart may still help
        self._has_failed_only_monitors = False
        self._ran_s = 0.0  # from its last start to its failure
        self._longest_run_s = 0.0  # before a restart by the service manager
        self._has_failed_restart = False
        self._starts_in_vain = 0  # successful starts since its last good result
        self._has_returned = has_returned  # it also started in vain during the group's last stay on this node

    @property
    def has_started_in_vain(self) -> bool:
        return self._has_returned or self._starts_in_vain > 0

    def record_failure(self, now: float, has_passed: bool, by_monitor: bool = False) -> None:
        """Record that the resource is unhealthy. `has_passed` means that the failed check was once good here."""
        if has_passed:
            self._has_returned = False
        if self.is_stopped:
            self.speed.record_crash()
        elif self._failed_at is None and not self._starts_in_vain:
            self.speed.record_first_failure(now, has_passed)
        if self._failed_at is None:
            self._failed_at = now
            self._ran_s = now - self._started_at
            self.has_served |= self._ran_s >= _STABLE_S if self.is_stopped else has_passed and self._has_run()
            self._has_failed_only_monitors = by_monitor
        elif self._has_failed_only_monitors and not by_monitor:
            # A monitor's failure may have waited for a required group, so the leader can move the group only now.
            self._failed_at = now
            self._has_failed_only_monitors = False

    def _has_run(self) -> bool:
        return max(self._ran_s, self._longest_run_s) >= FIRST_PAUSE_S

    def record_retry(self, now: float) -> None:
        self._pauses.record_retry(now)

    def record_start(self, now: float) -> None:
        self.is_stopped = False
        self._has_failed_restart = False
        self._started_at = now
        self._failed_at = None
        self._starts_in_vain += 1

    def record_automatic_restart(self, now: float) -> None:
        """Record that the resource has exited, and that the service manager starts it again."""
        self._longest_run_s = max(self._longest_run_s, now - self._started_at)
        self.has_served |= self._longest_run_s >= _STABLE_S
        self._started_at = now
        self.record_healthy()
        self.speed.record_crash()

    def record_failed_restart(self, now: float) -> None:
        self.has_served |= self._has_run()
        self.is_stopped = True
        self._has_failed_restart = True
        self._failed_at = now
        self._starts_in_vain = 0
        self._has_returned = False

    def record_healthy(self) -> None:
        if self.has_started_in_vain:
            self.speed.record_first_pass(is_in_time=self._failed_at is None)
        self.has_outlasted_fault = False
        self.is_stopped = False
        self._has_failed_restart = False
        self._failed_at = None
        self._starts_in_vain = 0
        self._has_returned = False

    def is_due(self, now: float, steps: Steps) -> bool:
        """Return whether the resource is restarted now, although it has reached its limit."""
        if self._failed_at is None or not can_retry_restart(steps):
            return False
        # The rounds restart a group that has returned. More restarts would not leave a slow server its time.
        window_s = steps.restart_window_s
        patience_s = window_s if self._has_returned else pause_s(self._starts_in_vain, window_s)
        if now < self.speed.quick_until:
            patience_s = min(patience_s, LONGEST_PAUSE_S)
        if not self.is_stopped and now < self._started_at + patience_s:
            return False
        return self._pauses.is_due(now, self._failed_at)

    def needs_other_node(self, now: float, is_restartable: bool) -> bool:
        """Return whether recovery on this node has failed."""
        if self._failed_at is None:
            return False
        if not is_restartable:
            return self.is_stopped or now >= self._failed_at + _LASTING_S
        if self.is_stopped:
            return self._has_failed_restart or self._ran_s < _STABLE_S
        return self.has_started_in_vain


def _doubled_s(first_s: float, times: int) -> float:
    return min(first_s * 2.0 ** min(times, 20), _DAY_S)


def sort_by_oldest_failure(nodes: Iterable[str], entry: GroupEntry) -> list[str]:
    """Return the nodes in the order in which they are tried. Those without a failure come first."""
    order = {failure.node: position for position, failure in enumerate(entry.failures)}
    return sorted(nodes, key=lambda node: order.get(node, -1))


class DoublingPause:
    """The pause after a move of a running group. It doubles, up to a day, while one attempt follows another."""

    def __init__(self) -> None:
        self._ends_at = _NEVER
        self._length_s = 0.0

    def record_attempt(self, now: float, first_s: float) -> None:
        is_consecutive = now < self._ends_at + self._length_s
        self._length_s = _doubled_s(self._length_s, 1) if is_consecutive else first_s
        self._ends_at = now + self._length_s

    def forget(self) -> None:
        self._ends_at = _NEVER

    def shorten(self, until: float) -> None:
        self._ends_at = min(self._ends_at, until)

    def is_waiting(self, now: float) -> bool:
        return now < self._ends_at

    def has_just_ended(self, now: float) -> bool:
        """Return whether the pause has ended so recently that the next attempt counts as consecutive."""
        return self._ends_at <= now < self._ends_at + self._length_s


class DisruptiveRounds:
    """The rounds over the nodes on which an offline group can start only if other groups stop or move.

    A pause counts from the end of a round, so that slow starts leave those groups their time.
    """

    def __init__(self) -> None:
        self._count = 0
        self._untried: list[str] = []
        self._paused_at: Optional[float] = None
        self._online_at = (0, _NEVER)  # the latest epoch in which the group was online, and since when

    def record_online(self, now: float, epoch: int) -> None:
        if self._online_at[0] != epoch:
            self._online_at = epoch, now
        self._untried = []
        self._paused_at = None
        if self.is_stable(now):
            self._count = 0

    def is_stable(self, now: float) -> bool:
        return now >= self._online_at[1] + _STABLE_S

    def choose_start(
        self, now: float, able: Sequence[str], displaces: bool, has_working_partner: bool
    ) -> Optional[str]:
        """Return the node of `able` that is tried now, or None."""
        self._untried = [node for node in self._untried if node in able]
        if not self._untried:
            if self._paused_at is None:
                self._paused_at = now
            if not able or now < self._paused_at + self._pause_s(displaces, has_working_partner):
                return None
            self._count += 1
            self._untried = list(able)
            self._paused_at = None
        return self._untried.pop(0)

    def _pause_s(self, displaces: bool, has_working_partner: bool) -> float:
        """A displaced group is spared less than a partner, because the operator has ranked it lower."""
        if has_working_partner and self._count:
            return _doubled_s(_SPARED_S, self._count - 1)
        return _doubled_s(LONGEST_PAUSE_S, self._count if displaces else 0)


class GroupRetries:
    """The rounds in which the leader tries the nodes of one group."""

    def __init__(self) -> None:
        self.disruptive = DisruptiveRounds()
        self._own_fault_pause = DoublingPause()
        self._host_fault_pause = DoublingPause()
        self._pauses = _Pauses()
        self._first_epoch = 0  # of the current round
        self._tried: set[str] = set()
        self._good_boots: dict[str, str] = {}  # by node: the boot in which the group last ran without a failure
        self._offline_at = (0, _NEVER)  # the latest epoch after which no node could run the group, and since when
        self._served_epoch = 0
        self._impaired_at = (0, _NEVER)  # the latest epoch in which the group needed another node, and since when
        self._repeats = 0  # the further rounds of this outage that may have interrupted something

    def failover_pause(self, host_fault: bool) -> DoublingPause:
        """Return the pause between failovers within `recovery.moves`. It never delays `choose_move`."""
        return self._host_fault_pause if host_fault else self._own_fault_pause

    def record_online(self, now: float, entry: GroupEntry) -> None:
        """Record a report without a failure. A short stay does not count, because the group may crash its host."""
        self.disruptive.record_online(now, entry.epoch)
        if self.disruptive.is_stable(now):
            self._good_boots[entry.owner or ""] = entry.boot_id

    def record_unhealthy(self, entry: GroupEntry, members: Mapping[str, Member]) -> None:
        """Record a failure on the owner. A node that has rebooted since the group ran well there is untried."""
        self._good_boots.pop(entry.owner or "", None)
        for node, boot_id in list(self._good_boots.items()):
            if node not in members or members[node].boot_id != boot_id:
                del self._good_boots[node]
                self._tried.discard(node)

    def begin_outage(self, epoch: int) -> None:
        """Begin anew, because the failed resource has worked in this epoch."""
        self._repeats = 0
        self._begin_round(epoch)

    def _begin_round(self, first_epoch: int) -> None:
        """Disregard the failures from before this epoch."""
        self._first_epoch = first_epoch
        self._tried = set()

    def choose_start(self, now: float, entry: GroupEntry, able: Sequence[str]) -> Optional[str]:
        """Return the node of `able` on which an offline group starts now, or None."""
        if self._offline_at[0] != entry.epoch:
            self._offline_at = entry.epoch, now
        return self._choose_node(now, entry, able, self._pauses.is_due(now, self._offline_at[1]))

    def choose_move(
        self, now: float, entry: GroupEntry, able: Sequence[str], spared_s: Optional[float], has_served: bool
    ) -> Optional[str]:
        """Return the node of `able` to which an online group moves now, beyond its limits, or None.

        `spared_s` is None if nothing works, and otherwise the `first_round_pause_s`.
        """
        is_due = self._pauses.is_due(now, _NEVER)
        if able and has_served and self._served_epoch != entry.epoch:
            if not is_due:
                return None
            self._served_epoch = entry.epoch
            self._pauses.record_retry(now)
            self.begin_outage(entry.epoch)
        if self._impaired_at[0] != entry.epoch:
            self._impaired_at = entry.epoch, now
        node = self._choose_node(now, entry, able, spared_s is None and is_due)
        if node is not None or spared_s is None or not able:
            return node
        if now < self._impaired_at[1] + _doubled_s(spared_s, self._repeats):
            return None
        self._repeats += 1
        self._begin_round(entry.epoch)
        return self._choose_node(now, entry, able, False)

    def _choose_node(self, now: float, entry: GroupEntry, able: Sequence[str], may_repeat: bool) -> Optional[str]:
        """Take the round's next node: one without a failure, or else the one with the oldest."""
        self._tried.update(failure.node for failure in entry.failures if failure.epoch >= self._first_epoch)
        if able and may_repeat and self._tried.issuperset(able):
            self._pauses.record_retry(now)
            self._begin_round(entry.epoch + 1)
        node = next((one for one in sort_by_oldest_failure(able, entry) if one not in self._tried), None)
        if node is not None:
            self._tried.add(node)
        return node
