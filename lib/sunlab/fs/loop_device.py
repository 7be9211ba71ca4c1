"""Mounts a kernel file system from a node's disk, through a loop device.

The loop device is backed by a file that the node's disk driver serves. The disk's faults therefore apply, and nothing
reaches the disk after a power cut. The kernel removes the device when its last user is gone.

mount(2) records the name that the device has for the caller, so the mount is made in a temporary root in which the
device has its Solaris name. Source: linux/loop.h.
"""

from __future__ import annotations

import errno
import fcntl
import os
import stat
import struct

from sunlab import linux
from sunlab.disks import disk_driver, fuse_protocol

CONTROL = os.makedev(10, 237)
GET_FREE = 0x4C82
CONFIGURE = 0x4C0A
READ_ONLY = 1
AUTOCLEAR = 4
SECTOR = 512
#: struct loop_config up to the file name: the descriptor, the block size, eight numbers of loop_info64, and its flags.
CONFIG = struct.Struct("<IIQQQQQIIII64s")
CONFIG_SIZE = 304
TRIES = 100  # other processes may take a free device first


def mount(disk: str, mount_point: str, kind: str, flags: int, options: str) -> None:
    """Mount the file system of /dev/dsk/DISK on `mount_point`. Raise OSError on failure."""
    root = f"/run/sunlab-loop.{os.getpid()}"
    device = f"{root}/dev/dsk/{disk}"
    os.makedirs(os.path.dirname(device))
    try:
        loop_fd = attach_loop_device(disk, f"{root}/file", f"{root}/node", bool(flags & linux.MS_RDONLY))
        try:
            os.mknod(device, stat.S_IFBLK | 0o600, os.fstat(loop_fd).st_rdev)
            mount_in_chroot(root, f"/dev/dsk/{disk}", mount_point, kind, flags, options)
        finally:
            os.close(loop_fd)
    finally:
        for path in (device, f"{root}/file", f"{root}/node"):
            if os.path.exists(path):
                os.unlink(path)
        for directory in (f"{root}/dev/dsk", f"{root}/dev", root):
            os.rmdir(directory)


def mount_in_chroot(root: str, source: str, mount_point: str, kind: str, flags: int, options: str) -> None:
    """Call mount(2) in a child whose root is `root`, so that the mount table shows `source`.

    Raise OSError on failure.
    """
    child = os.fork()
    if child == 0:
        status = errno.EIO
        try:
            os.chdir(mount_point)
            os.chroot(root)
            linux.mount(source, ".", kind, flags, options)
            status = 0
        except OSError as error:
            status = error.errno or errno.EIO
        finally:
            os._exit(status)
    _, wait_status = os.waitpid(child, 0)
    number = os.waitstatus_to_exitcode(wait_status)
    if number != 0:
        raise OSError(number, f"mount {source} on {mount_point}")


def attach_loop_device(disk: str, path: str, device_file: str, read_only: bool) -> int:
    """Attach a loop device to the disk and return its descriptor. The device exists for as long as it has a user.

    Raise OSError on failure.
    """
    file = open_through_driver(disk, path)
    try:
        with open("/proc/self/cgroup", encoding="ascii") as group:
            name = f"{group.read().split('sunlab.')[-1].split('/')[0].strip()}:{disk}"
        for _ in range(TRIES):
            number = find_free_device(device_file)
            loop_fd = open_device(device_file, stat.S_IFBLK, os.makedev(7, number))
            config = CONFIG.pack(
                file, SECTOR, 0, 0, 0, 0, 0, 0, 0, 0, AUTOCLEAR | (READ_ONLY if read_only else 0), name.encode()[:63]
            )
            try:
                fcntl.ioctl(loop_fd, CONFIGURE, config.ljust(CONFIG_SIZE, b"\0"))
                return loop_fd
            except OSError as error:
                os.close(loop_fd)
                if error.errno != errno.EBUSY:
                    raise
        raise OSError(errno.EBUSY, "no loop device is free")
    finally:
        os.close(file)


def open_through_driver(disk: str, path: str) -> int:
    """Return a descriptor of the disk as the node's driver serves it. Raise OSError on failure.

    The FUSE mount behind the descriptor is detached, so it is not visible.
    """
    os.close(os.open(path, os.O_CREAT | os.O_WRONLY, 0o600))
    fuse_fd = fuse_protocol.mount_fuse(path, f"sunlab:{disk}", stat.S_IFREG)
    try:
        message = disk_driver.send_message(disk_driver.SOCKET, f"serve {disk}", fuse_fd)
        if message:
            raise OSError(errno.ENXIO, message)
        return os.open(path, os.O_RDWR | os.O_CLOEXEC)
    finally:
        os.close(fuse_fd)
        linux.umount(path, linux.MNT_DETACH)


def find_free_device(node: str) -> int:
    """Return the number of a free loop device."""
    descriptor = open_device(node, stat.S_IFCHR, CONTROL)
    try:
        return fcntl.ioctl(descriptor, GET_FREE)
    finally:
        os.close(descriptor)


def open_device(device_file: str, kind: int, device: int) -> int:
    """Open a device that has no name in this node, through the temporary device file `device_file`. Return the
    descriptor.
    """
    os.mknod(device_file, kind | 0o600, device)
    try:
        return os.open(device_file, os.O_RDWR | os.O_CLOEXEC)
    finally:
        os.unlink(device_file)
