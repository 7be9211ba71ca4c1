"""Selects the readiness checks for a new or changed resource."""

from typing import NamedTuple

from sundog.config.model import Group, Resource
from sundog.messages import msg
from sundog.resource._callers.check_kinds import CheckKind


class PlannedResource(NamedTuple):
    """A resource of a configuration that is not active yet, and its situation on this host."""

    group: Group
    resource: Resource
    has_preflight: bool  # False if its previous version is active here, or its file is not written yet
    is_supported: bool  # all its dependencies are running here
    is_unclaimed: bool  # no running group has its exclusive resources

    def select_hooks(self) -> tuple[CheckKind, ...]:
        return (
            *(
                (CheckKind.ADOPTABLE,)
                if self.has_preflight
                else (CheckKind.STATIC_PREREQUISITES, CheckKind.HOST_PREREQUISITES)
            ),
            *((CheckKind.START,) if self.is_supported else ()),
            *((CheckKind.OUTSIDE_USES, CheckKind.MISSING_DATA) if self.is_unclaimed else ()),
        )


def describe_adoption(group: str, text: str) -> str:
    return msg(
        "group {group}: {text}; if it is active on no other host, leave it so, and the group adopts it",
        group=group,
        text=text,
    )
