"""Checks a password with pam(3PAM). The bindings on PyPI support only Linux's layout of PAM messages."""

import ctypes
import sys
from ctypes import POINTER, byref, c_char_p, c_int, c_size_t, c_void_p
from typing import Any

from sundog.messages import msg

SERVICE = b"sundog"
_TTY = 3
_RHOST = 4
_PROMPT_ECHO_OFF = 1
_PROMPT_ECHO_ON = 2
_DISALLOW_NULL_AUTHTOK = 1
_IS_SUNOS = sys.platform.startswith("sunos")
_SUCCESS = 0
_SUN_CONV_ERR = 6
_LINUX_CONV_ERR = 19


class PamMessage(ctypes.Structure):
    _fields_ = [("style", c_int), ("text", c_char_p)]


class _Response(ctypes.Structure):
    _fields_ = [("text", c_void_p), ("code", c_int)]


_Converse = ctypes.CFUNCTYPE(c_int, c_int, POINTER(POINTER(PamMessage)), POINTER(POINTER(_Response)), c_void_p)


class _Conversation(ctypes.Structure):
    _fields_ = [("converse", _Converse), ("argument", c_void_p)]


def read_message_styles(count: int, messages: Any, sun: bool = _IS_SUNOS) -> list[int]:
    """Return the style of each message. Solaris passes a pointer to an array, and Linux-PAM an array of pointers."""
    return [(messages[0][index] if sun else messages[index][0]).style for index in range(count)]


def check_password(user: str, password: str, address: str) -> str:
    """Return PAM's reason for refusing the password or the account, or "" if it accepts both.

    The caller must be root. Raise OSError if the PAM library cannot be loaded.
    """
    libc = ctypes.CDLL(None)
    pam = ctypes.CDLL("libpam.so.1" if _IS_SUNOS else "libpam.so.0", ctypes.RTLD_GLOBAL)
    libc.calloc.restype = POINTER(_Response)
    libc.strdup.restype = c_void_p
    pam.pam_strerror.restype = c_char_p
    secret = password.encode()

    def converse(count: int, messages: Any, responses: Any, argument: Any) -> int:
        prompts = read_message_styles(count, messages)
        if _PROMPT_ECHO_ON in prompts:
            return _SUN_CONV_ERR if _IS_SUNOS else _LINUX_CONV_ERR
        # PAM frees these.
        responses[0] = libc.calloc(c_size_t(count), c_size_t(ctypes.sizeof(_Response)))
        for index, style in enumerate(prompts):
            if style == _PROMPT_ECHO_OFF:
                responses[0][index].text = libc.strdup(secret)
        return _SUCCESS

    handle = c_void_p()
    conversation = _Conversation(_Converse(converse), None)
    if pam.pam_start(SERVICE, user.encode(), byref(conversation), byref(handle)) != _SUCCESS:
        return msg("PAM cannot be started")
    status = (
        pam.pam_set_item(handle, _RHOST, address.encode())
        or pam.pam_set_item(handle, _TTY, SERVICE)
        or pam.pam_authenticate(handle, _DISALLOW_NULL_AUTHTOK)
        or pam.pam_acct_mgmt(handle, _DISALLOW_NULL_AUTHTOK)
    )
    reason = (pam.pam_strerror(handle, status) or b"refused").decode(errors="replace") if status else ""
    pam.pam_end(handle, status)
    return reason
