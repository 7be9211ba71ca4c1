"""Monitor type `ipmp`: is bad if an IPMP group has failed, and warns if any of its interfaces is unusable."""

import re
from typing import Annotated, NamedTuple

from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, TargetMissing
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import SystemName, read_output

TITLE = "IPMP group"
EXAMPLE = "{type: ipmp, interface: ipmp0}"
INSPECT_COMMAND = "ipmpstat -i"
PLATFORMS = ("solaris",)
RESTARTS = 0
IS_COMPARED_WITH_PEERS = True
IPMPSTAT = "/usr/sbin/ipmpstat"


class Params(NamedTuple):
    interface: Annotated[SystemName, "the IPMP interface"]


def is_per_host(params: Params) -> bool:
    return True


def probe(p: Params, call: CheckContext) -> str:
    text = read_output(call, IPMPSTAT, "-g", "-P", "-o", "group,state,interfaces", inside=True)
    groups = {row[0]: row[1:] for row in (line.split(":") for line in text.splitlines()) if len(row) == 3}
    if p.interface not in groups:
        raise TargetMissing(
            msg("there is no IPMP group {interface}", interface=p.interface), msg("ipmpstat -g lists them")
        )
    state, members = groups[p.interface]
    unusable = " ".join(re.findall(r"\[(.*?)\]", members))
    summary = msg("IPMP group {interface} is {state}", interface=p.interface, state=state) + (
        "; " + msg("unusable: {interfaces}", interfaces=unusable) if unusable else ""
    )
    if state == "failed":
        raise CheckFailed(summary)
    if state != "ok":
        call.warn(summary)
    return summary
