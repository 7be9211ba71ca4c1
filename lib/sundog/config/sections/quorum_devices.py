"""Quorum devices and the ZooKeeper ensemble: the shapes, validation and model of `quorum.holders` and `zookeeper`."""

import ipaddress
from collections.abc import Mapping
from typing import Any

from sundog.config.fields import AbsPath, Address, Field, Name, Word, strangers
from sundog.config.model import DiskHolder, NodeSpec, PassiveHolder, WitnessHolder, ZooKeeperHolder
from sundog.config.schema_shapes import (
    OFF,
    Integer,
    Key,
    ListOf,
    ParsedSection,
    ProblemCollector,
    Scalar,
    Section,
    Switch,
    Typed,
)
from sundog.config.sections import disk_paths, sites
from sundog.config.sections.placement import amounts
from sundog.config.sections.scsi_fencing import whole_disk
from sundog.config.validation_errors import RISK, WARNING, SourcePosition
from sundog.messages import msg

ENSEMBLE = "zookeeper"
_MIN_TIMEOUT_WITH_WITNESS_S = 1.0


class LedgerBackend(Word):
    kind = msg("a ledger backend")
    allowed = ("holders", ENSEMBLE)


class Server(Field):
    """A server as ADDRESS:PORT. An IPv6 address is written in brackets."""

    kind = msg("a server")
    example = msg("10.0.0.5:2181 or [fd00::5]:2181")

    @classmethod
    def objection(cls, text: str) -> str:
        host, colon, port = text.rpartition(":")
        if not colon or not port.isdecimal() or not port.isascii() or not 1 <= int(port[:6]) <= 65535:
            return msg("it has no port")
        if host.startswith("[") and host.endswith("]"):
            host = host[1:-1]
        elif ":" in host:
            return msg("an IPv6 address must be in brackets before the port")
        return Address.objection(host)

    @property
    def address(self) -> str:
        return self.rpartition(":")[0].strip("[]")

    @property
    def port(self) -> int:
        return int(self.rpartition(":")[2])


class ZnodePath(AbsPath):
    """The path of a znode."""

    kind = msg("a znode path")
    example = "/sundog"

    @classmethod
    def objection(cls, text: str) -> str:
        if text == "/" or text.endswith("/") or "//" in text or "/./" in text or text.startswith("/zookeeper"):
            return msg("it is the root, is reserved by ZooKeeper, or has an empty or '.' component")
        return super().objection(text) or strangers(text, "/-_.")


QUORUM_DEVICE = Typed(
    {
        "disk": Section(
            {"type": Key(Scalar(Name), required=True), **disk_paths.KEYS, "site": Key(Scalar(sites.SiteName))}
        ),
        "witness": Section(
            {
                "type": Key(Scalar(Name), required=True),
                "address": Key(Scalar(Address), required=True),
                "port": Key(Integer(1, 65535)),
                "site": Key(Scalar(sites.SiteName)),
            }
        ),
    }
)
ZOOKEEPER = Section(
    {
        "servers": Key(ListOf(Scalar(Server), least=1), required=True),
        "path": Key(Scalar(ZnodePath)),
        "user": Key(Scalar(Name)),
        "password_file": Key(Scalar(AbsPath)),
        "tls": Key(
            Switch(
                Section({"certificate": Key(Scalar(AbsPath), required=True), "client": Key(Scalar(AbsPath))}),
                word_since=9,
            ),
        ),
    }
)


def uses_zookeeper(top: ParsedSection) -> bool:
    """Return whether a ZooKeeper ensemble stores the ledger, and is therefore the only voter."""
    return bool(top.value("ledger") == ENSEMBLE)


def build_nodes(top: ParsedSection) -> dict[str, NodeSpec]:
    """Build the nodes. With ZooKeeper, none of them has a vote."""
    default_votes = 0 if uses_zookeeper(top) else 1
    return {
        name: NodeSpec(
            name,
            tuple(str(found.value) for found in spec.value("addresses")),
            min(default_votes, spec.value("votes", default_votes)),
            amounts(spec.record("capacity")),
            str(spec.value("site", "")),
        )
        for name, spec in top.record("nodes").records()
    }


def build_quorum_devices(top: ParsedSection) -> dict[str, PassiveHolder]:
    """Build the quorum devices from a configuration that has no errors."""
    if uses_zookeeper(top):
        return {ENSEMBLE: build_ensemble(top.record(ENSEMBLE))}
    return {
        name: DiskHolder(name, *disk_paths.build_attached_paths(top, name, spec))
        if spec.value("type") == "disk"
        else build_quorum_device(name, spec)
        for name, spec in top.record("quorum").record("holders").records()
    }


def build_quorum_device(name: str, spec: ParsedSection) -> PassiveHolder:
    if spec.value("type") == "witness":
        return WitnessHolder(name, str(spec.value("address")), spec.value("port", WitnessHolder.port))
    return DiskHolder(name, *disk_paths.build_paths(spec))


def build_ensemble(spec: ParsedSection) -> ZooKeeperHolder:
    tls = spec.record("tls")
    return ZooKeeperHolder(
        ENSEMBLE,
        tuple(str(found.value) for found in spec.value("servers")),
        str(spec.value("path", ZooKeeperHolder.path)),
        str(spec.value("user", "")),
        str(spec.value("password_file", "")),
        str(tls.value("certificate", "")),
        str(tls.value("client", "")),
    )


# ---- checks


def check_quorum_devices(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that each quorum device has its own name and location, and does not fail together with a node."""
    holders = top.record("quorum").record("holders")
    for name, mark in top.record("nodes").names.items():
        # Votes are counted by name. Two voters with one name would count once, and the majority would be wrong.
        if name in holders.names or (name == ENSEMBLE and uses_zookeeper(top)):
            report.say(
                holders.names.get(name, mark),
                msg("quorum device {name} has the same name as a node", name=name),
                msg("choose another name"),
            )
    check_distinct_locations(holders, top.record("nodes").names, report)
    for name, spec in holders.records():
        if spec.value("type") == "disk":
            disk_paths.check(
                f"quorum.holders.{name}", spec, top.record("nodes").names, report, attached=sites.disk_nodes(top, name)
            )
        if "address" in spec:
            check_witness(top, name, spec["address"].value, spec["address"].mark, report)
            check_witness_timeout(top, name, report)
    check_ensemble(top, report)


def check_distinct_locations(
    holders: ParsedSection, nodes: Mapping[str, SourcePosition], report: ProblemCollector
) -> None:
    """Check that no two quorum devices use the same partition or witness."""
    seen: dict[tuple[Any, ...], tuple[str, SourcePosition]] = {}
    disks: dict[tuple[str, str], str] = {}
    for name, spec in holders.records():
        if "address" in spec:
            place = (spec.value("address").identity, spec.value("port", WitnessHolder.port))
            _report_if_taken(
                seen,
                place,
                name,
                msg("witness {address} port {port}", address=place[0], port=place[1]),
                spec["address"].mark,
                msg("two votes on one witness fail together: remove one, or run another witness elsewhere"),
                report,
            )
        taken = {name}
        for (node, device), found in disk_paths.node_devices(spec, nodes).items():
            other = disks.setdefault((node, whole_disk(device)), name) if device.startswith("/dev/rdsk/") else name
            if _report_if_taken(
                seen,
                (node, device),
                name,
                msg("device {device}", device=device),
                found.mark,
                msg("give every quorum device its own partition"),
                report,
            ):
                break  # the other nodes would report the same error
            if other not in taken:
                report.say(
                    found.mark,
                    msg(
                        "quorum devices {other} and {name} are both on disk {disk}: they fail together",
                        other=other,
                        name=name,
                        disk=whole_disk(device),
                    ),
                    msg("put each quorum device on its own disk"),
                    WARNING,
                )
            taken.add(other)


def _report_if_taken(
    seen: dict[tuple[Any, ...], tuple[str, SourcePosition]],
    place: tuple[Any, ...],
    name: str,
    label: str,
    mark: SourcePosition,
    remedy: str,
    report: ProblemCollector,
) -> bool:
    """Report an error if another quorum device already uses the location. Return whether one does."""
    other, where = seen.setdefault(place, (name, mark))
    if other != name:
        report.say(
            mark,
            msg(
                "{label} of quorum device {name} is already used by {other} on line {line}",
                label=label,
                name=name,
                other=other,
                line=where.line,
            ),
            remedy,
        )
    return other != name


def check_witness(
    top: ParsedSection, name: str, address: Address, mark: SourcePosition, report: ProblemCollector
) -> None:
    if ipaddress.ip_address(address).is_loopback:
        report.say(
            mark,
            msg("witness {name} is on loopback: every node would contact a different witness", name=name),
            msg("use the address at which all nodes reach the same witness"),
        )
    for node, spec in top.record("nodes").records():
        if any(node_address.value.identity == address.identity for node_address in spec.value("addresses", ())):
            report.say(
                mark,
                msg(
                    "witness {name} is on node {node}: it fails with that node, and its vote adds nothing",
                    name=name,
                    node=node,
                ),
                msg("run it on a third host, preferably at a separate site"),
                WARNING,
            )


def check_witness_timeout(top: ParsedSection, name: str, report: ProblemCollector) -> None:
    """Warn if `timing.timeout` is too short for a witness.

    After the leader fails, a node must write to the witness and read it twice before its own lease expires.
    """
    timing = top.record("timing")
    if "timeout" in timing and timing.value("timeout").seconds < _MIN_TIMEOUT_WITH_WITNESS_S:
        report.say(
            timing["timeout"].mark,
            msg(
                "a timeout of {timeout} leaves a node little time to become leader through witness {name} after "
                "the leader fails: with round trips of 30 ms the node is reset instead",
                timeout=timing.value("timeout"),
                name=name,
            ),
            msg("set 'timeout: 1s', or use a witness that answers within a few milliseconds"),
            WARNING,
        )


def check_ensemble(top: ParsedSection, report: ProblemCollector) -> None:
    if not uses_zookeeper(top):
        if ENSEMBLE in top.names:
            report.say(
                top.names[ENSEMBLE],
                msg("zookeeper is configured, but does not store the ledger"),
                msg("add 'ledger: zookeeper', or remove the section"),
            )
        return
    mark = top["ledger"].mark
    if ENSEMBLE not in top.names:
        report.say(
            mark,
            msg("ledger: zookeeper, but there is no section zookeeper"),
            msg("add 'zookeeper: {servers: [ADDRESS:PORT, …]}'"),
        )
    if top.record("quorum").record("holders").names:
        report.say(
            top.record("quorum")["holders"].key,
            msg("quorum.holders cannot be combined with ledger: zookeeper"),
            msg("remove it: the ensemble is the only voter"),
        )
    for node, spec in top.record("nodes").records():
        if spec.value("votes", 0):
            report.say(
                spec["votes"].mark,
                msg("node {node} has a vote, which is ignored with ledger: zookeeper", node=node),
                msg("remove the key"),
                WARNING,
            )
    check_servers(top.record(ENSEMBLE), report)


def check_servers(spec: ParsedSection, report: ProblemCollector) -> None:
    servers = spec.value("servers", ())
    if len({found.value for found in servers}) < len(servers):
        report.say(spec["servers"].mark, msg("zookeeper.servers lists a server twice"), msg("remove the duplicate"))
    if len(servers) == 1:
        report.say(
            spec["servers"].mark,
            msg("one ZooKeeper server: when it fails, every group stops"),
            msg("use an ensemble of 3 or 5 servers"),
            WARNING,
        )
    elif servers and len(servers) % 2 == 0:
        report.say(
            spec["servers"].mark,
            msg(
                "the number of ZooKeeper servers is even ({count}): the last one adds no fault tolerance",
                count=len(servers),
            ),
            msg("use an ensemble of 3 or 5 servers"),
            WARNING,
        )
    tls = spec.value("tls")
    if isinstance(tls, ParsedSection) and not tls.names:  # `on`, which has no default for the certificate
        report.say(
            tls.mark,
            msg("{path} has no {key}", path="zookeeper.tls", key="'certificate'"),
            msg("add '{key}: …'", key="certificate"),
        )
    if ("user" in spec.names) != ("password_file" in spec.names):
        report.say(spec.mark, msg("zookeeper has only one of user and password_file"), msg("give both, or neither"))
    elif "user" not in spec.names:
        report.say(
            spec.mark,
            msg(
                "zookeeper without user: anyone who can reach the ensemble can delete the ledger or restore an "
                "older one"
            ),
            msg("add user and password_file"),
            RISK,
        )
    elif "tls" not in spec.names:
        report.refuse(
            spec.mark,
            msg("zookeeper without tls: its password can be read on the network"),
            msg("add 'tls: {certificate: FILE}' and use the servers' secureClientPort, or accept it with 'tls: off'"),
        )
    elif tls == OFF:
        report.say(
            spec.mark,
            msg("zookeeper without tls: its password can be read on the network"),
            msg("add 'tls: {certificate: FILE}', and the servers' secureClientPort to their addresses"),
            RISK,
        )


def count_votes(top: ParsedSection) -> int:
    """Return the total number of votes of the nodes and quorum devices."""
    voting = sum(spec.value("votes", 1) for _, spec in top.record("nodes").records())
    return int(voting) + len(top.record("quorum").record("holders").names)
