"""Holds back the reply to a forwarded request until this node's status shows what the owner has done.

The owner's health report follows its reply. Until then the status is that from before the request, which a client
cannot tell from the result.
"""

from contextlib import suppress

from sundog import polling
from sundog.control.replies.groups import GroupStatus
from sundog.daemon.operations import ClientCall
from sundog.errors import SundogError
from sundog.system import host_speed

_WAIT_S = 3.0
_POLL_S = 0.2


async def await_owner_report(call: ClientCall, owner: str, group: str) -> None:
    """Wait until both nodes give the group the same states. The wait is short, and never fails."""
    daemon = call.daemon
    wait_s = host_speed.scale(_WAIT_S)
    with suppress(SundogError):
        async for _ in polling.attempts_async(wait_s, host_speed.scale(_POLL_S)):
            theirs = (await daemon.peers.ask(owner, {"op": "status"}, wait_s))["status"]["groups"].get(group)
            await call.control.wait_for_status_turn()
            ours = daemon.status()["groups"].get(group)
            if theirs is None or ours is None or _list_states(theirs) == _list_states(ours):
                return


def _list_states(group: GroupStatus) -> object:
    applications = {name: application["code"] for name, application in group.get("applications", {}).items()}
    return group.get("resources"), group["service"]["code"] if "service" in group else None, applications
