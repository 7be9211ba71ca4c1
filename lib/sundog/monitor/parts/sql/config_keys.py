"""The configuration keys that database monitors share."""

import re
from typing import Annotated

from sundog.config.fields import AbsPath, Duration, Field, Word
from sundog.config.monitor_fields import Count, DatabaseLevel
from sundog.messages import msg


class TableName(Field):
    """A table name that needs no quoting, so that it cannot alter the statement that contains it."""

    kind = msg("the name of a table")
    example = msg("orders or shop.orders")

    @classmethod
    def objection(cls, text: str) -> str:
        plain = re.fullmatch(r"[^\W\d][\w$]{0,127}(\.[^\W\d][\w$]{0,127})?", text)
        return "" if plain else msg("only letters, digits, '_', '$' and one '.' are allowed")


class ConnectionPolicy(Word):
    """Whether the connection stays open after a check."""

    allowed = ("keep", "close")


def validate_socket(socket: str | None, zone: str) -> str:
    if socket and zone:
        return msg("'socket' and 'zone' exclude each other: give the socket's path as the global zone sees it")
    return ""


SocketKey = Annotated[AbsPath | None, "a Unix socket, in place of `host` and `port`", "TCP"]
LevelKey = Annotated[DatabaseLevel, "`write`: update one row of the table `sundog_monitor`, which the monitor creates"]
TableKey = Annotated[TableName | None, "a table to read one row from", "the catalogue"]
ConnectionKey = Annotated[ConnectionPolicy, "`keep`: one connection stays open in case the server has none free"]
LagKey = Annotated[Duration, "warn when a replica is further behind"]
ReplicasKey = Annotated[Count | None, "warn when fewer replicas are connected", "any number"]
