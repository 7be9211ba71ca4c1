"""sundog-monitord: runs the health checks of every resource that is online on this host, and reports to the
coordinator.

There are two processes. The worker runs each check in a thread. A check that accesses a hung file system may keep the
worker from ever exiting. The supervisor, which SMF watches, is not affected by that, and replaces the worker when
necessary.
"""

from __future__ import annotations

import os
import select
import sys
import time

from sundog.system.log import log

OK = 0
FAILED = 1
USAGE = 2
USAGE_TEXT = "usage: sundog-monitord [-h]\n"
HELP = (
    USAGE_TEXT
    + """
Runs the health checks of the groups that are online on this host, and reports the results to the coordinator.
SMF or systemd runs one instance on each host, without arguments. The coordinator enables it at its first start.

options:
  -h, --help  show this help and exit

examples:
  svcs -p svc:/system/sundog/monitor:default
  systemctl status sundog-monitor                       # on Linux
  sundog status --json | jq '.groups[].watch'           # the check results

exit status:
  0  this help was shown; otherwise the daemon does not exit by itself
  2  called with arguments: nothing was done
"""
)
#: The worker sends a keepalive every 10 s. It is replaced after SILENT_TIMES waits of SILENT_S without one.
SILENT_S = 20.0
SILENT_TIMES = 3
#: No new worker is started while this many killed workers hang in the kernel.
MAX_HUNG_WORKERS = 4
RESTART_DELAY_S = 3.0
#: POSIX fixes this number. The module `signal` would load `enum` and `collections` into the supervisor.
_SIGKILL = 9


def log_line(text: str) -> None:
    """Write a line to the SMF log."""
    log(f"sundog-monitord: {text}")


def main(arguments: list[str] | None = None) -> int:
    given = sys.argv[1:] if arguments is None else arguments
    if "-h" in given or "--help" in given:
        sys.stdout.write(HELP)
        return OK
    if given:
        sys.stderr.write(USAGE_TEXT)
        return USAGE
    return supervise()


def supervise() -> int:
    """Keep one worker running. Never returns."""
    hung: list[int] = []
    while True:
        read_end, keepalive_fd = os.pipe()
        pid = os.fork()
        if pid == 0:
            os.close(read_end)
            run_worker(keepalive_fd)
        os.close(keepalive_fd)
        while wait_for_keepalive(read_end):
            pass
        os.close(read_end)
        os.kill(pid, _SIGKILL)
        hung.append(pid)
        time.sleep(RESTART_DELAY_S)
        hung = reap_workers(hung)
        if hung:
            log_line(f"processes {', '.join(map(str, hung))} hang in the kernel; see pstack, or /proc/PID/stack")
        while len(hung) >= MAX_HUNG_WORKERS:
            time.sleep(SILENT_S)
            hung = reap_workers(hung)


def wait_for_keepalive(read_end: int) -> bool:
    """Return whether the worker sends a keepalive in time. A pause of the host expires only one of the waits."""
    for _ in range(SILENT_TIMES):
        if select.select([read_end], [], [], SILENT_S)[0]:
            return bool(os.read(read_end, 4096))
    log_line("the worker process is not responding, and is replaced")
    return False


def reap_workers(pids: list[int]) -> list[int]:
    """Reap the killed workers that have exited, and return the others."""
    return [pid for pid in pids if not os.waitpid(pid, os.WNOHANG)[0]]


def run_worker(keepalive_fd: int) -> None:
    """Run the worker process. Never returns."""
    status = FAILED
    try:
        from sundog.monitord.loop import CheckLoop

        CheckLoop(keepalive_fd).run()
        status = OK
    except BrokenPipeError:
        status = OK  # the supervisor is gone, and SMF starts another
    except Exception as error:  # noqa: BLE001  # every error belongs in the SMF log
        import traceback

        log_line("".join(traceback.format_exception(type(error), error, error.__traceback__)))
    finally:
        os._exit(status)


if __name__ == "__main__":
    sys.exit(main())
