"""Disk faults: their syntax, and the effect of a change of fault on pending requests."""

import math
import struct
from pathlib import Path

import pytest

from sunlab.disks import disk_driver, fuse_protocol
from sunlab.disks.fault import parse_fault


@pytest.mark.parametrize(
    ("text", "delay_s", "fails"),
    [("ok", 0.0, False), ("fail", 0.0, True), ("hang", math.inf, False), ("slow 250", 0.25, False)],
)
def test_fault_is_parsed(text: str, delay_s: float, fails: bool) -> None:
    fault = parse_fault(text)
    assert (fault.delay_s, fault.fails, fault.hangs) == (delay_s, fails, text == "hang")


@pytest.mark.parametrize("text", ["", "slow", "slow 0", "slow -1", "slow 1 2", "hang 3", "burn"])
def test_invalid_fault_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="use slow MILLISECONDS, hang, fail, fail-flush, volatile, lose or ok"):
        parse_fault(text)


class FakeKernel:
    """Stands in for the kernel: sends requests to the driver and records its replies."""

    def __init__(self, folder: Path) -> None:
        image = folder / "image"
        image.write_bytes(b"0123" * 1024)
        self.disk = disk_driver.Disk(str(image))
        self.server = disk_driver.DiskDriver.__new__(disk_driver.DiskDriver)
        self.server.disks = {"c0t1d0s0": self.disk}
        self.server.waiting = []
        self.said: list[tuple[int, bytes, int]] = []

    def answer(self, request: fuse_protocol.FuseRequest, body: bytes = b"", error: int = 0) -> None:
        self.said.append((request.unique, body, error))

    def read(self, unique: int, offset: int, size: int) -> None:
        body = fuse_protocol.IO.pack(0, offset, size, 0, 0, 0, 0)
        packet = (
            fuse_protocol.HEADER.pack(
                fuse_protocol.HEADER.size + len(body), fuse_protocol.READ, unique, 1, 0, 0, 0, 0, 0
            )
            + body
        )
        self.server.submit(self.disk, self, fuse_protocol.FuseRequest(packet))  # type: ignore[arg-type]


@pytest.fixture
def asked(tmp_path: Path) -> FakeKernel:
    return FakeKernel(tmp_path)


def test_healthy_disk_replies_at_once(asked: FakeKernel) -> None:
    asked.read(7, 2, 4)
    assert asked.said == [(7, b"2301", 0)]


def test_hung_request_completes_when_the_disk_is_repaired(asked: FakeKernel) -> None:
    asked.server.execute_message(["fault", "c0t1d0s0", "hang"], [])
    asked.read(7, 0, 4)
    asked.server.execute_due()
    assert asked.said == []
    assert asked.server.execute_message(["fault", "c0t1d0s0", "ok"], []) == ""
    asked.server.execute_due()
    assert asked.said == [(7, b"0123", 0)]


def test_hung_request_fails_when_the_disk_fails(asked: FakeKernel) -> None:
    asked.server.execute_message(["fault", "c0t1d0s0", "hang"], [])
    asked.read(7, 0, 4)
    asked.server.execute_message(["fault", "c0t1d0s0", "fail"], [])
    asked.server.execute_due()
    assert asked.said == [(7, b"", 5)]


def test_command_that_cannot_be_run_gets_a_reply(asked: FakeKernel) -> None:
    assert asked.server.execute_message(["fault", "c9t9d9s9", "ok"], []) == "this node has no disk 'c9t9d9s9'"
    assert "is not a disk fault" in asked.server.execute_message(["fault", "c0t1d0s0", "purple"], [])
    assert "is not a disk fault" in asked.server.execute_message(["fault", "c0t1d0s0"], [])


def test_reply_to_the_kernel_stays_within_its_offer() -> None:
    sent: list[bytes] = []

    class Kernel(fuse_protocol.FuseMount):
        def answer(self, request: fuse_protocol.FuseRequest, body: bytes = b"", error: int = 0) -> None:
            sent.append(body)

    body = struct.pack("<IIII", 7, 40, 65536, fuse_protocol.BIG_WRITES)
    Kernel(-1).reply_to_init(
        fuse_protocol.FuseRequest(fuse_protocol.HEADER.pack(56, fuse_protocol.INIT, 1, 0, 0, 0, 0, 0, 0) + body),
        disk_driver.FLAGS,
    )
    assert struct.unpack_from("<IIII", sent[0]) == (7, fuse_protocol.MINOR, 65536, fuse_protocol.BIG_WRITES)
