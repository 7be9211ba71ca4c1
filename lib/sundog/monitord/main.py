"""sundog-monitord: looks at every resource that is online on this host, and tells the coordinator how they are.

Two processes. One makes the looks, each in a thread; what a look does itself on a file system that hangs may keep that
process from ever ending. The other, which SMF watches, is not concerned: it puts a new one in its place when it must.
"""

import os
import select
import signal
import sys
import time
from typing import Optional

from sundog.solaris.log import log

OK = 0
AGAIN = 1
USAGE = 2
USED = "usage: sundog-monitord [-h]\n"
HELP = (
    USED
    + """
Looks at every resource of the groups that are online on this host, and tells the coordinator which are ill.
SMF runs it, without arguments and once on a host; the coordinator has enabled it at its first start.

options:
  -h, --help  show this and end

examples:
  svcs -p svc:/system/sundog/monitor:default
  sundog status --json | jq '.groups[].watch'           # what it has found

exit status:
  0  this text was shown; else it does not end by itself
  2  called with arguments: nothing was touched
"""
)
#: The process that looks gives a sign each second. One that has given none for so many times that long is replaced.
SILENT_S = 20.0
SILENT_TIMES = 3
#: So many may hang in the kernel, killed and not ended, before no more are begun.
MOST_LOST = 4
AGAIN_S = 3.0


def say(text: str) -> None:
    """A line for the SMF log."""
    log(f"sundog-monitord: {text}")


def main(arguments: Optional[list[str]] = None) -> int:
    given = sys.argv[1:] if arguments is None else arguments
    if "-h" in given or "--help" in given:
        sys.stdout.write(HELP)
        return OK
    if given:
        sys.stderr.write(USED)
        return USAGE
    return keep()


def keep() -> int:
    """For ever: see to it that one process looks."""
    lost: list[int] = []
    while True:
        heard, sign = os.pipe()
        pid = os.fork()
        if pid == 0:
            os.close(heard)
            look(sign)
        os.close(sign)
        while gives_signs(heard):
            pass
        os.close(heard)
        os.kill(pid, signal.SIGKILL)
        lost.append(pid)
        time.sleep(AGAIN_S)
        lost = hanging(lost)
        if lost:
            say(f"processes {', '.join(map(str, lost))} hang in the kernel; pstack tells where")
        while len(lost) >= MOST_LOST:
            time.sleep(SILENT_S)
            lost = hanging(lost)


def gives_signs(heard: int) -> bool:
    """Wait for one. A host that was paused makes one wait too long, not several."""
    for _ in range(SILENT_TIMES):
        if select.select([heard], [], [], SILENT_S)[0]:
            return bool(os.read(heard, 4096))
    say("the process that looks stands still, and is replaced")
    return False


def hanging(pids: list[int]) -> list[int]:
    """Those that have not ended, though they were killed."""
    return [pid for pid in pids if not os.waitpid(pid, os.WNOHANG)[0]]


def look(sign: int) -> None:
    """The other process: never returns."""
    status = AGAIN
    try:
        from sundog.monitord.rounds import Rounds

        Rounds(sign).go_on()
        status = OK
    except BrokenPipeError:
        status = OK  # the first process is gone, and SMF starts another
    except Exception as error:  # noqa: BLE001 (whatever it is, SMF's log is to have it)
        import traceback

        say("".join(traceback.format_exception(type(error), error, error.__traceback__)))
    finally:
        os._exit(status)


if __name__ == "__main__":
    sys.exit(main())
