"""The method server's loop: forks a worker for each method, and kills it when that method has ended."""

import contextlib
import gc
import os
import select
import signal
import sys
import time
from typing import NoReturn, Optional, Sequence

from sundog._compat.method_server.files import REQUESTS
from sundog._compat.method_server.served_types import SERVED_TYPES
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.json_lines import LineBuffer
from sundog.system.log import log

#: The server accepts methods for this long after the last one has ended.
IDLE_S = 5.0
#: After the FIFO of requests is removed, a method that had already opened it still gets a reply for this long.
LAST_REQUESTS_S = 0.3
_REAP_INTERVAL_S = 0.05

#: The inode and the time of the last change of a file.
FileVersion = tuple[int, float]


class MethodServer:
    """`requests` is a descriptor of the FIFO of requests, open for reading and writing."""

    def __init__(self, directory: str, requests: int, control: str, stay_s: float) -> None:
        self._directory = directory
        self._control = control
        self._path = f"{directory}/{REQUESTS}"
        self._requests = requests
        self._poll = select.poll()
        self._poll.register(self._requests, select.POLLIN)
        self._request_lines = LineBuffer()
        self._is_accepting = True
        self._until = time.monotonic() + stay_s
        self._versions: dict[str, Optional[FileVersion]] = {}
        self._workers: dict[int, int] = {}  # pids, by the descriptor of their method's FIFO "call"
        self._killed: list[int] = []

    def import_types(self, type_names: Sequence[str], started_at: float) -> None:
        """Import what the methods need. `started_at` is a time of day before this process read its first module."""
        from sundog import method
        from sundog._compat.method_server import worker  # noqa: F401

        method.make_default_host()
        for name in type_names:
            load_type_or_defaults(name)
            for module_name in SERVED_TYPES.get(name, ()):
                __import__(module_name)
        paths = (vars(module).get("__file__") for name, module in sys.modules.items() if name.startswith("sundog"))
        self._versions = {path: read_version(path) for path in paths if path}
        now = time.time()
        if any(version is None or started_at <= version[1] <= now for version in self._versions.values()):
            self.stop_accepting()  # a package update is under way, and the modules may be of two versions
        gc.freeze()
        gc.set_threshold(method.OBJECTS_BETWEEN_COLLECTIONS)

    def serve(self) -> None:
        """Serve methods until none has run for a while, or the installed files have changed."""
        while True:
            remaining_s = self._until - time.monotonic()
            if remaining_s <= 0 and not self._workers:
                if not self._is_accepting:
                    return
                self.stop_accepting()
                continue
            wait_s = IDLE_S if self._workers else remaining_s
            for descriptor, _ in self._poll.poll((_REAP_INTERVAL_S if self._killed else wait_s) * 1000):
                if descriptor == self._requests:
                    self._read_requests()
                else:
                    self._end_worker(descriptor)
            self._killed = [pid for pid in self._killed if not os.waitpid(pid, os.WNOHANG)[0]]

    def stop_accepting(self) -> None:
        """Make way for the next server. Running methods continue."""
        if self._is_accepting:
            self._is_accepting = False
            self._until = time.monotonic() + LAST_REQUESTS_S
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self._path)

    def _stay(self, seconds: float) -> None:
        if self._is_accepting:
            self._until = max(self._until, time.monotonic() + seconds)

    def _read_requests(self) -> None:
        lines = self._request_lines.feed(os.read(self._requests, 4096))
        if any(read_version(path) != version for path, version in self._versions.items()):
            self.stop_accepting()
        for line in lines:
            verb, _, number = line.partition(b" ")
            if verb == b"stay" and number.isdigit():
                self._stay(int(number))
            elif verb == b"leave":
                self.stop_accepting()
            elif verb == b"method" and number.isdigit():
                with contextlib.suppress(OSError):  # the method no longer waits, or will start its own interpreter
                    self._start_worker(f"{self._directory}/method.{int(number)}")

    def _start_worker(self, fifos: str) -> None:
        from sundog._compat.method_server.method_shell import open_without_waiting

        with contextlib.ExitStack() as cleanup:

            def open_fifo(name: str, flags: int) -> int:
                cleanup.callback(os.unlink, f"{fifos}.{name}")
                descriptor = open_without_waiting(f"{fifos}.{name}", flags)
                cleanup.callback(os.close, descriptor)
                return descriptor

            call = open_fifo("call", os.O_RDONLY)
            events = open_fifo("events", os.O_RDONLY)
            # This fails unless the shell still waits. The shell thus had "call" open, so its end will be reported.
            orders = open_fifo("orders", os.O_WRONLY)
            if not self._is_accepting:
                os.write(orders, b"declined\n")
                return
            watched = os.dup(call)
            try:
                pid = os.fork()
            except OSError:
                os.close(watched)
                raise
            if pid == 0:
                self._become_worker(call, orders, events)
            self._workers[watched] = pid
            self._poll.register(watched, select.POLLHUP)

    def _become_worker(self, call: int, orders: int, events: int) -> NoReturn:
        try:
            from sundog._compat.method_server.worker import serve_method

            # A method must find the FIFO without a reader when the server has died.
            for descriptor in self._requests, *self._workers:
                os.close(descriptor)
            serve_method(self._directory, self._control, call, orders, events)
        except (EOFError, BrokenPipeError):
            pass  # the method has ended, or has started its own interpreter
        except Exception as error:  # noqa: BLE001  # a worker must never return to the server's loop
            log(f"sundog: a worker of the method server has failed: {error!r}")
        finally:
            os._exit(0)

    def _end_worker(self, call: int) -> None:
        """Kill the worker of a method that has ended. One that a signal has stopped would not exit by itself."""
        from sundog._compat.method_server.method_shell import command_fifo_prefix

        pid = self._workers.pop(call)
        self._poll.unregister(call)
        os.close(call)
        with contextlib.suppress(ProcessLookupError):  # illumos reports this for a process that has exited
            os.kill(pid, signal.SIGKILL)
        self._killed.append(pid)
        for name in os.listdir(self._directory):
            if name.startswith(command_fifo_prefix(pid)):
                with contextlib.suppress(FileNotFoundError):
                    os.unlink(f"{self._directory}/{name}")
        self._stay(IDLE_S)


def read_version(path: str) -> Optional[FileVersion]:
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ino, status.st_ctime
