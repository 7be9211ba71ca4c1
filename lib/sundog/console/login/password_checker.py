"""The console's only process that stays root. It checks passwords with PAM, and locks. Both are in /etc/shadow.

The process listens in a directory that only the console's account may enter, and serves each connection in a child
process. It exits when the console does.
"""

import asyncio
import json
import os
import select
import signal
import socket
from contextlib import closing, suppress
from typing import Any

from sundog.console.login import pam
from sundog.console.login.account_state import AccountState, read_account_state
from sundog.console.service_remedies import restart_command
from sundog.directories import make_directory
from sundog.errors import SundogError
from sundog.json_lines import encode_line
from sundog.messages import msg
from sundog.solaris.rbac import peer_uid
from sundog.system.log import log

CHECK_TIMEOUT_S = 30
MAX_CONCURRENT_CHECKS = 8
_MAX_REQUEST_BYTES = 16384


class PasswordChecker:
    """Starts the privileged process, and sends it passwords to check.

    Create it before any thread, and before dropping root. The directory of `path` must hold only this socket.
    """

    def __init__(self, path: str, uid: int, not_inherited: socket.socket) -> None:
        self._path = path
        self._busy = 0
        # Root owns the directory during the setup, so that the account cannot replace the socket with a link.
        directory = os.path.dirname(path)
        make_directory(directory, 0o700)
        os.chown(directory, os.geteuid(), -1)
        os.chmod(directory, 0o700)
        with suppress(FileNotFoundError):
            os.unlink(path)
        ended, alive = os.pipe()
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            os.chmod(path, 0o600)
            os.chown(path, uid, -1)
            os.chown(directory, uid, -1)
            listener.listen(2 * MAX_CONCURRENT_CHECKS)
            if os.fork() == 0:
                try:
                    os.close(alive)
                    not_inherited.close()
                    _serve(listener, ended, uid)
                finally:
                    os._exit(0)
        os.close(ended)

    async def objection(self, user: str, password: str, address: str) -> str:
        """Return PAM's reason for refusing the login, or "" if it accepts.

        Raise `SundogError` if PAM cannot be reached.
        """
        if self._busy >= MAX_CONCURRENT_CHECKS:
            raise SundogError(
                msg(
                    "{max_concurrent_checks} passwords are already being checked",
                    max_concurrent_checks=MAX_CONCURRENT_CHECKS,
                ),
                msg("try again in a moment"),
            )
        self._busy += 1
        try:
            return str(await self._ask([user, password, address]))
        finally:
            self._busy -= 1

    async def read_account(self, user: str) -> AccountState:
        """Return the account's user ID and lock. Raise `SundogError` if they cannot be read."""
        return AccountState(*await self._ask([user]))

    async def _ask(self, request: list[str]) -> Any:
        try:
            reader, writer = await asyncio.open_unix_connection(self._path)
            with closing(writer):
                writer.write(encode_line(request))
                return json.loads(await asyncio.wait_for(reader.readline(), CHECK_TIMEOUT_S))
        except (TimeoutError, OSError, ValueError):
            raise SundogError(
                msg("PAM did not respond"),
                msg(
                    "check the host's name service and the console's log, then: {command}",
                    command=restart_command("console"),
                ),
            ) from None


def _serve(listener: socket.socket, ended: int, uid: int) -> None:
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    while ended not in select.select([listener.fileno(), ended], [], [])[0]:
        # If the fork fails, the client sees its connection close and reports the error.
        with suppress(OSError), listener.accept()[0] as client:
            if peer_uid(client) == uid and os.fork() == 0:
                try:
                    # PAM modules wait for their own child processes.
                    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                    signal.alarm(CHECK_TIMEOUT_S)
                    request = json.loads(client.makefile("rb").readline(_MAX_REQUEST_BYTES))
                    reply = read_account_state(*request) if len(request) == 1 else pam.check_password(*request)
                    client.sendall(encode_line(reply))
                except SundogError as error:
                    log(f"sundog-console: {error}")
                except (OSError, AttributeError, MemoryError) as error:
                    log(f"sundog-console: cannot call PAM: {type(error).__name__}: {error}")
                finally:
                    os._exit(0)
