"""Names of groups and nodes for the shell's completion, as the coordinator of this host knows them."""
from typing import List

import click

from sundog.control.client import CONTROL, Control
from sundog.errors import SundogError

#: Nobody waits longer for the TAB key.
WITHIN_S = 1.0


def groups(context: click.Context, parameter: click.Parameter, begun: str) -> List[str]:
    return _beginning("groups", context, begun)


def nodes(context: click.Context, parameter: click.Parameter, begun: str) -> List[str]:
    return _beginning("nodes", context, begun)


def _beginning(kind: str, context: click.Context, begun: str) -> List[str]:
    path = str(context.find_root().params.get("control") or CONTROL)
    try:
        known = Control(path, WITHIN_S).status()[kind]
    except SundogError:
        return []
    return [name for name in known if name.startswith(begun)]
