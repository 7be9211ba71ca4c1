"""mypy and these tests notice a misspelt or wrongly typed operation, both at a caller and in one of Sundog's types."""

import ast
import difflib
import re
import subprocess
import sys
from functools import cache
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog._interfaces.alert_type import AlertType
from sundog._interfaces.fence_type import FenceType, load_fence_type_or_defaults
from sundog._interfaces.monitor_type import MonitorType
from sundog._interfaces.resource_type import RESOURCES, ResourceType, load_type, load_type_or_defaults
from sundog._plugin_type import PluginType
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import ALERTS, FENCES, MONITORS
from sundog.resource import zpool

TOP = Path(__file__).parents[2]
INTERFACES = {RESOURCES: ResourceType, MONITORS: MonitorType, FENCES: FenceType, ALERTS: AlertType}
TYPES = [pytest.param(family, name, id=f"{family.package}.{name}") for family in INTERFACES for name in family.names()]
REQUIRED = {
    RESOURCES: {"start", "stop", "probe", "preflight"},
    MONITORS: {"probe"},
    FENCES: {"make_device"},
    ALERTS: {"send"},
}


def parse_module(name):
    return ast.parse(Path(sys.modules[name].__file__).read_text(encoding="utf-8"))


def list_defined_names(tree):
    functions = [node.name for node in tree.body if isinstance(node, ast.FunctionDef)]
    assigned = [node.targets[0] for node in tree.body if isinstance(node, ast.Assign)]
    assigned += [node.target for node in tree.body if isinstance(node, ast.AnnAssign)]
    names = [*functions, *(target.id for target in assigned if isinstance(target, ast.Name))]
    return [name for name in names if not name.startswith("_")]


@cache
def list_imported_words():
    """Return the words of the product that follow a dot or are imported from a type."""
    text = "\n".join(path.read_text(encoding="utf-8") for path in TOP.glob("lib/sundog/**/*.py"))
    imports = re.findall(r"from sundog\.(?:resource|monitor|fence|alert)\.\w+ import (\([^)]*\)|.*)", text)
    return {*re.findall(r"\.(\w+)", text), *re.findall(r"\w+", " ".join(imports))}


def find_suspect_names(tree, interface):
    """Return the public names that are no operation or trait, but resemble one or have no other use."""
    declared = interface.list_names()
    read = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)}
    return [
        name
        for name in list_defined_names(tree)
        if name not in declared
        and (
            difflib.get_close_matches(name, declared, cutoff=0.88)
            or not (name in read or name in list_imported_words())
        )
    ]


@pytest.mark.parametrize(("family", "name"), TYPES)
def test_type_has_no_misspelt_name(family, name):
    tree = parse_module(family.module(name).__name__)
    assert find_suspect_names(tree, INTERFACES[family]) == [], (
        "use the declared name, or a name that is clearly different"
    )


@pytest.mark.parametrize(
    "source",
    [
        "def outlive_processes(params): ...",
        "def list_holder(host, params): ...\ndef stop(host, params): list_holder(host, params)",
        "def tell_what_blocks_the_stop(host, params): ...",
        "IN_CONTRACTS = True",
    ],
)
def test_misspelt_names_are_noticed(source):
    assert len(find_suspect_names(ast.parse(source), ResourceType)) == 1


@pytest.mark.parametrize(("family", "name"), TYPES)
def test_type_defines_the_operations_that_have_no_default(family, name):
    module = family.module(name)
    is_combination = family is MONITORS and "of" in module.Params._fields
    assert ({"count_needed_members"} if is_combination else REQUIRED[family]) <= vars(module).keys()


@pytest.mark.parametrize(("family", "interface"), INTERFACES.items())
def test_each_operation_is_documented_and_each_refused_name_has_a_successor(family, interface):
    members = {name: getattr(interface, name) for name in interface.list_names()}
    assert [name for name, member in members.items() if callable(member) and not member.__doc__] == []
    assert set(family.refused_names.values()) <= members.keys() and members.keys().isdisjoint(family.refused_names)


def test_definitions_replace_the_defaults():
    loaded = ResourceType(SimpleNamespace(IN_CONTRACT=True, can_kill_start=lambda host, params: False))
    assert loaded.IN_CONTRACT and not loaded.can_kill_start(None, None) and loaded.defines(ResourceType.can_kill_start)
    assert loaded.list_holders(None, None) == [] and not loaded.defines(ResourceType.list_holders)


def test_type_may_delegate_its_names_to_another_module():
    module = type(sys)("wrapper")
    module.__getattr__ = SimpleNamespace(list_holders=lambda host, params: ["a shell"]).__getattribute__
    assert ResourceType(module).list_holders(None, None) == ["a shell"]


def add_type(monkeypatch, family, **definitions):
    """Add the type `own` to a family."""
    module = type(sys)(f"{family.package}.own")
    vars(module).update(__file__="own.py", Params=tuple, **definitions)
    monkeypatch.setitem(sys.modules, module.__name__, module)


@pytest.mark.parametrize(
    ("load", "family", "old", "new"),
    [
        (load_type, RESOURCES, "activity", "find_activity"),
        (load_type_or_defaults, RESOURCES, "CARRIES", "MAY_STORE_PROGRAMS"),
        (RESOURCES.module, RESOURCES, "tidy", "clean_up_standby"),
        (MONITORS.module, MONITORS, "ask", "probe"),
        (load_fence_type_or_defaults, FENCES, "BARS", "BLOCKS_DISK_ACCESS"),
        (ALERTS.module, ALERTS, "conflict", "find_key_conflict"),
    ],
)
def test_type_with_a_refused_name_is_not_loaded(monkeypatch, load, family, old, new):
    add_type(monkeypatch, family, **{old: False})
    with pytest.raises(SundogError) as refused:
        load("own")
    assert f"own.py: {old} -> {new}" in refused.value.remedy


def test_refused_name_is_found_behind_a_delegation(monkeypatch):
    add_type(monkeypatch, RESOURCES, __getattr__=SimpleNamespace(holders=print).__getattribute__)
    with pytest.raises(SundogError, match="holders"):
        load_type("own")


def test_patched_function_of_a_module_takes_effect(monkeypatch):
    assert load_type("zpool").list_holders is zpool.list_holders
    monkeypatch.setattr(zpool, "list_holders", lambda host, params: ["a shell"])
    assert load_type("zpool").list_holders(None, None) == ["a shell"]


def test_missing_type_has_the_defaults_only_on_request():
    assert load_type_or_defaults("gone").RECOVERY_ROLE == "application"
    with pytest.raises(ConfigProblem):
        load_type("gone")


def test_the_product_looks_up_no_operation_by_a_string():
    lookup = re.compile(r"\.(hook|trait)\(|\bby_hook\(|(get|has)attr\((load_\w*type\w*|[\w.]*\bmodule)\(")
    paths = TOP.glob("lib/sundog/**/*.py")
    assert [str(path.relative_to(TOP)) for path in paths if lookup.search(path.read_text(encoding="utf-8"))] == []


def list_annotations(interface):
    """Return the type of each operation and trait, as source text."""
    annotations = {}
    for owner in (PluginType, interface):
        (definition,) = (node for node in parse_module(owner.__module__).body if isinstance(node, ast.ClassDef))
        for node in definition.body:
            if isinstance(node, ast.AnnAssign):
                annotations[node.target.id] = ast.unparse(node.annotation)
            elif isinstance(node, ast.FunctionDef) and node.name in interface.list_names():
                arguments = ", ".join(ast.unparse(argument.annotation) for argument in node.args.args[1:])
                annotations[node.name] = f"Callable[[{arguments}], {ast.unparse(node.returns)}]"
    return annotations


def write_assignments(family):
    """Return a program that assigns each definition of each type to a variable of the declared type."""
    interface = INTERFACES[family]
    annotations = list_annotations(interface)
    imports = [node for node in ast.walk(parse_module(interface.__module__)) if isinstance(node, ast.ImportFrom)]
    lines = [*map(ast.unparse, imports), "from typing import *"]
    for module in map(family.module, family.names()):
        lines.append(f"import {module.__name__}")
        for name in sorted(interface.list_names() & vars(module).keys()):
            lines.append(f"_{len(lines)}: {annotations[name]} = {module.__name__}.{name}")
    return "\n".join(lines)


MISTAKES = """
from sundog._interfaces.alert_type import load_alert_type
from sundog._interfaces.fence_type import load_fence_type
from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import ResourceType, load_type
load_type("exec").is_oneshot(None)
load_type("exec").is_one_shot(None)  # attr-defined
load_type("exec").can_die(None)  # attr-defined
load_type("exec").IN_CONTRAT  # attr-defined
load_type("exec").defines(ResourceType.end_holder)  # attr-defined
load_type("exec").defines("end_holders")  # arg-type
load_type("exec").is_oneshot()  # call-arg
load_monitor_type("tcp").IS_GAGE  # attr-defined
load_fence_type("ipmi").IS_MANUEL  # attr-defined
load_alert_type("mail").forgets_alert(None)  # attr-defined
"""


@pytest.mark.slow
def test_mypy_rejects_the_mistakes_of_a_caller_and_accepts_the_signatures_of_all_types(tmp_path):
    pytest.importorskip("mypy")
    programs = {f"of_{family.package.partition('.')[2]}.py": write_assignments(family) for family in INTERFACES}
    programs["mistakes.py"] = MISTAKES
    # This assignment proves that the others are checked.
    programs["of_resource.py"] += "\nwrong: Callable[[Any], bool] = sundog.resource.zpool.list_holders  # assignment"
    for name, text in programs.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    command = [sys.executable, "-m", "mypy", *(tmp_path / name for name in programs)]
    output = subprocess.run(command, cwd=TOP, capture_output=True, text=True, check=False).stdout
    found = {
        (programs[name].splitlines()[int(line) - 1], code)
        for name, line, code in re.findall(r"(?m)(\w+\.py):(\d+): error: .*\[([a-z-]+)\]$", output)
    }
    assert found == set(re.findall(r"(?m)^(.*  # ([a-z-]+))$", "\n".join(programs.values()))), output
