"""The readiness checks that a caller of preflight.py can select."""

from enum import Enum, auto


class CheckKind(Enum):
    """Most members stand for one operation of `ResourceType`."""

    PREFLIGHT = auto()
    STATIC_PREREQUISITES = auto()
    HOST_PREREQUISITES = auto()
    START = auto()
    NEXT_START = auto()
    OUTSIDE_USES = auto()
    MISSING_DATA = auto()
    DOWN_LINKS = auto()
    STANDBY_WARNINGS = auto()
    ADOPTABLE = auto()  # finds a copy that was started by hand, and that the start would take over
    MONITORS = auto()  # the prerequisites of the group's monitors
