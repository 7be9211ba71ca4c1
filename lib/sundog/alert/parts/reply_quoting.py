"""Quotes a receiver's answer in an error, unless the answer repeats a secret.

Errors go to logs and to the status, which more people can read than the secret. Masking known spellings is not enough,
because a server may repeat a part of what it got, encoded. So the answer is decoded in the common ways, and is left
out as a whole if any decoding has a piece of a secret.
"""

import base64
import html
import quopri
import re
from collections.abc import Iterable, Iterator
from urllib.parse import unquote

from sundog.messages import msg
from sundog.system._secret_scope import SENT_TEXT
from sundog.system._trusted_output import quote_trusted
from sundog.text import clean

WITHHELD = msg("its answer is not shown, because it may repeat a secret")
_QUOTED_CHARACTERS = 200
_SEARCHED_CHARACTERS = 2000
#: This many consecutive letters and digits of a secret count as a piece of it.
_PIECE = 6
#: An encoding within an encoding, such as a URL in a link, is undone to this depth.
_DEPTH = 3


def quote_answer(answer: bytes | str, secrets: Iterable[str] = ()) -> str:
    """Return "it says: ..." for the remedy of an error, or WITHHELD, or "" if the answer is empty."""
    text = clean(answer, _SEARCHED_CHARACTERS)
    if not text:
        return ""
    if reveals_secret(text, secrets):
        return WITHHELD
    return msg("it says: {output}", output=quote_trusted(answer, _QUOTED_CHARACTERS))


def reveals_secret(text: str, secrets: Iterable[str]) -> bool:
    pieces = {piece for secret in secrets if secret for piece in _pieces(secret)}
    if not pieces:
        return False
    repeated = _find_pieces(SENT_TEXT.get(), pieces - {""})
    return bool(_find_pieces(text, pieces - repeated))


def _find_pieces(text: str, pieces: set[str]) -> set[str]:
    readings = latest = {text}
    for _ in range(_DEPTH):
        latest = {decoded for reading in latest for decoded in _decodings(reading)} - readings
        readings = readings | latest
    return {piece for letters in map(_letters, readings) for piece in pieces if piece in letters}


def _letters(text: str) -> str:
    """Keep only letters and digits, so that no change of case, spacing or punctuation hides a secret."""
    return "".join(filter(str.isalnum, text.casefold()))


def _pieces(secret: str) -> set[str]:
    """Return the pieces of a secret. A secret without letters gives the empty piece, which matches any text."""
    letters = _letters(secret)
    return {letters[start : start + _PIECE] for start in range(max(len(letters) - _PIECE, 0) + 1)}


def _decodings(text: str) -> Iterator[str]:
    yield unquote(text)
    yield html.unescape(text)
    yield re.sub(r"\\(?:u([0-9a-fA-F]{4})|x([0-9a-fA-F]{2}))", lambda found: chr(int(found[1] or found[2], 16)), text)
    yield quopri.decodestring(text.encode(errors="replace")).decode(errors="replace")
    # A quotation may begin in the middle of a group of digits, so each offset is tried.
    base64_words = re.findall(r"[A-Za-z0-9+/_-]{4,}", text)
    yield " ".join(_from_base64(word[offset:]) for offset in range(4) for word in base64_words)
    hex_words = [re.sub("[ :]", "", word) for word in re.findall(r"(?:[0-9a-fA-F]{2}[ :]?){3,}[0-9a-fA-F]?", text)]
    yield " ".join(_from_hex(word[offset:]) for offset in range(2) for word in hex_words)


def _from_base64(word: str) -> str:
    whole = word[:-1] if len(word) % 4 == 1 else word
    return base64.b64decode(whole.replace("-", "+").replace("_", "/") + "==").decode(errors="replace")


def _from_hex(word: str) -> str:
    return bytes.fromhex(word[: len(word) // 2 * 2]).decode(errors="replace")
