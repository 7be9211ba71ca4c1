"""The structure of lib/: which layer may import which, no import cycles, and rules that apply to every file.

A layer is a package or module directly below lib/sundog.
"""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from graphlib import TopologicalSorter
from itertools import takewhile
from pathlib import Path
from typing import NamedTuple

import pytest

TOP = Path(__file__).parents[2]
LIB = TOP / "lib"
SUNDOG = LIB / "sundog"

#: The modules that every layer may import.
SHARED = """
_cautions _facets _incident_imports _interfaces _missing_facet _plugin_type _refused_names
atomic_files directories durations errors fmris json_lines json_types kinds message_codec message_cuts
_warning_codes messages method_args method_files part_records polling records runtime text unavailability units version
text_encodings
"""
#: Every layer except these may also import `platforms`. These are pure, or are imported by `platforms`.
PLATFORM_FREE = f"config core health system {SHARED}"
#: The layers that import no other layer, except those in SHARED and `platforms`.
INDEPENDENT = "bytecode codes config dns_messages failfast language launch system"
#: Each remaining layer, and the layers that it may import. An indented line continues the line above.
DEPENDENCIES = """
core:          config
control:       core
secret:        config system
scripts:       config core system
platforms:     config system
solaris:       config failfast system
linux:         config control failfast system
health:        config core
replication:   config net solaris system
incident:      codes config core health
net:           config core secret system
resource:      config control core dns_messages linux monitor net replication scripts solaris system
service_managers: config control linux resource solaris system
terminal:      control core health language system
procedures:    control core terminal
journal:       incident
alert:         config net system
fence:         config net solaris system
quorum:        config core net
monitor:       config dns_messages linux net scripts system
method:        control resource solaris system
peer_requests: config control net resource system
clusterpro:    config control language procedures resource secret system
rehearsal:     config core incident resource
drill:         config replication resource scripts solaris system
trial:         config drill replicad replication resource solaris system
console:       clusterpro config control core journal language net procedures resource solaris system
alertd:        alert config control health incident resource system
joining:       config control net quorum resource secret solaris system
witness:       config language net quorum system
replicad:      control failfast net replication system
monitord:      config control core monitor resource solaris system
support:       alert config control core fence incident joining language linux monitor net peer_requests quorum resource
               secret solaris system terminal trial
daemon:        alert alertd config control core drill failfast fence health incident journal monitor monitord net
               peer_requests procedures quorum replication resource scripts secret solaris system witness
pacemaker:     alert alertd config control core daemon health incident journal monitord system
backup:        config control core daemon journal linux net peer_requests quorum resource secret solaris system
cli:           alertd backup codes config control core health incident joining language monitor monitord net quorum
               linux pacemaker peer_requests procedures
               clusterpro console rehearsal resource scripts secret solaris support system terminal trial
"""
LAYERS = {layer: [] for layer in f"{SHARED} {INDEPENDENT}".split()} | {
    layer: imported.split() for layer, imported in re.findall(r"(?m)^(\w+):(.*(?:\n .*)*)", DEPENDENCIES)
}
#: The standard modules that give access to I/O, clocks, threads or random numbers.
IMPURE = """
asyncio datetime io logging multiprocessing os pathlib random secrets select shutil signal socket ssl subprocess sys
tempfile threading time uuid
"""

PathParts = tuple[str, ...]


class Import(NamedTuple):
    """One imported name. `from a import b` has the module "a" and the name "a.b"; in `import a` both are "a"."""

    line: int
    module: str
    name: str


class Source(NamedTuple):
    """The facts that these tests need about one file."""

    is_documented: bool
    imports: list[Import]  # including imports inside functions, and those for type checking
    nested_conditional_lines: list[int]


@cache
def sources(top: Path) -> list[Path]:
    return sorted(path for path in top.rglob("*.py") if "__pycache__" not in path.parts)


@cache
def read_source(path: Path) -> Source:
    """Parse a file. Raise SyntaxError if Python 3.13 cannot parse it."""
    text = path.read_text(encoding="utf-8")
    tree = ast.parse(text, str(path), feature_version=(3, 13))
    if path.parent == SUNDOG / "_interfaces":  # their annotations name the classes that the types receive
        tree.body = [node for node in tree.body if not ast.unparse(node).startswith("if TYPE_CHECKING:")]
    nodes = list(ast.walk(tree))
    return Source(
        is_documented=not text.strip() or bool(ast.get_docstring(tree)),
        imports=list(find_imports(path, nodes)),
        nested_conditional_lines=[node.lineno for node in nodes if is_nested_conditional(node)],
    )


def find_imports(path: Path, nodes: list[ast.AST]) -> Iterator[Import]:
    for node in nodes:
        if isinstance(node, ast.Import):
            yield from (Import(node.lineno, alias.name, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, f"{path}:{node.lineno}: relative import"
            yield from (Import(node.lineno, str(node.module), f"{node.module}.{alias.name}") for alias in node.names)


def is_nested_conditional(node: ast.AST) -> bool:
    return isinstance(node, ast.IfExp) and any(isinstance(child, ast.IfExp) for child in ast.iter_child_nodes(node))


def imports_of_packages(paths: list[Path], packages: list[str]) -> list[str]:
    """Return the location of each import of one of the top-level `packages` in these files."""
    return [
        f"{path.relative_to(TOP)}:{line}: {name}"
        for path in paths
        for line, _, name in read_source(path).imports
        if name.split(".")[0] in packages
    ]


@cache
def layer_of(path: Path) -> str:
    return path.relative_to(SUNDOG).parts[0].removesuffix(".py")


@pytest.mark.parametrize("layer", sorted({layer_of(path) for path in sources(SUNDOG)} - {"__init__"}))
def test_layer_imports_only_the_layers_listed_for_it(layer: str) -> None:
    allowed = {layer, *SHARED.split(), *LAYERS[layer]}
    if layer not in PLATFORM_FREE.split():
        allowed.add("platforms")
    if layer in ("core", "health"):
        allowed -= {"atomic_files", "polling", "runtime"}
    if layer == "kinds":
        allowed.remove("method_args")
    for path in (path for path in sources(SUNDOG) if layer_of(path) == layer):
        for line, _, name in read_source(path).imports:
            parts = name.split(".")
            if parts[0] == "sundog" and len(parts) > 1:
                assert parts[1] in allowed, f"{path.relative_to(TOP)}:{line}: {layer} imports {name}"


def test_daemon_names_no_cli_module_in_a_string() -> None:
    """The daemon runs functions in child processes by name, which the check of imports cannot see."""
    mentions = [
        f"{path.relative_to(TOP)}:{number}"
        for path in sources(SUNDOG / "daemon")
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        if re.search(r"sundog[./]cli\b|[\"']\.?cli[.\"']", line)
    ]
    assert mentions == []


def imports_matching(paths: list[Path], pattern: str) -> list[str]:
    """Return the location of each import in these files whose full name begins with a match of `pattern`."""
    return [
        f"{path.relative_to(TOP)}:{line}: {name}"
        for path in paths
        for line, _, name in read_source(path).imports
        if re.match(pattern, name)
    ]


def test_resource_types_and_their_parts_import_none_of_their_callers() -> None:
    paths = [path for path in sources(SUNDOG / "resource") if path.parent.name != "_callers"]
    assert imports_matching(paths, r"sundog\.resource\._callers\b") == []


def test_only_the_known_parts_use_a_resource_type() -> None:
    loaders = r"sundog\._interfaces\.resource_type(\.load_type|\.RESOURCES|$)"
    types_and_their_registry = r"sundog\.resource(\.(?!parts\b|_)|$)"
    pattern = f"{loaders}|{types_and_their_registry}"
    users = [path.name for path in sources(SUNDOG / "resource/parts") if imports_matching([path], pattern)]
    assert users == ["_server_classes.py", "nfs_server.py", "share_operations.py"], "move it to resource/_callers"


def test_core_and_health_use_no_io_clock_or_randomness() -> None:
    assert imports_of_packages(sources(SUNDOG / "core") + sources(SUNDOG / "health"), IMPURE.split()) == []


#: The packages that know groups and resources only as units (units.py).
MANAGER_NEUTRAL = "config core daemon/config daemon/config_changes daemon/groups daemon/methods daemon/operations"
MANAGER_MODULES = re.compile(
    r"sundog\.(fmris|service_managers|linux\.(cgroups|systemctl)|solaris\.(smf|svccfg|process_contracts)"
    r"|resource\.(parts|_callers)\.(smf|systemd)_)"
)


def test_neutral_packages_import_no_service_manager() -> None:
    found = [
        f"{path.relative_to(TOP)}:{line}: {name}"
        for package in MANAGER_NEUTRAL.split()
        for path in sources(SUNDOG / package)
        for line, _, name in read_source(path).imports
        if MANAGER_MODULES.match(name)
    ]
    assert found == []


def test_neutral_packages_contain_no_fmri() -> None:
    """Only the value types of the keys `fmri` and `unit` may, because they check what an operator has written."""
    found = [
        f"{path.relative_to(TOP)}: {line.strip()}"
        for package in MANAGER_NEUTRAL.split()
        for path in sources(SUNDOG / package)
        for line in re.sub(
            r"(?ms)^class (Fmri|\w*Unit\w*)\(.*?(?=^\S)", "", path.read_text(encoding="utf-8")
        ).splitlines()
        if re.search("svc:/|system/sundog|SMF_FMRI", line)
    ]
    assert found == []


def test_product_does_not_import_the_lab() -> None:
    assert imports_of_packages(sources(SUNDOG), ["sunlab"]) == []


def test_lab_does_not_import_the_product() -> None:
    assert imports_of_packages(sources(LIB / "sunlab"), ["sundog"]) == []


def test_every_file_parses_as_python_3_9_and_has_a_docstring() -> None:
    assert [str(path.relative_to(TOP)) for path in sources(LIB) if not read_source(path).is_documented] == []


def test_no_conditional_expression_is_nested() -> None:
    nested = [
        f"{path.relative_to(TOP)}:{line}"
        for path in sources(LIB)
        for line in read_source(path).nested_conditional_lines
    ]
    assert nested == []


@pytest.mark.parametrize("package", ["sundog", "sunlab"])
def test_modules_have_no_import_cycle(package: str) -> None:
    files = {".".join(path.relative_to(LIB).with_suffix("").parts): path for path in sources(LIB / package)}
    edges = {
        importer: {target for _, module, name in read_source(path).imports for target in (module, name)} & files.keys()
        for importer, path in files.items()
    }

    @cache
    def reachable_from(module: str) -> frozenset:
        seen = set()
        frontier = {module}
        while frontier:
            seen |= frontier
            frontier = {target for importer in frontier for target in edges[importer]} - seen
        return frozenset(seen)

    cycles = {frozenset(other for other in reachable_from(name) if name in reachable_from(other)) for name in files}
    assert [sorted(cycle) for cycle in cycles if len(cycle) > 1] == []


def outermost_package(file: PathParts, excluded: PathParts) -> PathParts:
    """Return the largest package that contains `file` but not `excluded`, or `file` itself if there is none."""
    common_parts = sum(takewhile(bool, map(str.__eq__, file, excluded)))
    return file[: common_parts + 1]


def test_modules_and_subpackages_of_each_package_have_no_import_cycle() -> None:
    paths = (path.relative_to(LIB).parts for path in sources(SUNDOG))
    files = {".".join(file).removesuffix(".py").removesuffix(".__init__"): file for file in paths}
    edges: dict[PathParts, set[PathParts]] = defaultdict(set)
    for file in files.values():
        for _, module, name in read_source(LIB.joinpath(*file)).imports:
            if name.split(".")[0] != "sundog":
                continue
            target = files.get(name) or files[module]
            if target != file:
                edges[outermost_package(file, target)].add(outermost_package(target, file))
    assert edges
    TopologicalSorter(edges).prepare()  # raises CycleError, which names the cycle
