"""Prints the parameters of the public functions, classes and methods of a library, as JSON.

usage: signatures.py LIBRARY < NAMES

NAMES is a JSON list of "MODULE:NAME" or "MODULE:CLASS.MEMBER", or null for all that the library defines. A name that is
gone is omitted. A field, a property or a built-in has null in place of its parameters.
"""

import importlib
import inspect
import json
import sys
from contextlib import suppress
from functools import cached_property, reduce
from pathlib import Path

_MEMBER_TYPES = (type(lambda: None), classmethod, staticmethod, property, cached_property)


def list_names(library):
    for file in sorted((library / "sundog").rglob("*.py")):
        path = ".".join(file.relative_to(library).with_suffix("").parts).removesuffix(".__init__")
        if "._" in path:
            continue
        try:
            module = importlib.import_module(path)
        except ModuleNotFoundError as error:
            if error.name.startswith("sundog"):
                raise
            continue  # it needs an optional library
        for name, value in list(vars(module).items()):
            if not name.startswith("_") and callable(value) and getattr(value, "__module__", "") == path:
                yield f"{path}:{name}"
                yield from (f"{path}:{name}.{member}" for member in list_members(value) if member[0] != "_")


def list_members(owner):
    """Return the methods and fields of a class. A protocol has none that a program could call."""
    if not isinstance(owner, type) or getattr(owner, "_is_protocol", False):
        return []
    methods = [name for name, value in vars(owner).items() if isinstance(value, _MEMBER_TYPES)]
    return [*methods, *getattr(owner, "__annotations__", ())]


def is_field(owner, name):
    return any(name in getattr(base, "__annotations__", ()) for base in getattr(owner, "__mro__", ()))


def is_set_by_constructor(owner, name):
    codes = (getattr(base.__init__, "__code__", None) for base in getattr(owner, "__mro__", ()))
    return any(name in code.co_names for code in codes if code)


def describe(qualified_name):
    """Return [NAME, KIND, IS_REQUIRED] for each parameter. Raises AttributeError or ImportError if the name is gone."""
    path, _, dotted = qualified_name.partition(":")
    *owners, name = dotted.split(".")
    owner = reduce(getattr, owners, importlib.import_module(path))
    if is_field(owner, name) or (not hasattr(owner, name) and is_set_by_constructor(owner, name)):
        return None
    try:
        return list_parameters(getattr(owner, name))
    except (TypeError, ValueError):
        return None


def list_parameters(target):
    """Look behind `accepts_old_keywords`, whose own signature accepts every call."""
    wrapper = target.__init__ if isinstance(target, type) else target
    old_names = {name[1:]: name for name in getattr(wrapper, "old_keywords", ())}
    parameters = list(inspect.signature(wrapper.present_form if old_names else target).parameters.values())
    if old_names and wrapper is not target:
        del parameters[0]  # self
    return [[old_names.get(one.name, one.name), one.kind, one.default is one.empty] for one in parameters]


def main(library):
    sys.path.insert(0, library)
    assert importlib.import_module("sundog").__file__.startswith(library)
    found = {}
    for name in json.load(sys.stdin) or list_names(Path(library)):
        with suppress(AttributeError, ImportError):
            found[name] = describe(name)
    json.dump(found, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])
