"""Mounts and unmounts of different ZFS file systems do not disturb each other, as when many zones attach at once."""

from collections.abc import Iterator

import pytest

from lab.two_hosts import plan
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("parallel-mounts")]
DISK = "c0t1d0s0"
PRELUDE = """
import os, subprocess, sys
sys.path.insert(0, "/usr/lib/sunlab/lib")
from sunlab import linux
from sunlab.storage import unmount_wait
def shell(line):
    subprocess.run(["sh", "-ec", line], check=True)
"""


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    facts = plan("pm")
    facts["disks"][DISK]["faults"] = True
    with Lab.up(facts) as hosts:
        hosts.wait_booted("n1")
        run_python(hosts, "shell('truncate -s 64M /var/tmp/disk; zpool create -m legacy tank /var/tmp/disk')")
        yield hosts


def run_python(lab: Lab, program: str) -> None:
    lab.exec("n1", ["python3", "-IS", "-c", PRELUDE + program])


def test_file_system_that_was_never_used_is_released_by_its_unmount(lab: Lab) -> None:
    """An attach mounts and unmounts a zone's root in this way. zfs_umount of illumos always disowns the dataset."""
    run_python(lab, f"shell('zpool create -f other {DISK}; zfs create tank/root; mkdir /run/root; date >/other/new')")
    lab.disk("n1", DISK, "hang")
    try:
        # While zfs-fuse flushes one file system, it reads no request for any other.
        run_python(
            lab,
            "shell('date >>/other/new'); linux.umount('/other')\n"
            "shell('mount -F zfs tank/root /run/root'); linux.umount('/run/root')",
        )
    finally:
        lab.disk("n1", DISK, "ok")
    # Only the file system of its statistics remains.
    run_python(lab, "served = unmount_wait.ZfsFuseMounts(); served.wait_for_unmounts(served.before - 1)")
    lab.exec("n1", ["sh", "-ec", "mount -F zfs tank/root /run/root; umount /run/root"])


def test_unmount_does_not_wait_for_a_new_mount_with_the_same_numbers(lab: Lab) -> None:
    # A mount that is still there looks exactly like a new one that has got the old descriptor and device number.
    run_python(
        lab,
        "shell('zfs create tank/new; mkdir /run/new; mount -F zfs tank/new /run/new')\n"
        "unmount_wait.time.sleep = lambda _: sys.exit('it waits')\n"
        "served = unmount_wait.ZfsFuseMounts()\n"
        "if served.names_connections: served.wait_for_devices([os.stat('/run/new').st_dev])\n"
        "shell('umount /run/new')",
    )


def test_file_system_is_released_if_its_unmount_overtakes_a_close(lab: Lab) -> None:
    """close(2) does not wait for zfs-fuse, and an unmount discards the requests that zfs-fuse has not read yet."""
    run_python(
        lab,
        """
import signal
shell('zfs create tank/late; mkdir /run/late; mount -F zfs tank/late /run/late; date >/run/late/old')
served = unmount_wait.ZfsFuseMounts()
descriptors = [os.open('/run/late/new', os.O_CREAT), os.open('/run/late/old', 0), os.open('/run/late', 0)]
os.kill(served.pid, signal.SIGSTOP)
try:
    shell(f'while grep -h State: /proc/{served.pid}/task/*/status | grep -qv stopped; do sleep 0.1; done')
    for descriptor in descriptors:
        os.close(descriptor)
    linux.umount('/run/late')
finally:
    os.kill(served.pid, signal.SIGCONT)
served.wait_for_unmounts(1, 30)
assert served.count() == served.before - 1
shell('zfs destroy tank/late')
""",
    )
