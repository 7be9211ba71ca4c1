"""What a disable, or a change of state, of one instance means for the others (startd/graph.c, transition.c). Pure.

svc.startd decides by the states of this moment, and remembers only two marks: `to_disable` on an instance that an
administrator has disabled, and `to_offline` on that one and on the running dependents that go down before it. So a
dependent whose start method still runs is neither waited for nor stopped later, and only reaching a state that is not
running removes a mark: an enable does not.
"""

from typing import Protocol

from sunlab.smf.restarter import graph as g
from sunlab.smf.restarter.unit import Unit


class Restarter(Protocol):
    """The restarter's half of the machine, which takes the graph's events."""

    graph: g.Graph
    units: dict[str, Unit]

    def send_enable(self, unit: Unit) -> None: ...

    def send_disable(self, unit: Unit, leaves_maintenance: bool = True) -> None: ...

    def send_stop(self, unit: Unit, cause: str) -> None: ...

    def start_downstream(self, unit: Unit) -> None: ...


class Propagation:
    """The graph engine's half of the machine."""

    def __init__(self, machine: Restarter) -> None:
        self.machine = machine
        self.graph = machine.graph
        self.units = machine.units

    def disable(self, unit: Unit) -> None:
        """Running dependents with restart_on restart or refresh go first, leaves foremost (graph_enable_by_vertex)."""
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

    def entered(self, unit: Unit, was_running: bool, cause: str) -> None:
        """The restarter has reported a state. `cause`: what a stop is to dependents."""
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
            self._take_down_exposed(unit)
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
        """Those that run now and have asked for it by their restart_on (propagate_stop)."""
        for vertex, dependency in list(self.graph.dependents(unit.fmri)):
            if g.stops(dependency, cause) and vertex.running and not vertex.marked:
                self.machine.send_stop(self.units[vertex.fmri], "error" if cause == "error" else "restart")

    def _restart_dependents(self, unit: Unit) -> None:
        """Any change of a needed instance restarts what runs on it, and stops what excludes it (propagate_start)."""
        for vertex, dependency in list(self.graph.dependents(unit.fmri)):
            if vertex.running and not vertex.marked and (g.pulls(dependency) or dependency.grouping == "exclude_all"):
                self.machine.send_stop(self.units[vertex.fmri], "restart")

    def _take_down_exposed(self, unit: Unit) -> None:
        """The marked instances below one that has gone down follow (offline_subtree_leaves)."""
        for fmri in self.graph.requires(unit.fmri):
            below = self.units[fmri]
            if not below.to_offline:
                continue
            if not below.running and below.state != "offline":
                self._take_down_exposed(below)  # one in maintenance stays there, though it was disabled
            elif self.graph.is_leaf_of_subtree(fmri):
                if below.to_disable:
                    self.machine.send_disable(below)
                else:
                    self._take_offline(below)

    def _take_offline(self, unit: Unit) -> None:
        if unit.next not in ("offline", "disabled"):
            self.machine.send_stop(unit, "restart")
