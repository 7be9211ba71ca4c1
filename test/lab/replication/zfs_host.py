"""A ZFS for tests that run the product's replication in this process or its children, on pools in files.

By default it is a private zfs-fuse behind the lab's zfs and zpool commands. In the guest of `test/run --openzfs`,
which sets SUNDOG_TEST_ZFS=openzfs, it is the kernel's OpenZFS.
"""

import contextlib
import ctypes
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from sunlab import image, linux
from sunlab.init import make_devices

IS_OPENZFS = os.environ.get("SUNDOG_TEST_ZFS") == "openzfs"
HERE = Path(__file__).parent
CLONE_FS = 0x200
#: zfs-fuse calls sync(2) at each mount and unmount, which waits for everything that other tests have written.
SHIM = "/usr/lib/sunlab/zfs-fuse/shim.so"


class ZfsHost:
    """`folder` holds the mount points of the pools."""

    is_openzfs = IS_OPENZFS

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.pools: dict[str, str] = {}  # the device of each pool

    def run(self, *argv: str, check: bool = True) -> str:
        """Run a command such as ("zfs", "list"), and return its output."""
        done = subprocess.run(
            argv, capture_output=True, text=True, stdin=subprocess.DEVNULL, env={"PATH": "/usr/sbin:/usr/bin"}
        )
        assert not check or done.returncode == 0, f"{' '.join(argv)}: exit {done.returncode}: {done.stderr}"
        return done.stdout

    def create_pool(self, name: str, size_mib: int = 256, *options: str) -> Path:
        """Create a pool, and return its mount point. `zpool import` finds it without -d."""
        device = f"/dev/dsk/{name}.img"
        with open(device, "wb") as disk:
            disk.truncate(size_mib << 20)
        if IS_OPENZFS:
            device = self.run("losetup", "--find", "--show", device).strip()  # Linux searches only block devices
        self.run("zpool", "create", *options, "-o", "cachefile=none", "-m", str(self.folder / name), name, device)
        self.pools[name] = device
        return self.folder / name

    def destroy_pool(self, name: str) -> None:
        device = self.pools.pop(name)
        self.run("zpool", "destroy", "-f", name)
        if IS_OPENZFS:
            self.run("losetup", "--detach", device)
        os.unlink(f"/dev/dsk/{name}.img")

    def get(self, name: str, prop: str) -> str:
        return self.run("zfs", "get", "-Hp", "-o", "value", prop, name).removesuffix("\n")


@pytest.fixture(scope="module")
def zfs_host() -> Iterator[ZfsHost]:
    with open_zfs_host() as host:
        yield host


@contextlib.contextmanager
def open_zfs_host() -> Iterator[ZfsHost]:
    """Provide ZFS to the calling thread, and to the threads and processes that it starts meanwhile."""
    with contextlib.ExitStack() as stack:
        host = ZfsHost(Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sundog-zfs-"))))
        if IS_OPENZFS:
            stack.callback(lambda: [host.destroy_pool(name) for name in list(host.pools)])
        else:
            stack.enter_context(private_mounts())
            linux.mount("tmpfs", str(host.folder), "tmpfs")
            install_lab_commands(host.folder / ".root")
            stack.enter_context(running_zfs_fuse(host.folder / ".log"))
        yield host


@contextlib.contextmanager
def private_mounts() -> Iterator[None]:
    """Move this thread into a mount namespace of its own, and back."""
    directory = os.getcwd()
    with open("/proc/thread-self/ns/mnt", "rb") as original:
        linux.unshare(linux.CLONE_NEWNS)
        try:
            linux.mount("none", "/", flags=linux.MS_REC | linux.MS_PRIVATE)
            yield
        finally:
            linux.unshare(CLONE_FS)  # setns(2) refuses a thread that shares its root with another
            assert ctypes.CDLL(None).setns(original.fileno(), linux.CLONE_NEWNS) == 0
            os.chdir(directory)


def install_lab_commands(layer: Path) -> None:
    """Cover the machine's zfs, zpool, mount and umount, and hide the machine's own ZFS state and disks."""
    image.add_zfs_commands(layer)
    image.write_script(layer / "usr/sbin/zpool", image.LAUNCHER.format(python=sys.executable, name="zpool"))
    first_line, _, script = (image.HERE / "image/usr/sbin/zfs").read_text().partition("\n")
    image.write_script(layer / "usr/sbin/zfs", f"{first_line}\nexport LD_PRELOAD={SHIM} SUNLAB_ZFS_SKIP=sync\n{script}")
    shutil.copy2(HERE / "mount", layer / "usr/sbin/mount")
    subprocess.run(["gcc", "-Wall", "-o", layer / "usr/sbin/umount", HERE / "umount.c"], check=True)
    (layer / "usr/lib/sunlab/lib").symlink_to(image.HERE.parent)
    linux.mount("overlay", "/usr", "overlay", options=f"lowerdir={layer}/usr:/usr")
    for directory in ("/run", "/var/lib/zfs"):
        os.makedirs(directory, exist_ok=True)
        linux.mount("tmpfs", directory, "tmpfs")
    for directory in ("/run/zfs", "/run/lock/zfs", layer / "dev"):
        os.makedirs(directory)
    make_devices(str(layer / "dev"))
    linux.mount(str(layer / "dev"), "/dev", flags=linux.MS_BIND | linux.MS_REC)


@contextlib.contextmanager
def running_zfs_fuse(log: Path) -> Iterator[None]:
    with open(log, "wb") as output:
        daemon = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "/usr/sbin/zfs-fuse", "--no-daemon", "--no-kstat-mount"],
            env={**os.environ, "LD_PRELOAD": f"{SHIM} {os.environ.get('LD_PRELOAD', '')}", "SUNLAB_ZFS_SKIP": "sync"},
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
        )
    try:
        while True:
            assert daemon.poll() is None, log.read_text()
            with socket.socket(socket.AF_UNIX) as client:
                if client.connect_ex("/run/zfs/zfs_socket") == 0:
                    break
            time.sleep(0.01)
        yield
        assert daemon.poll() is None, log.read_text()
    finally:
        daemon.kill()
        daemon.wait()
