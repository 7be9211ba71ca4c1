"""The entry point of sundog-failfast: checks the arguments, ensures a single instance, and starts the server.

Like failfast/server.py, this module uses only the standard library. Usage errors and --help are handled before anything
is changed. If a second failfast took over the socket, the deadline of the first would never be renewed, and the host
would be reset.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import _socket
import errno
import fcntl
import os
import sys

from sundog.directories import make_run_directory
from sundog.failfast import linux_reset
from sundog.failfast.host_reset import (
    IN_A_ZONE,
    USE_GLOBAL_ZONE,
    ResetChild,
    disable_sync_on_panic,
    is_in_non_global_zone,
    reset_host,
)
from sundog.failfast.server import (
    FMRI,
    FailfastState,
    enter_realtime_class,
    handle_sigterm,
    listen,
    lock_in_memory,
    log_line,
    now,
    serve,
)

OK = 0
RETRY = 1
USAGE = 2
MISCONFIGURED = 96
LOCK = "/var/run/sundog/failfast.lock"
USAGE_LINE = "usage: sundog-failfast [-h]\n"
HELP = (
    USAGE_LINE
    + """
Resets this host if sundogd does not renew its lease in time (self-fencing).
SMF or systemd runs one instance on each host, without arguments.

options:
  -h, --help  show this help and exit

examples:
  svcadm enable svc:/system/sundog/failfast:default
  systemctl status sundog-failfast                      # on Linux
  sundog status --json | jq .host.failfast              # its pid, and its settings

exit status:
  0   stopped by SMF, with no deadline armed
  1   could not start, or another instance runs on this host; SMF retries
  2   called with arguments: nothing was changed
  96  unable to reset this host: this is a non-global zone, or uadmin(2) or reboot(2) is refused (SMF: maintenance)
"""
)


def acquire_instance_lock(path: str = LOCK) -> bool:
    """Take the lock that allows one failfast per host. Return False if another process holds it. Raises OSError.

    The lock is held until this process exits, for whatever reason. Children do not inherit it (fcntl(2)), so a child
    that briefly outlives failfast does not prevent a restart.
    """
    make_run_directory(os.path.dirname(path))
    fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)  # closing it would release the lock
    try:
        fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        if error.errno in (errno.EACCES, errno.EAGAIN):
            return False
        # Running without a failfast is worse than the risk of running two.
        log_line(f"warning: {path} cannot be locked ({error.strerror}): make sure that only one failfast runs")
    return True


def main(arguments: list[str] | None = None) -> int:
    args = sys.argv[1:] if arguments is None else arguments
    if "-h" in args or "--help" in args:
        sys.stdout.write(HELP)
        return OK
    if args:
        sys.stderr.write(USAGE_LINE)
        log_line("takes no arguments; see 'sundog-failfast --help'")
        return USAGE
    if is_in_non_global_zone():
        log_line(f"{IN_A_ZONE}; {USE_GLOBAL_ZONE}")
        return MISCONFIGURED
    try:
        if not acquire_instance_lock():
            log_line(
                "another sundog-failfast is already running on this host; "
                f"svcs -p {FMRI}, or on Linux systemctl status sundog-failfast"
            )
            return RETRY
    except OSError as error:
        log_line(f"{error.filename}: {error.strerror}; SMF runs it as root")
        return RETRY
    return run_failfast()


def prepare_reset() -> str:
    """Return the reason why this process could not reset the host, with the remedy, or ""."""
    if linux_reset.is_available():
        if linux_reset.has_capability():
            return ""
        return "reboot(2) would be refused; it must run as root, with the capability CAP_SYS_BOOT"
    problem = disable_sync_on_panic()
    if problem and os.path.isdir(linux_reset.SYSTEMD_RUNS):
        return "on Linux only its own unit may do that; run 'systemctl start sundog-failfast'"
    return problem and f"{problem}; it must run as root, with the privilege sys_config"


def run_failfast() -> int:
    """Serve as this host's failfast until SMF stops it and no deadline is armed. Return the exit status."""
    enter_realtime_class()
    problem = prepare_reset()
    if problem:
        # Fail before listening: no group may start in reliance on a failfast that cannot reset the host.
        log_line(f"cannot reset this host: {problem}")
        return MISCONFIGURED
    reset_child = None if linux_reset.is_available() else ResetChild()

    def expire(how: str) -> None:
        reset_host(how, reset_child)

    sock = listen(create_socket=_socket.socket)
    keeper = FailfastState()
    _signal.signal(_signal.SIGTERM, lambda *_: handle_sigterm(keeper, expire))
    lock_in_memory()
    if keeper.at is not None:
        log_line("restored a deadline that expires in %.3f s" % (keeper.at - now()))
    serve(sock, keeper, expire)
    return OK


if __name__ == "__main__":
    sys.exit(main())
