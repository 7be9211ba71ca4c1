"""The layer that turns this host's root into a Solaris-like one: launchers for the commands, the product as packaged.

The product is installed by reading its IPS manifest, so a file that the package forgets is missing in the lab too.
"""
import functools
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable, Dict, Iterator, List, Tuple

from sunlab.init import VENV
from sunlab.platform import PLATFORMS

HERE = Path(__file__).parent
#: What the package has besides the library: an installation has a copy, see setup.py.
INSTALLED = (HERE / "product").is_dir()
PARTS = HERE / "product" if INSTALLED else HERE.parents[1]
PACKAGE = PARTS / "pkg/sundog.p5m"
SYSTEM_PYTHON = "/usr/bin/python3"
#: Where the product looks for a Python first, see pkg/python.
FIRST_PYTHON = "/usr/bin/python3.14"

#: Where each command of the lab is found in a node, and the module of sunlab.commands that is it.
COMMANDS = {f"usr/sbin/{name}": name for name in ("svcadm", "svccfg", "ipadm", "dladm", "ifconfig", "ipmpstat", "route",
                                                   "ping", "arp", "zoneadm",
                                                   "zonecfg", "zlogin", "zpool", "uadmin", "reboot", "halt",
                                                   "poweroff", "init", "shutdown", "fmadm", "fmdump",
                                                   "syslogd", "fuser", "dumpadm")}
COMMANDS.update({f"usr/bin/{name}": name for name in ("svcs", "svcprop", "netstat", "hostid", "uname", "zonename",
                                                     "auths", "profiles", "pfexec", "ctstat", "priocntl", "pkill")})
COMMANDS["usr/sbin/zonename"] = "zonename"
COMMANDS.update({f"usr/sbin/{name}": name for name in ("mount", "umount", "mountall", "fsck", "newfs", "fstyp",
                                                           "df", "share", "unshare")})
COMMANDS.update({"usr/bin/df": "df", "usr/bin/kstat": "kstat", "usr/bin/pgrep": "pgrep", "usr/sbin/swap": "swap"})
COMMANDS.update({"usr/sbin/stmfadm": "stmfadm", "usr/sbin/itadm": "itadm", "usr/lib/sunlab/zfs-fuse/zvol": "zvol"})
COMMANDS.update({f"usr/sbin/{name}": "useradd" for name in ("useradd", "usermod", "roleadd", "rolemod")})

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


def build(image: Path) -> None:
    """Fill `image` with everything a node has that this host has not."""
    image.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-xp", "-C", str(image)], input=_archive(install_product), check=True)


@functools.lru_cache(maxsize=None)
def _archive(install: Callable[[Path], None]) -> bytes:
    """Made once for all labs of a process: unpacking costs a tenth of building."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        _install_lab(Path(folder))
        install(Path(folder))
        return subprocess.run(["tar", "-c", "-C", folder, "."], stdout=subprocess.PIPE, check=True).stdout


def _install_lab(image: Path) -> None:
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
    subprocess.run(["gcc", "-shared", "-fPIC", "-O2", "-Wall", "-o", str(library), str(HERE / "disks/sgio.c"), "-ldl"],
                   check=True)
    for name in ("sg_persist", "sg_raw"):
        script(image / f"usr/sbin/{name}", f'#!/bin/sh\nLD_PRELOAD=/usr/lib/sunlab/sgio.so exec /usr/bin/{name} "$@"\n')


def script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


@functools.lru_cache(maxsize=None)
def compile_source(python: str, folder: Path) -> None:
    """Once for all labs, where that can be: what is compiled is copied along, and good by the time of its source."""
    subprocess.run([python, "-m", "compileall", "-qq", str(folder)], check=False,
                   env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""})


def precompile(python: str, folder: Path) -> None:
    subprocess.run([python, "-m", "compileall", "-q", str(folder)], check=True,
                   env={**os.environ, "PYTHONDONTWRITEBYTECODE": ""})


def actions() -> Iterator[Tuple[str, List[str], Dict[str, str]]]:
    """(kind, operands, attributes) of every line of the package's manifest."""
    for line in PACKAGE.read_text(encoding="utf-8").splitlines():
        words = shlex.split(line, comments=True)
        if words:
            pairs = dict(word.split("=", 1) for word in words[1:] if "=" in word)
            yield words[0], [word for word in words[1:] if "=" not in word], pairs


def merged(path: str) -> str:
    """Debian has /usr merged: lib/svc is usr/lib/svc there."""
    return f"usr/{path}" if path.split("/")[0] in ("lib", "bin", "sbin") else path


def add_user(image: Path, pairs: Dict[str, str]) -> None:
    """As pkg(7) does without a uid: the first free one below 100. Its group is noaccess."""
    target = image / "etc/passwd"
    lines = (target if target.exists() else Path("/etc/passwd")).read_text(encoding="utf-8").splitlines()
    uid = next(uid for uid in range(1, 100) if not any(line.split(":")[2:3] == [str(uid)] for line in lines))
    lines.append("{username}:*:{uid}:60002:{gcos-field}:{home-dir}:{login-shell}".format(uid=uid, **pairs))
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_text("".join(line + "\n" for line in lines), encoding="utf-8")


def install_product(image: Path) -> None:
    compile_source(sys.executable, HERE.parent / "sundog")
    for kind, operands, pairs in actions():
        if kind == "user":
            add_user(image, pairs)
        if kind not in ("file", "dir", "link"):
            continue
        target = image / merged(pairs["path"])
        if kind == "dir":
            target.mkdir(parents=True, exist_ok=True)
            continue
        target.parent.mkdir(parents=True, exist_ok=True)
        if kind == "link":
            target.symlink_to(pairs["target"])
            continue
        name = operands[0]
        source = HERE.parent / name[len("lib/"):] if name.startswith("lib/") else PARTS / name
        if not source.is_file():
            raise ImageError(f"{PACKAGE}: {operands[0]} is not there; run pkg/generate")
        shutil.copy2(source, target)
        target.chmod(int(pairs.get("mode", "0644"), 8))
        compiled = source.parent / "__pycache__" / f"{source.stem}.{sys.implementation.cache_tag}.pyc"
        if compiled.is_file():
            (target.parent / "__pycache__").mkdir(exist_ok=True)
            shutil.copyfile(compiled, target.parent / "__pycache__" / compiled.name)
    python = image / "usr/lib/sundog/python"
    # The lab's own Python has what the product needs of PyPI.
    script(python, python.read_text(encoding="utf-8").replace(FIRST_PYTHON, f"{VENV}/bin/python", 1))
    precompile(sys.executable, image / "usr/lib/sundog/lib")
