"""Data links through dladm(8): physical ones, VNICs, aggregations, etherstubs."""
from typing import Set

from sundog.solaris.columns import fields
from sundog.solaris.run import CommandFailed, Run

DLADM = "/usr/sbin/dladm"
LOOK_S = 30.0


def links(run: Run) -> Set[str]:
    """Their names. Raises CommandFailed."""
    done = run([DLADM, "show-link", "-p", "-o", "link"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return {fields(line)[0] for line in done.out.splitlines() if line}
