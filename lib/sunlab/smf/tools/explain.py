"""svcs -x: prints why an instance is not running, and which instances it blocks (svcs's explain.c)."""

import signal
import time
from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, NamedTuple

from sunlab.smf.command_line import resolve_operands
from sunlab.smf.configd.fmri import parse
from sunlab.smf.configd.properties import first_value
from sunlab.smf.configd.repository import Instance
from sunlab.smf.tools import listing
from sunlab.smf.tools.causes import CauseAnalysis, InstanceNode

if TYPE_CHECKING:
    from sunlab.smf.request import Reply
    from sunlab.smf.startd_interface import Startd

BY_EXIT = {95: "$SMF_EXIT_ERR_FATAL", 96: "$SMF_EXIT_ERR_CONFIG"}
#: The texts of strsignal(3C) that differ on Linux.
SIGNALS = {
    signal.SIGABRT: "Abort",
    signal.SIGSEGV: "Segmentation Fault",
    signal.SIGBUS: "Bus Error",
    signal.SIGFPE: "Arithmetic Exception",
    signal.SIGILL: "Illegal Instruction",
    signal.SIGPIPE: "Broken Pipe",
    signal.SIGALRM: "Alarm Clock",
    signal.SIGUSR1: "User Signal 1",
    signal.SIGUSR2: "User Signal 2",
}
SUMMARIES = {
    "administrative_request": "was taken down for maintenace by an administrator.",  # sic
    "dependency_cycle": "completed a dependency cycle.",
    "fault_threshold_reached": "is not running because a method failed repeatedly.",
    "invalid_dependency": "has an invalid dependency.",
    "invalid_restarter": "has an invalid restarter.",
    "method_failed": "is not running because a method failed.",
    "none": "is not running for an unknown reason.",
    "restarting_too_quickly": "was restarting too quickly.",
}
WIDTH = 80


class Explanation(NamedTuple):
    reason: str  # lines after "Reason: "
    code: str  # after SMF-8000-
    path: str = ""  # the root cause, to which -v prints the path


def run(startd: "Startd", operands: list[str], options: Collection[str], reply: "Reply") -> int:
    all_matched = True
    analysis = CauseAnalysis(startd.repository)
    if operands:
        instances, all_matched = resolve_operands(startd.repository, operands, reply, "svcs")
        nodes = [analysis.node(instance) for instance in instances]
    else:
        nodes = sorted(analysis.causes.values(), key=lambda n: (-len(analysis.impact(n)), n.fmri))
    for number, node in enumerate(nodes):
        if number:
            reply.out("")
        for text in format_instance(startd, analysis, node, options):
            reply.out(text)
    return 0 if all_matched else 1


def format_instance(
    startd: "Startd", analysis: CauseAnalysis, node: InstanceNode, options: Collection[str]
) -> Iterator[str]:
    verbose = "v" in options
    yield f"{node.fmri} ({listing.common_name(node.instance) or '?'})"
    if "z" in options or "Z" in options:
        yield f"  Zone: {startd.zone}"
    yield f" State: {node.state} since {time.strftime('%a %b %e %H:%M:%S %Y', time.localtime(node.since))}"
    for cause in explain_state(analysis, node):
        yield f"Reason: {cause.reason}"
        yield f"   See: {startd.platform.messages}SMF-8000-{cause.code}"
        if cause.path and verbose:
            yield f"  Path: {node.fmri}"
            for depth, hop in enumerate(analysis.path(node, cause.path), 1):
                yield f"        {' ' * 2 * depth}{hop.fmri}"
    yield from _format_references(node.instance, verbose)
    if node.logfile:
        yield f"   See: {node.logfile}"
    yield from _format_impact(node, analysis.impact(node), verbose)


def _format_references(instance: Instance, verbose: bool) -> Iterator[str]:
    view = instance.running()
    for name, group in view.items():
        if name.startswith("tm_man_"):
            title = first_value(view, name, "title")
            section = first_value(view, name, "section")
            path = first_value(view, name, "manpath", ":default").replace(":default", "/usr/share/man")
            yield f"   See: man -M {path} -s {section} {title}" if verbose else f"   See: {title}({section})"
        elif name.startswith("tm_doc_") and group.type == "template":
            yield f"   See: {first_value(view, name, 'uri')}"


def _format_impact(node: InstanceNode, impact: list[InstanceNode], verbose: bool) -> Iterator[str]:
    if not impact:
        yield "Impact: None." if node.is_running else "Impact: This service is not running."
        return
    text = "1 dependent service is" if len(impact) == 1 else f"{len(impact)} dependent services are"
    yield f"Impact: {text} not running" + (":" if verbose else ".  (Use -v for list.)")
    if verbose:
        yield from (f"        {dependent.fmri}" for dependent in impact)


# --- reasons


def explain_state(analysis: CauseAnalysis, node: InstanceNode) -> list[Explanation]:
    if node.state == "online":
        return []
    if node.state == "uninitialized":
        return [_explain_uninitialized(analysis, node)]
    if node.state == "disabled":
        return [_explain_disabled(node)]
    if node.state == "maintenance":
        return [_explain_maintenance(node)]
    if node.state == "degraded":
        return [Explanation("Degraded by an administrator.", "DX")]
    if node.next == "online":
        return [Explanation("Start method is running.", "C4")]
    if node.next != "none":
        return [Explanation(f"Transitioning to state {node.next}.", "PH")]
    return _explain_offline(analysis, node)


def _explain_uninitialized(analysis: CauseAnalysis, node: InstanceNode) -> Explanation:
    name = parse(node.restarter)
    restarter = analysis.repository.find(name) if name is not None else None
    if name is None:
        return Explanation(f'Restarter "{node.restarter}" is invalid.', "2A")
    if not isinstance(restarter, Instance):
        return Explanation(f'Restarter "{node.restarter}" does not exist.', "3P")
    if analysis.node(restarter).is_running:
        return Explanation(f"Restarter {node.restarter} has not initialized service state.", "4D")
    return Explanation(f"Restarter {node.restarter} is not running.", "5H")


def _explain_disabled(node: InstanceNode) -> Explanation:
    comment = first_value(node.instance.groups, "general_ovr" if node.temporary else "general", "comment")
    tail = f": {comment}" if comment else "."
    return (
        Explanation(f"Temporarily disabled by an administrator{tail}", "1S")
        if node.temporary
        else Explanation(f"Disabled by an administrator{tail}", "05")
    )


def _explain_maintenance(node: InstanceNode) -> Explanation:
    fixed = {
        "administrative_request": Explanation("Maintenance requested by an administrator.", "63"),
        "service_request": Explanation("Maintenance requested by another service.", "R4"),
        "restarting_too_quickly": Explanation("Restarting too quickly.", "L5"),
        "dependency_cycle": Explanation("Completes a dependency cycle.", "HP"),
        "invalid_dependency": Explanation("Has invalid dependency.", "JA"),
        "invalid_restarter": Explanation(f'Restarter "{node.restarter}" is invalid.', "2A"),
        "none": Explanation(f"Restarter {node.restarter} gave no explanation.", "9C"),
    }
    if node.aux in fixed:
        return fixed[node.aux]
    if node.aux not in ("fault_threshold_reached", "method_failed"):
        return Explanation("Unknown.", "AR")
    repeated = node.aux == "fault_threshold_reached"
    if not node.status:
        return Explanation("Method failed repeatedly." if repeated else "Method failed.", "8Q")
    ended = _describe_wait_status(node.status)
    return Explanation(f"Start method failed repeatedly, last {ended}." if repeated else f"Start method {ended}.", "KS")


def _describe_wait_status(status: int) -> str:
    """Describe a wait status."""
    code = status >> 8
    number = status & 0x7F
    if not number:
        return f"exited with {BY_EXIT[code]}" if code in BY_EXIT else f"exited with status {code}"
    known = number in SIGNALS or number < signal.SIGRTMIN
    name = SIGNALS.get(number) or signal.strsignal(number)  # type: ignore[call-overload]
    if status & 0x80:
        return f"dumped core on {name} ({number})" if known else f"dumped core signal {number}"
    return f"died on {name} ({number})" if known else f"died on signal {number}"


def _explain_offline(analysis: CauseAnalysis, node: InstanceNode) -> list[Explanation]:
    """Return the reasons of an offline instance: its absent dependencies, then the root cause of each chain."""
    causes = node.causes or {}
    if not node.absent and list(causes) == [node.fmri]:
        if node.restarter_bad:
            problem, code = {"invalid": ("is invalid", "2A"), "absent": ("does not exist", "3P")}[node.restarter_bad]
            return [Explanation(f'Restarter "{node.restarter}" {problem}.', code)]
        return [Explanation("Unknown.", "AR")]
    result = [Explanation(f"Dependency {entity} is absent.", "E2") for entity in node.absent]
    for name in causes:
        if name == node.fmri:
            continue
        other = analysis.nodes[name]
        if other.is_running:
            result.append(Explanation(f"Service {name} is running.", "FJ", name))
            continue
        text = f"Service {name} {_summarise_cause(other)}"
        if len(f"Reason: {text}") > WIDTH:
            text = f"Service {name}\n        {_summarise_cause(other)}"
        result.append(Explanation(text, "GE", name))
    return result


def _summarise_cause(node: InstanceNode) -> str:
    if node.state == "disabled":
        return "is temporarily disabled." if node.temporary else "is disabled."
    if node.state == "offline":
        if node.absent:
            return "has missing dependencies."
        return "is starting." if node.next == "online" else "is offline."
    if node.state == "maintenance":
        return SUMMARIES.get(node.aux, "requires maintenance.")
    return "is uninitialized."
