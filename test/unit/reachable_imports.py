"""Finds the imports inside functions that a call of some functions can reach. Only the sources are read.

A name leads to the function, class or variable of that name, and a class counts with all its methods. The methods of an
object whose class no reached code names are missed.
"""

import ast
import importlib.util
from collections.abc import Collection, Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

LIB = Path(__file__).parents[2] / "lib"
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


class Name(NamedTuple):
    module: str
    member: str = ""  # "" for the module itself


class Source(NamedTuple):
    definitions: dict[str, ast.AST]
    imported: dict[str, Name]


@cache
def _find_file(module: str) -> Path | None:
    path = LIB / module.replace(".", "/")
    return next((file for file in (path.with_suffix(".py"), path / "__init__.py") if file.is_file()), None)


def _is_submodule(package: str, name: str) -> bool:
    if _find_file(package):
        return _find_file(f"{package}.{name}") is not None
    spec = importlib.util.find_spec(package.partition(".")[0])
    folders = spec.submodule_search_locations or () if spec else ()
    return any(Path(folder, *package.split(".")[1:], f"{name}.py").exists() for folder in folders)


def _read_import(node: ast.AST) -> Iterator[tuple[str, Name]]:
    if isinstance(node, ast.Import):
        yield from ((alias.asname or alias.name, Name(alias.name)) for alias in node.names)
    elif isinstance(node, ast.ImportFrom):
        for alias in node.names:
            is_module = _is_submodule(node.module, alias.name)
            target = Name(f"{node.module}.{alias.name}") if is_module else Name(node.module, alias.name)
            yield alias.asname or alias.name, target


@cache
def _read(module: str) -> Source:
    source = Source({}, {})
    file = _find_file(module)
    for node in ast.parse(file.read_bytes()).body if file else ():
        source.imported.update(_read_import(node))
        if isinstance(node, (*_FUNCTIONS, ast.ClassDef)):
            source.definitions[node.name] = node
        elif isinstance(node, (ast.Assign, ast.AnnAssign)):
            stored = (name for name in ast.walk(node) if isinstance(name, ast.Name) and isinstance(name.ctx, ast.Store))
            source.definitions.update({name.id: node for name in stored})
    return source


def _walk(node: ast.AST, skipped: Collection[str]) -> Iterator[ast.AST]:
    pending = [node]
    while pending:
        node = pending.pop()
        if not (isinstance(node, _FUNCTIONS) and node.name in skipped):
            yield node
            pending += ast.iter_child_nodes(node)


@cache
def _follow(name: Name, skipped: frozenset[str]) -> tuple[set[str], set[Name]]:
    """Return the modules that a definition imports, and the names that it uses."""
    source = _read(name.module)
    if name.member not in source.definitions:
        return set(), {source.imported.get(name.member, name)}
    nodes = list(_walk(source.definitions[name.member], skipped))
    inner_imports = [pair for node in nodes if isinstance(node, ast.stmt) for pair in _read_import(node)]
    visible = {**source.imported, **dict(inner_imports)}
    used = set()
    for node in nodes:
        if isinstance(node, ast.Name):
            used.add(visible.get(node.id, Name(name.module, node.id)))
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            owner = visible.get(node.value.id)
            if owner and not owner.member:
                used.add(Name(owner.module, node.attr))
    return {target.module for _, target in inner_imports}, used


def find_late_imports(roots: Iterable[Name], skipped: frozenset[str]) -> dict[str, Name]:
    """Return each module that is imported late, and one importer. Functions named in `skipped` are not entered."""
    late = {}
    pending = list(roots)
    reached = set()
    while pending:
        name = pending.pop()
        if name.member and name not in reached:
            reached.add(name)
            imported, used = _follow(name, skipped)
            late.update(dict.fromkeys(imported, name))
            pending += used
    return late
