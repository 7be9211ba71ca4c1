"""Reads a process contract with libcontract(3LIB), which gets each field separately from the kernel.

ctstat(1) prints a contract's `aux` and creator as they are. Any user of any zone chooses those (process.c,
ctmpl_process_set), and can thus print what looks like another contract, with any service and any members.
"""

import ctypes
import os
from functools import cache
from typing import Any, NamedTuple

DIRECTORY = "/system/contract/process"
CTD_ALL = 2


class ContractStatus(NamedTuple):
    zone_id: int
    fmri: str
    members: tuple[int, ...]
    aux: str
    fmri_contract: int  # the contract from which it has inherited its FMRI, or its own number


@cache
def load_library() -> Any:
    """Raises OSError."""
    return ctypes.CDLL("libcontract.so.1")


def read_status(library: Any, number: int) -> ContractStatus:
    """Raises FileNotFoundError if there is no such contract, and other kinds of OSError."""
    handle = ctypes.c_void_p()
    fd = os.open(f"{DIRECTORY}/{number}/status", os.O_RDONLY)
    try:
        _require(library.ct_status_read(fd, CTD_ALL, ctypes.pointer(handle)))
    finally:
        os.close(fd)
    try:
        pids = ctypes.POINTER(ctypes.c_int)()
        count = ctypes.c_uint()
        fmri = ctypes.c_char_p()
        aux = ctypes.c_char_p()
        fmri_contract = ctypes.c_int()
        _require(library.ct_pr_status_get_members(handle, ctypes.pointer(pids), ctypes.pointer(count)))
        _require(library.ct_pr_status_get_svc_fmri(handle, ctypes.pointer(fmri)))
        _require(library.ct_pr_status_get_svc_aux(handle, ctypes.pointer(aux)))
        _require(library.ct_pr_status_get_svc_ctid(handle, ctypes.pointer(fmri_contract)))
        members = tuple(pids[index] for index in range(count.value))
        zone_id = library.ct_status_get_zoneid(handle)
        return ContractStatus(zone_id, _decode(fmri), members, _decode(aux), fmri_contract.value)
    finally:
        library.ct_status_free(handle)


def _require(error: int) -> None:
    """The library's ENOENT means a missing field, and must not look like a missing contract."""
    if error:
        raise OSError(os.strerror(error))


def _decode(text: ctypes.c_char_p) -> str:
    return (text.value or b"").decode("utf-8", "replace")
