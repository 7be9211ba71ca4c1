"""Derives the section of a type in cluster.yaml from its parameter class.

The keys of a type come from its parameter class, which is a typing.NamedTuple or a frozen dataclass. Each
field is annotated with str, int, a value type from config/fields.py, a tuple of one of these, or an Optional of one of
these. A field with a default is optional. `Annotated[type, "description", "default"]` adds text for the reference and
the console. A static method `nested_keys` may add keys of any shape, which are not passed to the class.
"""

import sys
import typing
from collections.abc import Callable, Mapping
from dataclasses import MISSING, fields, replace
from types import UnionType
from typing import Annotated, Any, ClassVar, Union

from sundog._plugin_type import PluginType
from sundog.config.fields import Assignment, Field, Name
from sundog.config.schema_shapes import (
    Assignments,
    Integer,
    Key,
    ListOf,
    Scalar,
    ScalarBySite,
    Section,
    Shape,
)
from sundog.kinds import ByType, Family


class PluginSections(ByType[Section]):
    """The sections of the types in a plugin category.

    A type's module is imported only when the configuration uses the type, which keeps the coordinator small.
    """

    def __init__(self, family: Family, common: Callable[[str], Mapping[str, Key]]) -> None:
        def section(name: str) -> Section:
            plugin = PluginType(family.module(name))
            if plugin.KEYS is not None:
                keys = {"type": Key(Scalar(Name), required=True), **plugin.KEYS, **common(name)}
                return _with_formats(Section(keys), plugin)
            return _with_formats(params_section(plugin.Params, common(name)), plugin)

        super().__init__(family.names(), section)


def with_resource_formats(section: Section, type_name: str) -> Section:
    """Add the formats that a resource type declares."""
    return _with_formats(section, PluginType(find_resource_module(type_name)))


def find_resource_module(type_name: str) -> object:
    """Return the module of a resource type, which was imported with its parameter class, or None."""
    return sys.modules.get(f"sundog.resource.{type_name.replace('-', '_')}")


def _with_formats(section: Section, plugin: PluginType) -> Section:
    """Add the formats that a type declares in `SINCE` and `KEYS_SINCE`."""
    keys = dict(section.keys)
    for name, since in (plugin.KEYS_SINCE or {}).items():
        if name in keys:
            keys[name] = replace(keys[name], since=since)
    return replace(section, keys=keys, since=plugin.SINCE or 1)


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
    return {f.name: f.default for f in fields(params) if f.default is not MISSING or f.default_factory is not MISSING}


def shape_for_annotation(hint: Any, where: str) -> Shape:
    """Return the shape for a type annotation. Raises TypeError if a configuration cannot express the type."""
    origin = typing.get_origin(hint)
    args = typing.get_args(hint)
    if origin is Annotated:
        return shape_for_annotation(args[0], where)
    if origin in (Union, UnionType) and len(args) == 2 and args[1] is type(None):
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
