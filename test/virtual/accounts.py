"""The accounts of a virtual host, which last through its reboots."""

from sundog.platforms.accounts import Accounts


class VirtualAccounts(Accounts):
    def __init__(self):
        self.held = {}  # the authorisations of each account

    def has_account(self, user):
        return user in self.held

    def list_authorisations(self, run, user):
        return list(self.held.get(user, ()))

    def assign_authorisations(self, run, user, names, remove):
        before = self.held[user]
        self.held[user] = [name for name in before if name not in names] + ([] if remove else list(names))
        return set(before) != set(self.held[user])

    def list_granted(self):
        return {user: (list(held), []) for user, held in self.held.items()}
