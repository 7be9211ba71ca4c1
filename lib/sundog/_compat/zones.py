"""Released functions that examine and move zones."""

from contextlib import suppress

from sundog.console.builder.wizards import _zone_moves
from sundog.errors import SundogError
from sundog.resource.parts._zone.host_config import read_present_edit
from sundog.resource.zone import Params, read_lowered_milestone
from sundog.solaris.host import Host


def list_move_commands(zone: str, brand: str, dataset: str, config: str = "") -> list[str]:
    """Return the commands that move a running zone to POOL. `dataset` is the one mounted at its zonepath, if any."""
    return _zone_moves.list_commands(zone, brand, dataset, config, ())


def is_below_multi_user(host: Host, zone: str) -> bool:
    return bool(read_lowered_milestone(host, zone))


def manual_edit_warning(host: Host, params: Params) -> str:
    """Return a warning if the zone was changed by hand with zonecfg, or else ""."""
    with suppress(SundogError, OSError, UnicodeError):
        if read_present_edit(host, params):
            return f"zone {params.zone} was changed with zonecfg on this host, and would move without the change"
    return ""
