"""The drop-ins that keep systemd from restarting a service of the host while its resource is suspended.

The drop-in adds a condition to the service, which fails if the service's hold file exists (platforms/hold_files.py) and
the start is a restart by `Restart=`. An operator's own start sets NRestarts to 0, and is not affected.

The condition gets the service's environment, which the service's user may control through LD_LIBRARY_PATH or an
`EnvironmentFile=`. It therefore runs as root only if the service does.
"""

import contextlib
import glob
import os
from collections.abc import Collection

from sundog.atomic_files import write_atomically
from sundog.directories import make_directory
from sundog.linux import systemctl
from sundog.linux.unit_syntax import quote_command
from sundog.platforms.hold_files import HoldFiles

FILE_NAME = "50-sundog.conf"
#: If a sandbox hides the hold file or systemd, the service starts.
_CONDITION = 'test ! -e "$1" || ! test "$("$2" show --value --property=NRestarts -- "$3")" -gt 0'
#: With one of these settings, the shell may be missing, and the service would then never start.
_OWN_ROOT = ("RootDirectory", "RootImage")
#: The same holds for these if the condition runs inside the service's sandbox.
_SANDBOX = ("NoExecPaths", "InaccessiblePaths", "TemporaryFileSystem", "AppArmorProfile", "SELinuxContext")
#: The properties of a service that `update` reads.
PROPERTIES = ("Restart", "User", "DynamicUser", *_OWN_ROOT, *_SANDBOX)


def update(name: str, unit: systemctl.Properties) -> bool:
    """Write or remove the drop-in of a service, and return whether systemd must reload. Raises OSError."""
    is_root = unit.get("User", "") in ("", "root", "0") and unit.get("DynamicUser") != "yes"
    obstacles = _OWN_ROOT if is_root else (*_OWN_ROOT, *_SANDBOX)
    path = f"{systemctl.RUNTIME_DIRECTORY}/{name}.d/{FILE_NAME}"
    if unit.get("Restart", "no") != "no" and not any(map(unit.get, obstacles)):
        return _write(path, _render(name, is_root))
    if not os.path.exists(path):
        return False
    _remove(path)
    return True


def _render(name: str, is_root: bool) -> str:
    """With the prefix "+", the condition runs as root and outside the service's sandbox."""
    command = quote_command(["-c", _CONDITION, "sh", HoldFiles().path(name), systemctl.SYSTEMCTL, name])
    comment = "# Written by Sundog: systemd must not restart this service while its resource is suspended."
    return f"{comment}\n[Service]\nExecCondition={'+' if is_root else ''}/bin/sh {command}\n"


def _write(path: str, text: str) -> bool:
    with contextlib.suppress(FileNotFoundError), open(path, encoding="utf-8") as file:
        if file.read() == text:
            return False
    make_directory(os.path.dirname(path), 0o755)
    write_atomically(path, text.encode(), 0o644, sync=False)
    return True


def keep_only(names: Collection[str]) -> bool:
    """Remove the drop-ins of all services except `names`, and return whether there were any. Raises OSError."""
    paths = glob.glob(f"{systemctl.RUNTIME_DIRECTORY}/*.service.d/{FILE_NAME}")
    obsolete = [path for path in paths if os.path.basename(os.path.dirname(path)).removesuffix(".d") not in names]
    for path in obsolete:
        _remove(path)
    return bool(obsolete)


def _remove(path: str) -> None:
    os.unlink(path)
    with contextlib.suppress(OSError):  # it has other drop-ins
        os.rmdir(os.path.dirname(path))
