"""The host's one NFS server, and the lock under which the shares of all groups change."""

import contextlib
from collections.abc import Iterator
from contextlib import AbstractContextManager

from sundog.config.fields import Fmri
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.polling import attempts
from sundog.resource import service
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.system import lock
from sundog.system.log import log
from sundog.system.run import Run

SERVER = "svc:/network/nfs/server:default"
LOCK = "/var/run/sundog/nfs.lock"
SERVER_POLL_S = 0.1


def share_lock() -> AbstractContextManager[bool]:
    """Return the lock that serialises changes of shares. SMF runs their methods in parallel, on one server."""
    return lock.exclusive_lock(LOCK, wait=True)


def is_share_changing() -> bool:
    """Return whether a share is being started or stopped."""
    return lock.is_locked(LOCK)


def has_server_started(run: Run) -> bool:
    """Return whether the server runs, or may have read the client records on its way up. Raises CommandFailed."""
    instance = smf.read_states(run, SERVER).get(SERVER)
    return instance is not None and (instance.moving or instance.state in service.RUNNING_STATES)


@contextlib.contextmanager
def without_auto_enable(run: Run) -> Iterator[None]:
    """Keep new shares from enabling the server (midlevel.c, _check_services). A failure is only logged.

    The instance gets a property group that overrides the service's, and that a reboot removes. If the instance has a
    group of that name already, it is the administrator's, and stays as it is.
    """

    def configure(*lines: str) -> bool:
        try:
            smf.run_svccfg(run, "".join(f"{line}\n" for line in (f"select {SERVER}", *lines)))
        except (SundogError, OSError) as error:
            log(f"sundog: cannot change application/auto_enable of {SERVER}: {error}")
            return False
        return True

    is_added = configure("addpg application framework P", "setprop application/auto_enable = boolean: false")
    try:
        yield
    finally:
        if is_added:
            configure("delpg application")


def stop_server(host: Host) -> None:
    """Disable the server, and wait until it has stopped. Raises ServiceFailed, CommandFailed.

    The request is repeated, because each share of a pool that is being imported enables a disabled server again.
    """
    server = service.Params(Fmri(SERVER))
    for _ in attempts(service.TRANSITION_TIMEOUT_S * host.stretch, SERVER_POLL_S):
        instance = service.read_state(host, server)
        if service.is_settled(instance, smf.DISABLED):
            return
        if not instance.moving:
            smf.disable(host.run, [SERVER])
    raise service.ServiceFailed(
        msg("service {service} is {state}, not {wanted}", service=SERVER, state=instance.state, wanted=smf.DISABLED),
        f"svcs -x {SERVER}",
    )
