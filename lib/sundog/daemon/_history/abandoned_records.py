"""Sets aside the history and the configuration versions of an abandoned takeover, before a coordinator starts.

Its records would for ever rank after those of the generation that continues, which also reuses the version numbers.
"""

import os
from collections.abc import Sequence

from sundog.atomic_files import write_atomically
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import VoteState
from sundog.daemon.config.history import ConfigHistory
from sundog.errors import SundogError
from sundog.incident import entry_parser, history_files
from sundog.incident._takeovers import refile_abandoned
from sundog.incident.entry_messages import encode_entry
from sundog.system.log import log


def set_aside_abandoned_records(var: str, stored: VoteState) -> None:
    """This may be repeated after an interruption. A failure does not keep the coordinator from starting."""
    generations = {abandonment.generation for abandonment in stored.abandoned}.difference(stored.ledger.abandoned)
    if not generations:
        return
    try:
        ConfigHistory(os.path.join(var, "configurations"), superseded_by=lambda: 0).discard_after(
            stored.ledger.config_version
        )
        own = os.path.join(var, history_files.FILE)
        _move_records(own, generations, stored.ledger, _move_records(f"{own}.1", generations))
        _move_records(os.path.join(var, history_files.HISTORY), generations)
    except (OSError, SundogError) as error:
        log(f"sundogd: the records of an abandoned takeover cannot be set aside: {error}")


def _move_records(
    path: str, generations: set[int], former: Ledger | None = None, rotated: Sequence[bytes] = ()
) -> list[bytes]:
    """Return the lines that were moved. With `former`, one record of the takeover stays, under that ledger."""
    if not os.path.isfile(path):
        return []
    kept: list[bytes] = []
    moved: list[bytes] = []
    with open(path, "rb") as file:
        for line in file:
            generation = (entry_parser.parse_entry(line) or {}).get("generation")
            (moved if isinstance(generation, int) and generation in generations else kept).append(line)
    if moved and former is not None:
        records = [record for record in map(entry_parser.parse_entry, (*rotated, *moved)) if record is not None]
        refiled = refile_abandoned(records, former.generation, former.version)
        kept += [f"{encode_entry(record)}\n".encode() for record in refiled]
    if moved:
        mode = os.stat(path).st_mode & 0o777
        write_atomically(f"{path}.abandoned", b"".join(moved), mode)
        write_atomically(path, b"".join(kept), mode)
    return moved
