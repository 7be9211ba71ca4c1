"""Actuators: the SMF actions that pkg takes before and after it changes files (pkg5, client/actuator.py and smf.py)."""

import subprocess
from collections.abc import Iterable

from sunlab.ips.installation import Difference
from sunlab.ips.manifest import Action, PkgError


def _read_enabled_state(fmri: str) -> str:
    """Return how an instance is enabled: "permanently", "temporarily", or "" if it is disabled, in maintenance or
    unknown.
    """
    result = subprocess.run(["/usr/bin/svcprop", "-c", fmri], capture_output=True, text=True, check=False)
    values = {line.split()[0]: line.split()[-1] for line in result.stdout.splitlines() if line.strip()}
    if values.get("restarter/state") == "maintenance":
        return ""
    if "general_ovr/enabled" in values:
        return "temporarily" if values["general_ovr/enabled"] == "true" else ""
    return "permanently" if values.get("general/enabled") == "true" else ""


def _find_enabled_targets(actions: Iterable[Action], actuator: str) -> list[str]:
    """Return the enabled instances that these actions name in this actuator."""
    return [
        fmri
        for fmri in sorted({fmri for action in actions for fmri in action.values(actuator)})
        if _read_enabled_state(fmri)
    ]


def _svcadm(subcommand: str, fmris: list[str]) -> None:
    argv = ["/usr/sbin/svcadm", *subcommand.split(), *fmris]
    status = subprocess.run(argv, check=False).returncode if fmris else 0
    if status:
        raise PkgError(f"Cmd {argv} exited with status {status}")


class Actuators:
    """The actuators of one change.

    Both versions of an updated action count, so the installed package also determines which services an upgrade
    restarts.
    """

    def __init__(self, difference: Difference) -> None:
        self._removed = difference.removed
        self._updated = [action for pair in difference.updated for action in pair]
        self._all = [*difference.removed, *difference.added, *self._updated]
        self._suspended: dict[str, str] = {}  # how each instance was enabled

    def run_before(self) -> None:
        targets = _find_enabled_targets(self._updated, "suspend_fmri")
        self._suspended = {fmri: _read_enabled_state(fmri) for fmri in targets}
        _svcadm("disable -s -t", targets)
        _svcadm("disable -s", _find_enabled_targets(self._removed, "disable_fmri"))

    def run_after_failure(self) -> None:
        _svcadm("mark maintenance", list(self._suspended))

    def run_after(self) -> None:
        _svcadm("refresh", _find_enabled_targets(self._all, "refresh_fmri"))
        _svcadm("restart", _find_enabled_targets(self._all, "restart_fmri"))
        for subcommand, former in ("enable", "permanently"), ("enable -t", "temporarily"):
            _svcadm(subcommand, [fmri for fmri, state in self._suspended.items() if state == former])
