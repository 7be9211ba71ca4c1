"""The answer to "could this group start on that node now?": a list of findings, which is empty if it could.

resource/_callers/preflight.py finds those of the resources, and daemon/_readiness/ adds those of the node.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any, NamedTuple

from sundog.core.ledger._start_facts import StartFacts
from sundog.messages import join, msg

#: Severities.
ERROR = "error"  # the start would fail, or would be refused
UNKNOWN = "unknown"  # a check could not be made
WARNING = "warning"  # the group would start, but the node needs a repair
NOTICE = "notice"  # the group would start, but a resource lacks something that it can do without

#: The starts to which a finding applies.
ANY_START = "any"
FAILOVER = "failover"  # the owner is lost, and has not stopped the group
SWITCHOVER = "switchover"  # the owner has stopped the group

#: What a warning means for the start of its own resource. The group starts without that resource, or runs already.
FAILS_HERE = "fails-here"
FAILS_EVERYWHERE = "fails-everywhere"  # the cause is on the group's storage, or in its configuration
DOUBTFUL = "doubtful"

#: The codes on which Sundog itself decides. docs/reference/failover-tests.md lists all codes.
ACTIVE_HERE = "active-here"
ADOPTABLE = "adoptable"
CANNOT_FENCE = "cannot-fence"
CONFLICT = "conflict"
DATA_MISSING = "data-missing"
LINK_DOWN = "link-down"
NO_TIE_BREAKER = "no-tie-breaker"
NOT_CHECKED = "not-checked"
SECRET_OUTDATED = "secret-outdated"
USER_REQUIRED = "user-required"
ZONE_EDITED = "zone-edited"
ZONE_OUTDATED = "zone-outdated"

#: Hints are resource identities that serve only the standbys' checks. For a "program", the latest report counts.
_HINT_PREFIX = "program hint "
#: The ledger of a larger cluster has no room for hints.
MAX_GROUPS_WITH_HINTS = 100


class Finding(NamedTuple):
    """One result of a readiness check. `resource` is empty if it concerns the node or the whole group."""

    code: str
    resource: str
    severity: str
    text: str
    remedy: str = ""
    applies_to: str = ANY_START
    resource_start: str = ""  # FAILS_HERE, FAILS_EVERYWHERE or DOUBTFUL; empty if the severity says it all

    def prevents(self, start: str = ANY_START) -> bool:
        """Return whether a start of this kind is certain to fail. By default, whether every start is."""
        return self.severity == ERROR and self.applies_to in (ANY_START, start)

    @property
    def planned_start(self) -> str:
        """What the finding means for a planned start of its resource, in the terms of `resource_start`."""
        if self.prevents(SWITCHOVER):
            return FAILS_HERE
        return DOUBTFUL if self.severity == UNKNOWN else self.resource_start

    @property
    def is_obstacle(self) -> bool:
        """Whether every start would fail, or might. The node is then not ready.

        The owner's hint of `user-required` forbids a switchover. A failover is tried, but would probably fail too.
        """
        return self.severity in (ERROR, UNKNOWN) and (self.applies_to == ANY_START or self.code == USER_REQUIRED)

    @property
    def is_resource_warning(self) -> bool:
        return self.severity == WARNING and bool(self.resource)

    @property
    def is_tolerated(self) -> bool:
        """Whether no start depends on a repair. A warning about fencing may still hold up a failover."""
        return self.severity in (WARNING, NOTICE) and self.applies_to == ANY_START

    @property
    def advice(self) -> str:
        """The text with its remedy."""
        return msg("{what}; {remedy}", what=self.text, remedy=self.remedy) if self.remedy else self.text

    def __str__(self) -> str:
        return msg("{name}: {text}", name=self.resource, text=self.advice) if self.resource else self.advice


def describe_findings(findings: Iterable[Finding]) -> str:
    return join("; ", map(str, findings))


def describe_obstacles(found: Mapping[str, Iterable[Finding]]) -> dict[str, str]:
    """Return the groups for which the node is not ready, each with the reasons."""
    reasons = {
        name: describe_findings(finding for finding in findings if finding.is_obstacle)
        for name, findings in found.items()
    }
    return {name: reason for name, reason in reasons.items() if reason}


def collect_facts(findings: Iterable[Finding], down: Collection[str] = (), node: str = "") -> StartFacts:
    """Return what one node's findings about a group say about a planned start. The first of a resource counts.

    Each remedy names `node`, which has made the findings, because the reader may be on any other.
    """
    causes: dict[str, dict[str, str]] = {FAILS_HERE: {}, FAILS_EVERYWHERE: {}, DOUBTFUL: {}}
    for finding in findings:
        cause = finding.advice
        if node and finding.remedy:
            cause = msg("{what}; repair on {node}: {remedy}", what=finding.text, node=node, remedy=finding.remedy)
        causes.get(finding.planned_start, {}).setdefault(finding.resource, cause)
    return StartFacts(causes[FAILS_HERE], causes[FAILS_EVERYWHERE], causes[DOUBTFUL], down)


def without_repeats(findings: Iterable[Finding]) -> list[Finding]:
    """Keep the first of the findings that several checks have made."""
    first: dict[tuple[str, str], Finding] = {}
    for finding in findings:
        first.setdefault((finding.resource, finding.advice), finding)
    return list(first.values())


def hint_key(subject: str) -> str:
    return _HINT_PREFIX + subject


def limit_hints(identities: Mapping[str, str], group_count: int) -> Mapping[str, str]:
    """Return the identities for which the ledger has room."""
    if group_count <= MAX_GROUPS_WITH_HINTS:
        return identities
    return {key: value for key, value in identities.items() if not key.startswith(_HINT_PREFIX)}


def not_checked(reason: str, remedy: str = "") -> Finding:
    return Finding(NOT_CHECKED, "", UNKNOWN, reason, remedy)


def read_finding(plain: Mapping[str, Any]) -> Finding:
    """Reverse `Finding._asdict`. Fields of later versions are ignored."""
    return Finding(**{field: str(plain[field]) for field in Finding._fields if field in plain})
