"""The result of core/group/service_verdict.py, as the coordinator passes it to the core and the history."""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.core.cause.codes import NO_CAUSE, Cause


class ServiceAssessment(NamedTuple):
    """A verdict, and the findings that its readers and the next assessment need."""

    state: str = ""  # empty before the first assessment
    cause: Cause = NO_CAUSE
    #: The checks that have failed and not passed since, by name.
    failures: Mapping[str, Cause] = {}
    #: The checks that have had only bad results since a start. They prolong an outage, but are no failure yet.
    warming_up: frozenset[str] = frozenset()
    #: Why not all resources run. A failure remains the reason until they do.
    stoppage: Cause | None = None
    #: The resources that must run again. A suspension does not end an outage that has begun before it.
    stopped: frozenset[str] = frozenset()
    #: The checks that were suspended before the outage began, and so cannot prolong it.
    excused: frozenset[str] = frozenset()
    #: The resources that are stopped or unhealthy, or whose checks will tell soon. Recovery waits only for these.
    #: "" stands for the group as a whole.
    unsettled: frozenset[str] = frozenset()
    #: The state of each resource that is not known to serve. "" stands for the group as a whole.
    resource_states: Mapping[str, str] = {}

    @property
    def awaited_checks(self) -> frozenset[str]:
        return self.warming_up.union(self.failures)

    @property
    def is_down(self) -> bool:
        """Whether an outage that has begun goes on."""
        return bool(self.stoppage or self.failures or self.warming_up)
