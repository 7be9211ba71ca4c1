"""Calls libzfs_core and libnvpair through ctypes. Every prototype here is the same on illumos and in OpenZFS."""

import contextlib
import ctypes
import errno
import os
from collections.abc import Iterator, Mapping, Sequence
from ctypes import POINTER, byref, c_char_p, c_int, c_uint, c_uint64, c_void_p
from typing import Any

from sundog.messages import msg
from sundog.replication.zfs.interface import Properties

#: The version in the file names of both libraries: that of illumos, then that of OpenZFS 2.
LIBRARY_VERSIONS = (1, 3)
SEND_FLAGS = {"embedded_data": 1, "large_blocks": 2, "compress": 4, "raw": 8}
NV_UNIQUE_NAME = 1
NO_CLEANUP_FD = -1

_LIST = c_void_p
_LIST_OUT = POINTER(c_void_p)
#: The argument types of each function. All of them return an errno. boolean_t and enumerations are of type int.
CORE_PROTOTYPES: dict[str, list[Any]] = {
    "libzfs_core_init": [],
    "lzc_snapshot": [_LIST, _LIST, _LIST_OUT],
    "lzc_destroy_snaps": [_LIST, c_int, _LIST_OUT],
    "lzc_get_holds": [c_char_p, _LIST_OUT],
    "lzc_hold": [_LIST, c_int, _LIST_OUT],
    "lzc_release": [_LIST, _LIST_OUT],
    "lzc_bookmark": [_LIST, _LIST_OUT],
    "lzc_destroy_bookmarks": [_LIST, _LIST_OUT],
    "lzc_clone": [c_char_p, c_char_p, _LIST],
    "lzc_promote": [c_char_p, c_char_p, c_int],
    "lzc_rename": [c_char_p, c_char_p],
    "lzc_rollback_to": [c_char_p, c_char_p],
    "lzc_send_space": [c_char_p, c_char_p, c_int, POINTER(c_uint64)],
    "lzc_send": [c_char_p, c_char_p, c_int, c_int],
    "lzc_receive_resumable": [c_char_p, _LIST, c_char_p, c_int, c_int, c_int],
}
#: The return type and the argument types of each function.
NVPAIR_PROTOTYPES: dict[str, tuple[Any, list[Any]]] = {
    "nvlist_alloc": (c_int, [_LIST_OUT, c_uint, c_int]),
    "nvlist_free": (None, [_LIST]),
    "nvlist_add_boolean": (c_int, [_LIST, c_char_p]),
    "nvlist_add_string": (c_int, [_LIST, c_char_p, c_char_p]),
    "nvlist_add_nvlist": (c_int, [_LIST, c_char_p, _LIST]),
    "nvlist_next_nvpair": (c_void_p, [_LIST, c_void_p]),
    "nvpair_name": (c_char_p, [c_void_p]),
}


class CtypesBinding:
    """See `CoreBinding`. The constructor raises OSError if a library, a function or /dev/zfs is missing."""

    name = "ctypes"

    def __init__(self) -> None:
        self._core, self._nvpair = _load_libraries()
        try:
            for name, arguments in CORE_PROTOTYPES.items():
                getattr(self._core, name).argtypes = arguments
            for name, (result, arguments) in NVPAIR_PROTOTYPES.items():
                function = getattr(self._nvpair, name)
                function.restype = result
                function.argtypes = arguments
        except AttributeError as error:
            raise OSError(errno.ENOSYS, str(error)) from error
        _check(self._core.libzfs_core_init())

    def snapshot(self, snapshot: str, properties: Properties) -> None:
        with self._list({snapshot: None}) as names, self._list(properties) as values, self._result() as errors:
            _check(self._core.lzc_snapshot(names, values, byref(errors)))

    def destroy_snaps(self, snapshots: Sequence[str]) -> None:
        with self._list(dict.fromkeys(snapshots)) as names, self._result() as errors:
            _check(self._core.lzc_destroy_snaps(names, False, byref(errors)))

    def get_holds(self, snapshot: str) -> list[str]:
        with self._result() as holds:
            _check(self._core.lzc_get_holds(_encode(snapshot), byref(holds)))
            tags = []
            pair = self._nvpair.nvlist_next_nvpair(holds, None)
            while pair:
                tags.append(os.fsdecode(self._nvpair.nvpair_name(pair)))
                pair = self._nvpair.nvlist_next_nvpair(holds, pair)
            return tags

    def hold(self, tag: str, snapshots: Sequence[str]) -> None:
        with self._list(dict.fromkeys(snapshots, tag)) as holds, self._result() as errors:
            _check(self._core.lzc_hold(holds, NO_CLEANUP_FD, byref(errors)))

    def release(self, tag: str, snapshots: Sequence[str]) -> None:
        with self._list({snapshot: {tag: None} for snapshot in snapshots}) as holds, self._result() as errors:
            _check(self._core.lzc_release(holds, byref(errors)))

    def bookmark(self, snapshot: str, bookmark: str) -> None:
        with self._list({bookmark: snapshot}) as bookmarks, self._result() as errors:
            _check(self._core.lzc_bookmark(bookmarks, byref(errors)))

    def destroy_bookmark(self, bookmark: str) -> None:
        with self._list({bookmark: None}) as bookmarks, self._result() as errors:
            _check(self._core.lzc_destroy_bookmarks(bookmarks, byref(errors)))

    def clone(self, snapshot: str, dataset: str) -> None:
        _check(self._core.lzc_clone(_encode(dataset), _encode(snapshot), None))

    def promote(self, dataset: str) -> None:
        _check(self._core.lzc_promote(_encode(dataset), None, 0))

    def rename(self, name: str, new_name: str) -> None:
        _check(self._core.lzc_rename(_encode(name), _encode(new_name)))

    def rollback_to(self, dataset: str, snapshot: str) -> None:
        _check(self._core.lzc_rollback_to(_encode(dataset), _encode(snapshot)))

    def send_space(self, snapshot: str, base: str | None, flags: Sequence[str]) -> int:
        size = c_uint64()
        _check(self._core.lzc_send_space(_encode(snapshot), _encode(base), _combine(flags), byref(size)))
        return size.value

    def send(self, snapshot: str, base: str | None, fd: int, flags: Sequence[str]) -> None:
        _check(self._core.lzc_send(_encode(snapshot), _encode(base), fd, _combine(flags)))

    def receive_resumable(self, snapshot: str, origin: str | None, fd: int) -> None:
        # Neither `force` nor `raw` is set. The kernel sees in the stream itself whether it is raw.
        _check(self._core.lzc_receive_resumable(_encode(snapshot), None, _encode(origin), False, False, fd))

    @contextlib.contextmanager
    def _result(self) -> Iterator[c_void_p]:
        """Provide the pointer for an nvlist that a call allocates, and free the list afterwards."""
        pointer = c_void_p()
        try:
            yield pointer
        finally:
            if pointer:
                self._nvpair.nvlist_free(pointer)

    @contextlib.contextmanager
    def _list(self, pairs: Mapping[str, Any]) -> Iterator[c_void_p]:
        """Provide an nvlist. A value is a string, a mapping, or None for a name without a value."""
        with self._result() as pointer:
            _check(self._nvpair.nvlist_alloc(byref(pointer), NV_UNIQUE_NAME, 0))
            for name, value in pairs.items():
                if value is None:
                    _check(self._nvpair.nvlist_add_boolean(pointer, _encode(name)))
                elif isinstance(value, str):
                    _check(self._nvpair.nvlist_add_string(pointer, _encode(name), _encode(value)))
                else:
                    with self._list(value) as inner:
                        _check(self._nvpair.nvlist_add_nvlist(pointer, _encode(name), inner))
            yield pointer


def _load_libraries() -> tuple[ctypes.CDLL, ctypes.CDLL]:
    for version in LIBRARY_VERSIONS:
        with contextlib.suppress(OSError):
            return ctypes.CDLL(f"libzfs_core.so.{version}"), ctypes.CDLL(f"libnvpair.so.{version}")
    raise OSError(errno.ENOENT, msg("this host has no libzfs_core"))


def _encode(text: str | None) -> bytes | None:
    return None if text is None else os.fsencode(text)


def _combine(flags: Sequence[str]) -> int:
    return sum(SEND_FLAGS[flag] for flag in flags)


def _check(error_number: int) -> None:
    if error_number:
        raise OSError(error_number, os.strerror(error_number))
