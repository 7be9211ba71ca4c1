"""Runs Debian's libvirtd and sshd as a hypervisor in private namespaces. Needs root and `private_network`."""

import re
import shutil
import socket
import struct
import subprocess
import time
import uuid
from collections.abc import Callable
from pathlib import Path

MANUAL = Path(__file__).parents[3] / "docs/reference/fence-libvirt.md"
GUEST = "4214a3c8-7b1e-4f52-9d06-5c2e8f1a7b30"
#: Two ARM instructions that wait for an interrupt forever. The padding gives a migration something to copy.
KERNEL = struct.pack("<II", 0xE320F003, 0xEAFFFFFD) + b"x" * 24_000_000
#: The first argument is the directory that all hypervisors share, and the second is the host's address.
BOOT = """
mount --bind "$1" /mnt
cd /mnt/$2
hostname kvm${2##*.}
umount -l /sys
mount -t sysfs -o ro sysfs /sys
for directory in /run /var /usr/local/bin; do mount -t tmpfs -o mode=755 tmpfs $directory; done
mount --bind /mnt/locale /usr/lib/locale
mount --bind etc /etc
mkdir /run/sshd /run/libvirt
ln -s /run /var/run
mount --bind run /run/libvirt
install etc/fence-guests /usr/local/bin
/usr/sbin/sshd -f /etc/sshd_config -E $PWD/sshd.log
while /usr/sbin/libvirtd; do :; done
"""


def wait_for(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


def create_key(path: Path) -> None:
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path], check=True)


def create_shared_files(top: Path) -> None:
    top.chmod(0o755)
    for name in ("restricted", "unrestricted", "unknown"):
        create_key(top / name)
    (top / "kernel").write_bytes(KERNEL)
    # With LANGUAGE, any locale that is not called C translates messages.
    shutil.copytree("/usr/lib/locale/C.utf8", top / "locale/de_DE.utf8")


def domain_xml(guest: str = GUEST) -> str:
    """The guest is 32-bit ARM, because for others libvirt 9.0 passes -no-acpi, which newer QEMUs reject."""
    return f"""<domain type='qemu'><name>guest-{guest[:8]}</name><uuid>{guest}</uuid><memory unit='MiB'>64</memory>
    <os><type arch='armv7l' machine='virt'>hvm</type><kernel>/mnt/kernel</kernel></os>
    <devices><controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


class Hypervisor:
    """Logins speak German. The key `restricted` has the forced command of the manual."""

    def __init__(self, top: Path, address: str) -> None:
        self.address = address
        self.directory = top / address
        self.uri = f"qemu+unix:///system?socket={self.directory}/run/libvirt-sock"
        self._write_files(top)
        namespaces = ["--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
        self.process = subprocess.Popen(
            ["unshare", *namespaces, "sh", "-ec", BOOT, "sh", top, address], env={"PATH": "/usr/sbin:/usr/bin:/bin"}
        )

    def _write_files(self, top: Path) -> None:
        etc = self.directory / "etc"
        (etc / "libvirt").mkdir(parents=True)
        (self.directory / "run").mkdir()
        create_key(etc / "host_key")
        with (top / "known_hosts").open("a") as file:
            file.write(f"{self.address} {(etc / 'host_key.pub').read_text()}")
        manual = MANUAL.read_text()
        options = re.search(r"^(restrict,.*) PUBLIC-KEY", manual, re.M)[1]
        options = options.replace("UUID1", GUEST).replace("UUID2", str(uuid.uuid4()))
        files = {
            "fence-guests": re.search(r"```sh\n(.*?)```", manual, re.S)[1],
            "authorized_keys": f"{options} {(top / 'restricted.pub').read_text()}"
            + (top / "unrestricted.pub").read_text(),
            "passwd": "root:*:0:0::/:/bin/sh\nsshd:*:100:100::/:/bin/false\n"
            "libvirt-qemu:*:101:101::/:/bin/false\nfence:*:1000:1000::/:/bin/sh\n",
            "group": "root:*:0:\nlibvirt-qemu:*:101:\nlibvirt:*:102:fence\nkvm:*:103:\nfence:*:1000:\n",
            "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n",
            "sshd_config": f"ListenAddress {self.address}\nHostKey /etc/host_key\nKexAlgorithms curve25519-sha256\n"
            "AuthorizedKeysFile /etc/authorized_keys\nSetEnv LC_ALL=de_DE.UTF-8 LANGUAGE=de\n",
            "libvirt/libvirtd.conf": 'unix_sock_group="libvirt"\nunix_sock_rw_perms="0770"\nauth_unix_rw="none"\n'
            f'auth_unix_ro="none"\nhost_uuid="{uuid.uuid4()}"\n',
            "libvirt/qemu.conf": 'user="root"\ngroup="root"\nsecurity_driver="none"\nstdio_handler="file"\n'
            "cgroup_controllers=[]\nnamespaces=[]\ndynamic_ownership=0\nremember_owner=0\n",
        }
        for name, text in files.items():
            (etc / name).write_text(text)

    def is_listening(self) -> bool:
        assert self.process.poll() is None
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(f"{self.directory}/run/libvirt-sock") == 0

    def virsh(self, commands: str, xml: str = "", check: bool = True) -> str:
        result = subprocess.run(["virsh", "-c", self.uri, commands], input=xml, capture_output=True, text=True)
        assert result.returncode == 0 or not check, result.stderr
        return result.stdout.strip()

    def define(self, guest: str = GUEST) -> None:
        self.virsh("define /dev/stdin", domain_xml(guest))

    def boot(self, guest: str = GUEST) -> None:
        self.virsh(f"define /dev/stdin; start {guest}", domain_xml(guest))

    def state(self, guest: str = GUEST) -> str:
        return self.virsh(f"domstate --reason {guest}", check=False)

    def remove_guests(self) -> None:
        for guest in self.virsh("list --all --uuid").split():
            self.virsh(f"destroy {guest}; undefine --managed-save {guest}", check=False)

    def restart_libvirtd(self) -> None:
        namespaces = f"/proc/{self.process.pid}/ns"
        enter = ["nsenter", f"--mount={namespaces}/mnt", f"--pid={namespaces}/pid_for_children"]
        script = "pid=$(cat /run/libvirtd.pid); kill $pid; while [ -d /proc/$pid ]; do sleep 0.1; done"
        subprocess.run([*enter, "sh", "-ec", script], check=True)
        wait_for(self.is_listening)
        self.virsh("list")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
