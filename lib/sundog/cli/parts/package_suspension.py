"""Suspends this node's groups while pkg(1) replaces Sundog's files. svc:/system/sundog/upgrade runs it.

pkg removes files, installs new ones, and then updates the changed ones. Until it has finished, no method can run
(smf/sundog-resource makes them wait), and a health check may fail for lack of a module. pkg disables that service
before the first change, and enables it after the last. The groups still fail over if the node is lost.

Usage: python -m sundog.cli.parts.package_suspension suspend|resume

`suspend` exits with 1 if there is nothing to resume.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from sundog import platforms, polling, runtime
from sundog.control.client import Control, Refused
from sundog.errors import SundogError
from sundog.procedures._upgrade_conditions import list_suspended_for_upgrade, name_suspension
from sundog.system.log import log
from sundog.system.run import run

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus

#: Its first line is the process ID of the pkg that runs. It is empty otherwise (pkg5, lockfile.py).
PKG_LOCK = Path("/var/pkg/lock")
#: Names the pkg for which smf/sundog-resource waits.
REPLACING = Path("/var/run/sundog.replacing")
#: The suspensions expire after this time, for example if pkg has failed.
DURATION_S = 1800
#: The limit for either step. With one more request, it is below the timeout of the service's stop method.
_WITHIN_S = 120.0
_POLL_S = 0.2


def hold_methods() -> None:
    with suppress(OSError):
        REPLACING.write_bytes(PKG_LOCK.read_bytes().partition(b"\n")[0])


def list_owned_groups(status: ClusterStatus) -> list[str]:
    groups = status["groups"].items()
    return [name for name, group in groups if group["owner"] == status["node"] and group["state"] != "offline"]


def suspend_group(control: Control, node: str, name: str, *, fail_over: bool) -> None:
    """Suspend a group for the upgrade of its node. This replaces an earlier suspension for that upgrade."""
    control.maintain("suspend", group=name, reason=name_suspension(node), for_s=DURATION_S, fail_over=fail_over)


def suspend_groups(control: Control) -> bool:
    """Suspend each group that this node owns, and return whether there is any. A refusal does not stop the upgrade."""
    status = control.running()
    if status is None:
        return False
    owned = list_owned_groups(status)
    deadline = runtime.current().monotonic() + _WITHIN_S
    for name in owned:
        if runtime.current().monotonic() > deadline:
            log(f"sundog-upgrade: there is no time left to suspend {name} and the groups after it")
            break
        try:
            suspend_group(control, status["node"], name, fail_over=True)
        except SundogError as error:
            log(f"sundog-upgrade: {name} is not suspended: {error.what}")
    return bool(owned)


def resume_groups(control: Control) -> None:
    """End the suspensions of this node's upgrade, and no others, as soon as the coordinator has joined."""
    for _ in polling.attempts(_WITHIN_S, _POLL_S):
        with suppress(SundogError):
            status = control.status()
            groups = list_suspended_for_upgrade(status, status["node"])
            if status["leader"] and not groups:
                return
            for name in groups:
                with suppress(Refused):
                    control.maintain("resume", group=name, which="reason", reason=name_suspension(status["node"]))
    log("sundog-upgrade: the groups may stay suspended until that expires; see 'sundog status'")


def main(action: str) -> int:
    control = Control(message_ids=False)
    try:
        if action == "resume":
            resume_groups(control)
            return 0
        # A shutdown disables the service in the same way as pkg. It must move the groups, whichever pkg runs.
        if platforms.current().host_control.is_shutting_down(run):
            return 1
        hold_methods()
        return 0 if suspend_groups(control) else 1
    except SundogError as error:
        log(f"sundog-upgrade: no group is suspended: {error.what}")
        return 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
