"""Quotes the output of root's own commands and devices without any secret of this host.

Never pass text of a zone or of an application's user: the result would confirm a guess (_secret_scope.py).
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from sundog.system._known_secrets import quote_safely
from sundog.system._secret_scope import all_secrets
from sundog.text import DEFAULT_LIMIT

if TYPE_CHECKING:
    from sundog.system.run import CommandResult


def quote_trusted(output: str | bytes, limit: int = DEFAULT_LIMIT, secrets: Iterable[str] = ()) -> str:
    with all_secrets():
        return quote_safely(output, limit, secrets)


def quote_trusted_last_line(result: "CommandResult") -> str:
    with all_secrets():
        return result.last_line
