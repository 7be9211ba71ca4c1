"""Stores what the agent knows and Pacemaker does not: the details of maintenance, and unfinished moves."""

import json
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.errors import SundogError
from sundog.message_codec import attach, restore
from sundog.messages import msg, strerror
from sundog.system.log import log


class MaintenanceNote(NamedTuple):
    """The details of maintenance that was requested through the agent. `until` is 0 if it does not expire."""

    reason: str
    by: str
    since: float
    until: float


class AgentNotes:
    """The notes in one file. `maintenance` is keyed by `maintenance_key`; `moves` maps a group to its target node."""

    def __init__(self, path: str) -> None:
        self._path = path
        self.maintenance: dict[str, MaintenanceNote] = {}
        self.moves: dict[str, str] = {}
        #: The reason why expired maintenance has not ended. It is not stored, because each attempt finds it again.
        self.overdue: dict[str, SundogError] = {}
        try:
            with open(path, encoding="utf-8") as file:
                stored = restore(json.load(file))
            self.moves = {str(group): str(node) for group, node in stored["moves"].items()}
            for subject, (reason, by, since, until) in stored["maintenance"].items():
                self.maintenance[subject] = MaintenanceNote(str(reason), str(by), float(since), float(until))
        except FileNotFoundError:
            pass
        except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
            log(
                msg(
                    "{path} is damaged, so maintenance that has begun does not expire: {error!r}",
                    path=path,
                    error=error,
                )
            )

    def save(self) -> None:
        """Raises SundogError."""
        stored = attach({"maintenance": self.maintenance, "moves": self.moves})
        try:
            write_atomically(self._path, json.dumps(stored).encode())
        except OSError as error:
            raise SundogError(
                msg("cannot write {path}: {error}", path=self._path, error=strerror(error)),
                msg("check the free space in /var"),
            ) from None


def maintenance_key(group: str = "", node: str = "") -> str:
    """Return the key of the maintenance of a node, a group, or else the cluster. It is stored, and never changes."""
    if node:
        return f"node {node}"
    return f"group {group}" if group else "the cluster"


def describe_subject(group: str = "", node: str = "") -> str:
    """Return the object of maintenance, as `what` has it in the status."""
    if node:
        return msg("node {node}", node=node)
    return msg("group {group}", group=group) if group else msg("the cluster")
