"""The fault files of disks, which a node reads when it boots."""

from pathlib import Path

import pytest

from sunlab import paths
from sunlab.disks import driver_control
from sunlab.paths import LabPaths


@pytest.fixture
def places(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LabPaths:
    monkeypatch.setattr(paths, "BASE", tmp_path)
    found = LabPaths("lab")
    found.faults("n1").mkdir(parents=True)
    return found


def test_concurrent_reader_sees_the_old_or_the_new_fault(places: LabPaths) -> None:
    driver_control.set_fault(places, "n1", "c0t1d0s0", "slow 5", 0)
    with open(places.faults("n1") / "c0t1d0s0", encoding="ascii") as reader:
        driver_control.set_fault(places, "n1", "c0t1d0s0", "fail", 0)
        assert reader.read() == "slow 5"
    assert driver_control.read_faults(places, "n1") == {"c0t1d0s0": "fail"}


def test_fault_that_is_repaired_during_a_listing_is_omitted(places: LabPaths) -> None:
    (places.faults("n1") / "c0t1d0s0").symlink_to("healed")
    assert driver_control.read_faults(places, "n1") == {}
