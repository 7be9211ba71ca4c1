"""beadm(8): activate, create, destroy and list (illumos's beadm.c, and Oracle's manual for Solaris)."""

import os
import sys
import time

from sunlab import platform
from sunlab._boot_environments import BootEnvironments
from sunlab.ips.command import Options, parse
from sunlab.ips.manifest import PkgError

_SPACE_BYTES = 1 << 20


def _list(environments: BootEnvironments, argv: list[str]) -> None:
    options, names = parse(argv, "H")
    for name in names:
        _require_known(environments, name)
    if "-H" not in options:
        sys.stdout.write(f"{'BE':<16} Active Mountpoint Space Policy Created\n")
    for name in names or environments.known:
        uuid, created = environments.known[name]
        marks = {"N": environments.current, "R": environments.default, "T": environments.once}
        flags = "".join(flag for flag, marked in marks.items() if marked == name)
        mount_point = "/" if name == environments.current else ""
        if "-H" in options:
            sys.stdout.write(f"{name};{uuid};{flags};{mount_point};{_SPACE_BYTES};static;{created}\n")
        else:
            date = time.strftime("%F %R", time.localtime(created))
            sys.stdout.write(f"{name:<16} {flags or '-':<6} {mount_point or '-':<10} 1M    static {date}\n")


def _activate(environments: BootEnvironments, argv: list[str]) -> None:
    options, name = _parse_change(argv, "t")
    _require_known(environments, name)
    environments.activate(name, "-t" in options)
    _confirm("Activated successfully")


def _create(environments: BootEnvironments, argv: list[str]) -> None:
    options, name = _parse_change(argv, "a")
    if name in environments.known:
        raise PkgError(f"BE {name} already exists\n.Please choose a different BE name.")
    environments.clone(name)
    _confirm("Created successfully")
    if "-a" in options:
        _activate(environments, [name])


def _destroy(environments: BootEnvironments, argv: list[str]) -> None:
    options, name = _parse_change(argv, "F")
    _require_known(environments, name)
    if "-F" not in options:
        raise PkgError("the confirmation is not modelled in this lab; use -F")
    if name == environments.current:
        raise PkgError(f"{name} is the currently active BE and cannot be destroyed.")
    environments.destroy(name)
    _confirm("Destroyed successfully")


def _parse_change(argv: list[str], letters: str) -> tuple[Options, str]:
    options, names = parse(argv, letters)
    if len(names) != 1 or "/" in names[0] or "@" in names[0] or names[0].startswith("."):
        raise PkgError("usage:\n\tbeadm subcommand cmd_options")
    if os.geteuid() != 0:
        raise PkgError("You have insufficient privileges to execute this command.")
    return options, names[0]


def _require_known(environments: BootEnvironments, name: str) -> None:
    if name not in environments.known:
        raise PkgError(
            f"{name} does not exist or appear to be a valid BE.\n"
            "Please check that the name of the BE provided is correct."
        )


def _confirm(text: str) -> None:
    """Solaris's beadm is silent on success."""
    if platform.here() is platform.ILLUMOS:
        sys.stdout.write(f"{text}\n")


def main(argv: list[str]) -> int:
    subcommands = {"list": _list, "activate": _activate, "create": _create, "destroy": _destroy}
    try:
        if not argv or argv[0] not in subcommands:
            raise PkgError(f"beadm: sunlab: only these subcommands are modelled in this lab: {', '.join(subcommands)}")
        subcommands[argv[0]](BootEnvironments(), argv[1:])
    except PkgError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0
