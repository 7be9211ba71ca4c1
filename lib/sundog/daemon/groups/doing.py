"""Progress text for resources that start or stop, and the time limits of a stop. Pure."""

from sundog.config.model import Resource
from sundog.resource import hook, trait

_GOOD_STOP_S = 600.0  # the longest normal stop, even if SMF allows more
_MARGIN_S = 30.0


def label(resource: Resource) -> str:
    """Return a label such as "pool tank" or "zone web1", or the resource's name if it holds no exclusive resource."""
    return ", ".join(resource.holds) or resource.name


def stopping(resource: Resource) -> str:
    return f"{label(resource)} {trait(resource.type, 'STOPPING')}"


def starting(resource: Resource) -> str:
    return f"{label(resource)} {trait(resource.type, 'STARTING')}"


def killed_after_s(resource: Resource) -> float:
    """Return the seconds from the start of the stop method until SMF kills the method and any remaining processes."""
    type_timeout = hook(resource.type, "stopped_within_s")
    return _GOOD_STOP_S if type_timeout is None else float(type_timeout(resource.params))


def stop_within_s(resource: Resource) -> float:
    """Return the seconds after which a stop counts as hung, even if SMF is still waiting for it."""
    return killed_after_s(resource) + _MARGIN_S
