"""Builds the overlay layer that makes this host's root look like Solaris: command launchers and the packaged product.

The product is installed as pkg/build lays it out, so a file or library that the package omits is also missing in the
lab.
"""

import contextlib
import importlib
import importlib.metadata
import importlib.util
import os
import re
import runpy
import shutil
import stat
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import ModuleType

from sunlab import host_python, layer_cache, query_server
from sunlab.holdlwps import add_fork_model
from sunlab.ips.installation import Installation
from sunlab.ips.installation import to_merged_usr as to_merged_usr
from sunlab.ips.manifest import Action, Manifest
from sunlab.layer_cache import Input
from sunlab.platform import PLATFORMS, UNDOCUMENTED_DUMP_FILE
from sunlab.standin import build as standin

HERE = Path(__file__).parent
#: The package needs files from outside the library. An installation by pip has a copy of them (see setup.py).
INSTALLED = (HERE / "product").is_dir()
PARTS = HERE / "product" if INSTALLED else HERE.parents[1]
PACKAGE = PARTS / "pkg/sundog.p5m"
#: The Python of the lab's commands on a node. It is the one that runs the lab; see host_python.py.
SYSTEM_PYTHON = "/usr/bin/python3"
#: /bin/sh and /sbin/sh of Solaris and illumos.
SYSTEM_SHELL = "/usr/bin/ksh93"
TOOLS = PARTS / "pkg"
#: Cache of the bundled wheels, the proto area and the layers of images, shared by all labs.
CACHE = Path(sys.prefix, "var/cache/sunlab") if INSTALLED else PARTS / ".cache"
PROTO = CACHE / "proto"
LAYERS = CACHE / "layers"
#: This file changes with every Debian package, such as the compiler and the commands that an image copies.
DPKG_STATUS = Path("/var/lib/dpkg/status")
#: Debian's own Python libraries, which a Solaris or illumos host does not have.
DEBIAN_PACKAGES = "usr/lib/python3/dist-packages"
#: This machine may run Sundog itself. A node must not inherit its configuration or its state.
SUNDOG_STATE = ("etc/sundog", "var/sundog")

#: Path of each lab command on a node -> the module of sunlab.commands that implements it.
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
        "smbios",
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
            "ctrun",
            "ctstat",
            "ppriv",
            "priocntl",
            "pkill",
        )
    }
)
COMMANDS["usr/sbin/zonename"] = "zonename"
COMMANDS["usr/bin/pargs"] = "_pargs"
COMMANDS["usr/sbin/beadm"] = "_beadm"
COMMANDS["usr/bin/who"] = "_who"
COMMANDS["usr/bin/od"] = "_od"
COMMANDS.update(
    {
        f"usr/sbin/{name}": name
        for name in ("mount", "umount", "mountall", "fsck", "newfs", "fstyp", "df", "share", "unshare")
    }
)
COMMANDS.update({"usr/bin/df": "df", "usr/bin/kstat": "kstat", "usr/bin/pgrep": "pgrep", "usr/sbin/swap": "swap"})
COMMANDS.update({"usr/sbin/stmfadm": "stmfadm", "usr/sbin/itadm": "itadm", "usr/sbin/sbdadm": "sbdadm"})
COMMANDS.update({f"usr/sbin/{name}": "useradd" for name in ("useradd", "usermod", "roleadd", "rolemod")})
COMMANDS.update({f"usr/bin/{name}": name for name in ("pkg", "pkgrepo", "pkgsend", "pkgrecv")})
COMMANDS["usr/lib/sunlab/credentials"] = "credentials"
COMMANDS["usr/lib/sunlab/mnttab"] = "_mnttab"

#: Commands that only nodes of one platform have.
PLATFORM_COMMANDS = {"solaris": {"usr/sbin/svcbundle": "svcbundle", "usr/sbin/netadm": "netadm"}}

#: The launcher skips garbage collection and interpreter shutdown, which would take a fifth of a command's time.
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
    """The image cannot be built. The message says what is missing."""


def build(image: Path, preinstalled: bool = True) -> None:
    """Fill `image` with all files that a node has and this host does not."""
    image.mkdir(parents=True, exist_ok=True)
    host_python.install(image, CACHE, "/usr/bin")
    host_python.add_distribution_python(image)
    layer_cache.unpack(LAYERS / "lab", lambda: [HERE, DPKG_STATUS], _install_lab, image)
    if preinstalled:
        install_product(image)
    for name in (DEBIAN_PACKAGES, *SUNDOG_STATE):
        hide_lower_layer(image / name)


def hide_lower_layer(path: Path) -> None:
    """Hide what this machine has at the place of `path`, a place in an image (the kernel's overlayfs.rst)."""
    if path.is_dir():
        os.setxattr(path, "trusted.overlay.opaque", b"y")
    else:
        path.parent.mkdir(parents=True, exist_ok=True)
        os.mknod(path, stat.S_IFCHR, os.makedev(0, 0))


def _install_lab(image: Path) -> None:
    if not shutil.which("gcc"):
        raise ImageError(f"a lab needs gcc for its C libraries; install it by running {HERE / 'packages'}")
    if not os.path.exists(SYSTEM_SHELL):
        raise ImageError(f"a lab needs ksh93 as the /bin/sh of its hosts; install it by running {HERE / 'packages'}")
    lab = image / "usr/lib/sunlab/lib/sunlab"
    compile_source(HERE)
    shutil.copytree(HERE, lab, ignore=shutil.ignore_patterns("image", "solaris", "demo", "measure", "product"))
    shutil.copytree(HERE / "image", image, dirs_exist_ok=True, symlinks=True, ignore=shutil.ignore_patterns("lib"))
    if (HERE / "image/lib").exists():
        shutil.copytree(HERE / "image/lib", image / "usr/lib", dirs_exist_ok=True, symlinks=True)
    for path, name in COMMANDS.items():
        if (HERE / f"commands/{name}.py").exists():
            write_script(image / path, LAUNCHER.format(python=SYSTEM_PYTHON, name=name))
    _add_door_client(image)
    add_fork_model(image)
    standin.install(image)
    _add_query_client(image)
    add_zfs_commands(image)
    for name in ("procps/pgrep", "procps/ps", "coreutils/od"):  # the lab's commands of these names run them
        copy = image / "usr/lib/sunlab" / name
        copy.parent.mkdir(exist_ok=True)
        shutil.copy2(f"/usr/bin/{copy.name}", copy)
    for name in ("usr/bin/sh", "usr/sbin/sh"):
        (image / name).symlink_to(SYSTEM_SHELL)
    (image / "usr/bin/setpgrp").symlink_to("setsid")  # setpgrp(2) also creates a session
    precompile(image / "usr/lib/sunlab/lib")


def add_zfs_commands(image: Path) -> None:
    """Install the commands of zfs-fuse, and the parts with which the lab's zfs and zpool correct them."""
    folder = image / "usr/lib/sunlab/zfs-fuse"
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("zpool", "zfs"):
        shutil.copy2(f"/usr/sbin/{name}", folder / name)
    modules = {"share": "zfs", "zvol": "zvol", "additions": "zfs_additions", "solaris": "zfs_solaris"}
    modules["zone"] = "_zfs_in_zone"
    for name, module in modules.items():
        write_script(folder / name, LAUNCHER.format(python=SYSTEM_PYTHON, name=module))
    # The first library is loaded into the commands, and the second into the daemon.
    for name, parts in (("shim", ["shim"]), ("memory", ["memory", "mounts", "closes", "streams"])):
        sources = [str(HERE / f"storage/zfs_fuse_{part}.c") for part in parts]
        library = str(folder / f"{name}.so")
        subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-o", library, *sources, "-ldl"], check=True)


def _add_door_client(image: Path) -> None:
    """Install a C client for the most frequent commands, so that they do not start Python (smf/client.c).

    Needs a compiler.
    """
    client = image / "usr/lib/sunlab/door-client"
    if not shutil.which("gcc") or not os.path.exists("/usr/include/stdio.h"):
        return
    subprocess.run(["gcc", "-Wall", "-o", str(client), str(HERE / "smf/client.c")], check=True)
    (image / "usr/lib/sunlab/commands").mkdir()
    for path, name in COMMANDS.items():
        if name in ("svcs", "svcprop", "svcadm"):
            (image / path).rename(image / "usr/lib/sunlab/commands" / name)
            os.link(client, image / path)


def _add_query_client(image: Path) -> None:
    """Put the client of query_server.py in front of the commands that it serves."""
    client = "usr/lib/sunlab/query-client"
    subprocess.run(["gcc", "-Wall", "-o", image / client, HERE / "query_client.c"], check=True)
    for path, name in COMMANDS.items():
        if name in query_server.QUERIES:
            program = f"usr/lib/sunlab/commands/{os.path.basename(path)}"
            (image / path).rename(image / program)
            write_script(image / path, f"#!/{client} {name} /{program}\n")


def add_platform(platform: str, layer: Path) -> None:
    """Add the files that are specific to `platform` to a node's own layer."""
    (layer / "etc/sunlab-platform").write_text(f"{platform}\n")
    (layer / "etc/os-release").write_text(PLATFORMS[platform].os_release)
    (layer / UNDOCUMENTED_DUMP_FILE.lstrip("/")).write_text(f"{PLATFORMS[platform].undocumented_dump}\n")
    family = platform.rstrip("0123456789.")
    for path, name in PLATFORM_COMMANDS.get(family, {}).items():
        write_script(layer / path, LAUNCHER.format(python=SYSTEM_PYTHON, name=name))
    for brand in PLATFORMS[platform].brands:
        (layer / "usr/lib/brand" / brand).mkdir(parents=True, exist_ok=True)
    platform_files = HERE / family
    if platform_files.is_dir():
        shutil.copytree(platform_files / "lib", layer / "usr/lib", dirs_exist_ok=True)


def add_sgio(image: Path) -> None:
    """Add wrappers for the host's sg_persist and sg_raw (sg3-utils) that send SCSI commands to the node's
    disk driver.
    """
    library = image / "usr/lib/sunlab/sgio.so"
    subprocess.run(
        ["gcc", "-shared", "-fPIC", "-O2", "-Wall", "-o", str(library), str(HERE / "disks/sgio.c"), "-ldl"], check=True
    )
    for name in ("sg_persist", "sg_raw"):
        write_script(
            image / f"usr/sbin/{name}", f'#!/bin/sh\nLD_PRELOAD=/usr/lib/sunlab/sgio.so exec /usr/bin/{name} "$@"\n'
        )


def write_script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def compile_source(directory: Path) -> None:
    """Compile the source once for all labs, if possible.

    The bytecode is copied with the source and stays valid by its timestamp.
    """
    subprocess.run(
        [sys.executable, "-m", "compileall", "-qq", str(directory)],
        check=False,
        env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""},
    )


def precompile(directory: Path) -> None:
    subprocess.run(
        [sys.executable, "-m", "compileall", "-q", str(directory)],
        check=True,
        env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""},
    )


def install_product(image: Path, python: str = sys.executable) -> None:
    """Lay the package out as pkg/build does, with byte code for `python`, and install it as pkg does."""
    image.mkdir(parents=True, exist_ok=True)
    date = time.strftime("%Y-%m-%d")
    directories = sorted(os.path.relpath(directory, image) for directory, _, _ in os.walk(image))

    def list_inputs() -> Iterator[Input]:
        yield from list_package_inputs()
        yield from (DPKG_STATUS, Path("/etc/passwd"), Path("/etc/group"))
        yield from (date, os.path.realpath(python), *directories)
        yield repr([os.path.exists(f"/{name}") for name in SUNDOG_STATE])

    def install(layer: Path) -> None:
        for name in directories:  # pkg records which directories exist only for its packages
            (layer / name).mkdir(exist_ok=True)
            shutil.copymode(image / name, layer / name)
        _install_package(layer, python, date)

    layer_cache.unpack(LAYERS / "package", list_inputs, install, image)


def list_package_inputs() -> Iterator[Input]:
    """Yield the files that the package is made from, and the code that lays it out, publishes and installs it."""
    with _build_tools() as (layout, _):
        source = layout.Source(PARTS, HERE.parent)
        yield from (PARTS / "pkg", TOOLS, layout.manpages.REFERENCE, Path(__file__), Path(__file__).with_name("ips"))
        try:
            for manifest in ("pkg/sundog.p5m", "pkg/clusterpro.p5m"):
                yield from (content for _, content in layout.from_tree(source, manifest))
        except FileNotFoundError as error:
            raise ImageError(f"{PACKAGE}: {error.filename} is not there; run pkg/generate") from error


def _install_package(image: Path, python: str, date: str) -> None:
    with _build_tools() as (layout, _), layer_cache.locked(CACHE):
        wheels = runpy.run_path(str(PARTS / "pkg/wheels.py"))  # an earlier release gets its own libraries
        try:
            carried = wheels["fetch"](CACHE / "wheels")
        except wheels["FetchError"] as error:
            raise ImageError(str(error)) from error
        source = layout.Source(PARTS, HERE.parent)
        version = runpy.run_path(str(HERE.parent / "sundog/version.py"))["VERSION"]
        release = layout.Release(version, "lab", date)
        actions = layout.lay_out(source, release, carried, [python], PROTO)
        commands = layout.lay_out_clusterpro(source, release, PROTO)
        manifests = [Manifest(Action(*action) for action in package) for package in (actions, commands)]
        manifests.append(Manifest.parse((PARTS / "pkg/state.p5m").read_text(encoding="utf-8")))
        Installation(image).change(manifests, [], lambda payload: (PROTO / payload).read_bytes())


@contextlib.contextmanager
def _build_tools() -> Iterator[tuple[ModuleType, ModuleType]]:
    """Import pkg/layout.py and pkg/wheels.py, which are scripts next to pkg/build and not part of a package."""
    sys.path.insert(0, str(TOOLS))
    try:
        yield importlib.import_module("layout"), importlib.import_module("wheels")
    finally:
        sys.path.remove(str(TOOLS))


def add_python_packages(image: Path, names: Sequence[str]) -> None:
    """Copy distributions and their dependencies from this Python environment to the image's site-packages."""
    copy_distributions(image / host_python.SITE_PACKAGES.lstrip("/"), names)


def copy_distributions(site_packages: Path, names: Sequence[str]) -> None:
    """Copy distributions and their dependencies from this Python environment, with byte code."""
    pending = list(names)
    copied = set()
    while pending:
        name = pending.pop()
        try:
            distribution = importlib.metadata.distribution(name)
        except importlib.metadata.PackageNotFoundError:
            if name in names:
                raise ImageError(
                    f"python-packages: {name} is not installed: {sys.executable} -m pip install {name}"
                ) from None
            continue  # This dependency applies only to another platform.
        if distribution.metadata["Name"] in copied:
            continue
        copied.add(distribution.metadata["Name"])
        pending += required_names(distribution)
        for file in distribution.files or ():
            if ".." not in file.parts and file.suffix != ".pyc":
                _copy_with_byte_code(Path(str(file.locate())), site_packages / file)
    if copied:
        subprocess.run([sys.executable, "-m", "compileall", "-qq", str(site_packages)], check=False)


def required_names(distribution: importlib.metadata.Distribution) -> list[str]:
    """Return the names of the distributions that `distribution` needs without its extras."""
    return [re.split(r"[^\w.-]", line)[0] for line in distribution.requires or () if "extra ==" not in line]


def _copy_with_byte_code(source: Path, target: Path) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy2(source, target)
    byte_code = Path(importlib.util.cache_from_source(str(source)))
    if source.suffix == ".py" and byte_code.exists():
        (target.parent / "__pycache__").mkdir(exist_ok=True)
        shutil.copy2(byte_code, target.parent / "__pycache__")
