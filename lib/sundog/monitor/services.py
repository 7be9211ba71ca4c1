"""services: are all that are enabled online, of the host or of a zone? As svcs -x tells. Sundog's own do not count."""
from typing import Annotated, NamedTuple, Optional, Tuple

from sundog.config.fields import Field
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold

TITLE = "services of SMF"
EXAMPLE = "{type: services, zone: web1}"
SVCS, OWN = "/usr/bin/svcs", "svc:/system/sundog"


class Params(NamedTuple):
    ignore: Annotated[Optional[Tuple[Field, ...]], "names of services that may be ill", "none"] = None


def ask(p: Params, call: Call) -> str:
    done = call.run([SVCS, "-x"])
    if done.timed_out or done.rc:
        raise NotTold(f"SMF does not tell: {done.last_line or 'no answer'}")
    ill = [line.split()[0] for line in done.out.splitlines() if line.startswith(("svc:/", "lrc:/"))]
    ill = [one for one in ill if not any(name in one for name in (OWN, *(p.ignore or ())))]
    if ill:
        raise NotServed(f"{ill[0]} is not online" + (f", nor {len(ill) - 1} others" if len(ill) > 1 else ""))
    return "all that are enabled are online"
