"""Authorisation checks for access to the repository, by the rules of smf_security(7). Root may do everything.

svcadm, svccfg and svcprop check access through `Caller`. The RBAC databases are read at the first check for a caller
other than root.
"""

from collections.abc import Callable, Sequence

from sunlab.smf.configd.properties import Group, Groups, values
from sunlab.smf.configd.repository import Entity, Instance

MODIFY = "solaris.smf.modify"
MANAGE = "solaris.smf.manage"
TYPES = ("method", "dependency", "application", "framework")
ACTION_GROUPS = ("restarter_actions", "general_ovr")
#: The properties that say who may access their group. The right to set values is not enough to change them.
AUTHORIZATION_PROPERTIES = ("modify_authorization", "value_authorization", "action_authorization", "read_authorization")


def auths_to_modify_type(kind: str) -> list[str]:
    """Return the authorisations that allow changes to property groups of this type."""
    return [MODIFY, f"{MODIFY}.{kind}"] if kind in TYPES else [MODIFY]


def auths_to_act(view: Groups) -> list[str]:
    """Return the authorisations that allow a user to restart, refresh, mark, clear or temporarily enable an
    instance.
    """
    return [*auths_to_modify_type("framework"), MANAGE, *values(view, "general", "action_authorization")]


def auths_to_change_group(view: Groups, group: str, kind: str) -> list[str]:
    """Return the authorisations that allow a user to add or delete the property group or its properties."""
    if group in ACTION_GROUPS:
        return auths_to_act(view)
    return [*auths_to_modify_type(kind), *values(view, group, "modify_authorization")]


def auths_to_set_value(view: Groups, group: str, kind: str, prop: str) -> list[str]:
    """Return the authorisations that allow a user to set the values of an existing property."""
    if prop in AUTHORIZATION_PROPERTIES:
        return auths_to_change_group(view, group, kind)
    return [*auths_to_change_group(view, group, kind), *values(view, group, "value_authorization")]


def auths_to_read(group_name: str, group: Group) -> list[str] | None:
    """Return the authorisations that allow a user to read the group's values, or None if everybody may read them."""
    view = {group_name: group}
    if group.type != "application" or not values(view, group_name, "read_authorization"):
        return None
    return [*auths_to_set_value(view, group_name, group.type, ""), *values(view, group_name, "read_authorization")]


class Caller:
    """The user who sent a request to the door. `lookup` returns the authorisations of a uid."""

    def __init__(self, uid: int, lookup: "Callable[[int], Sequence[str]] | None" = None) -> None:
        self.uid = uid
        self.lookup = lookup or _lookup_auths
        self.auths: Sequence[str] | None = None

    def has_any_auth(self, names: Sequence[str]) -> bool:
        if self.uid == 0:
            return True
        if self.auths is None:
            self.auths = self.lookup(self.uid)
        from sunlab.rbac.rights import has_auth

        return any(has_auth(self.auths, name) for name in names)

    def may_act(self, instance: Instance) -> bool:
        return self.has_any_auth(auths_to_act(instance.current()))

    def may_enable(self, instance: Instance, temporary: bool) -> bool:
        """Return whether the caller may enable or disable the instance. svcadm always writes restarter_actions
        (restarter_setup); without -t it also writes `general`.
        """
        view = instance.current()
        return self.has_any_auth(auths_to_act(view)) and (
            temporary or self.has_any_auth(auths_to_set_value(view, "general", "framework", "enabled"))
        )

    def may_write_comment(self, instance: Instance, temporary: bool) -> bool:
        """Return whether the caller may write `enabled` and `comment` in one transaction, as svcadm on illumos does.

        The right to act covers only a transaction that has nothing but `enabled` (rc_node.c, tx_only_enabled).
        """
        group = "general_ovr" if temporary else "general"
        return all(self._may_write(instance, group, prop) for prop in ("enabled", "comment"))

    def _may_write(self, entity: Entity, group: str, prop: str) -> bool:
        """Return whether the caller may write a property of a framework group, apart from the right to act."""
        view = _composed_view(entity)
        names = [*auths_to_modify_type("framework"), *values(view, group, "modify_authorization")]
        if group in entity.groups and prop in entity.groups[group].props:
            names += values(view, group, "value_authorization")
        return self.has_any_auth(names)

    def may_modify(self) -> bool:
        """Return whether the caller may add and delete services and instances, import manifests, and take or revert
        snapshots.
        """
        return self.uid == 0 or self.has_any_auth([MODIFY])

    def may_change(self, entity: Entity, group: str, kind: str) -> bool:
        return self.has_any_auth(auths_to_change_group(_composed_view(entity), group, kind))

    def may_set(self, entity: Entity, group: str, kind: str, prop: str) -> bool:
        if (group, prop) == ("general", "action_authorization"):
            return self.has_any_auth([MODIFY, MANAGE])  # rc_tx_commit
        if group == "general_ovr" and prop != "enabled":
            return self._may_write(entity, group, prop)
        view = _composed_view(entity)
        exists = group in view and prop in view[group].props
        return self.has_any_auth(
            auths_to_set_value(view, group, kind, prop) if exists else auths_to_change_group(view, group, kind)
        )

    def may_read(self, name: str, group: Group) -> bool:
        needed = auths_to_read(name, group)
        return needed is None or self.has_any_auth(needed)


def _composed_view(entity: Entity) -> Groups:
    return entity.current() if isinstance(entity, Instance) else entity.groups


def _lookup_auths(uid: int) -> Sequence[str]:
    from sunlab.rbac.database import load, lookup_user_name
    from sunlab.rbac.rights import list_auths

    return list_auths(load(), lookup_user_name(uid))
