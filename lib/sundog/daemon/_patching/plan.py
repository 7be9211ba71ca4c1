"""Chooses the order of a patch run, and forecasts its switchovers with the leader's own rules. Pure."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.readiness import ZONE_OUTDATED, Finding, collect_facts
from sundog.core.lead.failback import choose_home, preferred_nodes
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger.ledger import Ledger
from sundog.core.placement import _start_outlook
from sundog.core.placement._start_outlook import Outlook
from sundog.core.placement.constraints import NodeConditions, assume_available, assume_consent
from sundog.core.placement.forecast import run_forecast
from sundog.core.placement.state_transitions import begin_stop
from sundog.daemon.config_changes.group_request_preview import simulate_drain
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.status._patch_progress import is_drained_by_run
from sundog.errors import SundogError
from sundog.messages import join, msg

Findings = Mapping[str, Mapping[str, Sequence[Finding]]]
_CURED_BY_UPDATE = ("installation-differs", ZONE_OUTDATED)


class Switchover(NamedTuple):
    group: str
    source: str
    target: str
    is_failback: bool = False


def order_nodes(ledger: Ledger, nodes: Collection[str]) -> tuple[str, ...]:
    """Return the nodes with the fewest groups first. The node at which an earlier run has stopped precedes them."""
    owners = [owner(ledger, name) for name in ledger.groups]
    return tuple(sorted(nodes, key=lambda node: (not is_drained_by_run(ledger, node), owners.count(node), node)))


def forecast_switchovers(cluster: Cluster, nodes: NodeConditions, ledger: Ledger, run: PatchRun) -> list[Switchover]:
    """Return the switchovers of the drains, and then the failbacks. Raises SundogError if a node cannot be emptied.

    A switchover may cost applications, which `list_outages` names.
    """
    switchovers: list[Switchover] = []
    for node in run.nodes:
        ledger = replace(ledger, patch=replace(run, node=node))
        targets, stays = simulate_drain(cluster, assume_consent(nodes), ledger, node)
        stays.update({name: msg("it would stop") for name, target in targets.items() if target is None})
        if stays:
            groups = join("; ", (f"{name}: " + reason for name, reason in stays.items()))
            raise SundogError(
                msg("the other nodes cannot carry the groups of {node}: {groups}", node=node, groups=groups),
                msg("make another node ready for each group, or stop it with 'sundog group offline GROUP'"),
                code="no-node",
            )
        switchovers += [Switchover(name, node, target) for name, target in targets.items() if target]
        ledger = _move_groups(cluster, nodes, ledger, node, targets)
        if is_drained_by_run(ledger, node):
            nodes = assume_available(nodes, [node])
    for name, source in {switchover.group: switchover.target for switchover in switchovers}.items():
        group = cluster.groups[name]
        home = choose_home(group, nodes, ledger, preferred_nodes(group, source))
        if home is not None and group.failback == "automatic":
            switchovers.append(Switchover(name, source, home, is_failback=True))
    return switchovers


def list_outages(
    cluster: Cluster, run: PatchRun, move: Switchover, found: Findings, nodes: NodeConditions
) -> tuple[dict[str, Outlook], dict[str, Outlook]]:
    """Return the serving applications that the move would cost, as `split_outages` does.

    `found` has fresh findings by node and group.
    """
    findings = found.get(move.target, {}).get(move.group, ())
    if move.target in run.nodes[: run.nodes.index(move.source)]:  # its update comes first
        findings = [finding for finding in findings if finding.code not in _CURED_BY_UPDATE]
    of_target = collect_facts((finding for finding in findings if finding.resource_start), node=move.target)
    return _start_outlook.split_outages(cluster.groups[move.group], of_target, nodes.find_owner_facts(move.group))


def list_unready(run: PatchRun, found: Findings) -> list[dict[str, str]]:
    """Return the findings that will keep a node from passing the step `verify`, unless its update repairs them."""
    return [
        {"node": node, "group": group, "reason": finding.text, "remedy": finding.remedy}
        for node in run.nodes
        for group, findings in found.get(node, {}).items()
        for finding in findings
        if finding.is_obstacle and finding.code not in _CURED_BY_UPDATE
    ]


def _move_groups(
    cluster: Cluster, nodes: NodeConditions, ledger: Ledger, node: str, targets: Mapping[str, str | None]
) -> Ledger:
    cause = Cause(codes.DRAINED, node)
    stopping = {name: begin_stop(ledger.groups[name], cause, target, True) for name, target in targets.items()}
    return run_forecast(cluster, nodes, ledger.with_groups(stopping))[0]
