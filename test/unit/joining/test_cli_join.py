"""The commands `sundog invite` and `sundog join`."""

import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from sundog.backup.ledger_and_vote_files import stored_configuration
from sundog.cli import invite, join
from sundog.cli.main import run, sundog
from sundog.config.load import load
from sundog.joining import authentication, host_discovery, inviter_cluster_access
from sundog.joining.node_paths import NodePaths
from sundog.resource import parameters

KEY = "c3Vu" * 10 + "c3U=\n"
TEXT = """\
cluster: shop
key_file: {key}
nodes: {{n1: {{addresses: [127.0.0.1]}}}}
links: {{lo: {{type: lan, network: 127.0.0.0/24}}}}
"""
SHARE = "groups: {files: {nodes: [n1], resources: {share: {type: nfs-share, path: /srv}}}}\n"


@pytest.fixture
def hosts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[NodePaths, NodePaths]]:
    """Set up n1, which is in a cluster, and n2, which is not. The thread that runs a command determines its host."""
    first, second = (NodePaths(str(tmp_path / name), str(tmp_path / "var")) for name in ("n1", "n2"))
    Path(first.etc).mkdir()
    Path(first.file).write_text(TEXT.format(key=first.key))
    Path(first.key).write_text(KEY)
    Path(first.key).chmod(0o600)
    monkeypatch.setattr(authentication, "ROUNDS", 1000)
    monkeypatch.setattr(invite, "PLACES", first)
    monkeypatch.setattr(join, "PLACES", second)
    monkeypatch.setattr(inviter_cluster_access, "local_node_name", lambda: "n1")
    monkeypatch.setattr(
        host_discovery, "local_node_name", lambda: "n2" if threading.current_thread().name == "n2" else "n1"
    )
    monkeypatch.setattr(host_discovery, "find_all_addresses", lambda run: ("127.0.0.2",))
    monkeypatch.setattr(host_discovery, "find_bmc_address", lambda run: "")
    for module, hostid in ((invite, "00000001"), (join, "00000002")):
        monkeypatch.setattr(module, "Host", lambda hostid=hostid: Hostid(hostid))
    yield first, second


class Hostid:
    def __init__(self, hostid: str) -> None:
        self.hostid = lambda: hostid


@pytest.mark.parametrize("consent, groups", [([], ""), (["--no-tie-breaker"], ""), ([], SHARE)])
def test_host_joins_with_the_code_that_invite_prints(
    consent: list[str],
    groups: str,
    hosts: tuple[NodePaths, NodePaths],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    shown: list[Any] = []
    ended: list[int] = []
    code = tmp_path / "code"
    if groups:  # a running cluster has such a share until all its nodes are upgraded
        Path(hosts[0].file).write_text(TEXT.format(key=hosts[0].key) + groups)
        monkeypatch.setattr(inviter_cluster_access, "require_access_lists", lambda cluster: None)

    def type_it(reception: Any, lasts_s: float) -> None:
        """Join while the inviting host waits."""
        shown.append(json.loads(capsys.readouterr()[0]))
        code.write_text(shown[0]["code"].upper().replace(" ", "\r\n"))
        words = [
            "--control",
            str(tmp_path / "control"),
            "join",
            shown[0]["addresses"][0],
            "--port",
            str(shown[0]["port"]),
            "--code-file",
            str(code),
            "--yes",
            "--json",
            *consent,
        ]
        other = threading.Thread(target=lambda: ended.append(run(words)), name="n2")
        other.start()
        other.join()
        reception.finished.wait(5)

    monkeypatch.setattr(invite, "wait_for_joiners", type_it)
    monkeypatch.setattr(invite.InvitationListener, "open", on_any_port(invite.InvitationListener.open))
    # Both hosts share this machine, so the key is already at its path.
    assert run(["--control", str(tmp_path / "control"), "invite", "--json"]) == 0
    joined, done = [json.loads(line) for line in capsys.readouterr()[0].splitlines()]
    assert ended == [0] and done["ok"] and done["joined"] == {"n2": ["127.0.0.2"]}
    for texts in (done["warnings"], joined.pop("risks")):
        assert ["'no_tie_breaker: accept'" in text for text in texts if "group files" not in text] == (
            [] if consent else [True]
        )
    assert ("\nno_tie_breaker: accept" in Path(hosts[0].file).read_text()) == bool(consent)
    assert {**joined, "host": []} == {
        "ok": True,
        "cluster": "shop",
        "node": "n2",
        "addresses": ["127.0.0.2"],
        "host": [],
        "changed": True,
    }
    assert done["changed"] is True
    assert Path(hosts[1].file).read_text() == Path(hosts[0].file).read_text()
    # Without this copy, the coordinator would refuse the share.
    assert bool(stored_configuration(load(hosts[1].file, parameters()).digest, hosts[1].var)) == bool(groups)


def test_no_host_is_invited_with_an_open_share_that_has_never_run(
    hosts: tuple[NodePaths, NodePaths], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    Path(hosts[0].file).write_text(TEXT.format(key=hosts[0].key) + SHARE)
    assert run(["--control", str(tmp_path / "control"), "invite", "--json"]) != 0
    assert "files.share has no access list" in capsys.readouterr()[0]


def on_any_port(open_: Any) -> Any:
    def opened(door: Any, addresses: Any, port: int) -> Any:
        return open_(door, addresses, 0)

    return opened


def test_cluster_member_is_refused_before_any_prompt_or_connection(
    hosts: tuple[NodePaths, NodePaths],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(join, "PLACES", hosts[0])
    (tmp_path / "code").write_text("")
    assert (
        run(
            [
                "--control",
                str(tmp_path / "control"),
                "join",
                "127.0.0.1",
                "--code-file",
                str(tmp_path / "code"),
                "--yes",
            ]
        )
        == 1
    )
    said = capsys.readouterr()[1]
    assert "this host is in cluster shop already" in said
    assert "left that cluster permanently: svcadm disable sundog " in said


def test_invalid_code_is_reported_at_once_and_prompted_for_again(
    hosts: tuple[NodePaths, NodePaths], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(join, "is_terminal", lambda: True)
    knocked: list[str] = []

    def knock(host: str, port: int, code: str) -> None:
        knocked.append(code)
        raise join.BadCode("far enough")

    monkeypatch.setattr(join, "connect_to_inviter", knock)
    good = join.parse_code(" ".join(invite.invitation_code.generate_code().split()))
    done = CliRunner().invoke(
        sundog, ["--control", str(tmp_path / "control"), "join", "n1"], input=f"acorn acorn\n{good}\n"
    )
    assert "a code has 6 words, not 2" in done.output and knocked == [good]


def test_code_is_not_an_argument_and_a_script_names_its_source(
    hosts: tuple[NodePaths, NodePaths], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["join", "n1", "acorn", "bridge"]) == 2
    assert run(["--control", str(tmp_path / "control"), "join", "n1"]) == 2
    assert "use --code-file FILE and --yes" in capsys.readouterr()[1]


def test_host_without_a_cluster_cannot_invite(
    hosts: tuple[NodePaths, NodePaths],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(invite, "PLACES", hosts[1])
    assert run(["--control", str(tmp_path / "control"), "invite"]) == 1
    assert "'sundog init' creates a cluster" in capsys.readouterr()[1]


def test_invitation_expires_if_no_host_joins(
    hosts: tuple[NodePaths, NodePaths],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(invite, "CODE_LIFETIME_S", 0.01)
    monkeypatch.setattr(invite.InvitationListener, "open", on_any_port(invite.InvitationListener.open))
    assert run(["--control", str(tmp_path / "control"), "invite"]) == 4
    assert "the code has expired; 'sundog invite' shows another one" in capsys.readouterr()[1]
