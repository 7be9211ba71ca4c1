"""ppriv(1) with `-e -s A-net_access` only: runs a command that can open no IP socket, nor can its descendants.

A seccomp(2) filter returns EACCES, as secpolicy_basic_net_access does (uts/common/os/policy.c).
"""

import ctypes
import errno
import os
import signal
import socket
import struct
import sys
import sysconfig

_SOCKET_CALLS = {"x86_64": 41, "aarch64": 198}
_PR_SET_SECCOMP = 22
_PR_SET_NO_NEW_PRIVS = 38
_FILTER_MODE = 2
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06
_ALLOW, _FAIL = 0x7FFF0000, 0x00050000


def _deny_ip_sockets() -> None:
    instructions = [
        (_LOAD, 0, 0, 0),  # the number of the call
        (_JUMP_IF_EQUAL, 0, 3, _SOCKET_CALLS[sysconfig.get_config_var("MULTIARCH").partition("-")[0]]),
        (_LOAD, 0, 0, 16),  # its first argument
        (_JUMP_IF_EQUAL, 2, 0, socket.AF_INET),
        (_JUMP_IF_EQUAL, 1, 0, socket.AF_INET6),
        (_RETURN, 0, 0, _ALLOW),
        (_RETURN, 0, 0, _FAIL | errno.EACCES),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in instructions))
    program = struct.pack("HP", len(instructions), ctypes.addressof(code))
    prctl = ctypes.CDLL(None, use_errno=True).prctl
    if prctl(_PR_SET_NO_NEW_PRIVS, 1, None, None, None) or prctl(_PR_SET_SECCOMP, _FILTER_MODE, program):
        raise OSError(ctypes.get_errno(), "cannot install a seccomp filter")


def main(argv: "list[str]") -> int:
    command = argv[3:]
    if argv[:3] != ["-e", "-s", "A-net_access"] or not command:
        sys.stderr.write("ppriv: sunlab: only -e -s A-net_access is modelled in this lab\n")
        return 1
    _deny_ip_sockets()
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    try:
        os.execvp(command[0], command)
    except OSError as error:
        sys.stderr.write(f"ppriv: {command[0]}: {error.strerror}\n")
    return 255
