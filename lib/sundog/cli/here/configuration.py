"""This host's copy of the configuration in force, for the commands that edit it.

It takes long to import: a command that also has subcommands that only look imports it where it edits.
"""

import os
from pathlib import Path

from sundog.cli.parts.session import Session
from sundog.config.edit import CannotEdit
from sundog.config.install import DIRECTORY, named
from sundog.config.load import Reading, examine, text_of
from sundog.config.model import Cluster, DiskHolder, PassiveHolder
from sundog.config.problems import WARNING, ConfigError
from sundog.config.survival import fragile


def path() -> str:
    return os.path.join(DIRECTORY, "cluster.yaml")


def on_disk() -> Cluster:
    """Raises ConfigError."""
    return read(text_of(Path(path())), path())


def in_force(session: Session) -> Cluster:
    """The configuration of the cluster, if that is what this host's file says. Raises ConfigError, CannotEdit."""
    found = on_disk()
    if found.digest != session.control.quorum()["config_digest"]:
        raise CannotEdit(f"{path()} is not the configuration in force", "sundog apply it first, or put the other back")
    return found


def of_nodes(text: str, nodes: set[str]) -> Cluster:
    """What was edited, if it has these nodes. Raises ConfigError, CannotEdit."""
    found = read(text, f"{path()} as changed")
    if set(found.nodes) != nodes:
        raise CannotEdit(
            "the nodes are written in a way that is not understood", "change the file by hand, and sundog apply it"
        )
    return found


def of_holders(text: str, holders: set[str]) -> Cluster:
    """What was edited, if it has these vote holders. Raises ConfigError, CannotEdit."""
    found = read(text, f"{path()} as changed")
    if set(found.holders) != holders:
        raise CannotEdit(
            f"{path()}: the quorum section is written in a way that is not understood",
            "change quorum.holders by hand, and sundog apply it",
        )
    return found


def must_be_usable(cluster: Cluster, holder: PassiveHolder) -> None:
    """Raises DiskUnusable, DiskFailed, CannotEdit for a partition that this host has and that would not vote."""
    here = os.uname().nodename.split(".")[0]
    if not isinstance(holder, DiskHolder) or not os.path.exists(holder.on(here)):
        return
    device = holder.on(here)
    from sundog.link.key import load_key
    from sundog.link.partition import initdisk

    key = load_key(cluster.key_file)
    initdisk.must_be_usable(device, cluster.name, tuple(cluster.nodes), key)
    life = initdisk.life(device, cluster.name, key)
    for other in cluster.holders.values():
        if (
            life
            and other != holder
            and isinstance(other, DiskHolder)
            and initdisk.life(other.on(here), cluster.name, key) == life
        ):
            raise CannotEdit(
                f"{device} is the same partition as {other.on(here)}, which votes as {other.name}",
                "choose one on another disk; 'format' lists the disks, and stmsboot(8) joins their paths",
            )


def read(text: str, name: str) -> Cluster:
    """A configuration with the files beside the one in force. Raises ConfigError."""
    reading = examined(text, name)
    if reading.cluster is None:
        raise ConfigError(reading.problems)
    return reading.cluster


def examined(text: str, name: str) -> Reading:
    from sundog.resource import parameters

    return examine(text, name=name, types=parameters(), fetch=lambda file: text_of(Path(named(DIRECTORY, file))))


def brought(old: Cluster, new: Cluster) -> list[str]:
    """Warnings that a change brings with it: of three votes two are left, for instance."""
    before, after = (
        [
            f"{one.severity}: {one.text}; {one.remedy}"
            for one in examined(cluster.source, "").problems
            if one.severity == WARNING
        ]
        for cluster in (old, new)
    )
    return [one for one in after if one not in before]


def removal_warnings(old: Cluster, new: Cluster) -> list[str]:
    """As `brought`, but votes that tolerate no failure are named even if they tolerated none before."""
    return brought(old, new) + ([f"warning: {text}" for text in fragile(new)] if fragile(old) else [])
