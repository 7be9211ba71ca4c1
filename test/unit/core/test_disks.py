"""A quorum device reveals whether a writer was the leader between two reads."""

from dataclasses import replace

from sundog.config.model import Timing
from sundog.core.ledger.frames import Block
from sundog.core.vote.disks import Disks
from sundog.core.vote.paxos import Writer
from sundog.core.vote.voters import ANY


def test_that_a_writer_led_is_seen_even_when_it_has_stepped_down_or_started_again_before_the_next_look() -> None:
    disks = Disks(("disk1",), "n1", Timing())
    writer = Writer("n2", {"n2": ANY}, Block("n2"), 1_000_000, 2.0)
    disks.read(10.0, "disk1", "life", (writer.block(False),))
    disks.read(11.0, "disk1", "life", (writer.block(False),))
    assert disks.led_at(11.0, "disk1") == 10.0  # its counter advanced, but it was not the leader
    writer.block(True)
    disks.read(15.0, "disk1", "life", (writer.block(False),))
    assert disks.led_at(15.0, "disk1") == 15.0  # it was the leader at some time in between
    again = Writer("n2", {"n2": ANY}, Block("n2"), 2_000_000, 2.0)
    disks.read(19.0, "disk1", "life", (again.block(False),))
    assert disks.led_at(19.0, "disk1") == 19.0  # its previous run may have been the leader until this one began


def test_a_pulse_that_leaves_the_block_as_it_was_says_nothing_of_leading() -> None:
    writer = Writer("n2", {"n2": ANY}, Block("n2"), 1_000_000, 2.0)
    led = writer.block(True)
    assert (led.led, writer.block(False).led) == (led.counter, led.counter)
    assert replace(led, led=0) != led
