"""Asks whether resources are active on this host, by their types or by an operator's probe command. Calls block."""

from typing import Any, Mapping, Optional, Sequence

from sundog import resource
from sundog.config.model import Resource
from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Condition
from sundog.solaris.host import Host
from sundog.solaris.run import Done, Run

#: A resource, and the identities that the ledger has for its group.
Question = tuple[Resource, Mapping[str, str]]


def check_resources(host: Host, questions: Sequence[Question]) -> dict[int, Optional[Activity]]:
    """Return the answers by the position of their questions. A check that fails has no answer."""
    answers = {}
    for position, (one, known) in enumerate(questions):
        try:
            answers[position] = resource.module(one.type).activity(host, one.params, known)
        except Exception:  # noqa: BLE001 (the preflight reports a failing command or a defective type)
            continue
    return answers


def probe_command(one: Resource) -> str:
    """Return the operator's probe command if it may run where the resource is stopped, else ""."""
    command = _hook(one, "probe_command")
    return str(command(one.params)) if command is not None and one.watch.on and one.watch.standby else ""


def has_check(one: Resource) -> bool:
    """Can its type tell whether it is active here?"""
    return one.watch.standby and _hook(one, "activity") is not None


def run_probe(run: Run, one: Resource) -> Optional[bool]:
    """Run the probe command. Return whether it says that the resource runs, or None if it cannot tell."""
    try:
        condition = resource.module(one.type).probe(_ProbeHost(run, one.watch.within_s), one.params).condition
    except Exception:  # noqa: BLE001 (as above)
        return None
    return {Condition.ONLINE: True, Condition.OFFLINE: False}.get(condition)


def _hook(one: Resource, name: str) -> Any:
    """A type that cannot be loaded has no hooks, and must not end the coordinator."""
    try:
        return resource.hook(one.type, name)
    except ConfigProblem:
        return None


class _ProbeHost(Host):
    """A host on which an operator's command has the time of one health check."""

    def __init__(self, run: Run, within_s: float) -> None:
        super().__init__(run)
        self._within_s = within_s

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> Done:
        return super().run_as(user, argv, timeout_s=min(timeout_s, self._within_s))
