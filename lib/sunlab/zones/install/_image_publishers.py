"""The publishers of a zone's image, and the check that pkg makes of them during an attach.

Sources: omniosorg/pkg5, `copy_publishers_from` in client.py, and `pubcheck` in client/linkedimage/common.py. A linked
image has a saved list of its host's publishers, with which its own list must begin. The attach moves each publisher of
the host but the first to the end of the zone's list, and so behind any publisher that only the zone has.
"""

from __future__ import annotations

import os

from sunlab.zones.install import publishers

SYSTEM_PUBLISHER = "omnios"
OWN_LIST = "var/pkg/publishers"
SAVED_LIST = "var/pkg/linked/linked_ppubs"
PROGRESS = "Caching catalogs ... Done\nRefreshing catalog 1/1 omnios\nCaching catalogs ... Done\n"


def list_host_publishers() -> list[str]:
    """Return the host's publishers that its zones must have."""
    import json

    try:
        with open(publishers.STATE) as file:
            added = json.load(file).get("publishers", {})
    except FileNotFoundError:
        added = {}
    inherited = [name for name, entry in added.items() if entry["properties"].get("nochild", "").lower() != "true"]
    return list(dict.fromkeys([SYSTEM_PUBLISHER, *inherited]))


def read_list(image: str, path: str = OWN_LIST) -> list[str]:
    try:
        with open(f"{image}/{path}") as file:
            return file.read().split()
    except FileNotFoundError:
        return []


def _write_list(image: str, path: str, names: list[str]) -> None:
    if read_list(image, path) != names:
        os.makedirs(os.path.dirname(f"{image}/{path}"), exist_ok=True)
        with open(f"{image}/{path}", "w") as file:
            file.writelines(f"{name}\n" for name in names)


def add(image: str, name: str) -> None:
    _write_list(image, OWN_LIST, list(dict.fromkeys([*read_list(image), name])))


def copy_from_host(image: str) -> None:
    first, *others = list_host_publishers()
    own = [name for name in read_list(image) if name not in (first, *others)]
    _write_list(image, OWN_LIST, [first, *own, *others])


def save_host_list(image: str) -> None:
    _write_list(image, SAVED_LIST, list_host_publishers())


def find_refusal(image: str) -> str:
    """Return pkg's error if the image's publishers do not begin with the saved ones, or else ""."""
    own = read_list(image)
    saved = read_list(image, SAVED_LIST)
    if own[: len(saved)] == saved:
        return ""
    lines = ["", "pkg install: Invalid child image publisher configuration."]
    for kind, names in (("parent", saved), ("child", own)):
        lines += ["", f"The {kind} image has the following enabled publishers:"]
        lines += [f"    PUBLISHER {rank}: {name}" for rank, name in enumerate(names)]
    return "\n".join(lines) + "\n"
