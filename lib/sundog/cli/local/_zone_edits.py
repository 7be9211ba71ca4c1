"""Carries out `sundog group add` for zones that the group has: adopts or discards their changes with zonecfg."""

from __future__ import annotations

from collections.abc import Sequence

from sundog.cli.parts import config_change, dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import APPLY_TIMEOUT_S
from sundog.messages import join, msg


def resolve_edits(
    session: Session, group: str, zones: Sequence[str], node: str, discard: bool, dry_run: bool, yes: bool, comment: str
) -> list[str]:
    """Show each zone's edit on `node` or the owner, and resolve it. Return a line for each. Raises SundogError."""
    results = []
    edits = session.facts.setdefault("edits", [])
    for zone in zones:
        request = {"group": group, "zone": zone, "discard": discard, "by": current_user_label(), "comment": comment}
        edit = session.ask(APPLY_TIMEOUT_S, op="zone-edit", **request, node=node, dry_run=True)
        if edit["digest"]:
            edits.append({"zone": zone, "node": edit["node"], "lines": edit["lines"], "warnings": edit["warnings"]})
            session.report(join("\n", edit["lines"]))
        for text in edit["warnings"]:
            session.warn(msg("warning: {text}", text=text))
        names = {"zone": zone, "node": edit["node"]}
        if not edit["digest"]:
            if node or discard:
                results.append(msg("zone {zone} has no change with zonecfg on {node}", **names))
            continue
        if dry_run:
            results.append(msg("zone {zone} has this change on {node}; this dry run has changed nothing", **names))
            continue
        if not yes:
            _confirm(session, zone, edit["node"], discard)
        done = session.ask(APPLY_TIMEOUT_S, op="zone-edit", **request, node=edit["node"], digest=edit["digest"])
        session.record_change(done["changed"])
        if "version" in done:
            session.facts["version"] = done["version"]
        if discard:
            results.append(msg("the change of zone {zone} on {node} is discarded from its next start there", **names))
        else:
            results.append(msg("the change of zone {zone} on {node} is adopted; nothing was restarted", **names))
    return results


def _confirm(session: Session, zone: str, node: str, discard: bool) -> None:
    if not config_change.is_interactive(session):
        raise Failed(msg("nothing was applied"), msg("add --yes to confirm"))
    session.close()
    question = msg("No zone is stopped. Adopt this change of zone {zone} from {node}?", zone=zone, node=node)
    if discard:
        question = msg("No zone is stopped. Discard this change of zone {zone} on {node}?", zone=zone, node=node)
    if not dialogue.confirm(question, err=True):
        raise Failed(msg("nothing was applied"))
