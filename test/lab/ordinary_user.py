"""Reports the access that an unprivileged user has to Sundog's files. Runs on a lab host, as that user."""

import errno
import json
import os
import socket
import stat
import sys


def succeeds(action, *arguments):
    try:
        action(*arguments)
    except PermissionError:
        return False
    except (FileNotFoundError, ConnectionRefusedError):
        return True  # the target is absent just now, but permission was granted
    return True


def connect(path):
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        with socket.socket(socket.AF_UNIX, kind) as line:
            try:
                line.connect(path)
                break
            except OSError as error:
                if error.errno != errno.EPROTOTYPE:
                    raise


def abilities(path):
    """Return the kinds of access that the user has to `path`. A user who can open a file can also lock it."""
    try:
        mode = os.stat(path).st_mode
    except (PermissionError, FileNotFoundError):
        return []
    if stat.S_ISSOCK(mode):
        return ["connect"] * succeeds(connect, path)
    wanted = {"write": os.W_OK} if stat.S_ISDIR(mode) else {"read": os.R_OK, "write": os.W_OK}
    return [name for name, access in wanted.items() if os.access(path, access)]


if __name__ == "__main__":
    sys.stdout.write(json.dumps({path: found for path in sys.argv[1:] if (found := abilities(path))}))
