"""Validation of fence agents: which ones prove a power-off, their timeouts, and their secrets."""

import pytest

from sundog.config.load import ValidationResult, validate
from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import Agent

TEXT = """cluster: shop
nodes:
  n1: {addresses: [10.0.0.1]}
  n2: {addresses: [10.0.0.2]}
links: {public: {type: lan, network: 10.0.0.0/24}}
fence:
  n1: [{type: agent, %s}]
"""


def read(keys: str, in_force: bool = False) -> ValidationResult:
    return validate(TEXT % keys, name="f", types={}, fetch=lambda name: "", in_force=in_force)


def messages(keys: str, severity: str, in_force: bool = False) -> list[str]:
    return [
        f"{p.text}; {p.remedy}" for p in read(keys, in_force).problems if p.severity == severity and "fence" in p.text
    ]


def level(keys: str) -> FenceLevel | None:
    cluster = read(keys).cluster
    return cluster.fence["n1"][0] if cluster else None


@pytest.mark.parametrize(
    ("keys", "why"),
    [
        ("agent: fence_crosslink, options: {crosscableip: 10.9.0.1}", "does not cut the host's power"),
        ("agent: fence_aws_vpc_net, options: {plug: i-1}", "does not cut the host's power"),
        ("agent: fence_brocade, options: {plug: 1}", "does not cut the host's power"),
        ("agent: fence_azure_arm, options: {plug: n1, network-fencing: '1'}", "only cut off from its network"),
        # The agents test only whether the option is present, and ignore its value.
        ("agent: fence_virsh, options: {plug: n1, missing_as_off: '0'}", "which may be running elsewhere"),
        ("agent: fence_mine, options: {ip: 10.9.0.1}", "not among the agents that are known to cut a host's power"),
    ],
)
def test_unsafe_agent_is_refused_but_does_not_stop_a_coordinator(keys: str, why: str) -> None:
    assert len(messages(keys, "error")) == 1 and why in messages(keys, "error")[0]
    assert read(keys, in_force=True).cluster is not None and why in messages(keys, "warning", in_force=True)[0]


def test_trust_accepts_an_unknown_agent_but_not_an_unsafe_one() -> None:
    assert level("agent: fence_mine, trust: cuts-power") == FenceLevel("agent", Agent("fence_mine", trust="cuts-power"))
    assert messages("agent: fence_crosslink, trust: cuts-power", "error")
    assert "write cuts-power" in messages("agent: fence_mine, trust: always", "error")[0]


@pytest.mark.parametrize(
    ("keys", "timeout_s"),
    [
        ("agent: fence_ipmilan", 20),
        ("agent: fence_azure_arm", 150),
        ("agent: fence_openstack", 60),
        ("agent: fence_aws, options: {power_timeout: 90}", 90),
        ("agent: fence_apc, options: {power-timeout: 5}", 20),
        ("agent: fence_aws, timeout: 70s", 70),
        ("agent: fence_apc, options: {delay: 10, power_wait: 5}", 35),
    ],
)
def test_default_timeout_covers_the_agents_own_timeout(keys: str, timeout_s: float) -> None:
    found = level(keys)
    assert found is not None and found.timeout_s == timeout_s and not messages(keys, "warning")


def test_timeout_shorter_than_the_agents_is_a_warning() -> None:
    assert messages("agent: fence_azure_arm, timeout: 1m", "warning") == [
        "fence.n1: fence_azure_arm may take 150 s, but is killed and restarted after 1m; set 'timeout: 150s', or "
        "remove the key"
    ]


def test_secrets_are_read_from_files() -> None:
    keys = "agent: fence_apc_snmp, options: {ip: 10.9.0.9, port: '2,3'}, secrets: {community: /etc/sundog/pdu}"
    assert level(keys) == FenceLevel(
        "agent",
        Agent("fence_apc_snmp", (("ip", "10.9.0.9"), ("port", "2,3")), secrets=(("community", "/etc/sundog/pdu"),)),
    )
    assert not messages(keys, "warning") + messages(keys, "risk")


@pytest.mark.parametrize("option", ["community", "secret_key", "secret-key", "apikey", "api_token", "hexadecimal_kg"])
def test_inline_secret_is_accepted_with_a_warning(option: str) -> None:
    keys = f"agent: fence_aws, options: {{{option}: hush}}"
    found = level(keys)
    assert found is not None and found.params.options == ((option, "hush"),)
    assert f"secrets: {{{option}: /etc/sundog/FILE}}" in messages(keys, "warning")[0]
    assert "hush" not in "".join(map(str, read(keys).problems))


@pytest.mark.parametrize(
    ("keys", "what"),
    [
        ("options: {snmp_priv_passwd: x}", "'secrets: {snmp_priv_passwd: "),
        ("options: {passwd: x}", "as password_file"),
        ("options: {community: x}, secrets: {community: /p}", "option community twice"),
        ("secrets: {password: /p}, password_file: /p", "option password twice"),
        ("secrets: {action: /p}", "set by Sundog itself"),
        ("secrets: {community: public}", "does not begin with '/'"),
    ],
)
def test_misplaced_secret_is_an_error(keys: str, what: str) -> None:
    assert [one for one in messages(f"agent: fence_apc_snmp, {keys}", "error") if what in one]


def test_single_power_outlet_is_a_risk() -> None:
    assert (
        "second power supply keeps running; list all of the host's outlets, '2,…'"
        in messages("agent: fence_apc, options: {plug: 2}", "risk")[0]
    )
    assert not messages("agent: fence_apc, options: {plug: '2,8'}", "risk")


def test_option_name_may_contain_a_dot() -> None:
    found = level("agent: fence_ilo, options: {tls1.0: '1'}")
    assert found is not None and found.params.options == (("tls1.0", "1"),)


@pytest.mark.parametrize(("agent", "kind"), [("virsh", "libvirt"), ("pve", "proxmox"), ("vmware_rest", "vsphere")])
def test_hypervisor_agent_is_accepted_and_pointed_to_its_type(agent: str, kind: str) -> None:
    assert level(f"agent: fence_{agent}") is not None
    assert messages(f"agent: fence_{agent}", "warning")[0].endswith(f"type {kind}")
