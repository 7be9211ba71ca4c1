"""Encodes and decodes documents with their message IDs (sundog.message_codec) in an event loop.

A reply may hold thousands of journal entries. Their messages are converted in batches, so that heartbeats do not wait.
"""

import asyncio
import json
from typing import Any, Callable, Mapping, Sequence

from sundog import message_codec

#: The limit of the control socket and of peer requests. This layer cannot import config/size_limits.py.
MAX_MESSAGE_BYTES = 64 << 20
_BATCH_SIZE = 100


def encode_document(document: Mapping[str, Any]) -> bytes:
    return json.dumps(document, separators=(",", ":")).encode()


async def encode_with_ids(document: Mapping[str, Any]) -> bytes:
    """Return the document as JSON. The IDs are left out if they would make it too large for its reader."""
    descriptions = await _map_in_batches(message_codec.describe, message_codec.find_messages(document))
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
    messages = await _map_in_batches(message_codec.rebuild, descriptions)
    return dict(message_codec.restore({**document, message_codec.KEY: messages}))


async def _map_in_batches(convert: Callable[[Any], Any], items: Sequence[Any]) -> list[Any]:
    converted: list[Any] = []
    for start in range(0, len(items), _BATCH_SIZE):
        if start:
            await asyncio.sleep(0)
        converted.extend(map(convert, items[start : start + _BATCH_SIZE]))
    return converted
