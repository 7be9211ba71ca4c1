"""What the types of all plugin categories have in common.

SMF methods import this module at every start, so it imports little.
"""

from collections.abc import Callable, Mapping
from collections.abc import Set as AbstractSet
from functools import cache
from typing import Any


class PluginType:
    """One type, as its callers see it.

    A subclass declares the operations (methods) and traits (capitals) of a plugin category, with their defaults. A
    type is a module, which replaces a default by defining a function or constant of the same name. Callers use only
    an instance of the subclass, so mypy checks each name and call.
    """

    # Configuration and documentation

    #: A NamedTuple of the type's keys in cluster.yaml. Each is annotated with a value type and a description, as in
    #: `pool: Annotated[PoolName, "the pool"]`. Optional[…] and tuple[…, ...] are allowed, and a default makes a key
    #: optional. Every type defines it.
    Params: Any = None
    #: The keys as a mapping to `Key` (config/schema_shapes.py), if annotations cannot describe them.
    KEYS: Mapping[str, Any] | None = None
    #: A description in a few words.
    TITLE: str = ""
    #: A sample entry for cluster.yaml.
    EXAMPLE: str = ""
    #: The packages outside the standard library that the type's functions import when they are called.
    NEEDS: tuple[str, ...] = ()

    # Formats (docs/developer/formats.md)

    #: The format that introduced the type.
    SINCE: int | None = None
    #: The format that introduced each later key.
    KEYS_SINCE: Mapping[str, int] | None = None

    # The machinery, which a type cannot replace

    def __init__(self, module: object = None) -> None:
        """Take over what a type's module defines. Without a module, the instance has only the defaults."""
        self._module = module
        # An attribute of the instance hides the default in the class.
        vars(self).update(read_definitions(module, self.list_names()))

    @classmethod
    @cache
    def list_names(cls) -> frozenset[str]:
        """Return the names of all operations and traits."""
        machinery = {"defines", "list_names"}
        return frozenset(name for name in dir(cls) if not name.startswith("_") and name not in machinery)

    def defines(self, operation: Callable[..., object]) -> bool:
        """Return whether the type replaces the default of an operation, as in `defines(ResourceType.end_holders)`."""
        return operation.__name__ in vars(self)

    def _report_undefined(self, name: str) -> AttributeError:
        """Return the error for the call of an operation that has no default."""
        return AttributeError(f"module {getattr(self._module, '__name__', '')!r} has no attribute {name!r}")


def read_definitions(module: object, names: AbstractSet[str]) -> dict[str, Any]:
    """Return what a type's module defines under these names. None counts as undefined."""
    namespace: Mapping[str, Any] = getattr(module, "__dict__", {})
    if "__getattr__" in namespace:  # it delegates to another type
        namespace = {name: getattr(module, name, None) for name in names}
    return {name: namespace[name] for name in namespace.keys() & names if namespace[name] is not None}
