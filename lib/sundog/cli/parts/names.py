"""Names for the shell's completion, as the coordinator of this host knows them; and what a file's name stands for."""

import os
from typing import Any, Iterable, Mapping, Optional

import click

from sundog.control.client import CONTROL, Control
from sundog.errors import SundogError

#: Nobody waits longer for the TAB key.
WITHIN_S = 1.0


def groups(context: click.Context, parameter: click.Parameter, begun: str) -> list[str]:
    return _beginning(_status(context).get("groups", ()), begun)


def nodes(context: click.Context, parameter: click.Parameter, begun: str) -> list[str]:
    return _beginning(_status(context).get("nodes", ()), begun)


def resources(context: click.Context, parameter: click.Parameter, begun: str) -> list[str]:
    return _beginning(_of_groups(_status(context), "resources"), begun)


def monitors(context: click.Context, parameter: click.Parameter, begun: str) -> list[str]:
    status = _status(context)
    return _beginning([*_of_groups(status, "monitors"), *status.get("monitors", ())], begun)


def files(context: click.Context, parameter: click.Parameter, begun: str) -> list[Any]:
    return click.Path().shell_complete(context, parameter, begun)


def exported_file(context: click.Context, parameter: click.Parameter, path: Optional[str]) -> Optional[str]:
    """The directory that 'sundog export' wrote stands for its cluster.yaml."""
    return os.path.join(path, "cluster.yaml") if path and os.path.isdir(path) else path


def _of_groups(status: Mapping[str, Any], kind: str) -> list[str]:
    return [f"{name}.{one}" for name, group in status.get("groups", {}).items() for one in group.get(kind, ())]


def _status(context: click.Context) -> Mapping[str, Any]:
    try:
        return Control(str(context.find_root().params.get("control") or CONTROL), WITHIN_S).status()
    except SundogError:
        return {}


def _beginning(known: Iterable[str], begun: str) -> list[str]:
    return [name for name in known if name.startswith(begun)]
