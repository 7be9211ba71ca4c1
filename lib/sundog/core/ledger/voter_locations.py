"""The ledger's record of where its voters are, apart from the nodes. It names files with secrets, but holds none."""

from collections.abc import Iterable

from sundog.config.model import DiskHolder, PassiveHolder, PingArbiter, WitnessHolder, ZooKeeperHolder
from sundog.records import dataclass


@dataclass(frozen=True)
class VoterLocations:
    """The quorum devices and the ping tie-breaker of the ledger's voter sets."""

    disks: tuple[DiskHolder, ...] = ()
    witnesses: tuple[WitnessHolder, ...] = ()
    ensembles: tuple[ZooKeeperHolder, ...] = ()
    arbiter: PingArbiter | None = None

    @property
    def devices(self) -> dict[str, PassiveHolder]:
        devices: tuple[PassiveHolder, ...] = (*self.disks, *self.witnesses, *self.ensembles)
        return {device.name: device for device in devices}


NO_LOCATIONS = VoterLocations()


def build_locations(devices: Iterable[PassiveHolder], arbiter: PingArbiter | None) -> VoterLocations:
    ordered = sorted(devices, key=lambda device: device.name)
    return VoterLocations(
        tuple(device for device in ordered if isinstance(device, DiskHolder)),
        tuple(device for device in ordered if isinstance(device, WitnessHolder)),
        tuple(device for device in ordered if isinstance(device, ZooKeeperHolder)),
        arbiter,
    )
