"""A command's request at the door of svc.startd, and the reply that it gets."""

import json
from typing import TYPE_CHECKING, Callable, NamedTuple, Optional

if TYPE_CHECKING:
    from sunlab.smf.configd.properties import Group
    from sunlab.smf.configd.repository import Entity
    from sunlab.smf.interface import Startd


class Request(NamedTuple):
    command: str
    args: list[str]
    folder: str
    terminal: bool
    input: str
    uid: int


class Waiting(NamedTuple):
    """An answer that is held until a group is written or gone (svcprop -w); groups are never changed in place."""

    entity: "Entity"
    group: str
    seen: "Group"
    answer: "Callable[[Reply], int]"

    def over(self, startd: "Startd") -> bool:
        there = startd.repository.find(self.entity.fmri) is self.entity
        return not there or self.entity.groups.get(self.group) is not self.seen


class Reply:
    """What a command prints and exits with."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.waiting: Optional[Waiting] = None

    def out(self, text: str) -> None:
        self.lines.append(json.dumps({"out": text + "\n"}))

    def err(self, text: str) -> None:
        self.lines.append(json.dumps({"err": text + "\n"}))
