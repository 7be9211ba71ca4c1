"""A released name. Dependents wait for the verdict of daemon/service_verdicts.py."""

from typing import Optional

from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.monitors.monitord_bridge import HealthTracker


class InterruptionReporter:
    def __init__(self, daemon: Coordinator, health: HealthTracker) -> None:
        self._health = health

    def observe(self, track: Optional[GroupStateMachine]) -> None:
        """Have the group assessed again."""
        if track is not None:
            self._health.on_result(track.group.name)
