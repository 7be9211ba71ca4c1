"""Virtual hosts and their processes. A process is the `Runtime` of the code that runs in it."""

import asyncio
import contextlib
import gc
import os
import socket
import sys
from concurrent.futures import Future
from functools import cached_property
from unittest.mock import patch

from sundog import runtime
from virtual import threads
from virtual.loop import VirtualLoop
from virtual.network import Network
from virtual.scheduler import Clock, Scheduler
from virtual.sockets import SOCKET_CLASSES

#: Runs the scripted tests with other latencies, and so with other orders of events.
SEED_VARIABLE = "SUNDOG_VIRTUAL_SEED"


class Host:
    def __init__(self, name, network):
        self.name = name
        self.network = network
        self.scheduler = network.scheduler
        self.clock = Clock(self.scheduler)
        self.processes = []
        self.is_on = True
        self.is_paused = False

    def pause(self):
        """Stop everything, as a hypervisor does."""
        self.is_paused = True
        self._paused_at = self.clock.monotonic()

    def resume(self, has_clock_stopped=False):
        """Continue after `pause`. If the monotonic clock has stopped too, only the wall clock shows the pause."""
        if self.is_paused and has_clock_stopped:
            self.clock.offset_s -= self.clock.monotonic() - self._paused_at
        self.is_paused = False
        for process in self.processes:
            process.release()

    def resume_unnoticed(self):
        """Continue after a pause that no clock shows, as illumos does by default."""
        if self.is_paused:
            self.clock.step(self._paused_at - self.clock.monotonic())
        self.resume(has_clock_stopped=True)

    def cut_power(self):
        self.is_on = False
        self.is_paused = False
        for process in list(self.processes):
            process.kill()


class Process(runtime.Runtime):
    def __init__(self, host):
        self.host = host
        self.scheduler = host.scheduler
        self.clock = host.clock
        self.threads = {}
        self.idle_workers = []
        self.sockets = {}
        self.unread_sockets = set()  # the descriptors of those that have input
        self.locked_files = set()
        self.streams = None  # its own standard output and error
        self.environment = {}
        self.is_alive = True
        self.is_stopped = False
        self.ended = Future()
        self._held = []
        self._tasks = []
        host.processes.append(self)
        self.scheduler.processes.append(self)

    @cached_property
    def loop(self):
        return VirtualLoop(self)

    def call_later(self, delay_s, action):
        self.scheduler.call_later(delay_s + self.scheduler.draw_latency(), action, self)

    def dispatch(self, action):
        if not self.is_alive:
            return
        if self.is_stopped or self.host.is_paused:
            self._held.append(action)
        elif self.streams or self.environment:
            self.call(action)
        else:  # nearly every event comes this way, so it does no more than it must
            previous = runtime.use(self)
            try:
                action()
            finally:
                runtime.use(previous)

    def call(self, action):
        """Call a function that does not block as a part of this process, and return its result."""
        previous = runtime.use(self)
        streams = sys.stdout, sys.stderr
        if self.streams:
            sys.stdout, sys.stderr = self.streams
        try:
            with patch.dict(os.environ, self.environment) if self.environment else contextlib.nullcontext():
                return action()
        finally:
            runtime.use(previous)
            if self.streams:
                sys.stdout, sys.stderr = streams

    def start_main(self, main):
        """Run a blocking function, and then exit. `ended` gets its result, or None if the process is killed."""
        self.start_thread(lambda: self.kill(main()), "main")

    def stop(self):
        """Stop the process, as SIGSTOP or a hung root disk does."""
        self.is_stopped = True

    def resume(self):
        self.is_stopped = False
        self.release()

    def release(self):
        while self._held:
            self.call_later(0.0, self._held.pop(0))

    def kill(self, result=None):
        """End the process where it is. As after SIGKILL, no `finally` clause runs, and the host closes the sockets."""
        if not self.is_alive:
            return
        self.is_alive = False
        self.host.processes.remove(self)
        if "loop" in vars(self):
            self._tasks = list(asyncio.all_tasks(self.loop))  # keeps the garbage collector from unwinding them
        for sock in list(self.sockets.values()):
            sock.close()
        if not self.ended.cancelled():
            self.ended.set_result(result)

    def dispose(self):
        """Free the stacks of a killed process at the end of the run."""
        for thread in list(self.threads):
            while not thread.dead:
                with contextlib.suppress(Exception):
                    thread.unwind()
        if "loop" in vars(self):
            self.loop.dispose(self._tasks)

    # ---- the runtime

    def time(self):
        return self.clock.wall()

    def monotonic(self):
        return self.clock.monotonic()

    def thread_time(self):
        return 0.0

    def sleep(self, seconds):
        threads.sleep(seconds)

    def run_loop(self, work):
        ended = threads.Event()
        task = self.loop.create_task(work)
        task.add_done_callback(lambda _: ended.set())
        ended.wait()
        return task.result()

    def start_thread(self, work, name):
        return threads.Thread(self, work)

    def create_queue(self):
        return threads.Queue()

    def create_pool(self, size, name):
        return threads.Pool(self, size)

    def create_socket(self, family, kind, protocol=0):
        return SOCKET_CLASSES[kind](self, family, kind)

    def create_control_socket(self):
        return self.create_socket(socket.AF_UNIX, socket.SOCK_STREAM)

    def wait_readable(self, sock, within_s):
        """An event loop cannot block here. It only waits for failfast, which answers at once or never."""
        return sock.changed.wait_for(lambda: sock.inbox, within_s) if threads.is_in_thread() else bool(sock.inbox)

    def random_bytes(self, count):
        return self.scheduler.random.randbytes(count)


def run_in_virtual_time(scene, within_s=3600.0, seed=None):
    """Run a coroutine like `asyncio.run`, in a virtual process on a host that never fails. Return its result."""
    scheduler = Scheduler(int(os.environ.get(SEED_VARIABLE, "0")) if seed is None else seed)
    task = Process(Host("observer", Network(scheduler))).loop.create_task(scene)
    was_collecting = gc.isenabled()
    gc.disable()
    try:
        scheduler.run(task.done, within_s)
        return task.result()
    finally:
        for process in scheduler.processes:
            process.kill()
        for process in scheduler.processes:
            process.call(process.dispose)
        if was_collecting:
            gc.enable()


async def until(claim, within_s=20.0):
    """Wait until the condition holds, and return how long that took."""
    loop = asyncio.get_running_loop()
    began_at = loop.time()
    while not claim():
        waited_s = loop.time() - began_at
        assert waited_s < within_s, "the condition was not met in time"
        await asyncio.sleep(0.005 if waited_s < 20.0 else 0.05)
    return loop.time() - began_at
