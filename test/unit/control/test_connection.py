"""The connection's lightweight JSON codec behaves like the json module."""

import json
import subprocess
import sys

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sundog.control.connection import MalformedReply, decode_line, encode_line

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)
NO_OBJECTS = [b"", b"220 ready", b"[1]", b'{"ok": true} and more', b'{"ok": ', b'{"ok": "\\x"}', b'{"\xff": 1}']


@settings(derandomize=True, max_examples=60)
@given(st.dictionaries(st.text(), VALUES, max_size=3))
def test_objects_are_written_and_read_as_json_does(told):
    assert encode_line(told) == json.dumps(told).encode() + b"\n"
    assert decode_line(encode_line(told)) == decode_line(json.dumps(told, ensure_ascii=False).encode()) == told


@pytest.mark.parametrize("line", NO_OBJECTS)
def test_line_that_is_not_an_object_is_rejected(line):
    with pytest.raises(MalformedReply):
        decode_line(line)


def test_lines_are_rejected_without_the_json_module_imported():
    code = (
        "from sundog.control.connection import MalformedReply, decode_line\n"
        f"for line in {NO_OBJECTS}:\n"
        "    try: decode_line(line)\n"
        "    except MalformedReply: print('refused')\n"
    )
    done = subprocess.run([sys.executable, "-S", "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["refused"] * len(NO_OBJECTS)
