"""Makes the records of a long history whose true downtime is known."""

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.incident.timestamps import format_timestamp


class LongHistory:
    """Each method returns its records, and advances `now`."""

    def __init__(self, now, version=0, cluster="shop"):
        self.now = now
        self._version = version
        self._cluster = cluster

    def start(self, group):
        return [self._change(code, group, "n1", codes.FIRST_START) for code in ("ASSIGNED", "GROUP-ONLINE")]

    def switch_over(self, group, seconds):
        stop = self._change("MOVE", group, "n1", codes.MOVE_REQUESTED, was="n1")
        self.now += seconds
        return [stop, *(self._change(code, group, "n2", codes.MOVE_REQUESTED) for code in ("ASSIGNED", "GROUP-ONLINE"))]

    def remove(self, group):
        return [self._change("OFFLINE", group, "n1", codes.REMOVED, was="n1")]

    def report(self, code, group, **more):
        self.now += 1
        return [self._make(code, group, "n1", codes.RESOURCE_FAILED, was="n1", own=1, order=self.now, **more)]

    def flap(self, group, count, period_s=360):
        """Each outage lasts one second, and has two records."""
        records = []
        for _ in range(count):
            records += self.report("SERVICE-DOWN", group) + self.report("SERVICE-UP", group)
            self.now += period_s - 2
        return records

    def _change(self, code, group, node, cause, **more):
        self._version += 1
        return self._make(code, group, node, cause, leads=1, **more)

    def _make(self, code, group, node, cause, **more):
        entry = {"time": format_timestamp(self.now), "code": code, "severity": "notice", "group": group, "node": node}
        marks = {"at": self.now, "ledger": self._version, "by": "n1", "clock": ["clock", self.now]}
        fields = {"cause": Cause(cause, node, resource="app").as_json()}
        return {**entry, "text": "", "fields": fields, "cluster": self._cluster, **marks, **more}
