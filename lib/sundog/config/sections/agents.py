"""Fence levels of type `agent`: ClusterLabs fence agents, what their "off" proves, and how long they take.

The tables are from the agents' sources (github.com/ClusterLabs/fence-agents, 4.17).
"""

from typing import Any, Iterable, Mapping, NamedTuple

from sundog.config.fields import AbsPath, Field, Word, strangers
from sundog.config.problems import RISK, WARNING
from sundog.config.shape import Key, Named, Record, Report, Scalar, nearest

#: They leave the host running: they shut a port of its network or storage, which is opened again later, take silence
#: for "off", or do something else than to cut power.
_RUNNING = frozenset(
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
#: Options by which an agent says "off" of a host that may run.
_BLINDING = {
    "missing_as_off": "of a machine that it does not find, which may run elsewhere",
    "network_fencing": "of a machine that is only cut off from its network",
}
#: Agents that call a machine "off" that is suspended, paused or asleep and goes on where it was, or whose state they do
#: not know. One that they find off must be seen on before their "off" counts.
RESUMED = frozenset(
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
#: Agents that switch outlets: a host may have power from others, too.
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
#: All that are known to cut the power of hosts that can run Solaris or illumos.
_CUTS_POWER = (
    RESUMED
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
#: Those that speak with the controller of one host, unless an option names one among several.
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
_AMONG_SEVERAL = ("port", "plug", "module_name", "systems_uri", "ipport")
#: Those that know the option power_timeout.
TIMED = _CUTS_POWER - {"fence_virt", "fence_xvm"}
#: What `power_timeout` is when it is not given: seconds until an agent gives up, where that is not the usual time.
_TAKES_S = {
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
_USUAL_S = 20

#: Options that stand for password_file, those that Sundog says itself (FenceAgentAPI.md), and other secrets.
_PASSWORDS = ("password", "passwd", "password_script", "passwd_script")
_OURS = ("action", "option")
_SECRETS = ("api_token", "apikey", "community", "hexadecimal_kg", "secret_key", "snmp_priv_passwd", "token")
#: These have never been taken as options.
_NEVER = (*_PASSWORDS, "snmp_priv_passwd")


class AgentName(Field):
    """The name of a ClusterLabs fence agent: a command like /usr/sbin/fence_ipmilan."""

    kind = "a fence agent"
    example = "fence_ipmilan, by its name without a directory"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "_-") if text.startswith("fence_") else "it does not begin with 'fence_'"


class OptionName(Field):
    """As `AGENT -o metadata` lists them."""

    kind = "an agent's option"
    example = "port or tls1.0"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "_-.") or ("" if text else "it is empty")


class Trust(Word):
    """An operator's word for an agent that is not known here: its "off" means that the host has no power."""

    allowed = ("cuts-power",)


class Agent(NamedTuple):
    """A ClusterLabs fence agent, by its standard input."""

    agent: str
    options: tuple[tuple[str, str], ...] = ()
    password_file: str = ""
    secrets: tuple[tuple[str, str], ...] = ()  # option -> the file that has its value
    trust: str = ""


KEYS: Mapping[str, Key] = {
    "agent": Key(Scalar(AgentName), True, "the ClusterLabs agent"),
    "options": Key(Named(Scalar(Field), names=OptionName), False, "its own options, without secrets", "none"),
    "password_file": Key(Scalar(AbsPath), False, "its option `password`, mode 0600", "no password"),
    "secrets": Key(Named(Scalar(AbsPath), names=OptionName), False, "other options, each from a file", "none"),
    "trust": Key(Scalar(Trust), False, "your word for an agent that Sundog does not know", "such an agent is refused"),
}


def plain(option: str) -> str:
    """An option as the agents know it, which take a dash for an underscore."""
    return option.replace("-", "_")


def objection(agent: str, options: Iterable[str]) -> str:
    """Why "off" by this agent proves nothing; "": nothing is known against it."""
    if agent in _RUNNING:
        return f"{agent} proves nothing: it does not cut the host's power, so what it has stopped may go on"
    blinding = next((option for option in options if plain(option) in _BLINDING), None)
    return f"with {blinding}, whatever its value, {agent} says 'off' {_BLINDING[plain(blinding)]}" if blinding else ""


def controller(agent: str, options: Mapping[str, Any]) -> str:
    """The address of the one controller that an agent speaks with; "": it may be a device for several hosts."""
    own = {plain(name): str(value) for name, value in options.items()}
    return own.get("ip", own.get("ipaddr", "")) if agent in _ONE_HOST and not own.keys() & {*_AMONG_SEVERAL} else ""


def time_of(agent: str, options: Mapping[str, Any]) -> int:
    """Seconds that an agent gives the power to go off or on before it fails, with what it waits by its options."""
    own = {
        plain(name): int(str(value))
        for name, value in options.items()
        if str(value).isdecimal() and str(value).isascii()
    }
    return own.get("power_timeout", _TAKES_S.get(agent, _USUAL_S)) + own.get("delay", 0) + own.get("power_wait", 0)


def check(node: str, level: Record, report: Report) -> None:
    """Does the agent prove what it is there for, has it the time, and does it keep its secrets?"""
    if "agent" not in level:
        return
    agent = str(level.value("agent"))
    options = level.record("options")
    _check_secrets(node, level, report)
    why = objection(agent, options)
    if why:
        report.refuse(level["agent"].mark, f"fence.{node}: {why}", "use a device that cuts the power")
    elif agent not in _CUTS_POWER and "trust" not in level.names:
        near = nearest(agent.partition("_")[2], [name.partition("_")[2] for name in sorted(_CUTS_POWER)])
        report.refuse(
            level["agent"].mark,
            f"fence.{node}: {agent} is none of the agents that are known to cut a host's power",
            (f"did you mean fence_{near}? " if near else "")
            + "if it does, and its 'off' means that there is none, add 'trust: cuts-power'",
        )
    plugs = next((found for name, found in options.items() if plain(name) in ("port", "plug")), None)
    if agent in _OUTLETS and plugs and "," not in plugs.value and "plug_separator" not in map(plain, options):
        report.say(
            plugs.mark,
            f"fence.{node}: {agent} switches one outlet: a host that has a second power supply goes on",
            f"name all its outlets, '{plugs.value},…', or use the host's own controller",
            RISK,
        )
    takes_s = time_of(agent, {name: found.value for name, found in options.items()})
    if "timeout" in level and level.value("timeout").seconds < takes_s:
        report.say(
            level["timeout"].mark,
            f"fence.{node}: {agent} may take {takes_s} s, and is killed after {level.value('timeout')} and begun anew",
            f"timeout: {takes_s}s, or leave it out",
            WARNING,
        )


def _check_secrets(node: str, level: Record, report: Report) -> None:
    options = level.record("options")
    secrets = level.record("secrets")
    for name, mark in (*options.names.items(), *secrets.names.items()):
        if plain(name) in _OURS:
            report.say(mark, f"fence.{node}: option {name} is said by Sundog itself", "leave it out")
    for name, found in options.items():
        remedy = "leave it out; put the secret into a file of mode 0600 and name that "
        remedy += "as password_file" if plain(name) in _PASSWORDS else f"so: 'secrets: {{{name}: /etc/sundog/FILE}}'"
        if name in _NEVER:
            report.say(found.key, f"fence.{node}: option {name} would put a secret into the configuration", remedy)
        elif plain(name) in (*_PASSWORDS, *_SECRETS):
            report.say(
                found.key,
                f"fence.{node}: option {name} puts a secret into the configuration, which travels "
                "and is kept in copies",
                remedy,
                WARNING,
            )
    for name, mark in secrets.names.items():
        if name in options.names or plain(name) in _PASSWORDS and "password_file" in level.names:
            report.say(mark, f"fence.{node} has option {name} twice", "keep it under secrets only")


def build(spec: Record) -> Agent:
    """The parameters of a level without errors."""
    options, secrets = (
        tuple(sorted((name, str(found.value)) for name, found in spec.record(key).items()))
        for key in ("options", "secrets")
    )
    return Agent(
        str(spec.value("agent")), options, str(spec.value("password_file", "")), secrets, str(spec.value("trust", ""))
    )
