"""Quotes a command for a systemd unit file, so that its program receives every argument unchanged.

systemd splits the line at white space, resolves quotes and C escapes, and expands % specifiers and $ variables
(systemd.syntax(7), systemd.service(5)). A newline would end the setting, and begin another.
"""

from collections.abc import Iterable

_ESCAPES = {"\\": "\\\\", '"': '\\"', "%": "%%", "$": "$$"}


def quote_command(argv: Iterable[str]) -> str:
    return " ".join(f'"{"".join(map(_escape, word))}"' for word in argv)


def _escape(character: str) -> str:
    if character.isprintable():
        return _ESCAPES.get(character, character)
    return "".join(f"\\x{byte:02x}" for byte in character.encode("utf-8", "surrogateescape"))
