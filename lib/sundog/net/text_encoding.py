"""Encodes a message for people within a frame or a ledger: as its English, or with its ID.

With its ID, a text is the pair [ENGLISH, DESCRIPTION] (sundog.message_codec). The English alone is its value, so nodes
agree on a ledger whether or not the IDs have reached them.
"""

from functools import cached_property
from typing import Any

from sundog import message_codec


class DeferredText:
    """Stands for a message until the JSON encoder chooses one of the two forms."""

    def __init__(self, english: str) -> None:
        self.english = english

    @cached_property
    def with_id(self) -> tuple[str, Any]:
        return self.english, message_codec.describe(self.english)


def decode_text_with_id(pair: Any) -> str | None:
    """Return the message, or None if `pair` is malformed. A description of another text is ignored."""
    if type(pair) is not list or len(pair) != 2 or type(pair[0]) is not str:
        return None
    english: str = pair[0]
    message = message_codec.rebuild(pair[1])
    return message if message == english else english
