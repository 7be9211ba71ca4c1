"""How messages name the kinds of CLUSTERPRO's objects."""

from sundog.messages import msg

_LABELS = {
    "exclusion rule": (msg("exclusion rule"), msg("exclusion rules")),
    "group": (msg("group"), msg("groups")),
    "heartbeat": (msg("heartbeat"), msg("heartbeats")),
    "monitor": (msg("monitor"), msg("monitors")),
    "NP resource": (msg("NP resource"), msg("NP resources")),
    "resource": (msg("resource"), msg("resources")),
    "server": (msg("server"), msg("servers")),
}


def label_kind(kind: str) -> tuple[str, str]:
    """Return the singular and the plural."""
    return _LABELS.get(kind, (kind, f"{kind}s"))
