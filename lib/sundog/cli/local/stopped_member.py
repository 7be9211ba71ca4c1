"""Decides whether a change would last, on a host whose coordinator is stopped.

The ledger names the active configuration, and a coordinator that starts with other files returns to that one. The
exceptions are the offline changes, and every change on a cluster's only node.
"""

import contextlib
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from sundog import platforms, runtime
from sundog._cautions import stopping_groups
from sundog.backup import verify
from sundog.backup.ledger_and_vote_files import stored_configuration, stored_ledger
from sundog.config import offline_change
from sundog.config.diff import diff
from sundog.config.install import write_failure_hint
from sundog.config.load import load
from sundog.config.model import Cluster
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import NoDaemon
from sundog.core.lead import ledger_size
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.errors import SundogError
from sundog.joining.node_paths import NodePaths
from sundog.json_types import Answer
from sundog.messages import msg, strerror
from sundog.net.codec import measure_ledger
from sundog.net.key_files import load_key
from sundog.peer_requests import PeerClient
from sundog.resource import parameters
from sundog.secret.store import SecretVersion, parse_versions
from sundog.system.run import run


def prepare_installation(new: Cluster, may_stop: bool, comment: str) -> bool:
    """Check that the coordinator will keep `new`, and record the change for it. Raises SundogError.

    Return whether the other nodes need the same files.
    """
    paths = NodePaths()
    if not _has_run(paths):
        ledger_size.check_room(new, replace(new, groups={}), Ledger(format=formats.NEWEST), measure_ledger)
        return False
    base_digest = read_active_digest(paths)
    base = stored_configuration(base_digest, paths.var) or _load_installed(paths)
    answers = _ask_running_nodes([new] if base is None else [base, new], {"op": "quorum"})
    peers = {node: answer["quorum"] for node, answer in answers.items()}
    led = [peer["config_digest"] for peer in peers.values() if peer["leader"]]
    is_active = new.digest in (led or [base_digest, *(peer["config_digest"] for peer in peers.values())])
    if is_active or base is None or not (base_digest or led):
        _record(paths, None)
        return False
    _require_lasting(base, new, peers)
    author = current_user_label()
    _record(paths, offline_change.OfflineChange(base_digest, new.source, dict(new.files), author, comment, may_stop))
    return not offline_change.concerns_one_node(base, new)


def is_member_of_several(cluster: Cluster) -> bool:
    """Return whether this host has run with other nodes, which may change the configuration without it."""
    return len(cluster.nodes) > 1 and _has_run(NodePaths())


def _has_run(paths: NodePaths) -> bool:
    return os.path.exists(os.path.join(paths.var, "incarnation")) or bool(read_active_digest(paths))


def read_active_digest(paths: NodePaths) -> str:
    """Return the digest of the configuration that this host's ledger names, or "". Raises SundogError."""
    ledger = stored_ledger(paths.var)
    return "" if ledger is None else ledger.config_digest


def find_newest_secret(cluster: Cluster, name: str) -> SecretVersion | None:
    """Return the newest version of a secret on the nodes that run, which a change must supersede."""
    answers = _ask_running_nodes([cluster], {"op": "secret-offer", "versions": "{}"}).values()
    found = [answer["states"][name][0] for answer in answers if name in answer["states"]]
    return max((parse_versions({name: fields})[name] for fields in found), default=None)


def _require_lasting(base: Cluster, new: Cluster, peers: Mapping[str, Answer]) -> None:
    for node, peer in peers.items():
        if new.name == base.name and peer.get("local_digest", peer["config_digest"]) != new.digest:
            raise NoDaemon(
                msg("nothing was applied: no coordinator runs here, and {node} would undo this change", node=node),
                stopping_groups(
                    msg("apply the file on {node}; for an offline change, first disable every coordinator", node=node)
                ),
            )
    change = diff(base, new)
    is_kept = change.fixed or change.heartbeat_sections or offline_change.concerns_one_node(base, new)
    if not is_kept or (change.removed + change.changed and _has_active_resources()):
        raise NoDaemon(
            msg("nothing was applied: no coordinator runs here, and its next start would undo this change"),
            msg("run '{command}', and then apply the file", command=platforms.current().commands.enable_sundog()),
        )


def _has_active_resources() -> bool:
    try:
        verify.require_inactive(False, run)
    except verify.HostActive:
        return True
    return False


def _load_installed(paths: NodePaths) -> Cluster | None:
    with contextlib.suppress(SundogError):
        return load(paths.file, parameters())
    return None


def _ask_running_nodes(configurations: Sequence[Cluster], request: Mapping[str, Any]) -> dict[str, Answer]:
    """Return the replies of the nodes that answer, at the addresses of the first configuration that reaches any."""
    for cluster in configurations:
        with contextlib.suppress(SundogError):  # this host has no usable key
            answers = _ask_all(cluster, request) if len(cluster.nodes) > 1 else {}
            if answers:
                return answers
    return {}


def _ask_all(cluster: Cluster, request: Mapping[str, Any]) -> dict[str, Answer]:
    peers = PeerClient.without_heartbeats(
        lambda: cluster, os.uname().nodename.split(".")[0], load_key(cluster.key_file), message_ids=True
    )
    return {node: answer for node, answer in runtime.current().run_loop(peers.ask_all(request)).items() if answer["ok"]}


def _record(paths: NodePaths, change: offline_change.OfflineChange | None) -> None:
    try:
        if change is None:
            offline_change.discard(paths.var)
        else:
            offline_change.save(paths.var, change)
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=paths.var, error=strerror(error)), write_failure_hint(paths.var)
        ) from None
