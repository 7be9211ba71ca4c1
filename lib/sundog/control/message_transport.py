"""Encodes and decodes documents with their message IDs (sundog.message_codec) in an event loop.

A reply may hold thousands of journal entries. Their messages are converted in batches, so that heartbeats do not wait.
"""

import asyncio
import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from sundog import message_codec

#: The limit of the control socket and of peer requests. This layer cannot import config/size_limits.py.
MAX_MESSAGE_BYTES = 64 << 20
_BATCH_SIZE = 100


def encode_document(document: Mapping[str, Any]) -> bytes:
    return json.dumps(document, separators=(",", ":")).encode()


async def encode_with_ids(document: Mapping[str, Any]) -> bytes:
    """Return the document as JSON. The IDs are left out if they would make it too large for its reader."""
    messages = message_codec.find_messages(document)
    descriptions = await _map_in_batches(message_codec.describe, messages)
    if any(message.context or " " not in message for message in messages):
        # Such a text may also be a name, so its description must say where it applies.
        descriptions = message_codec.attach(document)[message_codec.KEY]
    if descriptions:
        encoded = encode_document({**document, message_codec.KEY: descriptions})
        if len(encoded) < MAX_MESSAGE_BYTES:
            return encoded
    return encode_document(document)


async def restore_ids(document: dict[str, Any]) -> dict[str, Any]:
    """Like `message_codec.restore`, but let other tasks run meanwhile."""
    descriptions = document.get(message_codec.KEY)
    if not isinstance(descriptions, list):
        return document
    messages = await _map_in_batches(_rebuild_early, descriptions)
    return dict(message_codec.restore({**document, message_codec.KEY: messages}))


def _rebuild_early(description: Any) -> Any:
    """Return the message, which describes itself. A description that is limited to some keys must stay."""
    is_limited = isinstance(description, dict) and "keys" in description
    return description if is_limited else message_codec.rebuild(description)


async def _map_in_batches(convert: Callable[[Any], Any], items: Sequence[Any]) -> list[Any]:
    converted: list[Any] = []
    for start in range(0, len(items), _BATCH_SIZE):
        if start:
            await asyncio.sleep(0)
        converted.extend(map(convert, items[start : start + _BATCH_SIZE]))
    return converted
