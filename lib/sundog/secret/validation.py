"""Validates the names and values of secrets. No message in this module quotes a value."""

import codecs
import re

from sundog.config.install import DIRECTORY, EDITED_SUBDIR, FILE, FILES_SUBDIR, PREVIOUS_SUBDIR, TEMP_SUFFIX
from sundog.errors import ConfigProblem
from sundog.text import shorten

MAX_BYTES = 16 << 10
#: The readers of a password file read only this much of it.
MAX_FIRST_LINE_BYTES = 4000
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_RESERVED = frozenset(
    {FILE, FILES_SUBDIR, PREVIOUS_SUBDIR, EDITED_SUBDIR, "key", "keys", "console", "console.yaml", "witness.yaml"}
)


def is_name(text: str) -> bool:
    return _NAME.fullmatch(text) is not None and text not in _RESERVED and not text.endswith(TEMP_SUFFIX)


def name_of_path(path: str) -> str:
    """Return the name of the secret that is stored at `path`, or "" if no secret can be stored there."""
    directory, _, name = path.rpartition("/")
    return name if directory == DIRECTORY and is_name(name) else ""


def parse_name(text: str) -> str:
    """Accept NAME or /etc/sundog/NAME. Raises ConfigProblem."""
    name = text.removeprefix(f"{DIRECTORY}/")
    if is_name(name):
        return name
    if _NAME.fullmatch(name):
        raise ConfigProblem(
            f"{DIRECTORY}/{name} is reserved for Sundog's own use",
            "to change the cluster key, use 'sundog key change'" if name == "key" else "choose another name",
        )
    raise ConfigProblem(
        f"{shorten(text, 80)!r} is not a valid name for a secret",
        f"use up to 64 letters, digits, '.', '_' and '-'; the file is {DIRECTORY}/NAME",
    )


def normalise(raw: bytes, what: str) -> str:
    """Decode a value, and remove a byte order mark, carriage returns and final newlines. Spaces are kept.

    `what` names the input in messages. Raises ConfigProblem.
    """
    if len(raw) > MAX_BYTES:
        raise ConfigProblem(f"{what} is larger than {MAX_BYTES >> 10} KiB", "check that it is the right file")
    utf16 = raw.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        text = raw.decode("utf-16" if utf16 else "utf-8-sig")
    except UnicodeDecodeError:
        raise ConfigProblem(f"{what} is not UTF-8 text", "save it as UTF-8") from None
    if "\0" in text:
        raise ConfigProblem(f"{what} contains a NUL character", "save it as UTF-8 text")
    text = re.sub(r"\r+\n", "\n", text).rstrip("\r\n")
    first_line = text.partition("\n")[0]
    if not first_line:
        raise ConfigProblem(
            f"{what} is empty" if not text else f"{what} begins with an empty line", "put it on the first line"
        )
    if len(first_line.encode()) > MAX_FIRST_LINE_BYTES or len(text.encode()) > MAX_BYTES:
        raise ConfigProblem(
            f"{what} is too long",
            f"the limits are {MAX_FIRST_LINE_BYTES} bytes for the first line and {MAX_BYTES} in all",
        )
    return text
