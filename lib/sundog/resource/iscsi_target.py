"""Resource type iscsi-target: volumes of the group's pool that COMSTAR serves to iSCSI initiators.

The target starts after the pool and before the address. An initiator identifies a disk by its GUID and LUN, which both
move with the volume (parts/iscsi). Volumes are added and removed after a health check, so the target keeps running.
"""

import contextlib
import time
from collections.abc import Mapping, Sequence

from sundog.config.fields import Fmri
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State, accept
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, rate, rating_errors
from sundog.platforms.problems import CodedProblem
from sundog.resource import service
from sundog.resource.parts import host_dependencies
from sundog.resource.parts.iscsi import access, coverage, findings, run_state, units
from sundog.resource.parts.iscsi.run_state import RunState
from sundog.resource.parts.iscsi.settings import Params as Params
from sundog.resource.parts.iscsi.settings import TargetName
from sundog.resource.parts.iscsi.units import TargetUnits
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar, zfs
from sundog.solaris.storage.comstar import ITADM, STMFADM, LogicalUnit, run_change
from sundog.system.log import log
from sundog.system.run import CommandResult

TITLE = "iSCSI target"
EXAMPLE = "{type: iscsi-target, target: 'iqn.2026-01.com.example:shop', volumes: [shopweb/disk1], host_groups: [esx]}"
METHOD_TIMEOUTS_S = (300, 300)
STARTING_TEXT = msg("is being brought online")
STOPPING_TEXT = msg("is being taken offline")

SERVICES = ("svc:/system/stmf:default", "svc:/network/iscsi/target:default")
PORT = 3260
#: The identity of a target whose LUNs are recorded. Until then, they follow from the order of `volumes`.
RECORDED = "LUNs recorded"
#: The ledger must fit a quorum disk's slot, so it has no GUIDs of a longer list. The volumes' records have them too.
MAX_KNOWN_VOLUMES = 100
#: The health check names an unrecorded unit if `maintain_resource` has not finished for this long, plus two check
#: intervals.
RECORDING_GRACE_S = 10.0
RETRY_DELAYS_S = (0.1, 0.2, 0.5, 1.0, *[2.0] * 20)


class LogicalUnitMismatch(SundogError):
    """The volume's GUID differs from the one that the group's initiators know."""


def identity_key(volume: str) -> str:
    """Return the volume's key among the group's resource identities."""
    return f"volume {volume}"


def _target_key(params: Params) -> str:
    return f"{TargetName.exclusive} {params.target}"


def with_retries(host: Host) -> Host:
    """Return a Host that retries commands after transient errors, which occur when targets start or stop together."""

    def run(argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        for pause_s in RETRY_DELAYS_S:
            result = host.run(argv, timeout_s=timeout_s)
            if not any(message in result.err for message in comstar.TRANSIENT_ERRORS):
                return result
            time.sleep(pause_s)
        return host.run(argv, timeout_s=timeout_s)

    return Host(run)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    return host_dependencies.stop_before(*SERVICES, *host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Import the logical units, create their views and bring the target online.

    Raises LogicalUnitMismatch, ConfigProblem, CommandFailed.
    """
    for name in SERVICES:
        service.start(host, service.Params(Fmri(name)), permit)
    host = with_retries(host)
    with run_state.hold_lock(params.target):
        state = RunState(is_started=False)
        run_state.save(params.target, state)
        _close_outdated_target(host, params)
        for problem in (*access.secret_problems(params), *access.group_membership_problems(host, params)):
            raise ConfigProblem(*problem)
        target = TargetUnits(host, params, state)
        is_recorded = _target_key(params) in permit.known
        keys = {str(name): identity_key(name) for name in params.volumes or ()}
        served_before = {name: permit.known[key] for name, key in keys.items() if key in permit.known}
        if is_recorded:
            target.mark_unnumbered(served_before)
        else:
            target.record_positions(served_before)
        if params.volumes_below:
            target.record_unrecorded()
        target.release_removed()
        # `sundog group accept` clears the identities, and so consents to other GUIDs than the recorded ones.
        wanted = target.import_units(target.select_unserved(), accepts_guids=not is_recorded)
        _check_guids(params, target.units, permit.known)
        target.check_luns_are_free(wanted)
        target.update_sync(wanted)
        access.create_groups(host, params)
        state.chap_stamp = access.update_secrets(host, params, "")
        # Being online is not enough: when COMSTAR starts, it restores the outdated configuration that a crash left.
        stale = target.find_stale_views(wanted)
        is_online = _prepare_target(host, params, must_be_offline=bool(stale))
        target.remove_views(stale)
        target.serve(wanted)
        _check_any_is_served(params, target, state)
        if not is_online:
            run_change(host.run, STMFADM, "online-target", params.target)
        state.is_started = True
        state.findings = target.findings
        run_state.save(params.target, state)


def _close_outdated_target(host: Host, params: Params) -> None:
    """Take a target that a crash left offline, because initiators can reach it at the node's own addresses.

    An import would expose a unit through its old views, and requiring CHAP does not end the sessions without it.
    """
    if comstar.list_targets(host.run).get(params.target) != "Online":
        return
    if access.lacks_chap(host, params) or not any(map(params.covers, comstar.list_logical_units(host.run))):
        run_change(host.run, STMFADM, "offline-target", params.target)


def _check_guids(params: Params, served: Mapping[str, LogicalUnit], known: Mapping[str, str]) -> None:
    for volume in filter(served.__contains__, params.volumes or ()):
        wanted = known.get(identity_key(volume), "")
        if wanted and served[volume].guid != wanted:
            raise LogicalUnitMismatch(
                msg(
                    "{volume} has the GUID {served}, and the group's initiators know {wanted}",
                    volume=volume,
                    served=served[volume].guid,
                    wanted=wanted,
                ),
                msg("if it was replaced on purpose: {command}", command=accept()),
            )


def _prepare_target(host: Host, params: Params, must_be_offline: bool) -> bool:
    """Create the target in its target group, and return whether it is online. A correct target is left running."""
    state = comstar.list_targets(host.run).get(params.target)
    if state is None:
        access.create_target(host, params)
    else:
        access.enforce_authentication(host, params)
    if state == "Online" and not must_be_offline and params.target in comstar.list_group_members(host.run, "tg"):
        return True
    # A target can join a target group only while offline. Without a group, it would serve other targets' units.
    if state != "Offline":
        run_change(host.run, STMFADM, "offline-target", params.target)
    run_change(host.run, STMFADM, "add-tg-member", "-g", params.target, params.target, fine=access.ALREADY_EXISTS)
    return False


def _check_any_is_served(params: Params, target: TargetUnits, state: RunState) -> None:
    """Raise an error if the target should have volumes, but can serve none of them."""
    if state.view_counts:
        return
    if target.errors:
        raise target.errors[0]
    if params.volumes:
        raise ConfigProblem(findings.summarize(target.findings))


def maintain_resource(host: Host, params: Params) -> None:
    """Record what stmfadm has changed, and follow changes of the configuration and of the CHAP secret."""
    host = with_retries(host)
    with run_state.hold_lock(params.target) as is_locked:
        state = run_state.load(params.target) or RunState(is_started=True)
        # The target may have stopped since its health check. An empty listing then says nothing about its units.
        if not is_locked or not state.is_started or comstar.list_targets(host.run).get(params.target) != "Online":
            return
        access_findings = _update_access(host, params, state)
        found: list[list[str]] = []
        try:
            target = TargetUnits(host, params, state)
            found = target.findings
            target.retire_deleted()
            target.record_views()
            target.release_removed()
            wanted = target.import_units(target.select_unserved(), accepts_guids=False)
            target.update_sync(wanted)
            target.serve(wanted)
        except SundogError as error:
            found = [[params.target, findings.UPDATE_FAILED, str(error)], *found]
        state.findings = [*access_findings, *found]
        run_state.save(params.target, state)


def _update_access(host: Host, params: Params, state: RunState) -> list[list[str]]:
    """Enforce CHAP with the present secret, whatever happens to the volumes. Return the findings."""
    try:
        settings = access.enforce_authentication(host, params)
        state.chap_stamp = access.update_secrets(host, params, state.chap_stamp)
    except SundogError as error:
        return [[params.target, findings.UPDATE_FAILED, str(error)]]
    return [[params.target, findings.MANUAL_SETTING, setting] for setting in settings]


def stop(host: Host, params: Params) -> None:
    """Record the LUNs, and delete the target and its units, so that the pool can be exported. Raises CommandFailed."""
    # Continue if the service is only disabled, as in a shutdown: its units are then offline, but keep the pool busy.
    if SERVICES[0] not in smf.read_states(host.run, SERVICES[0]):
        return
    host = with_retries(host)
    with run_state.hold_lock(params.target):
        state = run_state.load(params.target)
        target_state = comstar.list_targets(host.run).get(params.target)
        if target_state is not None:
            _abort_dead_sessions(host)
            run_change(host.run, STMFADM, "offline-target", params.target, fine=units.NOT_FOUND)
            run_change(host.run, ITADM, "delete-target", "-f", params.target, fine=units.NOT_FOUND)
        served = state.view_counts if state else {}
        own = [
            unit.guid
            for unit in comstar.read_units(host.run)
            if unit.volume and (params.covers(unit.volume) or unit.guid in served)
        ]
        # The views of an unrecorded unit are the only trace of its LUN.
        unrecorded = _record_at_stop(host, params, state, target_state == "Online", own) if own or served else []
        units.delete_units(host, unrecorded, "-k")
        units.delete_units(host, [guid for guid in own if guid not in unrecorded])
        run_state.remove(params.target)


def _abort_dead_sessions(host: Host) -> None:
    """End the sessions at the address that has just stopped. COMSTAR would wait 20 s for them to log out."""
    from sundog.solaris.net import dead_connections

    try:
        dead_connections.abort_dead_connections(host.run, PORT)
    except (SundogError, OSError) as error:
        log(f"sundog: cannot abort the connections of initiators, so the stop may take 20 s longer: {error}")


def _record_at_stop(
    host: Host, params: Params, state: RunState | None, was_online: bool, own: Sequence[str]
) -> list[str]:
    """Record the last changes, and return those of the units `own` whose LUNs may be unrecorded."""
    try:
        target = TargetUnits(host, params, state or RunState(is_started=False))
        if state is not None and state.is_started:
            if was_online:
                target.retire_deleted()
            target.record_views()
        elif state is None or params.volumes_below:
            target.record_unrecorded()
        return target.list_unrecorded() if params.volumes_below else []
    except SundogError as error:
        log(f"sundog: cannot record the LUNs of {params.target}: {error}")
        return [guid for guid in own if state is None or guid not in state.view_counts]


def is_comstar_running(host: Host) -> bool:
    """Return whether COMSTAR is running. If it is not, nothing is served."""
    instance = smf.read_states(host.run, SERVICES[0]).get(SERVICES[0])
    return instance is not None and instance.state in service.RUNNING_STATES


def probe(host: Host, params: Params) -> State:
    """Check the target and its units in COMSTAR. Two commands serve all targets of the host.

    The target has failed only if it serves nothing, because a restart would interrupt every other volume.
    """
    target_state = comstar.list_targets(host.run).get(params.target, "")
    if not target_state:
        return State(Condition.OFFLINE, msg("there is no target {target} on this host", target=params.target))
    all_units = comstar.read_units(host.run)
    registered = [unit for unit in all_units if unit.volume]
    state = run_state.load(params.target)
    served = state.view_counts if state else {}
    own = [unit for unit in registered if params.covers(unit.volume) or unit.guid in served]
    # A dataset may have no units, but a crash also leaves a target without any.
    may_be_empty = state is not None if params.volumes_below else not params.volumes
    if not any(unit.state == "Online" for unit in own) and (own or not may_be_empty):
        missing = params.volumes[0] if params.volumes else params.volumes_below
        return State(Condition.FAILED, msg("{missing} is not served", missing=missing))
    if target_state != "Online":
        return State(Condition.FAILED, msg("{target} is {state}", target=params.target, state=target_state.lower()))
    found = [[unit.volume, findings.OFFLINE, unit.guid] for unit in own if unit.state != "Online"]
    found += state.findings if state else []
    pools = params.pools()
    others = {unit.volume: unit.guid for unit in registered if unit not in own and unit.volume.split("/")[0] in pools}
    found += [[name, findings.UNCOVERED, guid] for name, guid in coverage.select_uncovered(host, others).items()]
    found += [
        [unit.file, findings.IN_FILE, unit.guid] for unit in coverage.select_stored_in_files(host, all_units, pools)
    ]
    if state is None or time.monotonic() - state.saved_at > RECORDING_GRACE_S + 2 * host.check_interval_s:
        # The volumes of an earlier release have their LUNs by position, so they need no record yet.
        unrecorded = [unit for unit in own if unit.guid not in served and (state or params.volumes_below)]
        found += [[unit.volume, findings.UNRECORDED, ""] for unit in unrecorded]
        absent = set(params.volumes or ()).difference(unit.volume for unit in own)
        found += [[name, findings.ABSENT, ""] for name in sorted(absent)]
    return State(Condition.ONLINE, msg("{target} is online", target=params.target), warning=findings.summarize(found))


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the GUIDs of the listed volumes, whether the LUNs are recorded, and who is in the site's host groups."""
    return _read_identities(host, params)


def _read_identities(host: Host, params: Params) -> dict[str, str]:
    visible = [unit for unit in comstar.read_units(host.run) if params.covers(unit.volume) and unit.view_count != 0]
    is_short_list = params.volumes is not None and len(params.volumes) <= MAX_KNOWN_VOLUMES
    identities = {identity_key(unit.volume): unit.guid for unit in visible if is_short_list}
    state = run_state.load(params.target)
    if state is not None and state.is_started and all(unit.guid in state.view_counts for unit in visible):
        identities[_target_key(params)] = RECORDED
    return {**identities, **access.describe_host_groups(host, params)}


def has_other_identity(host: Host, params: Params, known: Mapping[str, str]) -> bool:
    """Return whether there are new identities, for example because a volume was added."""
    with contextlib.suppress(SundogError):
        return not _read_identities(host, params).items() <= known.items()
    return False


def check_live_change(before: Params, after: Params, known: Mapping[str, str]) -> Problem | None:
    """Refuse to change the order of volumes whose LUNs an earlier release has taken from that order."""
    old = before.volumes or ()
    is_order_kept = (after.volumes or ())[: len(old)] == old
    if is_order_kept or _target_key(before) in known or not any(identity_key(name) in known for name in old):
        return None
    return Problem(
        msg("the LUNs of {target} are not recorded yet, so this change could renumber them", target=before.target),
        msg("try again when the group has been online for two health checks, or after a switchover"),
    )


def recover_after_boot(host: Host, params: Params) -> bool:
    """Delete a target that a crash left in the host's configuration. It would accept logins but have no volumes."""
    if is_comstar_running(host) and params.target in comstar.list_targets(host.run):
        run_change(host.run, ITADM, "delete-target", "-f", params.target, fine=units.NOT_FOUND)
    return False


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether one of the volumes is served here. A target without volumes is only left over from a crash."""
    served = comstar.list_logical_units(host.run) if is_comstar_running(host) else {}
    volume = next(filter(params.covers, served), None)
    if volume is None:
        return None
    return Activity(
        msg("volume {volume} is served by COMSTAR", volume=volume),
        f"stmfadm delete-lu {served[volume]}",
        adoptable=True,
    )


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that COMSTAR and its iSCSI target service could start, and that the names are free."""
    installed = smf.read_states(host.run, *SERVICES)
    missing: list[Problem] = [
        rate(
            CodedProblem(
                "software-missing",
                msg("this host has no {fmri}", fmri=fmri),
                msg("pkg install storage-server, or network/iscsi/target"),
            ),
            NextStart.FAILS_HERE,
        )
        for fmri in SERVICES
        if fmri not in installed
    ]
    failed = [
        service.describe_maintenance(fmri) for fmri, instance in installed.items() if instance.state == smf.MAINTENANCE
    ]
    # stmfadm lists the groups also while COMSTAR is disabled, as it is on a standby that has never run a target.
    has_groups = not missing and not failed and (params.host_groups or is_comstar_running(host))
    groups = access.group_membership_problems(host, params) if has_groups else []
    if has_groups and not groups:
        groups = access.compare_host_groups(host, params, known)
    return [*(missing or failed or groups), *access.secret_problems(params)]


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    return preflight(host, params, known)


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the volumes exist. A start serves those that are left. Raises ConfigProblem."""
    is_only_volume = len(params.volumes or ()) == 1
    with rating_errors(FailsBecauseOf(*params.volumes or ()) if is_only_volume else NextStart.MAY_FAIL):
        _require_volumes(host, params)


def _require_volumes(host: Host, params: Params) -> None:
    if params.volumes_below and not zfs.has_dataset(host.run, params.volumes_below):
        raise ConfigProblem(
            msg("this host has no dataset {dataset}", dataset=params.volumes_below),
            msg("correct its name, or: zfs create {dataset}", dataset=params.volumes_below),
        )
    volumes = params.volumes or ()
    if len(volumes) > 1 and host.run([zfs.ZFS, "list", "-H", "-o", "name", *volumes], timeout_s=zfs.QUERY_TIMEOUT_S).ok:
        return
    for volume in volumes:
        if not zfs.has_dataset(host.run, volume):
            raise ConfigProblem(
                msg("this host has no volume {volume}", volume=volume),
                msg(
                    "correct its name, or: zfs create -V SIZE {volume}; stmfadm create-lu {file}",
                    volume=volume,
                    file=volume.file,
                ),
            )
