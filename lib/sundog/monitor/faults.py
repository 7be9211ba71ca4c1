"""Monitor type `faults`: reports unrepaired faults that the fault manager, fmd(8), has diagnosed."""

import re
from typing import Annotated, NamedTuple

from sundog.config.fields import Field, Word
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import read_output, unparsable_output_error

TITLE = "faults that FMA has diagnosed"
EXAMPLE = "{type: faults, bad: critical, ignore: [SENSOR]}"
INSPECT_COMMAND = "fmadm faulty"
PLATFORMS = ("solaris",)
EVERY_S = 60.0
IS_GAUGE = True
WITHIN_S = 30.0
RESTARTS = 0
FMADM = "/usr/sbin/fmadm"
#: Matches EVENT-ID MSG-ID SEVERITY. They follow the time, whose format depends on the fault's age.
ROW = re.compile(r"\b[0-9a-f]{8}-[0-9a-f-]{27} +(\S+) +(\w+)")
#: A service in maintenance is also listed as a fault. The type `services` reports those.
SMF_PREFIX = "SMF-"


class Severity(Word):
    allowed = ("minor", "major", "critical")


class Params(NamedTuple):
    bad: Annotated[Severity | None, "bad at this severity or higher", "each fault is a warning"] = None
    ignore: Annotated[tuple[Field, ...] | None, "prefixes of message IDs to ignore", "none"] = None


def probe(p: Params, call: CheckContext) -> str:
    text = read_output(call, FMADM, "faulty", "-s", inside=True)
    rows = ROW.findall(text)
    if not rows and any(line.strip("- ") and "EVENT-ID" not in line for line in text.splitlines()):
        raise unparsable_output_error("fmadm faulty", text)
    ignored = (SMF_PREFIX, *(prefix.upper() for prefix in p.ignore or ()))
    faults = {code: severity.lower() for code, severity in rows if not code.startswith(ignored)}
    if not faults:
        return msg("no faults")
    summary = msg(
        "fmadm faulty lists {faults}", faults=", ".join(f"{code} ({severity})" for code, severity in faults.items())
    )
    if p.bad is not None and set(faults.values()) & set(Severity.allowed[Severity.allowed.index(p.bad) :]):
        raise CheckFailed(summary)
    call.warn(summary)
    return summary
