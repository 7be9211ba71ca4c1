"""Compiles the installed library: python -IS -X no_debug_ranges bytecode.py compile|remove LIBRARY [DELIVERED_TAG…]

A coordinator that restarts must be back before its lease ends, so it must not have to compile. The package delivers
byte code for one Python of the build host. If /usr/lib/sundog/python prefers another one, svc:/system/sundog/upgrade
compiles there before it restarts the daemons, and removes that byte code again when the package is uninstalled.

Every file holds the hash of its source (PEP 552), which Python checks on import. Stale byte code is therefore never
used, whatever the times of the files are. Standard library only: this file runs as a script, also on the build host.

The -X option omits the columns of tracebacks, but not their lines.
"""

import importlib.util
import marshal
import os
import sys
import warnings
from collections.abc import Collection
from pathlib import Path

INSTALLED = Path("/usr/lib/sundog/lib")
#: Compiled last: /usr/lib/sundog/python prefers a Python that has byte code for this file.
MARKER = "sundog/launch.py"
_CHECKED_HASH = (0b11).to_bytes(4, "little")
USAGE = "usage: bytecode.py compile|remove LIBRARY [DELIVERED_TAG…]"


def _build_header(text: bytes) -> bytes:
    return importlib.util.MAGIC_NUMBER + _CHECKED_HASH + importlib.util.source_hash(text)


def _compile_file(library: Path, name: Path) -> bytes:
    """Return the content of the compiled file. Raises SyntaxError."""
    text = (library / name).read_bytes()
    return _build_header(text) + marshal.dumps(compile(text, str(INSTALLED / name), "exec", dont_inherit=True))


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
    warnings.simplefilter("ignore", SyntaxWarning)  # pysmb has an invalid escape sequence in a docstring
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
