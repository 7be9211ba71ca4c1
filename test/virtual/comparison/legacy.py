"""Lets today's harness drive the library of an earlier release, whose internal names differ.

Nothing here decides for a library. If a change renames what the harness imports or replaces, add the old name here.
"""

import sys
from importlib import import_module
from types import SimpleNamespace

_FORMAT_OF_0_6_0 = 7
#: The members of a resource type that the harness uses, and their names in 0.6.0.
_OLD_MEMBERS = {"MAY_STORE_PROGRAMS": "CARRIES", "find_activity": "activity"}


def adapt_harness() -> None:
    """Call this before any other part of the harness is imported."""
    newest = import_module("sundog.core.ledger.formats").NEWEST
    if newest < _FORMAT_OF_0_6_0:
        raise SystemExit(f"the harness cannot drive a library of format {newest}; the oldest is 0.6.0")
    if newest == _FORMAT_OF_0_6_0:
        _declare_types()
        sys.modules["sundog.resource._callers"] = import_module("sundog.resource.parts")
        sys.modules["sundog.resource._callers.activity_checks"] = import_module("sundog.resource.parts.activity_checks")
        vars(import_module("sundog.resource.service"))["own_unit"] = None
        marker = sys.modules["sundog.resource._start_marker"] = import_module("sundog.resource.parts._start_marker")
        vars(import_module("sundog.resource"))["_start_marker"] = marker


class _ModelBase:
    """The base of a modelled type, which a release's method takes for a module."""

    @property
    def CARRIES(self):  # noqa: N802
        return self.MAY_STORE_PROGRAMS


class _ReleasedType:
    """A release's resource type, under today's names."""

    def __init__(self, name):
        self._name = name
        self._registry = import_module("sundog.resource")

    def __getattr__(self, member):
        member = _OLD_MEMBERS.get(member, member)
        if member.isupper():
            return self._registry.trait(self._name, member)
        return self._registry.hook(self._name, member) or (lambda *arguments: False)

    def is_oneshot(self, params):
        return self._registry.by_hook(self._name, "is_oneshot", params)


def _declare_types() -> None:
    sys.modules["sundog._interfaces.resource_type"] = SimpleNamespace(
        ResourceType=_ModelBase, load_type=_ReleasedType, load_type_or_defaults=_ReleasedType
    )
