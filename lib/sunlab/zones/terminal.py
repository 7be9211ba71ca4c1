"""The user's terminal during zlogin(1): raw mode, relaying to and from the zone, and the ~. escape sequence."""

from __future__ import annotations

import os
import select
import termios

ISPEED_TO_CC = 6
WINDOW = b"\0" * 8


class RawMode:
    """Context manager that puts the terminal in raw mode.

    With `master`, the zone's terminal inherits its settings and size.
    """

    def __init__(self, terminal: int, master: int = -1) -> None:
        self.terminal = terminal
        self.master = master

    def __enter__(self) -> None:
        import fcntl

        self.saved = termios.tcgetattr(self.terminal)
        if self.master >= 0:
            termios.tcsetattr(self.master, termios.TCSANOW, self.saved)
            fcntl.ioctl(self.master, termios.TIOCSWINSZ, fcntl.ioctl(self.terminal, termios.TIOCGWINSZ, WINDOW))
        raw = termios.tcgetattr(self.terminal)
        raw[0] &= ~(termios.ISTRIP | termios.IXON | termios.IXANY | termios.INLCR | termios.ICRNL | termios.IGNCR)
        raw[1] &= ~termios.OPOST
        raw[3] &= ~(termios.ICANON | termios.ISIG | termios.ECHO | termios.IEXTEN)
        raw[ISPEED_TO_CC][termios.VMIN] = 1
        raw[ISPEED_TO_CC][termios.VTIME] = 0
        termios.tcsetattr(self.terminal, termios.TCSAFLUSH, raw)

    def __exit__(self, *_: object) -> None:
        termios.tcsetattr(self.terminal, termios.TCSADRAIN, self.saved)


class EscapeFilter:
    """Watches for the escape character at the beginning of a line, then a full stop (or end of file).

    The escape character itself is not passed on, whatever follows it, unless it is typed twice (zlogin.c).
    """

    def __init__(self, escape: bytes) -> None:
        self.escape = escape
        self.at_line_start = True
        self.saw_escape = False

    def filter_input(self, text: bytes) -> tuple[bytes, bool]:
        """Return the bytes to send to the zone, and whether the user has asked to disconnect."""
        out = b""
        for number in text:
            key = bytes([number])
            if self.saw_escape:
                self.saw_escape = False
                if key in (b".", b"\x04"):
                    return out, True
            elif self.at_line_start and self.escape and key == self.escape:
                self.saw_escape = True
                self.at_line_start = False
                continue
            out += key
            self.at_line_start = key in (b"\r", b"\n", b"\x15", b"\x1a", b"\x03")
        return out, False


def relay(keys: int, screen: int, zone: int, escape: bytes, until: int = -1) -> None:
    """Relay data until the zone's end closes, `until` becomes readable, or the user disconnects."""
    escape_filter = EscapeFilter(escape)
    poll = select.poll()
    for descriptor in (keys, zone, until):
        if descriptor >= 0:
            poll.register(descriptor, select.POLLIN)
    while True:
        readable = [descriptor for descriptor, _ in poll.poll()]
        if until in readable and zone not in readable:
            return
        for descriptor in readable:
            if descriptor == until:
                continue
            try:
                text = os.read(descriptor, 4096)
            except OSError:
                text = b""  # The terminal has gone.
            if not text:
                return
            if descriptor == zone:
                os.write(screen, text)
                continue
            out, disconnect = escape_filter.filter_input(text)
            if out:
                os.write(zone, out)
            if disconnect:
                os.write(screen, escape + b".")
                return
