"""Validates the names and values of secrets. No message in this module quotes a value."""

import re

from sundog.atomic_files import TEMP_SUFFIX
from sundog.config.install import DIRECTORY, EDITED_SUBDIR, FILE, FILES_SUBDIR, PREVIOUS_SUBDIR
from sundog.errors import ConfigProblem
from sundog.messages import msg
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
            msg("{directory}/{name} is reserved for Sundog's own use", directory=DIRECTORY, name=name),
            msg("to change the cluster key, use 'sundog key change'") if name == "key" else msg("choose another name"),
        )
    raise ConfigProblem(
        msg("{text!r} is not a valid name for a secret", text=shorten(text, 80)),
        msg("use up to 64 letters, digits, '.', '_' and '-'; the file is {directory}/NAME", directory=DIRECTORY),
    )


def normalise(raw: bytes, what: str) -> str:
    """Decode a value, and remove a byte order mark, carriage returns and final newlines. Spaces are kept.

    `what` names the input in messages. Raises ConfigProblem.
    """
    if len(raw) > MAX_BYTES:
        raise ConfigProblem(
            msg("{what} is larger than {max_bytes} KiB", what=what, max_bytes=MAX_BYTES >> 10),
            msg("check that it is the right file"),
        )
    from w3lib.encoding import read_bom

    encoding, _ = read_bom(raw)
    try:
        text = raw.decode(encoding or "utf-8").removeprefix("\ufeff")
    except UnicodeDecodeError:
        raise ConfigProblem(msg("{what} is not UTF-8 text", what=what), msg("save it as UTF-8")) from None
    if "\0" in text:
        raise ConfigProblem(msg("{what} contains a NUL character", what=what), msg("save it as UTF-8 text"))
    text = re.sub(r"\r+\n", "\n", text).rstrip("\r\n")
    first_line = text.partition("\n")[0]
    if not first_line:
        raise ConfigProblem(
            msg("{what} is empty", what=what) if not text else msg("{what} begins with an empty line", what=what),
            msg("put it on the first line"),
        )
    if len(first_line.encode()) > MAX_FIRST_LINE_BYTES or len(text.encode()) > MAX_BYTES:
        raise ConfigProblem(
            msg("{what} is too long", what=what),
            msg(
                "the limits are {max_first_line_bytes} bytes for the first line and {max_bytes} in all",
                max_first_line_bytes=MAX_FIRST_LINE_BYTES,
                max_bytes=MAX_BYTES,
            ),
        )
    return text
