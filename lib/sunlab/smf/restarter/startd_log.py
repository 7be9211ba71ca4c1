"""Writes svc.startd's messages to /var/svc/log/svc.startd.log and to syslog (cmd/svc/startd/log.c)."""

from __future__ import annotations

import os
import socket
import time
from collections import deque

from sunlab.smf.restarter.messages import MethodDone
from sunlab.syslog.message import FACILITIES, LEVELS, LONG_LEVEL_NAMES, compute_message_id

SYSLOG_SOCKET = "/dev/log"
_SEE = "(see 'svcs -xv' for details)"


class StartdLog:
    def __init__(self, directory: str, door: str = SYSLOG_SOCKET) -> None:
        self.path = os.path.join(directory, "svc.startd.log")
        self.door = door
        self.waiting: deque[bytes] = deque(maxlen=200)  # queued until syslogd listens, as the Solaris kernel does

    def log(self, level: str, form: str, *values: object) -> None:
        """Log a message. `form` is the real svc.startd's printf(3C) format, from which the message ID is computed."""
        text = form.replace("%ld", "%d") % values
        stamp = time.strftime("%b %e %H:%M:%S")
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(f"{stamp}/{os.getpid()}: {text}\n")
        priority = FACILITIES["daemon"] << 3 | LEVELS.index(level)
        self.waiting.append(
            f"<{priority}>{stamp} svc.startd[{os.getpid()}]: "
            f"[ID {compute_message_id(form)} daemon.{LONG_LEVEL_NAMES.get(level, level)}] {text}".encode()
        )
        self.flush()

    def flush(self) -> None:
        """Send the queued messages to syslogd, for as long as it accepts them."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sender:
            while self.waiting:
                try:
                    sender.sendto(self.waiting[0], self.door)
                except OSError:
                    return
                self.waiting.popleft()


def describe_maintenance(aux: str, last: MethodDone | None) -> str | None:
    """Return log_transition()'s message for an instance that enters maintenance, or None if it logs nothing."""
    if aux == "restarting_too_quickly":
        prefix = "failed repeatedly: "
    elif aux == "fault_threshold_reached":
        prefix = "failed: "
    elif aux == "method_failed":
        code = last.code if last is not None and not last.signal else 0
        timed_out = last is not None and (last.timed_out or last.lingered)
        prefix = "timed out: " if timed_out else {96: "misconfigured: ", 95: "failed fatally: "}.get(code, "failed: ")
    elif aux in ("administrative_request", "service_request"):
        return f"transitioned to maintenance by request {_SEE}"
    else:
        return None
    return f"{prefix}transitioned to maintenance {_SEE}"
