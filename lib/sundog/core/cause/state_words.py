"""The words for a group's state within a sentence. The states themselves are plain strings that code compares."""

from sundog.messages import msg

_WORDS = {
    "offline": msg("offline"),
    "starting": msg("starting"),
    "online": msg("online"),
    "stopping": msg("stopping"),
    "stop-failed": msg("stop-failed"),
    "stopped": msg("stopped"),
    "failed": msg("failed"),
    "partial": msg("partial"),
    "kept": msg("kept"),
    # The labels of a group's service (health/service_state.py).
    "verifying": msg("verifying"),
    "unverified": msg("unverified"),
    "restarting": msg("restarting"),
    "unhealthy": msg("unhealthy"),
    "unknown": msg("unknown"),
    "down": msg("down"),
    "off": msg("off"),
}


def describe_group_state(state: str) -> str:
    """Return the state as a message. A state of a later version is shown as it is."""
    return _WORDS.get(state, state)


def describe_check_remedy(node: str) -> str:
    """Return the two ways to end a wait for a node that cannot be checked."""
    return msg("bring {node} back; or, if it is powered off, run 'sundog fence confirm {node}'", node=node)
