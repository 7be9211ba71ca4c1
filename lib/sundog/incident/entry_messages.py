"""Stores the IDs and arguments of an entry's messages beside its English text (sundog.message_codec).

In memory, the text of every entry that this release has written is a `Message`, even if it only quotes a user or
another program. In a file, such an entry has the key `message_ids`, perhaps with an empty list. Plain text therefore
comes from an earlier release, and only that may be translated by matching its wording.

Earlier releases keep the key when they pass a history record on, and no digest depends on it.
"""

import json
from typing import Any, Mapping

from sundog import message_codec
from sundog.messages import Message, msg

#: The IDs are left out of a longer line. This is well below the limit of every release's reader.
MAX_LINE_WITH_IDS = 64 << 10


def is_from_earlier_release(entry: Mapping[str, Any]) -> bool:
    return not isinstance(entry.get("text"), Message)


def as_message(text: str) -> str:
    """Return a message as it is, and other text as a message that reads the same in every language."""
    return text if isinstance(text, Message) else msg("{text}", text=text)


def pack_entry(entry: Mapping[str, Any], with_ids: bool = True) -> dict[str, Any]:
    """Return the stored form of an entry."""
    if is_from_earlier_release(entry):
        return dict(entry)
    messages = message_codec.find_messages(dict(entry)) if with_ids else []
    descriptions = [message_codec.describe(message) for message in messages if not _is_quotation(message)]
    return {**entry, message_codec.KEY: descriptions}


def encode_entry(entry: Mapping[str, Any]) -> str:
    """Return an entry as a line of a journal or a history, without the newline."""
    line = json.dumps(pack_entry(entry), separators=(",", ":"))
    if len(line) > MAX_LINE_WITH_IDS:
        return json.dumps(pack_entry(entry, with_ids=False), separators=(",", ":"))
    return line


def unpack_entry(stored: dict[str, Any]) -> dict[str, Any]:
    """Reverse `pack_entry`."""
    if message_codec.KEY not in stored:
        return stored
    entry = message_codec.restore(stored)
    return {**entry, "text": as_message(entry["text"])}


def _is_quotation(message: Message) -> bool:
    return message.template == "{text}" and not isinstance(message.arguments.get("text"), Message)
