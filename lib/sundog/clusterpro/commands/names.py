"""Finds servers, groups, resources and monitors by their former names or by Sundog's."""

from collections.abc import Mapping, Sequence
from typing import Any

from sundog.clusterpro.object_kinds import label_kind
from sundog.control.client import Control, Refused
from sundog.control.operation_table import UNSUPPORTED
from sundog.errors import SundogError
from sundog.messages import msg

#: An object of the reply to `clusterpro-names`; see control/replies/clusterpro.py.
Named = Mapping[str, Any]


class NameTable:
    """The objects of the cluster. Each lookup raises SundogError with the code `unknown-KIND`."""

    def __init__(self, control: Control) -> None:
        try:
            reply = control.ask(op="clusterpro-names")
        except Refused as refused:
            if refused.code == UNSUPPORTED:
                raise SundogError(
                    msg("the clp commands are not available, because another cluster manager runs this cluster"),
                    msg("use 'sundog status' and 'sundog group'"),
                    code=UNSUPPORTED,
                ) from None
            raise
        self.cluster: str = reply["cluster"]
        self.node: str = reply["node"]
        self.servers: Sequence[Named] = reply["servers"]
        self.heartbeats: Sequence[Named] = reply["heartbeats"]
        self.groups: Sequence[Named] = reply["groups"]
        self.resources: Sequence[Named] = reply["resources"]
        self.monitors: Sequence[Named] = reply["monitors"]
        self.remote_clusters: Mapping[str, list[str]] = reply["remote_clusters"]

    def find_node(self, name: str) -> str:
        """Return the node that has this name or address. An empty name stands for this node."""
        if not name:
            return self.node
        for server in self.servers:
            if name in server["addresses"]:
                return str(server["node"])
        spellings = (name, name.lower(), name.partition(".")[0])
        known = {text for server in self.servers for text in (server["name"], *server["targets"])}
        return str(find("server", self.servers, next((text for text in spellings if text in known), name))["node"])

    def server_name(self, node: str) -> str:
        return next((str(server["name"]) for server in self.servers if server["node"] == node), node)

    def group_name(self, group: str) -> str:
        return next((str(entry["name"]) for entry in self.groups if entry["group"] == group), group)


def find(kind: str, objects: Sequence[Named], name: str) -> Named:
    """Return the object with this former name, else with this Sundog name. GROUP may be left out of GROUP.NAME."""
    matches = (
        [entry for entry in objects if entry["name"] == name]
        or [entry for entry in objects if name in entry["targets"]]
        or [entry for entry in objects if any(target.endswith(f".{name}") for target in entry["targets"])]
    )
    if len(matches) == 1:
        return matches[0]
    choices = ", ".join(entry["name"] for entry in (matches or objects)[:20]) or msg("none")
    singular, plural = label_kind(kind)
    if matches:
        problem = msg("{count} {kinds} are named {name}", count=len(matches), kinds=plural, name=name)
    else:
        problem = msg("there is no {kind} {name}", kind=singular, name=name)
    raise SundogError(problem, msg("the choices are: {choices}", choices=choices), code=f"unknown-{kind}")
