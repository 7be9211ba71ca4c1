"""Builds the state of all heartbeat links in the cluster, for `sundog link list`."""

from sundog.config.sections import heartbeat_links
from sundog.control.replies.quorum import LinkDirection, LinkMatrix
from sundog.core.lead import link_health
from sundog.core.messages.requests import QueryLinks
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.status import disk_heartbeats
from sundog.errors import NotPermitted

UNKNOWN = "unknown"


async def build_link_matrix(daemon: Coordinator) -> LinkMatrix:
    """Return the state of each link in each direction between every pair of nodes, and how long it has been silent.

    The leader learns this from the heartbeats of all nodes. Without a leader, this node knows only its own side, and
    the rest is unknown.
    """
    leader = daemon.node.leader
    reported: dict[str, dict[str, float]] = {}
    if leader is not None:
        try:
            reported = (await daemon.request(QueryLinks()))["silent"]
        except NotPermitted:
            leader = None
    rows: list[LinkDirection] = []
    for node in daemon.cluster.nodes:
        for peer in daemon.cluster.nodes:
            if node != peer:
                shared = (
                    *heartbeat_links.links_between(daemon.cluster, node, peer),
                    *disk_heartbeats.disk_links(daemon.cluster, node, peer),
                )
                rows += [_build_row(daemon, reported, node, peer, link) for link in shared]
    return {"leader": leader, "node": daemon.name, "links": rows}


def _build_row(
    daemon: Coordinator, reported: dict[str, dict[str, float]], node: str, peer: str, link: str
) -> LinkDirection:
    silent = daemon.node.links.silent_links(daemon.loop.time()) if node == daemon.name else reported.get(node, {})
    for_s = silent.get(f"{peer}/{link}")
    if node == daemon.name:
        state = _local_link_state(daemon, peer, link)
    elif node not in reported:
        state = UNKNOWN
    elif peer not in reported and peer != daemon.name:
        state = link_health.DOWN
    elif for_s is None and link.startswith(disk_heartbeats.DISK_PREFIX) and peer not in daemon.members():
        state = UNKNOWN  # a node without a lease writes no disk heartbeat
    else:
        state = link_health.UP if for_s is None else link_health.LOST
    if state == link_health.LOST and for_s is not None and for_s < 0:
        state = link_health.UNHEARD
    return {
        "from": peer,
        "to": node,
        "link": link,
        "state": state,
        "for_s": for_s if for_s is not None and for_s >= 0 else None,
    }


def _local_link_state(daemon: Coordinator, peer: str, link: str) -> str:
    """Return the state of a link from `peer` to this node, as this node sees it."""
    states = daemon.node.link_states(daemon.loop.time(), peer)
    state: str | None = states.get(link)
    if (
        link.startswith(disk_heartbeats.DISK_PREFIX)
        and state in (None, link_health.DOWN)
        and link_health.UP in states.values()
    ):
        return UNKNOWN  # the peer is heard on another link, and a disk heartbeat is not due, or only just
    return state or link_health.UNHEARD
