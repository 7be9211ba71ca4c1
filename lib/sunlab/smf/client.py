"""Client of the door: sends a command to svc.startd and prints the reply.

It imports almost nothing, so that commands start quickly.
"""

import _socket
import posix
import sys
from _json import encode_basestring_ascii, scanstring  # the C parts of json; importing the package takes milliseconds

DOOR = "/var/run/svc/door"


def call(command: str, args: list[str], text: str = "", door: str = DOOR) -> "list[tuple[str, str]] | None":
    """Send a request. Return the reply as a list of ("out"|"err"|"exit", text), or None if svc.startd is
    not running.
    """
    connection = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    try:
        connection.connect(door)
    except OSError:
        return None
    terminal = "true" if posix.isatty(0) else "false"
    encoded_args = ",".join(encode_basestring_ascii(a) for a in args)
    connection.sendall(
        (
            f'{{"command":"{command}","args":[{encoded_args}],"folder":{encode_basestring_ascii(posix.getcwd())},'
            f'"terminal":{terminal},"input":{encode_basestring_ascii(text)}}}\n'
        ).encode()
    )
    pieces = []
    while True:
        piece = connection.recv(1 << 16)
        if not piece:
            break
        pieces.append(piece)
    connection.close()
    return [_parse_reply_line(line) for line in b"".join(pieces).decode().splitlines()]


def _parse_reply_line(line: str) -> tuple[str, str]:
    """Parse {"key": "text"} or {"exit": N} into its key and value."""
    key, at = scanstring(line, 2, True)
    rest = line[at:].lstrip(": ")
    return key, rest.rstrip("} ") if key == "exit" else scanstring(rest, 1, True)[0]


OPTIONS_WITH_VALUE = {"svcs": "osSRz", "svcprop": "psz", "svcadm": "zS", "svccfg": "sfz"}  # options that take a value


def find_zone_option(command: str, args: list[str]) -> "str | None":
    """Return the value of -z among the options before the first operand, or None."""
    at = int(args[:1] == ["SVCCFG_CHECKHASH=1"])
    while at < len(args) and args[at][:1] == "-" and len(args[at]) > 1:
        for number, letter in enumerate(args[at][1:], 2):
            if letter in OPTIONS_WITH_VALUE.get(command, "z"):
                inline = args[at][number:]
                at += not inline
                if letter == "z":
                    # None: svc.startd prints the usage
                    return (inline or args[at]) if inline or at < len(args) else None
                break
        at += 1
    return None


def find_door(command: str, args: list[str]) -> str:
    """Return the door of the zone that -z names, or else the local door.

    Raise LookupError if the zone is not running.
    """
    zone = find_zone_option(command, args)
    if zone is None:
        return DOOR
    from sunlab.platform import here

    if not here().smf_zone_options:
        return DOOR  # svc.startd answers with the usage
    if "/" in zone or not zone.strip("."):
        raise LookupError(f"invalid zone '{zone}'")
    try:
        from sunlab.zones import smf_door_path
        from sunlab.zones.registry import current_zone

        if current_zone():
            raise LookupError(f"{command} -z may only be used from the global zone")
        return DOOR if zone == "global" else str(smf_door_path(zone))
    except (ImportError, KeyError) as error:
        raise LookupError(f"invalid zone '{zone}'") from error


def forward_command(command: str, args: list[str], text: str = "", door: str = "") -> int:
    """Send a command to svc.startd, print the reply, and return the exit status."""
    try:
        reply = call(command, args, text, door or find_door(command, args))
    except LookupError as error:
        sys.stderr.write(f"{command}: {error}\n")
        return 1
    if reply is None:
        sys.stderr.write(f"{command}: Could not bind to repository: server not responding\n")
        return 1
    status = 1
    for key, value in reply:
        if key == "exit":
            status = int(value)
        else:
            (sys.stdout if key == "out" else sys.stderr).write(value)
    return status
