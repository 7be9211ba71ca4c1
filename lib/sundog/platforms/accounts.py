"""The interface to the rights that the host's accounts have.

On every platform, a right is known by the name of its Solaris authorisation (control/rights.py). Backups and the
journal record that name too.
"""

import pwd
from collections.abc import Iterable, Sequence

from sundog.system.run import Run


class Accounts:
    """Reads and changes rights. A call may block on a name service, and raise SundogError or OSError."""

    def has_account(self, user: str) -> bool:
        try:
            pwd.getpwnam(user)
        except KeyError:
            return False
        return True

    def list_authorisations(self, run: Run, user: str) -> list[str]:
        """Return all authorisations of a user, or none if there is no such user."""
        raise NotImplementedError

    def add_full_names(self, held: Sequence[str], groups: Iterable[str]) -> list[str]:
        """Return `held`, with the authorisations of those resource groups whose names the host has had to shorten."""
        return list(held)

    def assign_authorisations(self, run: Run, user: str, names: Sequence[str], remove: bool) -> bool:
        """Add authorisations to a user, or remove them. Return whether anything changed."""
        raise NotImplementedError

    def list_granted(self) -> dict[str, tuple[list[str], list[str]]]:
        """Map users to the authorisations and the profiles that are assigned to them directly."""
        raise NotImplementedError

    def add_profiles(self, run: Run, user: str, names: Sequence[str]) -> bool:
        """Add rights profiles to a user. Return whether any was new."""
        raise NotImplementedError

    def grant_by_hand(self, user: str, authorisations: Sequence[str], profiles: Sequence[str]) -> str:
        """Return the command that gives these rights to a new account. Never blocks."""
        raise NotImplementedError

    def name_right(self, authorisation: str) -> str:
        """Return what an administrator of this host calls the authorisation. Never blocks."""
        return authorisation

    def show_rights(self, user: str) -> str:
        """Return the command that shows where a user's rights come from. Never blocks."""
        raise NotImplementedError

    def prepare_console(self, run: Run) -> None:
        """Create the console's account and its PAM service, unless the host has them. The caller must be root."""
