"""Released functions that examine and move zones."""

from sundog.console.builder.wizards import _zone_moves
from sundog.resource.zone import read_lowered_milestone
from sundog.solaris.host import Host


def list_move_commands(zone: str, brand: str, dataset: str, config: str = "") -> list[str]:
    """Return the commands that move a running zone to POOL. `dataset` is the one mounted at its zonepath, if any."""
    return _zone_moves.list_commands(zone, brand, dataset, config, ())


def is_below_multi_user(host: Host, zone: str) -> bool:
    return bool(read_lowered_milestone(host, zone))
