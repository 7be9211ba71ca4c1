"""Builds the overlay layers that turn the machine's root into a newly installed Debian server.

The server has the machine's packages, but none of their services is enabled.
"""

import os
import uuid
from pathlib import Path

from sunlab.image import HERE, SUNDOG_STATE, ImageError, hide_lower_layer
from sunlab.linux_node.boot import SYSTEMD

#: This file exists from the time that multi-user.target is reached until the node shuts down.
BOOTED = "/run/sunlab-booted"
_UNITS = "usr/lib/systemd/system"
_GENERATORS = "usr/lib/systemd/system-generators"
#: All units that a boot starts, by target. Others, such as systemd-logind, start on demand.
_WANTED = {
    "sysinit.target": ("systemd-journald.service", "systemd-journal-flush.service", "systemd-tmpfiles-setup.service"),
    "sockets.target": ("systemd-journald.socket", "systemd-journald-dev-log.socket", "dbus.socket"),
    "multi-user.target": ("dbus.service", "systemd-user-sessions.service", "sunlab-booted.service"),
    "local-fs.target": (),
    "timers.target": (),
}
#: Directories whose contents on the machine are not part of a new server.
_EMPTY = ("etc/systemd/system", "etc/systemd/user", "var/log/journal", "var/lib/systemd", "usr/local/bin", _GENERATORS)
#: Files of the machine that a new server lacks.
_ABSENT = (".dockerenv", "usr/sbin/policy-rc.d", "usr/sbin/zfs", "usr/sbin/zpool", "var/lib/dbus/machine-id")
#: The commands of the package systemd-sysv. Installing that package could replace the machine's own init.
_SYSV_COMMANDS = ("halt", "poweroff", "reboot", "runlevel", "shutdown", "telinit")
_FILES = {
    "etc/fstab": "",
    "etc/resolv.conf": "",
    "etc/systemd/journald.conf.d/sunlab.conf": "[Journal]\nReadKMsg=no\nAudit=\nSystemMaxUse=64M\n",
    f"{_UNITS}/sunlab-booted.service": f"""\
[Unit]
Description=Tell the lab that the node has booted
After=multi-user.target

[Service]
Type=oneshot
RemainAfterExit=yes
RuntimeDirectory={os.path.basename(BOOTED)}
ExecStart=/bin/true
""",
}


def build_image(image: Path) -> None:
    """Fill the layer that all Linux nodes of a lab share. Raises ImageError if the machine lacks a package."""
    if not os.path.exists(SYSTEMD) or not os.path.exists("/usr/bin/dbus-daemon"):
        raise ImageError(f"a Linux node needs systemd and dbus; to install them, run `{HERE / 'packages'} test`")
    for directory in _EMPTY:
        _make_opaque(image / directory)
    for target, units in _WANTED.items():
        wants = image / _UNITS / f"{target}.wants"
        _make_opaque(wants)
        for unit in units:
            (wants / unit).symlink_to(f"../{unit}")
    (image / "etc/systemd/system/default.target").symlink_to(f"/{_UNITS}/multi-user.target")
    for name in (*_ABSENT, *SUNDOG_STATE):
        hide_lower_layer(image / name)
    for name in _SYSV_COMMANDS:
        (image / "usr/sbin" / name).symlink_to("/bin/systemctl")
    (image / "usr/sbin/init").symlink_to(SYSTEMD)
    for name, text in _FILES.items():
        (image / name).parent.mkdir(parents=True, exist_ok=True)
        (image / name).write_text(text, encoding="ascii")


def add_identity(layer: Path, node: str, hosts: str) -> None:
    """Write the host name, a new machine ID and /etc/hosts to a node's own layer."""
    (layer / "etc/hostname").write_text(f"{node}\n", encoding="ascii")
    (layer / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n", encoding="ascii")
    (layer / "etc/hosts").write_text(hosts, encoding="ascii")


def _make_opaque(directory: Path) -> None:
    """Create a directory that hides the machine's directory of the same name."""
    directory.mkdir(parents=True)
    hide_lower_layer(directory)
