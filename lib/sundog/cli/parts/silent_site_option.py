"""The requests and the warning of `sundog group online --despite-silent-site`."""

from collections.abc import Sequence

from sundog.cli.parts.command_context import Session
from sundog.cli.parts.group_patterns import match_groups
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Refused
from sundog.messages import join, msg


def end_waits(session: Session, patterns: Sequence[str], node: str, dry_run: bool) -> bool:
    """Start the matching groups that wait for a silent site, and return whether there are any. Raises Refused."""
    status = session.control.status()
    names = match_groups(patterns, status["groups"], status["nodes"])
    awaited = {name: sites for name in names if (sites := status["groups"][name].get("awaited_sites"))}
    if not awaited:
        return False
    risks = join("\n", (_describe_risk(name, sites) for name, sites in awaited.items()))
    if dry_run:
        session.record_change(False)
        session.print_result(risks, {"ok": True, "awaited_sites": awaited})
    else:
        session.warn(risks)
        _request_starts(session, list(awaited), node)
    return True


def _describe_risk(group: str, sites: Sequence[str]) -> str:
    return msg(
        "risk: If site {sites} has taken {group} over, a start makes it run twice. When the sites reconnect, its node "
        "here is reset, and its writes here are not merged.",
        sites=", ".join(sites),
        group=group,
    )


def _request_starts(session: Session, names: list[str], node: str) -> None:
    """The leader refuses a node until a group's dependencies are requested, so this repeats while that helps."""
    while names:
        refusals = {}
        for name in names:
            try:
                session.control.ask(op="start-despite-silent-site", group=name, node=node, by=current_user_label())
                session.record_change()
            except Refused as refused:
                refusals[name] = refused
        if len(refusals) == len(names):
            raise refusals[names[0]]
        names = list(refusals)
