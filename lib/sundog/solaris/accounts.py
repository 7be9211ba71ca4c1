"""The rights of users on Solaris, which are RBAC authorisations."""

from collections.abc import Sequence

from sundog.platforms.accounts import Accounts
from sundog.solaris import rbac, smf_operator_rights
from sundog.system.run import Run


class RbacAccounts(Accounts):
    def list_authorisations(self, run: Run, user: str) -> list[str]:
        return rbac.list_authorisations(run, user)

    def assign_authorisations(self, run: Run, user: str, names: Sequence[str], remove: bool) -> bool:
        has_changed = rbac.assign_authorisations(run, user, names, remove)
        if remove:
            smf_operator_rights.sync_operator_rights(run)
        return has_changed

    def list_granted(self) -> dict[str, tuple[list[str], list[str]]]:
        return {
            user: (rbac.split_attribute(attributes, "auths"), rbac.split_attribute(attributes, "profiles"))
            for user, attributes in rbac.read_all_attributes().items()
        }

    def add_profiles(self, run: Run, user: str, names: Sequence[str]) -> bool:
        return rbac.add_profiles(run, user, names)

    def grant_by_hand(self, user: str, authorisations: Sequence[str], profiles: Sequence[str]) -> str:
        options = [
            f"{option} '{','.join(names)}'" for option, names in (("-A", authorisations), ("-P", profiles)) if names
        ]
        return f"usermod {' '.join(options)} {user}"

    def show_rights(self, user: str) -> str:
        return f"auths {user}"
