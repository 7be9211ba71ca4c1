"""Takes readings of the cluster, with as few commands as possible."""

from collections.abc import Callable
from typing import NamedTuple

from sundog.pacemaker.cib import CibDocument
from sundog.pacemaker.crm_mon import parse_report
from sundog.pacemaker.model import ClusterReport, PacemakerDown
from sundog.pacemaker.tools import PacemakerTools

#: An unchanged CIB is interpreted again after this long. Rules depend on the time, and a controller may have hung.
RECHECK_S = 10.0


class Reading(NamedTuple):
    """The state of the cluster. `is_idle` is true if the DC has nothing to do, and `report` matches `cib`."""

    report: ClusterReport
    cib: CibDocument
    is_idle: bool


class ClusterReader:
    """Reads the cluster. `version` and `local_node` are empty until they are known. Not safe for several threads."""

    def __init__(self, tools: PacemakerTools, clock: Callable[[], float]) -> None:
        self.version = ""
        self.local_node = ""
        self._tools = tools
        self._clock = clock
        self._last: Reading | None = None
        self._last_at = 0.0

    def read(self) -> Reading:
        """Return the current state. Raises SundogError."""
        last = self._last
        self._last = None
        if last is None:
            self.version = self._tools.read_version()  # Pacemaker may have been upgraded while it was down.
        text = self._tools.read_cib()
        if last is None or not last.is_idle or text != last.cib.text or self._clock() >= self._last_at + RECHECK_S:
            last = self._interpret(text)
            self._last_at = self._clock()
        self._last = last
        return last

    def _interpret(self, text: str) -> Reading:
        cib = CibDocument(text)
        report = parse_report(self._tools.read_status(self.version))
        self.local_node = self.local_node or self._tools.read_local_node()
        if report.dc is None:
            return Reading(report, cib, False)
        try:
            state = self._tools.read_controller_state(report.dc)
        except PacemakerDown:
            later = self._tools.read_cib()
            if later == text:
                raise
            # The cluster is alive, but its DC was lost during the query.
            return Reading(parse_report(self._tools.read_status(self.version)), CibDocument(later), False)
        return Reading(report, cib, state == "S_IDLE" and self._tools.read_cib() == text)
