"""The properties of a replica's store that the coordinator reads, without loading the planner."""

import json

#: The head of the completion record (planning/record.py).
HEAD_PROPERTY = "sundog:record"
#: An operator sets this on a standby's store to let the group use the copy despite data errors.
ACCEPT_DAMAGE_PROPERTY = "sundog:accept-damage"


def is_standby_head(head: str) -> bool:
    """Tell whether a value of `HEAD_PROPERTY` is that of a standby."""
    try:
        return json.loads(head)[1] is False
    except (ValueError, TypeError, LookupError):
        return False
