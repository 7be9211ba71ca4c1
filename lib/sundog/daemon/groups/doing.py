"""What becomes of a resource while it starts or stops, in an operator's words, and how long a stop may take. Pure."""

from sundog.config.model import Resource
from sundog.resource import hook, trait

_GOOD_STOP_S = 600.0  # all that one takes, whatever more SMF gives it
_MARGIN_S = 30.0


def label(resource: Resource) -> str:
    """ "pool tank", "zone web1"; what has no thing of its own goes by its name."""
    return ", ".join(resource.holds) or resource.name


def stopping(resource: Resource) -> str:
    return f"{label(resource)} {trait(resource.type, 'STOPPING')}"


def starting(resource: Resource) -> str:
    return f"{label(resource)} {trait(resource.type, 'STARTING')}"


def killed_after_s(resource: Resource) -> float:
    """So long after the beginning of its stop method SMF ends that, and what is left running."""
    own = hook(resource.type, "stopped_within_s")
    return _GOOD_STOP_S if own is None else float(own(resource.params))


def stop_within_s(resource: Resource) -> float:
    """After this long a stop counts as one that has no end, whatever SMF still waits for."""
    return killed_after_s(resource) + _MARGIN_S
