"""The headline of a takeover's incident, and the steps that remain once the sites have reconnected. Pure."""

from collections.abc import Iterator

from sundog.incident.model import Incident, Takeover
from sundog.incident.outcome_sentences import join_names
from sundog.messages import msg


def describe_takeover(takeover: Takeover) -> Iterator[str]:
    template = (
        msg("abandoned takeover at site {site} by {user}")
        if takeover.abandoned
        else msg("takeover at site {site} by {user}")
    )
    yield template.format(site=takeover.site, user=takeover.user)
    if takeover.double_runs:
        groups = list(dict.fromkeys(run.group for run in takeover.double_runs))
        yield msg("split brain: {groups} ran at both sites", groups=join_names(groups))


def list_takeover_steps(incident: Incident, takeover: Takeover) -> Iterator[str]:
    """While the sites are apart, only the status knows whether the takeover can still be abandoned."""
    if takeover.abandoned:
        if takeover.double_runs:
            yield msg(
                "no restore is needed: the writes at site {site} have become kept data; see 'sundog replica list'",
                site=takeover.site,
            )
        return
    # A group that has returned may have been restored. The kept data of that time is then the other site's.
    restorable = {
        affected.group: affected
        for affected in incident.groups
        if affected.has_replica_loss and affected.group not in takeover.returned
    }
    for outcome in restorable.values():
        for run in outcome.double_runs:
            yield msg(
                "the writes of {group} on {node} during the split brain are kept data: find them by their time with "
                "'sundog replica list {group}', and to serve them instead of the present data, run "
                "'sundog replica restore {group} DATASET --node {node}'",
                group=outcome.group,
                node=next((node for node in run["nodes"] if node != outcome.node), "NODE"),
            )
    others = sorted({run.group for run in takeover.double_runs}.difference(restorable))
    if others:
        yield msg("check the data of {group}, because each copy may have accepted writes", group=join_names(others))
    is_away = any(affected.group not in takeover.returned for affected in incident.groups)
    if is_away and incident.ended and not incident.is_open and not all(node.removed for node in incident.nodes):
        yield msg(
            "to fail back when the copies are in step, run 'sundog site switchover {site}'",
            site=takeover.lost_sites[0] if len(takeover.lost_sites) == 1 else "SITE",
        )
