"""Lists where a configuration names its own objects, and renames an object together with all references to it."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from sundog.config.fields import Name
from sundog.config.yaml_editor import Change, Step, parse_root, value_of, with_renames

Path = tuple[Step, ...]


class Reference(NamedTuple):
    """A place that holds the name of an entry of one of the mappings in `targets`.

    Both are paths with dots, in which `*` is any key or index. `GROUP` is the same group in place and target.
    """

    place: str
    targets: tuple[str, ...]
    is_key: bool = False


_NODES = ("nodes",)
_GROUPS = ("groups",)
_RESOURCES = ("groups.GROUP.resources",)
REFERENCES = (
    Reference("fence.*", _NODES, is_key=True),
    Reference("fence.*.*.devices.*", _NODES, is_key=True),
    Reference("links.*.devices.*", _NODES, is_key=True),
    Reference("quorum.holders.*.devices.*", _NODES, is_key=True),
    Reference("protection.watchdog.addresses.*", _NODES, is_key=True),
    Reference("links.*.nodes.*", _NODES),
    Reference("groups.*.nodes.*", _NODES),
    Reference("groups.*.manual_nodes.*", _NODES),
    Reference("clusterpro.servers.*.node", _NODES),
    Reference("groups.*.together.*", _GROUPS),
    Reference("groups.*.apart.*", _GROUPS),
    Reference("groups.*.after.*", _GROUPS),
    Reference("alerts.*.groups.*", _GROUPS),
    Reference("cluster_links.*.send.*.group", _GROUPS),
    Reference("cluster_links.*.receive.*.groups.*", _GROUPS),
    Reference("clusterpro.groups.*.group", _GROUPS),
    Reference("groups.GROUP.resources.*.needs.*", _RESOURCES),
    Reference("groups.GROUP.monitors.*.resource", _RESOURCES),
    Reference("groups.GROUP.monitors.*.of.*", ("groups.GROUP.monitors",)),
    Reference("monitors.*.of.*", ("monitors",)),
    Reference("clusterpro.monitors.*.checks.*", ("monitors",)),
    Reference("groups.*.resources.*.link", ("links", "networks")),
    Reference("groups.*.resources.*.standbys.*", _NODES, is_key=True),
    Reference("groups.*.resources.*.standbys.*.link", ("links", "networks")),
    Reference("clusterpro.heartbeats.*.link", ("links", "quorum.holders")),
)
#: The places that hold GROUP.RESOURCE or GROUP.MONITOR.
QUALIFIED_PLACES = ("clusterpro.resources.*.resource", "clusterpro.monitors.*.checks.*")
#: The place that names a resource in each of the `groups` beside it.
RESTART_PLACE = "cluster_links.*.receive.*.restart"
_DISK_SECTIONS = (("links",), ("quorum", "holders"))


def with_object_renamed(text: str, path: Sequence[Step], name: str) -> str:
    """Return the text in which the entry at `path`, and every reference to it, has a new name. Raises ConfigProblem."""
    values = value_of(parse_root(text))
    section = tuple(path[:-1])
    keys: list[Change] = [(path, name)]
    changes: list[Change] = []
    group = section[1] if len(section) == 3 and section[0] == "groups" else None
    target = f"groups.GROUP.{section[2]}" if group is not None else ".".join(map(str, section))
    references = [reference for reference in REFERENCES if target in reference.targets]
    if references:
        # An invalid name could make references ambiguous, so that a second rename would not find them.
        Name.parse(name)
    for reference in references:
        steps = [group if step == "GROUP" else step for step in reference.place.split(".")]
        for place, value in _find(values, steps):
            if (place[-1] if reference.is_key else value) == path[-1]:
                (keys if reference.is_key else changes).append((place, name))
    if target == "groups":
        changes += _rename_qualified(values, [path[-1]], [name])
    if references and group is not None:
        changes += _rename_qualified(values, [group, path[-1]], [group, name])
    if target in _RESOURCES:
        changes += [(place, name) for place in _find_restarts(values, group, path[-1])]
    if section in _DISK_SECTIONS:
        keys += [(twin, name) for twin in _find_disk_twins(values, section, path[-1])]
    return with_renames(text, keys, changes)


def _find(value: Any, steps: Sequence[Any], above: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield the path and the value of each entry that matches the steps."""
    if not steps:
        yield above, value
    elif isinstance(value, (dict, list)):
        for step, child in value.items() if isinstance(value, dict) else enumerate(value):
            if steps[0] in ("*", step):
                yield from _find(child, steps[1:], (*above, step))


def _rename_qualified(values: Any, old: list[Step], new: list[Step]) -> Iterator[Change]:
    """Yield a change for each GROUP.NAME whose parts begin with `old`."""
    for pattern in QUALIFIED_PLACES:
        for place, value in _find(values, pattern.split(".")):
            parts = value.split(".") if isinstance(value, str) else []
            if len(parts) == 2 and parts[: len(old)] == old:
                yield place, ".".join(map(str, [*new, *parts[len(old) :]]))


def _find_restarts(values: Any, group: Any, resource: Step) -> Iterator[Path]:
    """Yield the remote events that restart the resource, unless they also mean another group's resource of its name."""
    for place, value in _find(values, RESTART_PLACE.split(".")):
        listed = [name for _, name in _find(values, [*place[:-1], "groups", "*"])]
        owners = [name for name in listed if any(_find(values, ["groups", name, "resources", resource]))]
        if value == resource and owners == [group]:
            yield place


def _find_disk_twins(values: Any, section: Path, name: Step) -> list[Path]:
    """Return the other half of a disk link and a quorum disk that share a partition, which requires the same name."""
    disks = [
        place for place in _DISK_SECTIONS if ((*place, name, "type"), "disk") in _find(values, [*place, name, "*"])
    ]
    return [(*place, name) for place in disks if place != section and section in disks]
