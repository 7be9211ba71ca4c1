"""Lays out the files of the IPS package in a proto area, which pkg/build publishes and the lab installs.

This module uses only the standard library, because it runs on the build host. When a proto area is reused, only changed
files are compiled.
"""

import re
import runpy
import subprocess
import zipfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import manpages
from pkgfmt import Action, parse

LIBRARY = "usr/lib/sundog/lib"
EXCLUDED_DIRECTORIES = {"tests", "testing", "_yaml"}
#: These serve only tests, or Windows.
EXCLUDED_FILES = {"click/testing.py", "click/_winconsole.py"}
#: These libraries read their own version, and cannot be imported without their METADATA file.
NEED_METADATA = {"pg8000", "scramp"}
#: These wheels have no licence file. The comment at the top of the named module states copyright and licence.
LICENCE_IN_HEADER = {"pyserial": "serial/__init__.py"}
#: The upgrade service compiles missing byte code, then restarts the daemons. No group moves.
RESTART = (("restart_fmri", "svc:/system/sundog/upgrade:default"),)
#: pkg disables that service before it changes a file, which suspends the node's groups, and enables it afterwards.
SUSPEND = (("suspend_fmri", "svc:/system/sundog/upgrade:default"),)
_CONSOLE = "svc:/system/sundog/console:default"
#: For any other facet, the upgrade service only compiles. A restart would take a driver from a running daemon.
FACET_ACTUATORS = {
    "sundog.console": (*RESTART, ("disable_fmri", _CONSOLE)),
    "sundog.japanese": (("restart_fmri", _CONSOLE),),
    "sundog.manual": (("restart_fmri", _CONSOLE),),
}

#: An action of the manifest, and the content of its payload.
Item = tuple[Action, bytes]


class Source(NamedTuple):
    """The location of the files that pkg/sundog.p5m names. In a checkout, `library` is `top`/lib."""

    top: Path
    library: Path

    def read(self, name: str) -> bytes:
        path = self.library / name[len("lib/") :] if name.startswith("lib/") else self.top / name
        return path.read_bytes()


class Release(NamedTuple):
    version: str
    commit: str
    date: str


def lay_out(
    source: Source, release: Release, wheels: Iterable[Path], pythons: Sequence[str], proto: Path
) -> list[Action]:
    """Write the whole package below `proto`, and return its manifest. Payloads are relative to `proto`."""
    items = [*stamped(from_tree(source), release.version), release_file(release), *manuals(release)]
    for wheel in wheels:
        items += from_wheel(wheel)
    discard_outdated_byte_code(source, proto)
    table = read_facet_table(source)
    links = facet_files(table["FACETS"])
    actions = write([*items, *links], proto)
    tags = sorted({compile_with(python, proto) for python in pythons})
    actions += [*byte_code(actions, tags, proto), *write([tags_file(tags)], proto)]
    return [with_facets(action, table["find_facets"](dotted_name(action))) for action in actions]


def measure_footprint(actions: Iterable[Action], proto: Path) -> tuple[int, int]:
    """Return the bytes in all files of a package that is laid out in `proto`, and those that no facet removes."""
    files = [(action, (proto / action.payload).stat().st_size) for action in actions if action.kind == "file"]
    core = [size for action, size in files if not any(name.startswith("facet.") for name, _ in action.pairs)]
    return sum(size for _, size in files), sum(core)


def read_facet_table(source: Source) -> dict[str, Any]:
    """Return the names of sundog/_facets.py."""
    return runpy.run_path(str(source.library / "sundog/_facets.py"))


def dotted_name(action: Action) -> str:
    """Return the name by which the table of facets knows a file. Byte code and metadata have that of their module."""
    path = "".join(action.values("path")).removeprefix(f"{LIBRARY}/")
    return re.sub(r"__pycache__/|-[^/]*\.dist-info", "", path).replace("/", ".")


def with_facets(action: Action, facets: Iterable[str]) -> Action:
    return action._replace(pairs=action.pairs + tuple((f"facet.{facet}", "true") for facet in facets))


def facet_files(facets: Iterable[str]) -> Iterator[Item]:
    """Yield the links that show a host which facets are on.

    pkg installs files in no order, but links after them, and removes links first. So a part that is on is complete.
    """
    for facet in facets:
        pairs = (("path", f"usr/lib/sundog/facets/{facet}"), ("target", "../release"))
        yield with_facets(Action("link", "", (*pairs, *FACET_ACTUATORS.get(facet, RESTART))), [facet]), b""


def lay_out_clusterpro(source: Source, release: Release, proto: Path) -> list[Action]:
    """Write the package sundog-clusterpro below `proto`, and return its manifest."""
    return write(list(stamped(from_tree(source, "pkg/clusterpro.p5m"), release.version)), proto)


def file_action(path: str) -> Action:
    """Return the action that delivers a read-only file at `path`."""
    return Action("file", path, (("path", path), ("owner", "root"), ("group", "bin"), ("mode", "0444")))


def from_tree(source: Source, manifest: str = "pkg/sundog.p5m") -> Iterator[Item]:
    """Yield the actions of a manifest, each with its payload from the source tree."""
    for action in parse(source.read(manifest).decode()):
        if action.payload:
            proto_path = action.values("path")[0] if action.kind == "file" else action.payload
            yield action._replace(payload=proto_path), source.read(action.payload)
        else:
            yield action, b""


def stamped(items: Iterable[Item], version: str) -> Iterator[Item]:
    """Write `version` into the package's FMRI and into sundog/version.py.

    Otherwise the status would show the same version before and after an upgrade.
    """
    for action, content in items:
        if action.payload == f"{LIBRARY}/sundog/version.py":
            content = f'VERSION = "{version}"\n'.encode()
        elif action.values("name") == ["pkg.fmri"]:
            name = action.values("value")[0].partition("@")[0]
            action = action._replace(pairs=(("name", "pkg.fmri"), ("value", f"{name}@{version}")))
        yield action, content


def release_file(release: Release) -> Item:
    """Return a file that differs in every build, so that pkg stops and starts the upgrade service at each upgrade."""
    action = file_action("usr/lib/sundog/release")
    return action._replace(pairs=action.pairs + SUSPEND + RESTART), f"{release.version} {release.commit}\n".encode()


def tags_file(tags: Sequence[str]) -> Item:
    """Return the file that names the Pythons whose byte code the package delivers."""
    return file_action("usr/lib/sundog/bytecode"), "".join(f"{tag}\n" for tag in tags).encode()


def manuals(release: Release) -> Iterator[Item]:
    for page in manpages.PAGES:
        yield file_action(f"usr/share/{page.path}"), manpages.roff(page, release.version, release.date).encode("ascii")


def from_wheel(wheel: Path) -> Iterator[Item]:
    """Yield the Python files and the licence of a wheel."""
    name = wheel.name.split("-")[0].lower()
    licence = b""
    with zipfile.ZipFile(wheel) as files:
        for path in map(Path, sorted(set(files.namelist()) - EXCLUDED_FILES)):
            is_metadata = path.name == "METADATA" and name in NEED_METADATA
            if path.parts[0].endswith(".dist-info") and not is_metadata:
                if re.match("licen[cs]e", path.name, re.IGNORECASE) and path.name != "licenses":
                    licence = files.read(str(path))
            elif is_metadata or path.suffix == ".py" and not EXCLUDED_DIRECTORIES & set(path.parts):
                yield file_action(f"{LIBRARY}/{path}"), files.read(str(path))
        if not licence and name in LICENCE_IN_HEADER:
            licence = licence_header(files.read(LICENCE_IN_HEADER[name]))
    if not licence:
        raise ValueError(f"{wheel.name} has no licence file, so the package cannot carry it")
    yield Action("license", f"licences/{name}", (("license", name),)), licence


def licence_header(module: bytes) -> bytes:
    """Return the text of a module's opening comment, or nothing if the comment names no licence."""
    comment = module.partition(b"\n\n")[0]
    lines = [line.lstrip(b"# ") for line in comment.splitlines() if not line.startswith(b"#!")]
    return b"\n".join(lines).strip() + b"\n" if b"SPDX-License-Identifier" in comment else b""


def write(items: Sequence[Item], proto: Path) -> list[Action]:
    """Write the payloads that have changed below `proto`, and return all actions."""
    for action, content in items:
        target = proto / action.payload
        if action.payload and not (target.is_file() and target.read_bytes() == content):
            target.parent.mkdir(parents=True, exist_ok=True)
            target.unlink(missing_ok=True)
            target.write_bytes(content)
    return [action for action, _ in items]


def discard_outdated_byte_code(source: Source, proto: Path) -> None:
    """Remove the byte code that another version of bytecode.py has left in `proto`."""
    compiler = proto / LIBRARY / "sundog/bytecode.py"
    if compiler.exists() and compiler.read_bytes() != source.read("lib/sundog/bytecode.py"):
        for compiled in list((proto / LIBRARY).rglob("*.pyc")):
            compiled.unlink()


def compile_with(python: str, proto: Path) -> str:
    """Compile the library, and return that Python's tag, such as cpython-313."""
    library = proto / LIBRARY
    result = subprocess.run(
        [python, "-IS", "-X", "no_debug_ranges", str(library / "sundog/bytecode.py"), "compile", str(library)],
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    )
    return result.stdout.split()[-1]


def byte_code(actions: Sequence[Action], tags: Sequence[str], proto: Path) -> Iterator[Action]:
    """Yield an action for each compiled file that exists for the Python files in `actions`."""
    for action in actions:
        directory, _, name = action.payload.rpartition("/")
        if name.endswith(".py"):
            paths = (f"{directory}/__pycache__/{name[: -len('.py')]}.{tag}.pyc" for tag in tags)
            yield from (file_action(path) for path in paths if (proto / path).exists())
