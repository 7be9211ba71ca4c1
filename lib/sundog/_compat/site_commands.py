"""A step of `sundog site` that 0.3.0 had as a function."""

from typing import Mapping

from sundog.cli.parts.command_context import Session
from sundog.cli.site import print_summary
from sundog.control.replies.groups import GroupStatus
from sundog.control.replies.sites import SitePlan
from sundog.procedures import site_groups


def await_groups(
    session: Session, plan: SitePlan, before: Mapping[str, GroupStatus], timeout_s: float, began_at: float
) -> None:
    """Wait for each requested group, and print the result."""
    print_summary(session, site_groups.await_groups(session, plan, before, timeout_s, began_at))
