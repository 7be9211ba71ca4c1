"""Queries other nodes directly, for root on a node whose coordinator is down or outside the cluster."""

import os
from collections.abc import Mapping
from typing import Any

from sundog import runtime
from sundog.control.client import CLUSTER_FILE, CONTROL
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg

TIMEOUT_S = 3.0


def can_query_peers(control: str) -> bool:
    """Return whether other nodes can be queried.

    A non-default socket may belong to another cluster than /etc/sundog.
    """
    return control == CONTROL and os.geteuid() == 0 and os.path.exists(CLUSTER_FILE)


def fetch_status(node: str = "") -> Answer:
    """Return the status of `node` or, by default, of the first node that has a leader. Raises SundogError."""

    from sundog.peer_requests import load_peer_client

    peers = load_peer_client(CLUSTER_FILE, message_ids=True)
    request = {"op": "status"}
    run = runtime.current().run_loop
    if node:
        reply = run(peers.ask(node, request, TIMEOUT_S))
    else:
        _, reply = run(peers.ask_any(request, lambda answer: is_in_cluster(answer["status"]), TIMEOUT_S))
    return dict(reply["status"])


def fetch_member_status(control: str) -> Answer | None:
    """Return the status of a node that is in the cluster, or None if there is none to be reached."""
    try:
        return fetch_status() if can_query_peers(control) else None
    except SundogError:
        return None


def is_in_cluster(status: Mapping[str, Any]) -> bool:
    return bool(status.get("leader")) and status["nodes"].get(status["node"], {}).get("state") != "out"


def query_all_peers(control: str, request: Mapping[str, Any]) -> dict[str, Answer]:
    """Return the replies of the other nodes, or none if they cannot be queried."""
    if not can_query_peers(control):
        return {}

    from sundog.peer_requests import load_peer_client

    try:
        return runtime.current().run_loop(
            load_peer_client(CLUSTER_FILE, message_ids=True).ask_all(request, within_s=TIMEOUT_S)
        )
    except SundogError as error:
        return {msg("the other hosts"): {**error.answer(), "error": str(error)}}
