"""The layer that turns this host's root into a Solaris-like one: launchers for the commands, the product as packaged.

The product is what pkg/build lays out, so a file or library that the package forgets is missing in the lab too.
"""

import contextlib
import fcntl
import functools
import importlib
import importlib.metadata
import os
import re
import runpy
import shutil
import stat
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from types import ModuleType
from typing import Callable, Iterator, Optional, Sequence

from sunlab.holdlwps import add_fork_model
from sunlab.ips.installation import Installation
from sunlab.ips.installation import merged as merged
from sunlab.ips.manifest import Action, Manifest
from sunlab.platform import PLATFORMS
from sunlab.standin import build as standin

HERE = Path(__file__).parent
#: What the package has besides the library: an installation has a copy, see setup.py.
INSTALLED = (HERE / "product").is_dir()
PARTS = HERE / "product" if INSTALLED else HERE.parents[1]
PACKAGE = PARTS / "pkg/sundog.p5m"
SYSTEM_PYTHON = "/usr/bin/python3"
TOOLS = PARTS / "pkg"
#: The carried wheels and the proto area, kept from one lab to the next.
CACHE = Path(sys.prefix, "var/cache/sunlab") if INSTALLED else PARTS / ".cache"
PROTO = CACHE / "proto"
#: Debian's own Python libraries, which a Solaris or illumos host has not.
DEBIAN_PACKAGES = "usr/lib/python3/dist-packages"
SITE_PACKAGES = "usr/local/lib/python{}.{}/dist-packages".format(*sys.version_info)

#: Where each command of the lab is found in a node, and the module of sunlab.commands that is it.
COMMANDS = {
    f"usr/sbin/{name}": name
    for name in (
        "svcadm",
        "svccfg",
        "ipadm",
        "dladm",
        "ifconfig",
        "ipmpstat",
        "route",
        "ping",
        "arp",
        "zoneadm",
        "zonecfg",
        "zlogin",
        "zpool",
        "uadmin",
        "reboot",
        "halt",
        "poweroff",
        "init",
        "shutdown",
        "fmadm",
        "fmdump",
        "syslogd",
        "fuser",
        "dumpadm",
    )
}
COMMANDS.update(
    {
        f"usr/bin/{name}": name
        for name in (
            "svcs",
            "svcprop",
            "netstat",
            "hostid",
            "uname",
            "zonename",
            "auths",
            "profiles",
            "pfexec",
            "ctstat",
            "priocntl",
            "pkill",
        )
    }
)
COMMANDS["usr/sbin/zonename"] = "zonename"
COMMANDS.update(
    {
        f"usr/sbin/{name}": name
        for name in ("mount", "umount", "mountall", "fsck", "newfs", "fstyp", "df", "share", "unshare")
    }
)
COMMANDS.update({"usr/bin/df": "df", "usr/bin/kstat": "kstat", "usr/bin/pgrep": "pgrep", "usr/sbin/swap": "swap"})
COMMANDS.update({"usr/sbin/stmfadm": "stmfadm", "usr/sbin/itadm": "itadm", "usr/lib/sunlab/zfs-fuse/zvol": "zvol"})
COMMANDS.update({f"usr/sbin/{name}": "useradd" for name in ("useradd", "usermod", "roleadd", "rolemod")})
COMMANDS.update({f"usr/bin/{name}": name for name in ("pkg", "pkgrepo", "pkgsend", "pkgrecv")})
COMMANDS["usr/lib/sunlab/credentials"] = "credentials"

#: Commands that only nodes of one platform have.
PLATFORM_COMMANDS = {"solaris": {"usr/sbin/svcbundle": "svcbundle", "usr/sbin/netadm": "netadm"}}

#: A fifth of a command's time would go to collecting garbage and to taking Python apart.
LAUNCHER = """#!{python} -IS
import gc, posix, sys
gc.disable()
sys.path.insert(0, "/usr/lib/sunlab/lib")
from sunlab.commands.{name} import main
gc.freeze()
gc.enable()
status = main(sys.argv[1:])
try:
    sys.stdout.flush()
    sys.stderr.flush()
except (OSError, ValueError, AttributeError):
    sys.exit(status)
posix._exit(status)
"""


class ImageError(Exception):
    """The image cannot be built; the text says what is missing."""


def build(image: Path, preinstalled: bool = True) -> None:
    """Fill `image` with everything a node has that this host has not."""
    image.mkdir(parents=True, exist_ok=True)
    archive = _archive(install_product if preinstalled else None)
    subprocess.run(["tar", "-xp", "-C", str(image)], input=archive, check=True)
    (image / DEBIAN_PACKAGES).parent.mkdir(parents=True, exist_ok=True)
    os.mknod(image / DEBIAN_PACKAGES, stat.S_IFCHR, os.makedev(0, 0))  # a whiteout of the overlay


@functools.lru_cache(maxsize=None)
def _archive(install: Optional[Callable[[Path], None]]) -> bytes:
    """Made once for all labs of a process: unpacking costs a tenth of building."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        _install_lab(Path(folder))
        if install:
            install(Path(folder))
        return subprocess.run(["tar", "-c", "-C", folder, "."], stdout=subprocess.PIPE, check=True).stdout


def _install_lab(image: Path) -> None:
    if not shutil.which("gcc"):
        raise ImageError(f"a lab needs gcc for its C libraries; install it by running {HERE / 'packages'}")
    lab = image / "usr/lib/sunlab/lib/sunlab"
    compile_source(SYSTEM_PYTHON, HERE)
    shutil.copytree(HERE, lab, ignore=shutil.ignore_patterns("image", "solaris", "demo", "measure", "product"))
    shutil.copytree(HERE / "image", image, dirs_exist_ok=True, symlinks=True, ignore=shutil.ignore_patterns("lib"))
    if (HERE / "image/lib").exists():
        shutil.copytree(HERE / "image/lib", image / "usr/lib", dirs_exist_ok=True, symlinks=True)
    for path, name in COMMANDS.items():
        if (HERE / f"commands/{name}.py").exists():
            script(image / path, LAUNCHER.format(python=SYSTEM_PYTHON, name=name))
    _add_door_client(image)
    add_fork_model(image)
    standin.install(image)
    for name in ("zpool", "zfs"):
        real = image / f"usr/lib/sunlab/zfs-fuse/{name}"
        real.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(f"/usr/sbin/{name}", real)
    script(image / "usr/lib/sunlab/zfs-fuse/share", LAUNCHER.format(python=SYSTEM_PYTHON, name="zfs"))
    (image / "usr/lib/sunlab/procps").mkdir()
    shutil.copy2("/usr/bin/pgrep", image / "usr/lib/sunlab/procps/pgrep")
    (image / "usr/sbin/sh").symlink_to("/usr/bin/dash")
    precompile(SYSTEM_PYTHON, image / "usr/lib/sunlab/lib")


def _add_door_client(image: Path) -> None:
    """Where there is a compiler, the most frequent commands start no Python: see smf/client.c."""
    client = image / "usr/lib/sunlab/door-client"
    if not shutil.which("gcc") or not os.path.exists("/usr/include/stdio.h"):
        return
    subprocess.run(["gcc", "-Wall", "-o", str(client), str(HERE / "smf/client.c")], check=True)
    (image / "usr/lib/sunlab/commands").mkdir()
    for path, name in COMMANDS.items():
        if name in ("svcs", "svcprop", "svcadm"):
            (image / path).rename(image / "usr/lib/sunlab/commands" / name)
            os.link(client, image / path)


def add_platform(platform: str, layer: Path) -> None:
    """What only nodes of that platform have goes into the node's own layer."""
    (layer / "etc/sunlab-platform").write_text(f"{platform}\n")
    family = platform.rstrip("0123456789.")
    for path, name in PLATFORM_COMMANDS.get(family, {}).items():
        script(layer / path, LAUNCHER.format(python=SYSTEM_PYTHON, name=name))
    for brand in PLATFORMS[platform].brands:
        (layer / "usr/lib/brand" / brand).mkdir(parents=True, exist_ok=True)
    own = HERE / family
    if own.is_dir():
        shutil.copytree(own / "lib", layer / "usr/lib", dirs_exist_ok=True)


def add_sgio(image: Path) -> None:
    """sg_persist and sg_raw of the host (sg3-utils), with their commands going to the node's disk driver."""
    library = image / "usr/lib/sunlab/sgio.so"
    subprocess.run(
        ["gcc", "-shared", "-fPIC", "-O2", "-Wall", "-o", str(library), str(HERE / "disks/sgio.c"), "-ldl"], check=True
    )
    for name in ("sg_persist", "sg_raw"):
        script(image / f"usr/sbin/{name}", f'#!/bin/sh\nLD_PRELOAD=/usr/lib/sunlab/sgio.so exec /usr/bin/{name} "$@"\n')


def script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@functools.lru_cache(maxsize=None)
def compile_source(python: str, folder: Path) -> None:
    """Once for all labs, where that can be: what is compiled is copied along, and good by the time of its source."""
    subprocess.run(
        [python, "-m", "compileall", "-qq", str(folder)], check=False, env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""}
    )


def precompile(python: str, folder: Path) -> None:
    subprocess.run(
        [python, "-m", "compileall", "-q", str(folder)], check=True, env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""}
    )


def install_product(image: Path) -> None:
    """Lay the package out as pkg/build does, and install it as pkg does."""
    with _build_tools() as (layout, wheels), _locked(CACHE):
        try:
            carried = wheels.fetch(CACHE / "wheels")
        except wheels.FetchError as problem:
            raise ImageError(str(problem)) from problem
        source = layout.Source(PARTS, HERE.parent)
        try:
            if (PARTS / "pkg/layout.py").exists():
                version = runpy.run_path(str(HERE.parent / "sundog/version.py"))["VERSION"]
                release = layout.Release(version, "lab", time.strftime("%Y-%m-%d"))
                actions = layout.lay_out(source, release, carried, [SYSTEM_PYTHON], PROTO)
            else:  # the tree of release 0.1.0, whose package had no byte code
                libraries = [item for wheel in carried for item in layout.from_wheel(wheel)]
                actions = layout.write([*layout.from_tree(source), *libraries], PROTO)
        except FileNotFoundError as problem:
            raise ImageError(f"{PACKAGE}: {problem.filename} is not there; run pkg/generate") from problem
        manifests = [Manifest([Action(*action) for action in actions])]
        if (PARTS / "pkg/state.p5m").exists():
            manifests.append(Manifest.parse((PARTS / "pkg/state.p5m").read_text(encoding="utf-8")))
        Installation(image).change(manifests, [], lambda payload: (PROTO / payload).read_bytes())


@contextlib.contextmanager
def _build_tools() -> Iterator[tuple[ModuleType, ModuleType]]:
    """pkg/layout.py and pkg/wheels.py, which are scripts beside pkg/build and no package."""
    sys.path.insert(0, str(TOOLS))
    try:
        yield importlib.import_module("layout"), importlib.import_module("wheels")
    finally:
        sys.path.remove(str(TOOLS))


@contextlib.contextmanager
def _locked(folder: Path) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def add_python_packages(image: Path, names: Sequence[str]) -> None:
    """Copy distributions of this Python environment, and what they require, to where pip puts them on a host."""
    waiting = list(names)
    copied = set()
    while waiting:
        name = waiting.pop()
        try:
            distribution = importlib.metadata.distribution(name)
        except importlib.metadata.PackageNotFoundError:
            if name in names:
                raise ImageError(
                    f"python-packages: {name} is not installed: {sys.executable} -m pip install {name}"
                ) from None
            continue  # required on another platform only
        if distribution.metadata["Name"] in copied:
            continue
        copied.add(distribution.metadata["Name"])
        waiting += [re.split(r"[^\w.-]", line)[0] for line in distribution.requires or () if "extra ==" not in line]
        for file in distribution.files or ():
            if ".." not in file.parts and file.suffix != ".pyc":
                target = image / SITE_PACKAGES / file
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(str(file.locate()), target)
    if copied:
        subprocess.run([SYSTEM_PYTHON, "-m", "compileall", "-qq", str(image / SITE_PACKAGES)], check=False)
