"""The protocol that carries one event over TCP. Messages are signed with the link's key, and not encrypted.

The receiver sends a fresh nonce. The sender replies with its event, and the receiver with the result. Each of the two
is one line with an HMAC-SHA256 and JSON. A signature also covers the previous line, so nothing can be replayed, and no
clocks need to be compared.
"""

import asyncio
import hmac
import os
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog import runtime
from sundog.errors import SundogError
from sundog.json_lines import MalformedLine, decode_line, encode_line
from sundog.message_codec import attach, restore
from sundog.messages import msg, strerror
from sundog.net.key_files import accepted_keys
from sundog.text import clean

#: The results of an event. After WAITING it is sent again.
DONE = "done"
FAILED = "failed"
WAITING = "waiting"
ACTION_TIMEOUT_S = 300.0
MAX_LINE_BYTES = 16384
ID_PATTERN = re.compile(r"[A-Za-z0-9_.:-]{1,160}")
_MAX_BODY_BYTES = MAX_LINE_BYTES - 65  # the signature and a space come first
_GREETING = b"sundog-link 1 "
_CONNECT_TIMEOUT_S = 3.0


class EventResult(NamedTuple):
    state: str
    text: str
    repeated: bool = False  # the event had been carried out before


class RemoteEvent(NamedTuple):
    sender: str
    to: str
    name: str
    id: str


def make_greeting() -> bytes:
    return _GREETING + runtime.current().random_bytes(16).hex().encode() + b"\n"


def sign_message(key: bytes, before: bytes, body: Mapping[str, Any]) -> bytes:
    """Return the line that carries `body`, with a signature that also covers the previous line, `before`."""
    text = encode_line(attach(body))
    if len(text) > _MAX_BODY_BYTES:
        text = encode_line(body)
    return _signature(key, before, text) + b" " + text


def is_signed(key: bytes, before: bytes, line: bytes) -> bool:
    signature, _, text = line.partition(b" ")
    return any(hmac.compare_digest(_signature(candidate, before, text), signature) for candidate in accepted_keys(key))


def _signature(key: bytes, before: bytes, text: bytes) -> bytes:
    return hmac.digest(key, before + text, "sha256").hex().encode()


def parse_event(line: bytes) -> RemoteEvent:
    """Parse the event in a line, without checking its signature. Raises ValueError."""
    body = _parse_body(line)
    if not all(isinstance(body.get(key), str) and ID_PATTERN.fullmatch(body[key]) for key in RemoteEvent._fields):
        raise ValueError(msg("the message is not an event"))
    return RemoteEvent(*(body[key] for key in RemoteEvent._fields))


def _parse_body(line: bytes) -> dict[str, Any]:
    try:
        return decode_line(line.partition(b" ")[2])
    except MalformedLine:
        raise ValueError(msg("the message is not a JSON object")) from None


async def send_event(address: str, port: int, key: bytes, event: RemoteEvent) -> EventResult:
    """Send an event and return its result. Raises SundogError if no signed result arrives."""
    try:
        reader, writer = await asyncio.wait_for(
            asyncio.open_connection(address, port, limit=MAX_LINE_BYTES), _CONNECT_TIMEOUT_S
        )
        try:
            line, reply = await _exchange(reader, writer, key, event)
        finally:
            writer.close()
        if not is_signed(key, line, reply):
            raise ValueError(
                msg(
                    "no signed answer; is it cluster {to}, with a link {sender} of the same key?",
                    to=event.to,
                    sender=event.sender,
                )
            )
        body = restore(_parse_body(reply))
    except (TimeoutError, OSError, ValueError) as error:
        reason = (
            strerror(OSError(error.errno, os.strerror(error.errno)))
            if isinstance(error, OSError) and error.errno
            else str(error) or msg("no answer")
        )
        raise SundogError(msg("{address} port {port}: {reason}", address=address, port=port, reason=reason)) from None
    text = clean(str(body.get("text")))
    return EventResult(
        body["state"] if body.get("state") in (DONE, FAILED) else WAITING, text, bool(body.get("repeated"))
    )


async def _exchange(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, key: bytes, event: RemoteEvent
) -> tuple[bytes, bytes]:
    greeted = await asyncio.wait_for(reader.readline(), _CONNECT_TIMEOUT_S)
    if not greeted.startswith(_GREETING):
        raise ValueError(msg("the service on that port is not a Sundog cluster link"))
    line = sign_message(key, greeted, {**event._asdict(), "nonce": runtime.current().random_bytes(16).hex()})
    writer.write(line)
    return line, await asyncio.wait_for(reader.readline(), ACTION_TIMEOUT_S + 60)
