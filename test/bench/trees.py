"""The versions of Sundog that are measured, and labs whose hosts have the package of one.

Every version runs in this tree's lab, so that a change to the lab's commands does not count as a change to Sundog.
"""

import functools
import itertools
import os
import runpy
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple
from unittest import mock

import yaml

from source_tree import TOP, extract_release, resolve_commit
from sundog.version import VERSION
from sunlab import image
from sunlab.lab import Lab

CACHE = TOP / ".cache/bench"
BOOTS_WITHIN_S = 300
_lab_numbers = itertools.count()


class MissingCommit(Exception):
    """The checkout lacks a commit, as a shallow clone does."""


class Tree(NamedTuple):
    """`proto` keeps the laid-out package between runs, which saves compiling it."""

    name: str
    top: Path
    proto: Path

    def build_environment(self) -> dict[str, str]:
        """Return the environment of a program that imports this tree's library and test helpers."""
        return {**os.environ, "PYTHONPATH": f"{self.top / 'lib'}:{self.top / 'test'}"}


THIS_TREE = Tree(VERSION, TOP, image.PROTO)


def extract_tree(name: str) -> Tree:
    """Return the tree of a commit, which is named after its version. Raises MissingCommit."""
    commit = resolve_commit(name)
    if not commit:
        raise MissingCommit(name)
    top = CACHE / commit
    if not top.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            extracted = extract_release(Path(folder, "tree"), commit)
            if not top.exists():  # another run may have been faster
                extracted.rename(top)
    version = runpy.run_path(str(top / "lib/sundog/version.py"))["VERSION"]
    return Tree(commit[:9] if version == VERSION else version, top, top / "proto")


@functools.cache
def _choose_installer(tree: Tree) -> Callable[[Path], None]:
    """The lab builds one image for each such function."""
    install_product = image.install_product

    def install_release(target: Path) -> None:
        places = {"HERE": tree.top / "lib/sunlab", "PARTS": tree.top, "PACKAGE": tree.top / "pkg/sundog.p5m"}
        with mock.patch.multiple(image, PROTO=tree.proto, **places):
            install_product(target)

    return install_product if tree == THIS_TREE else install_release


@contextmanager
def running_lab(tree: Tree, lay_out: Callable[[Path], Path]) -> Iterator[tuple[Lab, Path]]:
    """Yield a booted lab and its temporary directory, into which `lay_out` writes the lab file."""
    with tempfile.TemporaryDirectory(prefix="sundog-bench-") as folder:
        file = lay_out(Path(folder))
        name = f"b{os.getpid()}-{next(_lab_numbers) % 100}"
        file.write_text(yaml.safe_dump({**yaml.safe_load(file.read_text()), "lab": name}, sort_keys=False))
        with mock.patch.object(image, "install_product", _choose_installer(tree)):
            lab = Lab.up(file)
        with lab:
            for node in lab.spec.nodes:
                lab.wait_booted(node, BOOTS_WITHIN_S)
            yield lab, Path(folder)


def enable_sundog(lab: Lab) -> None:
    for node in lab.spec.nodes:
        lab.exec(
            node, ["svcadm", "enable", *(f"svc:/system/sundog/{name}:default" for name in ("failfast", "coordinator"))]
        )
