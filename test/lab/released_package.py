"""Gives the hosts of a lab the package of an earlier release."""

from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

import pytest

from source_tree import extract_release
from sunlab import image


@contextmanager
def installing_release(commit: str, folder: Path) -> Iterator[Path]:
    """The hosts of a lab that is created in this block get the package of that commit. Yield its library."""
    tree = extract_release(folder / "released", commit, ":!test", ":!lib/sunlab")
    install = image.install_product

    def install_release(target: Path) -> None:
        with pytest.MonkeyPatch.context() as change:
            change.setattr(image, "HERE", tree / "lib/sunlab")
            change.setattr(image, "PARTS", tree)
            change.setattr(image, "PACKAGE", tree / "pkg/sundog.p5m")
            install(target)

    with pytest.MonkeyPatch.context() as change:
        change.setattr(image, "install_product", install_release)
        yield tree / "lib"
