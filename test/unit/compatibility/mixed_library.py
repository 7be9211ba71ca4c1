"""Finds what a running daemon of one release would miss, after pkg(1) has replaced its files with those of another.

Such a daemon keeps the modules that it has loaded, and takes the others from the new files. Which ones it has loaded
depends on its configuration and on its past, so every possible mixture is checked. Only the sources are read.
"""

import ast
from functools import lru_cache
from pathlib import Path
from typing import Callable, Iterable, Iterator, NamedTuple

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
#: Only a start method imports these late. It is a new process, or a worker of a server that ends if its files change.
_LATE_ONLY_IN_METHODS = {("sundog.resource.zfs_replica", "sundog.replication.takeover")}


class Import(NamedTuple):
    module: str
    name: str  # "" for the module itself
    is_late: bool


class Source(NamedTuple):
    imports: list[Import]
    names: set[str]  # at the top level
    members: set[str]  # of all its classes, and the parameters of its functions
    used_members: set[str]  # attributes and keyword arguments


def _walk(node: ast.AST, is_late: bool = False) -> Iterator[tuple[ast.AST, bool]]:
    """Yield each node that can run, and whether it is inside a function."""
    yield node, is_late
    is_for_types = isinstance(node, ast.If) and getattr(node.test, "id", "") == "TYPE_CHECKING"
    for child in node.orelse if is_for_types else ast.iter_child_nodes(node):
        yield from _walk(child, is_late or isinstance(node, _FUNCTIONS))


class Library:
    def __init__(self, directory: Path) -> None:
        self.files = {
            ".".join(file.relative_to(directory).with_suffix("").parts).removesuffix(".__init__"): file
            for file in (directory / "sundog").rglob("*.py")
        }
        lines = (directory / "sundog/aliases.txt").read_text(encoding="utf-8").splitlines()
        self.aliases = dict(line.split(" -> ") for line in lines if " -> " in line and not line.startswith("#"))
        self.read = lru_cache(maxsize=None)(self._read)

    def _read(self, module: str) -> Source:
        source = Source([], set(), set(), set())
        imported_modules = {}
        for node, is_late in _walk(ast.parse(self.files[module].read_bytes())):
            defined = None
            if isinstance(node, ast.ImportFrom):
                for alias in node.names:
                    submodule = f"{node.module}.{alias.name}"
                    if is_late and (module, submodule) in _LATE_ONLY_IN_METHODS:
                        continue
                    if submodule in self.files:
                        imported_modules[alias.asname or alias.name] = submodule
                        source.imports.append(Import(submodule, "", is_late))
                    elif node.module in self.files:
                        source.imports.append(Import(node.module, alias.name, is_late))
            elif isinstance(node, ast.alias):
                source.names.update([] if is_late else [node.asname or node.name])
            elif isinstance(node, ast.Attribute):
                (source.members if isinstance(node.ctx, ast.Store) else source.used_members).add(node.attr)
                if getattr(node.value, "id", "") in imported_modules:
                    source.imports.append(Import(imported_modules[node.value.id], node.attr, is_late))
            elif isinstance(node, ast.keyword):
                source.used_members.add(node.arg)
            elif isinstance(node, ast.arg):
                source.members.add(node.arg)
            elif isinstance(node, (*_FUNCTIONS, ast.ClassDef)):
                defined = node.name
            elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                defined = node.id
            if defined and not is_late:
                source.names.add(defined)
                source.members.add(defined)
        return source

    def has_name(self, module: str, name: str) -> bool:
        return name in ("", "__file__", *self.read(module).names) or f"{module}:{name}" in self.aliases

    def list_imported(self, module: str, with_late: bool) -> list[str]:
        package = module.rpartition(".")[0]
        imported = [found.module for found in self.read(module).imports if with_late or not found.is_late]
        return [package, *imported] if package else imported

    def list_members(self, modules: Iterable[str]) -> set[str]:
        return set().union(*(self.read(module).members for module in modules))


def _reach(roots: Iterable[str], list_next: Callable[[str], Iterable[str]]) -> set[str]:
    reached = set()
    pending = list(roots)
    while pending:
        module = pending.pop()
        if module not in reached:
            reached.add(module)
            pending += list_next(module)
    return reached


class RunningDaemon:
    """A daemon of `old` that has loaded `program`, and any of the modules directly in the packages `plugins`."""

    def __init__(self, old: Library, new: Library, program: str, plugins: Iterable[str] = ()) -> None:
        self._old = old
        self._new = new
        self._load = lru_cache(maxsize=None)(self._list_loaded_with)
        self._at_start = self._load(program)
        types = [module for module in old.files if module.rpartition(".")[0] in plugins and "._" not in module]
        #: The modules that it may have in their old form, and those that it may take from the new files.
        self.kept = _reach([program, *types], lambda module: old.list_imported(module, with_late=True))
        self._late = [
            (module, found)
            for module in sorted(self.kept)
            for found in old.read(module).imports
            if found.is_late and found.module not in self._at_start and found.module not in self._load(module)
        ]
        successors = {self._find_successor(found.module) for _, found in self._late}
        self.fresh = _reach(successors & new.files.keys(), self._list_fresh_imports)

    def _list_loaded_with(self, module: str) -> set[str]:
        return _reach([module], lambda importer: self._old.list_imported(importer, with_late=False))

    def _find_successor(self, module: str) -> str:
        return self._new.aliases.get(module, module)

    def _list_fresh_imports(self, module: str) -> list[str]:
        return [found for found in self._new.list_imported(module, with_late=True) if found not in self._at_start]

    def list_late_modules(self) -> set[str]:
        return {found.module for _, found in self._late}

    def find_gaps(self) -> set[str]:
        return {*self._find_lost_names(), *self._find_premature_names(), *self._find_missing_members()}

    def _find_lost_names(self) -> Iterator[str]:
        for module, found in self._late:
            successor = self._find_successor(found.module)
            if successor not in self._new.files:
                yield f"old {module} imports {found.module}, which is gone"
            elif not self._new.has_name(successor, found.name):
                yield f"old {module} uses {found.module}:{found.name}, which is gone"

    def _find_premature_names(self) -> Iterator[str]:
        for module in self.fresh:
            for found in self._new.read(module).imports:
                is_mixed = found.module in self.kept and module not in self._load(found.module)
                if is_mixed and not self._old.has_name(found.module, found.name):
                    yield f"new {module} uses {found.module}:{found.name}, which the old module lacks"

    def _find_missing_members(self) -> Iterator[str]:
        """Compare only names, so a member is missed if any class has its name in both libraries."""
        old = self._old
        new = self._new
        added = new.list_members(self.kept & new.files.keys()) - old.list_members(self.kept)
        added -= new.list_members(self.fresh - self.kept)
        for module in self.fresh:
            for member in (new.read(module).used_members & added) - new.read(module).members:
                yield f"new {module} uses {member}, which the old classes lack"
        predecessors = {module for module in self.kept if self._find_successor(module) in self.fresh}
        removed = old.list_members(predecessors) - new.list_members(self.fresh) - old.list_members(self._at_start)
        for module in self.kept:
            for member in (old.read(module).used_members & removed) - old.read(module).members:
                if not any(member in old.read(loaded).members for loaded in self._load(module)):
                    yield f"old {module} uses {member}, which the new classes lack"
