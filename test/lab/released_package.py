"""Gives the hosts of a lab the package of an earlier release."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from source_tree import extract_release
from sunlab import host_python, image
from sunlab.lab import Lab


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
            install(target, os.path.realpath("/usr/bin/python3") if with_old_python else sys.executable)
        if with_old_python:
            image.hide_lower_layer(target / "usr/bin" / host_python.NAME)

    with pytest.MonkeyPatch.context() as change:
        change.setattr(image, "install_product", install_release)
        yield tree / "lib"


def add_current_python(lab: Lab, node: str) -> None:
    """Do what the installation of a newer runtime/python package does."""
    lab.exec(node, ["ln", "-s", host_python.EXECUTABLE, f"/usr/bin/{host_python.NAME}"])
