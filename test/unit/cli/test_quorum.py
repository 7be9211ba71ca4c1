"""`sundog quorum add` refuses an unusable quorum disk before it changes the configuration."""

import base64
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from sundog.cli.local import config_file
from sundog.cli.main import run
from sundog.quorum.disk.init_disk import initialise
from unit.coordinator import Coordinator

KEY = bytes(32)
CLUSTER = """\
cluster: shop
key_file: {folder}/key
nodes:
  n1: {{addresses: [10.0.0.1]}}
  n2: {{addresses: [10.0.0.2]}}
links: {{public: {{type: lan, network: 10.0.0.0/24}}}}
"""


@pytest.fixture
def coordinator(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Coordinator]:
    """A coordinator whose cluster has the voter disk1 as soon as the configuration lists it."""
    monkeypatch.setattr(config_file, "DIRECTORY", str(tmp_path))
    (tmp_path / "key").touch(0o600)
    (tmp_path / "key").write_bytes(base64.b64encode(KEY))
    text = CLUSTER.format(folder=tmp_path)
    (tmp_path / "cluster.yaml").write_text(text)
    server = Coordinator(str(tmp_path / "control"))
    server.quorum = {
        "config_digest": config_file.examine_text(text, "").cluster.digest,
        "holders": {"disk1": {"votes": 1}},
        "changing": False,
        "waits": "",
    }
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    yield server
    server.close()
    thread.join()


def add(coordinator: Coordinator, device: Path) -> int:
    return run(["--control", coordinator.path, "quorum", "add", "disk1", "--disk", str(device)])


def applied(coordinator: Coordinator) -> list[str]:
    return [asked["source"] for asked in coordinator.asked if asked["op"] == "apply"]


def ufs(size: int) -> bytes:
    raw = bytearray(size)
    raw[8192 + 1372 : 8192 + 1376] = bytes.fromhex("00011954")
    return bytes(raw)


@pytest.mark.parametrize(
    ("holds", "why"),
    [
        (
            ufs(1 << 20),
            "holds a UFS file system; choose another partition, or to overwrite its contents: "
            "sundog quorum init-disk {device} --force ufs",
        ),
        (bytes(64 << 10), "too small for 2 nodes"),
    ],
)
def test_a_partition_that_cannot_vote_is_refused_before_anything_is_applied(
    coordinator: Coordinator, tmp_path: Path, capsys: pytest.CaptureFixture[str], holds: bytes, why: str
) -> None:
    device = tmp_path / "slice"
    device.write_bytes(holds)
    assert add(coordinator, device) == 2
    assert why.format(device=device) in capsys.readouterr().err
    assert applied(coordinator) == []
    assert device.read_bytes() == holds


def test_a_partition_with_the_votes_of_another_key_is_refused(
    coordinator: Coordinator, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "slice").write_bytes(bytes(1 << 20))
    initialise(str(tmp_path / "slice"), "shop", ("n1", "n2"), bytes([1] * 32), "")
    assert add(coordinator, tmp_path / "slice") == 2
    assert "labelled with another key" in capsys.readouterr().err
    assert applied(coordinator) == []


@pytest.mark.parametrize("state", ["blank", "labelled", "absent"])
def test_usable_or_locally_invisible_partition_is_applied(coordinator: Coordinator, tmp_path: Path, state: str) -> None:
    device = tmp_path / "slice"
    if state != "absent":
        device.write_bytes(bytes(1 << 20))
    if state == "labelled":
        initialise(str(device), "shop", ("n1", "n2"), KEY, "")
    assert add(coordinator, device) == 0
    assert f"disk1: {{type: disk, device: {device}}}" in applied(coordinator)[0]


def test_a_second_path_to_a_partition_that_votes_is_refused(
    coordinator: Coordinator, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "c2").write_bytes(bytes(1 << 20))
    (tmp_path / "c3").symlink_to("c2")
    initialise(str(tmp_path / "c2"), "shop", ("n1", "n2"), KEY, "")
    text = CLUSTER.format(folder=tmp_path) + f"quorum: {{holders: {{disk0: {{type: disk, device: {tmp_path}/c2}}}}}}\n"
    (tmp_path / "cluster.yaml").write_text(text)
    coordinator.quorum["config_digest"] = config_file.examine_text(text, "").cluster.digest
    assert add(coordinator, tmp_path / "c3") == 2
    assert f"{tmp_path}/c3 is the same partition as {tmp_path}/c2, which votes as disk0" in capsys.readouterr().err
    assert applied(coordinator) == []


def test_change_prints_its_new_warnings(tmp_path: Path) -> None:
    two = CLUSTER.format(folder=tmp_path)
    three = two.replace("links:", "  n3: {addresses: [10.0.0.3]}\nlinks:")
    before = config_file.examine_text(three, "").cluster
    after = config_file.examine_text(two, "").cluster
    assert ["no_tie_breaker" in one for one in config_file.new_warnings(before, after)] == [True]
    assert config_file.new_warnings(after, before) == config_file.new_warnings(after, after) == []
