"""Measures the speed of this host's processor, and lengthens the intervals and time limits of a slow host.

A poll that costs nothing on a server can take most of an emulated processor. In the real-time class it then starves
the very method whose end it waits for. So periodic work runs less often on such a host, and the limits for the host's
own commands grow alike. Leases, heartbeats and fencing never depend on this module.

The measure is processor time, so a host that is merely busy does not count as slow.
"""

import os
import time

#: A host is slow if the sample takes more processor time than this, which is several times that of an x86 server.
SLOW_SAMPLE_S = 0.002
#: With a larger factor, periodic reports would arrive after the other nodes have discarded the previous ones.
MAX_FACTOR = 10
_SAMPLES = 3

_factor = 1


def measure_factor() -> int:
    """Return the factor by which this host needs longer intervals. It is 1 unless the host is slow."""
    sample_s = min(_time_sample() for _ in range(_SAMPLES))
    return min(1 + int(sample_s / SLOW_SAMPLE_S), MAX_FACTOR)


def calibrate() -> int:
    """Make `scale` follow this host's speed for the rest of this process, and return the factor."""
    global _factor
    _factor = measure_factor()
    return _factor


def is_slow() -> bool:
    return _factor > 1


def scale(seconds: float) -> float:
    """Return an interval or a time limit, lengthened if `calibrate` has found this host slow."""
    return seconds * _factor


def _time_sample() -> float:
    """Return the processor time of a fixed mix of calls, allocations and system calls."""
    # Not thread_time: on illumos for ARM, gethrvtime(3C) misses most of the time, and can run backwards.
    began = time.process_time()
    for _ in range(100):
        sorted({str(number): number for number in range(20)}.items())
        os.getppid()
    return time.process_time() - began
