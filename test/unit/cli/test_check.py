"""`sundog check` and `sundog apply`: an invalid configuration is never applied, and files are installed atomically."""

import json
import os
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from sundog.cli import apply, check
from sundog.cli.main import run
from sundog.cli.parts import config_change
from sundog.config.fields import Cidr, FileName, ZoneName
from sundog.config.install import install
from sundog.config.load import load, validate_file
from sundog.control.audit_user_name import current_user_label
from sundog.errors import SundogError
from sundog.resource import names
from sundog.resource.floating_ip import TargetZoneName
from sundog.support import host_check
from sundog.support.host import requirements
from unit.coordinator import Coordinator


class Ip(NamedTuple):
    address: Cidr
    zone: TargetZoneName | None = None


class Zone(NamedTuple):
    zone: ZoneName
    config: FileName


TYPES: Mapping[str, type] = {"floating-ip": Ip, "zone": Zone}
GOOD = """\
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
  n3: {addresses: [10.0.0.3]}
links: {public: {type: lan, network: 10.0.0.0/24}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      zone: {type: zone, zone: web1, config: zones/web1.cfg}
      ip: {type: floating-ip, address: 10.0.0.100/24, zone: web1, needs: [zone]}
"""


@pytest.fixture(autouse=True)
def few_types(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the command use the resource types of this test."""
    for module in (host_check, config_change):
        monkeypatch.setattr(module, "validate_file", lambda file, _, **options: validate_file(file, TYPES, **options))
    monkeypatch.setattr(requirements, "check_requirements", lambda host, types: [])  # the test host is not Solaris


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "zones").mkdir()
    (tmp_path / "zones/web1.cfg").write_text("create -b\n")
    (tmp_path / "c.yaml").write_text(GOOD)
    return tmp_path / "c.yaml"


@pytest.fixture
def coordinator(tmp_path: Path) -> Iterator[Coordinator]:
    server = Coordinator(str(tmp_path / "control"))
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    yield server
    server.close()
    thread.join()


def sundog(file: Path, *args: str) -> int:
    return run(["--control", str(file.parent / "control"), *args])


def read_output(capsys: pytest.CaptureFixture[str]) -> tuple[str, str]:
    out, err = capsys.readouterr()
    return out, err


def test_valid_file_is_accepted_and_its_risks_are_listed(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert sundog(file, "check", str(file)) == 0
    out, _ = read_output(capsys)
    assert f"{file}:6:1: risk: link public is the only heartbeat link" in out
    assert out.endswith(
        f"{file}: cluster shop is valid: 3 nodes, 1 link, 1 group; 3 votes (n1, n2, n3): 1 of them may fail; 1 risk\n"
    )


def test_failures_that_the_quorum_survives_are_listed_by_default(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert sundog(file, "check", str(file)) == 0
    out = read_output(capsys)[0].splitlines()
    assert "protects from: the loss of any one of them" in out
    assert any(
        line.startswith("does not protect from: the loss of 2 of them at once: every group stops") for line in out
    )
    assert not any(line.startswith("assumed: ") for line in out)
    assert sundog(file, "check", str(file), "--explain") == 0
    more = read_output(capsys)[0].splitlines()
    assert [line for line in more if not line.startswith("assumed: ")] == out
    assert len(more) >= len(out) + 5


def test_failures_that_the_quorum_survives_are_in_the_json(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert sundog(file, "check", str(file), "--json") == 0
    votes = json.loads(read_output(capsys)[0])["votes"]
    assert (votes["majority"], votes["may_fail"], votes["voters"][0]) == (2, 1, {"name": "n1", "kind": "node"})
    assert votes["protects_from"] == ["the loss of any one of them"]
    file.write_text(GOOD.replace("[n1, n2]", "[n1, n4]"))
    assert sundog(file, "check", str(file), "--json") == 2
    assert json.loads(read_output(capsys)[0])["votes"] is None


def test_every_error_is_printed_and_the_exit_status_is_2(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(GOOD.replace("[n1, n2]", "[n1, n4]").replace("web1.cfg", "web2.cfg"))
    assert sundog(file, "check", str(file)) == 2
    out, _ = read_output(capsys)
    assert f"{file}:9:17: error: group web names node 'n4'" in out
    assert f"{file}:11:46: error: web.zone: {file.parent}/zones/web2.cfg: No such file" in out
    assert out.endswith("2 errors, 1 risk; it cannot be used\n")


def test_json_problems_have_line_and_column(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(GOOD.replace("[n1, n2]", "[n1, n4]"))
    assert sundog(file, "check", str(file), "--json") == 2
    answer = json.loads(read_output(capsys)[0])
    assert answer["ok"] is False
    error = next(problem for problem in answer["problems"] if problem["severity"] == "error")
    assert (error["line"], error["column"]) == (9, 17)


def test_check_here_lists_missing_prerequisites(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(GOOD.replace("nodes:", f"key_file: {file.parent}/key\nnodes:", 1))
    (file.parent / "key").write_text("x")
    (file.parent / "key").chmod(0o644)
    assert sundog(file, "check", str(file), "--here") == 2
    out = read_output(capsys)[0]
    assert "mode 0644 gives access to users other than its owner; chmod 600" in out
    assert out.endswith("\nthe file is valid; this host has 2 missing prerequisites\n")


LINKED = """\
cluster: shop
key_file: {top}/key
nodes:
  n1: {{addresses: [127.0.0.1, 10.0.0.1, 192.0.2.1, '2001:db8::1']}}
  n2: {{addresses: [127.0.0.2, 10.0.0.2, 192.0.2.2, '2001:db8::2']}}
links:
  local:  {{type: lan, network: 127.0.0.0/24}}
  public: {{type: lan, network: 192.0.2.0/24}}
  six:    {{type: lan, network: '2001:db8::/64'}}
  com1:   {{type: serial, nodes: [n1, n2], devices: {{n1: {top}/a, n2: {top}/b}}}}
  disk1:  {{type: disk, device: {top}/disk1}}
  disk2:  {{type: disk, device: {top}/disk2}}
quorum: {{holders: {{disk2: {{type: disk, device: {top}/disk2}}}}}}
groups:
  web:
    nodes: [n1, n2]
    resources:
      ip: {{type: floating-ip, address: 10.0.0.100/24}}
networks: {{service: 10.0.0.0/24}}
"""


def test_check_here_names_the_links_that_this_host_cannot_use(
    file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    top = file.parent
    (top / "key").write_text("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n")
    (top / "key").chmod(0o600)
    monkeypatch.setattr(
        "sundog.support.host.prerequisites.os.uname",
        lambda: SimpleNamespace(nodename="n1.example.org", version="omnios-r151054"),
    )
    file.write_text(LINKED.format(top=top))
    assert sundog(file, "check", str(file), "--here", "--json") == 2
    absent = json.loads(read_output(capsys)[0])["host"]
    assert absent == [
        f"quorum disk disk2: {top}/disk2 does not exist; check the disk's path with 'format', and run this as root",
        "link public: 192.0.2.1 cannot be used here: Cannot assign requested address; 'ipadm show-addr' lists the "
        "addresses of this host",
        "link six: 2001:db8::1 cannot be used here: Cannot assign requested address; 'ipadm show-addr' lists the "
        "addresses of this host",
        f"link com1: {top}/a does not exist; 'ls -lL /dev/cua /dev/term' shows the ports and their owners; run this as "
        "root",
        f"link disk1: {top}/disk1 does not exist; check the disk's path with 'format', and run this as root",
    ]
    for name in ("a", "disk1", "disk2"):
        (top / name).touch()
    file.write_text(
        LINKED.format(top=top)
        .replace(", 192.0.2.1, '2001:db8::1'", "")
        .replace("  public: {type: lan, network: 192.0.2.0/24}\n", "")
        .replace("  six:    {type: lan, network: '2001:db8::/64'}\n", "")
        .replace(", 192.0.2.2, '2001:db8::2'", "")
    )
    assert sundog(file, "check", str(file), "--here", "--json") == 0, read_output(capsys)


def test_check_here_without_a_configuration_checks_only_the_host(
    file: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(check, "ACTIVE_CONFIG", str(file.parent / "none.yaml"))
    looked: list[object] = []
    row = requirements.SYSTEM._replace(name="clock", made_for="a good one", remedy="mend it")
    slow = requirements.RequirementResult(row, requirements.DIFFERS, "it is slow")
    monkeypatch.setattr(
        requirements,
        "check_requirements",
        lambda host, types: looked.append(types) or [slow, slow._replace(row=row._replace(must=False, name="rights"))],
    )
    assert sundog(file, "check", "--here") == 2
    out = read_output(capsys)[0]
    assert "this host: clock: it is slow; Sundog expects a good one; mend it\n" in out
    assert (
        "this host: warning: rights: it is slow" in out
        and "has 1 missing prerequisite: 2 requirements were checked" in out
    )
    assert looked == [names()]
    monkeypatch.setattr(check, "ACTIVE_CONFIG", str(file))
    assert sundog(file, "check", "--here", "--json") == 2
    answer = json.loads(read_output(capsys)[0])
    assert answer["votes"]["majority"] == 2 and answer["assumptions"][0]["state"] == "differs"
    assert looked[1] == {"zone", "floating-ip"}


def test_apply_sends_the_text_and_the_files_that_it_names(
    file: Path, coordinator: Coordinator, capsys: pytest.CaptureFixture[str]
) -> None:
    assert sundog(file, "apply", str(file)) == 0
    assert read_output(capsys)[0] == "configuration 4 is in effect\n"
    assert coordinator.asked[-1] == {
        "op": "apply",
        "source": GOOD,
        "files": {"zones/web1.cfg": "create -b\n"},
        "base_version": 3,
        "stop": False,
    }
    assert coordinator.by == current_user_label()


def test_outdated_file_removes_no_node_without_confirmation(
    file: Path, coordinator: Coordinator, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
    asked: list[str] = []
    monkeypatch.setattr("click.confirm", lambda question, err: asked.append(question))
    assert sundog(file, "apply", str(file)) == 0 and not asked
    coordinator.status["nodes"]["n4"] = coordinator.status["nodes"]["n3"]
    assert sundog(file, "apply", str(file)) == 1
    assert asked == [f"{file} does not list n4. Remove from the cluster?"]
    assert "is an old copy" in read_output(capsys)[1]
    assert [one["op"] for one in coordinator.asked].count("apply") == 1
    assert sundog(file, "apply", "--yes", str(file)) == 0


@pytest.mark.parametrize("command", ["apply", "rollback"])
@pytest.mark.parametrize(
    ("gone", "interrupts", "terminal"),
    [(["n4"], True, False), (["n4"], True, True), (["n4"], False, False), ([], True, False)],
)
def test_script_removes_no_node_and_moves_no_group_without_yes(
    file: Path,
    coordinator: Coordinator,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
    command: str,
    gone: list[str],
    interrupts: bool,
    terminal: bool,
) -> None:
    groups = [{"group": "web", "action": "move"}] * interrupts + [{"group": "db", "action": "keep"}]
    coordinator.answers = {
        "diff": {
            "diff": {
                "version": 3,
                "refusal": None,
                "hosts": {},
                "nodes_removed": gone,
                "interrupts": interrupts,
                "groups": groups,
            }
        },
        "versions": {"version": 3},
        "rollback": {"text": "", "version": 4},
    }
    monkeypatch.setattr("sys.stdin.isatty", lambda: terminal, raising=False)
    words = [command, *[str(file)] * (command == "apply"), "--json"]
    assert sundog(file, *words) == 1
    told = json.loads(read_output(capsys)[0])
    assert "--yes" in told["remedy"] and "db" not in told["error"].replace(str(file), "")
    assert ("remove n4 from" in told["error"], "move web" in told["error"]) == (bool(gone), interrupts)
    assert command not in [one["op"] for one in coordinator.asked]
    assert sundog(file, *words, "--yes") == 0 and [one["op"] for one in coordinator.asked].count(command) == 1


def test_apply_of_an_invalid_file_sends_and_installs_nothing(
    file: Path, coordinator: Coordinator, capsys: pytest.CaptureFixture[str]
) -> None:
    file.write_text(GOOD.replace("[n1, n2]", "[n1, n4]"))
    assert sundog(file, "apply", str(file), "--into", str(file.parent / "etc")) == 2
    out, err = read_output(capsys)
    assert out == ""
    assert ":9:17: error: " in err
    assert coordinator.asked == []
    assert not (file.parent / "etc").exists()


def test_apply_reports_the_same_problems_as_check(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(GOOD.replace("[n1, n2]", "[n1, n4]"))
    assert sundog(file, "check", str(file), "--json") == 2
    problems = json.loads(read_output(capsys)[0])["problems"]
    assert sundog(file, "apply", str(file), "--json") == 2
    assert json.loads(read_output(capsys)[0])["problems"] == problems != []


def test_apply_without_a_coordinator_installs_the_files_here(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    etc = file.parent / "etc"
    key = file.parent / "key"
    key.write_text("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n")
    key.chmod(0o600)
    file.write_text(f"key_file: {key}\n{GOOD}")
    assert sundog(file, "apply", str(file), "--into", str(etc)) == 0
    assert (
        f"installed {etc}/cluster.yaml; no coordinator runs here, so it takes effect when the coordinator starts: "
        "svcadm enable -r sundog" in read_output(capsys)[0]
    )
    assert load(str(etc / "cluster.yaml"), TYPES) == load(str(file), TYPES)
    assert sorted(str(path.relative_to(etc)) for path in etc.rglob("*") if path.is_file()) == [
        "cluster.yaml",
        "files/zones/web1.cfg",
        "zones/web1.cfg",
    ]


def test_apply_installs_nothing_behind_a_starting_coordinator(
    file: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(apply, "COORDINATOR_START_S", 0.0)
    etc, lock = file.parent / "etc", file.parent / "private" / "lock"
    lock.parent.mkdir()
    hold = "import fcntl, sys; fcntl.lockf(file := open(sys.argv[1], 'w'), fcntl.LOCK_EX); print(); sys.stdin.read()"
    with subprocess.Popen([sys.executable, "-uc", hold, lock], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        assert sundog(file, "apply", str(file), "--into", str(etc)) != 0
        assert "is starting or stopping" in read_output(capsys)[1]
        assert not etc.exists()
    assert sundog(file, "apply", str(file), "--into", str(etc)) == 0


def test_first_apply_lists_missing_passwords_and_keys(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(f"""{{cluster: office, mode: single,
        monitors: {{box: {{type: imap, user: a, password_file: {file.parent}/absent}}}},
        alerts: {{ops: {{type: mail, to: [a@b], user: a, password_file: {file.parent}/absent}}}}}}""")
    assert sundog(file, "apply", str(file), "--into", str(file.parent / "etc")) == 0
    out = read_output(capsys)[0]
    assert "warning: monitor box: password file" in out and "warning: alert ops: password file" in out


def test_apply_without_a_cluster_key_prints_the_remedy(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file.write_text(f"key_file: {file.parent}/key\n{GOOD}")
    assert sundog(file, "apply", str(file), "--into", str(file.parent / "etc")) == 0
    out = read_output(capsys)[0]
    assert out.startswith(
        f"this host has no usable cluster key: key file {file.parent}/key: No such file or directory; "
        "copy it from another node, because a new key would cut this node off; "
        "only for a new cluster, create one with: (umask 077; "
    )
    assert "installed" not in out
    assert sundog(file, "apply", str(file), "--into", str(file.parent / "etc"), "--json") == 0
    assert "has no usable cluster key" in json.loads(read_output(capsys)[0])["host"][0]


def test_an_install_that_fails_leaves_the_old_configuration(file: Path, tmp_path: Path) -> None:
    etc = tmp_path / "etc"
    old = load(str(file), TYPES)
    install(old.source, old.files, str(etc))
    file.write_text(GOOD.replace("shop", "other"))
    (file.parent / "zones/web1.cfg").write_text("create\n")
    (etc / f"zones/web1.cfg.{os.getpid()}.new").mkdir()
    new = load(str(file), TYPES)
    with pytest.raises(SundogError, match="web1.cfg.*new"):
        install(new.source, new.files, str(etc))
    assert load(str(etc / "cluster.yaml"), TYPES).name == "shop"
    assert (etc / "zones/web1.cfg").read_text() == "create -b\n"


def test_nodes_without_a_fence_device_share_one_line(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert sundog(file, "check", str(file)) == 0
    (line,) = (line for line in read_output(capsys)[0].splitlines() if "fence device" in line)
    assert "n1, n2, n3" in line and "corrupt" not in line
