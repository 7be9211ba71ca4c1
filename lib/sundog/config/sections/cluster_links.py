"""The section `cluster_links`: the events that this cluster sends to remote clusters, and its responses to theirs."""

from collections.abc import Iterable
from typing import Any

from sundog.config.fields import AbsPath, Address, Command, Name, Word, quoted
from sundog.config.model import ClusterLink, Reaction, Trigger
from sundog.config.schema_shapes import (
    Integer,
    Key,
    ListOf,
    LocatedValue,
    Named,
    ParsedSection,
    ProblemCollector,
    Scalar,
    Section,
    closest_match,
)
from sundog.messages import msg

PORT = 3125


class GroupStateChange(Word):
    """The state change of a group that triggers an event."""

    allowed = ("online", "offline")


SECTION = Named(
    Section(
        {
            "key_file": Key(Scalar(AbsPath), True, msg("the key that both clusters share")),
            "addresses": Key(
                ListOf(Scalar(Address), least=1), False, msg("the addresses of the remote cluster's nodes")
            ),
            "port": Key(Integer(1, 65535), False, msg("the TCP port on both sides")),
            "listen": Key(
                ListOf(Scalar(Address), least=1), False, msg("the addresses on which this cluster receives events")
            ),
            "send": Key(Named(Section({"group": Key(Scalar(Name), True), "when": Key(Scalar(GroupStateChange))}))),
            "receive": Key(
                Named(
                    Section(
                        {
                            "groups": Key(ListOf(Scalar(Name), least=1), True),
                            "restart": Key(Scalar(Name)),
                            "run": Key(Scalar(Command)),
                        }
                    )
                )
            ),
        }
    )
)


def check(top: ParsedSection, report: ProblemCollector, cluster_key: str) -> None:
    """Validate the remote clusters. `cluster_key` is the cluster's key file if the configuration sets none."""
    groups = top.record("groups")
    for name, link in top.record("cluster_links").records():
        if name == top.value("cluster"):
            report.say(
                link.mark,
                msg("cluster link {name} has this cluster's own name", name=name),
                msg("use the name of the remote cluster"),
            )
        if link.value("key_file") == top.value("key_file", cluster_key):
            report.say(
                link["key_file"].mark,
                msg(
                    "cluster link {name} uses the cluster's own key, which would give the remote cluster root "
                    "access here",
                    name=name,
                ),
                msg("create a separate key for the link"),
            )
        if "addresses" not in link.names and ("send" in link.names or "receive" not in link.names):
            report.say(
                link.mark,
                msg("cluster link {name} has no addresses to send to", name=name),
                msg("list the hosts of {name}", name=name),
            )
        for event, trigger in link.record("send").records():
            if "group" in trigger:
                _check_group_exists(event, trigger["group"], groups, report)
        for event, reaction in link.record("receive").records():
            _check_reaction(event, reaction, groups, report)


def _check_reaction(event: str, reaction: ParsedSection, groups: ParsedSection, report: ProblemCollector) -> None:
    if ("restart" in reaction.names) == ("run" in reaction.names):
        report.say(
            reaction.mark,
            msg("event {event} needs exactly one of restart and run", event=event),
            msg("name a resource, or a command"),
        )
    for group in reaction.value("groups", ()):
        if _check_group_exists(event, group, groups, report) and "restart" in reaction:
            _check_exists(
                reaction["restart"],
                groups.record(group.value).record("resources").names,
                msg(
                    "event {event}: group {group} has no resource {resource}",
                    event=event,
                    group=group.value,
                    resource=quoted(reaction.value("restart")),
                ),
                report,
            )


def _check_group_exists(event: str, group: LocatedValue, groups: ParsedSection, report: ProblemCollector) -> bool:
    problem = msg("event {event}: there is no group {group}", event=event, group=quoted(group.value))
    return _check_exists(group, groups.names, problem, report)


def _check_exists(found: LocatedValue, names: Iterable[str], problem: str, report: ProblemCollector) -> bool:
    """Report an error unless the value is one of `names`. Return whether it is."""
    known = list(names)
    if found.value not in known:
        near = closest_match(found.value, known)
        report.say(
            found.mark,
            problem,
            msg("did you mean '{near}'?", near=near)
            if near
            else msg("there are: {known}", known=", ".join(known) or msg("none")),
        )
    return found.value in known


def build(given: ParsedSection) -> dict[str, ClusterLink]:
    return {
        name: ClusterLink(
            name,
            str(link.value("key_file")),
            _unique_strings(link.value("addresses", ())),
            link.value("port", PORT),
            _unique_strings(link.value("listen", ())),
            {
                event: Trigger(str(spec.value("group")), str(spec.value("when", "online")))
                for event, spec in link.record("send").records()
            },
            {
                event: Reaction(
                    _unique_strings(spec.value("groups")), str(spec.value("restart", "")), str(spec.value("run", ""))
                )
                for event, spec in link.record("receive").records()
            },
        )
        for name, link in given.records()
    }


def _unique_strings(items: Iterable[Any]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(str(item.value) for item in items))
