"""Compiles the installed library: python -IS -X no_debug_ranges bytecode.py compile|remove LIBRARY [DELIVERED_TAG…]

A coordinator that restarts must be back before its lease ends, so it must not have to compile. The package delivers
byte code for the newest Python of the build host. If a node's newest Python is another one, svc:/system/sundog/upgrade
compiles there before it restarts the daemons, and removes that byte code again when the package is uninstalled.

Every file holds the hash of its source (PEP 552), which Python checks on import. Stale byte code is therefore never
used, whatever the times of the files are. Standard library only: this file runs as a script, also on the build host.

The daemons keep their byte code in memory, so it omits the docstrings and annotations that no code reads. Unlike with
-OO, assertions and the commands' help remain. The -X option omits the columns of tracebacks, but not their lines.
"""

import ast
import importlib.util
import marshal
import os
import sys
from itertools import groupby
from pathlib import Path
from types import CodeType
from typing import Any, Collection, Optional, Union

INSTALLED = Path("/usr/lib/sundog/lib")
#: Compiled last: /usr/lib/sundog/python prefers a Python that has byte code for this file.
MARKER = "sundog/launch.py"
_CHECKED_HASH = (0b11).to_bytes(4, "little")
#: The first byte of an entry of a line table, without its length.
_NO_COLUMNS = 0x80 | 13 << 3
_NO_LOCATION = 0x80 | 15 << 3
_COMPREHENSIONS = ("<genexpr>", "<listcomp>", "<setcomp>", "<dictcomp>")
USAGE = "usage: bytecode.py compile|remove LIBRARY [DELIVERED_TAG…]"


def _build_header(text: bytes) -> bytes:
    return importlib.util.MAGIC_NUMBER + _CHECKED_HASH + importlib.util.source_hash(text)


def _is_plain(decorator: ast.expr) -> bool:
    return isinstance(decorator, ast.Name) and decorator.id in ("property", "classmethod", "staticmethod")


def _remove_documentation(node: ast.AST) -> None:
    """Remove the docstrings and annotations of modules and of functions with only plain decorators.

    Another decorator may read them, as click does. Those of classes define the schemas and the message formats.
    """
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and all(map(_is_plain, node.decorator_list)):
        _remove_docstring(node)
        node.returns = None
        for parameter in ast.iter_child_nodes(node.args):
            if isinstance(parameter, ast.arg):
                parameter.annotation = None
    elif isinstance(node, ast.Module):
        _remove_docstring(node)
    for statement in getattr(node, "body", ()):
        _remove_documentation(statement)


def _remove_docstring(node: Union[ast.Module, ast.FunctionDef, ast.AsyncFunctionDef]) -> None:
    if ast.get_docstring(node, clean=False) is not None:
        node.body = node.body[1:] or [ast.copy_location(ast.Pass(), node.body[0])]


def _list_line_runs(code: Any) -> list[tuple[Optional[int], int]]:
    """Return the line and the number of code units of each run of instructions that share a line."""
    runs = groupby(code.co_lines(), key=lambda entry: entry[2])
    return [(line, sum(end - start for start, end, _ in entries) // 2) for line, entries in runs]


def _merge_line_entries(code: Any) -> Any:
    """Return the code with one entry of its line table for up to eight code units, where Python 3.11 writes one for
    each instruction. That saves a tenth of the byte code. The format is that of CPython's Objects/locations.md.

    Comprehensions also lose their qualified names, which no traceback shows.
    """
    runs = _list_line_runs(code)
    table = bytearray()
    previous = code.co_firstlineno
    for line, units in runs:
        for left in range(units, 0, -8):
            table.append((_NO_LOCATION if line is None else _NO_COLUMNS) | min(left, 8) - 1)
            if line is not None:
                delta = abs(line - previous) << 1 | (line < previous)
                while delta >= 64:
                    table.append(64 | delta & 63)
                    delta >>= 6
                table.append(delta)
                previous = line
    constants = tuple(_merge_line_entries(one) if isinstance(one, CodeType) else one for one in code.co_consts)
    is_leaf = not any(isinstance(one, CodeType) for one in constants)  # its tuple may be shared with other functions
    merged = code.replace(
        co_linetable=bytes(table),
        co_consts=code.co_consts if is_leaf else constants,
        co_qualname=code.co_name if code.co_name in _COMPREHENSIONS else code.co_qualname,
    )
    return merged if _list_line_runs(merged) == runs else code


def _compile_file(library: Path, name: Path) -> bytes:
    """Return the content of the compiled file. Bundled libraries keep their docstrings. Raises SyntaxError."""
    text = (library / name).read_bytes()
    path = str(INSTALLED / name)
    if name.parts[0] == "sundog":
        tree = ast.parse(text, path)
        _remove_documentation(tree)
        code = compile(tree, path, "exec", dont_inherit=True)
    else:
        code = compile(text, path, "exec", dont_inherit=True)
    if sys.version_info >= (3, 11):
        code = _merge_line_entries(code)
    return _build_header(text) + marshal.dumps(code)


def is_current(source: Path, compiled: Path) -> bool:
    header = _build_header(source.read_bytes())
    try:
        with compiled.open("rb") as file:
            return file.read(len(header)) == header
    except FileNotFoundError:
        return False


def compile_library(library: Path) -> int:
    """Compile each file that has no current byte code for this Python, and return the number of those files."""
    count = 0
    for source in sorted(library.rglob("*.py"), key=lambda path: path == library / MARKER):
        compiled = Path(importlib.util.cache_from_source(str(source)))
        if is_current(source, compiled):
            continue
        try:
            content = _compile_file(library, source.relative_to(library))
        except (SyntaxError, ValueError):
            continue  # a bundled library may have a module for later Pythons only
        compiled.parent.mkdir(exist_ok=True)
        partial = compiled.with_name(f"{compiled.name}.{os.getpid()}")
        partial.write_bytes(content)
        partial.replace(compiled)
        count += 1
    return count


def remove_undelivered(library: Path, delivered_tags: Collection[str]) -> None:
    """Remove the byte code that belongs to no package. pkg would move it to lost+found."""
    for directory in list(library.rglob("__pycache__")):
        for compiled in directory.iterdir():
            module, _, rest = compiled.name.partition(".")
            is_delivered = rest.removesuffix(".pyc") in delivered_tags and (directory.parent / f"{module}.py").exists()
            if not is_delivered:
                compiled.unlink()
        if not any(directory.iterdir()):
            directory.rmdir()


def main(arguments: list[str]) -> int:
    if len(arguments) < 2 or arguments[0] not in ("compile", "remove"):
        sys.exit(USAGE)
    action, library, *delivered_tags = arguments
    os.umask(0o022)
    try:
        if action == "remove":
            remove_undelivered(Path(library), delivered_tags)
        else:
            count = compile_library(Path(library))
            sys.stdout.write(f"compiled {count} files for {sys.implementation.cache_tag}\n")
    except OSError as error:
        sys.exit(f"cannot {action} byte code: {error.filename}: {error.strerror}")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
