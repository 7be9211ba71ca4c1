"""services: are all that are enabled online, of the host or of a zone? As svcs -x tells. Sundog's own do not count."""

import re
from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold

TITLE = "services of SMF"
EXAMPLE = "{type: services, zone: web1}"
SVCS = "/usr/bin/svcs"
OWN = "svc:/system/sundog"
#: An instance, and the lines that explain its state.
BLOCK = re.compile(r"^((?:svc|lrc):/\S+).*((?:\n(?!svc:/|lrc:/).*)*)", re.MULTILINE)
IN_TRANSITION = re.compile(r"Reason: (Start method is running|Transitioning to state (?!maintenance))")


class Params(NamedTuple):
    ignore: Annotated[Optional[tuple[Field, ...]], "names of services that may be ill", "none"] = None


def ask(p: Params, call: Call) -> str:
    done = call.run([SVCS, "-x"])
    blocks = BLOCK.findall(done.out)
    # Solaris may end with a status other than 0 because it has found something to explain.
    if done.timed_out or done.rc and not blocks:
        raise NotTold(f"SMF does not tell: {done.last_line or 'no answer'}")
    ill = []
    changing = []
    for fmri, explanation in blocks:
        if any(name in fmri for name in (OWN, *(p.ignore or ()))):
            continue
        if "State: degraded" in explanation:
            call.warn(f"{fmri} is degraded")
        elif IN_TRANSITION.search(explanation):
            changing.append(fmri)
        else:
            ill.append(fmri)
    if ill:
        raise NotServed(f"{ill[0]} is not online" + (f", nor {len(ill) - 1} others" if len(ill) > 1 else ""))
    if changing:
        raise NotTold(f"{changing[0]} is starting or stopping")
    return "all that are enabled are online"
