"""The section `protection`: how a node detects and handles failures of its own host."""

from sundog.config.fields import AbsPath, Address, Duration, Name, Size, Word, quoted, strangers
from sundog.config.model import Probe, Protection, Watchdog
from sundog.config.schema_shapes import (
    Integer,
    Key,
    Named,
    ParsedSection,
    ProblemCollector,
    Scalar,
    Section,
    Typed,
    closest_match,
)
from sundog.config.start_stop_timeouts import LONGEST_SHUTDOWN_S
from sundog.messages import msg


class Expiry(Word):
    allowed = ("reset", "panic")


class Action(Word):
    allowed = ("reset", "report", "ignore")


class Interface(Word):
    """How ipmitool reaches the controller: through the host's driver, or over the network."""

    allowed = ("bmc", "open", "lanplus")


class Interrupt(Word):
    """The pre-timeout interrupt, one second before expiry (IPMI 2.0, 27.6): an NMI, on which a host may panic, or a
    message.
    """

    allowed = ("none", "nmi", "message")


class ProbeTimeout(Duration):
    """How long a probe may fail continuously before its action is taken."""

    kind = msg("a probe timeout")
    example = msg("30s or 2m; from 5s to 1h")
    least_s = 5
    most_s = 3600


class ShutdownTimeout(Duration):
    """How long a node that shuts down may take to stop its groups."""

    kind = msg("a shutdown timeout")
    example = msg("5m; from 10s to 23h")
    least_s = 10
    most_s = LONGEST_SHUTDOWN_S


class WatchdogTimeout(Duration):
    """The watchdog's timeout. IPMI 2.0 (27.6) stores it as 16 bits in units of 100 ms."""

    kind = msg("a watchdog timeout")
    example = msg("30s; from 5s to 1h")
    least_s = 5
    most_s = 3600


class MemoryReserve(Size):
    @classmethod
    def objection(cls, text: str) -> str:
        reason = super().objection(text)
        return reason or ("" if 1 << 20 <= Size(text).bytes <= 1 << 30 else msg("it is not between 1M and 1G"))


class IpmiUser(Name):
    """An IPMI user name, which has at most 16 characters (IPMI 2.0, 22.28)."""

    kind = msg("an IPMI user name")
    example = msg("sundog, at most 16 characters")

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.") or (
            "" if 0 < len(text) <= 16 else msg("it is empty or longer than 16 characters")
        )


_PROBE = {"action": Key(Scalar(Action)), "within": Key(Scalar(ProbeTimeout))}
WATCHDOG = Typed(
    {
        "ipmi": Section(
            {
                "type": Key(Scalar(Name), required=True),
                "interface": Key(Scalar(Interface)),
                "interrupt": Key(Scalar(Interrupt)),
                "timeout": Key(Scalar(WatchdogTimeout)),
                "addresses": Key(Named(Scalar(Address))),
                "user": Key(Scalar(IpmiUser)),
                "password_file": Key(Scalar(AbsPath)),
                "cipher": Key(Integer(0, 17)),
            }
        ),
        "none": Section({"type": Key(Scalar(Name), required=True)}),
    }
)
SECTION = Section(
    {
        "expiry": Key(Scalar(Expiry)),
        "watchdog": Key(WATCHDOG),
        "processes": Key(Section(_PROBE)),
        "memory": Key(Section({**_PROBE, "reserve": Key(Scalar(MemoryReserve))})),
        "root_disk": Key(Section(_PROBE)),
        "shutdown": Key(Scalar(ShutdownTimeout)),
    }
)


def default_watchdog_timeout_s(timeout_s: float) -> float:
    """Return the default watchdog timeout.

    It is several times `timing.timeout`, so that failfast acts first and keepalives cost little
    (docs/reference/daemons.md).
    """
    return max(20.0, 5 * timeout_s)


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that the watchdog can reach its controllers, and that it expires later than failfast."""
    protection = top.record("protection")
    if "watchdog" not in protection or protection.record("watchdog").value("type") != "ipmi":
        return
    watchdog = protection.record("watchdog")
    where = protection["watchdog"].key
    lan = watchdog.value("interface", Watchdog.interface) == "lanplus"
    for key in ("addresses", "user", "password_file"):
        if lan and key not in watchdog.names:
            report.say(
                where,
                msg("protection.watchdog has no {key}, which interface lanplus needs", key=quoted(key)),
                msg("add '{key}: …', or use interface bmc", key=key),
            )
        elif not lan and key in watchdog.names:
            report.say(
                watchdog.names[key],
                msg("protection.watchdog.{key} is for interface lanplus only", key=key),
                msg("remove it, or write 'interface: lanplus'"),
            )
    if lan:
        check_addresses(watchdog, top.record("nodes"), report)
    timing = top.record("timing")
    timeout_s = timing.value("timeout").seconds if "timeout" in timing else 2.0
    if "timeout" in watchdog and watchdog.value("timeout").seconds <= timeout_s:
        report.say(
            watchdog["timeout"].mark,
            msg(
                "protection.watchdog.timeout {timeout} is not longer than timing.timeout: the controller would "
                "act before failfast",
                timeout=watchdog.value("timeout"),
            ),
            msg("write {seconds:g}s, or remove the key", seconds=default_watchdog_timeout_s(timeout_s)),
        )


def check_addresses(watchdog: ParsedSection, nodes: ParsedSection, report: ProblemCollector) -> None:
    addresses = watchdog.record("addresses")
    for name, mark in addresses.names.items():
        if nodes.names and name not in nodes.names:
            near = closest_match(name, nodes.names)
            report.say(
                mark,
                msg("protection.watchdog.addresses names node {node}, which does not exist", node=quoted(name)),
                (msg("did you mean '{near}'? ", near=near) if near else "")
                + msg("nodes are {nodes}", nodes=", ".join(nodes.names)),
            )
    controllers: dict[str, str] = {}
    for name, found in addresses.items():
        other = controllers.setdefault(found.value.identity, name)
        if other != name:
            report.say(
                found.mark,
                msg(
                    "protection.watchdog.addresses: {address} of {node} is already used by {other}",
                    address=found.value,
                    node=name,
                    other=other,
                ),
                msg("give every node its own controller, or one node keeps another's watchdog from expiring"),
            )
    missing = [name for name in nodes.names if name not in addresses.names]
    if "addresses" in watchdog and missing:
        report.say(
            watchdog["addresses"].key,
            msg("protection.watchdog.addresses has no address for {nodes}", nodes=", ".join(missing)),
            msg("add '{node}: …', the address of its controller", node=missing[0]),
        )


def build(section: ParsedSection, timeout_s: float) -> Protection:
    """Build the model from a section that has no errors. `timeout_s` is `timing.timeout`."""
    default = Protection()
    reserve = section.record("memory").value("reserve")
    shutdown = section.value("shutdown")
    return Protection(
        expiry=str(section.value("expiry", default.expiry)),
        watchdog=_build_watchdog(section.record("watchdog"), timeout_s),
        processes=_build_probe(section.record("processes"), default.processes),
        memory=_build_probe(section.record("memory"), default.memory),
        reserve_bytes=default.reserve_bytes if reserve is None else reserve.bytes,
        root_disk=_build_probe(section.record("root_disk"), default.root_disk),
        shutdown_s=default.shutdown_s if shutdown is None else shutdown.seconds,
        is_shutdown_given=shutdown is not None,
    )


def _build_probe(section: ParsedSection, default: Probe) -> Probe:
    within = section.value("within")
    return Probe(str(section.value("action", default.action)), default.within_s if within is None else within.seconds)


def _build_watchdog(section: ParsedSection, timeout_s: float) -> Watchdog | None:
    if section.value("type") != "ipmi":
        return None
    period = section.value("timeout")
    return Watchdog(
        default_watchdog_timeout_s(timeout_s) if period is None else period.seconds,
        str(section.value("interface", Watchdog.interface)),
        str(section.value("interrupt", Watchdog.interrupt)),
        {name: str(found.value) for name, found in section.record("addresses").items()},
        str(section.value("user", "")),
        str(section.value("password_file", "")),
        section.value("cipher"),
    )
