"""Every code of the journal, once: what it says, who says it, and what an operator does about it.

Monitors of other makes match codes, so neither a code nor its number ever changes its meaning; a new one gets the next
number. docs/reference/events.md is written from here (pkg/generate). L is the cluster's `timing.timeout`.
"""

from sundog.codes.access import ACCESS
from sundog.codes.changes import CHANGES
from sundog.codes.cluster import CLUSTER
from sundog.codes.code import ERROR, NOTICE, WARNING, Code
from sundog.codes.fencing import FENCING
from sundog.codes.groups import GROUPS
from sundog.codes.host_monitors import HOST_MONITORS
from sundog.codes.hosts import HOSTS
from sundog.codes.messages import MESSAGES
from sundog.codes.placement import PLACEMENT
from sundog.codes.upkeep import UPKEEP

__all__ = ["CODES", "ERROR", "NOTICE", "SECTIONS", "WARNING", "Code"]

#: Heading of docs/reference/events.md -> its codes.
SECTIONS = {
    "The cluster": CLUSTER,
    "A group's way": GROUPS,
    "Fencing": FENCING,
    "A host and its coordinator": HOSTS,
    "Changes and preflight": CHANGES,
    "Messages between hosts and clusters": MESSAGES,
    "A host's own monitors": HOST_MONITORS,
    "Rights and the console": ACCESS,
    "Time-outs and stopped coordinators": UPKEEP,
    "Placement": PLACEMENT,
}
CODES: dict[str, Code] = {name: code for codes in SECTIONS.values() for name, code in codes.items()}
