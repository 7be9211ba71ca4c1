"""A `dataclass` decorator that compiles the methods of a frozen class when they are first used.

The standard decorator compiles six methods for every frozen class, and most of them are never called. With it, loading
the coordinator's modules and a configuration takes 24% more CPU time on Python 3.15 (418 ms instead of 337), and 37%
more on 3.13 (531 ms instead of 389). These are medians of seven runs on Linux, with byte code. This module can go when
the difference is below a tenth.

The classes here are ordinary dataclasses: `fields`, `replace` and `asdict` work on them, and they compare, hash and
print as with the standard decorator. Compiling a method reads no file.
"""

import dataclasses
from collections.abc import Callable
from functools import partial
from reprlib import recursive_repr
from typing import TYPE_CHECKING, Any

_MISSING = dataclasses.MISSING
_OWN_METHODS = {"__init__", "__eq__", "__hash__", "__repr__", "__setattr__", "__delattr__", "__post_init__"}
_FROM_FACTORY = object()


class _LazyMethod:
    """Stands in for a method, and replaces itself with the compiled method at the first access."""

    def __init__(self, cls: type, name: str, write_source: Callable[[Any], str]) -> None:
        self._cls = cls
        self._name = name
        self._write_source = write_source

    def __get__(self, instance: object, owner: Any = None) -> Any:
        fields = dataclasses.fields(self._cls)
        namespace: dict[str, Any] = {
            "__name__": self._cls.__module__,
            "_set": object.__setattr__,
            "_FROM_FACTORY": _FROM_FACTORY,
            "_fields": {field.name: field for field in fields},
        }
        exec(self._write_source(fields), namespace)
        method = namespace[self._name]
        method.__qualname__ = f"{self._cls.__qualname__}.{self._name}"
        setattr(self._cls, self._name, method)
        return method if instance is None else method.__get__(instance, owner)


def _write_init(fields: Any) -> str:
    parameters = ["self"]
    body = []
    for field in fields:
        name = value = field.name
        if field.default_factory is not _MISSING:
            parameters.append(f"{name}=_FROM_FACTORY")
            value = f"_fields[{name!r}].default_factory() if {name} is _FROM_FACTORY else {name}"
        elif field.default is not _MISSING:
            parameters.append(f"{name}=_fields[{name!r}].default")
        else:
            parameters.append(name)
        body.append(f"_set(self, {name!r}, {value})")
    return f"def __init__({', '.join(parameters)}): {'; '.join(body) or 'pass'}"


def _write_compared_tuple(owner: str, fields: Any) -> str:
    return "(" + "".join(f"{owner}.{field.name}," for field in fields if field.compare) + ")"


def _write_eq(fields: Any) -> str:
    comparison = f"{_write_compared_tuple('self', fields)} == {_write_compared_tuple('other', fields)}"
    return f"def __eq__(self, other): return {comparison} if other.__class__ is self.__class__ else NotImplemented"


def _write_hash(fields: Any) -> str:
    return f"def __hash__(self): return hash({_write_compared_tuple('self', fields)})"


@recursive_repr()
def _represent(self: Any) -> str:
    values = (f"{field.name}={getattr(self, field.name)!r}" for field in dataclasses.fields(self) if field.repr)
    return f"{self.__class__.__qualname__}({', '.join(values)})"


def _is_frozen(instance: Any, name: str) -> bool:
    """Return whether the attribute is read-only. A subclass that is no dataclass may have attributes of its own."""
    return "__dataclass_fields__" in vars(type(instance)) or name in instance.__dataclass_fields__


def _refuse_assignment(self: object, name: str, value: object) -> None:
    if _is_frozen(self, name):
        raise dataclasses.FrozenInstanceError(f"cannot assign to field {name!r}")
    object.__setattr__(self, name, value)


def _refuse_deletion(self: object, name: str) -> None:
    if _is_frozen(self, name):
        raise dataclasses.FrozenInstanceError(f"cannot delete field {name!r}")
    object.__delattr__(self, name)


def _make_dataclass(cls: Any = None, **options: bool) -> Any:
    """Make `cls` a dataclass. Anything but a plain frozen class is left to the standard decorator."""
    if cls is None:
        return partial(_make_dataclass, **options)
    cls.__doc__ = cls.__doc__ or cls.__name__  # otherwise a docstring is derived from the signature, which is slow
    if options != {"frozen": True} or cls.__bases__ != (object,) or _OWN_METHODS & vars(cls).keys():
        return dataclasses.dataclass(cls, **options)
    dataclasses.dataclass(cls, init=False, repr=False, eq=False)
    for option in ("init", "repr", "eq", "frozen"):
        setattr(cls.__dataclass_params__, option, True)
    cls.__init__ = _LazyMethod(cls, "__init__", _write_init)
    cls.__eq__ = _LazyMethod(cls, "__eq__", _write_eq)
    cls.__hash__ = _LazyMethod(cls, "__hash__", _write_hash)
    cls.__repr__ = _represent
    cls.__setattr__ = _refuse_assignment
    cls.__delattr__ = _refuse_deletion
    return cls


if TYPE_CHECKING:
    from dataclasses import dataclass as dataclass
else:
    dataclass = _make_dataclass
