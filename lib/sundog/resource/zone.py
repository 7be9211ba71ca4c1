"""Resource type zone: a non-global zone that moves with its pool.

The zone's zonecfg file is distributed with the cluster's configuration (parts/_zone/host_config.py).
"""

import contextlib
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Annotated, NamedTuple

from sundog import fmris, polling
from sundog.config.fields import ZoneName
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import BOOT_PREFIX, CARRIED, STOPPING_PREFIX, Activity, Condition, Permit, Problem, State
from sundog.messages import msg, text_of
from sundog.platforms._ratings import FailsBecauseOf, NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies
from sundog.resource.parts._file_comparison import KEY_PATH
from sundog.resource.parts._lost_links import describe_lost_link
from sundog.resource.parts._zone import zone_edits, zone_file, zone_update, zone_vnic_cleanup
from sundog.resource.parts._zone.guest_files import list_guest_files
from sundog.resource.parts._zone.host_config import (
    accept_brand_changes,
    adopt_config,
    autoboot_error,
    config_path,
    config_versions,
    configure_zone,
    copy_path,
    has_config_changed,
    has_file_changed,
    mismatch_problem,
    read_config,
    remove_revoked_admins,
    save_baseline,
    try_file,
)
from sundog.resource.parts._zone.zone_attach import (
    ATTACH_TIMEOUT_S,
    MARK_TIMEOUT_S,
    attach_zone,
    has_files,
    not_installed_error,
    release_zone,
)
from sundog.resource.parts._zone.zone_file import ZoneFile
from sundog.resource.parts._zone.zone_summary import summarise_file as summarise_file
from sundog.solaris.host import Host
from sundog.solaris.os_release import is_solaris
from sundog.solaris.zone import _core_packages, brands, halt_detection, root_datasets, zones
from sundog.solaris.zone._root_descendants import can_detach
from sundog.solaris.zone.brands import Brand, get_brand
from sundog.solaris.zone.zones import ZoneFailed
from sundog.system import lock
from sundog.system._answers import require_end
from sundog.system._zone_selector import select_zones
from sundog.system.log import log
from sundog.system.prefetch import Query
from sundog.system.run import CommandFailed, CommandNotRun, CommandResult

TITLE = "zone"
DRILL_ROLE = "zone"
EXAMPLE = "{type: zone, zone: web1, config: zones/web1.cfg}"
METHOD_TIMEOUTS_S = (2400, 1800)
RECOVERY_ROLE = "container"
STARTING_TEXT = msg("is booting")
STOPPING_TEXT = msg("is shutting down")

LOCK_DIR = "/var/run/sundog"
BRANDS_DIR = "/usr/lib/brand"
DLADM_DIR = "/etc/dladm"  # illumos replaces a file there at each persistent change of a link
PKILL = "/usr/bin/pkill"
BOOT_TIMEOUT_S = 300.0
HALT_TIMEOUT_S = 120.0
#: zoneadmd waits for a zone to shut down for this service's stop/timeout_seconds (zone_wait_shutdown). The second
#: constant is the default of that property.
ZONES_SERVICE = "svc:/system/zones:default"
DEFAULT_ZONES_STOP_TIMEOUT_S = 100
#: Together with the halt that may follow, this fits in the timeout of the stop method.
MAX_SHUTDOWN_S = 420.0
POLL_INTERVAL_S = 0.5
#: The same delays as for a busy pool.
BUSY_RETRY_DELAYS_S = (0.05, 0.1, 0.2, 0.4, 0.8, 1.6, 2.0, 2.0, 2.0, 2.0)
#: A zone is unavailable (Solaris 11.4) if this host crashed while it ran the zone, and booted without the pool.
INACTIVE_STATES = ("configured", "installed", "unavailable")
#: A zone passes through these states when it reboots or is halted.
TRANSIENT_STATES = ("ready", "shutting_down", "down")
MULTI_USER = "svc:/milestone/multi-user:default"
#: For each zone, its file and the modification times at the last call of `has_outdated_identities`.
_last_inputs: dict[str, tuple[str, list[float]]] = {}


class Params(NamedTuple):
    zone: Annotated[ZoneName, "the zone's name"]
    config: Annotated[ZoneFile, "a file of zonecfg subcommands, which is distributed with the configuration"]


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """On Solaris 11.4, each zone also has an instance of its own, whose stop shuts the zone down.

    Not every zone name is valid in an FMRI. One begins with a letter, and has no dot on illumos (uu_ident.c), which is
    the system without the brand "solaris".
    """
    allows_dots = os.path.isdir(os.path.join(BRANDS_DIR, "solaris"))
    is_valid = params.zone[0].isalpha() and (allows_dots or "." not in params.zone)
    own_instance = [f"svc:/system/zones/zone:{params.zone}"] if is_valid else []
    return host_dependencies.stop_before(ZONES_SERVICE, *own_instance, *host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Configure, attach and boot the zone, skipping the steps that are already done.

    Raises ConfigProblem, ZoneNotInstalled, ZoneFailed, ZoneRootAmbiguous.
    """
    with zone_lock(params.zone, wait=True), host.prefetching(*first_queries(params)) as prefetched:
        bring_up(prefetched, params, permit)


def first_queries(params: Params) -> list[Query]:
    """Return the queries with which the start of a zone that is configured and detached begins."""
    text = read_config(params) or ""
    path = zone_file.zonepath(params.zone, text)
    if not path.startswith("/") or not get_brand(zone_file.global_properties(text).get("brand", "")).roots:
        return []
    return [zones.list_zones, lambda run: root_datasets.find_datasets(run, path)]


def zone_lock(zone: str, wait: bool) -> AbstractContextManager[bool]:
    """Return the lock that keeps a zone's configuration from being deleted during a start.

    The context yields whether the caller may proceed. A full /var/run does not fail a start.
    """
    return lock.exclusive_lock(f"{LOCK_DIR}/zone.{zone}.lock", wait)


def bring_up(host: Host, params: Params, permit: Permit) -> None:
    existing = zones.list_zones(host.run).get(params.zone)
    state = existing.state if existing is not None else "configured"
    problem = mismatch_problem(params, existing)
    if problem is not None:
        raise ConfigProblem(problem.what, problem.remedy)
    if existing is not None and state == "running":
        adopt_config(host, params)
        _adopt_root(host, params, existing)
        return
    if existing is not None and state == "installed" and (has_config_changed(params) or needs_reattach(host, existing)):
        state = release_zone(host, params.zone, get_brand(existing.brand))
    if state == "unavailable" and has_config_changed(params):
        # Its configuration can only be deleted when it is detached (zonecfg(8)).
        attach_zone(host, params.zone, permit)
        zones.run_zoneadm(host.run, params.zone, "detach", timeout_s=ATTACH_TIMEOUT_S)
        state = "configured"
    is_reconfigured = has_config_changed(params)
    if state == "configured":
        configure_zone(host, params, existing)
    if state not in (*INACTIVE_STATES, "ready"):
        raise ZoneFailed(msg("zone {zone} is {state}", zone=params.zone, state=state), state_remedy(params.zone, state))
    with accept_brand_changes(host, params.zone, copy_path(params.zone)), _explaining_failure(host, params):
        if state in ("configured", "unavailable"):
            _attach_and_update(host, params, permit, None if is_reconfigured else existing)
        zones.run_zoneadm(host.run, params.zone, "boot", timeout_s=BOOT_TIMEOUT_S)


@contextlib.contextmanager
def _explaining_failure(host: Host, params: Params) -> Iterator[None]:
    """Replace an error of zoneadm by its cause, if that can be found. The log keeps the output."""
    try:
        yield
    except ZoneFailed as failed:
        from sundog.resource.parts._zone import zone_next_start

        cause = zone_next_start.explain_failed_boot(host.run, params.zone, read_config(params) or "")
        if cause is None:
            raise
        log(f"sundog: {failed}")
        raise cause from None


def _attach_and_update(host: Host, params: Params, permit: Permit, existing: zones.Zone | None) -> None:
    zone = existing or zones.list_zones(host.run)[params.zone]
    zone_update.undo_unfinished(host.run, zone.path)
    attach_zone(host, params.zone, permit, zone)
    zone_update.apply_download(host.run, params.zone, zone.path)


def can_update(params: Params, files: Mapping[str, str]) -> bool:
    """OmniOS names its templates after their brands. The brand of any other template is known only on a host."""
    text = files.get(params.config, "")
    template = zone_file.template(text)
    brand = zone_file.global_properties(text).get("brand") or (template if template in brands.BRANDS else "")
    return not brand or zone_update.is_updated_by_host(brand)


def prepare_update(host: Host, params: Params) -> bool:
    existing = zones.list_zones(host.run).get(params.zone)
    if existing is None or existing.state != "running":
        raise SundogError(
            msg("zone {zone} is not running", zone=params.zone), msg("run the command on the node that runs the zone")
        )
    return zone_update.is_updated_by_host(existing.brand) and zone_update.download(host.run, params.zone, existing.path)


def finish_update(host: Host, params: Params) -> None:
    zone_update.finish(params.zone)


def _adopt_root(host: Host, params: Params, existing: zones.Zone) -> None:
    """Record the root on which the zone runs, as an attach does. An error must not stop the running zone.

    Every update of the host has left another active root, and after a crash no other host could choose among them.
    """
    try:
        if get_brand(existing.brand).roots:
            root_datasets.record_mounted_root(host.run, existing.path)
    except SundogError as error:
        log(f"sundog: cannot record the root of zone {params.zone}: {error}")


def state_remedy(zone: str, state: str) -> str:
    """Return the remedy for a state in which the cluster cannot use a zone.

    An incomplete zone cannot be halted (zoneadmd.c).
    """
    if state == "incomplete":
        return msg(
            "if its install was interrupted: zoneadm -z {zone} uninstall -F, which deletes its files, and install it",
            zone=zone,
        )
    return msg("zoneadm -z {zone} halt; uninstall would delete its files", zone=zone)


def needs_reattach(host: Host, existing: zones.Zone) -> bool:
    """Return whether an installed zone that a crash left here must be attached again.

    Another host may have run the zone since, and only an attach finds its newest root.
    """
    rules = get_brand(existing.brand)
    return (
        rules.mark_args == get_brand("solaris").mark_args
        or rules.roots
        and bool(root_datasets.list_roots(host.run, existing.path))
    )


def stop(host: Host, params: Params) -> None:
    """Shut the zone down, halt it if that times out, and detach it. Raises ZoneFailed with any blocking processes."""
    existing = zones.list_zones(host.run).get(params.zone)
    if existing is not None and existing.state not in ("configured", "unavailable", "incomplete"):
        take_down(host, params, existing)
    zone_vnic_cleanup.delete_vnics(host, params.zone, config_versions(params))


def take_down(host: Host, params: Params, existing: zones.Zone) -> None:
    rules = get_brand(existing.brand)
    is_halted = shut_down(host, params.zone, rules) if existing.state == "running" else existing.state == "installed"
    empty = rules.files and not has_files(existing.path)
    # A zone counts as installed before its brand's last script has ended (zoneadmd.c). A halt waits for that script.
    if not is_halted or halt_detection.may_run_brand_script(host, params.zone):
        try:
            retry_while_busy(host, params, existing.path, "halt", HALT_TIMEOUT_S)
        except ZoneFailed:
            if is_up(host, params.zone):
                raise
    if empty or rules.roots and not can_detach(host.run, existing.path):
        release_zone(host, params.zone, rules)
        return
    try:
        retry_while_busy(host, params, existing.path, "detach", ATTACH_TIMEOUT_S)
    except ZoneFailed as failed:
        if failed.is_busy or is_up(host, params.zone):
            raise
        # A detach writes to the zone's pool, which may be full. The next owner can attach the zone without it.
        release_zone(host, params.zone, rules)


def shut_down(host: Host, zone: str, rules: Brand) -> bool:
    """Give the zone time to shut down, even if its shutdown was started elsewhere. Return whether zoneadm succeeded.

    After that time the caller may halt it, because the group must be able to move.
    """
    from sundog.resource.parts._zone.zone_shutdown_retry import repeating_lost_requests

    service_timeout_s = zones_stop_timeout_s(host)
    timeout_s = min(rules.stop_timeout_s + max(service_timeout_s - DEFAULT_ZONES_STOP_TIMEOUT_S, 0), MAX_SHUTDOWN_S)
    deadline = time.monotonic() + timeout_s * host.stretch
    try:
        with repeating_lost_requests(host.run, zone) if rules.smf else contextlib.nullcontext():
            zones.run_zoneadm(host.run, zone, "shutdown", timeout_s=timeout_s)
        return True
    except ZoneFailed as failed:
        # svc:/system/zones shuts all zones down with the host. If its timeout is 0, zoneadmd does not wait at all.
        if failed.is_shutting_down or not service_timeout_s:
            polling.wait_until(lambda: not is_up(host, zone), polling.time_left(deadline), POLL_INTERVAL_S)
    if rules.vm_process and is_up(host, zone) and (selector := select_zones(host.run, [zone])):
        host.run([PKILL, "-KILL", "-z", selector, rules.vm_process], timeout_s=MARK_TIMEOUT_S)
    return False


def zones_stop_timeout_s(host: Host) -> int:
    """Return this host's timeout for a zone's shutdown, which an administrator may have raised for databases."""
    from sundog.solaris import smf

    try:
        output = smf.read_property(host.run, ZONES_SERVICE, "stop/timeout_seconds")
    except SundogError:
        output = ""
    return int(output) if output.isdigit() else DEFAULT_ZONES_STOP_TIMEOUT_S


def is_up(host: Host, zone: str) -> bool:
    existing = zones.list_zones(host.run).get(zone)
    return existing is not None and existing.state not in INACTIVE_STATES


def is_inactive(zone: str, existing: zones.Zone | None) -> bool:
    """Return whether the zone is neither up nor booting here. A booting zone counts as installed until it is ready.

    This only guards the VNICs of OmniOS. On Solaris, a zoneadmd is no sign of a boot (solaris/zone/halt_detection.py).
    """
    return existing is None or existing.state in INACTIVE_STATES and not zones.has_zoneadmd(zone)


def retry_while_busy(host: Host, params: Params, path: str, command: str, timeout_s: float) -> None:
    """Run a zoneadm command, and retry while the zone is busy: processes that were just signalled may still exist."""
    for pause_s in (*BUSY_RETRY_DELAYS_S, None):
        try:
            zones.run_zoneadm(host.run, params.zone, command, timeout_s=timeout_s)
            return
        except ZoneFailed as failed:
            if pause_s is None:
                from sundog.resource.parts import _storage_holders, _zone_holders, stop_blockers

                mountpoints = _storage_holders.select_trusted(host, _zone_holders.list_mountpoints(host, path))
                failed.what += stop_blockers.format_blocking_processes(host, mountpoints)
            if pause_s is None or not failed.is_busy:
                raise
        time.sleep(pause_s)


def stop_directly(host: Host, params: Params, fmri: str) -> None:
    """Stop the zone normally. The only process of the instance is the zone's own zoneadmd."""
    stop(host, params)


def recover_after_boot(host: Host, params: Params) -> bool:
    """Clean up after a crash, and return False, because a zone never boots with the host.

    On illumos, a host that crashed with the zone still shows it as installed, which makes `pkg update` fail.
    """
    existing = zones.list_zones(host.run).get(params.zone)
    if is_inactive(params.zone, existing):
        zone_vnic_cleanup.delete_vnics(host, params.zone, config_versions(params))
    if (
        existing is not None
        and existing.state == "installed"
        and get_brand(existing.brand).files
        and not has_files(existing.path)
    ):
        release_zone(host, params.zone, get_brand(existing.brand))
    return False


def clean_up_standby(host: Host, params: Params) -> None:
    """Delete the VNICs that the zone has left here, and reconfigure the zone if its administrators have changed.

    zonecfg(8) stores their authorisations on the host.
    """
    text = read_config(params)
    previous = zone_file.read_text(copy_path(params.zone))
    new_admins = text is not None and previous is not None and zone_file.admins(text) != zone_file.admins(previous)
    if not new_admins and not zone_vnic_cleanup.find_vnics(host, params.zone, config_versions(params)):
        return
    with zone_lock(params.zone, wait=False) as has_lock:
        if not has_lock:
            return
        existing = zones.list_zones(host.run).get(params.zone)
        if is_inactive(params.zone, existing):
            zone_vnic_cleanup.delete_vnics(host, params.zone, config_versions(params))
        if new_admins and existing is not None and existing.state == "configured":
            configure_zone(host, params, existing)
            save_baseline(host, params.zone, copy_path(params.zone))
        elif new_admins and existing is not None and is_inactive(params.zone, existing):
            remove_revoked_admins(host, params, existing)


def prepare_standby(host: Host, params: Params, known: Mapping[str, str]) -> None:
    """Configure the zone on a standby that has never had it, as a switchover away from this host would leave it.

    This waits until the zone has run in the cluster, because an operator may configure it by hand to install it.
    """
    from sundog.resource.parts._zone import zone_requirements

    copy = copy_path(params.zone)
    if zone_requirements.identity_key(params.zone) not in known or zones.read_config_xml(params.zone):
        return
    with zone_lock(params.zone, wait=False) as has_lock:
        if has_lock and not os.path.exists(copy) and params.zone not in zones.list_zones(host.run):
            configure_zone(host, params, None)
            save_baseline(host, params.zone, copy)


def probe(host: Host, params: Params) -> State:
    """Check that the zone is running, and that its SMF runs its services. On illumos, two commands serve all zones."""
    from sundog.solaris.zone.services import SINGLE_USER

    existing = zones.list_zones(host.run).get(params.zone)
    if existing is not None and existing.state == "installed" and not halt_detection.has_halted(host, params.zone):
        return State(Condition.UNKNOWN, msg("zone {zone} is halted or rebooting", zone=params.zone))
    if existing is None or existing.state in INACTIVE_STATES:
        state = existing.state if existing else msg("not configured")
        return State(Condition.OFFLINE, msg("zone {zone} is not running ({state})", zone=params.zone, state=state))
    if existing.state in TRANSIENT_STATES:
        return State(Condition.UNKNOWN, msg("zone {zone} is {state}", zone=params.zone, state=existing.state))
    if existing.state != "running":
        return State(Condition.FAILED, msg("zone {zone} is {state}", zone=params.zone, state=existing.state))
    if existing.brand == "solaris-kz" and (stopped := halt_detection.read_stopped_kernel_state(host, params.zone)):
        # A halt would lose the crash dump, or end an administrator's session in the debugger.
        detail = msg(
            "the kernel of zone {zone} has stopped ({state}): zlogin -C {zone}", zone=params.zone, state=stopped
        )
        return State(Condition.ONLINE, existing.state).as_unavailable("not-ready", detail)
    try:
        milestone = read_lowered_milestone(host, params.zone) if get_brand(existing.brand).smf else ""
    except (CommandFailed, CommandNotRun):
        # One command serves all zones, so its timeout is no reason to restart this one.
        unchecked = msg(
            "the services of zone {zone} could not be checked in time: zlogin {zone} svcs", zone=params.zone
        )
        return State(Condition.ONLINE, existing.state, warning=unchecked)
    if milestone == SINGLE_USER:  # a restart would interrupt the work of the zone's administrator
        detail = msg(
            "zone {zone} is in single-user mode; after the work there, run 'zlogin {zone} svcadm milestone all'",
            zone=params.zone,
        )
        return State(Condition.ONLINE, existing.state).as_unavailable("not-ready", detail)
    if milestone:
        return State(
            Condition.FAILED,
            msg(
                "zone {zone} runs without its services: {multi_user} is disabled in it",
                zone=params.zone,
                multi_user=MULTI_USER,
            ),
        )
    with contextlib.suppress(CommandFailed, CommandNotRun):  # that is no reason to doubt the zone
        links = _read_links(host, params)
        if links and all(links.values()):
            return describe_lost_link(
                msg("zone {zone} has no link on {links}", zone=params.zone, links=", ".join(links))
            )
    return State(Condition.ONLINE, existing.state, warning=_describe_waiting_change(host, params))


def _describe_waiting_change(host: Host, params: Params) -> str:
    """Return a warning if the zone runs with an earlier version of its file, or else ""."""
    if not has_file_changed(params):
        return ""
    _, group, resource = fmris.split_fmri(host.fmri)
    return msg(
        "a change of {config} waits for the next boot of zone {zone} by the cluster: sundog resource restart {name}",
        config=params.config.removeprefix(f"{CARRIED}/"),
        zone=params.zone,
        name=f"{group}.{resource}",
    )


def read_lowered_milestone(host: Host, zone: str) -> str:
    """Return the milestone below multi-user to which the zone was taken, as by `init s`, or else "".

    A configured boot milestone does not count. Raises CommandFailed, CommandNotRun.
    """
    from sundog.solaris import smf
    from sundog.solaris.zone import services

    def run(argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        return require_end(host.run(argv, timeout_s=timeout_s))

    is_disabled = services.read_state(run, zone, MULTI_USER) == smf.DISABLED
    milestone = services.temporary_milestone(run, zone) if is_disabled else ""
    return "" if milestone == "all" else milestone


def run_secondary_check(host: Host, params: Params) -> State:
    """Query the zone's own SMF, for the case that the probe gave no result. Without an SMF, watch the zone's state."""
    from sundog.solaris.zone import services

    text = zone_file.read_text(config_path(params)) or ""
    if not get_brand(zone_file.global_properties(text).get("brand", "")).smf:
        if halt_detection.stays_halted(host, params.zone):  # an open console keeps its zoneadmd
            return State(Condition.OFFLINE, msg("zone {zone} is not running", zone=params.zone))
        return State(Condition.UNKNOWN, msg("a zone of this brand has no SMF to query"))
    responding = services.is_responding(host.run, params.zone)
    if responding is None:
        return State(Condition.UNKNOWN, msg("svcs could not be run for zone {zone}", zone=params.zone))
    if responding:
        return State(Condition.ONLINE, msg("its svc.configd responds"))
    return State(Condition.FAILED, msg("zone {zone} does not respond: zlogin {zone} svcs", zone=params.zone))


def list_holders(host: Host, params: Params) -> list[str]:
    """Describe the processes of the global zone that use the zone's files."""
    from sundog.resource.parts import _zone_holders

    existing = zones.list_zones(host.run).get(params.zone)
    return [] if existing is None else _zone_holders.describe_holders(host, existing.path)


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders, _zone_holders

    existing = zones.list_zones(host.run).get(params.zone)
    mountpoints = _zone_holders.list_mountpoints(host, existing.path) if existing else []
    return _storage_holders.end_file_users(host, mountpoints)


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount, _zone_holders

    yield from _zone_holders.finish_halt(host, params.zone)
    existing = zones.list_zones(host.run).get(params.zone)
    if existing is not None:
        yield from _forced_unmount.unmount_zone_root(host, existing.path)


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the zone's requirements of a host and its ID, if the zone runs here."""
    from sundog.resource.parts._zone import zone_requirements

    existing = zones.list_zones(host.run).get(params.zone)
    if existing is None or existing.state != "running":
        return {}
    return {
        zone_requirements.identity_key(params.zone): zone_requirements.describe_requirements(
            host, existing, zone_file.read_text(config_path(params)) or ""
        ),
        BOOT_PREFIX + params.zone: str(zones.read_running_id(host.run, params.zone)),
    }


def has_other_identity(host: Host, params: Params, known: Mapping[str, str]) -> bool:
    """Return whether the zone has rebooted. This shares its commands with the probe.

    The zone's servers are then started, so a boot counts only once its SMF shows whether it is for single-user mode.
    """
    from sundog.solaris.zone import services

    if known.get(BOOT_PREFIX + params.zone) == str(zones.read_running_id(host.run, params.zone)):
        return False
    existing = zones.list_zones(host.run).get(params.zone)
    if existing is None or not get_brand(existing.brand).smf:
        return True
    return services.read_state(host.run, params.zone, MULTI_USER) not in ("", "uninitialized")


def has_outdated_identities(host: Host, params: Params) -> bool:
    """Return whether a file has changed from which `known` is derived. This runs no command."""
    text = zone_file.read_text(config_path(params)) or ""
    files = [guest_file.path for guest_file in list_guest_files(zone_file.zone_resources(text))]
    record = _core_packages.record_path(zone_file.zonepath(params.zone, text))
    paths = (DLADM_DIR, record, *files, *([KEY_PATH] if files else []))
    times = [os.path.getmtime(path) for path in paths if os.path.exists(path)]
    previous = _last_inputs.get(params.zone)
    _last_inputs[params.zone] = (text, times)
    return previous not in (None, (text, times))


def list_provided_objects(host: Host, params: Params) -> dict[str, str]:
    """Return the ip-type that the zone would have here, which decides what its address needs of the host."""
    from sundog.resource.parts._zone import zone_address

    existing = zones.list_zones(host.run).get(params.zone)
    text = read_config(params) or ""
    ip_type = existing.ip if existing is not None and not has_config_changed(params) else zone_file.ip_type(text)
    ip_type = ip_type or zones.template_ip_type(zone_file.template(text))
    return {zone_address.ip_type_key(params.zone): ip_type or ("exclusive" if is_solaris(host.run) else "shared")}


def list_down_links(host: Host, params: Params) -> list[str]:
    """Return the datalinks of this host that the zone may use and that are down. Raises CommandFailed."""
    return [name for name, is_down in _read_links(host, params).items() if is_down]


def _read_links(host: Host, params: Params) -> dict[str, bool]:
    """Return, for each datalink of this host that the zone may use, whether it is down.

    With `lower-link=auto`, that is the link below each anet of a running zone, and else any physical link or
    aggregation. While one of those is up, the ones without an IP interface count as spare ports.
    """
    from sundog.solaris.net import ipadm
    from sundog.solaris.net._link_states import is_down, list_links

    text = zone_file.read_text(config_path(params)) or ""
    wanted = zone_file.links(text)
    is_automatic = zone_file.has_automatic_link(text) or (zone_file.has_template_network(text) and is_solaris(host.run))
    present = list_links(host) if wanted or is_automatic else {}
    below_anets = [link.over for name, link in present.items() if name.startswith(f"{params.zone}/")]
    if is_automatic and below_anets:
        wanted += below_anets
    elif is_automatic:
        ports = [name for name, link in present.items() if link.kind in ("phys", "aggr")]
        if any(present[name].state == "up" for name in ports):
            interfaces = ipadm.list_interfaces(host.run)
            ports = [name for name in ports if interfaces.get(name, "disabled") != "disabled"]
        wanted += ports
    return {name: is_down(present, name) for name in wanted}


def check_static_prerequisites(params: Params, files: Mapping[str, str]) -> list[Problem]:
    problem = brand_problem(params.zone, files.get(params.config, ""))
    return [problem] if problem is not None else []


def check_host_prerequisites(
    host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]
) -> list[Problem]:
    """Check the zone's new file, the datalinks that it names, and any manually created zone of the same name."""
    from sundog.config._next_boot import has_comment
    from sundog.resource.parts._zone import zone_requirements

    text = zone_file.normalize(files[params.config])
    existing = zones.list_zones(host.run).get(params.zone)
    links = [link for link in zone_file.links(text) if zone_requirements.link_key(link) not in known]
    problems: list[Problem] = [
        CodedProblem("settings-invalid", msg("zone {zone}: {what}", zone=params.zone, what=what), remedy)
        for what, remedy in zone_file.find_errors(text)
    ]
    is_shared_ip = zone_file.ip_type(text) == "shared"
    problems += zone_requirements.missing_link_problems(host, params.zone, links, known, is_shared_ip)
    if not problems and existing is not None and existing.state == "running" and has_comment(text):
        problems += try_file(host, params.zone, text)
    if existing is not None and zone_file.read_text(copy_path(params.zone)) is None:
        problems += filter(None, [zone_file.mismatch_problem(params.zone, text, existing)])
    if (
        not zone_file.zonepath(params.zone, text)
        and zone_file.template(text).startswith("SUNW")
        and not is_solaris(host.run)
    ):
        problems.append(
            CodedProblem(
                "settings-invalid",
                msg("zone {zone}: its file sets no zonepath, which illumos requires", zone=params.zone),
                zone_file.EXPORT_REMEDY,
            )
        )
    return problems


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the zone has been installed at the zonepath in its file. Raises ZoneNotInstalled."""
    text = zone_file.normalize(files[params.config])
    path = zone_file.zonepath(params.zone, text)
    if (
        path.startswith("/")
        and "%" not in path
        and get_brand(zone_file.global_properties(text).get("brand", "")).files
        and not has_files(path)
    ):
        raise rate(not_installed_error(params.zone, path, None), FailsBecauseOf(path))


def brand_problem(zone: str, text: str) -> Problem | None:
    """Return a problem if the brand in the zone's file is not installed. A plain `create` uses the host's default."""
    name = zone_file.global_properties(text).get("brand", "")
    if not name or not os.path.isdir(BRANDS_DIR) or os.path.isdir(os.path.join(BRANDS_DIR, name)):
        return None
    return rate(
        CodedProblem(
            "software-missing",
            msg("zone {zone}: this host has no brand {name}", zone=zone, name=name),
            msg("find its package with 'pkg list -a \"*brand*\"', then run 'pkg install'"),
        ),
        NextStart.FAILS_HERE,
    )


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the zone is up or in transition here. Another zone with the same name does not count."""
    existing = zones.list_zones(host.run).get(params.zone)
    if (
        existing is None
        or existing.state in (*INACTIVE_STATES, "incomplete")
        or mismatch_problem(params, existing) is not None
    ):
        return None
    return Activity(
        msg("zone {zone} is {state}", zone=params.zone, state=existing.state),
        f"zoneadm -z {params.zone} halt",
        adoptable=existing.state == "running",
    )


def _list_freed_vnics(host: Host, known: Mapping[str, str]) -> list[str]:
    """Return the VNICs that a configuration change deletes before it starts anything, as when it renames a zone."""
    stopping = [key.removeprefix(STOPPING_PREFIX).partition(" ") for key in known if key.startswith(STOPPING_PREFIX)]
    return [
        *(name for kind, _, name in stopping if kind == "vnic"),
        *(
            vnic
            for kind, _, name in stopping
            if kind == "zone"
            for vnic in zone_vnic_cleanup.find_vnics(host, name, ())
        ),
    ]


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that the zone could be configured and attached here, and that the host will not boot it by itself."""
    from sundog.resource.parts._zone import zone_requirements

    text = zone_file.read_text(config_path(params))
    if text is None:
        return [
            CodedProblem(
                "file-missing",
                msg("zone {zone}: {config_path} does not exist", zone=params.zone, config_path=config_path(params)),
                msg("run 'sundog apply' again"),
            )
        ]
    problems: list[Problem] = []
    existing = zones.list_zones(host.run).get(params.zone)
    is_idle = existing is not None and existing.state != "running"  # a start turns a running zone's autoboot off
    if zone_file.sets_autoboot(text) or is_idle and zones.has_autoboot(host.run, params.zone):
        refused = autoboot_error(params.zone)
        problems.append(CodedProblem("starts-outside-cluster", refused.what, refused.remedy))
    problems += [
        problem
        for problem in (brand_problem(params.zone, text), mismatch_problem(params, existing))
        if problem is not None
    ]
    if not problems:  # it can be configured here, so the attach comes next
        parent = zone_requirements.parent_problem(host, params.zone, known, text)
        problems += [parent] if parent is not None else []
    problems += zone_requirements.requirement_problems(host, params.zone, known, text)
    if is_inactive(params.zone, existing):
        versions = config_versions(params)
        problems += zone_vnic_cleanup.leftover_problems(host, params.zone, versions, _list_freed_vnics(host, known))
    if existing is not None and existing.state not in INACTIVE_STATES:
        problems.append(
            CodedProblem(
                "active-here",
                msg(
                    "zone {zone} is {state} here although its group does not run here",
                    zone=params.zone,
                    state=existing.state,
                ),
                state_remedy(params.zone, existing.state),
            )
        )
    return problems


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    from sundog.resource.parts._zone import zone_next_start

    text = read_config(params) or ""
    return zone_next_start.find_problems(host, params.zone, text, known)


def read_edit(host: Host, params: Params, discarded: str = "") -> zone_edits.ZoneEdit:
    """Return this host's newest change with zonecfg, after dropping the one with the text `discarded`.

    Raises SundogError, also during a start, when the brand may write to the configuration.
    """
    with zone_lock(params.zone, wait=False) as has_lock:
        if not has_lock:
            raise SundogError(msg("zone {zone} is being started or configured", zone=params.zone), msg("try again"))
        try:
            if discarded:
                zone_edits.discard_edit(host, params, discarded)
            return zone_edits.read_edit(host, params)
        except OSError as error:
            raise SundogError(msg("zone {zone}: {what}", zone=params.zone, what=text_of(error))) from error
