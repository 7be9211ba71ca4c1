"""Keeps the last contacts with a leader in /var/run, for the next run of the coordinator."""

import json
import os

from sundog.core.vote._leader_contacts import LeaderContacts, Sighting


def load_contacts(path: str) -> LeaderContacts | None:
    """Return the record that an earlier run has left, or None if there is no valid one."""
    try:
        with open(path, "rb") as file:
            boot_id, incarnation, store_id, acknowledged_at, rows = json.loads(file.readline())
        sightings = {device: Sighting(*row) for device, row in rows.items()}
        return LeaderContacts(boot_id, int(incarnation), store_id, float(acknowledged_at), sightings)
    except (OSError, ValueError, TypeError, AttributeError):
        return None


class ContactsFile:
    """Overwrites the record in place, because it changes in every heartbeat interval. Only the first line counts."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._saved: LeaderContacts | None = None

    def save(self, contacts: LeaderContacts | None) -> None:
        """Save the record, or else remove the outdated one. Raises OSError if neither is possible."""
        if contacts == self._saved:
            return
        try:
            with open(os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600), "wb") as file:
                file.write(json.dumps(contacts).encode() + b"\n")
        except OSError:
            if os.path.exists(self._path):
                os.unlink(self._path)
        self._saved = contacts
