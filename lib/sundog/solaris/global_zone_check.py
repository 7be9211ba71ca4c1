"""Refuses to make a non-global zone a node: failfast cannot reset a zone, so its groups would outlast its lease."""

from sundog.errors import ConfigProblem
from sundog.failfast.host_reset import IN_A_ZONE, USE_GLOBAL_ZONE, is_in_non_global_zone


def require_global_zone() -> None:
    """Raise ConfigProblem in a non-global zone."""
    if is_in_non_global_zone():
        raise ConfigProblem(IN_A_ZONE, USE_GLOBAL_ZONE)
