"""What an ordinary user of a lab host can do with Sundog's files. It runs on the host, as that user."""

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
        return True  # nothing is there just now, but the user was let through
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
    """Who can open a file can lock it, too."""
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
