"""A systemd unit of the host as a resource: the type `service` on Linux. The functions raise SundogError."""

import contextlib

from sundog._cautions import interrupting_users
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, Activity, Condition, Problem, State
from sundog.linux import hold_drop_ins, systemctl
from sundog.linux.cgroups import CgroupTracker
from sundog.linux.service_commands import SystemdCommands
from sundog.linux.systemctl import ACTIVE_STATES, STOPPED_STATES, Properties
from sundog.messages import msg
from sundog.platforms.hold_files import HoldFiles
from sundog.platforms.processes import STOPPED, describe_stopped
from sundog.system.log import log
from sundog.system.run import Run

#: Longer than any start or stop of the unit should take; the resource's own method has 600 s.
TRANSITION_TIMEOUT_S = 570.0
_PROPERTIES = (
    *("ActiveState", "SubState", "Result", "UnitFileState", "WantedBy", "RequiredBy", "TriggeredBy", "Triggers"),
    *("Type", "RemainAfterExit", "ConditionResult", "ConditionTimestamp", *hold_drop_ins.PROPERTIES),
)


def read_unit(run: Run, name: str) -> Properties:
    return systemctl.show(run, [name], _PROPERTIES)[0]


def find_defect(name: str, unit: Properties) -> Problem | None:
    """Return the reason why the unit cannot be a resource on this host, if there is one."""
    if unit["LoadState"] == "not-found":
        return Problem(msg("there is no unit {name} on this host", name=name), msg("install it, or correct its name"))
    if unit["LoadState"] == "masked":
        return Problem(msg("unit {name} is masked", name=name), f"systemctl unmask {name}")
    if unit["LoadState"] != "loaded":
        return Problem(
            msg("systemd cannot load unit {name} ({state})", name=name, state=unit["LoadState"]),
            f"systemctl status {name}",
        )
    if unit["Id"] != name:
        # Two resources could otherwise manage one unit, and `systemctl disable` removes most aliases.
        return Problem(
            msg("unit {name} is an alias of {unit}", name=name, unit=unit["Id"]),
            msg("write 'unit: {unit}'", unit=unit["Id"]),
        )
    if unit.get("Type") == "oneshot" and unit.get("RemainAfterExit") != "yes":
        return Problem(
            msg("unit {name} is a one-shot without RemainAfterExit=yes, so it is never active", name=name),
            msg("add that setting, or use a resource of type exec with oneshot: true"),
        )
    return None


def is_started_at_boot(unit: Properties) -> bool:
    """A unit that a generator has made from /etc/fstab or an init script is never "enabled"."""
    state = unit.get("UnitFileState", "")
    wanted_by = f"{unit.get('WantedBy', '')} {unit.get('RequiredBy', '')}".split()
    return (
        state.startswith("enabled") or state == "generated" and any(target.endswith(".target") for target in wanted_by)
    )


def describe_state(unit: Properties) -> str:
    """Return text such as "failed (start-limit-hit)" or "active (running)"."""
    detail = unit.get("Result") if unit["ActiveState"] == "failed" else unit["SubState"]
    if unit["ActiveState"] == "inactive" and unit.get("ConditionTimestamp") and unit.get("ConditionResult") == "no":
        detail = msg("condition failed")
    return msg("{state} ({detail})", state=unit["ActiveState"], detail=detail)


def start(run: Run, name: str) -> None:
    """Start the unit, and wait until it is active."""
    HoldFiles().remove(name)
    unit = read_unit(run, name)
    defect = find_defect(name, unit)
    if defect is not None:
        raise ConfigProblem(*defect)
    _prepare_for_suspension(run, name, unit)
    if unit["ActiveState"] in ACTIVE_STATES:
        return
    systemctl.reset_failed(run, [name])  # `recovery.restarts` has allowed this start, whatever the start limit
    _change_state(run, "start", [name], ACTIVE_STATES)


def _prepare_for_suspension(run: Run, name: str, unit: Properties) -> None:
    try:
        if hold_drop_ins.update(name, unit):
            systemctl.reload_units(run)
    except (OSError, SundogError) as error:
        log(f"sundog: systemd may restart {name} for a moment while it is suspended: {error}")


def stop(run: Run, name: str) -> None:
    """Stop the unit with the sockets and timers that would start it again, and with the service of a socket."""
    unit = read_unit(run, name)
    is_stopped = unit["ActiveState"] in STOPPED_STATES
    if is_stopped and (unit["LoadState"] != "loaded" or unit["Id"] != name):
        return
    related = systemctl.split_names(unit.get("Triggers" if name.endswith(".socket") else "TriggeredBy", ""))
    with contextlib.suppress(SundogError):  # a stopped process could not respond to the unit's ExecStop
        CgroupTracker().continue_stopped(run, [name])
    names = [name, *related]
    late = _select_stopped_later(run, names)
    systemctl.request(run, "stop", late)
    awaited = [service for service in names if service not in late]
    if awaited:
        _change_state(run, "stop", awaited, STOPPED_STATES)


def _select_stopped_later(run: Run, names: list[str]) -> list[str]:
    """Return the units that a shutdown in progress stops only after Sundog, so that waiting would be a deadlock.

    These are sockets, most mounts, and the services of the early boot or of the network.
    """
    if not systemctl.is_shutting_down(run):
        return []
    earlier = systemctl.list_ordered_before(
        run, [SystemdCommands().daemon_name("coordinator"), *systemctl.HOST_TARGETS]
    )
    return [name for name in names if name in earlier]


def _change_state(run: Run, verb: str, names: list[str], wanted: tuple[str, ...]) -> None:
    """Start or stop units, and wait for systemd. The state of the first one decides the outcome."""
    name = names[0]
    result = systemctl.call(run, verb, "--", *names, timeout_s=TRANSITION_TIMEOUT_S)
    unit = read_unit(run, name)
    if unit["ActiveState"] not in wanted:
        # Of a failed unit, systemctl only repeats the state in many more words.
        said = "" if unit["ActiveState"] == "failed" else "".join(result.err.strip().splitlines()[:1])
        raise SundogError(
            msg("unit {name} is {state}, not {wanted}", name=name, state=describe_state(unit), wanted=wanted[0]),
            f"journalctl -u {name}",
            said or None,
        )


def check(run: Run, name: str, is_second_look: bool) -> State:
    """Check the unit's state, and that its processes are not stopped.

    systemd enforces the timeouts of a start or stop, but nothing limits the wait for a restart.
    """
    unit = read_unit(run, name)
    detail = msg("{name} is {state}", name=name, state=describe_state(unit))
    suspicious = Condition.FAILED if is_second_look else Condition.UNKNOWN
    if unit["ActiveState"] in STOPPED_STATES:
        defect = find_defect(name, unit)
        if defect is not None:
            return State(Condition.FAILED, defect.what, MOVE)
        return State(Condition.FAILED if unit["ActiveState"] == "failed" else Condition.OFFLINE, detail)
    if unit["ActiveState"] not in ACTIVE_STATES:
        return State(suspicious if unit["SubState"].startswith("auto-restart") else Condition.UNKNOWN, detail)
    pids = CgroupTracker().stopped_pids(run, name)
    if pids:
        return State(suspicious, describe_stopped(pids), code=STOPPED)
    return State(Condition.ONLINE, describe_state(unit))


def find_activity(run: Run, name: str) -> Activity | None:
    """An enabled unit is not adoptable, because it would come back after a reboot without its group."""
    unit = read_unit(run, name)
    if unit["ActiveState"] in STOPPED_STATES:
        return None
    is_enabled = is_started_at_boot(unit)
    remedy = f"systemctl disable --now {name}" if is_enabled else f"systemctl stop {name}"
    what = msg("service {name} is {state}", name=name, state=unit["ActiveState"])
    if is_enabled:
        what = msg("{what}, and is not adopted because it would start at a boot", what=what)
    return Activity(what, remedy, adoptable=not is_enabled)


def preflight(run: Run, name: str) -> list[Problem]:
    """Check that the unit can be a resource, and that the host does not start it by itself."""
    unit = read_unit(run, name)
    defect = find_defect(name, unit)
    if defect is not None:
        return [defect]
    problems = []
    if is_started_at_boot(unit):
        is_in_fstab = name.endswith(".mount") and unit["UnitFileState"] == "generated"
        remedy = msg("give it the option noauto in /etc/fstab") if is_in_fstab else f"systemctl disable {name}"
        problems.append(
            Problem(msg("unit {name} is enabled, so it starts at boot without its group", name=name), remedy)
        )
    triggers = systemctl.show(run, systemctl.split_names(unit.get("TriggeredBy", "")), _PROPERTIES)
    for trigger in filter(is_started_at_boot, triggers):
        problems.append(
            Problem(
                msg("unit {unit} is enabled, and starts {name} without its group", unit=trigger["Id"], name=name),
                interrupting_users(f"systemctl disable --now {trigger['Id']}"),
            )
        )
    return problems
