"""Describes a patch run, and what keeps it from its next step. Pure."""

from collections.abc import Mapping

from sundog._interfaces.resource_type import ResourceType, load_type
from sundog.config.model import Group, Resource
from sundog.control.replies._patching import PatchStatus
from sundog.core.ledger import _patch_run
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.maintenance import find_drain
from sundog.messages import join, msg

_STEP_TEXTS = {
    _patch_run.CHECK: msg("checking that the other nodes can carry the groups of {node}"),
    _patch_run.DRAIN: msg("draining {node}"),
    _patch_run.UPDATE: msg("updating {node} into a new boot environment"),
    _patch_run.REBOOT: msg("rebooting {node}"),
    _patch_run.VERIFY: msg("waiting until {node} is ready for its groups"),
    _patch_run.RESOURCES: msg("updating the zones on {node}"),
}


def is_drained_by_run(ledger: Ledger, node: str) -> bool:
    drain = find_drain(ledger.maintenance, node)
    return drain is not None and drain.reason == _patch_run.DRAIN_REASON


def list_packaged(group: Group) -> list[Resource]:
    """Return the group's resources that have packages of their own."""
    return [resource for resource in group.resources if load_type(resource.type).defines(ResourceType.prepare_update)]


def list_updatable(group: Group, files: Mapping[str, str]) -> list[Resource]:
    """Return the group's resources whose packages a run can update. `files` are those of the configuration."""
    return [
        resource for resource in list_packaged(group) if load_type(resource.type).can_update(resource.params, files)
    ]


def summarise(run: PatchRun) -> str:
    """Return the step in progress, or the result."""
    step = _STEP_TEXTS.get(run.step, "{node}").format(node=run.node)
    if run.state == _patch_run.FAILED:
        return msg("patching has stopped while {step}", step=step)
    if run.state == _patch_run.DONE:
        return msg(
            "patching is complete; nodes updated: {nodes}; zones updated: {zones}",
            nodes=len(run.nodes),
            zones=run.updated_resources,
        )
    return step


def describe_run(ledger: Ledger, run: PatchRun, is_node_up: bool = True) -> PatchStatus:
    """Return the field `patch` of the status. `is_node_up` is about the node whose turn it is."""
    is_node_lost = _patch_run.must_be_up(run, run.node) and not is_node_up
    steps = {**dict.fromkeys(run.unpatched, "waiting"), **dict.fromkeys(run.unpatched[:1], run.step)}
    return {
        "state": run.state,
        "by": run.by,
        "since": run.since,
        "changed_at": run.changed_at,
        "node": run.node,
        "step": run.step,
        "node_lost": is_node_lost,
        "text": msg("waiting for {node}, which is down", node=run.node) if is_node_lost else summarise(run),
        "problem": "" if is_node_lost else run.problem,
        "remedy": describe_remedy(ledger, run) if run.state == _patch_run.FAILED else "",
        "nodes": [
            {"node": node, "step": steps.get(node, "done"), "boot_environment": name}
            for node, name in zip(run.nodes, run.boot_environments)
        ],
        "updated_resources": run.updated_resources,
    }


def describe_remedy(ledger: Ledger, run: PatchRun) -> str:
    """Return the next steps after a failure, with the way back for the nodes that the run may have changed."""
    previous = dict(zip(run.nodes, run.boot_environments))
    commands = {node: f"beadm activate {name}" for node, name in previous.items()}
    steps = [run.remedy]
    if run.node in commands and run.step == _patch_run.UPDATE:
        text = msg("{node} has not rebooted, and '{command}' there discards any update")
        steps.append(text.format(node=run.node, command=commands[run.node]))
    elif run.node in commands and run.step in (_patch_run.REBOOT, _patch_run.VERIFY):
        text = msg("to go back, boot {node} from {name} in its boot loader, and run '{command}' there")
        steps.append(text.format(node=run.node, name=previous[run.node], command=commands[run.node]))
    if patched := [f"{node}: {command}" for node, command in commands.items() if node not in run.unpatched]:
        text = msg(
            "to take a patched node back, drain it, activate its previous boot environment and reboot it ({commands})"
        )
        steps.append(text.format(commands=", ".join(patched)))
    if is_drained_by_run(ledger, run.node):
        steps.append(msg("'sundog node resume {node}' ends its drain", node=run.node))
    return join("; ", filter(None, [*steps, msg("to continue, repeat 'sundog upgrade --os'")]))
