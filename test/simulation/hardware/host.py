"""A simulated host: power, clocks, failfast and local storage. Its coordinator is in machine.py."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from simulation.hardware.health_checks import SimulatedMonitord
from simulation.hardware.smf import SimulatedSmf
from simulation.timeline import Clock
from sundog.config.model import Cluster
from sundog.core.messages.effects import VoteState
from sundog.core.node import Node
from sundog.core.vote.voters import AFTER_LOSS_SUFFIX

if TYPE_CHECKING:
    from simulation.world import World

Call = tuple[Callable[..., None], tuple[Any, ...]]
_DRIFT = 0.05
_AFTER_S = 0.001  # delay after which the consequences of an instant are visible


class SimulatedHost:
    """One host. `key` identifies it in the world, and `name` is its node name, which two hosts may share."""

    node: Node | None  # the core, while the coordinator runs

    def __init__(self, world: "World", key: str, name: str, hostid: str, clock: Clock) -> None:
        self.world = world
        self.key = key
        self.name = name
        self.hostid = hostid
        self.clock = clock
        self.power = self.frozen = False
        self.is_disk_fenced = False  # its disks refuse its writes, but its addresses stay up
        self.boot = 0  # grows at every power-on and power-off
        self.boot_id = f"{key}.0"
        self.booted_at = float("-inf")  # true time
        self.incarnation = 0  # on disk
        self.ran_in = 0  # the boot in which the coordinator last started
        self.files = 1  # how many vote files this host has had
        self.stored = VoteState(store_id=f"{key}.1")  # on disk
        self.distrusted = ""  # why the vote file cannot be trusted
        self.cluster: Cluster | None = None  # on disk, once the first configuration has been replaced
        self.timeout_s: float | None = None  # on disk, where it differs from the other nodes'
        self.timing = world.cluster.timing  # from its coordinator's configuration
        self.pace = self.timing  # the timing that its coordinator currently uses
        self.leased_by = self.timing  # the timing of its newest lease
        self.stored_configs: set[str] = set()  # on disk: digests of the stored configurations
        self.left = ""  # why the coordinator has exited permanently
        self.deadline: float | None = None
        self.final_deadline: float | None = None  # of an announced reset; `deadline` is never later
        self.controller = f"bmc-{key}"  # the address that its own controller reports
        self.deadline_by = world.cluster.timing  # the timing of the lease behind the deadline
        self.smf: SimulatedSmf | None = None
        self.monitor: SimulatedMonitord  # set at the first power-on
        self._unfit: dict[str, str] = {}
        self.bad_monitors: tuple[str, ...] = ()  # failed host monitors
        self.preflight_changed_at = float("-inf")  # when the preflight result last changed
        self.start_failed_at: dict[str, float] = {}  # group -> when its start last failed here
        self.has_failed_stop = False  # a fault has made a stop method fail in this boot
        self.disturbed_at = float("-inf")  # time of the last power loss, freeze, stall or coordinator restart
        self.wall_s = 0.0  # error of the wall clock
        self.lease_gone_at = float("inf")  # true time at which a pause outlasts the lease that it began under
        self.woke_at = float("-inf")  # by its own clock: grants for older heartbeats no longer count
        self.undetected_until = float("-inf")  # true time until which the host cannot detect a pause
        self._suspended = 0  # number of pauses
        self._last_pause_s = 0.0  # length of the last pause
        self._total_pause_s = 0.0  # total length of the pauses since its last new lease
        self._failfast_due = float("inf")
        self._deferred: list[Call] = []

    def start_daemon(self) -> None:
        raise NotImplementedError

    def kill_daemon(self) -> None:
        raise NotImplementedError

    def _resume(self) -> None:
        """Resume the coordinator after a freeze."""
        raise NotImplementedError

    # ---- power

    def _next_boot(self) -> None:
        self.boot += 1
        self.boot_id = f"{self.key}.{self.boot}"

    @property
    def unfit(self) -> dict[str, str]:
        """The groups that fail their preflight on this host, with the reasons."""
        return self._unfit

    @unfit.setter
    def unfit(self, unfit: dict[str, str]) -> None:
        self._unfit, self.preflight_changed_at = unfit, self.world.now

    @property
    def can_write(self) -> bool:
        """Whether this host could write to a shared disk, now or after a thaw. Past the deadline, failfast acts first.

        A host that was paused with its clock past its lease does write when it resumes, and no lease can prevent that.
        I9 limits what it starts afterwards, and how long it survives.
        """
        return (
            self.power
            and not self.is_paused_past_lease
            and (self.deadline is None or self.clock.read() < self.deadline)
        )

    @property
    def is_paused_past_lease(self) -> bool:
        """Whether the lease has expired in true time during a pause of the host's clock."""
        return self.power and self.world.now >= self.lease_gone_at

    @property
    def is_pause_within_guard(self) -> bool:
        """Whether the guard covers all pauses under the current lease, which is then valid by the host's clock."""
        return self._total_pause_s <= self._shortest_detected_pause_s

    @property
    def is_pause_undetected(self) -> bool:
        """Whether the host acts on state from before a pause that it cannot detect yet. That state expires after L."""
        return self.world.now < self.undetected_until and self.clock.read() < self.woke_at + self.leased_by.timeout_s

    @property
    def is_expiry_undetected(self) -> bool:
        """Whether the host was paused past its lease, and cannot detect that yet."""
        return self.is_paused_past_lease and self.is_pause_undetected

    def power_on(self, active: tuple[str, ...] = ()) -> None:
        """Boot. The groups in `active` come up without a permit, before the coordinator starts."""
        if self.power:
            return
        self.power = True
        self.has_failed_stop = False
        self.left = ""
        self._next_boot()
        self.clock.offset = self.world.random.uniform(0, 1e5)
        self.smf, self.monitor = SimulatedSmf(self), SimulatedMonitord(self)
        for group in active:
            self.smf.start_without_permit(group)
        self.disturbed_at = self.booted_at = self.world.now
        self.world.note(self.key, "power on")
        self.start_daemon()

    def power_off(self, why: str = "power cut") -> None:
        if not self.power:
            return
        self.world.note(self.key, why)
        self.kill_daemon()
        groups = self.smf.active if self.smf else []
        self.power = self.frozen = self.is_disk_fenced = False
        self.clock.restart()
        self.lease_gone_at = float("inf")
        self.woke_at = float("-inf")
        self._total_pause_s = 0.0
        self._next_boot()
        self.deadline = self.final_deadline = None
        self.smf = None
        self._deferred.clear()
        self.world.record_power_loss(self, groups)

    def fence_from_disks(self) -> None:
        """Remove the host's keys from the shared disks."""
        self.is_disk_fenced, self.disturbed_at = True, self.world.now
        self.world.note(self.key, "its disks refuse what it writes")

    def reset(self, why: str) -> None:
        """Reset the host, which ends all its resources at once, and boot it again later."""
        self.world.recovery_checker.check_reset(self)
        if self.world.liveness is not None:
            self.world.liveness.check_reset(self, why)
        self.power_off(why)
        self.world.resets += 1
        self.world.timeline.at(self.world.timeline.now + self.world.boot_s(), self._boots, self.boot)

    def _boots(self, boot: int) -> None:
        if self.boot == boot:
            self.power_on()

    # ---- time on this host

    def later(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        """Schedule a call in `delay_s` true seconds. A power loss cancels it, and a freeze defers it."""
        self.world.timeline.at(self.world.timeline.now + delay_s, self._due, self.boot, call, args)

    def _due(self, boot: int, call: Callable[..., None], args: tuple[Any, ...]) -> None:
        if boot == self.boot and self.power:
            if self.frozen:
                self._deferred.append((call, args))
            else:
                call(*args)

    def freeze(self) -> None:
        """Stop everything on this host except its clock (rule 12)."""
        if self.power and not self.frozen:
            self.frozen, self.disturbed_at = True, self.world.now
            self.world.note(self.key, "frozen")

    def suspend(self) -> None:
        """Stop everything on this host, including its clock (rule 12)."""
        if not self.power or self.frozen:
            return
        self.freeze()
        self.clock.stop()
        lease_until = self.deadline or (self.node.lease_until if self.node is not None else None)
        if lease_until is not None:
            if self.is_lease_after_pause(
                lease_until
            ):  # failfast does not learn of a new lease while no group runs here
                self.lease_gone_at = float("inf")
                self._total_pause_s = 0.0
            self.lease_gone_at = min(self.lease_gone_at, self.clock.true_time(lease_until))
        self.woke_at = self.clock.read()
        self._suspended += 1
        self.world.note(self.key, "its clock stands still")

    def is_lease_after_pause(self, lease_until: float) -> bool:
        """Return whether a lease with this end was granted for a heartbeat sent after the last pause."""
        timing = self.leased_by if self.deadline is None else self.deadline_by
        return lease_until > self.woke_at + timing.timeout_s - timing.guard_s

    def is_grant_valid(self, sent_at: float) -> bool:
        """Return whether a grant for a heartbeat sent at `sent_at` is a lease. An undetected pause does not void it."""
        return (
            sent_at >= self.woke_at or self._last_pause_s <= self._shortest_detected_pause_s or self.is_pause_undetected
        )

    @property
    def _shortest_detected_pause_s(self) -> float:
        """The shortest pause that is always detected.

        For one just above the guard, that depends on clock drift within L.
        """
        return self.pace.guard_s + _DRIFT * self.pace.timeout_s

    def set_wall_clock(self, by_s: float) -> None:
        self.wall_s += by_s
        self.disturbed_at = self.world.now
        self.world.note(self.key, f"the wall clock is set {by_s:+.3f} s")

    def thaw(self, unseen_s: float = 0.0) -> None:
        """Resume the host. If its monotonic clock was stopped, the wall clock hides the pause for `unseen_s` more
        seconds.
        """
        if not self.frozen:
            return
        self.frozen, self.disturbed_at = False, self.world.now
        self._last_pause_s = self.clock.restart()
        self._total_pause_s += self._last_pause_s
        self.world.note(self.key, "thawed")
        if unseen_s and self._last_pause_s:
            self.undetected_until = self.world.now + unseen_s
            self.wall_s -= self._last_pause_s
            if unseen_s < float("inf"):
                self.later(unseen_s, self.set_wall_clock, self._last_pause_s)
        self._schedule_pause_check()
        if self.deadline is not None and self.clock.read() >= self.deadline:
            self.reset("failfast: the deadline passed while the host was frozen")
            return
        self._arm_failfast()
        held = self._deferred
        self._deferred = []
        for call, args in held:
            if self.power:
                self._due(self.boot, call, args)
        self._resume()

    def _schedule_pause_check(self) -> None:
        """Schedule the check of I9, if the host is running past its lease."""
        if self.is_paused_past_lease:
            # The deadline may stem from a longer timeout, before the coordinator's last start, and the clock may be
            # slow.
            left_s = 0.0 if self.deadline is None else self.clock.true_time(self.deadline) - self.world.now + _AFTER_S
            self.later(max(self.timing.timeout_s, left_s), self.world.invariants.check_after_pause, self, self.woke_at)

    def record_lease(self, until: float) -> None:
        """Record a lease until `until` by the host's clock.

        A lease from before a pause ends earlier by the pause's length.
        """
        if self.is_lease_after_pause(until):
            self.lease_gone_at = float("inf")
            self._total_pause_s = 0.0
        elif self.is_pause_undetected and self.lease_gone_at == float("inf"):
            self.lease_gone_at = self.clock.true_time(until) - self._last_pause_s
            self._schedule_pause_check()

    # ---- failfast

    def _arm_failfast(self) -> None:
        if self.deadline is None:
            return
        due = max(self.clock.true_time(self.deadline), self.world.timeline.now)
        if due < self._failfast_due:
            self._failfast_due = due
            self.world.timeline.at(due, self._failfast, due)

    def _failfast(self, due: float) -> None:
        if due != self._failfast_due:
            return
        self._failfast_due = float("inf")
        if self.deadline is None or self.frozen or not self.power:
            return
        if self.clock.true_time(self.deadline) <= self.world.timeline.now + 1e-7:
            self.reset("failfast: the deadline passed")
        else:
            self._arm_failfast()

    # ---- the vote file

    def lose_vote_file(self) -> None:
        """Replace the vote file by an empty one. The incarnation file beside it shows that there was an earlier one."""
        assert self.node is None
        self.files += 1
        self.stored = VoteState(store_id=f"{self.key}.{self.files}{AFTER_LOSS_SUFFIX}")
        self.distrusted = ""
        self.world.note(self.key, "the vote file is lost")
        self.world.invariants.forget_machine(self)

    def restore_vote_file(self, older: VoteState) -> None:
        """Restore an older copy of the vote file. The incarnation shows that it is outdated."""
        assert self.node is None
        self.stored = older
        self.distrusted = "it is older than the last run of the daemon"
        self.world.note(self.key, "an older vote file is put back")
        self.world.invariants.forget_machine(self)
