"""zlogin(1): enters a zone for a command, a terminal session or the console. Messages and statuses follow zlogin.c."""

from __future__ import annotations

import os
import sys

from sunlab.net.command_line import NetUsageError, parse_options
from sunlab.platform import here
from sunlab.process_calls import open_pidfd
from sunlab.zones import registry

USAGE = "usage: zlogin [ -nQCES ] [ -e cmdchar ] [-l user] zonename [command [args ...] ]\n"
UNINSTALLED_STATES = ("configured", "incomplete")


def fail(text: str) -> int:
    sys.stderr.write(f"zlogin: {text}\n")
    return 1


def usage_error(text: str = "") -> int:
    sys.stderr.write((f"zlogin: {text}\n" if text else "") + USAGE)
    return 2


def option_conflict(opts: dict[str, str], operands: list[str]) -> str:
    """Return the error message if the options and operands conflict, or "" if they do not."""
    for letter in "lnS":
        if "C" in opts and letter in opts:
            return f"-{letter} may not be specified for console login"
    if "S" in opts and "l" in opts:
        return "-l may not be specified for failsafe login"
    if len(operands) == 1 and "n" in opts:
        return "-n may not be specified for interactive login"
    if len(operands) > 1 and "C" in opts:
        return "Commands may not be specified for console login."
    return ""


def escape_character(opts: dict[str, str]) -> bytes:
    """Return the escape character that begins a command to zlogin itself, or b"" with -E."""
    text = opts.get("e", "~")
    if "E" in opts:
        return b""
    if text[:1] != "\\":
        return text[:1].encode()
    return b"\\" if text[1:2] in ("", "\\") else bytes([int(text[1:], 8) & 255])


def main(argv: list[str]) -> int:
    try:
        opts, operands = parse_options(argv, "el", here().zlogin_flags)
    except NetUsageError:
        return usage_error()
    conflict = option_conflict(opts, operands)
    if conflict or not operands:
        return usage_error(conflict)
    if registry.current_zone():
        return fail("'zlogin' may only be used from the global zone")
    zone = operands[0]
    if zone == "global":
        return fail("'zlogin' not applicable to the global zone")
    entry = registry.index().get(zone)
    if entry is None:
        return fail(f"zone '{zone}' unknown")
    running = registry.running(zone)
    if running is None and entry.state in UNINSTALLED_STATES:
        return fail(f"cannot login to a zone which is '{entry.state}'")
    if "C" in opts:
        return connect_console(zone, opts)
    if running is None or running.state != "running":
        return fail(f"login allowed only to running zones ({zone} is '{running.state if running else entry.state}').")
    return enter_zone(zone, running.init, opts, operands[1:])


def enter_zone(zone: str, init: int, opts: dict[str, str], command: list[str]) -> int:
    """Run a command or a login session in the zone whose init has the pid `init`. Return the exit status."""
    from sunlab.zones import login_contracts
    from sunlab.zones.boot import processes
    from sunlab.zones.login import Login

    login = Login(
        opts.get("l", "root"), " ".join(command) if command else None, os.environ.get("TERM", "dumb"), "S" in opts
    )
    group = login_contracts.create(zone)
    if command or not os.isatty(0):
        if "n" in opts:
            os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
        status = processes.run_in_zone(init, group, login)
        login_contracts.remove_if_empty(group)
        # zlogin.c applies WEXITSTATUS in every case, so a command that was killed by a signal gives status 0.
        return status >> 8 & 0xFF
    from sunlab.zones import terminal

    master, slave, name = processes.open_terminal(init)  # both stay open until the session has ended
    write_unless_quiet(opts, f"[Connected to zone '{zone}' {name.removeprefix('/dev/')}]\n")
    with terminal.RawMode(0, master):
        child = processes.start_in_zone(init, group, login, name)
        terminal.relay(0, 1, master, escape_character(opts), open_pidfd(child))
    os.close(slave)
    os.close(master)  # hangs up the remaining processes of the session
    os.waitpid(child, 0)
    login_contracts.remove_if_empty(group)
    write_unless_quiet(
        opts, f"\n[Connection to zone '{zone}' {name.removeprefix('/dev/')} closed]\n", sys.stderr.fileno()
    )
    return 0


def write_unless_quiet(opts: dict[str, str], text: str, descriptor: int = 1) -> None:
    """Write a status message to a descriptor, unless -Q is given."""
    if "Q" not in opts:
        os.write(descriptor, text.encode())


def connect_console(zone: str, opts: dict[str, str]) -> int:
    """Connect the terminal to the zone's console. Return the exit status."""
    import _socket

    from sunlab.zones import terminal, zoneadmd_door
    from sunlab.zones.boot import console

    if not os.isatty(0):
        return fail("failed to get user terminal settings: Inappropriate ioctl for device")
    zoneadmd_door.ensure_daemon(zone)
    connection = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    try:
        connection.connect(console.socket_path(zone))
    except OSError as error:
        return fail(f"Could not connect to zone console: {error.strerror}")
    connection.sendall(f"IDENT {os.getpid()} C\n".encode())
    reply = b""
    while not reply.endswith(b"\n"):
        byte = connection.recv(1)
        if not byte:
            break
        reply += byte
    if reply != b"OK\n":
        return fail(f"Console is already in use by process ID {reply.decode().strip()}.")
    write_unless_quiet(opts, f"[Connected to zone '{zone}' console]\n")
    with terminal.RawMode(0):
        terminal.relay(0, 1, connection.fileno(), escape_character(opts))
    connection.close()
    write_unless_quiet(opts, f"\n[Connection to zone '{zone}' console closed]\n")
    return 0
