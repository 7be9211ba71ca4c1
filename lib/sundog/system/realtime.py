"""Puts a daemon into the real-time scheduling class (sched(3), RT in priocntl(2)), so that load cannot delay it.

Child processes get the class that the daemon had before, such as TS, FSS or FX.
"""

import contextlib
import os
from typing import Any

from sundog.messages import msg, strerror

_child_options: dict[str, Any] = {}


def enter_realtime_class() -> str:
    """Enter the real-time class at its lowest priority, also for future threads.

    Return "" or the reason for failure.
    """
    try:
        previous_policy = os.sched_getscheduler(0)
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(os.sched_get_priority_min(os.SCHED_RR)))
    except AttributeError:
        return msg("this Python has no sched_setscheduler")
    except OSError as error:
        return msg("{error}; the privilege proc_priocntl, or on Linux CAP_SYS_NICE, is required", error=strerror(error))
    if previous_policy != os.SCHED_RR:
        _child_options["scheduler"] = (previous_policy, os.sched_param(0))
    return ""


def leave_realtime_class() -> None:
    """Return to the previous class. Call this before the first thread is created. Raises OSError."""
    restore_child_class(0)


def child_spawn_options() -> dict[str, Any]:
    """Return the options for posix_spawn(3C) that keep a child out of the real-time class."""
    return dict(_child_options)


def restore_child_class(pid: int) -> None:
    """Take a child that was not started by posix_spawn(3C) out of the real-time class. Raises OSError."""
    if _child_options:
        # illumos reports this for a child that has already exited, whether or not it has been reaped.
        with contextlib.suppress(ProcessLookupError):
            os.sched_setscheduler(pid, *_child_options["scheduler"])
