"""The joining host's side of the join protocol. Nothing is written before the operator confirms."""

import time
from dataclasses import dataclass, replace
from typing import Any, Callable

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.joining import extras
from sundog.joining.guest import Guest
from sundog.joining.laying import Laying
from sundog.joining.line import Line, LineLost, told
from sundog.joining.places import Places
from sundog.resource import parameters

_ANSWERS_WITHIN_S = 300.0  # the other host reads the configuration, which may be large
_OTHERS_WITHIN_S = 1200.0
_APPLIES_WITHIN_S = 900.0


class NotJoined(SundogError):
    """The inviting host or the local operator refused the join."""


@dataclass(frozen=True)
class Offer:
    """The cluster that this host would join, and the name and addresses that it would have as a node."""

    cluster: str
    nodes: tuple[str, ...]
    node: str
    addresses: tuple[str, ...]


def enter(
    connection: Line, joiner: Guest, places: Places, confirm: Callable[[Offer], bool], report: Callable[[str], None]
) -> Cluster:
    """Join a cluster over an authenticated connection, and return the configuration that includes this host.

    `confirm` asks the operator, and `report` reports the reason for a delay. Raises NotJoined, `LineLost`, SundogError.
    """
    connection.say(host=replace(joiner, clock=time.time()).plain())
    reply = _agreed(connection.hear(_ANSWERS_WITHIN_S))
    offer = Offer(told(reply, "cluster"), _names(reply, "nodes"), told(reply, "node"), _names(reply, "addresses"))
    if not confirm(offer):
        connection.say(joins=False)
        raise NotJoined(f"this host has not joined cluster {offer.cluster}, and nothing was written")
    connection.say(joins=True)
    payload = connection.hear(_ANSWERS_WITHIN_S)
    if "waits" in payload:
        report(f"Waiting for {told(payload, 'waits')} more to join with this code; Ctrl-C cancels.")
        payload = connection.hear(_OTHERS_WITHIN_S)
    if "source" not in payload:
        _agreed(payload)
    try:
        source = str(payload["source"])
        files = {str(name): str(text) for name, text in payload["files"].items()}
        key_file = str(payload["key_file"])
        key = str(payload["key"]).encode("ascii")
    except (KeyError, AttributeError, UnicodeEncodeError):
        raise LineLost("the other host does not follow Sundog's join protocol") from None
    cluster = parse(source, name="cluster.yaml", types=parameters(), files=files)
    try:
        staged = Laying(key_file, key, source, files, places.etc)
    except SundogError:
        connection.say(ok=False)
        raise
    try:
        connection.say(ok=True)
        _agreed(connection.hear(_APPLIES_WITHIN_S))
    except LineLost as error:
        staged.drop()
        raise LineLost(
            f"{error.what}; nothing was written here, but the cluster may already list this host",
            "join again; an existing entry does not prevent that",
        ) from None
    except BaseException:
        staged.drop()
        raise
    staged.settle()
    extras.store(payload, places)
    return cluster


def _agreed(reply: dict[str, Any]) -> dict[str, Any]:
    if reply.get("ok") is not True:
        raise NotJoined(told(reply, "error") or "the other host gave no reason", told(reply, "remedy"))
    return reply


def _names(reply: dict[str, Any], key: str) -> tuple[str, ...]:
    names = reply.get(key)
    return tuple(told({"": name}, "") for name in names) if isinstance(names, list) else ()
