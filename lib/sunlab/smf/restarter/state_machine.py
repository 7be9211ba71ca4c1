"""svc.startd's state machine, which takes events and returns orders (startd/graph.c and startd/restarter.c).

The machine uses no clock, file or process. Each event comes with `now`, in monotonic seconds, and the caller runs the
methods and tracks the contracts. Events and orders are defined in restarter/messages.py. An event for an instance in
transition is deferred until the transition has ended.
"""

from collections.abc import Callable, Mapping

from sunlab.smf.configd.fmri import GOALS, MASTER
from sunlab.smf.restarter import graph as g
from sunlab.smf.restarter.delegate import DelegatedRestarters
from sunlab.smf.restarter.messages import (
    Abandon,
    ActionRequested,
    ChildExited,
    Configured,
    Delay,
    DelayExpired,
    DisableTemporarily,
    Enabled,
    Event,
    Fault,
    InstanceBroken,
    Loaded,
    Log,
    MethodDone,
    Order,
    Removed,
    Run,
    State,
    TakeStartSnapshot,
)
from sunlab.smf.restarter.propagation import Propagation
from sunlab.smf.restarter.throttle import FAULT_THRESHOLD, Throttle
from sunlab.smf.restarter.unit import Unit, classify_result


class StartdMachine:
    """The states of all instances, and the rules by which they change."""

    def __init__(
        self,
        throttle: Throttle,
        exits: Mapping[int, str],
        exists: Callable[[str], bool],
        deserted: Callable[[str], bool],
    ) -> None:
        self.graph = g.Graph(exists)
        self.units: dict[str, Unit] = {}
        self.delegates = DelegatedRestarters(self)
        self.throttle = throttle
        self.exits = exits  # the meanings of the platform's special exit statuses (see `classify_result`)
        self.is_contract_empty = deserted  # tests whether an instance's contract is empty
        self.propagation = Propagation(self)
        self.is_halting = False  # halt(8) has ended svc.startd, so nothing more is started
        self.now = 0.0
        self.orders: list[Order] = []
        self.blocker: Unit | None = None  # see hold_methods
        self.held_runs: list[Run] = []

    def step(self, now: float, event: Event) -> list[Order]:
        """Handle one event and return the resulting orders."""
        self.now = now
        self.orders = []
        if isinstance(event, Loaded):
            self.on_loaded(event)
        elif not self.delegates.handle_event(event) and event.fmri in self.units:
            unit = self.units[event.fmri]
            if isinstance(event, Removed):
                self.on_removed(unit)
            elif isinstance(event, InstanceBroken):
                unit.deferred.clear()
                self.orders.append(Abandon(unit.fmri))
                self.fail(unit, "bad_repo_state")
                self.run_deferred(unit)
            elif isinstance(event, MethodDone):
                self.on_method_done(unit, event)
            elif isinstance(event, DelayExpired):
                unit.delayed = False
                self.start_if_ready(unit)
            elif isinstance(event, Enabled):
                unit.enabled = event.enabled
                self.on_enabled(unit)
            elif not (unit.stopping and isinstance(event, (Fault, ChildExited))):  # expected during a stop
                self.run_after_transition(unit, lambda: self.on_other(unit, event))
        self.hold_methods(event)
        return self.orders

    def hold_methods(self, event: Event) -> None:
        """Block all methods while a request waits for an instance whose :kill method is in progress, until its contract
        is empty.

        In the real svc.startd, method_run holds the instance's lock while it waits, and inst_lookup_by_id waits for
        that lock while holding the lock of all instances.
        """
        if self.blocker is not None and not (self.blocker.stopping and self.blocker.fmri in self.units):
            self.orders[:0] = [
                run for run in self.held_runs if run.fmri in self.units and self.units[run.fmri].in_transition
            ]
            self.blocker = None
            self.held_runs = []
        if self.blocker is not None:
            runs = [order for order in self.orders if isinstance(order, Run) and order.fmri != self.blocker.fmri]
            self.held_runs += runs
            self.orders = [order for order in self.orders if not (isinstance(order, Run) and order in runs)]
        elif isinstance(event, ActionRequested) and event.fmri in self.units:
            unit = self.units[event.fmri]
            if unit.stopping and unit.deferred and unit.spec.stopped_by_kill:
                self.blocker = unit

    def on_other(self, unit: Unit, event: Event) -> None:
        if isinstance(event, ActionRequested):
            self.on_request(unit, event)
        elif isinstance(event, Fault):
            self.on_fault(unit, event.kind)
        elif isinstance(event, ChildExited):
            self.on_child_exited(unit, event.code)

    def run_after_transition(self, unit: Unit, act: Callable[[], None]) -> None:
        """Run an action now or, if the instance is in transition, when the transition has ended."""
        if unit.in_transition:
            unit.deferred.append(act)
        else:
            act()

    # --- loading and removing instances

    def on_loaded(self, event: Loaded) -> None:
        """Handle new instances and changed running snapshots. All are added to the graph before any is evaluated."""
        switched = {
            config.fmri
            for config in event.instances
            if config.fmri in self.units and self.units[config.fmri].enabled != config.enabled
        }
        for config in event.instances:
            self.put(config)
        for config in event.instances:
            unit = self.units[config.fmri]
            if unit.state != "uninitialized":
                self.on_refreshed(unit, config.fmri in switched)
            elif config.fmri == MASTER:
                self.set_state(unit, "online", "none", "none")
            elif config.spec.restarter == MASTER:
                self.leave_uninitialized(unit, "none")
            else:
                self.delegates.on_loaded(unit)

    def on_refreshed(self, unit: Unit, switched: bool) -> None:
        """Handle a new running snapshot.

        `switched` is true if the instance was also enabled or disabled. A refresh alone does not end maintenance.
        """

        def reevaluate() -> None:
            if not (unit.running and self.reject_if_misconfigured(unit)):
                self.start_if_ready(unit)

        if switched:
            self.on_enabled(unit)
        if unit.fmri != MASTER:
            self.run_after_transition(unit, reevaluate)

    def put(self, config: Configured) -> None:
        unit = self.units.get(config.fmri)
        if unit is None:
            unit = self.units[config.fmri] = Unit(config.fmri, config.spec, config.enabled)
        self.graph.drop(unit.fmri)
        unit.spec = config.spec
        unit.enabled = config.enabled
        self.graph.put(unit)
        unit.cycle = self.graph.is_in_cycle(unit.fmri)

    def leave_uninitialized(self, unit: Unit, aux: str) -> None:
        if not unit.enabled:
            self.set_state(unit, "disabled", "none", aux)
        else:
            self.set_state(unit, "offline", "none", aux)
            self.start_if_ready(unit)

    def on_removed(self, unit: Unit) -> None:
        """Remove an instance and leave its processes running.

        Its dependents see a stop that is not an error (svccfg(8), delete -f).
        """
        downstream = self.graph.list_downstream(unit.fmri)
        self.orders.append(Abandon(unit.fmri))
        self.delegates.on_removed(unit)
        dependents = [
            vertex for vertex, dependency in self.graph.dependents(unit.fmri) if g.is_stopped_by_restart(dependency)
        ]
        self.graph.drop(unit.fmri)
        del self.units[unit.fmri]
        for vertex in dependents:
            if vertex.running and not vertex.is_marked and vertex is not unit:
                self.send_stop(self.units[vertex.fmri], "restart")
        for fmri in downstream:
            if fmri in self.units:
                self.start_if_ready(self.units[fmri])

    # --- administrative requests

    def on_enabled(self, unit: Unit) -> None:
        """Handle an enable or disable.

        The graph acts at once, even on an instance in transition. An enable does not cancel a disable in progress.
        """
        if unit.fmri == MASTER or self.delegates.enabled(unit):
            return
        if not unit.enabled:
            if unit.state != "disabled":
                self.propagation.disable(unit)
        elif not unit.running and unit.state != "offline":
            unit.to_disable = unit.to_offline = False
            self.send_enable(unit)

    def send_enable(self, unit: Unit) -> None:
        if not self.delegates.enable(unit) and unit.state in ("disabled", "uninitialized"):
            self.orders.append(Log(unit.fmri, "Enabled."))
            self.set_state(unit, "offline", "none", "enable_request")
            self.start_if_ready(unit)

    def send_disable(self, unit: Unit, leaves_maintenance: bool = True) -> None:
        """Disable an instance as soon as it is not in transition.

        Only a direct request by an administrator ends maintenance.
        """

        def act() -> None:
            if not unit.to_disable and unit.enabled:
                return  # an earlier request was executed, and the instance was enabled since
            unit.starts.clear()
            if unit.running:
                self.orders.append(Log(unit.fmri, "Stopping because service disabled."))
                self.stop(unit, "disabled", "disable_request", "restart")
            elif unit.state != "disabled" and (leaves_maintenance or unit.state != "maintenance"):
                message = (
                    "Leaving maintenance because disable requested." if unit.state == "maintenance" else "Disabled."
                )
                self.orders += [Log(unit.fmri, message), Abandon(unit.fmri)]
                unit.failures = 0
                self.set_state(unit, "disabled", "none", "disable_request")

        if not self.delegates.stop(unit, "disabled", "disable_request"):
            self.run_after_transition(unit, act)

    def on_request(self, unit: Unit, event: ActionRequested) -> None:
        """Handle a request from svcadm. It is ignored in states to which it does not apply."""
        if event.action == "restart" and unit.running:
            unit.starts.clear()
            self.orders.append(Log(unit.fmri, "Stopping because service restarting."))
            self.stop(unit, "offline", "restart_request", "restart")
        elif event.action == "refresh" and unit.running:
            self.orders.append(Log(unit.fmri, "Rereading configuration."))
            self.set_state(unit, unit.state, unit.state, "refresh")
            self.orders.append(Run(unit.fmri, "refresh"))
        elif event.action == "clear" and unit.state == "maintenance":
            unit.starts.clear()
            unit.failures = 0
            self.orders += [Log(unit.fmri, "Leaving maintenance because clear requested."), Abandon(unit.fmri)]
            self.set_state(unit, "uninitialized", "none", "clear_request")
            self.leave_uninitialized(unit, "clear_request")
        elif event.action == "degraded" and unit.state == "online":
            self.orders.append(Log(unit.fmri, f"Degraded due to {event.aux}."))
            self.set_state(unit, "degraded", "none", event.aux)
        elif event.action == "restore" and unit.state == "degraded":
            self.orders.append(Log(unit.fmri, "Leaving degraded because clear requested."))
            self.set_state(unit, "online", "none", "clear_request")
        elif event.action == "maintenance":
            self.enter_maintenance(unit, event.aux, event.immediate)

    def enter_maintenance(self, unit: Unit, aux: str, immediate: bool = False) -> None:
        self.orders.append(Log(unit.fmri, f"Stopping for maintenance due to {aux}."))
        if unit.state == "maintenance" or self.delegates.stop(unit, "maintenance", aux):
            return
        if unit.running and not immediate:
            self.stop(unit, "maintenance", aux, "restart")
            return
        self.orders.append(Abandon(unit.fmri))
        self.set_state(unit, "maintenance", "none", aux)

    # --- process events

    def on_fault(self, unit: Unit, kind: str) -> None:
        """Handle a contract event: exit (the contract is empty), signal, core or hwerr."""
        if not unit.running or unit.spec.duration != "contract" or kind not in unit.spec.events:
            return
        reasons = {
            "exit": "all processes in service exited",
            "core": "process dumped core",
            "signal": "process received fatal signal from outside the service",
            "hwerr": "process killed due to uncorrectable hardware error",
        }
        self.orders.append(Log(unit.fmri, f"Stopping because {reasons[kind]}."))
        self.stop(unit, "offline", f"ct_ev_{kind}", "restart" if kind == "exit" else "error")

    def on_child_exited(self, unit: Unit, code: int) -> None:
        """Restart a child service whose process has exited, without running its stop method (svc.startd(8), wait
        model).
        """
        if not unit.running:
            return
        self.orders += [Log(unit.fmri, "Stopping because all processes in service exited."), Abandon(unit.fmri)]
        if code == 96:
            self.set_state(unit, "maintenance", "none", "method_failed", "error")
            return
        unit.exits = [*unit.exits, self.now][-self.throttle.child_count :] if code else []
        if len(unit.exits) == self.throttle.child_count and unit.exits[-1] - unit.exits[0] < self.throttle.child_count:
            unit.delayed = True
            self.orders.append(Delay(unit.fmri, 1.0))
        self.set_state(unit, "offline", "none", "ct_ev_exit", "restart")
        self.start_if_ready(unit)

    def on_method_done(self, unit: Unit, result: MethodDone) -> None:
        if not unit.in_transition:
            return
        meaning = classify_result(result, self.exits)
        if meaning == "fatal":
            self.fail(unit, "method_failed")
        elif meaning != "failed":
            unit.failures = 0
            {
                "start": self.on_start_method_done,
                "stop": self.on_stop_method_done,
                "refresh": self.on_refresh_method_done,
            }[result.method](unit, meaning)
        elif self.retry_method(unit, result):
            return
        self.run_deferred(unit)

    def retry_method(self, unit: Unit, result: MethodDone) -> bool:
        """Run a failed method again and return True.

        If no retry is left, put the instance into maintenance and return False.
        """
        unit.failures += 1
        give_up = result.timed_out and not unit.spec.timeout_retry
        if give_up or unit.failures >= FAULT_THRESHOLD:
            self.fail(unit, "method_failed" if give_up else "fault_threshold_reached")
            return False
        if result.method == "start":
            return self.attempt_start(unit)
        self.orders.append(Run(unit.fmri, result.method))
        return True

    def on_start_method_done(self, unit: Unit, meaning: str) -> None:
        watched = unit.spec.duration != "transient" and meaning in ("ok", "degraded")
        if not watched:
            self.orders.append(Abandon(unit.fmri))
        if meaning == "disable":
            unit.enabled = False
            self.orders.append(DisableTemporarily(unit.fmri))
            self.set_state(unit, "disabled", "none", "disable_request")
            return
        self.orders.append(TakeStartSnapshot(unit.fmri))
        if meaning == "degraded":
            self.set_state(unit, "degraded", "none", "method_failed")
        else:
            self.set_state(unit, "online", "none", unit.aux)
        if watched and unit.spec.duration == "contract" and self.is_contract_empty(unit.fmri):
            self.run_after_transition(unit, lambda: self.on_fault(unit, "exit"))

    def on_stop_method_done(self, unit: Unit, meaning: str) -> None:
        self.set_state(unit, unit.goal, "none", unit.goal_aux, unit.cause)

    def on_refresh_method_done(self, unit: Unit, meaning: str) -> None:
        self.set_state(unit, "degraded" if meaning == "degraded" else unit.state, "none", "none")
        self.propagation.stop_dependents(unit, "refresh")

    def fail(self, unit: Unit, aux: str) -> None:
        unit.failures = 0
        self.set_state(unit, "maintenance", "none", aux, "error")

    def run_deferred(self, unit: Unit) -> None:
        """Run the actions that were deferred until the end of a transition."""
        while unit.deferred and not unit.in_transition:
            unit.deferred.pop(0)()
        if not unit.in_transition:
            self.start_if_ready(unit)

    # --- starting

    def start_if_ready(self, unit: Unit) -> None:
        """Start the instance if it is offline and enabled, and nothing prevents the start."""
        if unit.state != "offline" or unit.in_transition or not unit.enabled or unit.delayed or self.is_halting:
            return
        if (
            unit.deferred or unit.is_marked or self.reject_if_misconfigured(unit)
        ):  # deferred actions go first: see `run_deferred`
            return
        satisfaction = self.graph.evaluate_dependencies(unit.fmri)
        if satisfaction < 0 and unit.fmri == GOALS:
            self.enter_maintenance(unit, "dependency_activity")
        if satisfaction < 1 or self.delegates.start(unit):
            return
        unit.failures = 0
        # Only these two auxiliary states survive the beginning of a start (start_instance).
        keeps_aux = unit.aux in ("restart_request", "clear_request")
        self.set_state(unit, "offline", "online", unit.aux if keeps_aux else "dependencies_satisfied")
        if not self.attempt_start(unit):
            self.run_deferred(unit)

    def start_downstream(self, unit: Unit) -> None:
        for fmri in self.graph.list_downstream(unit.fmri):
            self.start_if_ready(self.units[fmri])

    def attempt_start(self, unit: Unit) -> bool:
        """Run the start method and return True.

        If the instance is restarting too quickly, put it into maintenance and return False.
        """
        if unit.spec.duration != "child":
            unit.starts.append(self.now)
            if self.throttle.is_exceeded(unit.starts, unit.spec.critical):
                self.orders.append(Log(unit.fmri, "Restarting too quickly, changing state to maintenance."))
                self.fail(unit, "restarting_too_quickly")
                return False
        self.orders.append(Run(unit.fmri, "start"))
        return True

    def reject_if_misconfigured(self, unit: Unit) -> bool:
        """Put an instance with a dependency cycle or an invalid dependency into maintenance.

        Return whether it has either.
        """
        if unit.cycle or unit.spec.invalid:
            self.enter_maintenance(unit, "dependency_cycle" if unit.cycle else "invalid_dependency")
        return unit.cycle or unit.spec.invalid

    # --- stopping

    def stop(self, unit: Unit, goal: str, aux: str, cause: str) -> None:
        """Run the stop method. The instance enters the state `goal` when the method has finished."""
        if self.delegates.stop(unit, goal, aux):
            return
        unit.goal = goal
        unit.goal_aux = aux
        unit.cause = cause
        unit.failures = 0
        self.set_state(unit, unit.state, goal, aux)
        self.orders.append(Run(unit.fmri, "stop"))

    def send_stop(self, unit: Unit, cause: str) -> None:
        """Stop a dependent as soon as it is not in transition, if it is running then."""

        def act() -> None:
            if cause != "error":
                unit.starts.clear()
            if unit.running:
                self.orders.append(Log(unit.fmri, "Stopping because dependency activity requires stop."))
                self.stop(unit, "offline", "dependency_activity", "restart")

        self.run_after_transition(unit, act)

    # --- states

    def set_state(self, unit: Unit, state: str, next_state: str, aux: str, cause: str | None = None) -> None:
        """Change an instance's state and propagate the change. `cause` is the kind of stop that its dependents see."""
        was_running = unit.running
        unit.state = state
        unit.next = next_state
        unit.aux = aux
        self.orders.append(State(unit.fmri, state, next_state, aux))
        self.propagation.on_state_entered(unit, was_running, cause or "restart")
