"""Locates ipmitool(1), checks its prerequisites, and builds its command line for the BMC watchdog."""

import os
import shutil

from sundog.config.model import Watchdog
from sundog.messages import msg

#: Pre-timeout interrupts of Set Watchdog Timer (IPMI 2.0, 27.6, byte 2).
INTERRUPTS = {"none": 0, "nmi": 2, "message": 3}
#: The driver for the host's own BMC, by ipmitool interface. Solaris has the first, and illumos on x86 the second.
DRIVERS = {"bmc": "/dev/bmc", "open": "/dev/ipmi0"}
#: The longest password that IPMI 2.0 accepts (22.30). `ipmitool -f` reads no more than this.
MAX_PASSWORD_BYTES = 20
#: Solaris 11.4 delivers the first, illumos distributions one of the others.
_IPMITOOL_PATHS = ("/usr/sbin/ipmitool", "/usr/bin/ipmitool", "/opt/ooce/bin/ipmitool")


def find_ipmitool() -> str | None:
    """Return the path of ipmitool, or None if it is not installed."""
    return next((path for path in _IPMITOOL_PATHS if shutil.which(path)), None)


def password_file_problem(path: str) -> str:
    """Return why ipmitool would misread the password in this file, as the end of a sentence, or "" if it would not.

    Raises OSError.
    """
    with open(path, "rb") as file:
        line = file.readline(4096).rstrip(b"\r\n")
    if line.startswith(b"\xef\xbb\xbf"):
        return msg("begins with a byte order mark (BOM): save it as text without one")
    if b"\t" in line:
        return msg("has a tab, at which ipmitool ends the password: choose another password")
    if len(line) > MAX_PASSWORD_BYTES:
        return msg(
            "has a password of {count} bytes, and IPMI takes {max_password_bytes}: choose a shorter one",
            count=len(line),
            max_password_bytes=MAX_PASSWORD_BYTES,
        )
    return ""


def missing_prerequisites(watchdog: Watchdog) -> list[str]:
    """Return a message for each prerequisite of the watchdog that is missing on this host."""
    problems = []
    if find_ipmitool() is None:
        problems.append(msg("protection.watchdog: there is no ipmitool on this host; pkg install ipmitool"))
    path = watchdog.password_file
    if path and not os.path.isfile(path):
        problems.append(
            msg("protection.watchdog.password_file: {path} does not exist; write the BMC's password into it", path=path)
        )
    elif path and os.stat(path).st_mode & 0o077:
        problems.append(
            msg("protection.watchdog.password_file: {path} can be read by others; chmod 600 {path}", path=path)
        )
    elif path and password_file_problem(path):
        problems.append(
            msg(
                "protection.watchdog.password_file: {path} {problem}",
                path=path,
                problem=password_file_problem(path),
            )
        )
    return problems


def local_interface(interface: str) -> str:
    """Return the ipmitool interface for the local BMC: `interface`, unless only the other one has a driver."""
    available = [name for name, device in DRIVERS.items() if os.path.exists(device)]
    return interface if interface in available or not available else available[0]


def watchdog_command(watchdog: Watchdog, node: str) -> list[str]:
    """Return the ipmitool(1) command line for this node's BMC, without the subcommand.

    ipmitool makes only one attempt, because failfast retries by itself.
    """
    tool = find_ipmitool() or _IPMITOOL_PATHS[0]
    if watchdog.interface != "lanplus":
        return [tool, "-I", local_interface(watchdog.interface)]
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
