"""Tells which applications of a group serve, from the states of the resources in its owner's verdict."""

from typing import Mapping

from sundog.config.model import Group, Resource
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import FAILED, INTERRUPTED, SERVING, UNVERIFIED
from sundog.core.recovery.retries import transitive_dependencies
from sundog.health._application_sentence import DOWN


def assess_applications(group: Group, resource_states: Mapping[str, str]) -> dict[str, str]:
    """Return SERVING, DOWN or UNVERIFIED for each application. Return {} if the group's own state says as much.

    `resource_states` is that of a `Verdict`. An application serves only if everything that it needs does.
    """
    applications = [one for one in group.resources if _has_clients(one)]
    if len(applications) < 2 or not resource_states:
        return {}
    states = {}
    for application in applications:
        names = {"", application.name, *transitive_dependencies(group, application)}
        found = {resource_states[name] for name in names if name in resource_states}
        if found.isdisjoint((FAILED, INTERRUPTED)):
            states[application.name] = UNVERIFIED if found else SERVING
        else:
            states[application.name] = DOWN
    return states


def is_blame_uncertain(group: Group, failure: Cause) -> bool:
    """Return whether the failure is that of a monitor which restarts nothing, because it may check any application."""
    return any(
        one.name == failure.monitor and one.is_resource_guessed and not one.steps.restarts for one in group.monitors
    )


def _has_clients(resource: Resource) -> bool:
    is_one_shot = getattr(resource.params, "oneshot", None) == "true"
    return resource.recovery_role in ("application", "container") and not is_one_shot
