"""Determines this host's node name and the cluster key, and keeps both until the next boot.

If a host is renamed or its key file is damaged while it runs groups, a restarted coordinator could not rejoin the
cluster, and the host would reset itself when its lease expired. The coordinator therefore saves the name and the key in
/var/run, which is emptied at boot. It keeps using them, and warns the operator until the problem is fixed.
"""

import contextlib
import os
from collections.abc import Callable

from sundog import platforms, runtime
from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.net.key_files import ClusterKey, accepted_keys, format_key_file, load_key, require_trusted_owner


def local_node_name(cluster: Cluster) -> str:
    """Return the node whose name is this host's name. Raises ConfigProblem."""
    if cluster.single:
        return cluster.name
    host = os.uname().nodename
    for name in (host, host.split(".")[0]):
        if name in cluster.nodes:
            return name
    raise ConfigProblem(
        msg("this host is called {host}, the cluster has the nodes {nodes}", host=host, nodes=", ".join(cluster.nodes)),
        msg("add it to nodes in /etc/sundog/cluster.yaml, or correct the host's name"),
    )


class NodeIdentity:
    """The node name and the cluster key that this coordinator uses.

    `runs` returns whether any group is active here; such a group would not survive a different name or key. `name`
    overrides the host's name. Raises ConfigProblem if the host is not a node or the key cannot be read, and no value
    was saved earlier in this boot.
    """

    def __init__(self, folder: str, cluster: Cluster, runs: Callable[[], bool], name: str | None = None) -> None:
        self._name_override = name
        name_path = os.path.join(folder, "name")
        key_path = os.path.join(folder, "key")
        self.name = _choose_value(lambda: self._current_name(cluster), _read_saved_name(name_path, cluster), runs)
        if cluster.single and not os.path.lexists(cluster.key_file):
            write_atomically(
                cluster.key_file, format_key_file(runtime.current().random_bytes(32)), 0o600
            )  # no other host has to share it
        # A new key that also accepts the saved one is the next step of a cluster-wide key change.
        self.key = _choose_value(
            lambda: load_key(cluster.key_file),
            _read_saved_key(key_path),
            runs,
            lambda kept, found: kept in accepted_keys(found),
        )
        write_atomically(name_path, self.name.encode(), 0o600)
        write_atomically(key_path, format_key_file(self.key), 0o600)

    def _current_name(self, cluster: Cluster) -> str:
        return self._name_override or local_node_name(cluster)

    def problems(self, cluster: Cluster) -> list[str]:
        """Return the problems that would keep this node out of the cluster after its next boot, each with
        its remedy.
        """
        return [text for text in (self._name_problem(cluster), self._key_problem(cluster.key_file)) if text]

    def _name_problem(self, cluster: Cluster) -> str:
        try:
            name = self._current_name(cluster)
        except ConfigProblem as error:
            return msg(
                "{what}; it continues as {name} until the next boot: {remedy}",
                what=error.what,
                name=self.name,
                remedy=error.remedy,
            )
        return (
            ""
            if name == self.name
            else msg(
                "this host is now called {host}, and continues as {node} until the next boot: correct its name",
                host=name,
                node=self.name,
            )
        )

    def _key_problem(self, path: str) -> str:
        consequence = msg("the current key stays in use, but the coordinator may not start after the next boot")
        try:
            key = load_key(path)
            if accepted_keys(key) != accepted_keys(self.key) and (self.key in accepted_keys(key)):
                commands = platforms.current().commands
                restart = commands.restart(commands.short_daemon_name("coordinator"))
                return msg(
                    "key file {path} has changed, and takes effect when the coordinator restarts: {restart}; "
                    "a key that the other nodes lack cuts this node off, so use 'sundog key change'",
                    path=path,
                    restart=restart,
                )
            if key != self.key:
                return msg(
                    "key file {path}: contains a different key; the current key stays in use until the "
                    "next boot: restore the cluster's key",
                    path=path,
                )
        except ConfigProblem as error:
            return msg("{what}; {consequence}: {remedy}", what=error.what, consequence=consequence, remedy=error.remedy)
        try:
            require_trusted_owner(path)
        except ConfigProblem as error:
            return msg("{what}: {remedy}", what=error.what, remedy=error.remedy)
        return ""


def _choose_value[Value](
    find: Callable[[], Value],
    saved: Value | None,
    runs: Callable[[], bool],
    is_successor: Callable[[Value, Value], bool] = lambda saved, current: saved == current,
) -> Value:
    """Return the current value from `find`, or the value that was saved earlier in this boot.

    The saved value wins if `find` fails, or if groups are active here and the current value is not a valid successor.
    """
    try:
        current = find()
    except ConfigProblem:
        if saved is None:
            raise
        return saved
    return saved if saved is not None and not is_successor(saved, current) and runs() else current


def _read_saved_name(path: str, cluster: Cluster) -> str | None:
    with contextlib.suppress(OSError, UnicodeDecodeError), open(path, encoding="utf-8") as file:
        name = file.read()
        return name if name in cluster.nodes else None
    return None


def _read_saved_key(path: str) -> ClusterKey | None:
    with contextlib.suppress(ConfigProblem):
        return load_key(path)
    return None
