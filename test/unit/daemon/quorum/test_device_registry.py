"""The set of quorum devices that a node writes to, across configuration changes and restarts."""

import json
from dataclasses import asdict

from sundog.config.model import Cluster, DiskHolder, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.frames import Block
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.daemon.quorum.worker_manager import QuorumDevices


def cluster(**devices: str) -> Cluster:
    return Cluster("shop", "key", {}, {}, {}, holders={name: DiskHolder(name, at) for name, at in devices.items()})


class FakeWorker:
    """Stands in for `QuorumDeviceWorker`, and records the calls."""

    def __init__(self, holder: DiskHolder) -> None:
        self.disk = holder
        self.orders: list[WriteDisk] = []
        self.closed = False
        self.has_ended = True

    def write(self, order: WriteDisk) -> None:
        self.orders.append(order)

    def close(self) -> None:
        self.closed = True


def test_removed_device_stays_registered_while_needed(tmp_path) -> None:
    registry = QuorumDeviceRegistry(str(tmp_path / "holders"))
    registry.update(cluster(d1="/dev/a"), ())
    registry.update(cluster(), ["d1"])
    assert registry.devices == {"d1": DiskHolder("d1", "/dev/a")}
    registry.update(cluster(), ())
    assert registry.devices == {}


def test_worker_is_created_on_demand_replaced_with_its_device_and_closed_when_unused(tmp_path) -> None:
    made: list[FakeWorker] = []

    def make(holder: DiskHolder) -> FakeWorker:
        made.append(FakeWorker(holder))
        return made[-1]

    racks = QuorumDeviceRegistry(str(tmp_path / "holders"))
    racks.update(cluster(d1="/dev/a"), ())
    workers = QuorumDevices(racks, make)
    order = WriteDisk("d1", 1, Block("n1"))
    workers.write(order)
    workers.write(order)
    assert len(made) == 1 and made[0].orders == [order, order]
    workers.reconfigure(cluster(d1="/dev/b"))
    workers.write(order)
    assert made[0].closed and made[1].disk.device == "/dev/b"
    workers.retain({"d1": 0})
    assert not made[1].closed
    workers.retain({})
    assert made[1].closed


def test_every_kind_of_device_is_restored_from_file(tmp_path) -> None:
    every = {
        "d1": DiskHolder("d1", "/dev/a"),
        "w1": WitnessHolder("w1", "10.9.0.9", 4000),
        "zk": ZooKeeperHolder("zk", ("10.0.0.5:2181", "10.0.0.6:2181"), "/shop", "sundog", "/etc/sundog/zk"),
    }
    path = tmp_path / "holders"
    path.write_text(json.dumps({name: {"kind": device.kind, **asdict(device)} for name, device in every.items()}))
    registry = QuorumDeviceRegistry(str(path))
    assert registry.devices == every
    registry.follow(every, Ledger(format=formats.OLDEST))  # the vote file is lost
    registry.follow(every, Ledger(version=5, format=formats.FOURTH))
    assert path.exists()
    registry.follow(every, Ledger(version=6, format=formats.OLDEST))
    assert not path.exists()
