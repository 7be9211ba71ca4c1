"""The joining host's side of the join protocol. Nothing is written before the operator confirms."""

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.joining import secrets_and_pools_transfer
from sundog.joining.admission import JoiningHost
from sundog.joining.config_install import StagedInstall
from sundog.joining.json_connection import JoinConnection, JoinConnectionLost, printable_field
from sundog.joining.node_paths import NodePaths
from sundog.messages import msg
from sundog.records import dataclass
from sundog.resource import parameters

_REPLY_TIMEOUT_S = 300.0  # the other host reads the configuration, which may be large
_OTHER_JOINERS_TIMEOUT_S = 1200.0
_APPLY_TIMEOUT_S = 900.0


class NotJoined(SundogError):
    """The inviting host or the local operator refused the join."""


@dataclass(frozen=True)
class JoinOffer:
    """The cluster that this host would join, and the name and addresses that it would have as a node."""

    cluster: str
    nodes: tuple[str, ...]
    node: str
    addresses: tuple[str, ...]
    lacks_tie_breaker: bool = False  # this host would be the second node, and cluster.yaml does not accept that


def join_cluster(
    connection: JoinConnection,
    joiner: JoiningHost,
    places: NodePaths,
    confirm: Callable[[JoinOffer], bool],
    report: Callable[[str], None],
    accept_no_tie_breaker: Callable[[], bool],
) -> Cluster:
    """Join a cluster over an authenticated connection, and return the configuration that includes this host.

    `confirm` and `accept_no_tie_breaker` ask the operator, and `report` reports the reason for a delay. Raises
    NotJoined, `JoinConnectionLost`, SundogError.
    """
    connection.send(host=replace(joiner, clock=time.time()).plain())
    reply = _require_ok(connection.receive(_REPLY_TIMEOUT_S))
    offer = JoinOffer(
        printable_field(reply, "cluster"),
        _read_names(reply, "nodes"),
        printable_field(reply, "node"),
        _read_names(reply, "addresses"),
        reply.get("lacks_tie_breaker") is True,
    )
    if (joiner.site or joiner.votes is not None) and "site" not in reply:
        connection.send(joins=False)
        raise NotJoined(
            msg("the inviting host knows neither --site nor --votes"), msg("install the same version on both hosts")
        )
    if not confirm(offer):
        connection.send(joins=False)
        raise NotJoined(
            msg("this host has not joined cluster {cluster}, and nothing was written", cluster=offer.cluster)
        )
    connection.send(joins=True, no_tie_breaker=offer.lacks_tie_breaker and accept_no_tie_breaker())
    payload = connection.receive(_REPLY_TIMEOUT_S)
    if "waits" in payload:
        report(
            msg(
                "Waiting for {count} more host(s) to join with this code; Ctrl-C cancels.",
                count=printable_field(payload, "waits"),
            )
        )
        payload = connection.receive(_OTHER_JOINERS_TIMEOUT_S)
    if "source" not in payload:
        _require_ok(payload)
    try:
        source = str(payload["source"])
        files = {str(name): str(text) for name, text in payload["files"].items()}
        key_file = str(payload["key_file"])
        key = str(payload["key"]).encode("ascii")
    except (KeyError, AttributeError, UnicodeEncodeError):
        raise JoinConnectionLost(msg("the other host does not follow Sundog's join protocol")) from None
    cluster = parse(source, name="cluster.yaml", types=parameters(), files=files)
    try:
        staged = StagedInstall(key_file, key, source, files, places.etc)
    except SundogError:
        connection.send(ok=False)
        raise
    try:
        connection.send(ok=True)
        _require_ok(connection.receive(_APPLY_TIMEOUT_S))
    except JoinConnectionLost as error:
        staged.abort()
        raise JoinConnectionLost(
            msg("{what}; nothing was written here, but the cluster may already list this host", what=error.what),
            msg("join again; an existing entry does not prevent that"),
        ) from None
    except BaseException:
        staged.abort()
        raise
    staged.commit()
    secrets_and_pools_transfer.store_state(payload, places)
    return cluster


def _require_ok(reply: dict[str, Any]) -> dict[str, Any]:
    if reply.get("ok") is not True:
        raise NotJoined(
            printable_field(reply, "error") or msg("the other host gave no reason"), printable_field(reply, "remedy")
        )
    return reply


def _read_names(reply: dict[str, Any], key: str) -> tuple[str, ...]:
    names = reply.get(key)
    return tuple(printable_field({"": name}, "") for name in names) if isinstance(names, list) else ()
