"""asyncio's own event loop and transports, on virtual sockets. The scheduler runs it one iteration at a time."""

import asyncio
import contextlib
import math
import selectors
import socket
from functools import partial

from virtual.threads import Pool


class _Selector(selectors.SelectSelector):
    def __init__(self, process):
        super().__init__()
        self._process = process

    def select(self, timeout=None):
        """Never wait. A virtual socket is always writable, so no transport asks for that."""
        if not self._process.unread_sockets:
            return ()
        keys = map(self.get_map().get, sorted(self._process.unread_sockets))
        return [(key, selectors.EVENT_READ) for key in keys if key]


class _Task(asyncio.Task):
    """A task whose place in a set, such as the result of `asyncio.wait`, does not depend on its address."""

    def __init__(self, loop, work, **options):
        self._number = next(loop.process.scheduler.numbers)
        super().__init__(work, loop=loop, **options)

    def __hash__(self):
        return self._number


class VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self, process):
        self.process = process
        self.time = process.clock.monotonic
        self.signal_handlers = {}
        self._due_at = math.inf  # of the next iteration
        self._turn = 0
        self._default_pool = Pool(process, 32)
        super().__init__(_Selector(process))
        self.set_task_factory(_Task)

    # ---- iterations

    def wake(self, at=0.0):
        """Have an iteration run at this time of the loop's clock, or now."""
        if at < self._due_at:
            self._due_at = at
            self._turn += 1
            delay_s = self.process.clock.delay_until(at) if at else 0.0
            self.process.call_later(delay_s, partial(self._iterate, self._turn))

    def _iterate(self, turn):
        if turn != self._turn:
            return
        self._due_at = 0.0
        asyncio._set_running_loop(self)
        try:
            self._run_once()
        finally:
            asyncio._set_running_loop(None)
        self._due_at = math.inf
        if self._ready or self._selector.select():
            self.wake()
        elif self._scheduled:
            self.wake(self._scheduled[0].when())

    def call_soon(self, callback, *arguments, context=None):
        if self._due_at:
            self.wake()
        return self._call_soon(callback, arguments, context)

    call_soon_threadsafe = call_soon

    def call_at(self, when, callback, *arguments, context=None):
        if when < self._due_at:
            self.wake(when)
        return super().call_at(when, callback, *arguments, context=context)

    def _make_self_pipe(self):
        """Do nothing: `wake` takes the place of the pipe."""

    _close_self_pipe = _make_self_pipe

    def run_in_executor(self, executor, call, *arguments):
        assert executor is None or isinstance(executor, Pool), "take the pool from sundog.runtime"
        return super().run_in_executor(executor or self._default_pool, call, *arguments)

    def add_signal_handler(self, number, callback, *arguments):
        self.signal_handlers[number] = partial(callback, *arguments)

    def dispose(self, tasks):
        """Unwind the tasks of a process that has ended. Their `finally` clauses may fail, or wait again."""
        self.set_exception_handler(lambda loop, context: None)
        asyncio._set_running_loop(self)
        while tasks:
            for task in tasks:
                for _ in range(5):
                    with contextlib.suppress(Exception, asyncio.CancelledError):
                        task.get_coro().close()
            tasks = [task for task in asyncio.all_tasks(self) if getattr(task.get_coro(), "cr_frame", None)]
        asyncio._set_running_loop(None)

    def __del__(self):
        """Do not warn of an open loop: it has no descriptor, and finalisers of streams still call it."""

    # ---- connections

    async def create_server(self, factory, host, port, **options):
        return await super().create_server(factory, sock=self._bind(socket.AF_INET, (host, port)))

    async def create_unix_server(self, factory, path, **options):
        return await super().create_server(factory, sock=self._bind(socket.AF_UNIX, str(path)))

    def _bind(self, family, address):
        sock = self.process.create_socket(family, socket.SOCK_STREAM)
        sock.bind(address)
        return sock

    async def create_connection(self, factory, host, port, **options):
        return await self._connect(factory, socket.AF_INET, (host, port))

    async def create_unix_connection(self, factory, path, **options):
        return await self._connect(factory, socket.AF_UNIX, str(path))

    async def _connect(self, factory, family, address):
        sock = self.process.create_socket(family, socket.SOCK_STREAM)
        try:
            await self.run_in_executor(Pool(self.process, 1), sock.connect, address)
        except BaseException:
            sock.close()
            raise
        return await super().create_connection(factory, sock=sock)
