"""The cluster key changes while the nodes run, and each kind of voter copes with two keys."""

import asyncio
import base64
import json
import os
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.cli.key import find_blockers
from sundog.cli.main import run
from sundog.config.sections import heartbeat_links
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block
from sundog.errors import ConfigProblem
from sundog.net.codec import FrameError
from sundog.net.frame import Frame, cluster_id, decode_frame, encode_frame
from sundog.net.key_files import ClusterKey, accepted_keys, derive_witness_key, format_key_file, load_key
from sundog.net.tcp import key_rotation
from sundog.quorum.device import QuorumDeviceRefused
from sundog.quorum.disk.client import IO_UNIT_BYTES, SLOT_BYTES, DiskUnusable, QuorumDiskClient
from sundog.quorum.disk.init_disk import initialise
from unit.witness.witness_site import Site
from virtual.three_nodes import ThreeNodes, run_on_three_nodes

OLD = bytes(range(32))
NEW = bytes(range(32, 64))
TEXT = """\
cluster: shop
key_file: {key}
nodes: {{n1: {{addresses: [127.0.5.1]}}, n2: {{addresses: [127.0.5.2]}}}}
links: {{lan1: {{type: lan, network: 127.0.5.0/24}}}}
groups: {{web: {{nodes: [n1, n2], resources: {{app: {{type: exec, start: /bin/true}}}}}}}}
"""
FIRST = key_rotation.build_key(OLD, NEW)
SECOND = key_rotation.build_key(NEW, OLD)
THIRD = key_rotation.build_key(NEW)


def block(writer: str, counter: int = 1) -> Block:
    return Block(writer, (counter, writer), (counter, writer), Ledger(), 1, counter)


def test_key_change_has_three_steps_and_adjacent_steps_interoperate() -> None:
    way = [key_rotation.build_key(OLD)]
    while accepted_keys(key_rotation.next_step(way[-1], NEW)) != accepted_keys(way[-1]):
        way.append(key_rotation.next_step(way[-1], NEW))
    assert list(map(accepted_keys, way)) == [(OLD,), (OLD, NEW), (NEW, OLD), (NEW,)]
    frame = Frame("n1", "boot", 1, bytes(8), bytes(8), 1)
    for one, other in zip(way, way[1:]):
        for sender, receiver in ((one, other), (other, one)):
            assert decode_frame(encode_frame(frame, cluster_id("shop"), sender), cluster_id("shop"), receiver) == frame
    with pytest.raises(FrameError, match="authentication"):
        decode_frame(encode_frame(frame, cluster_id("shop"), way[0]), cluster_id("shop"), way[3])


def test_key_file_has_at_most_two_keys(tmp_path: Path) -> None:
    file = tmp_path / "key"
    file.touch(0o600)
    file.write_bytes(format_key_file(FIRST).replace(b"\n", b"\r\n"))
    assert accepted_keys(load_key(str(file))) == (OLD, NEW)
    file.write_bytes(format_key_file(FIRST) + base64.b64encode(bytes(32)))
    with pytest.raises(ConfigProblem, match="3 keys"):
        load_key(str(file))


def test_rolling_key_change_moves_no_group(tmp_path: Path) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        loop = asyncio.get_running_loop()
        key_file = tmp_path / "key"
        await cluster.until(lambda: all(cluster.entry(one.name).state == "online" for one in cluster.machines))
        config = cluster["n1"].run.cluster

        held = dict.fromkeys(("n1", "n2", "n3"), ClusterKey(OLD))

        async def in_the_way(here: str) -> Any:
            return await loop.run_in_executor(None, find_blockers, config, here, held[here], ClusterKey(NEW), ())

        for step in (FIRST, SECOND, THIRD):
            for machine in cluster.machines:
                if step is not FIRST:
                    assert await in_the_way(machine.name) == []
                key_file.write_bytes(
                    format_key_file(step)
                )  # each node has its own file, which its daemon reads at start
                machine.kill()
                machine.start()
                held[machine.name] = step
                await cluster.until(lambda machine=machine: (machine.run.node.lease_until or 0) > loop.time())
                if machine.name == "n1" and step is not THIRD:
                    assert [text.partition(":")[0] for text in await in_the_way("n1")] == [
                        "n2 has not done the previous step",
                        "n3 has not done the previous step",
                    ]
            assert (cluster.owner(), cluster.entry("n3").epoch) == ("n1", 1)
        seats = [list(heartbeat_links.lan_endpoints(config, one.name).values()) for one in cluster.machines]
        assert [await key_rotation.query_key_state(one, THIRD, OLD) for one in seats] == [key_rotation.REFUSES] * 3

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize(("found", "written_at", "kept"), [(OLD, 0, NEW), (SECOND, 2, NEW), (OLD, 9, OLD)], ids="012")
def test_boot_replaces_only_a_key_file_from_before_the_rotation(tmp_path, found, written_at, kept) -> None:
    key_file = tmp_path / "key"

    def write(key: bytes, time: int) -> None:
        key_file.write_bytes(format_key_file(key))
        os.utime(key_file, (time, time))

    async def scene(cluster: ThreeNodes) -> None:
        machine = cluster["n3"]
        for time, step in enumerate((OLD, FIRST, SECOND, THIRD)):
            await asyncio.sleep(1)
            write(step, time)
            machine.kill()
            machine.start()
        await asyncio.sleep(1)
        machine.power_off()
        write(found, written_at)
        machine.boot()
        await asyncio.sleep(1)
        assert accepted_keys(machine.run.key) == accepted_keys(load_key(str(key_file))) == (kept,)

    run_on_three_nodes(tmp_path, scene)


@pytest.fixture
def sundog(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Any:
    """Return a function that runs `sundog key` on n1, without a coordinator, and returns exit status and output."""
    monkeypatch.setattr("sundog.cli.local.config_file.DIRECTORY", str(tmp_path))
    monkeypatch.setattr("os.uname", lambda: SimpleNamespace(nodename="n1.shop.example"))
    (tmp_path / "cluster.yaml").write_text(TEXT.format(key=tmp_path / "key"))
    for name, key in (("key", OLD), ("new", NEW)):
        (tmp_path / name).touch(0o600)
        (tmp_path / name).write_bytes(format_key_file(key))

    def call(*words: str) -> tuple[int, str]:
        code = run(["--control", str(tmp_path / "control"), "key", *words])
        said = capsys.readouterr()
        return code, said.out + said.err

    return call


def test_command_makes_one_step_at_a_time_and_never_cuts_off_a_node(sundog: Any, tmp_path: Path) -> None:
    new = str(tmp_path / "new")
    away = ("--without", "n1", "--without", "n2")
    code, said = sundog("change", new)
    assert code == 0 and said.startswith(
        "n1 accepts the new key as well as the old one; repeat this on every other node"
    )
    assert accepted_keys(load_key(str(tmp_path / "key"))) == (OLD, NEW)
    code, said = sundog("change", new)
    assert code == 1 and "n2 does not answer: start its coordinator" in said
    assert "or, if it is switched off, --without n2" in said
    assert accepted_keys(load_key(str(tmp_path / "key"))) == (OLD, NEW)
    for keys, step, changed in (((NEW, OLD), "speaks", True), ((NEW,), "over", True), ((NEW,), "over", False)):
        code, said = sundog("change", new, *away, "--json")
        assert (code, json.loads(said)) == (0, {"ok": True, "step": step, "changed": changed})
        assert accepted_keys(load_key(str(tmp_path / "key"))) == keys
    assert (tmp_path / "key").stat().st_mode & 0o777 == 0o600


def test_node_that_began_with_different_key_is_shown_how_to_revert(sundog: Any, tmp_path: Path) -> None:
    code, said = sundog("change", str(tmp_path / "none"))
    assert code == 2 and "copy it from the node that has it; create it only on the first node: (umask 077; " in said
    (tmp_path / "own").touch(0o600)
    (tmp_path / "own").write_bytes(format_key_file(bytes(32)))
    assert sundog("change", str(tmp_path / "own"))[0] == 0
    new = str(tmp_path / "new")
    code, said = sundog("change", new)
    assert code == 2 and f"abandon it: (umask 077; head -1 {tmp_path}/key > {new}.before)" in said
    (tmp_path / "new.before").touch(0o600)
    (tmp_path / "new.before").write_bytes((tmp_path / "key").read_bytes().split(b"\n")[0])
    assert sundog("change", f"{new}.before", "--without", "n1", "--without", "n2")[0] == 0
    assert accepted_keys(load_key(str(tmp_path / "key"))) == (OLD,)
    assert sundog("change", new)[0] == 0


def test_witness_key_is_written_once_and_privately(sundog: Any, tmp_path: Path) -> None:
    file = tmp_path / "w1"
    assert sundog("witness", "w1", str(file))[0] == 0
    assert load_key(str(file)) == derive_witness_key(OLD, "w1") and file.stat().st_mode & 0o777 == 0o600
    code, said = sundog("witness", "w1", str(file))
    assert code == 2 and "already exists" in said


def disk(path: Path, name: str, key: bytes) -> QuorumDiskClient:
    return QuorumDiskClient(str(path), "shop", ("n1", "n2"), name, key)


def test_all_users_of_quorum_disk_need_the_key_of_its_label(tmp_path: Path) -> None:
    """A node that could not read another node's slot would treat it as torn, and a vote would be lost."""
    path = tmp_path / "disk"
    path.write_bytes(bytes(IO_UNIT_BYTES + 4 * SLOT_BYTES))
    disk(path, "n1", OLD).exchange(block("n1"))
    assert {one.writer for one in disk(path, "n2", SECOND).exchange(block("n2"))} == {"n1", "n2"}
    assert {one.writer for one in disk(path, "n1", OLD).exchange(None)} == {"n1", "n2"}
    with pytest.raises(DiskUnusable, match="another key"):
        disk(path, "n2", THIRD).exchange(None)
    here = disk(path, "n1", FIRST)
    here.exchange(block("n1", 2))
    initialise(str(path), "shop", ("n1", "n2"), SECOND, "sundog")
    here.exchange(block("n1", 3))
    assert [one.writer for one in disk(path, "n2", THIRD).exchange(None)] == ["n1"]


@pytest.fixture
def site(tmp_path: Path) -> Any:
    site = Site(tmp_path)
    yield site
    site.end()


@pytest.mark.parametrize("keys", [(OLD, OLD), (OLD, FIRST), (NEW, FIRST), (OLD, SECOND)])
def test_witness_with_cluster_key_or_own_key_serves_nodes_that_accept_it(
    site: Site, keys: tuple[bytes, ClusterKey]
) -> None:
    for key in (keys[0], derive_witness_key(keys[0], "w1")):
        site.serve("shop", key)
        site.start()
        one = site.node("n1", key=keys[1])
        other = site.node("n2", key=keys[1])
        one.holder = other.holder = "w1"
        one.exchange(block("n1"))
        assert [found.writer for found in other.exchange(None)] == ["n1"]
        site.stop()
        for file in (site.store / "shop").iterdir():
            file.unlink()
        (site.store / "shop").rmdir()


def test_witness_cannot_forge_frames_or_blocks_of_a_node(site: Site) -> None:
    own = derive_witness_key(OLD, "w1")
    with pytest.raises(FrameError):
        decode_frame(
            encode_frame(Frame("n1", "boot", 1, bytes(8), bytes(8), 1), cluster_id("shop"), own),
            cluster_id("shop"),
            OLD,
        )
    site.serve("shop", own)
    site.start()
    node = site.node("n1", key=OLD)
    forger = site.node("n2", key=own)
    node.holder = "w1"
    forger.exchange(block("n2"))
    with pytest.raises(
        QuorumDeviceRefused, match="the block of n2 was not signed with the cluster key; .* has a new store ID"
    ):
        node.exchange(None)
    stranger = site.node("n1", key=OLD)
    stranger.holder = "w2"
    with pytest.raises(QuorumDeviceRefused, match="another key for this cluster; .*'sundog key witness w2 FILE'"):
        stranger.exchange(None)
