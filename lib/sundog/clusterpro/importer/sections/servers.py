"""Converts the cluster's name and its servers."""

from sundog.clusterpro.importer.draft import ASSUMED, TODO, Draft, display_name
from sundog.clusterpro.importer.elements import Element
from sundog.clusterpro.importer.names import Namespace
from sundog.config.fields import Address
from sundog.messages import msg

MAX_SERVERS = 32


def convert_servers(draft: Draft) -> dict[str, Element]:
    """Return the servers by name, in order of priority."""
    cluster = _convert_cluster_name(draft)
    servers = draft.index_by_name(draft.root.all("server"), "server", MAX_SERVERS)
    if not draft.root.all("server"):
        draft.add_fault("not-clusterpro", draft.root, msg("there is no server"), msg("is it clp.conf?"))
    ranks = {name: draft.read_number(server.child("priority"), MAX_SERVERS) for name, server in servers.items()}
    servers = {name: servers[name] for name in sorted(servers, key=ranks.__getitem__)}
    names = Namespace(servers)
    for name, server in servers.items():
        server.child("priority").mark_carried(("clusterpro", "servers"), msg("as the order of the nodes"))
        if len(servers) == 1:
            _convert_single_server(draft, server, cluster)
            continue
        host = name.partition(".")[0] if Address.objection(name) else name
        node = names.allocate(host, "node")
        draft.nodes[name] = node
        draft.set(("nodes", node, "addresses"), [], server)
        draft.record_name(server, ("nodes", node), "servers", node=node)
        if node != host:
            text = msg(
                "a node's name must be its host name, and Sundog does not accept {host}", host=display_name(host)
            )
            draft.add_note(
                TODO, "host-name", server, ("nodes", node), text, msg("rename the host to {node}", node=node)
            )
    return servers


def _convert_cluster_name(draft: Draft) -> str:
    element = draft.root.child("cluster/name")
    name = Namespace().allocate(element.text, "cluster")
    draft.set(("cluster",), name, element)
    draft.copy_comment(draft.root.child("cluster"), ("cluster",))
    if not element.text:
        draft.add_note(
            ASSUMED, "cluster-name", element, ("cluster",), msg("clp.conf names no cluster"), msg("choose a name")
        )
        return name
    draft.set(("clusterpro", "cluster"), display_name(element.text))
    if name == element.text:
        element.mark_carried(("cluster",))
    else:
        element.mark_changed(
            ("cluster",), msg("the name is {name}; the clp commands still show the old one", name=name)
        )
    return name


def _convert_single_server(draft: Draft, server: Element, cluster: str) -> None:
    draft.nodes[server.key] = cluster
    draft.set(("mode",), "single")
    draft.record_name(server, ("mode",), "servers", node=cluster)
    server.mark_changed(("mode",), msg("one server runs in single mode, where the node has the cluster's name"))
    for element in (*server.all("device"), *draft.root.all("heartbeat"), *draft.root.all("networkpartition")):
        element.mark_unsupported(msg("a single host has no heartbeats and no tie-breaker"))
