"""A controller's watchdog as ipmitool(1) reaches it: where the command is, how it is called, what the host lacks."""

import os
import shutil
from typing import Optional

from sundog.config.model import Watchdog

#: Pre-timeout interrupts of Set Watchdog Timer (IPMI 2.0, 27.6, byte 2).
INTERRUPTS = {"none": 0, "nmi": 2, "message": 3}
#: The drivers of the host's own controller, by the interface that speaks to them: Solaris has the first, illumos on x86
#: the second.
DRIVERS = {"bmc": "/dev/bmc", "open": "/dev/ipmi0"}
#: Of a password IPMI 2.0 takes so many bytes (22.30), and ipmitool -f reads no more.
PASSWORD_BYTES = 20
#: Solaris 11.4 delivers the first, illumos distributions one of the others.
_IPMITOOL = ("/usr/sbin/ipmitool", "/usr/bin/ipmitool", "/opt/ooce/bin/ipmitool")


def program() -> Optional[str]:
    """Where ipmitool is on this host."""
    return next((path for path in _IPMITOOL if shutil.which(path)), None)


def unread(path: str) -> str:
    """Why ipmitool would read another password from this file than it has, as the end of a sentence; "": it does not.

    Raises OSError.
    """
    with open(path, "rb") as file:
        line = file.readline(4096).rstrip(b"\r\n")
    if line.startswith(b"\xef\xbb\xbf"):
        return "begins with a byte order mark (BOM): save it as text without one"
    if b"\t" in line:
        return "has a tab, at which ipmitool ends the password: choose another password"
    if len(line) > PASSWORD_BYTES:
        return f"has a password of {len(line)} bytes, and IPMI takes {PASSWORD_BYTES}: choose a shorter one"
    return ""


def missing(watchdog: Watchdog) -> list[str]:
    """What this host lacks to reach its controller, as sentences."""
    lacks = []
    if program() is None:
        lacks.append("protection.watchdog: there is no ipmitool on this host; pkg install ipmitool")
    path = watchdog.password_file
    if path and not os.path.isfile(path):
        lacks.append(f"protection.watchdog.password_file: {path} is not there; write the controller's password into it")
    elif path and os.stat(path).st_mode & 0o077:
        lacks.append(f"protection.watchdog.password_file: {path} can be read by others; chmod 600 {path}")
    elif path and unread(path):
        lacks.append(f"protection.watchdog.password_file: {path} {unread(path)}")
    return lacks


def own(interface: str) -> str:
    """The interface of the host's own controller: the one that is asked for, or the one that there is a driver for."""
    there = [name for name, device in DRIVERS.items() if os.path.exists(device)]
    return interface if interface in there or not there else there[0]


def ipmitool(watchdog: Watchdog, node: str) -> list[str]:
    """How ipmitool(1) is called for this node's controller, without the command.

    One try, as failfast tries again by itself.
    """
    tool = program() or _IPMITOOL[0]
    if watchdog.interface != "lanplus":
        return [tool, "-I", own(watchdog.interface)]
    return [
        tool,
        "-I",
        "lanplus",
        "-H",
        watchdog.addresses[node],
        "-U",
        watchdog.user,
        "-L",
        "OPERATOR",
        "-f",
        watchdog.password_file,
        "-R",
        "1",
        *([] if watchdog.cipher is None else ["-C", str(watchdog.cipher)]),
    ]
