"""Opens a backup, and checks that it is complete and belongs to this host. This module changes nothing."""

import os
import re
import socket
from collections.abc import Collection
from typing import NamedTuple

from sundog import platforms
from sundog._cautions import stopping_groups
from sundog.backup import envelope, included_files, user_attr_rights
from sundog.backup.contents import KEY, BackupContents, from_json
from sundog.backup.envelope import BadBackup
from sundog.config.install import DIRECTORY, FILE, path_inside
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.control.client import STOP_COMMAND
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.net.key_files import ClusterKey, accepted_keys, parse_key
from sundog.resource import parameters
from sundog.secret.store import SecretStore
from sundog.system.run import Run
from sundog.text import shorten
from sundog.units import DEGRADED, RUNNING

#: The value of --force that allows a host which has none of its node's addresses.
ADDRESSES = "addresses"
_GENUINE = msg("use a backup that 'sundog backup' has written")


class OtherCluster(SundogError):
    """The backup is not of the cluster that this host belongs to."""


class HostActive(SundogError):
    """A coordinator or a group runs on this host."""


class Backup(NamedTuple):
    """An opened backup. `key` is None for a host in single mode that has never been started."""

    contents: BackupContents
    cluster: Cluster
    key: ClusterKey | None

    def data_by_path(self) -> dict[str, bytes]:
        store = SecretStore()
        secrets = {
            store.path(name): update.value.encode()
            for name, update in self.contents.secrets.items()
            if update.value is not None
        }
        return {**{host_file.path: host_file.data for host_file in self.contents.host_files}, **secrets}


def open_backup(raw: bytes, passphrase: str, path: str) -> Backup:
    """Decrypt and validate the bytes from `envelope.read`. Raises WrongPassphrase, BadBackup, SundogError."""
    contents = from_json(envelope.unseal(raw, passphrase, path), path)
    try:
        for name in contents.files:
            path_inside(DIRECTORY, name)
        cluster = parse(contents.source, name=FILE, types=parameters(), files=contents.files)
        keys = [parse_key(file.data, file.path) for file in contents.host_files if file.kind == KEY]
    except ConfigProblem as error:
        raise BadBackup(
            msg(
                "{path}, written by Sundog {release}, has an invalid configuration: {what}",
                path=path,
                release=contents.release,
                what=error.what,
            ),
            error.remedy,
        ) from None
    if contents.cluster != cluster.name or not (keys or cluster.single):
        raise BadBackup(msg("{path} has malformed contents", path=path), _GENUINE)
    _check_entries(contents, cluster, path)
    return Backup(contents, cluster, keys[0] if keys else None)


def _check_entries(contents: BackupContents, cluster: Cluster, path: str) -> None:
    """Check that the backup has only files that its own configuration references, and only Sundog's rights."""
    console = next((file.data for file in contents.host_files if file.path == included_files.CONSOLE_SETTINGS), b"")
    allowed = included_files.referenced_files(cluster, console.decode("utf-8-sig", "replace"))
    pools = {pool for group in cluster.groups.values() for pool in group.pools}
    strays = [
        file.path
        for file in contents.host_files
        if allowed.pop(file.path, None) != file.kind or included_files.is_system(file.path) or "\0" in file.path
    ]
    strays += sorted(contents.files.keys() - cluster.files.keys()) + sorted(contents.pools.keys() ^ pools)
    if strays:
        raise BadBackup(
            msg("{path} has an entry outside the allowed places: {entry!r}", path=path, entry=shorten(strays[0], 200)),
            _GENUINE,
        )
    if not all(map(user_attr_rights.is_valid, contents.rights)):
        raise BadBackup(msg("{path} grants rights that are not Sundog's", path=path), _GENUINE)


def node_name(cluster: Cluster, force: Collection[str]) -> str:
    """Return this host's node name. Raises OtherCluster."""
    if cluster.single:
        return cluster.name
    host = os.uname().nodename.split(".")[0]
    if host not in cluster.nodes:
        raise OtherCluster(
            msg(
                "the backup is of another cluster: {cluster} has the nodes {nodes}, and this host is {host}",
                cluster=cluster.name,
                nodes=", ".join(cluster.nodes),
                host=host,
            ),
            msg("use this cluster's backup, or give the host the name of the node that it replaces"),
        )
    addresses = cluster.nodes[host].addresses
    if addresses and ADDRESSES not in force and not any(map(_is_local_address, addresses)):
        raise OtherCluster(
            msg(
                "the backup may be of another cluster: node {host} of {cluster} has the addresses {addresses}, "
                "and this host has none of them",
                host=host,
                cluster=cluster.name,
                addresses=", ".join(addresses),
            ),
            msg(
                "configure them; or use --force {option}, and correct cluster.yaml after the restore", option=ADDRESSES
            ),
        )
    return host


def _is_local_address(address: str) -> bool:
    try:
        with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
    except OSError:
        return False
    return True


def require_same_cluster(backup: Backup, configuration: bytes | None, key_text: bytes | None) -> bool:
    """Compare with the host's cluster.yaml and key file, either of which may be damaged.

    Returns whether the host has the key already. Raises OtherCluster.
    """
    cluster = backup.cluster
    match = re.search(rb"""(?m)^['"]?cluster['"]? *: *['"]?([\w-]+)""", configuration or b"")
    if match and match[1].decode() != cluster.name:
        raise OtherCluster(
            msg(
                "the backup is of another cluster: it is of {cluster}, and this host belongs to {other}",
                cluster=cluster.name,
                other=match[1].decode(),
            ),
            msg(
                "use a backup of {other}; if the host has left that cluster for good, remove what is in "
                "{directory} and /var/sundog",
                other=match[1].decode(),
                directory=DIRECTORY,
            ),
        )
    try:
        host_key = parse_key(key_text or b"", cluster.key_file)
    except ConfigProblem:
        return False
    if backup.key is not None and set(accepted_keys(host_key)).isdisjoint(accepted_keys(backup.key)):
        raise OtherCluster(
            msg(
                "the backup is of another cluster, or older than a change of the key: {key_file} holds another key",
                key_file=cluster.key_file,
            ),
            msg(
                "use the right backup; to restore this one all the same, move {key_file} away",
                key_file=cluster.key_file,
            ),
        )
    return True


def require_inactive(coordinator_runs: bool, run: Run) -> None:
    """Raise HostActive if a coordinator or a resource runs on this host. May also raise SundogError."""
    platform = platforms.current()
    if coordinator_runs:
        stop_command = STOP_COMMAND if platform.has_cluster_mode else platform.commands.stop("sundog")
        raise HostActive(
            msg("this host is a running member of the cluster"),
            stopping_groups(
                msg(
                    "use 'sundog apply' to change a running cluster; to restore, first run: {stop_command}",
                    stop_command=stop_command,
                )
            ),
        )
    manager = platform.make_service_manager(run)
    # An instance whose name is of an earlier release has that name in place of a group, and no resource.
    active = [
        manager.name_of(unit) if unit.resource else unit.group
        for unit, status in sorted(manager.states().items(), key=lambda item: not item[0].resource)
        if status.in_transition or status.state in (RUNNING, DEGRADED)
    ]
    if active:
        raise HostActive(
            msg("a resource of the cluster is running on this host: {resource}", resource=active[0]),
            msg("stop its group, or reboot the host with Sundog disabled"),
        )
