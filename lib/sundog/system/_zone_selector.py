"""Names zones for the option -z of pgrep(1) and pkill(1).

These commands take a number for the ID of a zone before they try it as a name (libzonecfg.c, zone_get_id). The zone
"101" would thus select the processes of whichever zone has the ID 101, so such a zone is given by its own ID.
"""

import re
from collections.abc import Iterable

from sundog.system.run import CommandFailed, Run

_ZONEADM = "/usr/sbin/zoneadm"
_TIMEOUT_S = 10.0
_NUMBER = re.compile(r"\d+|0[xX][0-9a-fA-F]+")


def select_zones(run: Run, names: Iterable[str]) -> str:
    """Return the argument of -z, or "" if it would select nothing. Raises CommandFailed."""
    selectors = {name: "" if _NUMBER.fullmatch(name) else name for name in names}
    if not all(selectors.values()):
        result = run([_ZONEADM, "list", "-cp"], timeout_s=_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        for zone_id, name in re.findall(r"(?m)^(\d+):([^:]+):", result.out):
            if selectors.get(name) == "":
                selectors[name] = zone_id
    return ",".join(filter(None, selectors.values()))
