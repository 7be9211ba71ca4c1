"""Resource type iscsi-target: volumes of the group's pool that COMSTAR serves to iSCSI initiators.

The target starts after the pool and before the address. The GUID by which an initiator identifies a disk is stored in
the volume and restored by import-lu, so the disk is the same on every host. Views are part of each host's own
configuration, so every start recreates them.
"""

import re
import time
from typing import Annotated, Mapping, NamedTuple, Optional, Sequence

from sundog.config.fields import Field, Fmri, Word, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State, accept
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource import service
from sundog.resource.parts import host_dependencies
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar, zfs
from sundog.solaris.storage.comstar import ITADM, STMFADM, run_change
from sundog.system.run import CommandFailed, CommandResult

TITLE = "iSCSI target"
EXAMPLE = "{type: iscsi-target, target: 'iqn.2026-01.com.example:shop', volumes: [shopweb/disk1]}"
SINCE = 2
METHODS_S = (300, 300)
STARTING = msg("is being brought online")
STOPPING = msg("is being taken offline")

SERVICES = ("svc:/system/stmf:default", "svc:/network/iscsi/target:default")
ALREADY_EXISTS = "already exists"
ALREADY_CONFIGURED = "already configured"
NOT_FOUND = "not found"
RETRY_DELAYS_S = (0.1, 0.2, 0.5, 1.0, *[2.0] * 20)


class LogicalUnitMismatch(SundogError):
    """The volume's GUID differs from the one that the group's initiators know."""


class IscsiName(Field):
    """The name of an initiator or a target (RFC 7143, 4.2.7), spelt as COMSTAR lists it."""

    kind = msg("the name of an iSCSI node")
    example = "iqn.2026-01.com.example:shop"

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("eui."):
            return (
                "" if re.fullmatch("[0-9A-F]{16}", text[4:]) else msg("it must have 16 upper-case hexadecimal digits")
            )
        if not text.startswith("iqn.") or text != text.lower():
            return msg("it must begin with 'iqn.' and be in lower case")
        return strangers(text, ".-:") or (msg("it is longer than 223 characters") if len(text) > 223 else "")


class TargetName(IscsiName):
    """The name of a target, which only one resource may use."""

    exclusive = "iSCSI target"
    before_address = True

    @property
    def refusal(self) -> str:
        """Apply the rule of validate_iscsi_name (libiscsit.c). stmfadm accepts an initiator name without a date."""
        if self.startswith("eui.") or re.match(r"iqn\.[0-9]{4}-(0[0-9]|1[0-2])\.", self):
            return ""
        return msg("it does not begin with 'iqn.YYYY-MM.', a year and a month")


class VolumeName(Field):
    """A volume of a pool (zfs create -V)."""

    kind = msg("the name of a volume")
    example = "shopweb/disk1"
    exclusive = "volume"

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("it is not POOL/NAME") if "/" not in text or "" in text.split("/") else strangers(text, "/_-.:")

    @property
    def file(self) -> str:
        return comstar.VOLUME_DIRECTORIES[0] + self

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        above = (self.rsplit("/", levels)[0] for levels in range(self.count("/")))
        return (*(("dataset", name) for name in above), ("pool", self.partition("/")[0]))


class SyncMode(Word):
    """A value of the ZFS property `sync`."""

    allowed = ("always", "standard")


class Params(NamedTuple):
    target: Annotated[TargetName, "the target's name, the same on every host"]
    volumes: Annotated[tuple[VolumeName, ...], "the volumes to serve, as LUNs 0, 1, …"]
    initiators: Annotated[
        Optional[tuple[IscsiName, ...]], "the initiators that may access the volumes", "every initiator"
    ] = None
    sync: Annotated[
        Optional[SyncMode],
        "`always`: a write is on disk before it is acknowledged; `standard`: it may be cached",
        "`always`",
    ] = None

    def defaults(self) -> Mapping[str, str]:
        return {"sync": "always"}


class ViewEntry(NamedTuple):
    """The host group, target group and LUN of a view, as list-view prints them."""

    hosts: str
    targets: str
    number: str


def identity_key(volume: str) -> str:
    """Return the volume's key among the group's resource identities."""
    return f"volume {volume}"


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


def in_smf(params: Params) -> Mapping[str, Mapping[str, str]]:
    return host_dependencies.stop_before(*SERVICES, *host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Import the logical units, create their views and bring the target online.

    Raises LogicalUnitMismatch, ConfigProblem, CommandFailed.
    """
    for name in SERVICES:
        service.start(host, service.Params(Fmri(name)), permit)
    host = with_retries(host)
    # Being online is not enough: when COMSTAR starts, it restores the outdated configuration that a crash left.
    online = probe(host, params).condition is Condition.ONLINE
    problems = group_membership_problems(host, params)
    if problems:
        raise ConfigProblem(problems[0].what, problems[0].remedy)
    for volume in set(params.volumes) - set(comstar.list_logical_units(host.run)):
        import_logical_unit(host, volume)
    served = comstar.list_logical_units(host.run)
    for volume in params.volumes:
        wanted = permit.known.get(identity_key(volume), "")
        if wanted and served.get(volume) != wanted:
            raise LogicalUnitMismatch(
                msg(
                    "{volume} has the GUID {served}, and the group's initiators know {wanted}",
                    volume=volume,
                    served=served.get(volume),
                    wanted=wanted,
                ),
                msg("if it was replaced on purpose: {command}", command=accept()),
            )
    set_sync(host, params)
    remove_stale_views(host, params, [served[volume] for volume in params.volumes])
    if online and all(
        set(list_views(host, served[volume]).values()) == wanted_views(params, number)
        for number, volume in enumerate(params.volumes)
    ):
        return
    run_change(host.run, ITADM, "create-target", "-n", params.target, fine=ALREADY_CONFIGURED)
    # A target can join a target group only while offline. Without a group, it would serve other targets' units.
    if comstar.list_targets(host.run).get(params.target) != "Offline":
        run_change(host.run, STMFADM, "offline-target", params.target)
    run_change(host.run, STMFADM, "create-tg", params.target, fine=ALREADY_EXISTS)
    run_change(host.run, STMFADM, "add-tg-member", "-g", params.target, params.target, fine=ALREADY_EXISTS)
    for name in params.initiators or ():
        run_change(host.run, STMFADM, "create-hg", name, fine=ALREADY_EXISTS)
        run_change(host.run, STMFADM, "add-hg-member", "-g", name, name, fine=ALREADY_EXISTS)
    for number, volume in enumerate(params.volumes):
        create_views(host, params, served[volume], number)
    run_change(host.run, STMFADM, "online-target", params.target)


def group_membership_problems(host: Host, params: Params) -> list[Problem]:
    """Check that the target and initiators are not in other COMSTAR groups.

    A name can be in only one group. Adding it to a second one also fails with "already exists", and its views would
    then expose nothing.
    """
    return [
        CodedProblem(
            "settings-invalid",
            msg(
                "{name} is in the COMSTAR group {group} on this host, but needs a group of its own",
                name=name,
                group=group,
            ),
            f"stmfadm remove-{kind}-member -g {group} {name}",
        )
        for kind, names in (("tg", (params.target,)), ("hg", params.initiators))
        if names
        for name, group in comstar.list_group_members(host.run, kind).items()
        if name in names and group != name
    ]


def import_logical_unit(host: Host, volume: VolumeName) -> None:
    try:
        run_change(host.run, STMFADM, "import-lu", volume.file)
    except CommandFailed as failed:
        failed.remedy = msg(
            "add the pool's resource to its needs; if it was never a logical unit: stmfadm create-lu {file}",
            file=volume.file,
        )
        raise


def set_sync(host: Host, params: Params) -> None:
    """Set the volumes' `sync` property, because an initiator does not resend writes that a crashed host had cached.

    Disabling the unit's write cache (wcd) would not be enough, because initiators enable it again.
    """
    wanted = params.sync or "always"
    for volume in params.volumes:
        if (
            host.run([zfs.ZFS, "get", "-H", "-o", "value", "sync", volume], timeout_s=zfs.QUERY_TIMEOUT_S).out.strip()
            != wanted
        ):
            run_change(host.run, zfs.ZFS, "set", f"sync={wanted}", volume)


def list_views(host: Host, unit: str) -> dict[str, ViewEntry]:
    """Return the unit's views by entry number. For a unit without views the command fails, and the result is empty."""
    result = host.run([STMFADM, "list-view", "-l", unit], timeout_s=comstar.QUERY_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    output = result.out
    entries = re.findall(r"View Entry: *(\d+)\s+Host group *: (.*)\s+Target group *: (.*)\s+LUN *: (.*)", output, re.I)
    return {entry: ViewEntry(*view) for entry, *view in entries}


def wanted_views(params: Params, number: int) -> set[ViewEntry]:
    return {
        ViewEntry(initiator, params.target, str(number))
        for initiator in (("All",) if params.initiators is None else params.initiators)
    }


def remove_stale_views(host: Host, params: Params, own_units: Sequence[str]) -> None:
    """Remove the target's views of other units. After a crash, a view outlives its unit and keeps its LUN in use."""
    for unit in re.findall(r"LU Name: (\w+)", run_change(host.run, STMFADM, "list-lu").out):
        for entry, view in ({} if unit in own_units else list_views(host, unit)).items():
            if view.targets == params.target:
                run_change(host.run, STMFADM, "remove-view", "-l", unit, entry)


def create_views(host: Host, params: Params, unit: str, number: int) -> None:
    """Replace the unit's views with those of the configured initiators. Views that a crash left may be outdated."""
    result = host.run([STMFADM, "list-view", "-l", unit], timeout_s=comstar.QUERY_TIMEOUT_S)
    if result.timed_out:
        raise CommandFailed(result)
    if result.ok:
        run_change(host.run, STMFADM, "remove-view", "-l", unit, "-a")
    for initiator in ("",) if params.initiators is None else params.initiators:
        run_change(
            host.run,
            STMFADM,
            "add-view",
            "-n",
            str(number),
            "-t",
            params.target,
            *(["-h", initiator] if initiator else []),
            unit,
        )


def stop(host: Host, params: Params) -> None:
    """Delete the target and then its logical units, so that the pool can be exported. Raises CommandFailed."""
    # Continue if the service is only disabled, as in a shutdown: its units are then offline, but keep the pool busy.
    if SERVICES[0] not in smf.read_states(host.run, SERVICES[0]):
        return
    host = with_retries(host)
    if params.target in comstar.list_targets(host.run):
        run_change(host.run, STMFADM, "offline-target", params.target, fine=NOT_FOUND)
        run_change(host.run, ITADM, "delete-target", "-f", params.target, fine=NOT_FOUND)
    served = comstar.list_logical_units(host.run)
    for volume in params.volumes:
        if volume in served:
            run_change(host.run, STMFADM, "delete-lu", served[volume], fine=NOT_FOUND)


def is_comstar_running(host: Host) -> bool:
    """Return whether COMSTAR is running. If it is not, nothing is served."""
    instance = smf.read_states(host.run, SERVICES[0]).get(SERVICES[0])
    return instance is not None and instance.state in service.RUNNING_STATES


def probe(host: Host, params: Params) -> State:
    """Check the target and its units in COMSTAR. Two commands serve all targets of the host."""
    state = comstar.list_targets(host.run).get(params.target, "")
    if not state:
        return State(Condition.OFFLINE, msg("there is no target {target} on this host", target=params.target))
    served = comstar.list_logical_units(host.run, online=True)
    missing = [volume for volume in params.volumes if volume not in served]
    if state != "Online" or missing:
        return State(
            Condition.FAILED,
            msg("{missing} is not served", missing=missing[0])
            if missing
            else msg("{target} is {state}", target=params.target, state=state.lower()),
        )
    return State(Condition.ONLINE, msg("{target} is online", target=params.target))


def known(host: Host, params: Params) -> dict[str, str]:
    """Return the GUIDs by which initiators identify the volumes."""
    served = comstar.list_logical_units(host.run)
    return {identity_key(volume): served[volume] for volume in params.volumes if volume in served}


def came_up(host: Host, params: Params) -> bool:
    """Delete a target that a crash left in the host's configuration. It would accept logins but have no volumes."""
    if is_comstar_running(host) and params.target in comstar.list_targets(host.run):
        run_change(host.run, ITADM, "delete-target", "-f", params.target, fine=NOT_FOUND)
    return False


def activity(host: Host, params: Params, known: Mapping[str, str]) -> Optional[Activity]:
    """Detect whether one of the volumes is served here. A target without volumes is only left over from a crash."""
    served = comstar.list_logical_units(host.run) if is_comstar_running(host) else {}
    volume = next((name for name in params.volumes if name in served), None)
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
        CodedProblem(
            "software-missing",
            msg("this host has no {fmri}", fmri=fmri),
            msg("pkg install storage-server, or network/iscsi/target"),
        )
        for fmri in SERVICES
        if fmri not in installed
    ]
    failed = [service.describe_maintenance(fmri) for fmri, one in installed.items() if one.state == smf.MAINTENANCE]
    return missing or failed or (group_membership_problems(host, params) if is_comstar_running(host) else [])


def prerequisites(host: Host, params: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    return preflight(host, params, known)


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the volumes exist. Raises ConfigProblem."""
    for volume in params.volumes:
        if not zfs.has_dataset(host.run, volume):
            raise ConfigProblem(
                msg("this host has no volume {volume}", volume=volume),
                msg(
                    "correct its name, or: zfs create -V SIZE {volume}; stmfadm create-lu {file}",
                    volume=volume,
                    file=volume.file,
                ),
            )
