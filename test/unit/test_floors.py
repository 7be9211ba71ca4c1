"""The layers of the source tree: which package may import which."""

import ast
import re
from functools import lru_cache
from pathlib import Path
from typing import Iterator, NamedTuple

import pytest

TOP = Path(__file__).parents[2]
SUNDOG = TOP / "lib/sundog"

#: What each part of lib/sundog may import of lib/sundog, besides itself and errors.
FLOORS = {
    "config": set(),
    "core": {"config"},
    "health": {"config", "core"},
    "solaris": {"config", "failfast"},
    "secret": {"config"},
    "link": {"config", "core", "solaris", "secret"},
    "resource": {"control", "config", "core", "solaris", "dns_messages"},
    "fence": {"config", "core", "solaris", "link"},
    "incident": {"config", "core", "codes"},
    "alert": {"config", "solaris", "link", "monitor"},
    "alertd": {"control", "config", "solaris", "resource", "alert", "incident"},
    "failfast": set(),
    "witness": {"config", "core", "solaris", "link"},
    "monitor": {"config", "solaris", "link", "dns_messages"},
    "monitord": {"control", "config", "core", "solaris", "resource", "monitor", "incident"},
    "journal": {"incident"},
    "terminal": {"core", "health", "language", "solaris"},
    "support": {
        "alert",
        "config",
        "control",
        "core",
        "fence",
        "incident",
        "joining",
        "link",
        "monitor",
        "peers",
        "resource",
        "solaris",
        "terminal",
        "trial",
    },
    "daemon": {
        "journal",
        "health",
        "secret",
        "peers",
        "alertd",
        "monitor",
        "monitord",
        "control",
        "config",
        "core",
        "solaris",
        "link",
        "fence",
        "resource",
        "alert",
        "failfast",
        "witness",
        "incident",
    },
    "backup": {"control", "config", "core", "solaris", "secret", "link", "resource", "peers", "journal", "daemon"},
    "joining": {"secret", "control", "config", "solaris", "link", "resource"},
    "cli": {
        "support",
        "terminal",
        "health",
        "backup",
        "secret",
        "language",
        "peers",
        "rehearsal",
        "monitord",
        "control",
        "config",
        "core",
        "solaris",
        "link",
        "fence",
        "resource",
        "joining",
        "trial",
        "codes",
        "monitor",
        "incident",
        "alert",
        "alertd",
    },
    "console": {
        "control",
        "config",
        "core",
        "solaris",
        "link",
        "resource",
        "monitor",
        "alert",
        "codes",
        "journal",
        "language",
    },
    "rehearsal": {"config", "core", "resource", "incident"},
    "trial": {"config", "solaris", "resource"},
    "method": {"control", "config", "solaris", "resource"},
    "peers": {"config", "control", "link", "resource"},
    "language": set(),
    "codes": set(),
    "control": set(),
    "aliases": set(),
    "errors": set(),
    "folders": set(),
    "fmris": set(),
    "dns_messages": set(),
    "text": set(),
    "json_types": set(),
    "kinds": set(),
    "words": set(),
    "launch": set(),
    "bytecode": set(),
    "version": set(),
}
#: What a pure decision never touches.
IMPURE = {
    "os",
    "io",
    "socket",
    "subprocess",
    "threading",
    "asyncio",
    "time",
    "random",
    "logging",
    "pathlib",
    "select",
    "signal",
    "multiprocessing",
    "ssl",
    "secrets",
    "uuid",
    "datetime",
    "tempfile",
    "shutil",
    "sys",
}


class Source(NamedTuple):
    """`imports`: line and name, also of those in functions and for type checks."""

    says_what_it_is: bool
    imports: list[tuple[int, str]]


@lru_cache(maxsize=None)
def sources(top: Path) -> list[Path]:
    return sorted(path for path in top.rglob("*.py") if "__pycache__" not in path.parts)


@lru_cache(maxsize=None)
def read(path: Path) -> Source:
    """Raises SyntaxError for what Python 3.9 cannot read."""
    text = path.read_text(encoding="utf-8")
    tree = ast.parse(text, str(path), feature_version=(3, 9))
    return Source(not text.strip() or bool(ast.get_docstring(tree)), list(imports(path, tree)))


def imports(path: Path, node: ast.AST) -> Iterator[tuple[int, str]]:
    if isinstance(node, ast.Import):
        yield from ((node.lineno, alias.name) for alias in node.names)
    elif isinstance(node, ast.ImportFrom):
        assert node.level == 0, f"{path}:{node.lineno}: relative import"
        module = node.module or ""
        yield node.lineno, module
        yield from ((node.lineno, f"{module}.{alias.name}") for alias in node.names)
    for block in ("body", "handlers", "orelse", "finalbody"):
        for statement in getattr(node, block, ()):
            yield from imports(path, statement)


@lru_cache(maxsize=None)
def floor_of(path: Path) -> str:
    first = path.relative_to(SUNDOG).parts[0]
    return first[:-3] if first.endswith(".py") else first


@pytest.mark.parametrize("floor", sorted({floor_of(path) for path in sources(SUNDOG)} - {"__init__"}))
def test_a_floor_imports_only_floors_below_it(floor: str) -> None:
    allowed = FLOORS[floor] | {
        floor,
        "errors",
        "fmris",
        "folders",
        "json_types",
        "text",
        "version",
        *(("kinds", "words") if floor != "kinds" else ()),
    }
    for path in (path for path in sources(SUNDOG) if floor_of(path) == floor):
        for line, name in read(path).imports:
            parts = name.split(".")
            if parts[0] == "sundog" and len(parts) > 1:
                assert parts[1] in allowed, f"{path.relative_to(TOP)}:{line}: {floor} imports {name}"
            assert parts[0] != "sunlab", f"{path.relative_to(TOP)}:{line}: the product imports the lab"


def test_daemon_names_no_cli_module_in_a_string() -> None:
    """The daemon runs functions in child processes by name, which the check of imports cannot see."""
    found = [
        f"{path.relative_to(TOP)}:{number}"
        for path in sources(SUNDOG / "daemon")
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        if re.search(r"sundog[./]cli\b|[\"']\.?cli[.\"']", line)
    ]
    assert found == []


def test_the_core_has_no_input_output_clock_or_chance() -> None:
    pure = sources(SUNDOG / "core") + sources(SUNDOG / "health")
    found = [
        f"{path.relative_to(TOP)}:{line}: {name}"
        for path in pure
        for line, name in read(path).imports
        if name.split(".")[0] in IMPURE
    ]
    assert found == []


def test_the_lab_does_not_import_the_product() -> None:
    found = [
        f"{path.relative_to(TOP)}:{line}: {name}"
        for path in sources(TOP / "lib/sunlab")
        for line, name in read(path).imports
        if name.split(".")[0] == "sundog"
    ]
    assert found == []


def test_every_file_is_one_idea_that_python_3_9_can_read() -> None:
    assert [str(path.relative_to(TOP)) for path in sources(TOP / "lib") if not read(path).says_what_it_is] == []


@pytest.mark.parametrize(("package", "largest"), [("sundog", 1), ("sunlab", 2)])
def test_imports_make_no_circle(package: str, largest: int) -> None:
    """Those in functions and for type checks count too."""
    files = {
        ".".join(path.relative_to(TOP / "lib").with_suffix("").parts): path for path in sources(TOP / "lib" / package)
    }
    arrows = {name: {one for _, one in read(path).imports if one in files} for name, path in files.items()}

    @lru_cache(maxsize=None)
    def reached(name: str) -> frozenset:
        seen = set()
        new = {name}
        while new:
            seen |= new
            new = {one for last in new for one in arrows[last]} - seen
        return frozenset(seen)

    circles = {frozenset(one for one in reached(name) if name in reached(one)) for name in files}
    assert [sorted(one) for one in circles if len(one) > largest] == []
