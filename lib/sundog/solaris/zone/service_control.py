"""Controls the SMF services of a zone from the global zone, and waits for the zone's boot."""

import contextlib
import shlex
from collections.abc import Sequence

from sundog import polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.smf_dependencies import DependencyGraph
from sundog.solaris.zone import halt_detection, services, zones
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandResult, Run

#: How long a start waits for a booting zone to import its manifests and start its own services.
BOOT_TIMEOUT_S = 300
MULTI_USER = "svc:/milestone/multi-user:default"
_POLL_INTERVAL_S = 0.3
_POLLS_PER_DEPENDENCY_CHECK = 20


def make_runner(run: Run, zone: str) -> Run:
    """Return a `Run` for the commands of solaris/smf.py, which then apply to the zone."""

    def run_for_zone(argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        # On illumos, a query needs no process in the zone. Solaris 11.4 does not have the option.
        if argv[0] != smf.SVCADM:
            result = run([argv[0], "-z", zone, *argv[1:]], timeout_s=timeout_s)
            if result.rc != services.USAGE_ERROR:
                return result
        return run([services.ZLOGIN, "-S", zone, shlex.join(argv)], timeout_s=timeout_s)

    return run_for_zone


def wait_for_boot(host: Host, zone: str, timeout_s: float | None = None) -> None:
    """Wait until a zone that boots or reboots has its file systems and services, or cannot get them.

    Raises SundogError if the zone has halted.
    """
    run = make_runner(host.run, zone)
    for polls, _ in enumerate(polling.attempts(timeout_s or BOOT_TIMEOUT_S * host.stretch, _POLL_INTERVAL_S), 1):
        with contextlib.suppress(CommandFailed):
            milestone = smf.read_states(run, MULTI_USER).get(MULTI_USER)
            if milestone is not None and milestone.state in (smf.ONLINE, smf.DEGRADED, smf.MAINTENANCE):
                return
            if polls % _POLLS_PER_DEPENDENCY_CHECK == 0 and _is_boot_stuck(run):
                break
        if zones.read_running_id(host.run, zone) is None and halt_detection.has_halted(host, zone):
            raise SundogError(msg("zone {zone} is not running", zone=zone), "zoneadm list -cv")
    log(f"sundog: {MULTI_USER} is not online in zone {zone}; starting the resource anyway")


def _is_boot_stuck(run: Run) -> bool:
    """Return whether the milestone waits only for services in maintenance. The boot may still enable a disabled one."""
    graph = DependencyGraph(run, [MULTI_USER])
    blockers = graph.list_blockers(MULTI_USER) if MULTI_USER in graph.instances else []
    return {blocker.state for blocker in blockers} == {smf.MAINTENANCE}


def describe_early_start(run: Run, zone: str, fmri: str) -> str:
    """Return a warning if the zone's own boot starts the service, or else "". Raises CommandFailed."""
    if smf.read_property(make_runner(run, zone), fmri, "general/enabled", current=True) != "true":
        return ""
    return msg(
        "service {fmri} is persistently enabled in zone {zone}, so the zone starts it before the resources "
        "that it needs; run 'zlogin {zone} svcadm disable {fmri}', and Sundog restarts it",
        fmri=fmri,
        zone=zone,
    )
