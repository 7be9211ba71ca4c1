"""The schema of cluster.yaml, built from the shapes in config/schema_shapes.py.

The keys of a resource type come from its parameter class, which is a typing.NamedTuple or a frozen dataclass. Each
field is annotated with str, int, a value type from config/fields.py, a tuple of one of these, or an Optional of one of
these. A field with a default is optional. `Annotated[type, "description", "default"]` adds text for the reference and
the console. A static method `nested_keys` may add keys of any shape, which are not passed to the class.
"""

import typing
from typing import Annotated, Any, Callable, ClassVar, Mapping, Union

from sundog.config.fields import AbsPath, Address, Assignment, Duration, Field, Name, Network, Word
from sundog.config.schema_shapes import (
    Assignments,
    Integer,
    Key,
    ListOf,
    Named,
    Scalar,
    ScalarBySite,
    ScalarOrList,
    Section,
    Shape,
    Switch,
    Typed,
)
from sundog.config.sections import (
    alerts,
    cluster_links,
    clusterpro_names,
    drills,
    fencing,
    heartbeat_links,
    host_protection,
    monitors,
    ping_tie_breaker,
    placement,
    recovery,
    scripts,
    single_mode,
    sites,
)
from sundog.config.sections.quorum_devices import QUORUM_DEVICE, ZOOKEEPER, LedgerBackend
from sundog.kinds import ALERTS, FENCES, MONITORS, ByType, Family, usable


class Timeout(Duration):
    """The value of `timing.timeout` (docs/developer/timing.md)."""

    kind = "a timeout"
    example = "500ms, 1s or 2s; from 500ms to 60s"
    least_s = 0.5
    most_s = 60


class OnStopFailed(Word):
    allowed = ("fence", "block")


NODE = Section(
    {
        "addresses": Key(ListOf(Scalar(Address), least=1), required=True),
        "votes": Key(Integer(0, 1)),
        "site": Key(Scalar(sites.SiteName)),
        "capacity": Key(
            placement.AMOUNTS, False, "the total that groups may use on the node: memory, cpu, custom units", "no limit"
        ),
    }
)
QUORUM = Section({"holders": Key(Named(QUORUM_DEVICE)), **ping_tie_breaker.KEYS})
RECOVERY = Section(
    {
        "window": Key(Scalar(Duration)),
        "on_stop_failed": Key(Scalar(OnStopFailed)),
        "fencing": Key(Scalar(fencing.Fencing)),
        **recovery.STEPS,
    }
)
#: The keys that every resource has, whatever its type.
COMMON_RESOURCE_KEYS = ("type", "needs", "watch", "recovery")
#: The maximum number of sections that a message suggests for a misplaced key.
MAX_SUGGESTED_SECTIONS = 3
TIMING = Section({"timeout": Key(Scalar(Timeout))})


class PluginSections(ByType[Section]):
    """The sections of the types in a plugin category.

    A type's module is imported only when the configuration uses the type, which keeps the coordinator small.
    """

    def __init__(self, family: Family, common: Callable[[str], Mapping[str, Key]]) -> None:
        def section(name: str) -> Section:
            module = family.module(name)
            if hasattr(module, "KEYS"):
                return Section({"type": Key(Scalar(Name), required=True), **module.KEYS, **common(name)})
            return params_section(module.Params, common(name))

        super().__init__(family.names(), section)


def cluster_shape(types: Mapping[str, type]) -> Section:
    """Return the shape of the whole file, with `types` as its resource types."""
    resource = Typed(ByType(types, lambda name: resource_section(types[name])))
    monitor = Typed(PluginSections(MONITORS, lambda _: monitors.KEYS))
    group = Section(
        {
            **placement.KEYS,
            "recovery": Key(recovery.RECOVERY),
            "resources": Key(Named(resource, least=1), required=True),
            "monitors": Key(Named(monitor)),
            "drill": Key(drills.SECTION),
        }
    )
    return Section(
        {
            "cluster": Key(Scalar(Name), required=True),
            "key_file": Key(Scalar(AbsPath)),
            "timing": Key(TIMING),
            "nodes": Key(Named(NODE, least=1), required=True),
            "links": Key(Named(heartbeat_links.LINK, least=1), required=True),
            "networks": Key(Named(ScalarOrList(Network))),
            "quorum": Key(QUORUM),
            "recovery": Key(RECOVERY),
            "protection": Key(host_protection.SECTION),
            "groups": Key(Named(group)),
            "ledger": Key(Scalar(LedgerBackend)),
            "zookeeper": Key(ZOOKEEPER),
            "fence": Key(Named(ListOf(Typed(PluginSections(FENCES, fencing.common_keys)), least=1))),
            "on_double_owner": Key(Scalar(ping_tie_breaker.OnDoubleOwner)),
            "unfenced_vms": Key(Scalar(fencing.UnfencedVms)),
            "site_failover": Key(Scalar(sites.SiteFailover)),
            "mode": Key(Scalar(single_mode.Mode)),
            "monitors": Key(Named(monitor)),
            "cluster_links": Key(cluster_links.SECTION),
            "alerts": Key(Named(Typed(PluginSections(ALERTS, lambda _: alerts.KEYS)))),
            "scripts": Key(scripts.SECTION),
            "clusterpro": Key(clusterpro_names.SECTION),
        }
    )


def resource_section(params: type) -> Section:
    """Return the section of a resource type."""
    return params_section(
        params, {"needs": Key(ListOf(Scalar(Name))), "watch": Key(recovery.WATCH), "recovery": Key(recovery.RECOVERY)}
    )


def params_section(params: type, own: Mapping[str, Key]) -> Section:
    """Return the section of any type: the common keys in `own`, and the fields of its parameter class."""
    keys = {"type": Key(Scalar(Name), required=True), **own}
    defaults = field_defaults(params)
    for name, hint in typing.get_type_hints(params, include_extras=True).items():
        if typing.get_origin(hint) is ClassVar:
            continue
        if name in (*keys, "group", "resource"):
            raise TypeError(f"{params.__name__}.{name}: the name is reserved")
        shape = shape_for_annotation(hint, f"{params.__name__}.{name}")
        if isinstance(shape, Scalar) and hasattr(params, "site_keys") and name in params.site_keys():
            shape = ScalarBySite(shape.kind)
        keys[name] = Key(shape, name not in defaults, *getattr(hint, "__metadata__", ()))
    keys.update(params.nested_keys() if hasattr(params, "nested_keys") else {})
    return Section(keys, one_of=params.one_of() if hasattr(params, "one_of") else ())


def field_defaults(params: Any) -> dict[str, Any]:
    if hasattr(params, "_field_defaults"):
        return dict(params._field_defaults)
    import dataclasses

    missing = dataclasses.MISSING
    return {
        f.name: f.default
        for f in dataclasses.fields(params)
        if f.default is not missing or f.default_factory is not missing
    }


def shape_for_annotation(hint: Any, where: str) -> Shape:
    """Return the shape for a type annotation. Raises TypeError if a configuration cannot express the type."""
    origin = typing.get_origin(hint)
    args = typing.get_args(hint)
    if origin is Annotated:
        return shape_for_annotation(args[0], where)
    if origin is Union and len(args) == 2 and args[1] is type(None):
        return shape_for_annotation(args[0], where)
    if origin is tuple and len(args) == 2 and args[1] is Ellipsis:
        if isinstance(args[0], type) and issubclass(args[0], Assignment):
            return Assignments(Scalar(args[0].value_type), names=args[0].name_type, kind=args[0])
        return ListOf(shape_for_annotation(args[0], where), least=getattr(args[0], "min_items", 0))
    if isinstance(hint, type) and hint is not bool and issubclass(hint, int):
        return Integer(*getattr(hint, "bounds", ()))
    if hint is str:
        return Scalar(Field)
    if isinstance(hint, type) and issubclass(hint, Field):
        return Scalar(hint)
    raise TypeError(f"{where}: {hint!r} is not a supported value type")


def key_locations(top: Section) -> dict[str, str]:
    """Return the sections in which each key is valid, so that a misplaced key can be told from a misspelt one."""
    places: dict[str, list[str]] = {}

    def visit(shape: Shape, path: str) -> None:
        if isinstance(shape, Section):
            for key, known in shape.keys.items():
                places.setdefault(key, []).append(path or "the top of the file")
                visit(known.shape, f"{path}.{key}" if path else key)
        elif isinstance(shape, Named):
            visit(shape.item, f"{path}.NAME")
        elif isinstance(shape, Typed):
            kinds = usable(shape.kinds)
            for kind, section in kinds.items():
                for key, known in section.keys.items():
                    is_common = all(key in other.keys for other in kinds.values())
                    visit(Section({key: known}), path if is_common else f"{path} of type {kind}")
        elif isinstance(shape, Switch):
            visit(shape.section, path)

    visit(top, "")
    return {
        key: " or ".join(list(dict.fromkeys(paths))[:MAX_SUGGESTED_SECTIONS])
        for key, paths in places.items()
        if key not in COMMON_RESOURCE_KEYS
    }
