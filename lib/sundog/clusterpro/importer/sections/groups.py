"""Converts failover groups: their servers, their attributes, and the rules between them."""

from dataclasses import dataclass, field

from sundog.clusterpro.importer.draft import SAFETY, TODO, Draft, display_name
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.names import Namespace
from sundog.messages import msg

MAX_GROUPS = 256
MAX_GROUP_RESOURCES = 256
MAX_RESOURCES = 4096
MAX_EXCLUSION_RULES = 64
_NORMAL_EXCLUSION, _ABSOLUTE_EXCLUSION = 1, 2
_SOFT_RULE = (
    msg("Sundog has no rule that keeps groups apart only while there are enough nodes"),
    msg("give the groups different first nodes, or add 'apart' if one should rather stay down than share a node"),
)


@dataclass
class ImportedGroup:
    """A group of clp.conf. `members` are its resources, and `converted` has the new names of those in cluster.yaml."""

    element: Element
    name: str
    members: dict[str, Element]
    names: Namespace  # of its resources and monitors
    servers: list[str] = field(default_factory=list)
    converted: dict[str, str] = field(default_factory=dict)
    is_manual: bool = False

    @property
    def path(self) -> KeyPath:
        return ("groups", self.name)


def convert_groups(draft: Draft) -> dict[str, ImportedGroup]:
    """Return the groups that have resources, by their names in clp.conf."""
    elements = draft.index_by_name(draft.root.all("group"), "group", MAX_GROUPS)
    unassigned = draft.index_by_name(draft.list_typed("resource"), "resource", MAX_RESOURCES)
    names = Namespace(elements)
    groups = {}
    for key, element in elements.items():
        if not element.all("resource"):
            element.mark_unsupported(msg("the group has no resources, and a group in Sundog needs one"))
            continue
        name = names.allocate(key, "group")
        members = _take_members(draft, element, unassigned, ("groups", name))
        group = groups[key] = ImportedGroup(element, name, members, Namespace(members))
        draft.set(group.path, {})
        draft.record_name(element, group.path, "groups", group=name)
        _convert_policy(draft, group)
        _convert_attributes(draft, group)
    for resource in unassigned.values():
        resource.mark_unsupported(msg("the resource is in no group, so CLUSTERPRO never starts it"))
    for group in groups.values():
        _convert_start_order(draft, group, groups)
    for group in groups.values():
        _convert_stop_order(draft, group, groups)
    _convert_exclusion_attributes(draft, groups)
    _convert_exclusion_rules(draft, groups)
    return groups


def _take_members(draft: Draft, group: Element, unassigned: dict[str, Element], path: KeyPath) -> dict[str, Element]:
    members = {}
    for key, reference in draft.index_by_name(group.all("resource"), "resource", MAX_GROUP_RESOURCES).items():
        kind, _, name = key.partition("@")
        if name in unassigned and unassigned[name].tag == kind:
            members[name] = unassigned.pop(name)
            reference.mark_carried((*path, "resources"))
        else:
            text = msg("this resource is not defined, or is already in another group")
            draft.add_fault(
                "unknown-resource", reference, text, msg("define it below /root/resource, or remove this line")
            )
    return members


def _convert_policy(draft: Draft, group: ImportedGroup) -> None:
    path = (*group.path, "nodes")
    policies = group.element.all("policy")
    for policy in sorted(policies, key=lambda policy: draft.read_number(policy.child("order"), 0)):
        if policy.key not in draft.nodes:
            draft.add_fault(
                "unknown-server", policy, msg("there is no such server"), msg("correct the name, or remove the line")
            )
        elif policy.key not in group.servers:
            group.servers.append(policy.key)
            policy.mark_carried(path)
            policy.child("order").mark_carried(path)
    group.servers = group.servers or list(draft.nodes)
    if not draft.is_single:
        draft.set(path, [draft.nodes[server] for server in group.servers])


def _convert_attributes(draft: Draft, group: ImportedGroup) -> None:
    element = group.element
    element.child("gid").mark_unsupported(msg("Sundog knows a group by its name alone"))
    kind = element.child("type")
    if kind.text in ("", "failover"):
        kind.mark_carried(group.path)
    elif kind.text == "cluster":
        action = msg("keep it if its address should lead to Sundog's console, and remove it otherwise")
        kind.mark_changed(group.path, msg("the management group is an ordinary group"), action)
    else:
        kind.mark_changed(group.path, msg("it is an ordinary group, which stops before it moves"))
    start, failback, failover = (element.child(tag) for tag in ("start", "failback", "failover"))
    if not draft.read_switch(start, True):
        draft.set((*group.path, "start"), "manual")
    start.mark_carried((*group.path, "start"))
    if draft.read_switch(failback, False) and not draft.is_single:
        draft.set((*group.path, "failback"), "automatic")
    failback.mark_carried((*group.path, "failback"))
    mode = draft.read_number(failover, 1)
    if mode == 1 or len(group.servers) == 1:
        failover.mark_carried(group.path)
    elif mode == 0:
        group.is_manual = True
        draft.set((*group.path, "recovery", "moves"), 0)
        text = msg("failover is manual. In Sundog no monitor moves the group, but it does fail over when its node dies")
        action = msg(
            "accept that, or list the standbys in the group's manual_nodes; they then take over only on request"
        )
        draft.add_todo("manual-failover", failover, (*group.path, "nodes"), text, action)
    else:
        text = msg("the group fails over to the first of its nodes that is ready")
        failover.mark_changed((*group.path, "nodes"), text, msg("see 'place' in docs/reference/placement.md"))


def _add_rule(draft: Draft, group: ImportedGroup, key: str, other: ImportedGroup, origin: Element) -> KeyPath:
    path = (*group.path, key)
    if other.name not in draft.get(path, []):
        draft.set(path, [*draft.get(path, []), other.name], origin)
    return path


def _convert_start_order(draft: Draft, group: ImportedGroup, groups: dict[str, ImportedGroup]) -> None:
    for rule in group.element.all("depend/act/depend"):
        if rule.key not in groups:
            rule.mark_unsupported(msg("there is no such group, or it has no resources"))
            continue
        path = _add_rule(draft, group, "after", groups[rule.key], rule)
        text = msg(
            "the group waits for {group} without a time limit, and also stops before it", group=groups[rule.key].name
        )
        rule.mark_changed(path, text)
        draft.add_note(SAFETY, "start-order", rule, path, text, msg("see docs/reference/recovery.md"))
        same_server = rule.child("sameserver")
        if draft.read_switch(same_server, False):
            same_server.mark_changed(
                path, msg("the group waits wherever the other one runs"), msg("remove 'after' if it must not")
            )
        else:
            same_server.mark_carried(path)
    for tag in ("act/timeout", "deact/timeout"):
        timeout = group.element.child(f"depend/{tag}")
        draft.read_number(timeout, 0)
        timeout.mark_unsupported(msg("a group waits for another without a time limit"))


def _convert_stop_order(draft: Draft, group: ImportedGroup, groups: dict[str, ImportedGroup]) -> None:
    """A group that waits for another to stop is the reverse of that one's `after`."""
    for rule in group.element.all("depend/deact/depend"):
        other = groups.get(rule.key)
        if other and group.name in draft.get((*other.path, "after"), []):
            rule.mark_carried((*other.path, "after"))
        else:
            action = msg(
                "add 'after: [{group}]' to {other}, if it may also start in that order",
                group=group.name,
                other=display_name(rule.key),
            )
            rule.mark_unsupported(msg("Sundog's stop order is the reverse of the start order"), action)
    for tag in ("cluster", "server", "other"):
        group.element.child(f"depend/deact/{tag}/use").mark_changed(
            group.path, msg("every planned stop keeps the order")
        )


def _keep_apart(draft: Draft, group: ImportedGroup, others: list[ImportedGroup], origin: Element) -> None:
    for other in others:
        if other is not group and group.name not in draft.get((*other.path, "apart"), []):
            _add_rule(draft, group, "apart", other, origin)


def _convert_exclusion_attributes(draft: Draft, groups: dict[str, ImportedGroup]) -> None:
    """In X 3, a group with absolute exclusion shares its server with no other group that has an exclusion."""
    levels = {key: draft.read_number(group.element.child("exclusive"), 0, most=2) for key, group in groups.items()}
    exclusive = [groups[key] for key, level in levels.items() if level]
    for key, group in groups.items():
        element = group.element.child("exclusive")
        if levels[key] == _NORMAL_EXCLUSION:
            element.mark_unsupported(*_SOFT_RULE)
            continue
        if levels[key] == _ABSOLUTE_EXCLUSION:
            _keep_apart(draft, group, exclusive, element)
        element.mark_carried((*group.path, "apart"))


def _convert_exclusion_rules(draft: Draft, groups: dict[str, ImportedGroup]) -> None:
    """X 4 has named rules. No published source confirms their paths, or that type 1 is the absolute one."""
    for rule in draft.index_by_name(draft.root.all("exclusion/rule"), "exclusion rule", MAX_EXCLUSION_RULES).values():
        kind = rule.child("type")
        if kind.text in ("", "0", "normal"):
            rule.mark_unsupported(*_SOFT_RULE)
        elif kind.text in ("1", "2", "absolute"):
            references = {reference.key: reference for reference in rule.all("group") if reference.key in groups}
            for key, reference in references.items():
                _keep_apart(draft, groups[key], [groups[other] for other in references], reference)
                reference.mark_carried((*groups[key].path, "apart"))
            kind.mark_carried(text=msg("as 'apart'"))
            rule.child("comment").mark_unsupported(msg("'apart' has no name or comment"))
        else:
            draft.add_note(
                TODO,
                "unknown-rule",
                rule,
                ("groups",),
                msg("an exclusion rule is of an unknown type"),
                msg("add 'apart'"),
            )
