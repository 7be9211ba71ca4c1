"""A coordinator keeps its node name and key if the host is renamed or the key file is damaged while it runs."""

import base64
import os
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.config.load import parse
from sundog.daemon.settings.identity import NodeIdentity
from sundog.errors import ConfigProblem
from unit.daemon.test_three import SOURCE, Task, Three, play


class Host:
    """The host of node n1, with a name and a key file that a test can change."""

    def __init__(self, folder: Any, patch: pytest.MonkeyPatch) -> None:
        self.folder = folder
        self.patch = patch
        self.key = folder / "etc-key"
        self.cluster = parse(
            SOURCE.format(key=self.key, net=1, more=2, port=3121, start="/bin/true"),
            name="x",
            types={"task": Task},
            files={},
        )
        self.called("n1")
        self.holds(1)

    def called(self, name: str) -> None:
        self.patch.setattr(os, "uname", lambda: SimpleNamespace(nodename=name))

    def holds(self, byte: int, mode: int = 0o600) -> None:
        self.key.write_bytes(base64.b64encode(bytes([byte]) * 32))
        self.key.chmod(mode)

    def starts(self, runs: bool) -> NodeIdentity:
        return NodeIdentity(str(self.folder), self.cluster, lambda: runs)


@pytest.fixture
def host(tmp_path: Any, monkeypatch: pytest.MonkeyPatch) -> Host:
    return Host(tmp_path, monkeypatch)


@pytest.mark.parametrize("runs", [False, True])
def test_a_host_that_lost_its_name_or_its_key_goes_on_in_this_boot_and_says_so_until_it_is_mended(
    host: Host, runs: bool
) -> None:
    assert not host.starts(runs).problems(host.cluster)
    host.called("web7")
    host.holds(1, 0o644)
    found = host.starts(runs)
    assert (found.name, found.key) == ("n1", b"\x01" * 32)
    name, key = found.problems(host.cluster)
    assert "called web7" in name and "continues as n1" in name and "mode 0644" in key and "chmod 600" in key
    host.called("n1.example.org")
    host.holds(1)
    assert not found.problems(host.cluster)


def test_another_good_name_and_key_count_when_nothing_runs_here(host: Host) -> None:
    host.starts(True)
    host.called("n2")
    host.holds(2)
    assert (host.starts(True).name, host.starts(True).key[:1]) == ("n1", b"\x01")
    assert len(host.starts(True).problems(host.cluster)) == 2
    assert (host.starts(False).name, host.starts(False).key[:1]) == ("n2", b"\x02")


def test_the_first_start_of_a_boot_needs_both(host: Host) -> None:
    host.holds(1, 0o640)
    with pytest.raises(ConfigProblem, match="mode 0640"):
        host.starts(False)
    host.holds(1)
    host.called("web7")
    with pytest.raises(ConfigProblem, match="called web7"):
        host.starts(False)
    assert not (host.folder / "name").exists()


def test_what_is_kept_is_for_root_alone(host: Host) -> None:
    host.starts(True)
    assert (host.folder / "key").stat().st_mode & 0o777 == 0o600


def test_status_and_journal_say_it_while_the_group_runs_on(tmp_path: Any) -> None:
    async def scene(cluster: Three) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n1").state == "online")
        await one.kill()
        (tmp_path / "key").chmod(0o644)
        one.start()
        await cluster.until(lambda: "IDENTITY-WRONG" in {entry["code"] for entry in one.run.journal.last(100)})
        assert "chmod 600" in (await one.ask(op="status"))["status"]["host"]["identity"]
        await cluster.until(lambda: one.run.node.lease_until is not None)
        assert cluster.owner() == "n1"

    play(tmp_path, 250, scene)
