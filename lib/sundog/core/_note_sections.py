"""Puts frames into the section of a note that is meant for one reader, and takes them out again (core/disk_relay.py).

A frame comes out as it went in, or not at all. A ledger that the device has in some block travels as the ballot and
version that name it, because a slot has no room for a second ledger (claim 128 of docs/developer/timing.md).
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import fields, replace
from typing import Any, TypeVar, cast

from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import (
    Ask,
    Block,
    Blocks,
    Body,
    CarriedBlock,
    CarriedVote,
    CarriedWrite,
    Elected,
    Grant,
    Heartbeat,
    NoteSection,
    Refused,
    Told,
    Write,
)

Kind = TypeVar("Kind")


def _convert[Kind](value: Any, kind: type[Kind], **changes: Any) -> Kind:
    """Return the `kind` that has the value's fields of the same names, with these changes."""
    names = {field.name for field in fields(value)} & {field.name for field in fields(cast(Any, kind))}
    return kind(**{**{name: getattr(value, name) for name in names}, **changes})


def fill_section(section: NoteSection, frames: Collection[Body], is_stored: Callable[[Block], bool]) -> NoteSection:
    """Return the section with these frames, and without the ledgers of the blocks for which `is_stored` is true."""

    def select(kind: type[Kind]) -> tuple[Kind, ...]:
        return tuple(body for body in frames if isinstance(body, kind))

    def carry(block: Block, is_on_device: bool) -> CarriedBlock:
        omits_ledger = is_on_device and block.ledger is not None
        return _convert(block, CarriedBlock, ledger=None if omits_ledger else block.ledger, omits_ledger=omits_ledger)

    return replace(
        section,
        elections=select(Elected),
        grants=select(Grant),
        refusals=select(Refused),
        heartbeats=select(Heartbeat),
        requests=select(Ask),
        replies=select(Told),
        # The note is part of the block that is being written.
        writes=tuple(CarriedWrite(write.request, carry(write.block, True)) for write in select(Write)),
        votes=tuple(
            _convert(vote, CarriedVote, blocks=tuple(carry(block, is_stored(block)) for block in vote.blocks))
            for vote in select(Blocks)
        ),
    )


def find_ledger(named_by: Block | CarriedBlock, blocks: Iterable[Block]) -> Ledger | None:
    """Return the ledger of a block that has the same ballot and version."""
    name = (named_by.bal, named_by.version)
    return next((block.ledger for block in blocks if block.ledger and (block.bal, block.version) == name), None)


def list_frames(section: NoteSection, blocks: Collection[Block]) -> Iterator[Body]:
    """Yield the frames of a section. `blocks` are those of the same read, which supply the omitted ledgers."""

    def is_complete(block: CarriedBlock) -> bool:
        return not block.omits_ledger or find_ledger(block, blocks) is not None

    def restore(block: CarriedBlock) -> Block:
        return _convert(block, Block, ledger=find_ledger(block, blocks) if block.omits_ledger else block.ledger)

    for write in section.writes:
        if is_complete(write.block):
            yield Write(write.request, restore(write.block))
    for vote in section.votes:
        if all(map(is_complete, vote.blocks)):
            yield _convert(vote, Blocks, blocks=tuple(map(restore, vote.blocks)))
    yield from section.frames
