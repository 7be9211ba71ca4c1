"""The recorder of 0.4.0, for programs that use it. The coordinator uses daemon/_service_meter.py itself."""

from typing import Any, Optional, Sequence

from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon._outage_findings import OwnerContext
from sundog.daemon._service_meter import ServiceMeter
from sundog.incident.outage_record import Outage


class VerdictRecorder:
    def __init__(self, daemon: Any, group: str, execution: Any, checks: Any, history: Any, examine: Any) -> None:
        self._owner = OwnerContext(daemon, execution, checks, history)
        self._group = group
        self._meter = ServiceMeter(self._owner, group)

    def find_unanswered_outage(self) -> Optional[Outage]:
        return self._owner.history.outages.find_open(self._group)

    def record(
        self,
        assessment: ServiceAssessment,
        checks: Sequence[CheckEvidence],
        stopped_s: float,
        is_unseen: bool,
        unchecked_s: float,
    ) -> None:
        now = self._owner.daemon.loop.time()
        self._meter.sample(now, assessment, checks, now - stopped_s)

    def record_stop_begun(self) -> None:
        self._meter.stop_began_at = self._owner.daemon.loop.time()

    def unconfirmed_failure_s(self) -> float:
        return self._owner.checks._find_failing_s(self._group)
