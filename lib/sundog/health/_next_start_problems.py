"""Converts the findings of a group's owner to problems of the cluster's health."""

from collections.abc import Iterator, Sequence

from sundog.core.group.readiness import WARNING, ZONE_OUTDATED, Finding
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem, join_names
from sundog.messages import join, msg

_MAX_FINDINGS = 3


def describe_findings(group: str, node: str, findings: Sequence[Finding], ledger: Ledger) -> Iterator[Problem]:
    """Yield one problem for each resource with findings, and one for those of the whole group."""
    by_resource: dict[str, list[Finding]] = {}
    for merged in _merge_outdated_zones(findings):
        by_resource.setdefault(merged.resource, []).append(merged)
    for resource, found in by_resource.items():
        name = f"{group}.{resource}" if resource else group
        shown = found[:_MAX_FINDINGS]
        text = join("; ", (finding.text for finding in shown))
        remedies = list(dict.fromkeys(finding.remedy for finding in shown if finding.remedy))
        if found[_MAX_FINDINGS:]:
            text = msg("{names} and {count} more", names=text, count=len(found) - _MAX_FINDINGS)
        if found[_MAX_FINDINGS:] or not remedies:
            remedies.append(msg("see 'sundog preflight {group}'", group=group))
        is_suspended = maintenance.find_suspension(ledger.maintenance, group) is not None
        yield Problem(
            "next-start-at-risk",
            name,
            node,
            msg("the next start of {name} is at risk: {text}", name=name, text=text),
            join("; ", remedies),
            group,
            planned=is_suspended or resource in maintenance.suspended_parts(ledger.maintenance, group),
        )


def _merge_outdated_zones(findings: Sequence[Finding]) -> list[Finding]:
    """An update of the host outdates all its zones at once, so that is one finding of the group."""
    merged = [finding for finding in findings if finding.code != ZONE_OUTDATED]
    names = [finding.resource for finding in findings if finding.code == ZONE_OUTDATED]
    if names:
        text = msg("the core packages of these zones differ from those of their host: {names}", names=join_names(names))
        remedy = msg("run 'sundog upgrade --os', which updates the zones after the last node")
        merged.append(Finding(ZONE_OUTDATED, "", WARNING, text, remedy))
    return merged
