"""Runs a command without importing subprocess, which would slow the start of the lab's small commands."""

import os


def run(argv: list[str]) -> tuple[int, str]:
    """Run a command. Return its exit status (128 + signal if it was killed) and its combined stdout and stderr."""
    read_end, write_end = os.pipe()
    pid = os.posix_spawnp(
        argv[0],
        argv,
        dict(os.environ),
        file_actions=[
            (os.POSIX_SPAWN_DUP2, write_end, 1),
            (os.POSIX_SPAWN_DUP2, write_end, 2),
            (os.POSIX_SPAWN_CLOSE, write_end),
            (os.POSIX_SPAWN_CLOSE, read_end),
        ],
    )
    os.close(write_end)
    parts = []
    while True:
        part = os.read(read_end, 65536)
        if not part:
            break
        parts.append(part)
    os.close(read_end)
    _, status = os.waitpid(pid, 0)
    code = os.waitstatus_to_exitcode(status)
    return (code if code >= 0 else 128 - code), b"".join(parts).decode("utf-8", "replace")
