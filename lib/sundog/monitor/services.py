"""Monitor type `services`: checks with `svcs -x` that all enabled SMF services of the host or a zone are online.

On Linux it checks that no systemd unit has failed. Sundog's own services are ignored.
"""

import re
from typing import Annotated, NamedTuple

from sundog.config.fields import Field
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import read_output

TITLE = "SMF services"
EXAMPLE = "{type: services, zone: web1}"
INSPECT_COMMAND = "svcs -xv"
SVCS = "/usr/bin/svcs"
OWN = "svc:/system/sundog"
FAILED_UNITS = ("/usr/bin/systemctl", "list-units", "--state=failed", "--plain", "--full", "--no-legend", "--no-pager")
OWN_UNITS = ("sundog.", "sundog-")
#: An instance, and the lines that explain its state.
BLOCK = re.compile(r"^((?:svc|lrc):/\S+).*((?:\n(?!svc:/|lrc:/).*)*)", re.MULTILINE)
IN_TRANSITION = re.compile(r"Reason: (Start method is running|Transitioning to state (?!maintenance))")


class Params(NamedTuple):
    ignore: Annotated[tuple[Field, ...] | None, "names of services to ignore", "none"] = None


def probe(p: Params, call: CheckContext) -> str:
    result = call.run([SVCS, "-x"])
    blocks = BLOCK.findall(result.out)
    # On Solaris, svcs may exit with a non-zero status just because it has something to explain.
    if result.timed_out or result.rc and not blocks:
        raise CheckInconclusive(msg("svcs -x failed: {output}", output=result.last_line or msg("no answer")))
    failed = []
    changing = []
    for fmri, explanation in blocks:
        if any(name in fmri for name in (OWN, *(p.ignore or ()))):
            continue
        if "State: degraded" in explanation:
            call.warn(msg("{fmri} is degraded", fmri=fmri))
        elif IN_TRANSITION.search(explanation):
            changing.append(fmri)
        else:
            failed.append(fmri)
    if failed:
        raise CheckFailed(
            msg("{service} is not online, nor {count} others", service=failed[0], count=len(failed) - 1)
            if len(failed) > 1
            else msg("{service} is not online", service=failed[0]),
            fields={"failed_services": failed[:1]},
        )
    if changing:
        raise CheckInconclusive(msg("{service} is starting or stopping", service=changing[0]))
    return msg("all enabled services are online")


def probe_on_linux(p: Params, call: CheckContext) -> str:
    units = [line.split()[0] for line in read_output(call, *FAILED_UNITS).splitlines() if line.strip()]
    ignored = p.ignore or ()
    failed = [unit for unit in units if not unit.startswith(OWN_UNITS) and not any(name in unit for name in ignored)]
    if len(failed) > 1:
        raise CheckFailed(msg("unit {unit} and {count} more have failed", unit=failed[0], count=len(failed) - 1))
    if failed:
        raise CheckFailed(msg("unit {unit} has failed", unit=failed[0]))
    return msg("no unit has failed")
