"""The Python names that the manual of the last release shows exist at their real paths."""

import inspect
from pkgutil import resolve_name

import pytest

from source_tree import TOP
from unit.compatibility.releases import COMMITS, run_with_library

#: From docs/reference/control.md and docs/developer/add-a-type.md. Modules are below `sundog`.
DOCUMENTED = {
    "control.client": "Control.status Control.ask Control.changes NoDaemon Refused",
    "language.translation": "translate",
    "messages": "Message msg",
    "errors": "SundogError ConfigProblem",
    "config.fields": "Field.objection Field.exclusive AbsPath Address Assignment Boolean Cidr Command Duration FileName"
    " Fmri Name Network PoolName RawPartition Size TablePath UnitName Word ZoneName",
    "config.monitor_fields": "User",
    "config.ocf_fields": "OcfParameter",
    "kinds": "Condition.ONLINE Condition.OFFLINE Condition.FAILED Condition.UNKNOWN Permit Problem State",
    "platforms.problems": "CodedProblem",
    "solaris.host": "Host",
    "_interfaces.resource_type": "ResourceType.defines load_type load_type_or_defaults",
    "_interfaces.monitor_type": "MonitorType",
    "_interfaces.alert_type": "AlertType",
    "_interfaces.fence_type": "FenceType",
    "resource.parts.application.server": "Application",
    "resource.parts.application.hooks": "ApplicationHooks",
    "fence.parts.device": "Device.status Device.off Device.on",
    "monitor.parts.connection": "CheckContext",
    "alert": "Message",
}
INTERFACES = [
    f"sundog._interfaces.{name}_type:{name.title()}Type" for name in ("resource", "monitor", "alert", "fence")
]


@pytest.mark.parametrize("module", DOCUMENTED)
def test_documented_names_exist(module):
    for name in DOCUMENTED[module].split():
        resolve_name(f"sundog.{module}:{name}")


@pytest.mark.parametrize(
    "name, arguments, keywords",
    [
        ("control.client:Control", 0, ["answer_s", "message_ids"]),
        ("language.translation:translate", 2, []),
        ("errors:SundogError", 2, []),
        ("kinds:Permit", 3, []),
        ("kinds:Problem", 2, []),
        ("kinds:State", 2, []),
        ("platforms.problems:CodedProblem", 3, []),
        ("solaris.host:Host", 0, ["run"]),
    ],
)
def test_documented_calls_are_accepted(name, arguments, keywords):
    inspect.signature(resolve_name(f"sundog.{name}")).bind(*[None] * arguments, **dict.fromkeys(keywords))


def test_types_keep_every_operation_and_trait(library_of):
    released = run_with_library(library_of(max(COMMITS)), "type_members.py", INTERFACES)
    today = run_with_library(TOP / "lib", "type_members.py", INTERFACES)
    assert released["ResourceType.start"] == ["self", "host", "params", "permit"]
    assert {name: today.get(name, "gone") for name in released} == released
