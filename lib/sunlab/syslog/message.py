"""Parses a syslog message, and formats it as a line of /var/adm/messages (syslog(3C), log(4D)). No I/O."""

from __future__ import annotations

LEVELS = ("emerg", "alert", "crit", "err", "warning", "notice", "info", "debug")
#: The level names that log(4D) spells differently between the brackets.
LONG_LEVEL_NAMES = {"err": "error"}
#: The facility numbers of Solaris. Linux uses the same ones except for cron, whose messages arrive as 9.
FACILITIES = {
    "kern": 0,
    "user": 1,
    "mail": 2,
    "daemon": 3,
    "auth": 4,
    "syslog": 5,
    "lpr": 6,
    "news": 7,
    "uucp": 8,
    "cron": 9,
    "authpriv": 10,
    "ftp": 11,
    "ntp": 12,
    "audit": 13,
    "console": 14,
    **{f"local{number}": 16 + number for number in range(8)},
}
_NAMES = {number: name for name, number in FACILITIES.items()}
_FORM = (
    r"(?s)(?:<(\d{1,3})>)?(?:[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d )?"
    r"(?:([^\s:\[]{1,64}(?:\[\d+\])?): ?)?(.*)"
)


def compute_message_id(form: str) -> int:
    """Return the message ID of a printf(3C) format (STRLOG_MAKE_MSGID of sys/strlog.h)."""
    total = 0
    for byte in form.encode():
        if byte >= ord(" "):
            total = ((total >> 5) + (total << 27) + byte) & 0xFFFFFFFF
    return total % 899981 + 100000


class Message:
    """A syslog message. `facility` and `level` are numbers, and `tag` is the program's name, with its pid if it sent
    one.
    """

    def __init__(self, facility: int, level: int, tag: str, text: str) -> None:
        self.facility = facility
        self.level = level
        self.tag = tag
        self.text = text

    def format_line(self, stamp: str, host: str) -> str:
        """Format the message as in /var/adm/messages.

        The sender's format is unknown, so the ID is that of "%s" unless the text begins with an ID.
        """
        level = LEVELS[self.level]
        name = f"{_NAMES.get(self.facility, str(self.facility))}.{LONG_LEVEL_NAMES.get(level, level)}"
        marked = self.text if self.text.startswith("[ID ") else f"[ID {compute_message_id('%s')} {name}] {self.text}"
        return f"{stamp} {host} {self.tag + ': ' if self.tag else ''}{marked}"


def parse(datagram: bytes) -> Message:
    """Parse a datagram from /dev/log. Its <PRI>, timestamp and program name are each optional."""
    import re  # imported late, because most zones log nothing

    match = re.match(_FORM, datagram.rstrip(b"\0\n").decode(errors="replace"))
    assert match is not None
    priority = int(match[1]) if match[1] else FACILITIES["user"] << 3 | LEVELS.index("notice")
    text = "".join(letter if letter >= " " else " " for letter in match[3])
    return Message(priority >> 3, priority & 7, match[2] or "", text)
