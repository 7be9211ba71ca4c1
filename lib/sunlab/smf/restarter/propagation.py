"""Propagates the disable or state change of one instance to the others (startd/graph.c, transition.c). No I/O.

svc.startd decides by the current states, and remembers only two marks. `to_disable` marks an instance that an
administrator has disabled. `to_offline` marks that instance and the running dependents that go down before it.

A dependent whose start method is still running is therefore neither waited for nor stopped later. A mark is removed
only when the instance reaches a state that is not running; an enable does not remove it.
"""

from typing import Protocol

from sunlab.smf.restarter import graph as g
from sunlab.smf.restarter.unit import Unit


class Restarter(Protocol):
    """The restarter's half of the state machine, which receives the graph's events."""

    graph: g.Graph
    units: dict[str, Unit]

    def send_enable(self, unit: Unit) -> None: ...

    def send_disable(self, unit: Unit, leaves_maintenance: bool = True) -> None: ...

    def send_stop(self, unit: Unit, cause: str) -> None: ...

    def start_downstream(self, unit: Unit) -> None: ...


class Propagation:
    """The graph engine's half of the state machine."""

    def __init__(self, machine: Restarter) -> None:
        self.machine = machine
        self.graph = machine.graph
        self.units = machine.units

    def disable(self, unit: Unit) -> None:
        """Disable an instance. Its running dependents with restart_on restart or refresh stop first, starting with the
        leaves (graph_enable_by_vertex).
        """
        unit.to_disable = unit.to_offline = True
        self.graph.mark_subtree(unit.fmri)
        if self.graph.is_leaf_of_subtree(unit.fmri):
            self.machine.send_disable(unit)
            return
        for other in list(self.units.values()):
            if (
                other.to_offline
                and other.enabled
                and other.running
                and other is not unit
                and self.graph.is_leaf_of_subtree(other.fmri)
            ):
                self._take_offline(other)

    def on_state_entered(self, unit: Unit, was_running: bool, cause: str) -> None:
        """Propagate a state that the restarter has reported. `cause` is the kind of stop that dependents see."""
        if unit.running:
            if not was_running:
                self._restart_dependents(unit)
                self.machine.start_downstream(unit)
            return
        was_marked = unit.to_offline
        was_to_disable = unit.to_disable
        unit.to_offline = False
        if unit.state in ("disabled", "maintenance"):
            unit.to_disable = False
        if was_running and was_marked:
            self._stop_marked_dependencies(unit)
        if was_running:
            self.stop_dependents(unit, cause)
        if unit.state != "uninitialized":
            self._restart_dependents(unit)
        self.machine.start_downstream(unit)
        if was_to_disable and unit.state == "offline":
            self.machine.send_disable(unit, leaves_maintenance=False)
        elif was_to_disable and unit.state == "disabled" and unit.enabled:
            self.machine.send_enable(unit)

    def stop_dependents(self, unit: Unit, cause: str) -> None:
        """Stop the running dependents whose restart_on covers this cause (propagate_stop)."""
        for vertex, dependency in list(self.graph.dependents(unit.fmri)):
            if g.is_stopped_by(dependency, cause) and vertex.running and not vertex.is_marked:
                self.machine.send_stop(self.units[vertex.fmri], "error" if cause == "error" else "restart")

    def _restart_dependents(self, unit: Unit) -> None:
        """Restart the running dependents of a changed instance, and stop those that exclude it (propagate_start)."""
        for vertex, dependency in list(self.graph.dependents(unit.fmri)):
            if (
                vertex.running
                and not vertex.is_marked
                and (g.is_stopped_by_restart(dependency) or dependency.grouping == "exclude_all")
            ):
                self.machine.send_stop(self.units[vertex.fmri], "restart")

    def _stop_marked_dependencies(self, unit: Unit) -> None:
        """Stop the marked dependencies of an instance that has gone down (offline_subtree_leaves)."""
        for fmri in self.graph.list_dependencies(unit.fmri):
            dependency = self.units[fmri]
            if not dependency.to_offline:
                continue
            if not dependency.running and dependency.state != "offline":
                self._stop_marked_dependencies(
                    dependency
                )  # an instance in maintenance stays there, although it was disabled
            elif self.graph.is_leaf_of_subtree(fmri):
                if dependency.to_disable:
                    self.machine.send_disable(dependency)
                else:
                    self._take_offline(dependency)

    def _take_offline(self, unit: Unit) -> None:
        if unit.next not in ("offline", "disabled"):
            self.machine.send_stop(unit, "restart")
