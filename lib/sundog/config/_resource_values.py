"""Lists the values and dependencies of the resources in a parsed configuration, for the checks that judge them."""

from collections.abc import Iterator
from typing import NamedTuple

from sundog.config.fields import Field
from sundog.config.schema import COMMON_RESOURCE_KEYS
from sundog.config.schema_shapes import ParsedSection
from sundog.config.validation_errors import SourcePosition
from sundog.config.zone_config_field import ZoneDescription


class ResourceValue(NamedTuple):
    """One parameter value of one resource, with its position."""

    group: str
    resource: str
    word: Field
    mark: SourcePosition


def resource_values(top: ParsedSection) -> Iterator[ResourceValue]:
    """Yield the values of every resource's type-specific keys, with lists flattened."""
    for group, spec in top.record("groups").records():
        for resource, params in spec.record("resources").records():
            yield from values_of_resource(group, resource, params)


def values_of_resource(group: str, resource: str, params: ParsedSection) -> Iterator[ResourceValue]:
    for key, found in params.items():
        if key in COMMON_RESOURCE_KEYS:
            continue
        for item in found.value if isinstance(found.value, tuple) else (found,):
            if isinstance(item.value, Field):
                yield ResourceValue(group, resource, item.value, item.mark)


def all_dependencies(name: str, resources: ParsedSection) -> set[str]:
    """Return the direct and indirect dependencies of a resource."""
    dependencies: set[str] = set()
    pending = [name]
    while pending:
        needs = {str(need.value) for need in resources.record(pending.pop()).value("needs", ())} - dependencies
        dependencies |= needs
        pending += needs
    return dependencies


def has_dns_record(params: ParsedSection) -> bool:
    return any(getattr(found.value, "is_dns_record", False) for found in params.values())


def zone_files(places: list[ResourceValue], texts: dict[str, str]) -> dict[str, tuple[ZoneDescription, str]]:
    """Return the configuration file of each zone, and that file's contents."""
    files = {
        value[:2]: (value.word, texts.get(value.word, ""))
        for value in places
        if isinstance(value.word, ZoneDescription)
    }
    return {
        str(value.word): files[value[:2]] for value in places if value.word.exclusive == "zone" and value[:2] in files
    }
