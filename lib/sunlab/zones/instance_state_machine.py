"""The state machine with which svc.zones manages a zone's instance, svc:/system/zones/zone:NAME (svc.zones(8), Solaris
11.4).

The instance is online when the zone runs and has reached its milestone/goals, and disabled when the zone is halted.
After every event, `look` compares the desired state with the actual state, so an outdated event does no harm. The
module does no I/O.
"""

from __future__ import annotations

UP = ("running", "shutting_down", "down")
BOOTABLE = ("installed", "ready")


class RestarterAction:
    """An action for svc.zones to carry out.

    The kinds are report (state, next state, auxiliary state), run (boot, shutdown, halt or attach), disable
    (temporarily) and log (a text).
    """

    __slots__ = ("what", "words")

    def __init__(self, kind: str, *args: str) -> None:
        self.what = kind
        self.words = args

    def __repr__(self) -> str:
        return " ".join((self.what, *self.words))


class ZoneInstanceState:
    """The state of one zone's instance. The caller updates `enabled`, `zone` and `acting` before it calls `look`."""

    def __init__(self, zone_state: str, tracks_goals: bool = True) -> None:
        self.zone = zone_state
        self.tracks_goals = tracks_goals
        self.enabled = False
        self.acting = False  # another process's zoneadm is changing the zone; wait until it ends
        self.state = "uninitialized"
        self.next = "none"
        self.satisfied = False  # svc.startd has reported that the dependencies are satisfied
        self.goals = ""  # the state of the zone's milestone/goals; "" if unknown
        self.job = ""  # the zoneadm subcommand that is running for this instance
        self.target_state = ""  # the instance's state after the zone has shut down
        self.maintenance_reason = ""  # why the instance is in maintenance
        self.actions: list[RestarterAction] = []

    @property
    def up(self) -> bool:
        return self.zone in UP

    @property
    def running(self) -> bool:
        return self.state in ("online", "degraded")

    def take_actions(self) -> list[RestarterAction]:
        """Return and clear the actions that were added since the last call."""
        orders = self.actions
        self.actions = []
        return orders

    def add_action(self, kind: str, *args: str) -> None:
        self.actions.append(RestarterAction(kind, *args))

    def report(self, state: str, next_state: str = "none", aux: str = "none") -> None:
        if state != "maintenance":
            self.maintenance_reason = ""
        self.satisfied = False
        if (state, next_state) != (self.state, self.next):
            self.state = state
            self.next = next_state
            self.add_action("report", state, next_state, aux)

    def run(self, job: str) -> None:
        self.job = job
        self.add_action("run", job)

    def enter_maintenance(self, why: str, aux: str, message: str) -> None:
        self.add_action("log", message)
        self.report("maintenance", "none", aux)
        self.maintenance_reason = why

    # --- desired and actual state

    def reconcile(self) -> None:
        """Take the next step towards the desired state. Unlike under svc.startd, a disable does not end maintenance."""
        if not self.up:
            self.goals = ""
        if self.job or self.acting:
            return
        if self.state == "maintenance":
            if self.maintenance_reason == "goals" and self.goals in ("online", "degraded"):
                self.report("online", "none", "clear_request")
        elif self.up and self.enabled:
            self.follow_goals()
        elif self.up:
            self.shut_down("disabled", "disable_request")
        elif not self.enabled:
            self.report("disabled", "none", "disable_request")
        elif self.running or self.next == "online":
            if self.zone != "ready":  # A rebooting zone is briefly ready.
                self.add_action("disable")  # The zone has halted by itself.
        elif self.state != "offline":
            self.report("offline", "none", "enable_request")
        elif self.satisfied:
            self.boot()

    def follow_goals(self) -> None:
        """Make the instance of a running zone follow the state of its goals."""
        if self.goals in ("online", "degraded") or not self.tracks_goals:
            if not self.running:
                self.report("online", "none", "dependencies_satisfied")
        elif self.goals == "maintenance":
            self.enter_maintenance("goals", "dependency_activity", "the zone's milestone/goals is in maintenance")
        elif self.goals or not self.running:
            self.report("offline", "online", "dependencies_satisfied")

    def boot(self) -> None:
        if self.zone in BOOTABLE:
            self.report("offline", "online", "dependencies_satisfied")
            self.run("boot")
        else:
            self.enter_maintenance("state", "method_failed", f"the zone is {self.zone}: it cannot be booted from there")

    def shut_down(self, goal: str, aux: str, halt: bool = False) -> None:
        if not self.up:
            self.report(goal, "none", aux)
            return
        self.report(self.state, goal, aux)
        self.target_state = goal
        self.run("halt" if halt else "shutdown")

    # --- from svc.startd

    def add(self, state: str) -> None:
        """Adopt the instance in the given state. An earlier svc.zones may have managed it."""
        self.state = state
        self.maintenance_reason = "before" if state == "maintenance" else ""
        if self.zone == "unavailable":
            self.run("attach")
        self.reconcile()

    def start(self) -> None:
        self.satisfied = True
        self.reconcile()

    def stop(self, goal: str, aux: str) -> None:
        """Stop the zone. `goal` is offline (for a restart or a dependency) or maintenance (at an administrator's
        request).
        """
        if self.state != "maintenance" and not self.job:
            self.shut_down(goal, aux)

    def clear(self) -> None:
        if self.state == "degraded":
            self.report("online", "none", "clear_request")
        elif self.state == "maintenance" and self.zone == "unavailable":
            self.run("attach")
        elif self.state == "maintenance":
            self.leave_maintenance()

    def leave_maintenance(self) -> None:
        self.report("offline" if self.enabled else "disabled", "none", "clear_request")
        self.reconcile()

    def degrade(self, aux: str) -> None:
        if self.state == "online":
            self.report("degraded", "none", aux)

    # --- results of zoneadm

    def job_finished(self, succeeded: bool) -> None:
        """Handle the end of the zoneadm job."""
        job = self.job
        self.job = ""
        if job == "boot" and not (succeeded and self.up):
            self.enter_maintenance("boot", "method_failed", "the zone could not be booted")
        elif job == "boot":
            self.reconcile()
        elif job == "attach":
            self.attach_finished()
        elif not self.up:
            self.report(
                self.target_state, "none", "disable_request" if self.target_state == "disabled" else "restart_request"
            )
            self.reconcile()
        elif job == "shutdown":
            self.run("halt")
        else:
            self.enter_maintenance("halt", "method_failed", "the zone cannot be halted")

    def attach_finished(self) -> None:
        if self.zone == "unavailable":
            self.add_action("log", "the zone is still unavailable")
        if self.state == "maintenance" and self.zone != "unavailable":
            self.leave_maintenance()
        self.reconcile()
