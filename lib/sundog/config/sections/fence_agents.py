"""Validates fence levels of type `agent`: which ClusterLabs fence agents prove that a host is off, and how long they
take.

The tables are derived from the agents' sources (github.com/ClusterLabs/fence-agents, 4.17).
"""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.config.schema_shapes import Key, Named, ParsedSection, ProblemCollector, Scalar, closest_match
from sundog.config.validation_errors import RISK, WARNING
from sundog.messages import msg

#: Agents that leave the host running. They close a network or storage port that is reopened later, treat silence as
#: "off", or do something other than cut the power.
_LEAVE_HOST_RUNNING = frozenset(
    "fence_" + name
    for name in (
        "ack_manual",
        "aws_vpc_net",
        "brocade",
        "cisco_mds",
        "compute",
        "crosslink",
        "dummy",
        "evacuate",
        "heuristics_ping",
        "ifmib",
        "kdump",
        "mpath",
        "sanbox2",
        "sbd",
        "scsi",
        "watchdog",
    )
)
#: Options that make an agent report "off" for a host that may be running.
_UNSAFE_OPTIONS = {
    "missing_as_off": msg("for a machine that it cannot find, which may be running elsewhere"),
    "network_fencing": msg("for a machine that is only cut off from its network"),
}
#: Agents that report "off" for a machine that is suspended, paused or asleep and can resume, or whose state they do not
#: know. If such an agent finds a machine already off, its "off" counts only after the machine has been seen on.
REPORT_PAUSED_AS_OFF = frozenset(
    "fence_" + name
    for name in (
        "aliyun",
        "amt",
        "aws",
        "azure_arm",
        "cisco_ucs",
        "ecloud",
        "gce",
        "ibm_powervs",
        "ibm_vpc",
        "kubevirt",
        "nutanix_ahv",
        "openstack",
        "ovh",
        "ovm",
        "pve",
        "redfish",
        "rhevm",
        "skalar",
        "vbox",
        "virsh",
        "virt",
        "vmware",
        "vmware_rest",
        "vmware_soap",
        "vmware_vcloud",
        "xvm",
    )
)
#: Those among them whose "off" may describe a guest that runs on a hypervisor which they do not see. A power-on could
#: boot a second copy, so their "off" counts only directly after their own power-off. Most may be asking a single
#: hypervisor with a stale definition. fence_skalar reports "off" for a guest whose hypervisor is offline.
MAY_MISS_RUNNING_GUEST = frozenset(
    "fence_" + name for name in ("skalar", "vbox", "virsh", "virt", "vmware", "vmware_soap", "xvm")
)
#: The types of fence device that replace an agent.
_REPLACEMENTS = {
    "fence_pve": "proxmox",
    "fence_virsh": "libvirt",
    "fence_virt": "libvirt",
    "fence_vmware": "vsphere",
    "fence_vmware_rest": "vsphere",
    "fence_vmware_soap": "vsphere",
    "fence_xvm": "libvirt",
}
#: Agents that switch power outlets. A host may also draw power from other outlets.
_OUTLETS = frozenset(
    "fence_" + name
    for name in (
        "apc",
        "apc_snmp",
        "cdu",
        "cyberpower_ssh",
        "eaton_snmp",
        "eaton_ssh",
        "emerson",
        "eps",
        "epsr2",
        "ipdu",
        "lindypdu",
        "netio",
        "raritan",
        "raritan_px3",
        "shelly_gen2",
        "tripplite_snmp",
        "wti",
    )
)
#: All agents that are known to cut the power of hosts that can run Solaris or illumos.
_CUTS_POWER = (
    REPORT_PAUSED_AS_OFF
    | _OUTLETS
    | frozenset(
        "fence_" + name
        for name in (
            "alom",
            "amt_ws",
            "bladecenter",
            "drac",
            "drac5",
            "hds_cb",
            "hetzner_cloud",
            "hpblade",
            "ibmblade",
            "idrac",
            "ilo",
            "ilo2",
            "ilo3",
            "ilo3_ssh",
            "ilo4",
            "ilo4_ssh",
            "ilo5",
            "ilo5_ssh",
            "ilo_moonshot",
            "ilo_mp",
            "ilo_ssh",
            "imm",
            "intelmodular",
            "ipmilan",
            "ipmilanplus",
            "ironic",
            "ldom",
            "powerman",
            "rsa",
            "rsb",
            "xenapi",
        )
    )
)
#: Agents that talk to the controller of a single host, unless an option selects one of several hosts.
_ONE_HOST = frozenset(
    "fence_" + name
    for name in (
        "alom",
        "amt",
        "amt_ws",
        "drac",
        "idrac",
        "ilo",
        "ilo2",
        "ilo3",
        "ilo3_ssh",
        "ilo4",
        "ilo4_ssh",
        "ilo5",
        "ilo5_ssh",
        "ilo_mp",
        "ilo_ssh",
        "imm",
        "ipmilan",
        "ipmilanplus",
        "redfish",
        "rsa",
        "rsb",
    )
)
#: Agents whose "off" cannot replace a lease. Those named here report it for any reply but the expected one, including
#: a line of which only a part has arrived (`get_power_status` in fence_ilo_ssh.py and fence_ilo_mp.py).
UNCERTAIN_OFF = REPORT_PAUSED_AS_OFF | {"fence_ilo_mp", *(f"fence_ilo{model}_ssh" for model in ("", 3, 4, 5))}
_HOST_SELECTORS = ("port", "plug", "module_name", "systems_uri", "ipport", "target")
#: Agents that support the option power_timeout.
HAVE_POWER_TIMEOUT = _CUTS_POWER - {"fence_virt", "fence_xvm"}
#: The default `power_timeout` in seconds, for agents where it differs from the usual one.
_POWER_TIMEOUTS_S = {
    "fence_aliyun": 60,
    "fence_aws": 60,
    "fence_azure_arm": 150,
    "fence_gce": 60,
    "fence_ibm_powervs": 120,
    "fence_ibm_vpc": 30,
    "fence_kubevirt": 40,
    "fence_nutanix_ahv": 60,
    "fence_openstack": 60,
}
_DEFAULT_POWER_TIMEOUT_S = 20

#: Options that password_file replaces, options that Sundog sets itself (FenceAgentAPI.md), and other secret options.
_PASSWORDS = ("password", "passwd", "password_script", "passwd_script")
_RESERVED_OPTIONS = ("action", "option")
_SECRETS = ("api_token", "apikey", "community", "hexadecimal_kg", "secret_key", "snmp_priv_passwd", "token")
#: No version of Sundog has accepted these under `options`.
_FORBIDDEN_OPTIONS = (*_PASSWORDS, "snmp_priv_passwd")


class AgentName(Field):
    """The name of a ClusterLabs fence agent, which is a command such as /usr/sbin/fence_ipmilan."""

    kind = msg("a fence agent")
    example = msg("fence_ipmilan, by its name without a directory")

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "_-") if text.startswith("fence_") else msg("it does not begin with 'fence_'")


class OptionName(Field):
    """The name of an agent's option, as `AGENT -o metadata` lists it."""

    kind = msg("an agent option")
    example = msg("port or tls1.0")

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "_-.") or ("" if text else msg("it is empty"))


class Trust(Word):
    """The operator's assurance that an unknown agent reports "off" only when the host has no power."""

    allowed = ("cuts-power",)


class Agent(NamedTuple):
    """The parameters of a ClusterLabs fence agent, which receives its options on standard input."""

    agent: str
    options: tuple[tuple[str, str], ...] = ()
    password_file: str = ""
    secrets: tuple[tuple[str, str], ...] = ()  # option -> the file that contains its value
    trust: str = ""


KEYS: Mapping[str, Key] = {
    "agent": Key(Scalar(AgentName), True, msg("the ClusterLabs agent")),
    "options": Key(
        Named(Scalar(Field), names=OptionName), False, msg("the agent's options, without secrets"), msg("none")
    ),
    "password_file": Key(
        Scalar(AbsPath), False, msg("a file of mode 0600 with the agent's `password`"), msg("no password")
    ),
    "secrets": Key(
        Named(Scalar(AbsPath), names=OptionName), False, msg("other secret options, each read from a file"), msg("none")
    ),
    "trust": Key(
        Scalar(Trust),
        False,
        msg("confirms that an agent unknown to Sundog cuts the power"),
        msg("such an agent is refused"),
    ),
}


def normalize_option(option: str) -> str:
    """Return the option's canonical name. The agents treat a dash as an underscore."""
    return option.replace("-", "_")


def unsafe_reason(agent: str, options: Iterable[str]) -> str:
    """Return the reason why this agent's "off" proves nothing, or "" if none is known."""
    if agent in _LEAVE_HOST_RUNNING:
        return msg(
            "{agent} is not safe for fencing: it does not cut the host's power, so the host may resume", agent=agent
        )
    unsafe = next((option for option in options if normalize_option(option) in _UNSAFE_OPTIONS), None)
    return (
        msg(
            "with {option}, whatever its value, {agent} reports 'off' {circumstance}",
            option=unsafe,
            agent=agent,
            circumstance=_UNSAFE_OPTIONS[normalize_option(unsafe)],
        )
        if unsafe
        else ""
    )


def guest_agent_remedy(agent: str) -> str:
    """Return the advice for a hypervisor's agent whose "off" is ambiguous."""
    if agent in _REPLACEMENTS:
        return msg("use a fence device of type {type}", type=_REPLACEMENTS[agent])
    return msg("if the guest is off on every hypervisor and has no saved memory, run 'sundog fence confirm'")


def controller_address(agent: str, options: Mapping[str, Any]) -> str:
    """Return the address of the agent's single-host controller, or "" if the device may serve several hosts."""
    values = {normalize_option(name): str(value) for name, value in options.items()}
    return (
        values.get("ip", values.get("ipaddr", ""))
        if agent in _ONE_HOST and not values.keys() & {*_HOST_SELECTORS}
        else ""
    )


def agent_timeout_s(agent: str, options: Mapping[str, Any]) -> int:
    """Return the seconds that an agent waits for a power change before it fails, plus the delays that its
    options set.
    """
    numbers = {
        normalize_option(name): int(str(value))
        for name, value in options.items()
        if str(value).isdecimal() and str(value).isascii()
    }
    return (
        numbers.get("power_timeout", _POWER_TIMEOUTS_S.get(agent, _DEFAULT_POWER_TIMEOUT_S))
        + numbers.get("delay", 0)
        + numbers.get("power_wait", 0)
    )


def check(node: str, level: ParsedSection, report: ProblemCollector) -> None:
    """Check that the agent proves a power-off, has enough time, and exposes no secrets."""
    if "agent" not in level:
        return
    agent = str(level.value("agent"))
    options = level.record("options")
    _check_secrets(node, level, report)
    reason = unsafe_reason(agent, options)
    if reason:
        report.refuse(
            level["agent"].mark,
            msg("fence.{node}: {reason}", node=node, reason=reason),
            msg("use a device that cuts the power"),
        )
    elif agent not in _CUTS_POWER and "trust" not in level.names:
        near = closest_match(agent.partition("_")[2], [name.partition("_")[2] for name in sorted(_CUTS_POWER)])
        report.refuse(
            level["agent"].mark,
            msg(
                "fence.{node}: {agent} is not among the agents that are known to cut a host's power",
                node=node,
                agent=agent,
            ),
            (msg("did you mean fence_{near}? ", near=near) if near else "")
            + msg("if its 'off' does mean that the host has no power, add 'trust: cuts-power'"),
        )
    elif agent in MAY_MISS_RUNNING_GUEST or agent in _REPLACEMENTS:
        problem = (
            msg(
                "fence.{node}: {agent} cannot fence a guest that is already off, is suspended or has migrated",
                node=node,
                agent=agent,
            )
            if agent in MAY_MISS_RUNNING_GUEST
            else msg(
                "fence.{node}: {agent} reports a suspended guest as off, so fencing must first start a "
                "guest that reads off",
                node=node,
                agent=agent,
            )
        )
        report.say(
            level["agent"].mark,
            problem,
            guest_agent_remedy(agent),
            WARNING,
        )
    plugs = next((found for name, found in options.items() if normalize_option(name) in ("port", "plug")), None)
    if (
        agent in _OUTLETS
        and plugs
        and "," not in plugs.value
        and "plug_separator" not in map(normalize_option, options)
    ):
        report.say(
            plugs.mark,
            msg(
                "fence.{node}: {agent} switches only one outlet: a host with a second power supply keeps running",
                node=node,
                agent=agent,
            ),
            msg("list all of the host's outlets, '{outlet},…', or use the host's own controller", outlet=plugs.value),
            RISK,
        )
    takes_s = agent_timeout_s(agent, {name: found.value for name, found in options.items()})
    if "timeout" in level and level.value("timeout").seconds < takes_s:
        report.say(
            level["timeout"].mark,
            msg(
                "fence.{node}: {agent} may take {takes_s} s, but is killed and restarted after {timeout}",
                node=node,
                agent=agent,
                takes_s=takes_s,
                timeout=level.value("timeout"),
            ),
            msg("set 'timeout: {takes_s}s', or remove the key", takes_s=takes_s),
            WARNING,
        )


def _check_secrets(node: str, level: ParsedSection, report: ProblemCollector) -> None:
    options = level.record("options")
    secrets = level.record("secrets")
    for name, mark in (*options.names.items(), *secrets.names.items()):
        if normalize_option(name) in _RESERVED_OPTIONS:
            report.say(
                mark, msg("fence.{node}: option {name} is set by Sundog itself", node=node, name=name), msg("remove it")
            )
    for name, found in options.items():
        if normalize_option(name) in _PASSWORDS:
            remedy = msg("remove it; put the secret into a file of mode 0600 and name that file as password_file")
        else:
            remedy = msg(
                "remove it; put the secret into a file of mode 0600 and name that file in 'secrets: "
                "{{{name}: /etc/sundog/FILE}}'",
                name=name,
            )
        if name in _FORBIDDEN_OPTIONS:
            report.say(
                found.key,
                msg("fence.{node}: option {name} would put a secret into the configuration", node=node, name=name),
                remedy,
            )
        elif normalize_option(name) in (*_PASSWORDS, *_SECRETS):
            report.say(
                found.key,
                msg(
                    "fence.{node}: option {name} puts a secret into the configuration, which is copied to "
                    "every node and archived",
                    node=node,
                    name=name,
                ),
                remedy,
                WARNING,
            )
    for name, mark in secrets.names.items():
        if name in options.names or normalize_option(name) in _PASSWORDS and "password_file" in level.names:
            report.say(
                mark,
                msg("fence.{node} has option {name} twice", node=node, name=name),
                msg("keep it under secrets only"),
            )


def build(spec: ParsedSection) -> Agent:
    """Build the parameters of a fence level that has no errors."""
    options, secrets = (
        tuple(sorted((name, str(found.value)) for name, found in spec.record(key).items()))
        for key in ("options", "secrets")
    )
    return Agent(
        str(spec.value("agent")), options, str(spec.value("password_file", "")), secrets, str(spec.value("trust", ""))
    )
