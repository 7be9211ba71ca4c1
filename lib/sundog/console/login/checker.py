"""The console's only process that stays root: it asks PAM, which reads /etc/shadow. It ends when the console does.

It listens in a folder that only the console's account may enter, and answers each of its connections in a child.
"""

import asyncio
import json
import os
import select
import signal
import socket
from contextlib import closing, suppress

from sundog.console.login import pam
from sundog.errors import SundogError
from sundog.folders import make_folder
from sundog.solaris.log import log
from sundog.solaris.rbac import peer_uid

WITHIN_S = 30
MOST_AT_ONCE = 8
_LONGEST = 16384


class Checker:
    """Make it before any thread, and before root is given up. The folder of `path` is for this socket alone."""

    def __init__(self, path: str, uid: int, not_inherited: socket.socket) -> None:
        self._path = path
        self._busy = 0
        # The folder is root's while root works in it, so that the account cannot put a link in the socket's place.
        folder = os.path.dirname(path)
        make_folder(folder, 0o700)
        os.chown(folder, os.geteuid(), -1)
        os.chmod(folder, 0o700)
        with suppress(FileNotFoundError):
            os.unlink(path)
        ended, alive = os.pipe()
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            os.chmod(path, 0o600)
            os.chown(path, uid, -1)
            os.chown(folder, uid, -1)
            listener.listen(2 * MOST_AT_ONCE)
            if os.fork() == 0:
                try:
                    os.close(alive)
                    not_inherited.close()
                    _serve(listener, ended, uid)
                finally:
                    os._exit(0)
        os.close(ended)

    async def objection(self, user: str, password: str, address: str) -> str:
        """As pam.objection. Raises SundogError."""
        if self._busy >= MOST_AT_ONCE:
            raise SundogError(f"{MOST_AT_ONCE} passwords are being checked already", "try again in a moment")
        self._busy += 1
        try:
            reader, writer = await asyncio.open_unix_connection(self._path)
            with closing(writer):
                writer.write(json.dumps([user, password, address]).encode() + b"\n")
                return str(json.loads(await asyncio.wait_for(reader.readline(), WITHIN_S)))
        except (OSError, ValueError, asyncio.TimeoutError):
            raise SundogError(
                "PAM has given no answer",
                "check the host's name service and the console's log, then: svcadm restart sundog/console",
            ) from None
        finally:
            self._busy -= 1


def _serve(listener: socket.socket, ended: int, uid: int) -> None:
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    while ended not in select.select([listener.fileno(), ended], [], [])[0]:
        # If no child can be made, the asker sees its connection close, and says so.
        with suppress(OSError), listener.accept()[0] as asker:
            if peer_uid(asker) == uid and os.fork() == 0:
                try:
                    # PAM modules wait for programs of their own.
                    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                    signal.alarm(WITHIN_S)
                    user, password, address = json.loads(asker.makefile("rb").readline(_LONGEST))
                    asker.sendall(json.dumps(pam.objection(user, password, address)).encode() + b"\n")
                except (OSError, AttributeError, MemoryError) as error:
                    log(f"sundog-console: PAM cannot be asked: {type(error).__name__}: {error}")
                finally:
                    os._exit(0)
