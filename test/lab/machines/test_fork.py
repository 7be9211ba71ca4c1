"""As on illumos, a process that starts another process stalls while one of its threads waits for a disk."""

import subprocess
import time
from collections.abc import Iterator

import pytest

from lab.machines.test_disk_faults import DISK, RAW, build
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("fork")]

WAYS = {
    "os.posix_spawn": "os.posix_spawn('/bin/true', ['true'], {})",
    "os.posix_spawnp": "os.posix_spawnp('true', ['true'], {})",
    "ctypes": "ctypes.CDLL(None).posix_spawn(None, b'/bin/true', None, None, (ctypes.c_char_p * 2)(b'true'), None)",
    "subprocess": "subprocess.run(['/bin/true'])",
    "os.fork": "os.fork() or os._exit(0)",
    "pty.fork": "pty.fork()[0] or os._exit(0)",
    "os.system": "os.system('true')",
}
#: Prints when it starts the process, and at the end the longest pause of a thread that does no I/O.
PROGRAM = """
import ctypes, os, pty, subprocess, sys, threading, time
ticks = [time.monotonic()]
def tick():
    while True:
        time.sleep(0.01)
        ticks.append(time.monotonic())
threading.Thread(target=tick, daemon=True).start()
reader = threading.Thread(target=os.pread, args=(os.open(sys.argv[1], os.O_RDONLY), 512, 0))
reader.start()
while open(f'/proc/self/task/{reader.native_id}/wchan').read() != 'request_wait_answer':
    time.sleep(0.01)
print('starting', flush=True)
exec(sys.argv[2])
reader.join()
ticks.append(time.monotonic())
print(max(later - earlier for earlier, later in zip(ticks, ticks[1:])))
"""
HANGS_S = 1.0


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    with build("fk") as hosts:
        yield hosts


@pytest.mark.parametrize("way", WAYS)
def test_starting_a_process_stops_all_threads_until_the_disk_answers(lab: Lab, way: str) -> None:
    lab.disk("n1", DISK, "hang")
    try:
        program = lab.popen(
            "n1", ["/usr/bin/python3", "-IS", "-c", PROGRAM, RAW, WAYS[way]], stdout=subprocess.PIPE, text=True
        )
        assert program.stdout.readline() == "starting\n"
        time.sleep(HANGS_S)
    finally:
        lab.disk("n1", DISK, "ok")
    assert float(program.communicate(timeout=60)[0]) > HANGS_S / 2
