"""Serial links: packets survive noise, only the newest message of a kind is sent, and a failed device is retried."""

import asyncio
import os
import pty
import random
import sys
import termios
import tty
from collections import Counter

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sundog.config.model import Cluster, LanLink, NodeSpec, SerialLink, Timing
from sundog.core.messages.frames import Ask, Body, Told
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.net.serial_link import (
    MAX_MESSAGE_BYTES,
    PACKET_PAYLOAD_BYTES,
    SerialLine,
    SerialOutbox,
    SerialReceiver,
    split_into_packets,
)


@given(st.lists(st.binary(max_size=3 * PACKET_PAYLOAD_BYTES), max_size=5), st.integers(1, 97))
def test_datagrams_survive_any_split_of_the_byte_stream(datagrams: list[bytes], step: int) -> None:
    line = b"".join(packet for number, one in enumerate(datagrams) for packet in split_into_packets(number, one))
    receiver = SerialReceiver()
    came = [one for at in range(0, len(line), step) for one in receiver.feed(line[at : at + step])]
    assert came == datagrams
    assert receiver.damaged == 0


@settings(deadline=None)
@given(
    st.binary(max_size=1500),
    st.binary(min_size=1, max_size=900),
    st.binary(min_size=1, max_size=2 * PACKET_PAYLOAD_BYTES),
)
def test_noise_before_a_datagram_costs_at_most_that_noise(noise: bytes, more: bytes, datagram: bytes) -> None:
    receiver = SerialReceiver()
    came = receiver.feed(
        noise + b"".join(split_into_packets(1, datagram)) + more + b"".join(split_into_packets(2, b"after"))
    )
    assert came[-1] == b"after"
    assert datagram in came


@given(st.binary(min_size=1, max_size=PACKET_PAYLOAD_BYTES), st.data())
def test_corrupted_byte_is_detected(datagram: bytes, data: st.DataObject) -> None:
    line = bytearray(split_into_packets(1, datagram)[0])
    at = data.draw(st.integers(1, len(line) - 2))
    line[at] ^= data.draw(st.integers(1, 255))
    came = SerialReceiver().feed(bytes(line) + b"\x7e")
    assert datagram not in came and len(came) == 0


def test_datagram_with_a_lost_packet_is_never_delivered() -> None:
    packets = split_into_packets(1, os.urandom(5 * PACKET_PAYLOAD_BYTES))
    receiver = SerialReceiver()
    assert receiver.feed(b"".join(packets[:2] + packets[3:])) == []
    assert receiver.feed(b"".join(split_into_packets(2, b"next"))) == [b"next"]


def test_newest_message_of_a_kind_is_sent_and_short_ones_overtake_a_long_one() -> None:
    outbox = SerialOutbox()
    receiver = SerialReceiver()
    came = []
    assert not outbox.put("LedgerIs", bytes(3 * PACKET_PAYLOAD_BYTES))
    first = outbox.take()
    assert not outbox.put("Heartbeat", b"old")
    assert outbox.put("Heartbeat", b"new")
    line = first
    while True:
        packet = outbox.take()
        if not packet:
            break
        line += packet
    came = receiver.feed(line)
    assert came == [b"new", bytes(3 * PACKET_PAYLOAD_BYTES)]


def test_message_in_progress_is_completed_although_newer_ones_arrive() -> None:
    outbox = SerialOutbox()
    receiver = SerialReceiver()
    came = []
    for number in range(1, 30):
        outbox.put("Write", *[bytes([number, part]) * PACKET_PAYLOAD_BYTES for part in range(3)])
        came += receiver.feed(outbox.take())
    assert [datagram[:2] for datagram in came[:6]] == [b"\1\0", b"\1\1", b"\1\2", b"\7\0", b"\7\1", b"\7\2"]


class LineEndpoint:
    """One end of a serial link, on the slave side of a pseudo-terminal."""

    def __init__(self, path: str) -> None:
        self.came: asyncio.Queue[bytes] = asyncio.Queue()
        self.told: asyncio.Queue[str] = asyncio.Queue()
        self.texts: list[str] = []
        self.unsent: Counter[str] = Counter()
        self.line = SerialLine(
            asyncio.get_running_loop(), "com1", path, 115200, self.came.put_nowait, lambda: None, self.tell, self.unsent
        )

    def tell(self, code: str, severity: str, text: str) -> None:
        self.told.put_nowait(code)
        self.texts.append(text)


def terminal() -> tuple[int, int, str]:
    """Return both sides of a raw pseudo-terminal and the slave's name. The slave stays open, like a modem line."""
    outer, inner = pty.openpty()
    tty.setraw(inner)
    os.set_blocking(outer, False)
    return outer, inner, os.ttyname(inner)


def test_line_carries_datagrams_and_logs_a_missing_device_once(tmp_path) -> None:
    async def scene() -> None:
        outer, inner, name = terminal()
        place = tmp_path / "a"
        end = LineEndpoint(str(place))
        end.line.open()
        try:
            assert await asyncio.wait_for(end.told.get(), 5) == "LINK-NO-DEVICE"
            assert end.texts == [
                f"link com1: cannot use {place}: No such file or directory; 'ls -lL {place}' shows "
                f"whether it exists and who owns it, 'fuser {place}' shows which processes use it"
            ]
            assert not end.line.send("Ask", b"x")
            place.symlink_to(name)
            assert await asyncio.wait_for(end.told.get(), 5) == "LINK-BOUND"
            os.write(outer, b"noise" + b"".join(split_into_packets(7, b"hello")))
            assert await asyncio.wait_for(end.came.get(), 5) == b"hello"
            assert end.line.send("Ask", b"answer")
            assert not end.line.send("Ask", bytes(MAX_MESSAGE_BYTES + 1))
            readable = asyncio.Event()
            asyncio.get_running_loop().add_reader(outer, readable.set)
            await asyncio.wait_for(readable.wait(), 5)
            asyncio.get_running_loop().remove_reader(outer)
            assert SerialReceiver().feed(os.read(outer, 4096)) == [b"answer"]
            assert end.told.empty()
        finally:
            end.line.close()
            os.close(outer)
            os.close(inner)

    asyncio.run(scene())


def test_a_missing_pyserial_is_logged_as_a_link_failure(monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "serial", None)

    async def scene() -> None:
        end = LineEndpoint("/nowhere")
        end.line.open()
        end.line.close()
        assert end.told.get_nowait() == "LINK-NO-DEVICE" and "import of serial" in end.texts[0]

    asyncio.run(scene())


def test_line_is_raw_and_locked() -> None:
    async def scene() -> None:
        outer, inner = pty.openpty()  # with echo and line editing, as a login leaves it
        end = LineEndpoint(os.ttyname(inner))
        other = LineEndpoint(os.ttyname(inner))
        end.line.open()
        other.line.open()
        try:
            iflag, oflag, cflag, lflag, ispeed, ospeed, special = termios.tcgetattr(inner)
            assert (iflag, oflag, lflag, ospeed) == (0, 0, 0, termios.B115200)
            assert cflag & termios.CSIZE == termios.CS8 and not cflag & termios.CRTSCTS
            os.write(outer, b"\x03\x11\r\n" + b"".join(split_into_packets(7, b"\x03\x04\x13\r\n")))
            assert await asyncio.wait_for(end.came.get(), 5) == b"\x03\x04\x13\r\n"
            assert other.texts[0].startswith(f"link com1: cannot use {os.ttyname(inner)}: Device or resource busy; ")
        finally:
            end.line.close()
            other.line.close()
            os.close(outer)
            os.close(inner)

    asyncio.run(scene())


def test_reopening_a_line_leaks_no_descriptor() -> None:
    async def scene() -> None:
        outer, inner, name = terminal()
        end = LineEndpoint(name)
        before = len(os.listdir("/dev/fd"))
        try:
            for _ in range(10):
                end.line.open()
                end.line.close()
            assert len(os.listdir("/dev/fd")) == before
        finally:
            os.close(outer)
            os.close(inner)

    asyncio.run(scene())


@pytest.mark.parametrize("error", [termios.error(5, "Input/output error"), NotImplementedError("no such speed")])
@pytest.mark.parametrize("call", ["tcsetattr", "tcflush"])
def test_a_device_that_cannot_be_set_up_is_tried_again(monkeypatch, call: str, error: Exception) -> None:
    def refuse(*_: object) -> None:
        raise error

    async def scene() -> None:
        outer, inner, name = terminal()
        end = LineEndpoint(name)
        before = len(os.listdir("/dev/fd"))
        try:
            with monkeypatch.context() as broken:
                broken.setattr(termios, call, refuse)
                end.line.open()
                assert len(os.listdir("/dev/fd")) == before
            said = await asyncio.wait_for(end.told.get(), 5)
            assert said == "LINK-NO-DEVICE" and f": {error.args[-1]}; 'ls -lL" in end.texts[0]
            assert await asyncio.wait_for(end.told.get(), 5) == "LINK-BOUND"
            assert end.line.send("Ask", b"x")
        finally:
            end.line.close()
            os.close(outer)
            os.close(inner)

    asyncio.run(scene())


def test_unread_line_does_not_block_and_keeps_the_newest_message() -> None:
    async def scene() -> None:
        outer, inner, name = terminal()
        end = LineEndpoint(name)
        end.line.open()
        try:
            for number in range(500):
                end.line.send("Heartbeat", number.to_bytes(2, "big") + bytes(300))
            assert end.unsent["com1: overtaken"] > 400
            receiver = SerialReceiver()
            last = b""
            readable = asyncio.Event()
            asyncio.get_running_loop().add_reader(outer, readable.set)
            while last[:2] != (499).to_bytes(2, "big"):
                await asyncio.wait_for(readable.wait(), 5)
                readable.clear()
                last = ([last] + receiver.feed(os.read(outer, 65536)))[-1]
            asyncio.get_running_loop().remove_reader(outer)
        finally:
            end.line.close()
            os.close(outer)
            os.close(inner)

    asyncio.run(scene())


@pytest.mark.parametrize(
    "body",
    [Ask("n1:1", "online", "web"), Told("n1:1", True, random.Random(1).randbytes(2500).hex())],
    ids=["in one datagram", "in parts"],
)
def test_two_nodes_hear_each_other_over_a_serial_line_alone(body: Body) -> None:
    async def scene() -> None:
        ends: dict[str, tuple[int, int, str]] = {node: terminal() for node in ("n1", "n2")}
        loop = asyncio.get_running_loop()
        for node, other in (("n1", "n2"), ("n2", "n1")):

            def carry(source: int, sink: int) -> None:
                os.write(sink, os.read(source, 4096))

            loop.add_reader(ends[node][0], carry, ends[node][0], ends[other][0])
        # This host has no address on the LAN, so only the serial line works.
        cluster = Cluster(
            "shop",
            "",
            {node: NodeSpec(node, (f"192.0.2.{at}",)) for at, node in enumerate(ends, 1)},
            {
                "lan": LanLink("lan", "192.0.2.0/24"),
                "com1": SerialLink("com1", {node: end[2] for node, end in ends.items()}),
            },
            {},
            Timing(1.0),
        )
        heard: asyncio.Queue[object] = asyncio.Queue()
        lans = [
            HeartbeatLinks(loop, cluster, node, ("boot", 1), b"k" * 32, heard.put_nowait, lambda *_: None)
            for node in ends
        ]
        try:
            for lan in lans:
                lan.open()
            while not all(
                lan.replay_filter.live_runs(other.name) for lan in lans for other in lans if lan is not other
            ):
                await asyncio.wait_for(heard.get(), 5)
            lans[0].send("n2", body)
            while True:
                one = await asyncio.wait_for(heard.get(), 5)
                if one.body is not None:
                    break
            assert (one.link, one.sender, one.body) == ("com1", "n1", body)
        finally:
            for lan in lans:
                lan.close()
            for outer, inner, _ in ends.values():
                loop.remove_reader(outer)
                os.close(outer)
                os.close(inner)

    asyncio.run(scene())
