"""Starts Sundog's own services under SMF, for `sundog init`. The package has delivered their manifests."""

import os
from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.installation import ServiceChanges
from sundog.solaris import smf
from sundog.solaris.global_zone_check import require_global_zone
from sundog.system.run import Run

WITNESS_DIRECTORY = "/var/sundog/witness"
_UMBRELLA = "svc:/system/sundog:default"
_NODE = (*(f"svc:/system/sundog/{name}:default" for name in ("failfast", "coordinator", "monitor")), _UMBRELLA)
_CONSOLE = "svc:/system/sundog/console:default"
_WITNESS = "svc:/system/sundog/witness:default"


def prepare_node(run: Run, with_console: bool) -> None:
    """Raise SundogError if `install_node` would be refused."""
    require_global_zone()
    _require_installed(run, _NODE)


def install_node(run: Run) -> ServiceChanges:
    """Enable the services of a single host."""
    return _enable(run, _NODE, ["-r"])


def require_node_running(run: Run) -> None:
    """Raise SundogError if a daemon of the node has failed."""
    for fmri, instance in smf.read_states(run, *_NODE).items():
        if instance.state == smf.MAINTENANCE:
            raise SundogError(
                msg("{fmri} has not started", fmri=fmri),
                msg("see 'svcs -x {fmri}', then repeat the command", fmri=fmri),
            )


def install_console(run: Run) -> ServiceChanges:
    """Enable the console. Returns when its port is open."""
    return _enable(run, (_CONSOLE,), ["-s"])


def prepare_witness(run: Run) -> None:
    """Raise SundogError if `install_witness` would be refused."""
    _require_installed(run, (_WITNESS,))


def install_witness(run: Run, config_file: str, directory: str, key_files: Sequence[str]) -> ServiceChanges:
    """Enable the witness, which runs as root, or restart it so that it reads its files again."""
    changes = _enable(run, (_WITNESS,), ["-s"])
    if changes.is_change:
        return changes
    smf.run_svcadm(run, "restart", [], (_WITNESS,))
    return ServiceChanges(restarted=(_WITNESS,))


def _require_installed(run: Run, fmris: Sequence[str]) -> None:
    if os.geteuid() != 0:
        raise SundogError(msg("only root can install Sundog's services"), msg("run it as root"))
    states = smf.read_states(run, *fmris)
    for fmri in fmris:
        if fmri not in states:
            raise SundogError(
                msg("SMF has no service {fmri}", fmri=fmri), msg("install the IPS package; see docs/guide/install.md")
            )


def _enable(run: Run, fmris: Sequence[str], options: list[str]) -> ServiceChanges:
    """Enable the instances, and clear those in maintenance, where enabling alone has no effect."""
    states = smf.read_states(run, *fmris)
    stopped = tuple(fmri for fmri, instance in states.items() if instance.state != smf.ONLINE)
    smf.run_svcadm(run, "clear", [], [fmri for fmri in stopped if states[fmri].state == smf.MAINTENANCE])
    smf.run_svcadm(run, "enable", options, fmris)
    return ServiceChanges(started=stopped)
