"""The section `fence`: its model, its error messages and positions, and the description of its protection."""

import os

import pytest

from sundog.config.diff import diff
from sundog.config.load import ValidationResult, validate
from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import Agent
from sundog.config.sections.fencing import describe_protection, level_label
from sundog.config.sections.scsi_fencing import Scsi, all_fence_disks, disks_to_register, unfenced_disks
from sundog.fence.ipmi import Params as Ipmi
from sundog.fence.manual import Params as Manual
from sundog.fence.redfish import Params as Redfish
from sundog.support.host.prerequisites import check_controller_address

TEXT = """cluster: shop
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
  n3: {addresses: [10.0.0.3]}
links: {public: {type: lan, network: 10.0.0.0/24}}
fence:
  n1: [{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}, {type: manual}]
  n2:
    - {type: redfish, address: 10.9.0.2, user: sundog, password_file: /etc/sundog/bmc, certificate: unchecked,
       timeout: 5s, delay: 1s, after: stay-off}
    - {type: agent, agent: fence_apc, options: {ip: 10.9.0.9, plug: 2}}
groups:
  web: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}
"""


def read(text: str) -> ValidationResult:
    from sundog.resource import parameters

    return validate(text, name="f", types=parameters(), fetch=lambda name: "")


def errors(text: str) -> list[str]:
    return [
        f"{p.mark.line}:{p.mark.column}: {p.text}; {p.remedy}" for p in read(text).problems if p.severity == "error"
    ]


@pytest.mark.parametrize(
    ("device", "controller"),
    [
        ("ipmi, address: 10.9.0.3, user: u, password_file: /p, early_failover: true", "10.9.0.3"),
        (
            "redfish, address: 10.9.0.3, user: u, password_file: /p, certificate: unchecked, early_failover: true",
            "10.9.0.3",
        ),
        (
            "redfish, address: 10.9.0.3, user: u, password_file: /p, certificate: unchecked, "
            "system: /redfish/2, early_failover: true",
            "",
        ),
        ("agent, agent: fence_ipmilan, options: {ip: 10.9.0.3}, early_failover: true", "10.9.0.3"),
        ("agent, agent: fence_ipmilan, options: {ip: 10.9.0.3, target: '0x82'}, early_failover: true", ""),
        ("agent, agent: fence_apc, options: {ip: 10.9.0.3, plug: 3}, early_failover: true", ""),
        ("agent, agent: fence_ilo4_ssh, options: {ip: 10.9.0.3}, early_failover: true", ""),
        ("agent, agent: fence_redfish, options: {ip: 10.9.0.3}, early_failover: true", ""),
        ("scsi, disks: [/dev/rdsk/c1t3d0s2]", ""),
        ("manual", ""),
        ("ipmi, address: 10.9.0.3, user: u, password_file: /p", ""),
        ("ipmi, address: 10.9.0.3, user: u, password_file: /p, early_failover: off", ""),
        ("agent, agent: fence_ipmilan, options: {ip: 10.9.0.3}, early_failover: false", ""),
    ],
)
def test_only_the_controller_of_a_single_host_can_be_verified(device: str, controller: str) -> None:
    cluster = read(TEXT.replace("groups:", f"  n3: [{{type: {device}}}]\ngroups:")).cluster
    assert cluster is not None and cluster.fence["n3"][0].controller == controller


@pytest.mark.parametrize("value", ["true", "false"])
def test_early_failover_is_a_change(value: str) -> None:
    before = read(TEXT).cluster
    after = read(TEXT.replace("after: stay-off", f"after: stay-off, early_failover: {value}")).cluster
    assert before.fence != after.fence


def test_levels_keep_their_order_and_values() -> None:
    cluster = read(TEXT).cluster
    assert cluster is not None
    assert cluster.fence["n1"] == (
        FenceLevel("ipmi", Ipmi("10.9.0.1", "sundog", "/etc/sundog/bmc", 3)),
        FenceLevel("manual", Manual()),
    )
    assert cluster.fence["n2"] == (
        FenceLevel("redfish", Redfish("10.9.0.2", "sundog", "/etc/sundog/bmc", "unchecked"), 5.0, 1.0, "stay-off"),
        FenceLevel("agent", Agent("fence_apc", (("ip", "10.9.0.9"), ("plug", "2")))),
    )
    assert cluster.recovery.fencing == "required"
    assert len({level for levels in cluster.fence.values() for level in levels}) == 4, "levels are hashable"


@pytest.mark.parametrize(
    ("old", "new", "place", "what"),
    [
        ("  n1: [{", "  n4: [{", "8:3", "fence names node 'n4', which does not exist"),
        ("type: ipmi", "type: ipmy", "8:15", "did you mean 'ipmi'?"),
        ("type: manual", "type: scsi", "8:98", "fence.n1 has no 'disks'"),
        ("type: manual", "type: scsi, disks: []", "8:118", "is an empty list"),
        ("type: manual", "type: scsi, disks: [c0t3d0s2]", "8:119", "it does not begin with '/'"),
        ("type: manual", "type: scsi, method: kill, disks: [/dev/rdsk/c0t3d0s2]", "8:119", "write preempt-abort"),
        ("type: manual", "type: scsi, after: start, disks: [/dev/rdsk/c0t3d0s2]", "8:111", "unknown key 'after'"),
        (
            "type: manual",
            "type: scsi, devices: {n1: [/dev/rdsk/c0t3d0s2]}",
            "8:111",
            "fence.n1 has no device on n2, n3",
        ),
        (
            "type: manual",
            "type: scsi, devices: {n1: [/dev/rdsk/c0t3d0s2, /dev/rdsk/c0t4d0s2], n2: [/dev/rdsk/c1t3d0s2]}",
            "8:120",
            "fence.n1 lists more disks on one node than on another",
        ),
        ("type: manual", "type: scsi, disks: [/dev/rdsk/c0t3d0s2, /dev/dsk/c0t3d0s0]", "8:139", "is listed twice"),
        ("cipher: 3}, {type: manual}", "cipher: 18}]  #", "8:94", "write a whole number from 1 to 17"),
        ("user: sundog", "user: cluster-operators", "8:46", "longer than the 16 bytes that IPMI takes"),
        ("cipher: 3", "after: reboot", "8:93", "write start or stay-off"),
        ("cipher: 3", "after: on", "8:93", "put it in quotes"),
        ("cipher: 3", "password: x", "8:86", "unknown key 'password' in fence.n1; did you mean 'password_file'?"),
        ("certificate: unchecked,", "", "10:7", "fence.n2 has no 'certificate'"),
        ("certificate: unchecked", "certificate: bmc.pem", "10:101", "it does not begin with '/'"),
        ("address: 10.9.0.2", "address: bmc2", "10:32", "it is neither IPv4 nor IPv6"),
        ("fence_apc", "/usr/sbin/fence_apc", "12:28", "by its name without a directory"),
        ("fence_apc", "fence_brocade", "12:28", "it does not cut the host's power"),
        ("plug: 2", "passwd: 2", "12:63", "would put a secret into the configuration"),
        ("plug: 2", "action: reboot", "12:63", "is set by Sundog itself"),
        ("timeout: 5s", "timeout: 11m", "11:17", "from 1s to 10m"),
        ("delay: 1s", "delay: 2m", "11:28", "at most 1m"),
    ],
)
def test_error_is_reported_at_its_position(old: str, new: str, place: str, what: str) -> None:
    assert old in TEXT
    found = errors(TEXT.replace(old, new, 1))
    assert [line for line in found if line.startswith(place + ":") and what in line], found


def test_one_device_for_two_nodes_is_an_error_and_manual_comes_last() -> None:
    twice = TEXT.replace(
        "{type: manual}", "{type: manual}, {type: ipmi, address: 10.9.0.1, user: a, password_file: /p}"
    ).replace(
        "type: redfish, address: 10.9.0.2, user: sundog, password_file: /etc/sundog/bmc, certificate: unchecked",
        "type: ipmi, address: 10.9.0.1, user: sundog, password_file: /p",
    )
    said = "\n".join(errors(twice))
    assert "device 10.9.0.1 of node n2 is already used by node n1" in said and "manual is not the last" in said


@pytest.mark.parametrize(
    ("first", "second", "what"),
    [
        (
            "{type: agent, agent: fence_apc, options: {ip: 10.9.0.9, plug: 2}}",
            "{type: agent, agent: fence_apc, options: {plug: '2', ip: 10.9.0.9}}",
            "device fence_apc",
        ),
        (
            "{type: ipmi, address: 'fd00::1', user: a, password_file: /p}",
            "{type: redfish, address: 'fd00:0::1', user: a, password_file: /p, certificate: unchecked}",
            "device fd00::1",
        ),
    ],
)
def test_shared_device_is_detected_across_protocols(first: str, second: str, what: str) -> None:
    section = f"fence: {{n1: [{first}], n2: [{second}]}}\n"
    text = TEXT[: TEXT.index("fence:")] + section + TEXT[TEXT.index("groups:") :]
    assert [line for line in errors(text) if f"{what} of node n2 is already used by node n1" in line]
    assert not errors(text.replace("plug: 2}", "plug: 3}").replace("'fd00::1'", "'fd00::2'"))


@pytest.mark.parametrize(
    ("device", "what"),
    [
        (
            "{type: agent, agent: fence_ipmilan, options: {ip: 10.9.0.1, username: x}}",
            "device 10.9.0.1 of node n3 is already used by node n1",
        ),
        ("{type: ipmi, address: 10.0.0.3, user: x, password_file: /x}", "10.0.0.3 is an address of node n3 itself"),
        ("{type: agent, agent: fence_ilo4, options: {ipaddr: 10.0.0.2}}", "10.0.0.2 is an address of node n2 itself"),
    ],
)
def test_wrong_controller_address_is_refused_but_does_not_stop_a_coordinator(device: str, what: str) -> None:
    text = TEXT.replace("groups:", f"  n3: [{device}]\ngroups:")
    assert [line for line in errors(text) if what in line]
    from sundog.resource import parameters

    assert validate(text, name="f", types=parameters(), fetch=lambda name: "", in_force=True).cluster


def test_outlets_of_one_device_count_as_separate_devices() -> None:
    own = "  n3: [{type: agent, agent: fence_redfish, options: {ip: 10.9.0.1, systems_uri: /redfish/v1/Systems/3}}]\n"
    assert errors(TEXT.replace("groups:", f"{own}groups:")) == []


def test_missing_brackets_and_misspelt_agent_get_a_remedy() -> None:
    device = "{type: agent, agent: fence_ipmiln, options: {ip: 10.9.0.3}}"
    assert "put it in brackets" in errors(TEXT.replace("groups:", f"  n3: {device}\ngroups:"))[0]
    assert "did you mean fence_ipmilan?" in errors(TEXT.replace("groups:", f"  n3: [{device}]\ngroups:"))[0]


def test_manual_fencing_alone_is_a_warning() -> None:
    problems = read(
        TEXT.replace("{type: ipmi, address: 10.9.0.1, user: sundog, password_file: /etc/sundog/bmc, cipher: 3}, ", "")
    ).problems
    assert [p.text for p in problems if p.severity == "warning" and "sundog fence confirm n1" in p.text]


def test_scsi_fencing_is_an_ordinary_level() -> None:
    text = TEXT.replace("{type: manual}", "{type: scsi, disks: [/dev/rdsk/c0t3d0s2, /dev/rdsk/c0t4d0s2]}")
    cluster = read(text).cluster
    assert cluster is not None
    level = cluster.fence["n1"][1]
    assert level == FenceLevel("scsi", Scsi(("/dev/rdsk/c0t3d0s2", "/dev/rdsk/c0t4d0s2"), "shop"))
    assert level_label(level) == "scsi c0t3d0, c0t4d0" and hash(level)
    assert (
        disks_to_register(cluster, "n1") == all_fence_disks(cluster, "n2") == level.params.disks
        and disks_to_register(cluster, "n2") == ()
    )
    told = describe_protection(cluster)[0]
    assert "only when its lease has expired and its key is removed from these disks, or it is known to be off" in told
    assert "list the disks of all its pools" in told and "method preempt" not in told
    plain = read(text.replace("type: scsi,", "type: scsi, method: preempt,")).cluster
    assert plain is not None and "may still run commands" in describe_protection(plain)[0]


def test_pool_disk_missing_from_a_scsi_level_is_found() -> None:
    both = TEXT.replace(
        "{type: manual}",
        "{type: scsi, disks: [/dev/rdsk/c0t3d0s2, /dev/rdsk/c0t4d0s2]}, {type: scsi, disks: [/dev/rdsk/c0t3d0s2]}",
    )
    cluster = read(both).cluster
    assert cluster is not None
    assert unfenced_disks(cluster, "n1", ("c0t3d0", "c0t4d0s0", "c0t5d0")) == ["c0t4d0s0", "c0t5d0"]
    assert unfenced_disks(cluster, "n2", ("c0t5d0",)) == []


@pytest.mark.parametrize(
    ("section", "name"),
    [
        ("quorum: {holders: {d1: {type: disk, device: /dev/rdsk/c0t3d0s6}}}", "quorum.holders.d1"),
        ("links: {l1: {type: disk, device: /dev/rdsk/c0t3d0s6}, public:", "links.l1"),
    ],
)
def test_quorum_or_heartbeat_disk_cannot_be_a_fence_disk(section: str, name: str) -> None:
    text = TEXT.replace("{type: manual}", "{type: scsi, disks: [/dev/rdsk/c0t3d0s2]}")
    text = (
        text.replace("links: {public:", section)
        if section.startswith("links")
        else text.replace("links:", section + "\nlinks:")
    )
    assert [line for line in errors(text) if f"/dev/rdsk/c0t3d0s2 is on the disk of {name}" in line], errors(text)


def test_pool_of_physical_hosts_is_no_risk() -> None:
    text = TEXT.replace("[n1, n2]", "[n1, n3]")
    assert not [problem for problem in read(text).problems if problem.severity == "risk" and "pool" in problem.text]


@pytest.mark.parametrize(
    ("release", "old", "new", "lacks"),
    [
        ("11.4.42.111.0", "[n1, n2]", "[n1, n3]", "a failover from n3 waits"),
        ("11.4.42.111.0", "links:", "recovery: {fencing: tried}\nlinks:", "a failover from n1 or n2 waits"),
        ("11.4.42.111.0", "[n1, n2]", "[n2, n1]", ""),
        ("11.4.42.111.0", "[n1, n2]", "[n3]", ""),
        ("11.4.42.111.0", "[n1, n2], resources: {data: {", "[n1, n3], resources: {data: {fstype: pcfs, ", ""),
        ("11.4.42.111.0", "[n1, n2], resources: {data: {", "[n1, n3], resources: {data: {options: ro, ", ""),
        ("omnios-r151050-1f2e3d", "[n1, n2]", "[n1, n3]", ""),
    ],
)
def test_ufs_that_fails_over_without_required_fencing_is_at_risk_on_solaris(
    monkeypatch: pytest.MonkeyPatch, release: str, old: str, new: str, lacks: str
) -> None:
    from sundog.resource import parameters

    monkeypatch.setattr(os, "uname", lambda: os.uname_result(("SunOS", "n1", "5.11", release, "i86pc")))
    text = TEXT.replace("zpool, pool: tank", "filesystem, device: /dev/dsk/c0t1d0s0, mountpoint: /u").replace(old, new)
    result = validate(text, name="x", types=parameters(), fetch=lambda _: "", asks_host=True)
    assert result.cluster is not None
    found = [(problem.severity, lacks in problem.text) for problem in result.problems if "UFS" in problem.text]
    assert found == ([("risk", True)] if lacks else [])


def test_protection_is_described_for_each_node() -> None:
    cluster = read(TEXT).cluster
    assert cluster is not None
    first, second, third = describe_protection(cluster)
    assert first.startswith("node n1: ipmi 10.9.0.1, then manual; its groups fail over only when it is known")
    assert "redfish 10.9.0.2, then fence_apc 10.9.0.9" in second
    assert third.startswith("node n3: no fence device; it resets itself")


def test_fence_disk_may_have_a_different_path_on_each_node() -> None:
    own = "devices: {n1: [/dev/rdsk/c1t3d0s2], n2: [/dev/rdsk/c2t3d0s2], n3: [/dev/rdsk/c1t3d0s2]}"
    cluster = read(TEXT.replace("{type: manual}", f"{{type: scsi, {own}}}")).cluster
    assert cluster is not None
    _, level = cluster.fence["n1"]
    assert level.params.on("n2") == ("/dev/rdsk/c2t3d0s2",) and hash(level) and level_label(level) == "scsi c1t3d0"
    assert disks_to_register(cluster, "n1") == ("/dev/rdsk/c1t3d0s2",) and all_fence_disks(cluster, "n2") == (
        "/dev/rdsk/c2t3d0s2",
    )
    assert unfenced_disks(cluster, "n1", ["c1t3d0s0", "c2t3d0s0"]) == ["c2t3d0s0"]


def test_host_reports_that_its_controller_is_configured_for_another_node(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = read(TEXT).cluster
    assert cluster is not None
    monkeypatch.setattr("sundog.joining.host_discovery.find_bmc_address", lambda run: "10.9.0.2")
    [said] = check_controller_address(cluster, "n1")
    assert said.startswith("fence device of n2: 10.9.0.2 is the controller of this host, n1, which would be")
    assert check_controller_address(cluster, "n2") == []
    monkeypatch.setattr("sundog.joining.host_discovery.find_bmc_address", lambda run: "")
    assert check_controller_address(cluster, "n1") == []


def test_devices_change_while_the_cluster_runs() -> None:
    old = read(TEXT).cluster
    new = read(TEXT.replace("cipher: 3", "cipher: 17")).cluster
    assert old is not None and new is not None
    change = diff(old, new)
    assert change.live == ("fence",) and not change.fixed
