"""Lets today's harness drive the library of an earlier release, whose internal names differ.

Nothing here decides for a library. If a change renames what the harness imports or replaces, add the old name here.
"""

import sys
from importlib import import_module
from types import SimpleNamespace

#: By format: the first release that needs no adapter.
_CURRENT_NAMES = 7
OLDEST_FORMAT = 6


def adapt_harness() -> None:
    """Call this before any other part of the harness is imported."""
    newest = import_module("sundog.core.ledger.formats").NEWEST
    if newest < OLDEST_FORMAT:
        raise SystemExit(f"the harness cannot drive a library of format {newest}; the oldest is 0.5.0")
    if newest < _CURRENT_NAMES:
        _adapt_to_0_5_0()


def _adapt_to_0_5_0() -> None:
    sys.modules["sundog.resource.parts._zone.zone_edits"] = SimpleNamespace(ZoneEdit=None)
    replacements = import_module("virtual.host_calls")._REPLACEMENTS
    for name in [name for name in replacements if "._start_marker." in name or name.endswith(".describe_caller")]:
        del replacements[name]
    failfast = import_module("sundog.failfast.server").FailfastState
    failfast.has_expired = failfast._has_expired
    host = import_module("virtual.host_operations").InMemoryHost
    host._list_links_down = host.list_links_down
    host._is_powering_off = host.is_powering_off
    host.is_proven_stopped = _is_proven_stopped


def _is_proven_stopped(host, group, resource):
    is_down = not host.machine.resource(group.name, resource.name).is_active
    return host._find_type(group, resource.name).call_host("is_proven_stopped", group, default=is_down)
