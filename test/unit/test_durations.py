"""Durations as people read them."""

import pytest

from sundog.durations import format_downtime, format_duration, format_latency, format_seconds
from sundog.messages import Message


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (format_duration(119.9), "119 s"),
        (format_duration(120), "2 min"),
        (format_duration(7199), "119 min"),
        (format_duration(7200), "2 h"),
        (format_duration(2 * 86400), "2 d"),
        (format_duration(3600, smallest_count=1), "1 h"),
        (format_duration(179, rounding=round), "3 min"),
        (format_downtime(2.54), "2.5 s"),
        (format_downtime(10.9), "11 s"),
        (format_downtime(119.6), "2 min"),
        (format_downtime(176.7), "2 min 57 s"),
        (format_downtime(7199.6), "2 h 0 min"),
        (format_downtime(50 * 3600 + 1259), "50 h 21 min"),
        (format_latency(0.0123), "12 ms"),
        (format_latency(1), "1.0 s"),
        (format_seconds(300.0), "300 s"),
        (format_seconds(0.5, 2), "0.50 s"),
    ],
)
def test_duration_is_a_message_in_a_suitable_unit(text, expected):
    assert isinstance(text, Message)
    assert text == expected
