"""Imports run one way inside each package, too."""

import ast
import re
from collections import defaultdict
from graphlib import TopologicalSorter
from os.path import commonprefix
from pathlib import Path
from typing import Iterator

TOP = Path(__file__).parents[2]
LIB = TOP / "lib"
Place = tuple[str, ...]


def imported(text: bytes) -> Iterator[tuple[str, str]]:
    """Each name with its module, also those in functions: one of the two is a file."""
    for statement in re.findall(rb"(?m)^ *(from sundog\S* import (?:\([^)]*\)|.*)|import sundog.*)", text):
        node = ast.parse(statement).body[0]
        if isinstance(node, ast.ImportFrom):
            yield from ((f"{node.module}.{one.name}", str(node.module)) for one in node.names)
        elif isinstance(node, ast.Import):
            yield from ((one.name, one.name) for one in node.names)


def room(file: Place, beside: Place) -> Place:
    """The largest folder that has `file` and not `beside`, else the file itself."""
    return file[: len(commonprefix([file, beside])) + 1]


def test_no_arrow_runs_back_between_the_files_and_folders_of_any_folder() -> None:
    places = (path.relative_to(LIB).parts for path in (LIB / "sundog").rglob("*.py"))
    files = {".".join(file).removesuffix(".py").removesuffix(".__init__"): file for file in places}
    arrows: dict[Place, set[Place]] = defaultdict(set)
    for file in files.values():
        for name, module in imported(LIB.joinpath(*file).read_bytes()):
            other = files.get(name) or files[module]
            if other != file:
                arrows[room(file, other)].add(room(other, file))
    assert arrows
    TopologicalSorter(arrows).prepare()  # CycleError names the circle
