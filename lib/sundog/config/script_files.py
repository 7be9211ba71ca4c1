"""Scripts that are distributed with the configuration: their value types, and their contents as text.

A configuration stores, sends and compares its files as text, but a script may be in any encoding. Each byte that is not
part of valid UTF-8 is therefore kept as a private-use character, and becomes that byte again when the file is written.
Unlike a lone surrogate, such a character passes through every JSON encoder and through the console.
"""

from sundog.config.fields import Command, FileName, Word
from sundog.messages import msg

#: Every distributed script is below this subdirectory.
SCRIPTS_PREFIX = "scripts/"
CLUSTERPRO = "clusterpro"
_FIRST_ESCAPE = 0x10FE00  # plus the byte, which is 0x80 or above
_FIRST_SURROGATE = 0xDC00  # the same for Python's error handler surrogateescape
_HIGH_BYTES = range(0x80, 0x100)


class ScriptFile(FileName):
    """A script, or a file that a script reads. It is distributed byte for byte."""

    kind = msg("the path of a distributed script")
    example = "scripts/db/start.sh"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or (
            "" if is_script(text) else msg("it is not below {scripts_prefix}", scripts_prefix=SCRIPTS_PREFIX)
        )


class ScriptCommand(Command):
    """A command line whose program is an absolute path or a distributed script."""

    example = msg("/opt/app/bin/start --port 80 or scripts/db/start.sh")

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(f"/{text}" if is_script(text) else text)


class ScriptEnvironment(Word):
    """The variables that a script gets. `clusterpro` adds the CLP_* variables to Sundog's own."""

    example = msg("sundog or clusterpro")
    allowed = ("sundog", CLUSTERPRO)


def is_script(text: str) -> bool:
    """Return whether a file name or a command line begins with the path of a distributed script."""
    return text.startswith(SCRIPTS_PREFIX)


def script_of(command: str) -> str:
    """Return the distributed script that a command line runs, or "" if its program is an absolute path."""
    if not is_script(command):
        return ""
    return command[: next((index for index, char in enumerate(command) if char in " ;&|<>()"), None)]


def decode_script(raw: bytes) -> str:
    """Return the text from which `file_bytes` restores exactly these bytes."""
    escapes = {_FIRST_SURROGATE + byte: chr(_FIRST_ESCAPE + byte) for byte in _HIGH_BYTES}
    for byte in _HIGH_BYTES:  # a file that really contains one of the private-use characters
        encoded = chr(_FIRST_ESCAPE + byte).encode()
        escapes[_FIRST_ESCAPE + byte] = "".join(chr(_FIRST_ESCAPE + part) for part in encoded)
    return raw.decode(errors="surrogateescape").translate(escapes)


def file_bytes(text: str) -> bytes:
    """Return the contents of a file of the configuration, as they are written to disk."""
    if text.isascii():
        return text.encode()
    surrogates = {_FIRST_ESCAPE + byte: _FIRST_SURROGATE + byte for byte in _HIGH_BYTES}
    return text.translate(surrogates).encode(errors="surrogateescape")
