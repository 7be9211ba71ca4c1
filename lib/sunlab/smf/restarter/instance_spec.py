"""Reads the settings that svc.startd needs from an instance's running snapshot (svc.startd(8), smf_method(7)).

No I/O.
"""

from typing import NamedTuple

from sunlab.smf.configd.fmri import MASTER, parse
from sunlab.smf.configd.properties import NO_LIMIT, Groups, first_value, values

GROUPINGS = ("require_all", "require_any", "optional_all", "exclude_all")
RESTART_ON = ("none", "error", "restart", "refresh")
DURATIONS = {"contract": "contract", "transient": "transient", "child": "child"}
FILE = "file://localhost"


class Dependency(NamedTuple):
    name: str
    grouping: str
    restart_on: str
    entities: tuple[str, ...]  # canonical FMRIs of services or instances, or file://localhost/PATH


class InstanceSpec(NamedTuple):
    duration: str = "contract"  # contract, transient or child
    dependencies: tuple[Dependency, ...] = ()
    invalid: bool = False  # a dependency group cannot be read
    events: frozenset[str] = frozenset(("exit", "signal", "core", "hwerr"))  # contract events that stop the instance
    timeout_retry: bool = True
    critical: tuple[int, float] | None = None  # the instance's own restart limit: (starts, mean gap in seconds)
    restarter: str = MASTER
    stopped_by_kill: bool = False  # its stop method is :kill


_EVENTS = {
    "all": ("exit", "signal", "core", "hwerr"),
    "external_fault": ("signal", "hwerr"),
    "any_fault": ("signal", "core", "hwerr"),
}


def read_spec(view: Groups) -> InstanceSpec:
    duration = first_value(view, "startd", "duration", "contract")
    dependencies = []
    invalid = False
    for name, group in view.items():
        if group.type == "dependency":
            dependency = _read_dependency(view, name)
            invalid = invalid or dependency is None
            if dependency is not None:
                dependencies.append(dependency)
    ignored = first_value(view, "startd", "ignore_error").replace(" ", "").split(",")
    events = frozenset(_EVENTS.get(first_value(view, "start", "restart_on", "all"), _EVENTS["all"])) - frozenset(
        ignored
    )
    count, period = (
        _parse_count(first_value(view, "startd", f"critical_failure_{suffix}")) for suffix in ("count", "period")
    )
    return InstanceSpec(
        duration=DURATIONS.get(duration, "contract"),
        dependencies=tuple(dependencies),
        invalid=invalid,
        events=events,
        # The default applies only if the group exists (libscf.c, libscf_get_method).
        timeout_retry="startd" in view and first_value(view, "startd", "timeout_retry", "true") == "true",
        critical=(count, float(period)) if count and period else None,
        restarter=first_value(view, "general", "restarter") or MASTER,
        stopped_by_kill=first_value(view, "stop", "exec").startswith(":kill"),
    )


def _read_dependency(view: Groups, name: str) -> Dependency | None:
    """Read one dependency group. Return None if its grouping, its restart_on or an FMRI is invalid."""
    grouping = first_value(view, name, "grouping")
    restart_on = first_value(view, name, "restart_on")
    kind = first_value(view, name, "type")
    entities = []
    for text in values(view, name, "entities"):
        if text.startswith("file:"):
            path = text[len("file:") :]
            path = path[len("//localhost") :] if path.startswith("//localhost/") else path.replace("//", "", 1)
            entities.append(FILE + path)
            continue
        fmri = parse(text)
        if fmri is None:
            return None
        entities.append(str(fmri))
    if grouping not in GROUPINGS or restart_on not in RESTART_ON or kind not in ("service", "path"):
        return None
    return Dependency(name, grouping, restart_on, tuple(entities))


def _parse_count(text: str) -> int | None:
    """Parse a whole number. Return None if the property is absent or not a number, which counts as absent."""
    return int(text) if text.isdigit() else None


def timeout_s(view: Groups, method: str) -> float | None:
    """Return the method's timeout in seconds, or None if it has none (0, -1, no property, or not a number)."""
    text = first_value(view, method, "timeout_seconds", "0")
    return None if text == NO_LIMIT else _parse_count(text) or None
