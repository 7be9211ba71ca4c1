"""A command's request to the door of svc.startd, and its reply."""

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from sunlab.smf.configd.properties import Group
    from sunlab.smf.configd.repository import Entity
    from sunlab.smf.startd_interface import Startd


class Request(NamedTuple):
    command: str
    args: list[str]
    folder: str
    terminal: bool
    input: str
    uid: int


class PendingReply(NamedTuple):
    """A reply that is held back until a group is written or deleted (svcprop -w).

    Groups are never changed in place, so a write is detected by identity.
    """

    entity: "Entity"
    group: str
    seen: "Group"
    answer: "Callable[[Reply], int]"

    def is_due(self, startd: "Startd") -> bool:
        exists = startd.repository.find(self.entity.fmri) is self.entity
        return not exists or self.entity.groups.get(self.group) is not self.seen


class Reply:
    """The output of a command."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.waiting: PendingReply | None = None

    def out(self, text: str) -> None:
        self.lines.append(json.dumps({"out": text + "\n"}))

    def err(self, text: str) -> None:
        self.lines.append(json.dumps({"err": text + "\n"}))
