"""posix_spawn(3C) without Python's lock, for a process with threads. Only process.py and spawner.py call it.

os.posix_spawn holds the lock until exec(2) is through, which may have to read a disk that pauses. This does not help on
illumos, where the kernel itself stops the other threads for that long: daemons use a spawner (spawner.py).
"""

import ctypes
import os
from typing import Iterable, Mapping, Optional, Sequence

_LIBC = ctypes.CDLL(None)
_ROOM = 1024  # bytes, more than any of spawn.h's and signal.h's objects has
# spawn.h of illumos, Solaris and glibc
_SETPGROUP = 0x02
_SETSIGDEF = 0x04
_SETSCHEDULER = 0x20


def posix_spawn(
    path: str,
    argv: Sequence[str],
    environment: Mapping[str, str],
    *,
    ends: Sequence[Optional[int]],
    sigdef: Iterable[int],
    scheduler: Optional[tuple[int, os.sched_param]] = None,
) -> int:
    """The pid of `path` in a process group of its own. Raises OSError.

    `ends`: what are its descriptors 0, 1, 2, …; None: /dev/null, to read.
    """
    actions, attributes, signals = (ctypes.create_string_buffer(_ROOM) for _ in range(3))
    _must(_LIBC.posix_spawn_file_actions_init(actions))
    _must(_LIBC.posix_spawnattr_init(attributes))
    try:
        for number, end in enumerate(ends):
            _must(
                _LIBC.posix_spawn_file_actions_addopen(actions, number, b"/dev/null", os.O_RDONLY, 0)
                if end is None
                else _LIBC.posix_spawn_file_actions_adddup2(actions, end, number)
            )
        _LIBC.sigemptyset(signals)
        for one in sigdef:
            _LIBC.sigaddset(signals, int(one))
        _must(_LIBC.posix_spawnattr_setsigdefault(attributes, signals))
        _must(_LIBC.posix_spawnattr_setpgroup(attributes, 0))
        if scheduler is not None:
            _must(_LIBC.posix_spawnattr_setschedpolicy(attributes, scheduler[0]))
            _must(_LIBC.posix_spawnattr_setschedparam(attributes, ctypes.create_string_buffer(_ROOM)))  # priority 0
        flags = _SETPGROUP | _SETSIGDEF | (_SETSCHEDULER if scheduler is not None else 0)
        _must(_LIBC.posix_spawnattr_setflags(attributes, ctypes.c_short(flags)))
        pid = ctypes.c_int()
        _must(
            _LIBC.posix_spawn(
                ctypes.byref(pid),
                os.fsencode(path),
                actions,
                attributes,
                _strings(argv),
                _strings([f"{name}={value}" for name, value in environment.items()]),
            )
        )
        return pid.value
    finally:
        _LIBC.posix_spawn_file_actions_destroy(actions)
        _LIBC.posix_spawnattr_destroy(attributes)


def _must(number: int) -> None:
    """These functions return errno, 0 for success."""
    if number:
        raise OSError(number, os.strerror(number))


def _strings(words: Sequence[str]) -> "ctypes.Array[ctypes.c_char_p]":
    return (ctypes.c_char_p * (len(words) + 1))(*map(os.fsencode, words), None)
