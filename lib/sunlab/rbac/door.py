"""The door of pfexecd. Every host and zone opens it but few use it, so rbac/pfexecd.py is imported only for the first
caller.
"""

import _signal  # type: ignore[import-not-found]
import _socket
import os
import sys

DOOR = "/var/run/pfexecd_door"


def main() -> None:
    if os.path.exists(DOOR):
        os.unlink(DOOR)
    listener = _socket.socket(_socket.AF_UNIX)
    listener.bind(DOOR)
    os.chmod(DOOR, 0o666)
    listener.listen(16)
    if os.fork():
        os._exit(0)  # the door accepts requests, so the start method is done
    _signal.signal(_signal.SIGCHLD, _signal.SIG_IGN)
    while True:
        descriptor = listener._accept()[0]  # type: ignore[attr-defined]  # noqa: SLF001 (`socket` loads slowly)
        import socket

        from sunlab.rbac.pfexecd import serve_request

        with socket.socket(fileno=descriptor) as caller:
            if os.fork() == 0:
                listener.close()
                _signal.signal(_signal.SIGCHLD, _signal.SIG_DFL)
                try:
                    serve_request(caller)
                finally:
                    sys.stderr.flush()
                    os._exit(0)
