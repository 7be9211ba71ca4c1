"""Updates the operating system into a new boot environment, with pkg(1) and beadm(8). Calls block."""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.smf import SVCCFG
from sundog.system.run import CommandFailed, Run
from sundog.text import clean

PKG = "/usr/bin/pkg"
BEADM = "/usr/sbin/beadm"
PLAN_TIMEOUT_S = 1800.0
REFRESH_TIMEOUT_S = 270.0  # pkg tries a silent server four times, for 60 s each
_UPDATE_TIMEOUT_S = 4 * 3600.0
_BEADM_TIMEOUT_S = 120.0
_NOTHING_TO_DO = 4  # an exit status of pkg(1)
_MAX_OUTPUT_BYTES = 1 << 28
_NAME_OPTIONS = ("--be-name", "--backup-be-name")
_PROGRESS_LINE = re.compile(r"^ ?(Startup|Planning|Download|Actions|Finalize): .*", re.MULTILINE)


class BootEnvironments(NamedTuple):
    current: str
    next: str  # the one that the host boots next


def read_boot_environments(run: Run) -> BootEnvironments:
    """Raises SundogError."""
    return _select_environments(_read_names_by_flag(run))


def _select_environments(names: Mapping[str, str]) -> BootEnvironments:
    return BootEnvironments(names["N"], names.get("T") or names.get("R") or names["N"])


def _read_names_by_flag(run: Run) -> dict[str, str]:
    result = run([BEADM, "list", "-H"], timeout_s=_BEADM_TIMEOUT_S)
    # The third field has the flags: N is active now, R at every boot, and T at the next boot only.
    rows = [line.split(";") for line in result.out.splitlines()]
    names = {flag: row[0] for row in rows if len(row) > 2 for flag in row[2]}
    if not result.ok:
        raise CommandFailed(result)
    if "N" not in names:
        raise SundogError(msg("the host does not run from a boot environment"), msg("see 'beadm list'"))
    return names


def refresh_catalogs(run: Run) -> None:
    """Raise SundogError unless the servers of all publishers answer. An update would go on with its old catalogs."""
    result = run([PKG, "refresh", "-q"], timeout_s=REFRESH_TIMEOUT_S, most=_MAX_OUTPUT_BYTES)
    if result.timed_out or result.rc not in (0, _NOTHING_TO_DO):
        text = clean(result.said) or CommandFailed(result).what
        raise SundogError(
            msg("pkg cannot refresh its catalogs: {text}", text=text),
            msg("try again when the server answers; 'pkg set-publisher' corrects an origin or sets a proxy"),
        )


def has_updates(run: Run, pkg_args: Sequence[str]) -> bool:
    """Return whether `update` would change anything. Raises SundogError."""
    if "--no-refresh" not in pkg_args:
        refresh_catalogs(run)
    # -I leaves out the zones that are attached now. A node is drained before its update.
    return _run_pkg(run, ["-n", "-I", *pkg_args], PLAN_TIMEOUT_S)


def omit_environment_names(pkg_args: Sequence[str]) -> list[str]:
    """Return the arguments without the names of new boot environments, which pkg refuses once they exist."""
    pairs = zip(["", *pkg_args], pkg_args)
    return [word for before, word in pairs if {before, word.partition("=")[0]}.isdisjoint(_NAME_OPTIONS)]


def update(run: Run, pkg_args: Sequence[str]) -> bool:
    """Install all updates into a clone of the boot environment, and activate the clone. Return whether there were any.

    Raises SundogError.
    """
    before = read_boot_environments(run)
    if not _run_pkg(run, ["--require-new-be", *pkg_args], _UPDATE_TIMEOUT_S):
        return False
    names = _read_names_by_flag(run)
    if _select_environments(names).next in before:  # pkg exits with 0 even if the activation fails
        raise SundogError(msg("pkg has not activated a new boot environment"), msg("see 'beadm list'"))
    if "T" in names:
        _prevent_fast_reboot(run)
    return True


def _prevent_fast_reboot(run: Run) -> None:
    """Send the next reboot through the boot loader, which alone knows of a temporary activation.

    stmsboot(8) does the same. The property group may exist already, and the reboot shows any other failure.
    """
    svccfg = [SVCCFG, "-s", "svc:/system/boot-config:default"]
    run([*svccfg, "addpg", "config_ovr", "application", "P"], timeout_s=_BEADM_TIMEOUT_S)
    for name in ("fastreboot_default", "fastreboot_onpanic"):
        run([*svccfg, "setprop", f"config_ovr/{name}", "=", "boolean:", "false"], timeout_s=_BEADM_TIMEOUT_S)


def confirm_update(run: Run, previous: str) -> None:
    """Let a host that has left the environment `previous` keep booting the new one. Raises SundogError.

    With the property temp-be-activation, pkg activates a clone for one boot only.
    """
    current, following = read_boot_environments(run)
    if current not in (previous, following):
        result = run([BEADM, "activate", current], timeout_s=_BEADM_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)


def _run_pkg(run: Run, arguments: Sequence[str], timeout_s: float) -> bool:
    result = run([PKG, "update", *arguments], timeout_s=timeout_s, most=_MAX_OUTPUT_BYTES)
    if result.timed_out:
        raise CommandFailed(result)
    if result.rc not in (0, _NOTHING_TO_DO):
        # pkg's explanations have several lines, and some follow its progress on the standard output.
        text = clean(_PROGRESS_LINE.sub("", result.said))
        raise SundogError(
            msg("pkg update failed with status {status}: {text}", status=result.rc, text=text),
            msg("see 'pkg update -nv' on that host; --pkg-args passes options such as --accept or -f"),
        )
    return result.rc == 0
