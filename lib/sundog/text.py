"""Sanitises untrusted text for storage and display, and shortens text at word boundaries.

Untrusted text is any text that Sundog did not write: a server's reply, a command's output, a user's note. Pass it
through `clean` where it enters. SMF methods import this module, so `re` is imported only for text that needs it.
"""

from __future__ import annotations

from sundog.messages import Message, edit

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable

#: The default limit of `clean`, in characters.
DEFAULT_LIMIT = 1000
MASK = "***"
ELLIPSIS = "..."
#: `clean` reads only this many characters beyond its limit, however long the text is.
_LOOKAHEAD = 64 << 10
#: A shorter part of a URL is not a secret, and would mask ordinary words.
_SHORTEST_SECRET_PART = 4
#: ECMA-48: control sequences, control strings (a window title, a hyperlink), and character sets.
_ESCAPE_SEQUENCE = (
    r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]"
    r"|(?:\x1b[\]PX^_]|[\x90\x98\x9d\x9e\x9f])[^\x07\x1b\x90\x98\x9c-\x9f\n]*(?:\x07|\x1b\\|\x9c)"
    r"|\x1b[(-+][0-~]"
)
_URL_PASSWORD = r"(://[^\s/:@]{0,256}:)[^\s/]{1,256}@"


def clean(text: str | bytes, limit: int = DEFAULT_LIMIT, secrets: Iterable[str] = ()) -> str:
    """Return `text` as one line of at most `limit` printable characters, cut between words.

    Escape sequences are removed. Control characters and bidirectional marks become spaces, and runs of spaces become
    one. The password in any URL is masked, and so is each of `secrets`. Of a secret that is a URL, the path, the query
    and each of their parts are masked, because an error page quotes them without the host.
    """
    if isinstance(text, Message):
        known = tuple(secrets)
        return shorten(edit(text, lambda part: _clean_start(part, limit, known)), limit)
    return shorten(_clean_start(text, limit, secrets), limit)


def _clean_start(text: str | bytes, limit: int, secrets: Iterable[str]) -> str:
    start = text[: limit + _LOOKAHEAD]
    decoded = start.decode("utf-8", "replace") if isinstance(start, bytes) else start
    line = " ".join(printable(decoded).split())
    return masked(line, secrets)


def printable(text: str, keep: str = "") -> str:
    """Return `text` without anything that a terminal would obey, except the characters in `keep`."""
    if text.isprintable() or (keep and text.translate(str.maketrans("", "", keep)).isprintable()):
        return text
    if isinstance(text, Message):
        return edit(text, lambda part: printable(part, keep))
    if "\x1b" in text or not text.isascii():
        import re

        text = re.sub(_ESCAPE_SEQUENCE, "", text)
    return "".join(c if c.isprintable() or c in keep else " " for c in text)


def masked(text: str, secrets: Iterable[str] = ()) -> str:
    """Return `text` with MASK in place of `secrets` and of the passwords in URLs."""
    if isinstance(text, Message):
        known = tuple(secrets)
        return edit(text, lambda part: masked(part, known))
    patterns = {pattern for secret in secrets if secret for pattern in _secret_patterns(secret)}
    if not patterns and "://" not in text:
        return text
    import re

    if patterns:
        text = re.sub("|".join(sorted(patterns, key=len, reverse=True)), MASK, text, flags=re.IGNORECASE)
    return re.sub(_URL_PASSWORD, rf"\1{MASK}@", text)


def _secret_patterns(secret: str) -> set[str]:
    """Return regular expressions for the spellings in which a server may quote `secret`."""
    import html
    import re
    from urllib.parse import quote, unquote

    wholes = [secret]
    parts = []
    url = re.fullmatch(r"\w+://(?:([^/?#]*)@)?[^/?#]*(.*)", secret, re.DOTALL)
    if url:
        login = url[1] or ""
        rest = url[2]
        wholes = [value for value in (login, rest, rest.partition("?")[0]) if len(value) > 1]
        parts = [value for value in re.split(r"[/?#&=;:@]", f"{login}/{rest}") if len(value) >= _SHORTEST_SECRET_PART]

    def spellings(value: str) -> set[str]:
        plain = " ".join(unquote(value).split())
        variants = {value, plain, quote(value, safe="", errors="replace"), html.escape(value), html.escape(plain)}
        return {re.escape(spelling) for spelling in variants if spelling}

    patterns = {spelling for value in wholes for spelling in spellings(value)}
    for part in parts:
        # A short part of a path, such as "hook", is masked only as a whole word.
        is_short = len(part) < 2 * _SHORTEST_SECRET_PART
        patterns |= {rf"(?:\b|(?<=%2F)){value}\b" if is_short else value for value in spellings(part)}
    return patterns


def shorten(text: str, limit: int, ellipsis: str = ELLIPSIS) -> str:
    """Return at most `limit` characters: the first words of `text`, and an ellipsis if any are left out.

    A word is cut only if it takes more than half of the room, as in a language that is written without spaces.
    """
    return text if len(text) <= limit else _cut(text, *_find_end_cut(text, limit, ellipsis))


def shorten_message(text: str, limit: int) -> str:
    """Like `shorten`, but leave out the middle: a message ends with its remedy, after the last semicolon."""
    return shorten_span(text, 0, len(text), limit)


def shorten_span(text: str, start: int, end: int, limit: int) -> str:
    """Apply `shorten_message` to `text[start:end]`, and keep the text around it."""
    if end - start <= limit:
        return text
    cut_start, cut_end, gap = _find_middle_cut(text[start:end], limit)
    return _cut(text, start + cut_start, start + cut_end, gap)


def _find_end_cut(text: str, limit: int, ellipsis: str) -> tuple[int, int, str]:
    room = limit - len(ellipsis)
    kept = len(_first_words(text, room)) if room > 0 else 0
    return kept, len(text), ellipsis[: max(limit, 0)]


def _find_middle_cut(text: str, limit: int) -> tuple[int, int, str]:
    gap = f" {ELLIPSIS} "
    room = limit - len(gap)
    if room < 4 * len(gap):
        return _find_end_cut(text, limit, ELLIPSIS)
    remedy = text.rpartition("; ")[2]
    end_room = len(remedy) if room // 2 < len(remedy) <= room * 3 // 4 else room // 2
    kept_at_end = len(_first_words(text[-end_room - 1 :][::-1], end_room))
    return len(_first_words(text, room - kept_at_end)), len(text) - kept_at_end, gap


def _cut(text: str, start: int, end: int, gap: str) -> str:
    if not isinstance(text, Message):
        return text[:start] + gap + text[end:]
    from sundog.message_cuts import splice

    return splice(text, start, end, gap)


def _first_words(text: str, room: int) -> str:
    space = text.rfind(" ", 0, room + 1)
    is_long_word = room - space > max(room // 2, 30)
    return text[:room] if space <= 0 or is_long_word else text[:space].rstrip()


def read_user(author: str) -> str:
    """Return the user of a request's author. language/authors.py has the stored format; no user's name has a space."""
    return author.partition(" from ")[0]


def format_bytes(count: float) -> str:
    """Format a size in a single unit: 512 B, 1.5 KiB, 240 MiB."""
    for unit in ("B", "KiB", "MiB", "GiB", "TiB"):
        if count < 1023.5 or unit == "TiB":
            break
        count /= 1024
    return f"{count:.1f} {unit}" if unit != "B" and count < 9.95 else f"{count:.0f} {unit}"
