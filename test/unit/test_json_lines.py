"""Streams with one JSON object on each line."""

import json
from unittest.mock import Mock

import pytest

from sundog.json_lines import LineBuffer, MalformedLine, decode_line, encode_line
from sundog.messages import msg


def test_lines_are_those_of_the_standard_library():
    value = {"text": msg("日本語\n"), "list": [1, 2.5, None, True]}
    assert encode_line(value) == json.dumps(value).encode() + b"\n"
    assert encode_line(value, compact=True) == json.dumps(value, separators=(",", ":")).encode() + b"\n"
    assert decode_line(encode_line(value)) == decode_line(json.dumps(value)) == value


@pytest.mark.parametrize("line", [b"", b"[]", b"{", b"{} {}", b"\xff", pytest.param(b"[" * 100000, id="deep")])
def test_anything_but_one_object_is_malformed(line):
    with pytest.raises(MalformedLine):
        decode_line(line)


@pytest.mark.parametrize("size", range(1, 10))
def test_lines_do_not_depend_on_how_the_stream_is_cut(size):
    stream = b"one\n\ntwo\nrest"
    pieces = [stream[start : start + size] for start in range(0, len(stream), size)]
    fed = LineBuffer()
    assert [line for piece in pieces for line in fed.feed(piece)] == [b"one", b"", b"two"]
    lines = LineBuffer()
    receive = Mock(side_effect=[*pieces, b""])
    assert [lines.read_line(receive, 3) for _ in range(3)] == [b"one", b"", b"two"]
    with pytest.raises(EOFError):
        lines.read_line(receive)


def test_timeout_loses_no_data():
    lines = LineBuffer()
    receive = Mock(side_effect=[b"o", TimeoutError, b"ne\n"])
    with pytest.raises(TimeoutError):
        lines.read_line(receive)
    assert lines.read_line(receive) == b"one"


@pytest.mark.parametrize("piece", [b"x", b"four\n"])
def test_long_line_is_refused_whether_or_not_it_ends(piece):
    with pytest.raises(MalformedLine):
        LineBuffer().read_line(lambda: piece, 3)
