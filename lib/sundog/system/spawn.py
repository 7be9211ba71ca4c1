"""Calls posix_spawn(3C) without holding the GIL, for a process with threads.

Only system/process.py and system/spawner.py use this module. os.posix_spawn holds the GIL until exec(2) has finished,
which may have to read a stalled disk. Releasing the GIL does not help on illumos, where the kernel itself stops the
other threads for that long, so daemons use a spawner.
"""

import ctypes
import os
from collections.abc import Iterable, Mapping, Sequence

_LIBC = ctypes.CDLL(None)
_OBJECT_BYTES = 1024  # larger than any object in spawn.h and signal.h
# spawn.h of illumos, Solaris and glibc
_SETPGROUP = 0x02
_SETSIGDEF = 0x04
_SETSCHEDULER = 0x20


def posix_spawn(
    path: str,
    argv: Sequence[str],
    environment: Mapping[str, str],
    *,
    ends: Sequence[int | None],
    sigdef: Iterable[int],
    scheduler: tuple[int, os.sched_param] | None = None,
) -> int:
    """Start `path` in its own process group, and return its pid. Raises OSError.

    `ends` lists the child's descriptors 0, 1, 2 and so on. None stands for /dev/null, opened for reading.
    """
    actions, attributes, signals = (ctypes.create_string_buffer(_OBJECT_BYTES) for _ in range(3))
    _check_errno(_LIBC.posix_spawn_file_actions_init(actions))
    _check_errno(_LIBC.posix_spawnattr_init(attributes))
    try:
        for number, fd in enumerate(ends):
            _check_errno(
                _LIBC.posix_spawn_file_actions_addopen(actions, number, b"/dev/null", os.O_RDONLY, 0)
                if fd is None
                else _LIBC.posix_spawn_file_actions_adddup2(actions, fd, number)
            )
        _LIBC.sigemptyset(signals)
        for signal_number in sigdef:
            _LIBC.sigaddset(signals, int(signal_number))
        _check_errno(_LIBC.posix_spawnattr_setsigdefault(attributes, signals))
        _check_errno(_LIBC.posix_spawnattr_setpgroup(attributes, 0))
        if scheduler is not None:
            _check_errno(_LIBC.posix_spawnattr_setschedpolicy(attributes, scheduler[0]))
            _check_errno(
                _LIBC.posix_spawnattr_setschedparam(attributes, ctypes.create_string_buffer(_OBJECT_BYTES))
            )  # priority 0
        flags = _SETPGROUP | _SETSIGDEF | (_SETSCHEDULER if scheduler is not None else 0)
        _check_errno(_LIBC.posix_spawnattr_setflags(attributes, ctypes.c_short(flags)))
        pid = ctypes.c_int()
        _check_errno(
            _LIBC.posix_spawn(
                ctypes.byref(pid),
                os.fsencode(path),
                actions,
                attributes,
                _to_c_strings(argv),
                _to_c_strings([f"{name}={value}" for name, value in environment.items()]),
            )
        )
        return pid.value
    finally:
        _LIBC.posix_spawn_file_actions_destroy(actions)
        _LIBC.posix_spawnattr_destroy(attributes)


def _check_errno(number: int) -> None:
    """Raise OSError unless `number`, the errno that a spawn function returned, is 0."""
    if number:
        raise OSError(number, os.strerror(number))


def _to_c_strings(strings: Sequence[str]) -> "ctypes.Array[ctypes.c_char_p]":
    return (ctypes.c_char_p * (len(strings) + 1))(*map(os.fsencode, strings), None)
