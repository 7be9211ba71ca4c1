"""Reads this node's cluster.yaml and validates edits of it, for the commands that change the configuration.

This module is slow to import. A command that also has read-only subcommands imports it inside the function that edits.
"""

import os
from functools import partial
from pathlib import Path

from sundog.cli.parts.command_context import Session
from sundog.config.install import DIRECTORY
from sundog.config.load import ValidationResult, read_referenced_file, read_text_file, require_valid, validate
from sundog.config.membership_edits import CannotEdit
from sundog.config.model import Cluster, DiskHolder, PassiveHolder
from sundog.config.risks import NO_HOST_FACTS, find_unaccepted_risks
from sundog.config.validation_errors import WARNING
from sundog.messages import msg
from sundog.terminal.vocabulary import word


def path() -> str:
    return os.path.join(DIRECTORY, "cluster.yaml")


def load_from_disk() -> Cluster:
    """Load this node's cluster.yaml, which an earlier version may have stored. Raises ConfigError."""
    return require_valid(examine_text(read_text_file(Path(path())), path(), in_force=True))


def load_active(session: Session) -> Cluster:
    """Load this node's cluster.yaml, which must be the active configuration. Raises ConfigError, CannotEdit."""
    cluster = load_from_disk()
    if cluster.digest != session.control.quorum()["config_digest"]:
        raise CannotEdit(
            msg("{path} is not the active configuration", path=path()),
            msg("apply it with 'sundog apply' first, or restore the active one"),
        )
    return cluster


def parse_with_nodes(old: Cluster, text: str, nodes: set[str]) -> Cluster:
    """Parse the edited text, which must have exactly these nodes. Raises ConfigError, CannotEdit."""
    cluster = _parse_change(old, text)
    if set(cluster.nodes) != nodes:
        raise CannotEdit(
            msg("the nodes section has a layout that this command cannot edit"),
            msg("edit the file by hand, and run 'sundog apply'"),
        )
    return cluster


def parse_with_quorum_devices(old: Cluster, text: str, holders: set[str]) -> Cluster:
    """Parse the edited text, which must have exactly these quorum devices. Raises ConfigError, CannotEdit."""
    cluster = _parse_change(old, text)
    if set(cluster.holders) != holders:
        raise CannotEdit(
            msg("{path}: the quorum section has a layout that this command cannot edit", path=path()),
            msg("edit quorum.holders by hand, and run 'sundog apply'"),
        )
    return cluster


def require_usable_disk(cluster: Cluster, holder: PassiveHolder) -> None:
    """Check that a quorum disk which this host can see is able to vote. Raises DiskUnusable, DiskFailed, CannotEdit."""
    here = os.uname().nodename.split(".")[0]
    if not isinstance(holder, DiskHolder) or not os.path.exists(holder.on(here)):
        return
    device = holder.on(here)
    from sundog.net.key_files import load_key
    from sundog.quorum.disk import init_disk

    key = load_key(cluster.key_file)
    init_disk.require_usable(device, cluster.name, tuple(cluster.nodes), key)
    store_id = init_disk.read_store_id(device, cluster.name, key)
    for other in cluster.holders.values():
        if (
            store_id
            and other != holder
            and isinstance(other, DiskHolder)
            and other.is_attached_to(here)
            and init_disk.read_store_id(other.on(here), cluster.name, key) == store_id
        ):
            raise CannotEdit(
                msg(
                    "{device} is the same partition as {other_device}, which votes as {other}",
                    device=device,
                    other_device=other.on(here),
                    other=other.name,
                ),
                msg("choose one on another disk; 'format' lists the disks, and stmsboot(8) joins their paths"),
            )


def _parse_change(old: Cluster, text: str) -> Cluster:
    return require_valid(examine_text(text, msg("{path} as changed", path=path()), active=old))


def examine_text(text: str, name: str, in_force: bool = False, active: Cluster | None = None) -> ValidationResult:
    """Validate a configuration whose files are in the directory of the active one."""
    from sundog.resource import parameters

    fetch = partial(read_referenced_file, DIRECTORY)
    return validate(text, name=name, types=parameters(), fetch=fetch, in_force=in_force, active=active)


def new_warnings(old: Cluster, new: Cluster) -> list[str]:
    """Return the warnings and risks that `new` has and `old` has not, such as the lack of a tie-breaker."""
    before, after = (
        [
            msg(
                "{severity}: {text}; {remedy}",
                severity=word(warning.severity),
                text=warning.text,
                remedy=warning.remedy,
            )
            for warning in examine_text(cluster.source, "").problems
            if warning.severity == WARNING
        ]
        + [msg("risk: {text}", text=risk.text) for risk in find_unaccepted_risks(cluster, NO_HOST_FACTS)]
        for cluster in (old, new)
    )
    return [warning for warning in after if warning not in before]
