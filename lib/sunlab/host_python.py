"""Gives the hosts of a lab the Python that runs the lab.

That Python may be anywhere, such as below /root or /tmp, where a zone or an ordinary user of a host could not reach it.
The hosts therefore get a copy below /usr, without its site-packages. The distribution's own Python stays in place.
"""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

from sunlab.process_calls import PYTHON_HOME

NAME = "python{}.{}".format(*sys.version_info)
#: The interpreter on a host.
EXECUTABLE = f"{PYTHON_HOME}/bin/{NAME}"
#: The distribution's Python on a Solaris-like host, for programs that need its compiled libraries.
DISTRIBUTION_PYTHON = "/usr/lib/sunlab/distribution/python3"
_PREFIX = Path(sys.base_prefix).resolve()
_IS_FROM_DISTRIBUTION = Path("/usr") == _PREFIX
SITE_PACKAGES = (
    f"/usr/local/lib/{NAME}/dist-packages" if _IS_FROM_DISTRIBUTION else f"{PYTHON_HOME}/lib/{NAME}/site-packages"
)
_OMITTED = ("site-packages", "test", "idlelib", "tkinter", "_tkinter.*", "turtledemo", "config-3.*", "*.opt-?.pyc")


def install(image: Path, cache: Path, commands: str) -> None:
    """Add this Python to an image, as /usr/bin/python3.N and as python3 in the directory `commands`."""
    if _IS_FROM_DISTRIBUTION:
        _link(image, PYTHON_HOME, "/usr")
    else:
        subprocess.run(["tar", "-xpf", _find_archive(cache), "-C", image], check=True)
        _link(image, f"/usr/bin/{NAME}", EXECUTABLE)
    _link(image, f"{commands}/python3", EXECUTABLE)


def add_distribution_python(image: Path) -> None:
    _link(image, DISTRIBUTION_PYTHON, os.path.realpath("/usr/bin/python3"))


def _link(image: Path, path: str, target: str) -> None:
    link = image / path.lstrip("/")
    link.parent.mkdir(parents=True, exist_ok=True)
    link.symlink_to(target)


def _find_archive(cache: Path) -> Path:
    """Return the archive of this Python, which is built once for all labs."""
    identity = hashlib.sha256(
        f"{_PREFIX} {sys.version} {PYTHON_HOME}".encode() + Path(__file__).read_bytes()
    ).hexdigest()
    archive = cache / f"{NAME}-{identity[:12]}.tar"
    if not archive.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as directory:
            _copy_installation(Path(directory))
            partial = Path(directory, archive.name)
            command = ["tar", "-cf", str(partial), "--mode=a+rX,go-w", "--owner=0", "--group=0", "-C", directory, "usr"]
            subprocess.run(command, check=True)
            partial.replace(archive)
    return archive


def _copy_installation(image: Path) -> None:
    home = image / PYTHON_HOME.lstrip("/")
    standard_library = Path(sysconfig.get_path("stdlib"))
    interpreter = _PREFIX / "bin" / NAME
    shutil.copytree(standard_library, home / "lib" / NAME, ignore=shutil.ignore_patterns(*_OMITTED))
    (home / "lib" / NAME / "site-packages").mkdir()
    (home / "bin").mkdir()
    shutil.copy2(interpreter, home / "bin")
    extensions = [standard_library / "lib-dynload" / path.name for path in home.glob("lib/*/lib-dynload/*.so")]
    for library in _list_own_libraries([interpreter, *extensions]):
        shutil.copy2(library, home / "lib")
        if library.name.startswith("libpython"):  # the interpreter may look for it by an absolute path
            _link(image, f"/usr/lib/{library.name}", f"{PYTHON_HOME}/lib/{library.name}")
    # A host that had to compile the standard library would take seconds for each command.
    subprocess.run([sys.executable, "-m", "compileall", "-qq", "-j0", home / "lib" / NAME], check=False)


def _list_own_libraries(programs: list[Path]) -> set[Path]:
    """Return the shared libraries of these programs that are part of this Python's installation."""
    listing = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=False).stdout
    libraries = {Path(os.path.normpath(path)) for path in re.findall(r"=> (/.*) \(0x", listing)}
    return {library for library in libraries if library.resolve().is_relative_to(_PREFIX)}
