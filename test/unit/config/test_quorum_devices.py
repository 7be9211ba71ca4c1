"""The configuration of quorum devices and of a ZooKeeper ensemble, and witness.yaml."""

import asyncio
import base64
import io
import json
import socket
import subprocess
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

import pytest

from sundog.cli.check import describe_votes
from sundog.config.model import DiskHolder, WitnessHolder, ZooKeeperHolder
from sundog.config.witness_config import WitnessConfig
from sundog.config.witness_config import validate as examine_witness
from sundog.core.ledger.ledger import Ledger
from sundog.daemon import start
from sundog.daemon.quorum.worker_manager import worker_factory
from sundog.errors import ConfigProblem
from sundog.support.host.prerequisites import check_quorum_device
from unit.two_nodes import TWO, WITNESS, cluster, read

ENSEMBLE = TWO + (
    "ledger: zookeeper\nzookeeper: {servers: ['10.9.0.1:2181', '10.9.0.2:2181', '[fd00::3]:2181'], "
    "user: sundog, password_file: /etc/sundog/zk, tls: {certificate: /etc/sundog/zk.pem}}\n"
)
DISK = TWO + "quorum: {holders: {%s: {type: disk, device: %s}}}\n"
BEAT = TWO + "  %s: {type: disk, device: %s}\n"


DEVICES = TWO + "quorum: {holders: {d1: {type: disk, devices: {%s}}}}\n"
EACH = "n1: /dev/rdsk/c1t5d0s6, n2: /dev/rdsk/c3t5d0s6"


def messages(text: str) -> str:
    return "\n".join(map(str, read(text).problems))


def test_witness_is_the_tie_breaker_of_two_nodes() -> None:
    assert dict(cluster(WITNESS).holders) == {"w1": WitnessHolder("w1", "10.9.0.9", 3122)}
    assert messages(WITNESS) == ""


def test_ensemble_is_the_only_voter() -> None:
    made = cluster(ENSEMBLE)
    assert dict(made.holders) == {
        "zookeeper": ZooKeeperHolder(
            "zookeeper",
            ("10.9.0.1:2181", "10.9.0.2:2181", "[fd00::3]:2181"),
            "/sundog",
            "sundog",
            "/etc/sundog/zk",
            "/etc/sundog/zk.pem",
        )
    }
    assert {node.votes for node in made.nodes.values()} == {0}
    assert messages(ENSEMBLE) == ""


@pytest.mark.parametrize(
    ("text", "what"),
    [
        (
            WITNESS.replace("10.9.0.9", "10.0.0.2"),
            "c.yaml:8:49: warning: witness w1 is on node n2: it fails with that node",
        ),
        (WITNESS.replace("10.9.0.9", "127.0.0.1"), "error: witness w1 is on loopback"),
        (WITNESS + "timing: {timeout: 500ms}\n", "c.yaml:9:19: warning: a timeout of 500ms leaves a node little time"),
        (
            WITNESS.replace("}}}", "}, w2: {type: witness, address: 10.9.0.9}}}"),
            "error: witness 10.9.0.9 port 3122 of quorum device w2 is already used by w1",
        ),
        (WITNESS.replace("address", "adress"), "unknown key 'adress' in quorum.holders.w1; did you mean 'address'?"),
        (
            WITNESS + "zookeeper: {servers: ['10.9.0.1:2181']}\n",
            "zookeeper is configured, but does not store the ledger",
        ),
        (TWO + "ledger: zookeeper\n", "error: ledger: zookeeper, but there is no section zookeeper"),
        (
            ENSEMBLE + "quorum: {holders: {w1: {type: witness, address: 10.9.0.9}}}\n",
            "error: quorum.holders cannot be combined",
        ),
        (
            ENSEMBLE.replace("'10.9.0.2:2181', ", ""),
            "warning: the number of ZooKeeper servers is even (2): the last one adds no fault tolerance",
        ),
        (ENSEMBLE.replace("10.9.0.2:2181", "10.9.0.1:2181"), "error: zookeeper.servers lists a server twice"),
        (ENSEMBLE.replace("10.9.0.2:2181", "zk2:2181"), "it is neither IPv4 nor IPv6"),
        (ENSEMBLE.replace("10.9.0.2:2181", "10.9.0.2"), "it has no port"),
        (
            ENSEMBLE.replace(", password_file: /etc/sundog/zk,", ","),
            "error: zookeeper has only one of user and password",
        ),
        (ENSEMBLE.replace(", user: sundog, password_file: /etc/sundog/zk,", ","), "risk: zookeeper without user"),
        (
            ENSEMBLE.replace(", tls: {certificate: /etc/sundog/zk.pem}", ""),
            "error: zookeeper without tls: its password can be read on the network",
        ),
        (ENSEMBLE.replace("{certificate: /etc/sundog/zk.pem}", "on"), "error: zookeeper.tls has no 'certificate'"),
        (ENSEMBLE.replace("{certificate: /etc/sundog/zk.pem}", "off"), "risk: zookeeper without tls"),
        (ENSEMBLE.replace("certificate:", "client:"), "error: zookeeper.tls has no 'certificate'"),
        (ENSEMBLE.replace("{servers", "{path: /zookeeper/x, servers"), "is reserved by ZooKeeper"),
        (TWO + "ledger: etcd\n", "ledger"),
        (
            DISK % ("n1", "/dev/rdsk/c0t1d0s6"),
            "c.yaml:8:20: error: quorum device n1 has the same name as a node; choose another name",
        ),
        (ENSEMBLE.replace("n2:", "zookeeper:"), "error: quorum device zookeeper has the same name as a node"),
        (DISK % ("d", "/dev/dsk/c0t1d0s6"), "it is the block device"),
        (DISK % ("d", "/dev/rdsk//c0t1d0s6"), "it has an empty or '.' component"),
        (
            DISK % ("d1", "/dev/rdsk/c0t1d0s6}, d2: {type: disk, device: /dev/rdsk/c0t1d0s5"),
            "warning: quorum devices d1 and d2 are both on disk c0t1d0: they fail together",
        ),
        (BEAT % ("n2", "/dev/rdsk/c0t1d0s6"), "error: link n2 has the same name as an unrelated node"),
        (
            BEAT % ("w1", "/dev/rdsk/c0t1d0s6") + WITNESS[len(TWO) :],
            "error: link w1 has the same name as an unrelated quorum device",
        ),
        (WITNESS.replace("10.9.0.9", "fe80::9"), "it is link-local"),
        (TWO + "quorum: {holders: {d1: {type: disk}}}\n", "c.yaml:8:24: error: quorum.holders.d1 has no 'device'; "),
        (DEVICES % "n1: /dev/rdsk/c1t5d0s6", "c.yaml:8:37: error: quorum.holders.d1 has no device on n2; add 'n2: …'"),
        (DEVICES % f"{EACH}, n9: /dev/rdsk/c3t5d0s6", "there is no node n9; nodes are"),
        (DEVICES % "n1: /dev/dsk/c1t5d0s6, n2: /dev/rdsk/c3t5d0s6", "it is the block device"),
        (
            DEVICES.replace("devices", "device: /dev/rdsk/c1t5d0s6, devices") % EACH,
            "quorum.holders.d1 has both device and devices",
        ),
        (
            DEVICES.replace("}}}\n", "}, d2: {type: disk, device: /dev/rdsk/c3t5d0s6}}}\n") % EACH,
            "device /dev/rdsk/c3t5d0s6 of quorum device d2 is already used by d1 on line 8",
        ),
        (
            DEVICES.replace("}}}\n", "}, d2: {type: disk, device: /dev/rdsk/c3t5d0s5}}}\n") % EACH,
            "quorum devices d1 and d2 are both on disk c3t5d0: they fail together",
        ),
        (
            BEAT % ("d1", "/dev/rdsk/c1t5d0s6") + DEVICES[len(TWO) :] % EACH,
            "c.yaml:8:3: error: link d1 and quorum disk d1 are the same partition on some nodes, but not on others",
        ),
        (
            BEAT % ("d2", "/dev/rdsk/c1t5d0s6") + DEVICES[len(TWO) :] % EACH,
            "device /dev/rdsk/c1t5d0s6 of link d2 is already used by quorum disk d1",
        ),
    ],
)
def test_error_is_reported_with_position_and_remedy(text: str, what: str) -> None:
    assert what in messages(text)


def test_partition_may_have_a_different_path_on_each_node() -> None:
    links = f"  d1: {{type: disk, devices: {{{EACH}}}}}\n"
    links += links.replace("d1", "d2").replace("s6", "s5")
    made = cluster(TWO + links + DEVICES[len(TWO) :] % EACH)
    holder = made.holders["d1"]
    assert isinstance(holder, DiskHolder)
    assert [holder.on(node) for node in ("n1", "n2")] == ["/dev/rdsk/c1t5d0s6", "/dev/rdsk/c3t5d0s6"]
    assert list(made.heartbeat_disks) == ["d2"] and made.heartbeat_disks["d2"].on("n2") == "/dev/rdsk/c3t5d0s5"
    # Controller numbers can be swapped, because each host assigns its own.
    crossed = "}, d2: {type: disk, devices: {n1: /dev/rdsk/c3t5d0s6, n2: /dev/rdsk/c1t5d0s6}}}}\n"
    assert messages(DEVICES.replace("}}}}\n", "}" + crossed) % EACH).startswith(
        "c.yaml:2:1: warning: the number of votes is even (4)"
    )
    same = cluster(DEVICES % EACH.replace("c3", "c1"))
    assert dict(same.holders) == {"d1": DiskHolder("d1", "/dev/rdsk/c1t5d0s6")}


def test_check_lists_the_voters_and_the_fault_tolerance() -> None:
    assert describe_votes(cluster(WITNESS)) == (
        "3 votes (n1, n2, witness w1): 1 of them may fail; with the witness, either node survives the loss of "
        "the other, "
        "and both survive the loss of the witness"
    )
    assert "a node keeps running only while it reaches the ensemble, even if it is alone" in describe_votes(
        cluster(ENSEMBLE)
    )


def test_check_here_reports_unreachable_witness_and_missing_password() -> None:
    [unreached] = check_quorum_device(WitnessHolder("w1", "127.0.0.1", 1))
    assert unreached.startswith("witness w1: cannot connect to 127.0.0.1 port 1 from this host")
    found = check_quorum_device(ZooKeeperHolder("zookeeper", ("127.0.0.1:1",), "/s", "sundog", "/none"))
    assert "password file /none" in found[0] and "ZooKeeper server: cannot connect to 127.0.0.1 port 1" in found[1]
    secure = ZooKeeperHolder("zookeeper", ("127.0.0.1:1",), certificate="/none.pem")
    assert "zookeeper.tls: /none.pem: " in check_quorum_device(secure)[0]


def test_check_and_start_report_missing_kazoo(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "kazoo.client", None)
    assert "kazoo, which is not installed" in check_quorum_device(ZooKeeperHolder("zookeeper", ()))[0]
    with pytest.raises(ConfigProblem, match="pip install kazoo"):
        worker_factory(asyncio.new_event_loop(), cluster(ENSEMBLE), "n1", bytes(32), Ledger, None, print, print, None)  # type: ignore[arg-type]


GOOD = """listen: 10.9.0.9:3122
directory: /var/sundog/witness
clusters:
  shop: {key_file: /etc/sundog/keys/shop}
"""


def test_witness_file_is_loaded() -> None:
    assert examine_witness(GOOD, "w.yaml") == (
        WitnessConfig("10.9.0.9", 3122, "/var/sundog/witness", {"shop": "/etc/sundog/keys/shop"}),
        (),
    )


@pytest.mark.parametrize(
    ("old", "new", "what"),
    [
        ("listen: 10.9.0.9:3122", "listen: 10.9.0.9", "w.yaml:1:9: error: listen: '10.9.0.9' is not a server"),
        ("directory", "directoy", "w.yaml:2:1: error: unknown key 'directoy'"),
        ("key_file", "key", "w.yaml:4:10: error: unknown key 'key' in clusters.shop; allowed here: key_file"),
        ("shop: {", "sh/op: {", "w.yaml:4:3: error"),
        ("clusters:\n  shop: {key_file: /etc/sundog/keys/shop}", "", "has no 'clusters'"),
    ],
)
def test_witness_file_error_is_reported_at_its_position(old: str, new: str, what: str) -> None:
    found, problems = examine_witness(GOOD.replace(old, new), "w.yaml")
    assert found is None
    assert what in "\n".join(map(str, problems))


@pytest.mark.parametrize("text", ["", "# nothing\n"])
def test_empty_witness_file_gets_a_remedy(text: str) -> None:
    [problem] = examine_witness(text, "w.yaml")[1]
    assert problem.remedy == "begin with 'listen: ADDRESS:PORT'; see docs/reference/witness.md"


def sundogd(*arguments: str) -> "subprocess.CompletedProcess[str]":
    lib = str(Path(__file__).parents[3] / "lib")
    return subprocess.run(
        [sys.executable, "-m", "sundog.daemon.start", *arguments],
        capture_output=True,
        text=True,
        env={"PYTHONPATH": lib},
        timeout=60,
        check=False,
    )


def check(file: Path, *more: str) -> tuple[int, str]:
    """Run `sundogd --witness --check` in this process, and return its exit status and output."""
    with redirect_stdout(io.StringIO()) as said:
        status = start.main(["--witness", "--config", str(file), "--check", *more])
    return status, said.getvalue()


def test_the_witness_checks_its_file_and_keys(tmp_path: Path) -> None:
    key = tmp_path / "shop.key"
    file = tmp_path / "witness.yaml"
    file.write_text(f"listen: 127.0.0.1:3122\ndirectory: {tmp_path}/store\nclusters: {{shop: {{key_file: {key}}}}}\n")
    status, said = check(file)
    assert status == 96 and f"key file {key}" in said
    key.touch(0o600)
    key.write_bytes(base64.b64encode(bytes(32)))
    assert check(file) == (0, f"{file}: good\n")
    assert not (tmp_path / "store").exists()


def test_witness_file_problems_are_available_as_json_with_positions(tmp_path: Path) -> None:
    file = tmp_path / "witness.yaml"
    key = tmp_path / "shop.key"

    def problems(text: str) -> list[dict[str, Any]]:
        file.write_text(text)
        status, said = check(file, "--json")
        answer = json.loads(said)
        assert (status, answer["ok"]) == ((96, False) if answer["problems"] else (0, True))
        return list(answer["problems"])

    good = f"listen: 127.0.0.1:3122\nclusters:\n  bank: {{key_file: {key}}}\n  shop: {{key_file: {key}}}\n"
    absent = {
        "severity": "error",
        "file": str(file),
        "text": f"key file {key}: No such file or directory",
        "remedy": "copy it from another node, because a new key would cut this node off; "
        f"only for a new cluster, create one with: (umask 077; openssl rand -base64 32 > {key})",
    }
    assert problems(good) == [{**absent, "line": line, "column": 20} for line in (3, 4)]
    [unknown, no_server] = problems(good.replace("listen:", "lisen: x\nlisten:").replace(":3122", ""))
    assert (unknown["line"], unknown["column"], unknown["file"]) == (1, 1, str(file))
    assert (no_server["line"], no_server["column"], no_server["severity"]) == (2, 9, "error")
    assert "127.0.0.1" in no_server["text"] and "3122" not in no_server["text"] and no_server["remedy"]
    key.touch(0o600)
    key.write_bytes(base64.b64encode(bytes(32)))
    assert problems(good) == []
    assert json.loads(check(tmp_path / "none", "--json")[1])["problems"][0]["file"] == str(tmp_path / "none")


@pytest.fixture
def witness_file(tmp_path: Path) -> Path:
    """Create a witness.yaml without `listen`."""
    key = tmp_path / "shop.key"
    file = tmp_path / "witness.yaml"
    key.touch(0o600)
    key.write_bytes(base64.b64encode(bytes(32)))
    file.write_text(f"directory: {tmp_path}/store\nclusters: {{shop: {{key_file: {key}}}}}\n")
    return file


def test_listen_address_missing_from_the_host_is_reported_at_its_position(witness_file: Path) -> None:
    witness_file.write_text(witness_file.read_text() + "listen: 192.0.2.1:3122\n")
    checked = sundogd("--witness", "--config", str(witness_file), "--check")
    assert (checked.returncode, checked.stderr) == (96, "")
    assert checked.stdout.startswith(
        f"{witness_file}:3:9: error: listen: 192.0.2.1 port 3122 cannot be listened on: "
        "Cannot assign requested address; name an address of this host: "
    )
    started = sundogd("--witness", "--config", str(witness_file))
    assert (started.returncode, started.stderr) == (1, f"sundogd: {checked.stdout}")


def test_port_in_use_is_not_an_error_because_the_witness_may_be_running(witness_file: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as running:
        port = running.getsockname()[1]
        witness_file.write_text(witness_file.read_text() + f"listen: 127.0.0.1:{port}\n")
        assert check(witness_file)[0] == 0
        started = sundogd("--witness", "--config", str(witness_file))
    assert started.returncode == 1
    assert f"{witness_file}:3:9: error: listen: 127.0.0.1 port {port} cannot be listened on: " in started.stderr


def test_help_has_an_example() -> None:
    said = sundogd("--witness", "--help")
    assert said.returncode == 0 and "sundogd --witness --config" in said.stdout
