"""Process 1 of a node: sets up the node's mounts and devices, starts ZFS, and becomes svc.startd.

`prepare` runs on the host's Python, before the exec. `main` runs after the exec, inside the node's own root.
"""

import gc
import os
import socket
import struct
import subprocess
import termios
import time
import tty
from collections.abc import Callable, Mapping
from pathlib import Path

from sunlab import _boot_environments, linux, query_server
from sunlab.fault import _crash_dumps
from sunlab.linux import MS_BIND, MS_PRIVATE, MS_REC
from sunlab.process_calls import exec_python
from sunlab.storage import renamed_disks

#: The devices of the host that a node sees.
DEVICES = ("null", "zero", "full", "random", "urandom", "tty", "fuse")
ZFS_SOCKET = "/run/zfs/zfs_socket"
CACHE = "/var/lib/zfs/zpool.cache"
SHARETAB = "/etc/dfs/sharetab"
BOOT = "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.init import main; main()"
SERVE_QUERIES = "import sys; sys.path.insert(0, '/usr/lib/sunlab/lib'); from sunlab.query_server import main; main()"


def prepare(
    node: str,
    directory: Path,
    image: Path,
    disks: Mapping[str, Path],
    contracts: Path,
    driver: Callable[[str], None],
    lines: Mapping[str, str],
) -> None:
    """Set up the node's root and devices for this process, which is already in its namespaces, and boot. Never returns.

    `driver` is called with the node's root to start the disk driver. `lines` maps each serial port to its terminal.
    """
    root = str(directory / "root")
    linux.mount("none", "/", flags=MS_REC | MS_PRIVATE)
    linux.mount(
        "overlay", root, "overlay", options=f"lowerdir={image}:/,upperdir={directory}/upper,workdir={directory}/work"
    )
    for mount_point in ("proc", "run", "tmp", "dev", "system/contract"):
        os.makedirs(f"{root}/{mount_point}", exist_ok=True)
    linux.mount("proc", f"{root}/proc", "proc")
    make_devices(f"{root}/dev")
    linux.mount("tmpfs", f"{root}/run", "tmpfs", options="mode=755")
    linux.mount("tmpfs", f"{root}/tmp", "tmpfs")
    linux.mount(str(contracts), f"{root}/system/contract", flags=MS_BIND)
    inside = Path(f"{root}{_boot_environments.INSIDE}")
    inside.mkdir(parents=True)
    linux.mount(str(directory), str(inside), flags=MS_BIND)
    add_disks(root, disks)
    add_serial_lines(f"{root}/dev", lines)
    driver(root)
    linux.change_root(root)
    linux.sethostname(node)
    exec_python("svc.startd", BOOT, [], {"PATH": "/usr/sbin:/usr/bin", "LC_ALL": "C", "HOME": "/root"})


def make_devices(dev: str) -> None:
    """Create the node's own /dev. The host's /dev has no dsk and rdsk, and a node must not see its devices."""
    linux.mount("tmpfs", dev, "tmpfs", options="mode=755")
    for name in DEVICES:
        if os.path.exists(f"/dev/{name}"):
            Path(f"{dev}/{name}").touch()
            linux.mount(f"/dev/{name}", f"{dev}/{name}", flags=MS_BIND)
    Path(f"{dev}/tcp").touch()  # see net/tcp_connections.py
    for directory in ("pts", "shm", "dsk", "rdsk"):
        os.mkdir(f"{dev}/{directory}")
    linux.mount("devpts", f"{dev}/pts", "devpts", options="newinstance,ptmxmode=0666")
    linux.mount("tmpfs", f"{dev}/shm", "tmpfs")
    for name, target in (
        ("ptmx", "pts/ptmx"),
        ("fd", "/proc/self/fd"),
        ("stdin", "fd/0"),
        ("stdout", "fd/1"),
        ("stderr", "fd/2"),
    ):
        os.symlink(target, f"{dev}/{name}")


def add_disks(root: str, disks: Mapping[str, Path]) -> None:
    """Add the shared disks under their Solaris names. The block and raw devices are the same image file."""
    for name, image in disks.items():
        for kind in ("dsk", "rdsk"):
            Path(f"{root}/dev/{kind}/{name}").touch()
            linux.mount(str(image), f"{root}/dev/{kind}/{name}", flags=MS_BIND)


def add_serial_lines(dev: str, lines: Mapping[str, str]) -> None:
    """Add the node's serial ports, with empty receive buffers."""
    for port, terminal in lines.items():
        end = os.open(terminal, os.O_RDWR | os.O_NOCTTY | os.O_NONBLOCK)
        tty.setraw(end)
        termios.tcflush(end, termios.TCIOFLUSH)
        os.close(end)
        for directory in ("term", "cua"):
            os.makedirs(f"{dev}/{directory}", exist_ok=True)
            Path(f"{dev}/{directory}/{port}").touch()
            linux.mount(terminal, f"{dev}/{directory}/{port}", flags=MS_BIND)


def main() -> None:
    """Boot the node: do the work that the Solaris kernel does before it starts svc.startd."""
    gc.set_threshold(50_000)  # A boot creates many objects and little garbage.
    while os.path.exists(_boot_environments.NO_BOOT):
        time.sleep(3600)
    _crash_dumps.record_boot()
    for directory in ("/run/zfs", "/run/lock/zfs", "/var/lib/zfs", "/etc/zfs", "/run/svc/volatile", "/etc/svc"):
        os.makedirs(directory, exist_ok=True)
    for directory in ("v4_state", "v4_oldstate"):  # The NFS package delivers these (system-file-system-nfs.mf).
        os.makedirs(f"/var/nfs/{directory}", exist_ok=True)
    if not os.path.lexists("/etc/svc/volatile"):
        os.symlink("/run/svc/volatile", "/etc/svc/volatile")  # This is a tmpfs on Solaris too.
    # On Solaris this file shows the kernel's table of shares (sharefs), which a boot empties.
    if os.path.exists(SHARETAB):
        os.unlink(SHARETAB)
    links = renamed_disks.link_cached_disks(CACHE) if os.path.exists(CACHE) else []
    start_query_server()
    start_zfs()
    # The cached pools are imported by now. On Solaris, svc:/system/filesystem/local mounts them.
    if os.path.exists(CACHE):
        subprocess.run(["/usr/sbin/zfs", "mount", "-a"], check=False)
        subprocess.run(["/usr/sbin/zpool", "sunlab-after-boot"], check=False)
    renamed_disks.remove_links(links)
    from sunlab.smf import startd

    startd.run()


def start_query_server() -> None:
    if os.fork() == 0:
        try:
            os.setsid()
            null = os.open("/dev/null", os.O_RDWR)
            for stream in range(3):
                os.dup2(null, stream)
            exec_python(query_server.NAME, SERVE_QUERIES, [], {"LC_ALL": "C"})
        finally:
            os._exit(1)


def start_zfs() -> None:
    """Start zfs-fuse, which stands in for the kernel's ZFS, and wait until it accepts commands."""
    log = os.open("/var/log/zfs-fuse.log", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    null = os.open("/dev/null", os.O_RDONLY)
    os.posix_spawn(
        "/usr/sbin/zfs-fuse",
        ["zfs-fuse", "--no-daemon"],
        {**os.environ, "LD_PRELOAD": "/usr/lib/sunlab/zfs-fuse/memory.so"},
        file_actions=[(os.POSIX_SPAWN_DUP2, null, 0), (os.POSIX_SPAWN_DUP2, log, 1), (os.POSIX_SPAWN_DUP2, log, 2)],
    )
    os.close(log)
    os.close(null)
    deadline = time.monotonic() + 20
    while True:
        with socket.socket(socket.AF_UNIX) as door:
            if door.connect_ex(ZFS_SOCKET) == 0:
                return
        if time.monotonic() > deadline:
            raise RuntimeError("zfs-fuse does not respond; see /var/log/zfs-fuse.log")
        time.sleep(0.005)


def encode_hostid(hostid: int) -> bytes:
    """Return the contents of /etc/hostid in the format that Linux's gethostid(3), and therefore zfs-fuse, reads."""
    return struct.pack("<I", hostid)


def initial_ipadm_conf(addresses: Mapping[str, str]) -> str:
    """Return the ipadm.conf of a newly installed node, with its interfaces and their addresses."""
    lines = []
    for number, address in enumerate(addresses.values()):
        label = "v6" if ":" in address else "v4"
        # An interface needs a link-local address before it accepts other IPv6 addresses.
        first = [f"addr net{number}/linklocal addrconf :: up -\n"] if label == "v6" else []
        lines += [f"if net{number}\n", *first, f"addr net{number}/{label} static {address} up -\n"]
    return "".join(lines)


def set_addresses(pid: int, addresses: Mapping[str, str], ipadm_conf: str) -> None:
    """Configure the node's addresses from outside, before it boots.

    Only addresses of the lab file that are still in the node's ipadm.conf are set. The node configures all others
    itself.
    """
    lines = ["link set lo up"]
    for number, address in enumerate(addresses.values()):
        nodad = " nodad" if ":" in address else ""
        lines.append(f"link set net{number} up")
        if any(
            line.split()[1].startswith(f"net{number}/") and line.split()[2:] == ["static", address, "up", "-"]
            for line in ipadm_conf.splitlines()
        ):
            lines.append(f"address add {address} dev net{number}{nodad}")
    subprocess.run(
        ["nsenter", "-t", str(pid), "-n", "ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True
    )
