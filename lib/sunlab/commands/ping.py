"""ping(8) in its plain form, `ping HOST [TIMEOUT]`. With options, the machine's own ping runs instead."""

from __future__ import annotations

import os
import sys

LINUX_PING = "/usr/bin/ping"


def main(argv: list[str]) -> int:
    if argv and argv[0].startswith("-"):
        os.execv(LINUX_PING, ["ping", *argv])
    if not argv or len(argv) > 2 or len(argv) == 2 and not argv[1].isdigit():
        sys.stderr.write("usage: ping host [timeout]\n")
        return 1
    host = argv[0]
    timeout = argv[1] if len(argv) == 2 else "20"
    null = os.open("/dev/null", os.O_RDWR)
    child = os.posix_spawn(
        LINUX_PING,
        ["ping", "-q", "-n", "-c", "1", "-w", timeout, host],
        dict(os.environ),
        file_actions=[(os.POSIX_SPAWN_DUP2, null, 1), (os.POSIX_SPAWN_DUP2, null, 2)],
    )
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status == 0:
        sys.stdout.write(f"{host} is alive\n")
        return 0
    if status == 1:
        sys.stdout.write(f"no answer from {host}\n")
    else:
        sys.stderr.write(f"ping: unknown host {host}\n")
    return 1
