"""Applies a plan of pkg to a clone of the running boot environment (pkg5, client/bootenv.py)."""

import os
import stat
from collections.abc import Callable, Sequence
from pathlib import Path

from sunlab._boot_environments import BootEnvironments
from sunlab.ips.installation import Installation, to_merged_usr
from sunlab.ips.manifest import Manifest, PkgError


def install_into_clone(
    installation: Installation, name: str, install: Sequence[Manifest], payload: Callable[[str], bytes]
) -> str:
    """Clone, install and activate, without any actuator. Return pkg's report. A failure leaves the clone behind."""
    environments = BootEnvironments()
    name = name or environments.choose_name()
    if name in environments.known:
        raise PkgError(f"The boot environment '{name}' already exists.")
    layer = environments.clone(name)
    installation.folder = layer / installation.folder.relative_to(installation.root)
    installation.root = layer
    removed = [action for action in installation.difference(install, []).removed if action.kind in ("file", "link")]
    try:
        installation.change(install, [], payload)
    except (OSError, PkgError) as error:
        raise PkgError(
            f"{error}\nThe running system has not been modified. "
            f"Modifications were only made to a clone ({name}) of the running system."
        ) from None
    for action in removed:
        _hide(layer / to_merged_usr(action.get("path")))
    environments.activate(name)
    return (
        f"\nA clone of {environments.current} exists and has been updated and activated.\n"
        f"On the next boot the Boot Environment {name} will be\n"
        "mounted on '/'.  Reboot when ready to switch to this updated BE."
    )


def _hide(path: Path) -> None:
    """Create a whiteout, because a lower layer may have the file."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if not os.path.lexists(path):
        os.mknod(path, stat.S_IFCHR, 0)
