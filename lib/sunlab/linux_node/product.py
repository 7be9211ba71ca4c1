"""Installs Sundog for Linux nodes, in the layout that `pip install` gives it in a virtual environment.

Running pip would take longer than most tests, and would need a network. The commands and the required libraries are
therefore read from Sundog's metadata, and the libraries are copied from the Python environment that runs the lab.
"""

import importlib.metadata
import re
import shutil
import subprocess
import sys
import venv
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from sunlab import host_python, layer_cache
from sunlab.image import (
    CACHE,
    HERE,
    LAYERS,
    PACKAGE,
    PARTS,
    ImageError,
    compile_source,
    copy_distributions,
    required_names,
)

#: The virtual environment on a node.
ENVIRONMENT = "/opt/sundog"
_SITE_PACKAGES = f"lib/{host_python.NAME}/site-packages"
_SCRIPT = """\
#!{environment}/bin/python3
import sys
from {module} import {function}
if __name__ == "__main__":
    sys.exit({function}())
"""


def install(image: Path, preinstalled: bool, python_packages: Sequence[str]) -> None:
    """Add the virtual environment with `python_packages` to the image, and Sundog if it is `preinstalled`."""
    host_python.install(image, CACHE, "/usr/local/bin")
    environment = image / ENVIRONMENT.lstrip("/")
    environment.mkdir(parents=True)
    layer_cache.unpack(
        LAYERS / "linux", partial(_list_inputs, preinstalled), partial(_build_environment, preinstalled), environment
    )
    copy_distributions(environment / _SITE_PACKAGES, python_packages)
    if preinstalled:
        (image / "usr/local/bin/sundog").symlink_to(f"{ENVIRONMENT}/bin/sundog")


def _list_inputs(preinstalled: bool) -> Iterator[layer_cache.Input]:
    yield from (str(preinstalled), HERE, HERE.parent / "sundog")
    for source, target in _list_manual_pages():
        yield from (PARTS / source, target)
    for distribution in importlib.metadata.distributions():
        yield from (distribution.read_text(name) or "" for name in ("RECORD", "requires.txt", "entry_points.txt"))


def _list_manual_pages() -> list[tuple[str, str]]:
    """Return the source of each page that the console shows, and its path in the library."""
    manifest = PACKAGE.read_text(encoding="utf-8")
    return re.findall(r"^file (\S+) path=usr/lib/sundog/lib/(\S+/manual_pages/\S+)", manifest, re.M)


def _build_environment(preinstalled: bool, environment: Path) -> None:
    venv.EnvBuilder(symlinks=True).create(environment)
    _use_python_of_node(environment)
    for script in (environment / "bin").glob("[Aa]ctivate*"):
        script.write_text(script.read_text(encoding="utf-8").replace(str(environment), ENVIRONMENT), encoding="utf-8")
    if preinstalled:
        _install_sundog(environment)
    subprocess.run(["chmod", "-R", "a+rX", environment], check=True)


def _use_python_of_node(environment: Path) -> None:
    for link in (environment / "bin").iterdir():
        if link.is_symlink():
            link.unlink()
            link.symlink_to(host_python.EXECUTABLE)
    settings = f"home = {Path(host_python.EXECUTABLE).parent}\ninclude-system-site-packages = false\n"
    (environment / "pyvenv.cfg").write_text(settings, encoding="utf-8")


def _install_sundog(environment: Path) -> None:
    try:
        distribution = importlib.metadata.distribution("sundog")
    except importlib.metadata.PackageNotFoundError:
        raise ImageError(f"a Linux node needs Sundog to be installed for {sys.executable}; run bin/bootstrap") from None
    site_packages = environment / _SITE_PACKAGES
    compile_source(HERE.parent / "sundog")
    shutil.copytree(HERE.parent / "sundog", site_packages / "sundog")
    for source, target in _list_manual_pages():
        (site_packages / target).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(PARTS / source, site_packages / target)
    copy_distributions(site_packages, required_names(distribution))
    for entry in distribution.entry_points:
        if entry.module.startswith("sundog."):
            script = environment / "bin" / entry.name
            script.write_text(_SCRIPT.format(environment=ENVIRONMENT, module=entry.module, function=entry.attr))
            script.chmod(0o755)
