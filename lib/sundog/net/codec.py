"""Serialises dataclasses as compact JSON with positional fields, and decodes them strictly by their type annotations.

A dataclass is encoded as the list of its fields in order of declaration. The body of a frame is preceded by its class
name. A value that does not match its annotation exactly raises FrameError: nothing is converted or guessed.

Only trailing fields that a later format added (core/ledger/formats.py) may be omitted, and only while they hold their
defaults. A sentence that is rendered from a stored cause is sent empty, and the reader renders it again.

A message for people travels with its ID (net/text_encoding.py). A value that would then be too large
is encoded without any IDs, so they never cause a write or a frame to be refused.
"""

import collections.abc
import json
import math
import operator
import re
import typing
import zlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import MISSING, fields, is_dataclass
from functools import cache, lru_cache, partial
from types import UnionType
from typing import Any

from sundog.core.ledger import formats
from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger
from sundog.core.messages import frames
from sundog.errors import SundogError
from sundog.messages import Message, msg
from sundog.net.text_encoding import DeferredText, decode_text_with_id

Decode = Callable[[Any], Any]

_create_encoder = partial(json.JSONEncoder, separators=(",", ":"), allow_nan=False, check_circular=False)
#: Created once, because json.dumps and json.loads would create an encoder or decoder for every call.
_ENCODER = _create_encoder()
_ENGLISH_ENCODER = _create_encoder(default=operator.attrgetter("english"))
_ID_ENCODER = _create_encoder(default=operator.attrgetter("with_id"))

#: The limit on the decompressed size of a peer's message, in bytes.
MAX_DECOMPRESSED_BYTES = 8 << 20
#: The payload of a 1200-byte datagram, after its header, names and MAC. Every network path carries 1200 bytes
#: unfragmented (RFC 9000, section 14). A larger datagram may be lost every time, if the path drops fragments or a
#: switch has no jumbo frames.
MAX_PAYLOAD_BYTES = 1050
#: The limit on a value with message IDs. With all headers, it fits a serial line's message and a quorum disk's slot.
MAX_BYTES_WITH_IDS = 24_000
#: Longer text is compressed harder, because the ledger of 500 groups must fit into one slot of a quorum disk.
_STRONG_COMPRESSION_BYTES = 32 << 10
_CACHED_LEDGERS = 4  # encoded ledgers that are cached
_CACHED_ENTRIES = 2048  # group entries that are cached; nearly all stay the same from one ledger to the next
_PLAIN = b"j"
_PACKED = b"z"
_WITH_CAUSES = (GroupEntry, Failure, frames.GroupReport)
_BODIES: dict[str, type] = {kind.__name__: kind for kind in typing.get_args(frames.Body)}


class FrameError(SundogError):
    """Received bytes are invalid. `reason` names the drop counter: key, stale, garbage or unknown."""

    def __init__(self, reason: str, what: str) -> None:
        super().__init__(what)
        self.reason = reason


def malformed_frame_error(what: str) -> FrameError:
    return FrameError("garbage", what)


def pack(value: Any) -> bytes:
    """Encode a dataclass as bytes, compressed if it is too large for one datagram."""
    return _serialize(value, _to_json(value))


def measure_ledger(ledger: Ledger) -> int:
    """Return an upper bound of the packed size without message IDs. It is exact above MAX_BYTES_WITH_IDS."""
    text = _ENGLISH_ENCODER.encode(_to_json(ledger)).encode()
    return len(text) + 1 if len(text) < MAX_BYTES_WITH_IDS else len(_compress(text))


def unpack(kind: type, packed: bytes) -> Any:
    """Decode the output of `pack` into an instance of the dataclass `kind`. Raises FrameError."""
    return decoder_for(kind)(_parse(packed))


def pack_body(body: frames.Body, wire_format: int = formats.FIRST) -> bytes:
    """Encode a frame body, preceded by its class name. A body that contains a ledger has that ledger's format."""
    return _serialize(body, [type(body).__name__, _to_json(body)], wire_format)


class BodyPacker:
    """Caches the last encoded body that contains a ledger.

    The same body is sent to every node in turn, and with 500 groups each encoding costs 10 ms.
    """

    def __init__(self) -> None:
        self._last: tuple[frames.Body | None, bytes] = (None, b"")

    def pack(self, body: frames.Body, wire_format: int = formats.FIRST) -> bytes:
        if not isinstance(body, frames.LedgerIs) and not (isinstance(body, frames.Write) and body.block.ledger):
            return pack_body(body, wire_format)
        if body != self._last[0]:
            self._last = (body, pack_body(body))
        return self._last[1]


def _serialize(value: Any, plain: Any, wire_format: int = formats.FIRST) -> bytes:
    try:
        return _pack_json(_ENCODER.encode(plain).encode())
    except TypeError:  # it contains a DeferredText
        english = _pack_json(_ENGLISH_ENCODER.encode(plain).encode())
    # A lease depends on a heartbeat, and each further datagram would make its loss more likely.
    limit = MAX_PAYLOAD_BYTES if isinstance(value, frames.Heartbeat) else MAX_BYTES_WITH_IDS
    # A node of an obsolete format may not know IDs, and must be able to read why it is refused.
    if len(english) > limit or is_obsolete(_ledger_format(value) or wire_format):
        return english
    text = _ID_ENCODER.encode(plain).encode()
    with_ids = _compress(text)
    return with_ids if len(with_ids) <= limit and len(text) < MAX_DECOMPRESSED_BYTES else english


def _ledger_format(value: Any) -> int:
    """Return the newest format among the ledgers in a value, or 0 if it contains none."""
    if isinstance(value, Ledger):
        return value.format
    if isinstance(value, (str, int, float, frames.Heartbeat)):
        return 0
    if is_dataclass(value):
        value = [getattr(value, field.name) for field in fields(value)]
    elif isinstance(value, collections.abc.Mapping):
        value = value.values()
    return max(map(_ledger_format, value or ()), default=0)


def _pack_json(text: bytes) -> bytes:
    return _PLAIN + text if len(text) < MAX_PAYLOAD_BYTES else _compress(text)


def _compress(text: bytes) -> bytes:
    if len(text) < _STRONG_COMPRESSION_BYTES:
        return _PACKED + zlib.compress(text, 1)
    # A large ledger is full of random digits, which compress better when short matches are ignored.
    deflate = zlib.compressobj(8, zlib.DEFLATED, zlib.MAX_WBITS, 9, zlib.Z_FILTERED)
    return _PACKED + deflate.compress(text) + deflate.flush()


def unpack_body(packed: bytes) -> frames.Body:
    """Decode one of the frame bodies of core/messages/frames.py. Raises FrameError."""
    beat = _HEARTBEAT_PATTERN.fullmatch(packed)
    if beat is not None:
        kind, seq, sent_at, rest = beat.groups()
        return _BODIES[kind.decode()](int(seq), float(sent_at), *_decode_heartbeat_tail(kind, rest))  # type: ignore[no-any-return]
    tagged = _parse(packed)
    if not (isinstance(tagged, list) and len(tagged) == 2 and isinstance(tagged[0], str)):
        raise malformed_frame_error(msg("the body has no class name"))
    kind = _BODIES.get(tagged[0])
    if kind is None:
        raise malformed_frame_error(msg("unknown body {name!r}", name=tagged[0][:40]))
    return decoder_for(kind)(tagged[1])  # type: ignore[no-any-return]


#: Matches a heartbeat or its reply. Most consecutive ones differ only in the sequence number and the send time.
_HEARTBEAT_PATTERN = re.compile(
    rb'j\["(Heartbeat|Grant)",\[(0|[1-9]\d{0,17}),((?:0|[1-9]\d{0,17})\.\d{1,17}),(.*)\]\]', re.DOTALL
)


@lru_cache(maxsize=256)
def _decode_heartbeat_tail(kind: bytes, text: bytes) -> Sequence[Any]:
    """Decode the fields after the sequence number and the send time. Raises FrameError; errors are not cached."""
    parts, least = _field_decoders(_BODIES[kind.decode()])
    return _tuple_decoder(parts[2:], least - 2)(_parse(_PLAIN + b"[" + text + b"]"))  # type: ignore[no-any-return]


_JSON_SCALARS = frozenset((str, int, float, bool, type(None)))


def _to_json(value: Any) -> Any:
    kind = value.__class__
    return value if kind in _JSON_SCALARS else _encoder_for(kind)(value)


@cache
def _encoder_for(kind: Any) -> Callable[[Any], Any]:
    """Return the function that converts a value of this class to plain JSON."""
    if issubclass(kind, Message):
        return DeferredText
    if issubclass(kind, str):
        return str.__str__  # a member of a string enum is encoded as its value
    if issubclass(kind, (tuple, list)):
        return _encode_sequence
    if issubclass(kind, collections.abc.Mapping):
        return lambda value: {key: _to_json(item) for key, item in value.items()}
    names = [field.name for field in fields(kind)]
    if len(names) < 2:
        return lambda value: [_to_json(getattr(value, name)) for name in names]
    values = operator.attrgetter(*names)
    read: Callable[[Any], Any] = (lambda value: values(value.without_sentence())) if kind in _WITH_CAUSES else values
    defaults = formats.added_fields(kind)
    if kind is Ledger:
        return _with_ledger_cache(_encoder_omitting_defaults(read, defaults))
    if kind is GroupEntry:
        return _memoize(id, _encoder_omitting_defaults(read, defaults))
    return _encoder_omitting_defaults(read, defaults) if defaults else lambda value: _encode_sequence(read(value))


def _with_ledger_cache(form: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Cache the most recently encoded ledgers, by identity. All threads share the cache.

    The same frozen ledger is stored, sent and written to quorum disks in every heartbeat interval.
    """
    recent: tuple[tuple[Any, Any], ...] = ()

    def plain(value: Any) -> Any:
        nonlocal recent
        cached = next((pair for pair in recent if pair[0] is value), None)
        if cached is None:
            cached = (value, form(value))
            recent = (cached, *recent[: _CACHED_LEDGERS - 1])
        return cached[1]

    return plain


def _memoize(key_of: Callable[[Any], Any], convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Cache the results of `convert` by key. The cache keeps each value alive, so that its id() cannot be reused."""
    cache: dict[Any, tuple[Any, Any]] = {}

    def converted(value: Any) -> Any:
        key = key_of(value)
        cached = cache.get(key)
        if cached is None:
            if len(cache) >= _CACHED_ENTRIES:
                cache.clear()
            cached = cache[key] = (value, convert(value))
        return cached[1]

    return converted


def _exact_repr(plain: Any) -> str:
    """Return a cache key that, unlike ==, distinguishes 1 from 1.0 and true."""
    try:
        return repr(plain)
    except RecursionError:
        raise malformed_frame_error(msg("nested too deeply")) from None


def _encoder_omitting_defaults(
    read: Callable[[Any], tuple[Any, ...]], defaults: Mapping[str, Any]
) -> Callable[[Any], Any]:
    """Return an encoder that omits the trailing fields of later formats while they hold their defaults."""
    last = tuple(defaults.values())[::-1]

    def plain(value: Any) -> Any:
        values = read(value)
        kept = len(values)
        for default in last:
            if values[kept - 1] != default:
                break
            kept -= 1
        return _encode_sequence(values[:kept])

    return plain


def _encode_sequence(values: Sequence[Any]) -> Sequence[Any]:
    return values if _JSON_SCALARS.issuperset(map(type, values)) else [_to_json(item) for item in values]


def _parse(packed: bytes) -> Any:
    try:
        text = _decompress(packed).decode()
        value, end = _DECODER.raw_decode(text)
    except (ValueError, RecursionError) as error:
        raise malformed_frame_error(msg("not JSON: {error}", error=error)) from None
    if end != len(text):
        raise malformed_frame_error(msg("more than one JSON value"))
    return value


def _decompress(packed: bytes) -> bytes:
    form = packed[:1]
    rest = packed[1:]
    if form == _PLAIN:
        return rest
    if form != _PACKED:
        raise malformed_frame_error(msg("neither plain nor compressed"))
    inflate = zlib.decompressobj()
    try:
        text = inflate.decompress(rest, MAX_DECOMPRESSED_BYTES)
    except zlib.error as error:
        raise malformed_frame_error(msg("does not unpack: {error}", error=error)) from None
    if not inflate.eof or inflate.unused_data:
        raise malformed_frame_error(msg("the compressed data is incomplete, too large, or followed by more data"))
    return text


def _reject_constant(name: str) -> None:
    raise ValueError(msg("{name} is not a number", name=name))


_DECODER = json.JSONDecoder(parse_constant=_reject_constant)


@cache
def decoder_for(kind: Any) -> Decode:
    """Return the function that converts plain JSON to a value of the annotation `kind`, or raises FrameError."""
    if kind is GroupEntry:
        return _memoize(_exact_repr, _dataclass_decoder(kind))
    if is_dataclass(kind):
        return _dataclass_decoder(kind)
    origin = typing.get_origin(kind)
    args = typing.get_args(kind)
    if origin in (typing.Union, UnionType) and len(args) == 2 and type(None) in args:
        return _optional_decoder(decoder_for(next(arg for arg in args if arg is not type(None))))
    if origin is typing.Literal:
        return _scalar_decoder(type(args[0]))  # a later version may send a value that is not listed
    if origin is tuple:
        return (
            _sequence_decoder(decoder_for(args[0]))
            if args[-1] is Ellipsis
            else _tuple_decoder(tuple(decoder_for(arg) for arg in args))
        )
    if origin is not None and issubclass(origin, collections.abc.Mapping):
        return _mapping_decoder(decoder_for(args[1]))
    if kind is float:
        return _decode_float
    if kind in (int, str, bool):
        return _scalar_decoder(kind)
    raise TypeError(f"no way to decode {kind}")


def _scalar_decoder(kind: type) -> Decode:
    def decode(plain: Any) -> Any:
        if type(plain) is kind:
            return plain
        text = decode_text_with_id(plain) if kind is str else None
        if text is None:
            raise malformed_frame_error(
                msg("{expected} expected, got {found}", expected=kind.__name__, found=type(plain).__name__)
            )
        return text

    return decode


def _decode_float(plain: Any) -> float:
    if type(plain) is float and -math.inf < plain < math.inf:
        return plain
    if type(plain) not in (int, float):
        raise malformed_frame_error(msg("number expected, got {name}", name=type(plain).__name__))
    try:
        value = float(plain)
    except OverflowError:
        raise malformed_frame_error(msg("number out of range")) from None
    if not math.isfinite(value):
        raise malformed_frame_error(msg("number out of range"))
    return value


def _optional_decoder(inner: Decode) -> Decode:
    return lambda plain: None if plain is None else inner(plain)


def _sequence_decoder(item: Decode) -> Decode:
    def decode(plain: Any) -> tuple[Any, ...]:
        if type(plain) is not list:
            raise malformed_frame_error(msg("list expected"))
        return tuple(map(item, plain))

    return decode


def _tuple_decoder(items: tuple[Decode, ...], least: int | None = None) -> Decode:
    """Return a decoder for a list of fixed length. `least` is the minimum number of items; None requires all."""
    fewest = len(items) if least is None else least

    def decode(plain: Any) -> tuple[Any, ...]:
        if type(plain) is not list or not fewest <= len(plain) <= len(items):
            raise malformed_frame_error(msg("list of {count} expected", count=len(items)))
        return tuple([item(element) for item, element in zip(items, plain)])

    return decode


def _mapping_decoder(item: Decode) -> Decode:
    def decode(plain: Any) -> dict[str, Any]:
        if type(plain) is not dict:
            raise malformed_frame_error(msg("mapping expected"))
        return {key: item(element) for key, element in plain.items()}

    return decode


@cache
def _field_decoders(kind: Any) -> tuple[tuple[Decode, ...], int]:
    """Return a decoder for each field of the dataclass, and the number of fields that every format has."""
    hints = typing.get_type_hints(kind)
    parts = []
    for field in fields(kind):
        part = decoder_for(hints[field.name])
        # The core reads a default of None outside Optional as empty. It is encoded as null.
        parts.append(_optional_decoder(part) if field.default is not MISSING and field.default is None else part)
    return tuple(parts), len(parts) - len(formats.added_fields(kind))


def _dataclass_decoder(kind: Any) -> Decode:
    parts, least = _field_decoders(kind)

    def decode(plain: Any) -> Any:
        if type(plain) is not list or not least <= len(plain) <= len(parts):
            raise malformed_frame_error(msg("{name} expected", name=kind.__name__))
        return kind(*[part(element) for part, element in zip(parts, plain)])

    return (lambda plain: decode(plain).with_sentence()) if kind in _WITH_CAUSES else decode
