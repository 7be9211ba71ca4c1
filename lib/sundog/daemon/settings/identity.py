"""Which node this host is, by its name, and the cluster's key: as they were when this boot first had them.

A host that is renamed, or whose key file is spoilt, while it serves would not get its coordinator back after a restart,
and the end of its lease would reset it. So the name and the key of this boot stay in force, and an operator is told
until it is mended. /var/run is emptied at boot.
"""

import contextlib
import os
from typing import Callable, Optional, TypeVar

from sundog.config.install import write_whole
from sundog.config.model import Cluster
from sundog.errors import ConfigProblem
from sundog.link.key import Key, accepted, load_key, must_be_ours, written

Found = TypeVar("Found")

RESTART = "svcadm restart sundog/coordinator"


def own_name(cluster: Cluster) -> str:
    """Which of the cluster's nodes this host is: by its name. Raises ConfigProblem."""
    if cluster.single:
        return cluster.name
    host = os.uname().nodename
    for name in (host, host.split(".")[0]):
        if name in cluster.nodes:
            return name
    raise ConfigProblem(
        f"this host is called {host}, the cluster has the nodes {', '.join(cluster.nodes)}",
        "add it to nodes in /etc/sundog/cluster.yaml, or correct the host's name",
    )


class Identity:
    """`runs`: whether anything runs here, for which another name or key would be the end. `name`: not the host's own.

    Raises ConfigProblem where the host is no node, or the key is not to be had, and this boot has not known better.
    """

    def __init__(self, folder: str, cluster: Cluster, runs: Callable[[], bool], name: Optional[str] = None) -> None:
        self._given = name
        kept_name = os.path.join(folder, "name")
        kept_key = os.path.join(folder, "key")
        self.name = _decided(lambda: self._name(cluster), _name_in(kept_name, cluster), runs)
        if cluster.single and not os.path.lexists(cluster.key_file):
            write_whole(cluster.key_file, written(os.urandom(32)), 0o600)  # no other host has to share it
        # One that accepts ours as well is the next step of a change that all nodes make.
        self.key = _decided(
            lambda: load_key(cluster.key_file), _key_in(kept_key), runs, lambda kept, found: kept in accepted(found)
        )
        write_whole(kept_name, self.name.encode(), 0o600)
        write_whole(kept_key, written(self.key), 0o600)

    def _name(self, cluster: Cluster) -> str:
        return self._given or own_name(cluster)

    def troubles(self, cluster: Cluster) -> list[str]:
        """What would keep this host out of the cluster after its next boot, each with its remedy."""
        return [text for text in (self._trouble_of_name(cluster), self._trouble_of_key(cluster.key_file)) if text]

    def _trouble_of_name(self, cluster: Cluster) -> str:
        try:
            found = self._name(cluster)
        except ConfigProblem as error:
            return f"{error.what}; it goes on as {self.name} until it boots again: {error.remedy}"
        return (
            ""
            if found == self.name
            else f"this host is called {found} now, and goes on as {self.name} until it boots again: correct its name"
        )

    def _trouble_of_key(self, path: str) -> str:
        goes_on = "the key of this boot stays in force, and the coordinator does not start after the next"
        try:
            found = load_key(path)
            if accepted(found) != accepted(self.key) and (self.key in accepted(found)):
                return f"key file {path} has changed, and counts when the coordinator starts again: {RESTART}"
            if found != self.key:
                return (
                    f"key file {path}: it holds another key; the key of this boot stays in force until the next: "
                    "put the cluster's back"
                )
        except ConfigProblem as error:
            return f"{error.what}; {goes_on}: {error.remedy}"
        try:
            must_be_ours(path)
        except ConfigProblem as error:
            return f"{error.what}: {error.remedy}"
        return ""


def _decided(
    find: Callable[[], Found],
    kept: Optional[Found],
    runs: Callable[[], bool],
    follows: Callable[[Found, Found], bool] = lambda kept, found: kept == found,
) -> Found:
    """What is found now; what was `kept` where that is nothing good, or where something runs here and what is found
    does not follow on it."""
    try:
        found = find()
    except ConfigProblem:
        if kept is None:
            raise
        return kept
    return kept if kept is not None and not follows(kept, found) and runs() else found


def _name_in(path: str, cluster: Cluster) -> Optional[str]:
    with contextlib.suppress(OSError, UnicodeDecodeError), open(path, encoding="utf-8") as file:
        name = file.read()
        return name if name in cluster.nodes else None
    return None


def _key_in(path: str) -> Optional[Key]:
    with contextlib.suppress(ConfigProblem):
        return load_key(path)
    return None
