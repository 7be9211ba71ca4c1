"""Refuses to make a non-global zone a node: failfast cannot reset a zone, so its groups would outlast its lease."""

from sundog.errors import ConfigProblem
from sundog.failfast.host_reset import is_in_non_global_zone
from sundog.messages import msg


def require_global_zone() -> None:
    """Raise ConfigProblem in a non-global zone."""
    if is_in_non_global_zone():
        raise ConfigProblem(
            msg("this is a non-global zone, which cannot be a node: a zone cannot panic when its lease expires"),
            msg("run Sundog in the global zone, where it can fail this zone over as a resource"),
        )
