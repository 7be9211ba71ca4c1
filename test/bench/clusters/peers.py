"""Hosts for the other products: a client network namespace of the lab, plus mount, pid, UTS and IPC namespaces.

The daemons write to the host's own tmpfs, so they see no files of the machine or of other hosts. A power cut sends
SIGKILL to process 1 of the host, and unplugs its cables until it boots again.
"""

import os
import shlex
import signal
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from sunlab import network
from sunlab.lab import Lab

#: The directories that each host has on tmpfs, with owner and mode.
_OWN = {
    "/run": ("root:root", "755"),
    "/dev/shm": ("root:root", "1777"),
    "/var/tmp": ("root:root", "1777"),
    "/var/log": ("root:root", "755"),
    "/etc/corosync": ("root:root", "755"),
    "/var/lib/corosync": ("root:root", "755"),
    "/var/lib/pacemaker": ("hacluster:haclient", "750"),
}
_CIB = (
    "mkdir -p /var/lib/pacemaker/cib /var/lib/pacemaker/pengine /var/lib/pacemaker/blackbox "
    "/var/lib/pacemaker/cores /var/log/pacemaker /var/log/cluster && chown -R hacluster:haclient "
    "/var/lib/pacemaker /var/log/pacemaker"
)
#: zfs-fuse's own directory, which a host with disks has on tmpfs.
_ZFS = "/var/lib/zfs"
DISK_DIRECTORY = f"{_ZFS}/dsk"
PACEMAKER_PACKAGES = ("pacemaker", "pacemaker-cli-utils", "corosync", "resource-agents")


def install(*packages: str) -> None:
    """Install the missing Debian packages, with their services disabled."""
    subprocess.run([Path(__file__).parents[3] / "lib/sunlab/packages", "lab", *packages], check=True)


class Host:
    """One host of a peer cluster. `files` maps paths to their content; `start` has the shell lines run at boot.

    A host with `disks` has these disks of the lab in DISK_DIRECTORY, and runs the same zfs-fuse as a node of the lab.
    """

    def __init__(
        self, lab: Lab, name: str, files: dict[str, str], start: Sequence[str], disks: Sequence[str] = ()
    ) -> None:
        self.lab = lab
        self.name = name
        self.files = files
        self.start = start
        self.disks = disks
        self.process: subprocess.Popen[bytes] | None = None
        self.pid = 0

    def boot(self) -> None:
        """Boot the host like a fresh installation: the files of an earlier boot are gone."""
        for number, address in enumerate(self.lab.spec.clients[self.name].values()):
            self._cable(number, "up")
            network.run_ip_batch(
                self.lab.places.client_netns(self.name),
                [f"address flush dev net{number}", f"address add {address} dev net{number}"],
            )
        with open(self.lab.places.top / f"{self.name}.log", "ab") as log:
            self.process = self.lab.popen(
                self.name,
                [
                    "unshare",
                    "-m",
                    "-p",
                    "-u",
                    "-i",
                    "--fork",
                    "--kill-child",
                    "--mount-proc",
                    "/bin/sh",
                    "-c",
                    self._script(),
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        deadline = time.monotonic() + 30
        while not self._find():
            if time.monotonic() > deadline or self.process.poll() is not None:
                raise RuntimeError(f"{self.name} does not boot: {Path(log.name).read_text()[-500:]}")
            time.sleep(0.01)

    def _script(self) -> str:
        lines = ["set -e", "mount --make-rprivate /", f"hostname {self.name}"]
        if self.disks:
            lines += self._attach_disks()
        lines += [
            f"mount -t tmpfs -o mode={mode} none {place} && chown {owner} {place}"
            for place, (owner, mode) in _OWN.items()
        ]
        lines += [_CIB]
        if self.disks:
            lines += [
                "mkdir -p /run/zfs /run/lock/zfs",
                # Linux shares the processors among sessions, and each node of the lab has its own too.
                f"LD_PRELOAD={_ZFS}/memory.so setsid zfs-fuse --no-daemon --no-kstat-mount >/run/zfs-fuse.out 2>&1 &",
                "until zpool list >/dev/null 2>&1; do sleep 0.05; done",
            ]
        for path, text in self.files.items():
            lines += [
                f"mkdir -p {os.path.dirname(path)}",
                f"printf %s {shlex.quote(text)} > {path}",
                f"chmod 600 {path}",
            ]
        # The shell stays as process 1, and reaps orphans while it waits.
        return "\n".join([*lines, *self.start, "touch /run/booted", "while :; do sleep 1000 & wait $!; done"])

    def _attach_disks(self) -> list[str]:
        """Return the lines that take the disks and zfs-fuse's library from the lab, before a new /run hides them."""
        places = self.lab.places
        lines = [
            f"mount -t tmpfs none {_ZFS}",
            f"mkdir {DISK_DIRECTORY}",
            f"cp {places.image}/usr/lib/sunlab/zfs-fuse/memory.so {_ZFS}",
        ]
        for disk in self.disks:
            lines += [f"touch {DISK_DIRECTORY}/{disk}", f"mount --bind {places.disks / disk} {DISK_DIRECTORY}/{disk}"]
        return lines

    def _find(self) -> bool:
        assert self.process is not None
        try:
            children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        except OSError:
            return False
        if not children or not Path(f"/proc/{children[0]}/root/run/booted").exists():
            return False
        self.pid = int(children[0])
        return True

    def cut(self) -> None:
        """Cut the power. When this returns, the cables are unplugged and all processes of the host are dead."""
        os.kill(self.pid, signal.SIGKILL)
        for number in range(len(self.lab.spec.clients[self.name])):
            self._cable(number, "down")
        if self.process is not None:
            self.process.wait(10)
        self.pid = 0

    def _cable(self, number: int, state: str) -> None:
        network.run_ip_batch(self.lab.places.netns, [f"link set {network.cable_name(self.name, number)} {state}"])

    def run(self, argv: list[str], text: str = "") -> "subprocess.CompletedProcess[str]":
        """Run a command in the host, and wait for it."""
        return subprocess.run(
            ["nsenter", "-t", str(self.pid), "-m", "-p", "-u", "-i", "-n", *argv],
            input=text,
            capture_output=True,
            text=True,
            check=False,
            timeout=120,
        )

    def processes(self) -> list[int]:
        """Return the machine's pids of the host's processes."""
        text = (self.lab.places.client_cgroup(self.name) / "cgroup.procs").read_text()
        return [int(pid) for pid in text.split()]
