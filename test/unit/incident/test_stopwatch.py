"""The common scale of a history whose entries have several clocks."""

from sundog.incident.timestamps import Stopwatch, format_timestamp


def make_entry(wall, clock, **marks):
    return {"time": format_timestamp(wall), "clock": [clock, 0.0], **marks}


def test_node_that_returns_late_does_not_lengthen_a_loss_of_all_nodes():
    history = [make_entry(100, "before"), make_entry(3700, "late node", own=1), make_entry(110, "after")]
    assert list(map(Stopwatch().read, history)) == [100, 3700, 110]
