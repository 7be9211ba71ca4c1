"""Threads that block in virtual time. Each is a greenlet, which runs until it waits and is never preempted."""

import queue
from collections import deque
from concurrent.futures import Executor, Future
from functools import partial

import greenlet


class Thread(greenlet.greenlet):
    def __init__(self, process, work):
        super().__init__()
        self.process = process
        self._work = work
        self._turn = 0  # the first wake-up of a turn makes the others void
        self._ended = Event()
        process.threads[self] = None
        self.wake()

    def run(self):
        try:
            self._work()
        finally:
            del self.process.threads[self]
            self._ended.set()

    def join(self, timeout=None):
        self._ended.wait(timeout)

    def is_alive(self):
        return not self.dead

    def wake(self, delay_s=0.0):
        self.process.call_later(delay_s, partial(self._resume, self._turn))

    def _resume(self, turn):
        if turn == self._turn and not self.dead:
            self._turn += 1
            self.parent = greenlet.getcurrent()
            self.switch()

    def unwind(self):
        self.parent = greenlet.getcurrent()
        self.throw()


def is_in_thread():
    return isinstance(greenlet.getcurrent(), Thread)


class Condition:
    def __init__(self):
        self._waiting = []

    def notify(self):
        for thread in self._waiting:
            thread.wake()

    def wait_for(self, predicate, timeout_s=None):
        """Block the calling thread until the predicate holds. Return False after the timeout."""
        if predicate():
            return True
        assert is_in_thread(), "this call would block an event loop"
        thread = greenlet.getcurrent()
        clock = thread.process.clock
        deadline = None if timeout_s is None else clock.monotonic() + timeout_s
        while not predicate():
            if deadline is not None:
                if clock.monotonic() >= deadline:
                    return False
                thread.wake(clock.delay_until(deadline))
            self._waiting.append(thread)
            thread.parent.switch()
            self._waiting.remove(thread)
        return True


def sleep(seconds):
    """Like `time.sleep`, for a blocking call that a test replaces."""
    Condition().wait_for(lambda: False, seconds)


class Event:
    """Like `threading.Event`."""

    def __init__(self):
        self._is_set = False
        self._changed = Condition()

    def is_set(self):
        return self._is_set

    def set(self):
        self._is_set = True
        self._changed.notify()

    def clear(self):
        self._is_set = False

    def wait(self, timeout=None):
        return self._changed.wait_for(self.is_set, timeout)


class Queue:
    """Like `queue.SimpleQueue`."""

    def __init__(self):
        self._items = deque()
        self._changed = Condition()

    def empty(self):
        return not self._items

    def put(self, item):
        self._items.append(item)
        self._changed.notify()

    def get(self, timeout=None):
        if not self._changed.wait_for(lambda: self._items, timeout):
            raise queue.Empty
        return self._items.popleft()


class _Worker(Thread):
    """A thread that waits for more work from any pool of its process, because a new greenlet is expensive."""

    def run(self):
        while True:
            self._work()
            self._work = None
            self.gr_context = None
            self.process.idle_workers.append(self)
            self.parent.switch()

    def assign(self, work):
        self._work = work
        self.wake()


class Pool(Executor):
    """Like `ThreadPoolExecutor`: jobs begin in order, and at most `size` run at once."""

    def __init__(self, process, size):
        self._process = process
        self._idle = size
        self._jobs = deque()

    def submit(self, call, /, *arguments, **keywords):
        future = Future()
        self._jobs.append((future, partial(call, *arguments, **keywords)))
        if self._idle:
            self._idle -= 1
            if self._process.idle_workers:
                self._process.idle_workers.pop().assign(self._work)
            else:
                _Worker(self._process, self._work)
        return future

    def _work(self):
        while self._jobs:
            future, call = self._jobs.popleft()
            if future.set_running_or_notify_cancel():
                try:
                    future.set_result(call())
                except Exception as error:  # noqa: BLE001 (passed on to the caller)
                    future.set_exception(error)
        self._idle += 1
