"""The readiness checks that a caller of preflight.py can select."""

from enum import Enum


class CheckKind(str, Enum):
    """Most members stand for one operation of `ResourceType`."""

    PREFLIGHT = "preflight"
    STATIC_PREREQUISITES = "lacks"
    HOST_PREREQUISITES = "prerequisites"
    START = "check_start"
    NEXT_START = "next_start"
    OUTSIDE_USES = "conflicts"
    MISSING_DATA = "missing_data"
    DOWN_LINKS = "links_down"
    STANDBY_WARNINGS = "standby_warnings"
    ADOPTABLE = "activity"  # finds a copy that was started by hand, and that the start would take over
    MONITORS = "monitors"  # the prerequisites of the group's monitors
