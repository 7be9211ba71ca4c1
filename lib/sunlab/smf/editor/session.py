"""The state of one run of svccfg, which its subcommands share."""

from contextlib import contextmanager
from typing import TYPE_CHECKING, Callable, Iterator, Optional

from sunlab.smf.configd.authorise import Caller
from sunlab.smf.configd.repository import Entity, Instance
from sunlab.smf.editor import batch
from sunlab.smf.editor.batch import Refused, SyntaxWrong, Word

if TYPE_CHECKING:
    from sunlab.smf.interface import Startd
    from sunlab.smf.request import Reply, Request

Act = Callable[["Session", tuple[Word, ...]], None]


class Session:
    """One run of svccfg: the selected entity and snapshot, and the position in the command file."""

    def __init__(self, startd: "Startd", request: "Request", reply: "Reply", verbose: bool) -> None:
        self.startd = startd
        self.repository = startd.repository
        self.request = request
        self.reply = reply
        self.verbose = verbose
        self.entity: Optional[Entity] = None
        self.snapshot: Optional[str] = None
        self.caller = Caller(request.uid)
        self.checks = False  # import skips manifests that are unchanged since their last import
        self.source = ""  # the command file; empty if the command was given as operands
        self.line = 1
        self.taken_up: list[Instance] = []  # new instances that got general/enabled in this run

    def say(self, text: str) -> None:
        """Print a message on stderr, with the location of the current command (svccfg_main.c, vmessage)."""
        self.reply.err(f"svccfg ({self.source}, line {self.line}): {text}" if self.source else f"svccfg: {text}")

    @staticmethod
    def need(allowed: bool) -> None:
        if not allowed:
            raise Refused("Permission denied.")

    def chosen(self) -> Entity:
        if self.entity is None:
            raise Refused("An entity is not selected.")
        return self.entity

    def to_change(self) -> Entity:
        """Return the selected entity for a change. Raise `Refused` if a snapshot is selected."""
        if self.snapshot is not None:
            raise Refused("Cannot modify snapshots.")
        return self.chosen()

    def instance(self) -> Instance:
        if not isinstance(self.entity, Instance):
            raise Refused("Instance not selected.")
        return self.entity

    @contextmanager
    def as_caller(self) -> Iterator[None]:
        """Open files with the caller's uid, not with that of pid 1."""
        import os

        if self.request.uid == 0:
            yield
            return
        os.seteuid(self.request.uid)
        try:
            yield
        finally:
            os.seteuid(0)


def operands(words: tuple[Word, ...], least: int, most: int) -> list[str]:
    """Return between `least` and `most` operands. Raise `SyntaxWrong` for any other number."""
    texts = batch.plain(words)
    if not least <= len(texts) <= most:
        raise SyntaxWrong()
    return texts
