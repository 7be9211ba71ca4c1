"""service: an SMF service of the host itself, which the group switches on and off."""

import contextlib
import time
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import Fmri
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, Activity, Condition, Permit, Problem, State
from sundog.solaris import contract, holds, smf
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.run import CommandFailed

TITLE = "service of the host"
EXAMPLE = "{type: service, fmri: 'svc:/network/http:apache24'}"

#: Longer than any method of the service should take; the resource's own method has 600 s.
WITHIN_S = 570.0
PAUSES_S = (0.02, 0.05, 0.1, 0.2)
RUNNING = (smf.ONLINE, smf.DEGRADED)
SERVICES = "svc:/system/sundog/resource/service:*"
#: Shares and iSCSI targets enable these on any host that they run on, and never disable them.
STARTED_BY_OTHER_TYPES = (
    "svc:/network/nfs/server:default",
    "svc:/network/smb/server:default",
    "svc:/system/stmf:default",
    "svc:/network/iscsi/target:default",
)


class ServiceFailed(SundogError):
    """The service went into maintenance, or did not get where it should in time."""


class Params(NamedTuple):
    fmri: Annotated[Fmri, "the whole name of an SMF instance of the host"]


def in_smf(p: Params) -> Mapping[str, Mapping[str, str]]:
    """svc.startd restarts the instance when the service it stands for fails.

    optional_all, since its own start method is what enables that service; on errors only, since its stop method is
    what disables it.
    """
    return {
        "service dependency": {
            "grouping": "astring: optional_all",
            "restart_on": "astring: error",
            "type": "astring: service",
            "entities": f"fmri: {smf.quoted(p.fmri)}",
        }
    }


def can_die(p: Params) -> bool:
    return True


def stands_for(p: Params) -> str:
    return p.fmri


def before_start(host: Host, p: Params) -> None:
    """Give the service the dependency that holds it while it is suspended. A refresh would disturb one that runs."""
    holds.Holds().lift(p.fmri)
    try:
        if not holds.has_dependency(host.run, p.fmri) and settled(seen(host, p), smf.DISABLED):
            holds.add_dependency(host.run, p.fmri)
    except CommandFailed as error:
        log(f"sundog: SMF may restart {p.fmri} for a moment while it is suspended: {error}")


def start(host: Host, p: Params, permit: Permit) -> None:
    """Enable the service until the next boot and wait until it is online. Raises ConfigProblem, ServiceFailed."""
    if not settled(seen(host, p), *RUNNING):
        smf.enable(host.run, [p.fmri])
        wait(host, p, *RUNNING)


def stop(host: Host, p: Params) -> None:
    """Disable the service until the next boot and wait until it is. Raises ServiceFailed."""
    present = smf.states(host.run, p.fmri).get(p.fmri)
    if present is not None and not settled(present, smf.DISABLED):
        with contextlib.suppress(SundogError):  # what a signal has stopped takes none that ends it
            contract.go_on(host.run, [p.fmri])
        smf.disable(host.run, [p.fmri])
        wait(host, p, smf.DISABLED)


def seen(host: Host, p: Params) -> smf.Seen:
    present = smf.states(host.run, p.fmri).get(p.fmri)
    if present is None:
        raise ConfigProblem(
            f"there is no service {p.fmri} on this host", "install it, or correct its name: svcs -a -H -o FMRI"
        )
    return present


def settled(present: smf.Seen, *states: str) -> bool:
    return present.state in states and not present.moving


def wait(host: Host, p: Params, *states: str) -> None:
    deadline = time.monotonic() + WITHIN_S * host.stretch
    looks = 0
    present = seen(host, p)
    while not settled(present, *states):
        # A service that was in maintenance when it was disabled leaves it on its way to disabled.
        stuck = settled(present, smf.MAINTENANCE) and (smf.DISABLED not in states or looks >= len(PAUSES_S))
        if stuck or time.monotonic() > deadline:
            raise ServiceFailed(f"service {p.fmri} is {present.state}, not {states[0]}", f"svcs -x {p.fmri}")
        time.sleep(PAUSES_S[min(looks, len(PAUSES_S) - 1)])
        looks += 1
        present = seen(host, p)


def probe(host: Host, p: Params) -> State:
    """As SMF says, and whether it is one of the living; four commands for all services of the host's groups."""
    names = {p.fmri, *smf.each(host.run, "sundog/fmri", SERVICES).values()}
    present = smf.states(host.run, *sorted(names)).get(p.fmri)
    if present is None:
        return State(Condition.FAILED, f"there is no service {p.fmri} on this host", MOVE)
    if present.moving:  # SMF gives its methods their time, and tries them again
        return State(Condition.UNKNOWN, f"{p.fmri} is {present.state}, on its way to {present.next_state}")
    if present.state not in RUNNING:
        known = {smf.DISABLED: Condition.OFFLINE, smf.MAINTENANCE: Condition.FAILED}
        return State(known.get(present.state, Condition.UNKNOWN), f"{p.fmri} is {present.state}")
    pids = contract.stopped(host.run, p.fmri)
    if pids:
        return State(Condition.UNKNOWN, contract.halted(pids))
    degraded = f"{p.fmri} is degraded: svcs -x {p.fmri}" if present.state == smf.DEGRADED else ""
    return State(Condition.ONLINE, present.state, warning=degraded)


def second_look(host: Host, p: Params) -> State:
    """Has it got any further? What waits for a dependency does not start by itself."""
    present = seen(host, p)
    if present.moving:
        return State(Condition.UNKNOWN, f"{p.fmri} is {present.state}, on its way to {present.next_state}")
    if present.state not in RUNNING:
        return State(Condition.FAILED, f"{p.fmri} is {present.state}: svcs -x {p.fmri}")
    pids = contract.stopped(host.run, p.fmri)
    return State(Condition.FAILED, contract.halted(pids)) if pids else State(Condition.ONLINE, present.state)


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Does the service run here, or start? One that is enabled over reboots would come back without its group."""
    if p.fmri in STARTED_BY_OTHER_TYPES:
        return None
    names = {p.fmri, *smf.each(host.run, "sundog/fmri", SERVICES).values()}
    present = smf.states(host.run, *sorted(names)).get(p.fmri)
    if present is None or not (present.state in RUNNING or present.moving):
        return None
    lasting = smf.values(host.run, p.fmri, "general/enabled", current=True) == "true"
    return Activity(f"service {p.fmri} is {present.state}", f"svcadm disable {p.fmri}", adoptable=not lasting)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Is the service there, and will the host not start it on its own?"""
    present = smf.states(host.run, p.fmri).get(p.fmri)
    if present is None:
        return [Problem(f"there is no service {p.fmri} on this host", "install it, or correct its name")]
    if smf.values(host.run, p.fmri, "general/enabled", current=True) == "true":
        return [
            Problem(
                f"service {p.fmri} is enabled on this host for ever, so it runs here without its group",
                f"svcadm disable {p.fmri}",
            )
        ]
    return []
