"""Creates the file system for /var/sundog, for `sundog init`, `sundog join` and `sundog node separate-var`."""

import os
from contextlib import closing, suppress

import click

from sundog import polling
from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import Failed, Session, TimedOut
from sundog.cli.parts.package_restart import restart_with_long_leases
from sundog.directories import make_directory, make_run_directory
from sundog.errors import SundogError
from sundog.messages import msg, text_of
from sundog.solaris import smf
from sundog.solaris.storage._state_file_system import VAR, StateMove, find_boot_environment
from sundog.system.lock import SingleInstanceLock
from sundog.system.run import CommandFailed, run

_COORDINATOR = "svc:/system/sundog/coordinator:default"
_WITNESS = "svc:/system/sundog/witness:default"
#: The lease that is requested for the coordinator's restart, and the least that must be left of it.
_LEASE_S = 50
_MIN_LEASE_S = 25
_RESTART_TIMEOUT_S = 120.0
_POLL_S = 0.2

file_system_option = click.option(
    "--file-system/--no-file-system",
    default=None,
    help="Give /var/sundog its own file system, outside the boot environment. Default: ask at a terminal, else no.",
)


def choose_dataset() -> str:
    """Return the name for the new file system, or "" if none is needed. Raises CommandFailed."""
    pool = find_boot_environment(run).partition("/")[0]
    return f"{pool}/sundog" if pool else ""


def offer_file_system(session: Session, is_wanted: bool | None, can_ask: bool) -> None:
    """Create the file system if the host needs one and the operator wants it. `is_wanted` is the option's value."""
    dataset = ""
    if is_wanted:
        dataset = choose_dataset()
    elif is_wanted is None:
        with suppress(CommandFailed):  # 'sundog check --here' reports that
            dataset = choose_dataset()
    if not dataset:
        return
    question = msg(
        "Each update of the operating system would copy this node's votes. Create {dataset} for {directory}?",
        dataset=dataset,
        directory=VAR,
    )
    if is_wanted or (can_ask and dialogue.confirm(question, default=True)):
        create_file_system(session, dataset)
        session.report(describe_result(dataset))
    else:
        session.warn(msg("before you patch this host, run 'sundog node separate-var'"))


def describe_result(dataset: str) -> str:
    return msg("{directory} is now on {dataset}, which /etc/vfstab mounts", directory=VAR, dataset=dataset)


def create_file_system(session: Session, dataset: str) -> None:
    """Move /var/sundog to `dataset`. A running coordinator is restarted, and its groups keep running."""
    if os.geteuid() != 0:
        raise Failed(msg("only root can create a file system"), msg("run it as root"))
    states = smf.read_states(run, _COORDINATOR, _WITNESS)
    online = {fmri for fmri, instance in states.items() if instance.state == smf.ONLINE}
    if _WITNESS in online:
        raise Failed(
            msg("a witness on this host writes its votes to {directory}", directory=VAR),
            msg("disable {fmri} while you run the command", fmri=_WITNESS),
        )
    move = StateMove(run)
    remedy = msg("correct that, then repeat the command")
    try:
        make_directory(VAR, 0o700)
        private = make_run_directory()
        session.step(msg("copying {directory}", directory=VAR))
        move.copy_ahead(dataset)
        session.record_change()
        if _COORDINATOR in online:
            restart_with_long_leases(session, lambda: _restart_coordinator(session, move), _LEASE_S)
        else:
            busy = msg("the coordinator has started meanwhile")
            with closing(SingleInstanceLock(os.path.join(private, "lock"), busy, msg("repeat the command"))):
                move.request.touch()
                move.finish_move()
        if move.failure.exists():
            raise Failed(
                msg("{directory} was not moved: {error}", directory=VAR, error=move.failure.read_text()), remedy
            )
    except OSError as error:
        raise Failed(msg("{directory} was not moved: {error}", directory=VAR, error=text_of(error)), remedy) from None


def _restart_coordinator(session: Session, move: StateMove) -> None:
    """Restart the coordinator, which finishes the move before it opens its files, and wait until it answers."""
    before = session.control.status()
    has_groups = any(group["owner"] == before["node"] for group in before["groups"].values())
    if has_groups and before["mode"] == "cluster" and (before["lease_s"] or 0) < _MIN_LEASE_S:
        raise Failed(
            msg("the lease of this node could not be lengthened for a restart of the coordinator"),
            msg("repeat the command when the cluster has quorum and no timeout multiplier, or drain this node first"),
        )
    move.request.touch()
    smf.run_svcadm(run, "restart", [], (_COORDINATOR,))
    for _ in polling.attempts(_RESTART_TIMEOUT_S, _POLL_S):
        session.step(msg("waiting for the coordinator"))
        with suppress(SundogError):
            if not move.request.exists() and session.control.status():
                return
    raise TimedOut(
        msg("the coordinator is not ready after {start_timeout_s:g} s", start_timeout_s=_RESTART_TIMEOUT_S),
        msg("see 'svcs -x {fmri}', then repeat the command", fmri=_COORDINATOR),
    )
