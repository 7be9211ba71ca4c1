"""The timing of a router's line."""

from sunlab.delay_line import DelayLine


def test_packets_arrive_in_order_after_the_delay():
    line = DelayLine(0.04, limit=0)
    line.send(b"first", 1.0)
    line.send(b"second", 1.0)
    assert line.take_arrived(1.039) == []
    assert line.take_arrived(1.041) == [b"first", b"second"]


def test_burst_is_spread_out_and_what_exceeds_the_buffer_is_dropped():
    line = DelayLine(0.04, limit=1000)
    for _ in range(10):
        line.send(bytes(90), 1.0)
    assert [len(line.take_arrived(now)) for now in (1.12, 1.14, 1.23, 1.32, 9.0)] == [0, 1, 1, 1, 0]
