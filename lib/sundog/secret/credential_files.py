"""Finds the credential files that a configuration refers to: passwords, keys and certificates."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from sundog.config.fields import Assignment
from sundog.config.install import DIRECTORY
from sundog.config.model import Cluster, Monitor
from sundog.config.monitor_fields import PasswordFile
from sundog.errors import ConfigProblem
from sundog.messages import msg


def walk_settings(value: Any, key: str = "", zone: str = "") -> Iterator[tuple[str, str, str]]:
    """Yield the key, text and zone of each setting below `value`. Items of a list or mapping have their container's
    key.

    The zone is the one in which a monitor runs, or "".
    """
    if isinstance(value, str):
        yield key, value.value if isinstance(value, Assignment) else value, zone
    elif is_dataclass(value) or hasattr(value, "_fields"):
        zone = value.zone if isinstance(value, Monitor) else zone
        for name in [item.name for item in fields(value)] if is_dataclass(value) else value._fields:
            yield from walk_settings(getattr(value, name), name, zone)
    elif isinstance(value, (tuple, Mapping)):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from walk_settings(item, key, zone)


def is_credential(key: str, text: str) -> bool:
    return text.startswith("/") and (key.endswith(("_file", "certificate")) or key in ("secrets", "known_hosts"))


def credential_files(cluster: Cluster) -> list[str]:
    """Return the paths of all credential files, including the cluster key."""
    return credential_files_of(cluster)


def credential_files_of(settings: Any) -> list[str]:
    """Return the paths of the credential files in a part of the configuration."""
    return list(dict.fromkeys(str(text) for key, text, _ in walk_settings(settings) if is_credential(key, text)))


def find_named_paths(paths: Iterable[str], settings: Any, files: Mapping[str, str]) -> list[str]:
    """Return the paths that a part of the configuration names: as a value, in a command, or in one of its files."""
    values = "\n".join(text for key, text, _ in walk_settings(settings) if key != "source")  # that has comments
    text = "\n".join([values, *(content for name, content in files.items() if name in values)])
    return [path for path in paths if re.search(rf"{re.escape(path)}(?![\w./-])", text)]


def check_against(cluster: Cluster | None, name: str, removes: bool, force: bool) -> None:
    """Raise ConfigProblem if setting or removing the secret would damage the configuration."""
    if cluster is None:
        return
    path = f"{DIRECTORY}/{name}"
    if path == cluster.key_file:
        raise ConfigProblem(msg("{path} is the cluster key", path=path), msg("to change it, use 'sundog key change'"))
    if not removes and name in {file.partition("/")[0] for file in cluster.files}:
        raise ConfigProblem(msg("{path} is part of the configuration", path=path), msg("choose another name"))
    if removes and not force and find_named_paths([path], cluster, cluster.files):
        raise ConfigProblem(
            msg("secret {name} is in use: the configuration names {path}", name=name, path=path),
            msg("apply a configuration without it first, or use --force"),
        )


def check_value(cluster: Cluster | None, name: str, value: str | None) -> None:
    """Raise ConfigProblem if a setting that names the secret could not use the value, so that no node could start."""
    if cluster is None or value is None:
        return
    path = f"{DIRECTORY}/{name}"
    for _, text, _ in walk_settings(cluster):
        problem = text.content_problem(value.encode()) if isinstance(text, PasswordFile) and text == path else ""
        if problem:
            raise ConfigProblem(problem, msg("the secret is unchanged; choose another value"))
