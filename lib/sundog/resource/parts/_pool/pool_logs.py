"""Handles a pool whose log device is missing.

The log may hold acknowledged writes that are on no other device, so only an operator's consent gives it up.
"""

from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.kinds import own_group
from sundog.messages import msg
from sundog.solaris.storage import zpool
from sundog.system.log import log
from sundog.system.run import Run


def consent_error(pool: str, devices: Sequence[str]) -> SundogError:
    """Return the error for a group's pool that lacks these log devices."""
    remedy = msg(
        "reconnect it; if the group is online, remove the log there with 'zpool remove'; otherwise, to give up the "
        "writes in the log, run '{command}'",
        command=f"sundog group online {own_group()} --accept-loss",
    )
    return zpool.PoolLogMissing(pool, devices, remedy)


def remove_dead_logs(run: Run, pool: str) -> None:
    """Remove the logs that were given up, or every later import would need consent too. A failure is only logged."""
    try:
        for vdev in zpool.list_dead_logs(run, pool):
            zpool.remove_device(run, pool, vdev)
            log(f"sundog: log {vdev} is removed from pool {pool} because an operator accepted its loss")
    except SundogError as error:
        log(f"sundog: cannot remove the dead log of pool {pool}: {error}")
