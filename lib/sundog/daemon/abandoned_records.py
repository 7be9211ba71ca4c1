"""Sets aside the history and the configuration versions of an abandoned takeover, before a coordinator starts.

Its records would for ever rank after those of the generation that continues, which also reuses the version numbers.
"""

import os

from sundog.atomic_files import write_atomically
from sundog.core.messages.effects import VoteState
from sundog.daemon.config.history import ConfigHistory
from sundog.errors import SundogError
from sundog.incident import entry_parser, history_files
from sundog.system.log import log


def set_aside_abandoned_records(var: str, stored: VoteState) -> None:
    """This may be repeated after an interruption. A failure does not keep the coordinator from starting."""
    generations = {one.generation for one in stored.abandoned}.difference(stored.ledger.abandoned)
    if not generations:
        return
    try:
        ConfigHistory(os.path.join(var, "configurations")).discard_after(stored.ledger.config_version)
        for name in (history_files.FILE, f"{history_files.FILE}.1", history_files.HISTORY):
            _move_records(os.path.join(var, name), generations)
    except (OSError, SundogError) as error:
        log(f"sundogd: the records of an abandoned takeover cannot be set aside: {error}")


def _move_records(path: str, generations: set[int]) -> None:
    if not os.path.isfile(path):
        return
    kept: list[bytes] = []
    moved: list[bytes] = []
    with open(path, "rb") as file:
        for line in file:
            generation = (entry_parser.parse_entry(line) or {}).get("generation")
            (moved if isinstance(generation, int) and generation in generations else kept).append(line)
    if moved:
        mode = os.stat(path).st_mode & 0o777
        write_atomically(f"{path}.abandoned", b"".join(moved), mode)
        write_atomically(path, b"".join(kept), mode)
