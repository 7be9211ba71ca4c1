"""The lab file: valid settings are parsed, and every error is reported with its position."""

from pathlib import Path

import pytest

from sunlab.disks.array import luns_of_node
from sunlab.disks.lun import Lun
from sunlab.spec import BmcSpec, Spec, SpecError, parse

GOOD = """\
lab: demo
networks: {public: {subnet: 10.0.0.0/24}, private: {subnet: 192.168.7.0/24}}
disks: {c0t1d0s0: {size: 128M}, c0t2d0s0: {size: 1G, faults: true}}
nodes:
  n1: {addresses: {private: 192.168.7.1/24, public: 10.0.0.1/24}, bmc: {address: {private: 192.168.7.101/24}}}
  n2: {addresses: {public: 10.0.0.2/24}, hostid: 1845715f, disks: [c0t2d0s0], platform: solaris11.4}
clients: {client: {addresses: {public: 10.0.0.200/24}}}
files:
  /etc/sundog/key: {from: key, mode: "0600"}
"""


def problems(text: str, folder: Path) -> list[str]:
    with pytest.raises(SpecError) as caught:
        parse(text, "lab.yaml", folder)
    return caught.value.problems


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "key").write_text("secret\n")
    return tmp_path


def test_complete_lab_file_is_parsed(folder: Path) -> None:
    spec = parse(GOOD, "lab.yaml", folder)
    assert spec.disks == {"c0t1d0s0": 128 << 20, "c0t2d0s0": 1 << 30}
    assert spec.faulty == ("c0t2d0s0",)
    assert list(spec.nodes["n1"].addresses) == ["private", "public"]  # the order of net0 and net1
    assert spec.nodes["n1"].disks == ("c0t1d0s0", "c0t2d0s0")
    assert (spec.nodes["n2"].hostid, spec.nodes["n2"].disks) == (0x1845715F, ("c0t2d0s0",))
    assert spec.nodes["n1"].bmc == BmcSpec({"private": "192.168.7.101/24"}, "admin", "sunlab")
    assert spec.nodes["n1"].hostid != spec.nodes["n2"].hostid
    assert (spec.files[0].source, spec.files[0].mode) == (str(folder / "key"), 0o600)


def test_node_can_rename_its_controllers(folder: Path) -> None:
    spec = parse(GOOD.replace("solaris11.4}", "solaris11.4, controllers: {c0: c3}}"), "lab.yaml", folder)
    assert [spec.nodes[node].local_disk_name("c0t2d0s0") for node in ("n1", "n2")] == ["c0t2d0s0", "c3t2d0s0"]
    assert Spec.load(spec.dump()) == spec


def test_spec_survives_dump_and_load(folder: Path) -> None:
    spec = parse(GOOD, "lab.yaml", folder)
    assert Spec.load(spec.dump()) == spec


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("lab: demo", "lab: Demo!", "lab.yaml:1:6: error: a lab name must"),
        ("clients:", "purple: 1\nclients:", "lab.yaml:7:1: error: unknown key 'purple'; allowed here: lab, networks,"),
        ("size: 128M", "size: lots", "lab.yaml:3:26: error: a size needs a number and a unit"),
        (
            "faults: true",
            "array: san",
            "lab.yaml:3:61: error: disk c0t2d0s0 is on array 'san', which is not in `clients`",
        ),
        ("faults: true", "faults: maybe", "lab.yaml:3:62: error: faults must be true or false"),
        ("10.0.0.1/24", "10.0.0.300/24", "is not ADDRESS/PREFIX"),
        ("10.0.0.1/24", "10.0.1.1/24", "is not in the network's subnet 10.0.0.0/24"),
        ("10.0.0.2/24", "10.0.0.1/24", "lab.yaml:6:28: error: 10.0.0.1 is already in use"),
        ("10.0.0.0/24", "10.0.0.1/24", "is not NETWORK/PREFIX"),
        ("{client:", "{n1:", "a client name must be unique"),
        ("{public: 10.0.0.2/24}", "{pubic: 10.0.0.2/24}", "lab.yaml:6:27: error: network 'pubic' is not in `networks`"),
        ("disks: [c0t2d0s0]", "disks: [c9t9d9s9]", "disk 'c9t9d9s9' is not in `disks`"),
        ("disks: [c0t2d0s0]", "controllers: {c0: three}", "error: controllers must be named c0, c1 and so on"),
        ("solaris11.4", "hpux", "platform must be one of illumos, solaris11.4"),
        ("7.101/24}}", "7.101/24}, user: a b}", "lab.yaml:5:117: error: a bmc user must have at most 16"),
        (
            "bmc: {address: {private: 192.168.7.101/24}}",
            "bmc: {address: {}}",
            "needs an address on exactly one network",
        ),
        ("192.168.7.101", "192.168.7.1", "192.168.7.1 is already in use"),
        ("1845715f", "xyz", "a hostid must be a base-16 number"),
        ("from: key", "from: nokey", "lab.yaml:9:20: error: there is no file"),
        ("/etc/sundog/key:", "etc/key:", "must be an absolute path on the node"),
        ("lab: demo", "lab: [demo", "error: invalid YAML"),
    ],
)
def test_error_is_reported_with_its_position(folder: Path, old: str, new: str, said: str) -> None:
    assert old in GOOD
    assert any(said in problem for problem in problems(GOOD.replace(old, new, 1), folder))


def test_all_errors_are_reported_in_one_run(folder: Path) -> None:
    text = GOOD.replace("128M", "x").replace("hostid: 1845715f", "colour: red").replace("lab: demo", "lab: 9")
    assert len(problems(text, folder)) == 3


@pytest.mark.parametrize(
    ("lines", "said"),
    [
        ("{n1: a, n2: a}", "serial must be a list of lines"),
        ("[{n1: a}]", "lab.yaml:1:10: error: a serial line must have two ends"),
        ("[{n1: a, n9: a}]", "there is no node 'n9'"),
        ("[{n1: a, n2: ttyb}]", "a port must be a letter, as in /dev/term/a, not 'ttyb'"),
        ("[{n1: a, n2: a}, {n2: b, n1: a}]", "port a of n1 is already in use"),
    ],
)
def test_invalid_serial_line_is_reported(folder: Path, lines: str, said: str) -> None:
    assert any(said in problem for problem in problems(f"serial: {lines}\n{GOOD}", folder))


def test_array_disk_supports_faults_and_has_a_lun(folder: Path) -> None:
    text = GOOD.replace("faults: true}", "array: client}, c0t3d0s0: {size: 1M, array: client}")
    spec = parse(text, "lab.yaml", folder)
    assert spec.arrays == {"c0t2d0s0": "client", "c0t3d0s0": "client"} and spec.faulty == ("c0t2d0s0", "c0t3d0s0")
    assert Spec.load(spec.dump()) == spec
    target = "iqn.2026-01.lab.sundog:client"
    assert luns_of_node(spec, "n1")["c0t3d0s0"] == Lun("10.0.0.200", target, 2, "iqn.2026-01.lab.sundog:n1")
    assert list(luns_of_node(spec, "n2")) == ["c0t2d0s0"]


def test_serial_lines_are_read(folder: Path) -> None:
    spec = parse(f"serial: [{{n1: a, n2: b}}]\n{GOOD}", "lab.yaml", folder)
    assert spec.serial == ({"n1": "a", "n2": "b"},)
    assert Spec.load(spec.dump()) == spec


MIXED = """\
lab: x
networks: {p: {subnet: 10.0.0.0/24}}
disks: {c0t1d0s0: {size: 1M}}
nodes:
  n1: {addresses: {p: 10.0.0.1/24}}
  web: {system: linux, addresses: {p: 10.0.0.2/24}}
"""


def test_a_linux_node_has_no_shared_disks_and_survives_storing() -> None:
    spec = parse(MIXED, "lab.yaml", Path())
    assert [(node.is_linux, node.disks) for node in spec.nodes.values()] == [(False, ("c0t1d0s0",)), (True, ())]
    assert Spec.load(spec.dump()) == spec


@pytest.mark.parametrize(
    "text, said",
    [
        (MIXED.replace("linux", "aix"), "6:17: error: system must be one of solaris, linux"),
        (MIXED.replace("linux,", "linux, hostid: 1,"), "6:32: error: a Linux node has only `addresses`"),
        (MIXED + "serial: [{n1: a, web: a}]", "7:10: error: web is a Linux node, which has no serial ports"),
    ],
)
def test_what_a_linux_node_lacks_is_refused(text: str, said: str) -> None:
    with pytest.raises(SpecError, match=said):
        parse(text, "lab.yaml", Path())


ROUTED = """\
lab: demo
networks: {a: {subnet: 10.0.1.0/24}, b: {subnet: 10.0.2.0/24}, c: {subnet: 10.0.3.0/24}}
nodes: {n1: {addresses: {a: 10.0.1.1/24}}}
routers:
  wan: {addresses: {a: 10.0.1.254/24, b: 10.0.2.254/24}, round-trip: 80ms, limit: 2M}
  spare: {addresses: {a: 10.0.1.253/24, c: 10.0.3.253/24}}
"""


def test_first_router_is_the_default_and_another_leads_to_its_own_networks(folder: Path) -> None:
    spec = parse(ROUTED, "lab.yaml", folder)
    assert Spec.load(spec.dump()) == spec
    assert [(router.round_trip_ms, router.limit) for router in spec.routers.values()] == [(80, 2 << 20), (0, 0)]
    assert spec.routes(spec.hosts["n1"]) == {"0.0.0.0/0": "10.0.1.254", "10.0.3.0/24": "10.0.1.253"}


@pytest.mark.parametrize("old, new", [("80ms", "80"), ("2M", "fast"), (", b: 10.0.2.254/24", ""), ("wan", "n1")])
def test_invalid_router_is_reported_with_its_line(folder: Path, old: str, new: str) -> None:
    (problem,) = problems(ROUTED.replace(old, new), folder)
    assert problem.startswith("lab.yaml:5:")
