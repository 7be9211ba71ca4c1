"""Stores the IDs and arguments of an entry's messages beside its English text (sundog.message_codec).

In memory, the text of every entry that this release has written is a `Message`, even if it only quotes a user or
another program. In a file, such an entry has the key `message_ids`, perhaps with an empty list. Plain text therefore
comes from an earlier release, and stays in English.

No digest of the history depends on the key.
"""

import json
from collections.abc import Mapping
from functools import cached_property
from typing import Any

from sundog import message_codec
from sundog.messages import Message, msg, plain

#: The IDs are left out of a longer line. This is well below the limit of every release's reader.
MAX_LINE_WITH_IDS = 64 << 10


def _delegate(name: str) -> Any:
    return property(lambda text: getattr(text.rebuilt, name))


class _StoredText(Message):
    """The text of an entry from a file, rebuilt at the first use of its ID.

    Rebuilding takes several times as long as parsing, and most entries that are read are never shown.
    """

    description: Any = None
    template = _delegate("template")
    plural = _delegate("plural")
    context = _delegate("context")
    arguments = _delegate("arguments")
    parts = _delegate("parts")

    @cached_property
    def rebuilt(self) -> str:
        message = message_codec.rebuild(self.description)
        return as_message(message if message == self else plain(self))


def is_from_earlier_release(entry: Mapping[str, Any]) -> bool:
    return not isinstance(entry.get("text"), Message)


def as_message(text: str) -> str:
    """Return a message as it is, and other text as a message that reads the same in every language."""
    return text if isinstance(text, Message) else msg("{text}", text=text)


def pack_entry(entry: Mapping[str, Any], with_ids: bool = True) -> dict[str, Any]:
    """Return the stored form of an entry."""
    if is_from_earlier_release(entry):
        return dict(entry)
    return {**entry, message_codec.KEY: _describe_messages(entry) if with_ids else []}


def encode_entry(entry: Mapping[str, Any]) -> str:
    """Return an entry as a line of a journal or a history, without the newline."""
    line = json.dumps(pack_entry(entry), separators=(",", ":"))
    if len(line) > MAX_LINE_WITH_IDS:
        return json.dumps(pack_entry(entry, with_ids=False), separators=(",", ":"))
    return line


def unpack_entry(stored: dict[str, Any]) -> dict[str, Any]:
    """Reverse `pack_entry`."""
    if not isinstance(stored.get(message_codec.KEY), list):
        return stored
    entry = dict(stored)
    descriptions = entry.pop(message_codec.KEY)
    if len(descriptions) > 1:
        entry = message_codec.restore({**entry, message_codec.KEY: descriptions[1:]})
    text = _StoredText(stored["text"])
    text.description = descriptions[0] if descriptions else None
    entry["text"] = text
    return entry


def _describe_messages(entry: Mapping[str, Any]) -> list[Any]:
    """Describe the text first, and then the messages of the other fields."""
    text = entry["text"]
    others = list(map(message_codec.describe, message_codec.find_messages({**entry, "text": ""})))
    if isinstance(text, _StoredText) and text.description is not None:
        return [text.description, *others]
    return [] if _is_quotation(text) and not others else [message_codec.describe(text), *others]


def _is_quotation(message: Message) -> bool:
    return message.template == "{text}" and not isinstance(message.arguments.get("text"), Message)
