"""svcadm -s: checks whether an instance has reached the requested state, and whether it still can (svcadm.c
wait_fmri_*, synch.c).

On Solaris 11.4, svcadm(8) also accepts -s for restart, refresh, clear and mark, and waits until the restarter has
finished the action.
"""

import os
from typing import TYPE_CHECKING

from sunlab.smf.command_line import find_instances
from sunlab.smf.configd.fmri import MASTER, parse
from sunlab.smf.configd.properties import first_value, values
from sunlab.smf.configd.repository import Instance, Repository, Service
from sunlab.smf.milestone import is_enabled
from sunlab.smf.restarter.instance_spec import FILE

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

WAIT = -1
EXIT_UNREACHABLE = 3  # the instance itself cannot reach the state
EXIT_UNSATISFIED = 4


def run(startd: "Startd", request: "Request", reply: "Reply") -> int:
    """Check the instances once. Return the exit status 0, 3 or 4, or -1 if the client must check again.

    The first argument is enable, disable, restart, refresh, clear or the state given to mark. The others are the
    operands.
    """
    wanted = request.args[0]
    statuses = []
    for pattern in request.args[1:]:
        for instance in find_instances(startd.repository, pattern):
            unit = startd.machine.units.get(str(instance.fmri))
            moving = unit is not None and unit.in_transition
            # wait_fmri_disabled of illumos takes maintenance for one more state on the way.
            moving = moving or (wanted == "disable" and startd.platform.disable_waits_in_maintenance)
            status, message = check_progress(Potential(startd.repository), instance, wanted, moving)
            if message:
                reply.err("svcadm: " + message.replace("%", f'"{instance.fmri}"'))
            statuses.append(status)
    failed = [s for s in statuses if s > 0]
    if failed:
        return min(failed)
    return WAIT if WAIT in statuses else 0


def check_progress(potential: "Potential", instance: Instance, wanted: str, moving: bool) -> tuple[int, str]:
    """Return the status for one instance, and a message in which % stands for the instance."""
    state = first_value(instance.groups, "restarter", "state")
    if wanted not in ("enable", "disable"):
        if moving or state == "uninitialized":
            return WAIT, ""
        if state == wanted or (wanted == "refresh" and state != "maintenance"):
            return 0, ""
        if wanted in ("maintenance", "degraded"):
            return EXIT_UNREACHABLE, f"Instance % is {state}."
        wanted = "disable" if wanted == "clear" and not is_enabled(instance) else "enable"
    if wanted == "disable" and state == "disabled":
        return 0, ""
    if wanted == "enable" and state in ("online", "degraded"):
        return 0, ""
    if state == "maintenance" and (wanted == "enable" or not moving):
        return EXIT_UNREACHABLE, "Instance % is in maintenance state."
    if is_enabled(instance) != (wanted == "enable"):
        return (
            EXIT_UNREACHABLE,
            f"Instance % has been {'disabled' if wanted == 'enable' else 'enabled'} by another entity.",
        )
    if not potential.can_restarter_run(instance):
        return EXIT_UNSATISFIED, (
            "Instance % has unsatisfied dependencies."
            if wanted == "enable"
            else "Restarter for instance % is unavailable."
        )
    if wanted == "enable" and not moving and not potential.can_come_online(instance):
        return EXIT_UNSATISFIED, "Instance % has unsatisfied dependencies."
    return WAIT, ""


class Potential:
    """Decides whether instances can still come online without an administrator.

    An absent service does not rule that out, because it may yet be created.
    """

    def __init__(self, repository: Repository) -> None:
        self.repository = repository

    def can_come_online(self, instance: Instance, seen: frozenset[str] = frozenset()) -> bool:
        name = str(instance.fmri)
        view = instance.running()
        groups = [group for group in view if view[group].type == "dependency"]
        return name in seen or (
            self.can_restarter_run(instance)
            and all(self._can_satisfy_group(instance, group, seen | {name}) for group in groups)
        )

    def can_restarter_run(self, instance: Instance) -> bool:
        """Return whether the instance's restarter can run.

        Unlike an absent dependency, an absent restarter rules that out.
        """
        name = parse(first_value(instance.current(), "general", "restarter") or MASTER)
        restarter = self.repository.find(name) if name is not None else None
        if isinstance(restarter, Service):
            restarter = next(iter(restarter.instances.values()), None)
        return (
            isinstance(restarter, Instance)
            and is_enabled(restarter)
            and (first_value(restarter.groups, "restarter", "state") != "maintenance")
        )

    def _can_satisfy_group(self, instance: Instance, name: str, seen: frozenset[str]) -> bool:
        view = instance.running()
        grouping = first_value(view, name, "grouping")
        entities = values(view, name, "entities")
        results = [self._can_satisfy_entity(entity, grouping, seen) for entity in entities]
        return any(results) or not results if grouping == "require_any" else all(results)

    def _can_satisfy_entity(self, entity: str, grouping: str, seen: frozenset[str]) -> bool:
        exclude = grouping == "exclude_all"
        optional = grouping == "optional_all"
        if entity.startswith("file:"):
            path = entity[len(FILE) :] if entity.startswith(FILE) else entity[len("file:") :].replace("//", "/", 1)
            return os.path.exists(path) != exclude
        name = parse(entity)
        target = self.repository.find(name) if name is not None else None
        if target is None:
            return not exclude
        if isinstance(target, Instance):
            return self._can_satisfy_instance(target, exclude, optional, seen)
        results = [
            self._can_satisfy_instance(instance, exclude, optional, seen) for instance in target.instances.values()
        ]
        return all(results) if exclude else any(results) or (optional and not results)

    def _can_satisfy_instance(self, instance: Instance, exclude: bool, optional: bool, seen: frozenset[str]) -> bool:
        state = first_value(instance.groups, "restarter", "state")
        if not is_enabled(instance) or state == "maintenance":
            return optional or exclude
        if exclude:
            return False
        return optional or state in ("online", "degraded") or self.can_come_online(instance, seen)
