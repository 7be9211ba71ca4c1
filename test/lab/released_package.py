"""Gives the hosts of a lab the package of an earlier release, and offers them that of this tree."""

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from source_tree import extract_release
from sundog.version import VERSION
from sunlab import host_python, image, layer_cache
from sunlab.ips.manifest import Action, Manifest
from sunlab.ips.repository import Repository
from sunlab.lab import Lab

#: The last release, 0.7.0.
PREDECESSOR = "3cdd9130d9e3050d508fd5b032bf40193f26f4bd"
REPOSITORY = "/var/tmp/repository"


@contextmanager
def installing_release(commit: str, folder: Path, *, with_old_python: bool = False) -> Iterator[Path]:
    """The hosts of a lab that is created in this block get the package of that commit. Yield its library.

    With `with_old_python`, the package finds only the distribution's Python there, until `add_current_python`.
    """
    tree = extract_release(folder / "released", commit, ":!test", ":!lib/sunlab")
    install = image.install_product

    def install_release(target: Path) -> None:
        with pytest.MonkeyPatch.context() as change:
            change.setattr(image, "HERE", tree / "lib/sunlab")
            change.setattr(image, "PARTS", tree)
            change.setattr(image, "PACKAGE", tree / "pkg/sundog.p5m")
            change.setattr(image, "PROTO", image.CACHE / f"proto-{commit[:8]}")
            install(target, os.path.realpath("/usr/bin/python3") if with_old_python else sys.executable)
        if with_old_python:
            (target / "usr/bin" / host_python.NAME).unlink(missing_ok=True)
            image.hide_lower_layer(target / "usr/bin" / host_python.NAME)

    with pytest.MonkeyPatch.context() as change:
        change.setattr(image, "install_product", install_release)
        yield tree / "lib"


def add_current_python(lab: Lab, node: str) -> None:
    """Do what the installation of a newer runtime/python package does."""
    lab.exec(node, ["ln", "-s", host_python.EXECUTABLE, f"/usr/bin/{host_python.NAME}"])


def offer_package(lab: Lab, folder: Path, version: str = VERSION, moved_module: str = "") -> None:
    """Put this tree's package into the REPOSITORY of each node.

    `moved_module` is delivered as a Python package, so that it is missing between pkg's first two phases.
    """
    origin = folder / f"repository-{version}"
    Repository.create(str(origin))
    repository = Repository(str(origin))
    repository.set_publisher("sundog")
    with image._build_tools() as (layout, wheels), layer_cache.locked(image.CACHE):
        source = layout.Source(image.PARTS, image.HERE.parent)
        release = layout.Release(version, "lab", "2020-01-01")
        carried = wheels.fetch(image.CACHE / "wheels")
        actions = [Action(*each) for each in layout.lay_out(source, release, carried, [sys.executable], image.PROTO)]
        if moved_module:
            stem = f"{layout.LIBRARY}/{moved_module.replace('.', '/')}"
            (old,) = (action for action in actions if action.get("path") == f"{stem}.py")
            actions[actions.index(old)] = old._replace(pairs=layout.file_action(f"{stem}/__init__.py").pairs)
        repository.publish(Manifest(actions), [image.PROTO])
    for node in lab.init_pids():
        shutil.copytree(origin, f"/proc/{lab.pid(node)}/root{REPOSITORY}", dirs_exist_ok=True)
