"""Converts the response to a failed monitor: the restarts, the failovers, the final action and the recovery script."""

from sundog.clusterpro.importer.draft import PLACEHOLDER
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.sections.groups import ImportedGroup
from sundog.clusterpro.importer.sections.monitor_types import MONITOR_SCRIPTS, MonitorJob
from sundog.clusterpro.importer.sections.resource_types import CLUSTERPRO
from sundog.clusterpro.importer.sections.settings import DEFAULT_MOVES, DEFAULT_RESTARTS, RESTART_WINDOW_S
from sundog.clusterpro.importer.yaml_writer import format_duration
from sundog.config.script_files import SCRIPTS_PREFIX
from sundog.config.sections.recovery import MAX_FAILOVERS, MAX_RESTARTS
from sundog.messages import msg

#: NEC's final actions. Every other number above STOP_SERVICE takes the host down.
DO_NOTHING, STOP_GROUP, STOP_SERVICE, STOP_RESOURCE = 1, 2, 3, 16
REBOOT = 5
#: The final actions that restart the host without a shutdown, as Sundog's does: panics, resets and a power cycle.
RESETS = (8, 9, 10, 11, 13, 14)
LOCAL_SERVER = "cls"
ALL_GROUPS = "All Groups"
_SCRIPT_TIMEOUT_S = 60
_SCRIPT_SWITCHES = {"userestart": "restart", "usefailover": "move", "use": "final"}
_DISPATCHER_NAME = "dispatch.sh"
_DISPATCHER = """\
#!/bin/sh
# Written by 'sundog import clusterpro'. Gives the recovery script the CLP_ACTION that CLUSTERPRO gave it.
[ "$CLP_ACTION" = RESTART ] || exec {command}
export CLP_RECOVERYCOUNT="$CLP_RESTARTCOUNT"
{calls}"""


def read_final_action(job: MonitorJob) -> int:
    element = job.element.child("emergency/action")
    action = job.draft.read_number(element, DO_NOTHING)
    return DO_NOTHING if job.draft.is_recovery_disabled else action


def takes_server_out(action: int) -> bool:
    """Return whether a final action makes all groups leave the server."""
    return action >= STOP_SERVICE and action != STOP_RESOURCE


def convert_recovery(job: MonitorJob, group: ImportedGroup | None, cycle_s: int) -> None:
    """Set the key `recovery` of a monitor or resource. `cycle_s` is the longest time from a restart to the next."""
    draft, path = job.draft, job.key("recovery")
    restart = job.element.child("emergency/threshold/restart")
    failover = job.element.child("emergency/threshold/fo2", "emergency/threshold/fo")
    is_local_server = job.element.child("relation/type").text == LOCAL_SERVER
    can_move = group is not None and len(group.servers) > 1 and not group.is_manual
    restarts = draft.copy_number(restart, (*path, "restarts"), DEFAULT_RESTARTS, 0, MAX_RESTARTS)
    draft.copy_number(failover, (*path, "moves"), DEFAULT_MOVES, 0, MAX_FAILOVERS)
    if is_local_server or group is None or draft.is_recovery_disabled:
        restarts = 0
        draft.set(path, {"restarts": 0, "moves": 0})
        for element in (restart, failover):
            element.mark_carried(path, msg("it has no effect with this recovery target, or while recovery is disabled"))
    if restarts and job.path[2] == "monitors" and job.element.child("relation/type").text == "grp":
        draft.set((*path, "restart_scope"), "group")
    if 2 * restarts * cycle_s > RESTART_WINDOW_S:
        hours = -(-2 * restarts * cycle_s // 3600)
        draft.set((*path, "restart_window"), format_duration(hours * 3600))
    _convert_final_action(job, group, can_move)
    if not can_move:
        del draft.get(path)["moves"]
    _convert_script(job, group)
    if draft.get(path) == {"restarts": 0} and group is None:
        del draft.get(job.path)["recovery"]
    for tag in ("dumpcollect", "infocollect"):
        job.element.child(f"emergency/{tag}").mark_unsupported(
            msg("Sundog takes no dump"), msg("collect it in recovery.script")
        )


def prevent_inheritance(job: MonitorJob, group: ImportedGroup) -> None:
    """Keep a monitor from inheriting the final action and the script that another one gave to its resource."""
    recovery = job.draft.get(job.key("recovery"))
    own_resource = job.draft.get(job.key("resource"))
    for name, resource in job.draft.get((*group.path, "resources"), {}).items():
        if recovery is not None and own_resource in (None, name):
            if "final" in resource.get("recovery", {}):
                recovery.setdefault("final", "nothing")
            if "script" in resource.get("recovery", {}):
                recovery.setdefault("script_before", [])


def _convert_final_action(job: MonitorJob, group: ImportedGroup | None, can_move: bool) -> None:
    element = job.element.child("emergency/action")
    action = read_final_action(job)
    path = (*job.key("recovery"), "final")
    if action <= DO_NOTHING:
        element.mark_carried(path)
    elif group is None and not (job.draft.is_single and takes_server_out(action) and action != STOP_SERVICE):
        element.mark_unsupported(
            msg("a host monitor stops no group and resets no node"), msg("move the monitor into a group")
        )
    elif action == STOP_GROUP:
        job.draft.set(path, "stop-group")
        element.mark_carried(path)
    elif action == STOP_RESOURCE:
        job.draft.set(path, "stop-group")
        element.mark_changed(
            path, msg("the whole group stops, not only the resource"), msg("write 'nothing' to keep it online")
        )
    elif action == STOP_SERVICE:
        job.draft.set(path, "stop-group")
        _allow_one_move(job, job.key("recovery"), can_move)
        element.mark_changed(path, msg("the group fails over or stops, and the node stays in the cluster"))
    elif action in RESETS and job.path[-2] == "monitors":
        # A health check needs the failover below, because it takes no final action for a lost link or disk.
        job.draft.set(path, "reset-host")
        element.mark_carried(path)
    else:
        job.draft.set(path, "reset-host")
        _allow_one_move(job, job.key("recovery"), can_move)
        element.mark_changed(path, msg("the group fails over first; if that does not help, the host is reset"))


def _allow_one_move(job: MonitorJob, recovery: KeyPath, can_move: bool) -> None:
    """Under CLUSTERPRO, taking the server out made its groups fail over."""
    if can_move:
        job.draft.set((*recovery, "moves"), max(job.draft.get((*recovery, "moves")), 1))


def _convert_script(job: MonitorJob, group: ImportedGroup | None) -> None:
    draft, path = job.draft, job.key("recovery")
    section = job.element.child("emergency/preaction")
    steps = [step for tag, step in _SCRIPT_SWITCHES.items() if draft.read_switch(section.child(tag), False)]
    runs = job.element.child("emergency/threshold/script")
    run_count = draft.read_number(runs, 0)
    runs.mark_carried(path)
    script = section.child("path")
    if not (steps or run_count) or not script.text or draft.is_recovery_disabled:
        section.mark_unsupported(msg("no recovery action is set to run the script"))
        return
    job.convert_script(script, (*path, "script"))
    draft.set((*path, "script_environment"), CLUSTERPRO)
    for tag in (*_SCRIPT_SWITCHES, "default"):
        section.child(tag).mark_carried((*path, "script"))
    if group is None:  # the script of a host monitor runs in place of a restart
        draft.set((*path, "restarts"), min(run_count or 1, MAX_RESTARTS))
        _add_dispatcher(job, ["RECOVERY" if run_count else "FINALACTION"])
        if run_count:
            section.child("use").mark_unsupported(msg("a host monitor has no final action to run the script before"))
    elif run_count:
        draft.set((*path, "script_before"), list(dict.fromkeys(["restart", *steps])))
        _add_dispatcher(job, ["RECOVERY", "RESTART"] if "restart" in steps else ["RECOVERY"])
        _account_for_script_step(job, runs)
    else:
        draft.set((*path, "script_before"), steps)
    timeout = section.child("timeout")
    timeout.mark_unsupported(msg("the timeout of a recovery script is fixed"), msg("see docs/reference/daemons.md"))
    if draft.read_number(timeout, _SCRIPT_TIMEOUT_S) != _SCRIPT_TIMEOUT_S:
        draft.add_difference(timeout, path)


def _account_for_script_step(job: MonitorJob, runs: Element) -> None:
    """CLUSTERPRO runs the script as a recovery action of its own. Sundog runs it only before a restart."""
    path = job.key("recovery")
    if job.draft.get((*path, "restarts")):
        runs.mark_changed(path, msg("the script runs before each restart, and is not a step of its own"))
    else:
        text = msg("Sundog runs the recovery script before a restart, and this monitor allows no restart")
        action = msg("raise restarts, or let the monitor's own script try the repair")
        job.draft.add_todo("recovery-script", runs, path, text, action)


def _add_dispatcher(job: MonitorJob, actions: list[str]) -> None:
    """Have the script run with these values of CLP_ACTION at Sundog's restart step. NEC's template branches on it."""
    draft, path = job.draft, (*job.key("recovery"), "script")
    script = draft.get(path, PLACEHOLDER)
    if script == PLACEHOLDER:
        return
    folder = f"{SCRIPTS_PREFIX}{MONITOR_SCRIPTS}/{job.name}/"
    command = script.replace(folder, "./", 1) if script.startswith(folder) else script
    name = folder + _DISPATCHER_NAME
    while name in draft.source.files:
        name += "+"
    calls = "".join(f"CLP_ACTION={action} {command}\n" for action in actions)
    draft.files[name] = _DISPATCHER.format(command=command, calls=calls).encode()
    draft.add_item(("scripts",), name, name)
    draft.set(path, name)
