"""The optional parts: no node imports one unguarded, and a host that lacks one names it."""

import ast
import os
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from sundog import _facets
from sundog._plugin_type import PluginType
from sundog.config.load import validate_file
from sundog.daemon.config_changes.node_checks import _list_prerequisite_warnings
from sundog.kinds import FENCES, MONITORS
from sundog.resource import RESOURCES, parameters
from sundog.resource._callers.needed_facets import list_missing_facets
from sundog.support.host.prerequisites import find_missing_prerequisites
from sunlab.ips.installation import Installation
from sunlab.ips.manifest import Manifest

TOP = Path(__file__).parents[3]
LIB = TOP / "lib"
DRIVERS = "sundog.driver."
#: The manual installs from a file, and pkg then finds a part only in that file.
ADD = "pkg change-facet -I -g /path/to/sundog-VERSION.p5p"
#: Each module that imports an optional part inside a function, the facets, and what names a missing one beforehand.
LATE_IMPORTS = {
    "alert.snmp": "driver.snmp",  # NEEDS
    "monitor.console": "driver.pexpect",  # NEEDS
    "monitor.mysql": "driver.mysql",  # NEEDS
    "monitor.postgresql": "driver.postgresql",  # NEEDS
    "monitor.parts.connection": "driver.certificates",  # list_missing_facets
    "monitor.smb": "driver.smb",  # list_missing_facets
    "cli.check": "linux",  # only with Pacemaker, or on Linux
    "cli.init": "linux",
    "support.host_check": "linux",
}
CLUSTER = """
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  web:
    nodes: [n1]
    resources:
      ip: {type: floating-ip, address: 10.0.0.100/24}
    monitors:
      check: %s
"""
SECOND_MONITOR = f"      data: {MONITORS.module('mysql').EXAMPLE}\n"


def list_imports(node: ast.AST, is_late: bool = False) -> Iterator[tuple[str, bool]]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.Import):
            yield from ((alias.name, is_late) for alias in child.names)
        elif isinstance(child, ast.ImportFrom):
            yield from ((f"{child.module}.{alias.name}", is_late) for alias in child.names)
        elif isinstance(child, ast.If) and getattr(child.test, "id", "") == "TYPE_CHECKING":
            continue
        elif isinstance(child, (ast.stmt, ast.ExceptHandler)):
            yield from list_imports(child, is_late or isinstance(child, (ast.FunctionDef, ast.AsyncFunctionDef)))


@cache
def find_providers(name: str) -> frozenset[str]:
    """Return the facets that deliver an imported name, which may be a member of a module or of a package."""
    while name.startswith("sundog."):
        path = LIB / name.replace(".", "/")
        if path.is_dir():
            return frozenset(_facets.find_facets(f"{name}.__init__"))
        if path.with_suffix(".py").exists():
            break
        name = name.rpartition(".")[0]
    return frozenset(_facets.find_facets(name))


@cache
def list_crossings() -> list[tuple[str, frozenset[str], str, bool]]:
    """Return each import whose target may be missing: the importer, its facets, the target, and whether it is late."""
    crossings = []
    for path in sorted((LIB / "sundog").rglob("*.py")):
        module = ".".join(path.relative_to(LIB).with_suffix("").parts)
        own = frozenset(_facets.find_facets(module))
        package = module.removesuffix(".__init__").rpartition(".")[0]
        for name, is_late in [(package, False), *list_imports(ast.parse(path.read_bytes()))]:
            if find_providers(name) and not (own and own <= find_providers(name)):
                crossings.append((module.removeprefix("sundog."), own, name, is_late))
    return crossings


@pytest.mark.slow
def test_no_module_needs_another_part_to_be_imported() -> None:
    found = {module for module, _, _, is_late in list_crossings() if not is_late}
    assert found == {"console.builder.wizards.clusterpro_upload"}  # the console imports this late


@pytest.mark.slow
def test_every_late_import_of_an_optional_part_is_guarded() -> None:
    unguarded = {
        (module, name)
        for module, own, name, _ in list_crossings()
        if not own and f"sundog.{LATE_IMPORTS.get(module)}" not in find_providers(name)
    }
    assert unguarded == set()
    assert {module for module, own, _, _ in list_crossings() if not own} == set(LATE_IMPORTS)


@pytest.mark.slow
def test_the_table_names_only_files_of_the_package_and_places_every_library(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(TOP / "pkg")
    import layout
    import pkgfmt
    import wheels

    names = [layout.dotted_name(action) for action in pkgfmt.parse((TOP / "pkg/sundog.p5m").read_text())]
    listed = " ".join([_facets.ALWAYS, *(modules for _, modules in _facets.FACETS.values())]).split()
    for entry in (entry for entry in listed if entry.startswith("sundog.")):
        assert any(name.startswith(f"{entry}.") for name in names), entry
    carried = (action for wheel in wheels.fetch() for action, _ in layout.from_wheel(wheel) if action.kind == "file")
    libraries = {layout.dotted_name(action).partition(".")[0] for action in carried}
    assert libraries == {
        "charset_normalizer",
        "click",
        "dns",
        "idna",
        "kazoo",
        "serial",
        "w3lib",
        "wcwidth",
        "yaml",
        *(entry for entry in listed if "." not in entry),
    }
    compiled = layout.dotted_name(layout.file_action(f"{layout.LIBRARY}/__pycache__/typing_extensions.cpython-313.pyc"))
    assert _facets.find_facets(compiled) == ["sundog.console"]


def test_no_platform_turns_off_a_facet_by_its_own_settings() -> None:
    assert all(facet.startswith("sundog.") for facet in _facets.FACETS)


@pytest.fixture
def all_off(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "release").touch()
    (tmp_path / "facets").mkdir()
    monkeypatch.setattr(_facets, "TOP", str(tmp_path))
    return tmp_path


@pytest.mark.parametrize(
    ("monitor", "facets"),
    [
        ("{type: http, url: 'http://10.0.0.9/'}", []),
        ("{type: http, url: 'https://10.0.0.9/'}", ["certificates"]),
        ("{type: imap, host: 10.0.0.9}", []),
        ("{type: imap, host: 10.0.0.9, tls: direct}", ["certificates"]),
        ("{type: tcp, host: 10.0.0.9, port: 1, certificate: any}", ["certificates"]),
        ("{type: smb, host: 10.0.0.9}", []),
        ("{type: smb, host: 10.0.0.9, user: monitor}", ["smb"]),
        (MONITORS.module("postgresql").EXAMPLE, ["postgresql"]),
    ],
)
def test_a_node_misses_only_the_parts_that_its_groups_need(all_off: Path, monitor: str, facets: list[str]) -> None:
    (all_off / "cluster.yaml").write_text(CLUSTER % monitor)
    reading = validate_file(str(all_off / "cluster.yaml"), parameters())
    assert reading.cluster, list(map(str, reading.problems))
    assert [one.fields["facet"] for one in list_missing_facets(reading.cluster, "n1")] == [
        DRIVERS + facet for facet in facets
    ]
    assert list_missing_facets(reading.cluster, "n2") == []


def test_every_node_needs_the_drivers_of_the_alerts(all_off: Path) -> None:
    cluster = read_cluster_that_needs_three_drivers(all_off)
    assert [missing.fields["facet"] for missing in list_missing_facets(cluster, "n2")] == [f"{DRIVERS}snmp"]


def read_cluster_that_needs_three_drivers(folder: Path) -> Any:
    text = CLUSTER.replace("groups:", "alerts: {traps: {type: snmp, server: 10.0.0.9}}\ngroups:")
    (folder / "cluster.yaml").write_text(text % "{type: smb, host: 10.0.0.9, user: monitor}" + SECOND_MONITOR)
    return validate_file(str(folder / "cluster.yaml"), parameters()).cluster


def test_one_command_adds_all_the_parts_that_a_node_needs(all_off: Path) -> None:
    """The status shows only five problems of a kind, so one problem for each part would hide some."""
    (missing,) = list_missing_facets(read_cluster_that_needs_three_drivers(all_off), "n1")
    assert f"'{ADD} sundog.driver.mysql=true sundog.driver.smb=true sundog.driver.snmp=true'" in missing.remedy


def test_apply_and_the_host_check_name_each_part_once(all_off: Path) -> None:
    cluster = read_cluster_that_needs_three_drivers(all_off)
    of_group = [str(one) for one in MONITORS.lacking("mysql")]
    checked = [monitor for group in cluster.groups.values() for monitor in group.monitors]
    text = " ".join([*of_group, *_list_prerequisite_warnings(cluster, "n1", checked)])
    assert [text.count(f"{DRIVERS}{name}=true") for name in ("mysql", "smb", "snmp")] == [1, 1, 1]
    assert " ".join(find_missing_prerequisites(cluster)).count(f"{DRIVERS}snmp=true") == 1


def test_a_driver_is_missing_although_this_process_has_loaded_it(all_off: Path) -> None:
    __import__("pymysql")
    (problem,) = MONITORS.lacking("mysql")
    assert f"{ADD} sundog.driver.mysql=true" in problem.remedy
    (all_off / "facets/sundog.driver.mysql").touch()
    assert MONITORS.lacking("mysql") == []


def test_a_part_is_off_until_pkg_has_installed_all_its_files(all_off: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A daemon would keep a half-installed library for ever, as a package without content."""
    monkeypatch.syspath_prepend(TOP / "pkg")
    import layout
    import pkgfmt

    monkeypatch.setattr(_facets, "TOP", str(all_off / "usr/lib/sundog"))
    (all_off / "usr/lib/sundog").mkdir(parents=True)
    (all_off / "usr/lib/sundog/release").touch()
    actions = [action for action, _ in layout.facet_files([_facets.SMB])]
    actions.append(layout.file_action(f"{layout.LIBRARY}/smb/__init__.py"))
    manifest = Manifest.parse("\n".join(["set name=pkg.fmri value=pkg:/thing@1.0", *map(pkgfmt.line, actions)]))

    def fetch(_: str) -> bytes:
        assert _facets.is_off(_facets.SMB)
        return b""

    Installation(all_off).change([manifest], [], fetch)
    assert not _facets.is_off(_facets.SMB)


def test_no_resource_type_or_fence_device_needs_an_optional_part() -> None:
    for family in (RESOURCES, FENCES):
        for name in family.names():
            needed = [family.module(name).__name__, *PluginType(family.module(name)).NEEDS]
            assert not any(map(_facets.find_facets, needed)), name


def test_every_node_has_the_commands_that_an_imported_start_script_calls() -> None:
    assert _facets.find_facets("sundog.clusterpro.commands.clplogcmd") == []


@pytest.fixture(scope="module")
def smallest(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the launcher of a library with the files that no facet removes."""
    top = tmp_path_factory.mktemp("smallest")
    (top / "release").touch()
    for path in (LIB / "sundog").rglob("*"):
        name = path.relative_to(LIB)
        if path.is_file() and not _facets.find_facets(".".join(name.parts).replace("__pycache__.", "")):
            (top / "lib" / name).parent.mkdir(parents=True, exist_ok=True)
            (top / "lib" / name).write_bytes(path.read_bytes())
    for library in ("click", "yaml"):
        (top / "lib" / library).symlink_to(Path(str(__import__(library).__file__)).parent)
    return top / "lib/sundog/launch.py"


def launch(launcher: Path, line: str, **variables: str) -> Any:
    argv = [sys.executable, "-IS", str(launcher), "-m", *f"sundog.{line}".split()]
    return subprocess.run(argv, capture_output=True, text=True, check=False, env={**os.environ, **variables})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "facet", "status"),
    [
        ("cli.main trial --peer n2", "self-test", 2),
        ("cli.main schema --json", "console", 2),
        ("cli.main import --help", "importer", 2),
        ("console.main --background", "console", 96),
    ],
)
def test_a_program_names_its_missing_part(smallest: Path, line: str, facet: str, status: int) -> None:
    result = launch(smallest, line)
    assert f"{ADD} sundog.{facet}=true" in result.stdout + result.stderr
    assert (result.returncode, "Traceback" in result.stderr) == (status, False)


@pytest.mark.slow
def test_help_completion_and_suggestions_need_no_optional_part(smallest: Path) -> None:
    result = launch(smallest, "cli.main --help", LC_ALL="", LC_MESSAGES="ja_JP.UTF-8", LANG="C.UTF-8")
    assert (result.returncode, "Operate a Sundog cluster" in result.stdout, " trial " in result.stdout) == (0, 1, 1)
    words = {"_SUNDOG_COMPLETE": "bash_complete", "COMP_WORDS": "sundog trial --", "COMP_CWORD": "2"}
    result = launch(smallest, "cli.main", **words)
    assert (result.returncode, result.stderr) == (0, "")
    assert "sundog status" in launch(smallest, "cli.main stauts").stderr


@pytest.mark.slow
def test_check_names_a_needed_driver_and_all_missing_parts(smallest: Path, tmp_path: Path) -> None:
    (tmp_path / "cluster.yaml").write_text(CLUSTER % MONITORS.module("mysql").EXAMPLE)
    result = launch(smallest, f"cli.main check --offline {tmp_path}/cluster.yaml")
    assert f"{ADD} sundog.driver.mysql=true" in result.stdout, result.stderr
    assert f"{ADD} NAME=true" in result.stdout
    assert all(facet in result.stdout for facet in _facets.FACETS)
