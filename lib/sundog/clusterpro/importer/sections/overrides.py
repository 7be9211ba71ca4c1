"""Accounts for the parameters that a resource or monitor sets for a single server."""

from sundog.clusterpro.importer.draft import Draft, display_name
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.messages import msg


def convert_overrides(draft: Draft, owner: Element, path: KeyPath) -> None:
    """In Sundog all nodes have the same parameters. A server's own value needs a person, unless it is the
    common one.
    """
    for server in owner.all("server"):
        if not _matches_common(server, owner):
            text = msg(
                "{server} has its own parameters, and Sundog has one set for all nodes", server=display_name(server.key)
            )
            action = msg(
                "make the nodes alike, for example with 'dladm rename-link', or use a script that tests the node"
            )
            draft.add_todo("per-server-value", server, path, text, action)


def _matches_common(override: Element, common: Element) -> bool:
    """Compare two trees, and give each value that is the same in both the outcome of the common one."""
    if not override.children:
        if override.text and override.text != common.text:
            return False
        override.outcome = common.outcome
        return True
    counterparts = {(child.tag, child.key): child for child in common.children}
    results = [
        (child.tag, child.key) in counterparts and _matches_common(child, counterparts[child.tag, child.key])
        for child in override.children
    ]
    return all(results)
