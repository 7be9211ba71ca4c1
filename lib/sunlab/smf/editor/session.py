"""The state of one run of svccfg, which its subcommands share."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from sunlab.smf.configd.authorisation import Caller
from sunlab.smf.configd.repository import Entity, Instance
from sunlab.smf.editor import syntax
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, Word

if TYPE_CHECKING:
    from sunlab.smf.request import Reply, Request
    from sunlab.smf.startd_interface import Startd

Subcommand = Callable[["SvccfgSession", tuple[Word, ...]], None]


class SvccfgSession:
    """One run of svccfg: the selected entity and snapshot, and the position in the command file."""

    def __init__(self, startd: "Startd", request: "Request", reply: "Reply", verbose: bool) -> None:
        self.startd = startd
        self.repository = startd.repository
        self.request = request
        self.reply = reply
        self.verbose = verbose
        self.entity: Entity | None = None
        self.snapshot: str | None = None
        self.caller = Caller(request.uid)
        self.checks_hashes = False  # import skips manifests that are unchanged since their last import
        self.source = ""  # the command file; empty if the command was given as operands
        self.line = 1
        self.newly_managed: list[Instance] = []  # new instances that got general/enabled in this run

    def warn(self, text: str) -> None:
        """Print a message on stderr, with the location of the current command (svccfg_main.c, vmessage)."""
        self.reply.err(f"svccfg ({self.source}, line {self.line}): {text}" if self.source else f"svccfg: {text}")

    @staticmethod
    def require_permission(allowed: bool) -> None:
        if not allowed:
            raise SvccfgError("Permission denied.")

    def selected_entity(self) -> Entity:
        if self.entity is None:
            raise SvccfgError("An entity is not selected.")
        return self.entity

    def entity_to_change(self) -> Entity:
        """Return the selected entity for a change. Raise `SvccfgError` if a snapshot is selected."""
        if self.snapshot is not None:
            raise SvccfgError("Cannot modify snapshots.")
        return self.selected_entity()

    def instance(self) -> Instance:
        if not isinstance(self.entity, Instance):
            raise SvccfgError("Instance not selected.")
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


def parse_operands(words: tuple[Word, ...], least: int, most: int) -> list[str]:
    """Return between `least` and `most` operands. Raise `SvccfgSyntaxError` for any other number."""
    texts = syntax.unquote_all(words)
    if not least <= len(texts) <= most:
        raise SvccfgSyntaxError()
    return texts
