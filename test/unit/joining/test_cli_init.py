"""`sundog init` turns what it detects into a usable configuration, and overwrites nothing."""

import io
import json
import stat
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from sundog.cli import init
from sundog.cli.main import run, sundog
from sundog.cli.parts import _state_file_system
from sundog.config.hypervisors import VirtualMachine
from sundog.config.load import validate_file
from sundog.control.client import START_COMMAND
from sundog.joining import host_discovery
from sundog.joining.admission import JoiningHost, KnownNodes, choose_addresses
from sundog.joining.host_discovery import HostAddress
from sundog.joining.initial_config import InitialConfig
from sundog.joining.node_paths import NodePaths
from sundog.net.key_files import load_key
from sundog.resource import parameters
from sundog.solaris import ipmitool
from unit.scripted import Script

SEATS = [
    HostAddress("net0", "10.0.0.1", "10.0.0.0/24", True),
    HostAddress("net1", "192.168.7.1", "192.168.7.0/24", False),
]


@pytest.fixture(autouse=True)
def places(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> NodePaths:
    found = NodePaths(str(tmp_path / "etc"), str(tmp_path / "var"))
    monkeypatch.setattr(init, "PLACES", found)
    monkeypatch.setattr(host_discovery, "local_node_name", lambda: "n1")
    monkeypatch.setattr(host_discovery, "find_primary_addresses", lambda run: SEATS)
    monkeypatch.setattr(host_discovery, "find_quorum_disk_candidates", lambda: [str(tmp_path / "disk")])
    monkeypatch.setattr(host_discovery, "find_bmc_address", lambda run: "10.9.0.1")
    (tmp_path / "disk").write_bytes(bytes(1 << 20))
    return found


def run_init(tmp_path: Path, *words: str) -> int:
    return run(["--control", str(tmp_path / "control"), "init", *words])


def read_output(capsys: pytest.CaptureFixture[str]) -> tuple[str, str]:
    out, err = capsys.readouterr()
    return out, err


def test_init_writes_a_key_and_a_valid_configuration(
    tmp_path: Path, places: NodePaths, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run_init(tmp_path, "--name", "shop") == 0
    out, _ = read_output(capsys)
    assert f"{places.file}: cluster shop, node n1 at 10.0.0.1, 192.168.7.1" in out
    assert out.index("sundog invite") < out.index(START_COMMAND)
    reading = validate_file(places.file, parameters())
    assert reading.cluster is not None and list(reading.cluster.links) == ["lan1", "lan2"]
    assert reading.cluster.key_file == places.key and len(load_key(places.key)) == 32
    assert stat.S_IMODE(Path(places.key).stat().st_mode) == 0o600


@pytest.mark.parametrize("words, seconds", [([], 10), (["--timeout", "2s"], 2), (["--timeout", " 1500ms"], 1.5)])
def test_init_writes_the_timeout(tmp_path, places, capsys, words, seconds):
    assert run_init(tmp_path, "--name", "shop", "--json", *words) == 0
    assert json.loads(read_output(capsys)[0])["timeout_s"] == seconds
    assert validate_file(places.file, parameters()).cluster.timing.timeout_s == seconds


@pytest.mark.parametrize("words", [["10"], [""], ["61s"], ["2s}"], ["2s", "--single"]])
def test_a_bad_timeout_is_refused_before_anything_is_written(tmp_path, places, capsys, words):
    assert run_init(tmp_path, "--name", "shop", "--timeout", *words) == 2
    assert "--timeout" in read_output(capsys)[1]
    assert not Path(places.file).exists() and not Path(places.key).exists()


def test_a_file_without_a_timeout_keeps_two_seconds(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(InitialConfig("shop", "n1", tuple(SEATS)).text().replace("timing:", "#timing:"))
    assert validate_file(str(file), parameters()).cluster.timing.timeout_s == 2


def test_commented_examples_are_valid_too(tmp_path: Path) -> None:
    text = InitialConfig("shop", "n1", tuple(SEATS), controller="10.9.0.1").text()
    file = tmp_path / "cluster.yaml"
    lines = []
    for line in text.splitlines()[2:]:
        is_prose = line.startswith("# ") and not line.startswith("#  ")
        lines.append(line if is_prose else line.removeprefix("#"))
    file.write_text("\n".join(lines))
    cluster = validate_file(str(file), parameters()).cluster
    assert cluster is not None, file.read_text()
    assert list(cluster.groups) == ["web"] and list(cluster.holders) == ["disk1"]
    assert cluster.fence["n1"][0].params.address == "10.9.0.1"


@pytest.mark.parametrize("hypervisor, types", [("KVM", ["libvirt", "proxmox"]), ("VMware", ["vsphere"]), ("bhyve", [])])
def test_virtual_machine_gets_the_warning_and_an_offer(tmp_path, places, monkeypatch, capsys, hypervisor, types):
    machine = VirtualMachine(hypervisor, "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30")
    monkeypatch.setattr(host_discovery, "detect_virtual_machine", lambda run: machine)
    assert run_init(tmp_path, "--name", "shop", "--json") == 0
    offers = json.loads(read_output(capsys)[0])["virtual_machine"]["fence_offers"]
    assert [offer["type"] for offer in offers] == types
    cluster = validate_file(places.file, parameters()).cluster
    assert cluster.unfenced_vms == "warn" and not cluster.fence
    assert (machine.uuid in cluster.source) == bool(types)


def test_ipv6_only_host_is_supported(tmp_path: Path) -> None:
    file = tmp_path / "cluster.yaml"
    file.write_text(InitialConfig("shop", "n1", (HostAddress("net0", "fd00::1", "fd00::/64", True),)).text())
    cluster = validate_file(str(file), parameters()).cluster
    assert cluster is not None and cluster.nodes["n1"].addresses == ("fd00::1",)


def test_result_is_printed_as_json(tmp_path: Path, places: NodePaths, capsys: pytest.CaptureFixture[str]) -> None:
    disk = str(tmp_path / "disk")
    assert run_init(tmp_path, "--name", "shop", "--link", "10.0.0.0/24", "--vote-disk", disk, "--json") == 0
    answer = json.loads(read_output(capsys)[0])
    assert {**answer, "problems": []} == {
        "changed": True,
        "ok": True,
        "cluster": "shop",
        "node": "n1",
        "addresses": ["10.0.0.1"],
        "file": places.file,
        "key": places.key,
        "new_key": True,
        "timeout_s": 10,
        "vote_disk": disk,
        "vote_candidates": [disk],
        "controller": "10.9.0.1",
        "witness": None,
        "replica": None,
        "problems": [],
    }
    cluster = validate_file(places.file, parameters()).cluster
    assert cluster is not None and list(cluster.holders) == ["disk1"]


def test_init_prompts_at_a_terminal(tmp_path: Path, places: NodePaths, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(init, "is_terminal", lambda: True)
    done = CliRunner().invoke(
        sundog,
        ["--control", str(tmp_path / "control"), "init"],
        input=f"1st\nshop\r\ny\nn\n/dev/dsk/c0t1d0s6\n{tmp_path / 'disk'}\n",
    )
    assert done.exit_code == 0, done.output
    assert "'1st' is not a name" in done.output and "it is the block device" in done.output
    cluster = validate_file(places.file, parameters()).cluster
    assert cluster is not None and cluster.name == "shop" and list(cluster.links) == ["lan1"]
    assert cluster.nodes["n1"].addresses == ("10.0.0.1",) and list(cluster.holders) == ["disk1"]


def test_init_without_a_terminal_names_the_missing_options(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert sys.stdin is None or not sys.stdin.isatty()
    assert run_init(tmp_path) == 2
    assert "--name NAME" in read_output(capsys)[1]
    assert run_init(tmp_path, "--name", "shop", "--link", "10.1.0.0/24") == 2
    assert "it is in 10.0.0.0/24, 192.168.7.0/24" in read_output(capsys)[1]
    assert not (tmp_path / "etc").exists()


def test_existing_key_is_kept(tmp_path: Path, places: NodePaths, capsys: pytest.CaptureFixture[str]) -> None:
    Path(places.etc).mkdir()
    key = "c3Vu" * 10 + "c3U=\n"
    Path(places.key).write_text(key)
    Path(places.key).chmod(0o644)
    assert run_init(tmp_path, "--name", "shop") == 2
    assert "chmod 600" in read_output(capsys)[1] and not Path(places.file).exists()
    Path(places.key).chmod(0o600)
    assert run_init(tmp_path, "--name", "shop") == 0
    assert "already exists" in read_output(capsys)[0] and Path(places.key).read_text() == key


def test_current_or_former_cluster_member_is_refused(
    tmp_path: Path, places: NodePaths, capsys: pytest.CaptureFixture[str]
) -> None:
    Path(places.var).mkdir()
    (Path(places.var) / "ledger").write_text("votes")
    assert run_init(tmp_path, "--name", "shop") == 1
    assert "was in a cluster, and still has its ledger" in read_output(capsys)[1] and not Path(places.etc).exists()
    (Path(places.var) / "ledger").unlink()
    assert run_init(tmp_path, "--name", "shop") == 0
    before = Path(places.file).read_text(), Path(places.key).read_text()
    read_output(capsys)
    assert run_init(tmp_path, "--name", "other") == 1
    assert f"this host is in cluster shop already: {places.file}" in read_output(capsys)[1]
    assert before == (Path(places.file).read_text(), Path(places.key).read_text())


def test_used_partition_is_refused_as_quorum_disk_and_nothing_is_written(
    tmp_path: Path, places: NodePaths, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "disk").write_bytes(b"precious" * 100000)
    assert run_init(tmp_path, "--name", "shop", "--vote-disk", str(tmp_path / "disk")) != 0
    assert "holds data with no known signature" in read_output(capsys)[1]
    assert not Path(places.etc).exists()


ADDRESSES = """\
lo0/v4:static:ok:127.0.0.1/8
net0/v4:static:ok:10.0.0.1/24
net0/more:static:ok:10.0.0.7/24
net0/v6:addrconf:ok:fe80\\:\\:1/10
net1/v4:dhcp:ok:192.168.7.1/24
net2/v4:static:ok:10.0.0.9/24
net3/v4:static:tentative:10.3.0.1/24
net4/v6:static:ok:fd00\\:\\:1/64
tun0/v4:static:ok:10.8.0.1->10.8.0.2
"""


def fake_ipadm(table: str) -> Script:
    return Script({"ipadm show-addr": (0, table, "")})


def test_one_address_per_interface_is_chosen(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()
    assert host_discovery.find_primary_addresses(fake_ipadm(ADDRESSES)) == [
        *SEATS,
        HostAddress("net4", "fd00::1", "fd00::/64", True),
    ]
    assert host_discovery.find_all_addresses(fake_ipadm(ADDRESSES)) == (
        "10.0.0.1",
        "192.168.7.1",
        "fd00::1",
        "10.0.0.7",
        "10.0.0.9",
    )


def test_duplicate_address_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()
    with pytest.raises(Exception, match="address 10.0.0.1 of net0 is taken"):
        host_discovery.find_primary_addresses(fake_ipadm("net0/v4:static:duplicate:10.0.0.1/24\n"))


def test_bmc_address_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()
    monkeypatch.setattr(ipmitool, "find_ipmitool", lambda: "/usr/sbin/ipmitool")
    told = (
        "Set in Progress         : Set Complete\nIP Address Source       : Static Address\n"
        "IP Address              : 10.9.0.1\nSubnet Mask             : 255.255.255.0\n"
    )
    script = Script(
        {"ipmitool -I bmc lan print": (1, "", "Could not open device"), "ipmitool -I open lan print": (0, told, "")}
    )
    assert host_discovery.find_bmc_address(script) == "10.9.0.1"
    script.answers["ipmitool -I open lan print"] = (1, "", "Could not open device")
    assert host_discovery.find_bmc_address(script) == ""


def test_a_coordinator_that_was_enabled_too_early_is_cleared(monkeypatch: pytest.MonkeyPatch) -> None:
    for state, starts in (("maintenance", "svcadm clear sundog/coordinator"), ("disabled", START_COMMAND)):
        script = Script({"svcs": (0, f"{state} - svc:/system/sundog/coordinator:default\n", "")})
        monkeypatch.setattr(init, "run", script)
        assert init.start_command() == starts


def test_blank_partitions_of_disks_without_a_pool_are_quorum_disk_candidates(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()
    folder = tmp_path / "rdsk"
    folder.mkdir()
    ring = bytearray(1 << 20)
    ring[128 * 1024 : 128 * 1024 + 8] = (0x00BAB10C).to_bytes(8, "little")
    sizes: list[tuple[str, bytes]] = [
        ("c0t1d0s0", bytes(1 << 20)),
        ("c0t1d0s1", bytes(4096)),
        ("c0t1d0s2", bytes(1 << 20)),
        ("c0t1d0p0", bytes(1 << 20)),
        ("c0t2d0s0", bytes(ring)),
        ("c0t2d0s6", bytes(1 << 20)),
        ("c0t3d0s6", b"data" * (1 << 18)),
    ]
    for name, text in sizes:
        (folder / name).write_bytes(text)
    monkeypatch.setattr(host_discovery, "RAW_DISKS", str(folder))
    assert host_discovery.find_quorum_disk_candidates() == [str(folder / "c0t1d0s0")]


PAIR = {
    "--replicate": "tank/web",
    "--standby": "n2.example.com",
    "--standby-address": "192.168.7.2, 10.0.0.2",
    "--witness": "10.0.0.9",
}


def pair_options(changes):
    return [word for option, value in {**PAIR, **changes}.items() if value is not None for word in (option, value)]


def assert_replicated_pair(places):
    reading = validate_file(places.file, parameters())
    cluster = reading.cluster
    assert cluster is not None and list(reading.problems) == []
    assert cluster.nodes["n2"].addresses == ("10.0.0.2", "192.168.7.2") and cluster.holders["w1"].address == "10.0.0.9"
    assert (cluster.groups["web"].nodes, cluster.groups["web"].replica.dataset) == (("n1", "n2"), "tank/web")
    standby = JoiningHost("n2", ("10.0.0.2", "192.168.7.2"), "00000002", 0.0)
    assert choose_addresses(standby, cluster, KnownNodes(["n1"], {})) == ()


def test_options_set_up_a_replicated_pair_with_a_witness(tmp_path, places, capsys):
    assert run_init(tmp_path, "--name", "shop", *pair_options({"--max-loss": "60s"}), "--json") == 0
    answer = json.loads(read_output(capsys)[0])
    assert (answer["witness"], answer["replica"]["group"], answer["replica"]["standby"]) == ("10.0.0.9", "web", "n2")
    assert_replicated_pair(places)


def test_questions_set_up_the_same_pair_and_repeat_after_a_wrong_answer(tmp_path, places, monkeypatch):
    monkeypatch.setattr(init, "is_terminal", lambda: True)
    answers = "shop y y - y rpool/web tank tank/web N1 n2 10.0.0.1 10.0.1.2 10.0.0.2 192.168.7.2 10.0.0.2 10.0.0.9"
    answers += " 1s 60s"
    done = CliRunner().invoke(
        sundog, ["--control", str(tmp_path / "control"), "init"], input="".join(f"{one} \n" for one in answers.split())
    )
    assert done.exit_code == 0 and done.output.count("Error: ") == 7, done.output
    assert_replicated_pair(places)
    assert "'sundog init --as-witness --name shop --key FILE --listen 10.0.0.9' there" in done.output


@pytest.mark.parametrize(
    "changes, text",
    [
        ({"--witness": None}, "also needs --witness"),
        ({"--replicate": None}, "also needs --replicate"),
        ({"--standby": None}, "also needs --standby"),
        ({"--standby-address": "10.0.0.2"}, "an address in 192.168.7.0/24"),
        ({"--standby-address": "10.0.0.2,10.0.0.3"}, "two in 10.0.0.0/24"),
        ({"--standby-address": "10.0.5.2"}, "is not in 10.0.0.0/24 or 192.168.7.0/24"),
        ({"--replicate": "rpool/web"}, "root pool"),
        ({"--replicate": "/tank/web"}, "it is a path"),
        ({"--witness": "192.168.7.2"}, "third host"),
        ({"--vote-disk": "/dev/rdsk/c0t5d0s6"}, "one tie-breaker"),
    ],
)
def test_an_incomplete_or_wrong_pair_writes_nothing(tmp_path, capsys, changes, text):
    assert run_init(tmp_path, "--name", "shop", *pair_options(changes)) == 2
    assert text in read_output(capsys)[1] and not (tmp_path / "etc").exists()


@pytest.mark.parametrize("dataset, group", [("tank/a/web", "web"), ("tank/1.0:x", "shop"), ("tank/no", "no")])
def test_the_group_is_named_after_the_dataset_if_possible(tmp_path, places, dataset, group):
    assert run_init(tmp_path, "--name", "shop", *pair_options({"--replicate": dataset})) == 0
    assert validate_file(places.file, parameters()).cluster.groups[group].replica.dataset == dataset


def test_init_writes_a_routed_link_and_a_standby_at_another_site(tmp_path: Path, places: NodePaths) -> None:
    words = (
        "--name shop --site east --link 172.16.1.0/24,10.0.0.0/24 --link 192.168.7.0/24 --witness 10.0.0.9 "
        "--replicate tank/db --standby n2 --standby-site west --standby-address 172.16.1.2"
    )
    assert run_init(tmp_path, *words.replace("172.16.1.0/24", "west").split()) == 2
    assert run_init(tmp_path, *words.split()) == 0
    cluster = validate_file(places.file, parameters()).cluster
    assert cluster is not None and cluster.sites == {"east": ("n1",), "west": ("n2",)}
    assert cluster.subnets["lan1"] == ("10.0.0.0/24", "172.16.1.0/24")


def test_a_host_without_a_blank_partition_can_leave_disk_and_replicas_for_later(tmp_path, places, monkeypatch):
    monkeypatch.setattr(init, "is_terminal", lambda: True)
    monkeypatch.setattr(host_discovery, "find_quorum_disk_candidates", list)
    arguments = ["--control", str(tmp_path / "control"), "init", "--site", "east"]
    done = CliRunner().invoke(sundog, arguments, input="shop\ny\ny\nn\n")
    assert done.exit_code == 0, done.output
    assert "'sundog quorum add'" in done.output and "sites can be added later" in done.output
    assert validate_file(places.file, parameters()).cluster.sites == {"east": ("n1",)}


@pytest.mark.parametrize(
    ("words", "answer", "is_created"),
    [
        ([], None, False),
        (["--file-system"], None, True),
        (["--no-file-system"], "", False),
        ([], "\n", True),
        ([], "n\n", False),
    ],
)
def test_init_creates_the_file_system_only_with_consent(tmp_path, monkeypatch, words, answer, is_created):
    created = []
    monkeypatch.setattr(_state_file_system, "find_boot_environment", lambda run: "syspool/ROOT/be1/var")
    monkeypatch.setattr(_state_file_system, "create_file_system", lambda session, dataset: created.append(dataset))
    monkeypatch.setattr(init, "is_terminal", lambda: answer is not None)
    options = ["--name", "shop", "--link", "10.0.0.0/24", "--vote-disk", "-", *words]
    result = CliRunner().invoke(sundog, ["--control", str(tmp_path / "control"), "init", *options], input=answer)
    assert result.exit_code == 0, result.output
    assert created == (["syspool/sundog"] if is_created else [])


PAIR_WORDS = ["--link", "10.0.0.0/24", "--replicate", "tank/shop", "--standby", "n2", "--standby-address", "10.0.0.2"]


def test_script_accepts_no_risk_without_an_option_and_is_told_the_line(tmp_path, places, capsys):
    assert run_init(tmp_path, "--name", "shop", *PAIR_WORDS, "--witness", "10.0.0.9") == 0
    assert "'max_loss: 60s'" in read_output(capsys)[0]
    assert validate_file(places.file, parameters()).cluster.groups["shop"].replica.max_loss_s == 0


def test_options_accept_the_risks(tmp_path, places):
    words = ["--max-loss", "60s", "--no-tie-breaker", "--unfenced-vms", "accept"]
    assert run_init(tmp_path, "--name", "shop", *PAIR_WORDS, *words) == 0
    cluster = validate_file(places.file, parameters()).cluster
    assert cluster.groups["shop"].replica.max_loss_s == 60
    assert cluster.no_tie_breaker == cluster.unfenced_vms == "accept"


@pytest.mark.parametrize("words", [["--max-loss", "2s"], ["--max-loss", "x"], ["--no-tie-breaker"]])
def test_impossible_consent_is_refused_before_anything_is_written(tmp_path, places, words):
    assert run_init(tmp_path, "--name", "shop", *PAIR_WORDS, "--witness", "10.0.0.9", *words) == 2
    assert not Path(places.file).exists()


def test_empty_answers_choose_neither_a_quorum_disk_nor_a_risk(tmp_path, places, monkeypatch):
    monkeypatch.setattr(init, "is_terminal", lambda: True)
    monkeypatch.setattr(host_discovery, "detect_virtual_machine", lambda run: VirtualMachine("KVM", ""))
    monkeypatch.setattr("sys.stdin", io.StringIO("\n-\nn\n\nyes\nwait\n"))
    assert run_init(tmp_path, "--name", "shop", "--link", "10.0.0.0/24", "--no-file-system") == 0
    cluster = validate_file(places.file, parameters()).cluster
    assert (cluster.unfenced_vms, cluster.no_tie_breaker) == ("wait", "warn")
