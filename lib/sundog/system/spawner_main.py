"""The spawner process: it has no threads, and forks for the daemon that started it (system/spawner.py).

Standard input is a socket to that daemon; the spawner exits when it closes. A request is one byte, GROUP or SESSION,
with five descriptors: a setup socket, a status socket, and the command's input, output and error output.

1. The spawner forks. On the setup socket the child sends its pid, or the spawner sends minus errno.
2. The daemon sends the command. So no command runs whose pid the daemon does not know.
3. The child sends errno if it cannot run the command. A successful exec(2) closes the setup socket.
4. The spawner sends the exit code on the status socket. It reaps the child when the daemon has closed that socket,
   so the pid cannot be reused before.

Numbers are four bytes. The spawner itself never waits for a child or a disk: fork(2) returns before exec(2) begins.

After a package upgrade a running daemon of 0.7.0 may start this file: the protocol may only be extended.
It runs outside the package. A node has up to three spawners, and each command is a fork of one, so this file imports
`_signal` and `_socket`: their wrappers would load enum and collections.
"""

import _signal  # type: ignore[import-not-found]
import _socket
import errno
import marshal
import os
import select
import sys

GROUP = b"g"
SESSION = b"s"
NUMBER_BYTES = 4
_DESCRIPTORS = 5
_CANNOT_EXECUTE = 127
#: SMF sends SIGTERM to the whole contract, and the coordinator still needs commands to stop its groups.
_IGNORED = (_signal.SIGTERM, _signal.SIGINT, _signal.SIGHUP, _signal.SIGPIPE, _signal.SIGXFSZ)


def send_number(fd: int, number: int) -> None:
    try:
        os.write(fd, number.to_bytes(NUMBER_BYTES, "big", signed=True))
    except OSError:
        return  # the daemon no longer waits for the number


def execute(kind: bytes, setup: int, streams: "list[int]") -> None:
    """Execute the command in the child. Raises OSError, and EOFError if the daemon has abandoned the request."""
    if kind == SESSION:
        os.setsid()
    else:
        os.setpgid(0, 0)
    send_number(setup, os.getpid())
    command = marshal.loads(b"".join(iter(lambda: os.read(setup, 65536), b"")))
    for number, fd in enumerate(streams):
        os.dup2(fd, number)
        os.close(fd)
    if command["policy"] is not None:
        os.sched_setscheduler(0, command["policy"], os.sched_param(0))
    if command["folder"] is not None:
        os.chdir(command["folder"])
    if command["user"] is not None:
        name, uid, gid = command["user"]
        if uid != os.geteuid():  # initgroups(3C) asks the name service even for root
            os.initgroups(name, gid)
        os.setgid(gid)
        os.setuid(uid)
    for number in _IGNORED:
        _signal.signal(number, _signal.SIG_DFL)
    os.execve(command["argv"][0], command["argv"], command["environment"])


class SpawnServer:
    """Serves the daemon at the other end of standard input."""

    def __init__(self) -> None:
        self._control = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM, 0, 0)
        self._running: dict[int, int] = {}  # pid -> its status socket
        self._reported: dict[int, int] = {}  # status socket -> pid of a child that has exited
        self._wakeup, wake = os.pipe()
        os.set_blocking(wake, False)
        _signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
        _signal.signal(_signal.SIGCHLD, lambda *_: None)
        self._poll = select.poll()
        for fd in (0, self._wakeup):
            self._poll.register(fd, select.POLLIN)

    def serve(self) -> None:
        """Serve requests until the daemon has exited."""
        while True:
            for fd, _ in self._poll.poll():
                if fd == self._wakeup:
                    os.read(fd, 4096)
                    self._report_exits()
                elif fd in self._reported:
                    self._reap(fd)
                elif not self._handle_request():
                    return

    def _handle_request(self) -> bool:
        """Handle one request. Return False if the daemon has closed its socket."""
        try:
            kind, ancillary, _, _ = self._control.recvmsg(1, _socket.CMSG_SPACE(_DESCRIPTORS * NUMBER_BYTES))
        except OSError as error:
            # Without room for the descriptors illumos drops the request. Its sender sees the setup socket close.
            return error.errno == errno.EMFILE
        fds = [fd for _, _, data in ancillary for fd in memoryview(data).cast("i")]
        if len(fds) == _DESCRIPTORS and self._fork(kind, fds[0], fds[1], fds[2:]):
            del fds[1]
        for fd in fds:
            os.close(fd)
        return bool(kind)

    def _fork(self, kind: bytes, setup: int, status: int, streams: "list[int]") -> bool:
        try:
            pid = os.fork()
        except OSError as error:
            send_number(setup, -(error.errno or errno.EAGAIN))
            return False
        if pid:
            self._running[pid] = status
            return True
        try:
            # Close these now instead of at exec(2), which may hang. The daemon detects the spawner's death through
            # them.
            for fd in (status, *self._running.values(), *self._reported):
                os.close(fd)
            os.set_inheritable(setup, False)
            execute(kind, setup, streams)
        except OSError as error:
            _signal.signal(_signal.SIGPIPE, _signal.SIG_IGN)  # after a slow exec(2) the daemon has closed the socket
            send_number(setup, error.errno or errno.EINVAL)
        except ValueError:
            send_number(setup, errno.EINVAL)  # a null byte in an argument
        finally:
            os._exit(_CANNOT_EXECUTE)

    def _report_exits(self) -> None:
        for pid in list(self._running):
            ended = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            if ended is not None:
                status = self._running.pop(pid)
                send_number(status, ended.si_status if ended.si_code == os.CLD_EXITED else -ended.si_status)
                self._reported[status] = pid
                self._poll.register(status, select.POLLIN)

    def _reap(self, status: int) -> None:
        self._poll.unregister(status)
        os.close(status)
        os.waitpid(self._reported.pop(status), 0)


def main() -> int:
    for number in _IGNORED:
        _signal.signal(number, _signal.SIG_IGN)
    os.closerange(3, os.sysconf("SC_OPEN_MAX"))  # commands must not get the descriptors that the daemon inherited
    SpawnServer().serve()
    return 0


if __name__ == "__main__":
    sys.exit(main())
