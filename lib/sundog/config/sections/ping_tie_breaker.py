"""The ping tie-breaker: the shapes, validation and risks of `quorum.arbiter`, its targets, and `on_double_owner`."""

import ipaddress
from collections.abc import Iterator

from sundog.config.fields import Address, Word
from sundog.config.model import PingArbiter
from sundog.config.schema_shapes import Integer, Key, ListOf, ParsedSection, ProblemCollector, Scalar
from sundog.config.validation_errors import RISK, WARNING
from sundog.messages import msg

NAME = "arbiter"  # the tie-breaker's name among the voters
_MAX_TARGETS = 16


class Arbiter(Word):
    allowed = ("none", "ping")


class OnDoubleOwner(Word):
    allowed = ("stop-both", "yield")


KEYS = {
    "arbiter": Key(Scalar(Arbiter)),
    "targets": Key(ListOf(Scalar(Address), least=1)),
    "threshold": Key(Integer(1, _MAX_TARGETS)),
}
RISKS = (
    msg(
        "arbiter ping risks a split brain: if both nodes reach the targets but not each other, both continue; "
        "a group is then started twice unless its floating IP answers the other node's probe"
    ),
    msg(
        "arbiter ping stores nothing: changes that one node makes alone are lost if it fails before the other "
        "node has received them"
    ),
)
FENCE_LOOP_RISK = msg(
    "arbiter ping with fence devices: if both nodes reach the targets but not each other, each tries to "
    "fence the other, and the second by name is fenced first; after it boots it fences the other in turn, "
    "which 'after: stay-off' prevents"
)


def is_configured(quorum: ParsedSection) -> bool:
    """Return whether ping targets are the tie-breaker."""
    return bool(quorum.value("arbiter", "none") == "ping")


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check the tie-breaker.

    Targets require `arbiter: ping`, which requires two voting nodes and no other voter. No target may be an address of
    this cluster.
    """
    quorum = top.record("quorum")
    pings = is_configured(quorum)
    for key in ("targets", "threshold"):
        if key in quorum and not pings:
            report.say(
                quorum[key].key,
                msg("quorum.{key} requires 'arbiter: ping'", key=key),
                msg("add that, or remove the key"),
            )
    if "on_double_owner" in top and not pings:
        report.say(
            top["on_double_owner"].key,
            msg(
                "on_double_owner has an effect only with 'arbiter: ping': a majority of nodes, disks or "
                "witnesses cannot cause a split brain"
            ),
            msg("remove it"),
            WARNING,
        )
    if pings:
        _check_cluster(top, quorum, report)
        _check_targets(top, quorum, report)


def _check_cluster(top: ParsedSection, quorum: ParsedSection, report: ProblemCollector) -> None:
    mark = quorum["arbiter"].mark
    nodes = top.record("nodes")
    holders = quorum.record("holders")
    if holders.names:
        report.say(
            mark,
            msg(
                "arbiter ping cannot be combined with {names}: a quorum device is the better tie-breaker",
                names=", ".join(holders.names),
            ),
            msg("remove either the arbiter or the quorum devices"),
        )
    voting = [name for name, spec in nodes.records() if spec.value("votes", 1)]
    if len(nodes.names) != 2 or len(nodes) == 2 and len(voting) != 2:
        report.say(
            mark,
            msg(
                "arbiter ping needs exactly two voting nodes, but there are {count} nodes, {voting} with a vote",
                count=len(nodes.names),
                voting=len(voting),
            ),
            msg("remove it: a majority of nodes is safer"),
        )
    for section in (nodes, holders):
        if NAME in section.names:
            report.say(
                section.names[NAME],
                msg("the name {name} is reserved for the tie-breaker", name=NAME),
                msg("choose another name"),
            )
    for text in (*RISKS, *((FENCE_LOOP_RISK,) if top.record("fence").names else ())):
        report.say(mark, text, msg("a quorum disk or a third node removes this risk"), RISK)


def _check_targets(top: ParsedSection, quorum: ParsedSection, report: ProblemCollector) -> None:
    if "targets" not in quorum.names:
        report.say(
            quorum["arbiter"].mark,
            msg("arbiter ping has no targets"),
            msg("list addresses that both nodes reach over the network that clients use: targets: [10.0.0.254]"),
        )
        return
    cluster_addresses = {
        address.value.identity: msg("an address of node {node}", node=node)
        for node, spec in top.record("nodes").records()
        for address in spec.value("addresses", ())
    }
    cluster_addresses.update(
        {address: msg("an address of group {group}", group=group) for group, address in _floating_addresses(top)}
    )
    seen = set()
    targets = quorum.value("targets", ())
    for address, mark, _ in targets:
        owner = cluster_addresses.get(address.identity)
        if owner is not None:
            report.say(
                mark,
                msg("target {address} is {owner}, so it does not test the network", address=address, owner=owner),
                msg("use a gateway or a switch that is on neither node"),
            )
        if address.identity in seen:
            report.say(mark, msg("target {address} is listed twice", address=address), msg("remove the duplicate"))
        seen.add(address.identity)
    threshold = quorum.value("threshold", 1)
    if threshold > len(targets) > 0:
        report.say(
            quorum["threshold"].mark,
            msg(
                "quorum.threshold is {threshold}, but there are only {count} targets",
                threshold=threshold,
                count=len(targets),
            ),
            msg("add targets, or lower the threshold"),
        )
    if len(targets) == 1:
        report.say(
            quorum["targets"].mark,
            msg(
                "{address} is the only target: while it is down, the failure of either node stops the other",
                address=targets[0].value,
            ),
            msg("add a second target"),
            RISK,
        )


def _floating_addresses(top: ParsedSection) -> Iterator[tuple[str, str]]:
    for name, group in top.record("groups").records():
        for _, resource in group.record("resources").records():
            for value in resource.values():
                if isinstance(value.value, str) and "/" in value.value:
                    try:
                        yield name, str(ipaddress.ip_interface(value.value).ip)
                    except ValueError:
                        continue


def build(quorum: ParsedSection) -> PingArbiter | None:
    """Build the tie-breaker from a quorum section that has no errors. Return None if there is no tie-breaker."""
    if not is_configured(quorum):
        return None
    return PingArbiter(tuple(str(found.value) for found in quorum.value("targets")), quorum.value("threshold", 1))
