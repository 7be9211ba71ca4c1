"""sundog-replicad: copies the datasets of zfs-replica resources to their standbys, as the coordinator directs.

Every step can be repeated from what the pools record, so the service needs no orderly exit. SIGTERM ends it at once.
"""

import contextlib
import os
import resource
import sys
import threading
import time
from typing import NoReturn

from sundog import _incident_imports
from sundog.errors import SundogError
from sundog.replicad import coordinator_link
from sundog.replicad.context import ServiceSettings, start_thread
from sundog.replicad.faults import log_line
from sundog.replicad.service import ReplicationService
from sundog.replication.zfs.selection import open_zfs
from sundog.system import spawner

OK = 0
FAILED = 1
USAGE = 2
USAGE_TEXT = "usage: sundog-replicad [-h]\n"
HELP = (
    USAGE_TEXT
    + """
Copies the datasets of zfs-replica resources to their standbys, and reports the lag to the coordinator.
SMF runs it without arguments. The coordinator enables it on the nodes that have such a resource.

options:
  -h, --help  show this help and exit

examples:
  svcs -p svc:/system/sundog/replication:default
  sundog replica list                                   # the copies and their lag

exit status:
  0  this help was shown; otherwise the daemon does not exit by itself
  1  it cannot start, or has failed; SMF starts it again
  2  called with arguments: nothing was done
"""
)
STACK_BYTES = 512 * 1024
#: Each stream needs about ten descriptors, and the soft limit on Solaris is 256.
DESCRIPTORS = 8192
#: SMF restarts the service at once, so a failure that persists must not make it spin.
FAILURE_DELAY_S = 10.0


def main(arguments: list[str] | None = None) -> int:
    given = sys.argv[1:] if arguments is None else arguments
    if "-h" in given or "--help" in given:
        sys.stdout.write(HELP)
        return OK
    if given:
        sys.stderr.write(USAGE_TEXT)
        return USAGE
    try:
        run_service(ServiceSettings())
    except SundogError as error:
        log_line(f"cannot start: {error}")
        time.sleep(FAILURE_DELAY_S)
        return FAILED


def run_service(settings: ServiceSettings) -> NoReturn:
    """Raises SundogError if the service cannot start."""
    with contextlib.suppress(PermissionError):  # the process may already be a leader
        os.setsid()  # a takeover finds the service's commands by their session
    _raise_descriptor_limit()
    _incident_imports.load(_incident_imports.REPLICAD)
    spawner.enable()
    threading.stack_size(STACK_BYTES)
    threading.excepthook = _exit_after_defect
    service = ReplicationService(open_zfs(), settings)
    start_thread(lambda: coordinator_link.follow_duties(service, settings.control))
    coordinator_link.send_reports(service, settings.control)


def _raise_descriptor_limit() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if 0 <= soft < DESCRIPTORS:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, DESCRIPTORS) if hard > 0 else DESCRIPTORS, hard))


def _exit_after_defect(failure: "threading.ExceptHookArgs") -> None:
    """End the service when a thread has died, because its work would silently stay undone."""
    import traceback

    log_line("".join(traceback.format_exception(failure.exc_type, failure.exc_value, failure.exc_traceback)))
    os._exit(FAILED)


if __name__ == "__main__":
    sys.exit(main())
