"""One host: power, clocks, failfast, and what its disk keeps. The daemon that runs on it is in machine.py."""

from typing import TYPE_CHECKING, Any, Callable, Optional

from simulation.hardware.ills import Monitor
from simulation.hardware.smf import Smf
from simulation.timeline import Clock
from sundog.config.model import Cluster, DiskHolder
from sundog.core.ledger.effects import Stored
from sundog.core.node import Node
from sundog.core.vote.voters import AFTER_LOSS

if TYPE_CHECKING:
    from simulation.world import World

Call = tuple[Callable[..., None], tuple[Any, ...]]
_DRIFT = 0.05
_AFTER_S = 0.001  # what comes of an instant is seen so much later


class Host:
    """`key` names the host in the world, `name` is what it calls itself in the cluster: two hosts may use one name."""

    node: Optional[Node]  # the daemon's, while it runs

    def __init__(self, world: "World", key: str, name: str, hostid: str, clock: Clock) -> None:
        self.world = world
        self.key = key
        self.name = name
        self.hostid = hostid
        self.clock = clock
        self.power = self.frozen = False
        self.barred = False  # its disks refuse what it writes; its addresses are its own
        self.boot = 0  # grows at every power-on and power-off
        self.boot_id = f"{key}.0"
        self.booted_at = float("-inf")  # true time
        self.incarnation = 0  # on disk
        self.ran_in = 0  # the boot in which the daemon was started last
        self.files = 1  # how many vote files this host has had
        self.stored = Stored(life=f"{key}.1")  # on disk
        self.distrusted = ""  # why the vote file is not to be trusted
        self.cluster: Optional[Cluster] = None  # on disk, once another than the first was applied
        self.timeout_s: Optional[float] = None  # on disk, where it differs from the other nodes'
        self.timing = world.cluster.timing  # of its daemon's configuration
        self.pace = self.timing  # what its daemon goes by
        self.leased_by = self.timing  # of its daemon's newest lease
        self.shelf: set[str] = set()  # on disk: digests of the configurations kept there
        self.holders: dict[str, DiskHolder] = {}  # on disk: holders of this and earlier configurations
        self.left = ""  # why the daemon has left for good
        self.deadline: Optional[float] = None
        self.deadline_by = world.cluster.timing  # of the lease that it is for
        self.smf: Optional[Smf] = None
        self.monitor: Monitor  # once it has had power
        self._unfit: dict[str, str] = {}
        self.bad_monitors: tuple[str, ...] = ()  # of the host itself
        self.unfit_at = float("-inf")  # when that changed last
        self.start_failed_at: dict[str, float] = {}  # group -> when a start of it has failed here last
        self.troubled_at = float("-inf")  # when its run was last broken: power, freeze, stall, daemon
        self.wall_s = 0.0  # by how much the wall clock is wrong
        self.lease_gone_at = float("inf")  # true time: a pause has outlasted the lease that it began under
        self.woke_at = float("-inf")  # by its clock: what was granted for older beats counts no more
        self.unaware_until = float("-inf")  # true time: a pause cannot be seen there yet
        self._suspended = 0  # how often
        self._slept_s = 0.0  # how long, the last time
        self._dozed_s = 0.0  # how long in all, since it had its last new lease
        self._failfast_due = float("inf")
        self._held: list[Call] = []

    def start_daemon(self) -> None:
        raise NotImplementedError

    def kill_daemon(self) -> None:
        raise NotImplementedError

    def _resume(self) -> None:
        """The host goes on after a freeze, and the daemon with it."""
        raise NotImplementedError

    # ---- power

    def _next_boot(self) -> None:
        self.boot += 1
        self.boot_id = f"{self.key}.{self.boot}"

    @property
    def unfit(self) -> dict[str, str]:
        """Groups that it could not run, and why, as its preflight has it."""
        return self._unfit

    @unfit.setter
    def unfit(self, unfit: dict[str, str]) -> None:
        self._unfit, self.unfit_at = unfit, self.world.now

    @property
    def can_write(self) -> bool:
        """Could anything here write to a shared disk, now or after a thaw? Past the deadline failfast comes first.

        What was paused with its clock past its lease does write when it goes on, and no lease can help that: it is
        judged by what it starts from then on, and by how long it lasts (I9).
        """
        return self.power and not self.estranged and (self.deadline is None or self.clock.read() < self.deadline)

    @property
    def estranged(self) -> bool:
        return self.power and self.world.now >= self.lease_gone_at

    @property
    def covered(self) -> bool:
        """Has it been paused under its lease for no longer than the guard allows? Then that is good by its clock."""
        return self._dozed_s <= self._shortest_seen_s

    @property
    def unaware(self) -> bool:
        """Does it go by what was so before a pause that it cannot see yet? L later all of that is over."""
        return self.world.now < self.unaware_until and self.clock.read() < self.woke_at + self.leased_by.timeout_s

    @property
    def misled(self) -> bool:
        """Has it been paused past its lease, and cannot see that yet?"""
        return self.estranged and self.unaware

    def power_on(self, active: tuple[str, ...] = ()) -> None:
        """Boot; `active` groups are started by the host itself, against all rules, before the daemon is there."""
        if self.power:
            return
        self.power = True
        self.left = ""
        self._next_boot()
        self.clock.offset = self.world.random.uniform(0, 1e5)
        self.smf, self.monitor = Smf(self), Monitor(self)
        for group in active:
            self.smf.start_outside(group)
        self.troubled_at = self.booted_at = self.world.now
        self.world.note(self.key, "power on")
        self.start_daemon()

    def power_off(self, why: str = "power cut") -> None:
        if not self.power:
            return
        self.world.note(self.key, why)
        self.kill_daemon()
        groups = self.smf.active if self.smf else []
        self.power = self.frozen = self.barred = False
        self.clock.go_on()
        self.lease_gone_at = float("inf")
        self.woke_at = float("-inf")
        self._dozed_s = 0.0
        self._next_boot()
        self.deadline = None
        self.smf = None
        self._held.clear()
        self.world.down(self, groups)

    def bar(self) -> None:
        """Its keys are taken off the shared disks."""
        self.barred, self.troubled_at = True, self.world.now
        self.world.note(self.key, "its disks refuse what it writes")

    def reset(self, why: str) -> None:
        """The host restarts by itself: everything active is gone at once."""
        self.world.cures.resets(self)
        if self.world.health is not None:
            self.world.health.resets(self, why)
        self.power_off(why)
        self.world.resets += 1
        self.world.timeline.at(self.world.timeline.now + self.world.boot_s(), self._boots, self.boot)

    def _boots(self, boot: int) -> None:
        if self.boot == boot:
            self.power_on()

    # ---- time on this host

    def later(self, delay_s: float, call: Callable[..., None], *args: Any) -> None:
        """In `delay_s` true seconds, unless the power goes; while the host is frozen it waits for the thaw."""
        self.world.timeline.at(self.world.timeline.now + delay_s, self._due, self.boot, call, args)

    def _due(self, boot: int, call: Callable[..., None], args: tuple[Any, ...]) -> None:
        if boot == self.boot and self.power:
            if self.frozen:
                self._held.append((call, args))
            else:
                call(*args)

    def freeze(self) -> None:
        """Nothing on this host runs, its clock does (rule 12)."""
        if self.power and not self.frozen:
            self.frozen, self.troubled_at = True, self.world.now
            self.world.note(self.key, "frozen")

    def suspend(self) -> None:
        """Nothing on this host runs, nor does its clock (rule 12)."""
        if not self.power or self.frozen:
            return
        self.freeze()
        self.clock.stop()
        lease_until = self.deadline or (self.node.lease_until if self.node is not None else None)
        if lease_until is not None:
            if self.is_of_now(lease_until):  # nothing told failfast of it if nothing runs here
                self.lease_gone_at = float("inf")
                self._dozed_s = 0.0
            self.lease_gone_at = min(self.lease_gone_at, self.clock.true(lease_until))
        self.woke_at = self.clock.read()
        self._suspended += 1
        self.world.note(self.key, "its clock stands still")

    def is_of_now(self, lease_until: float) -> bool:
        """Was a lease that ends then granted for a heartbeat that left after the last pause?"""
        by = self.leased_by if self.deadline is None else self.deadline_by
        return lease_until > self.woke_at + by.timeout_s - by.guard_s

    def counts(self, sent_at: float) -> bool:
        """Is a grant for a heartbeat of then a lease? From before a pause it may be, if that is not seen."""
        return sent_at >= self.woke_at or self._slept_s <= self._shortest_seen_s or self.unaware

    @property
    def _shortest_seen_s(self) -> float:
        """What hardly outlasts the guard is seen or not, as the two clocks drift against each other within L."""
        return self.pace.guard_s + _DRIFT * self.pace.timeout_s

    def set_wall_clock(self, by_s: float) -> None:
        self.wall_s += by_s
        self.troubled_at = self.world.now
        self.world.note(self.key, f"the wall clock is set {by_s:+.3f} s")

    def thaw(self, unseen_s: float = 0.0) -> None:
        """Go on. For `unseen_s` more the wall clock shows nothing of a pause in which the other one stood still."""
        if not self.frozen:
            return
        self.frozen, self.troubled_at = False, self.world.now
        self._slept_s = self.clock.go_on()
        self._dozed_s += self._slept_s
        self.world.note(self.key, "thawed")
        if unseen_s and self._slept_s:
            self.unaware_until = self.world.now + unseen_s
            self.wall_s -= self._slept_s
            if unseen_s < float("inf"):
                self.later(unseen_s, self.set_wall_clock, self._slept_s)
        self._judge_later()
        if self.deadline is not None and self.clock.read() >= self.deadline:
            self.reset("failfast: the deadline passed while the host was frozen")
            return
        self._arm_failfast()
        held = self._held
        self._held = []
        for call, args in held:
            if self.power:
                self._due(self.boot, call, args)
        self._resume()

    def _judge_later(self) -> None:
        """Is what it goes on with past its lease over in time?"""
        if self.estranged:
            # The deadline may be by a longer timeout, from before the daemon's last start, and the clock may be slow.
            left_s = 0.0 if self.deadline is None else self.clock.true(self.deadline) - self.world.now + _AFTER_S
            self.later(max(self.timing.timeout_s, left_s), self.world.invariants.went_on, self, self.woke_at)

    def leased(self, until: float) -> None:
        """It has a lease until then, by its clock. One for a heartbeat from before a pause ended as much earlier."""
        if self.is_of_now(until):
            self.lease_gone_at = float("inf")
            self._dozed_s = 0.0
        elif self.unaware and self.lease_gone_at == float("inf"):
            self.lease_gone_at = self.clock.true(until) - self._slept_s
            self._judge_later()

    # ---- failfast

    def _arm_failfast(self) -> None:
        if self.deadline is None:
            return
        due = max(self.clock.true(self.deadline), self.world.timeline.now)
        if due < self._failfast_due:
            self._failfast_due = due
            self.world.timeline.at(due, self._failfast, due)

    def _failfast(self, due: float) -> None:
        if due != self._failfast_due:
            return
        self._failfast_due = float("inf")
        if self.deadline is None or self.frozen or not self.power:
            return
        if self.clock.true(self.deadline) <= self.world.timeline.now + 1e-7:
            self.reset("failfast: the deadline passed")
        else:
            self._arm_failfast()

    # ---- the vote file

    def lose_vote_file(self) -> None:
        """It is gone, and made anew: the incarnation, a file beside it, says that there was one."""
        assert self.node is None
        self.files += 1
        self.stored = Stored(life=f"{self.key}.{self.files}{AFTER_LOSS}")
        self.distrusted = ""
        self.world.note(self.key, "the vote file is lost")
        self.world.invariants.forgot(self)

    def put_back(self, older: Stored) -> None:
        """An older copy of the vote file is put back: the incarnation says that it is older."""
        assert self.node is None
        self.stored = older
        self.distrusted = "it is older than the last run of the daemon"
        self.world.note(self.key, "an older vote file is put back")
        self.world.invariants.forgot(self)
