"""Makes the rights of this host's accounts follow the ledger's records. Calls that read or change them block.

A grant is applied once, which a file remembers. So it waits for an account that does not exist yet, but does not pass
to a later account of the same name. A revocation is applied whenever the host has the right.

That file must return to an earlier boot environment together with /etc/user_attr, and must not be copied to another
node. It is therefore in neither /var/sundog, which has its own file system, nor /etc/sundog.
"""

import json
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import NamedTuple

from sundog.atomic_files import write_atomically
from sundog.control.operation_table import MANAGE
from sundog.control.rights import AUTHORISATIONS, ZONE_DELEGATION, list_zone_authorisations
from sundog.core.ledger.right_records import CLUSTER, GROUP, ZONE, RightRecord
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.accounts import Accounts
from sundog.system.run import run

#: The scope and the name of a right.
Right = tuple[str, str]
_SCOPED_AUTHORISATIONS = {GROUP: AUTHORISATIONS[MANAGE], ZONE: ZONE_DELEGATION}


class RightsResult(NamedTuple):
    """`granted` has the rights that users have directly afterwards, and `changes` what was done to them."""

    granted: dict[str, set[Right]]
    applied: frozenset[RightRecord] = frozenset()
    changes: Sequence[RightRecord] = ()
    errors: dict[str, str] = {}  # by user
    missing_users: frozenset[str] = frozenset()


def name_authorisation(scope: str, name: str) -> str:
    """Return the authorisation that `sundog allow` grants for a right."""
    return AUTHORISATIONS[name] if scope == CLUSTER else f"{_SCOPED_AUTHORISATIONS[scope]}/{name}"


def list_revoked_authorisations(scope: str, name: str) -> list[str]:
    return list_zone_authorisations(name) if scope == ZONE else [name_authorisation(scope, name)]


def parse_authorisation(authorisation: str) -> tuple[str, str] | None:
    """Return the scope and the name of the right, or None if `sundog allow` grants no such authorisation."""
    prefix, _, name = authorisation.partition("/")
    for scope, scoped in _SCOPED_AUTHORISATIONS.items():
        if prefix == scoped and name and "*" not in name:
            return scope, name
    levels = [level for level, whole in AUTHORISATIONS.items() if whole == authorisation]
    return (CLUSTER, levels[0]) if levels else None


def change_account(accounts: Accounts, user: str, rights: Sequence[Right], remove: bool) -> bool:
    """Grant or revoke rights of an account. Return whether anything changed. Raises SundogError."""
    if not accounts.has_account(user):
        raise SundogError(msg("there is no user {user}", user=user), f"useradd {user}")
    names = [name_authorisation(*right) for right in rights]
    if remove:
        names = [name for right in rights for name in list_revoked_authorisations(*right)]
    return bool(names) and accounts.assign_authorisations(run, user, names, remove)


class HostRights:
    def __init__(self, accounts: Accounts, path: str) -> None:
        self._accounts = accounts
        self._path = path

    def list_granted(self, subjects: Collection[Right]) -> dict[str, set[Right]]:
        """Return the rights that are assigned directly, by user. Raises SundogError."""
        groups = [name for _, name in subjects]
        granted = {}
        for user, (held, _) in self._accounts.list_granted().items():
            full = self._accounts.add_full_names(held, groups)
            shortened = {self._accounts.name_right(name) for name in full[len(held) :] if name not in held}
            names = [name for name in held if self._accounts.name_right(name) not in shortened] + full[len(held) :]
            if rights := set(filter(None, map(parse_authorisation, names))):
                granted[user] = rights
        return granted

    def apply(self, records: Sequence[RightRecord], subjects: Collection[Right], is_current: bool) -> RightsResult:
        """Apply the records. Raises SundogError if the host's rights cannot be read.

        If `subjects` are those of the active configuration, revoke the rights to all other groups and zones too.
        """
        granted = self.list_granted(subjects)
        before = self._read_applied()
        applied = before.intersection(records)
        due = [
            record
            for record in records
            if record not in applied or not record.is_granted and record.key[1:] in granted.get(record.user, ())
        ]
        due += [
            RightRecord(user, scope, name, False)
            for user, rights in sorted(granted.items() if is_current else ())
            for scope, name in sorted(rights)
            if scope != CLUSTER and (scope, name) not in subjects
        ]
        changes = []
        errors = {}
        missing = set()
        for record in due:
            try:
                has_changed = self._apply_record(record)
            except (SundogError, OSError) as error:
                errors[record.user] = str(error)
                applied.discard(record)
                continue
            if has_changed is None and record.is_granted:
                missing.add(record.user)
                continue
            changes += [record] if has_changed else []
            applied.add(record)
        applied.intersection_update(records)
        if applied != before:
            with suppress(SundogError, OSError):  # the records are then applied again, which changes nothing
                rows = sorted([*record.key, record.is_granted, record.version] for record in applied)
                write_atomically(self._path, json.dumps(rows).encode())
        granted = self.list_granted(subjects) if changes else granted
        return RightsResult(granted, frozenset(applied), changes, errors, frozenset(missing))

    def _apply_record(self, record: RightRecord) -> bool | None:
        """Return whether the host has changed, or None if it has no such account."""
        if not self._accounts.has_account(record.user):
            return None
        return change_account(self._accounts, record.user, [(record.scope, record.name)], not record.is_granted)

    def change(self, user: str, rights: Sequence[Right], remove: bool) -> bool:
        return change_account(self._accounts, user, rights, remove)

    def has_account(self, user: str) -> bool:
        return self._accounts.has_account(user)

    def _read_applied(self) -> set[RightRecord]:
        try:
            with open(self._path, "rb") as file:
                return {RightRecord(*row) for row in json.load(file)}
        except (OSError, ValueError, TypeError):
            return set()
