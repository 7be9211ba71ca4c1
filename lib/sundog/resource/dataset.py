"""Resource type dataset: one ZFS file system, mounted in dependency order instead of at import, with its own quota.

canmount=noauto keeps the import from mounting the dataset. Its descendants are mounted and unmounted with it. A missing
dataset is not created, because an empty file system in place of a database would be worse than none.
"""

import time
from collections.abc import Iterator, Mapping
from typing import Annotated, NamedTuple

from sundog.config.fields import Field, Size, strangers
from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, rate, rating_errors
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies, mount_operations, stop_blockers
from sundog.resource.parts._pool import blocked_mounts, pool_mount_check, pool_mounting
from sundog.resource.parts.mount_operations import Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab, zfs, zpool
from sundog.solaris.storage._listing import read_listing
from sundog.system.log import log
from sundog.system.run import CommandFailed

TITLE = "ZFS dataset"
DRILL_ROLE = "dataset"
EXAMPLE = "{type: dataset, dataset: shopweb/orders, quota: 200G}"
INSPECT_COMMAND = "zfs list -r -o space,mounted {dataset}"
RECOVERY_ROLE = "support"
STARTING_TEXT = msg("is being mounted")
STOPPING_TEXT = msg("is being unmounted")
MAY_STORE_PROGRAMS = True

MANAGED_PROPERTIES = "canmount,mountpoint,quota"
#: The configured quota of each dataset at the last call of `maintain_resource`.
_followed_quotas: dict[str, int | None] = {}


class DatasetMissing(ConfigProblem):
    """The pool is not imported, or has no such file system."""


class DatasetName(Field):
    """The name POOL/NAME of a file system below the pool's root dataset."""

    kind = msg("the name of a ZFS file system")
    example = "shopweb/orders"
    exclusive = "dataset"

    @classmethod
    def objection(cls, text: str) -> str:
        parts = text.split("/")
        if len(parts) < 2 or not all(parts):
            return msg("it is not POOL/NAME")
        return strangers(text, "/_-.:")

    @property
    def pool(self) -> str:
        return self.partition("/")[0]

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        above = (self.rsplit("/", levels)[0] for levels in range(1, self.count("/")))
        return (*(("dataset", name) for name in above), ("pool", self.pool))


class Params(NamedTuple):
    dataset: Annotated[DatasetName, "the dataset's full name, including the pool"]
    mountpoint: Annotated[Mountpoint | None, "the mount point", "the dataset's `mountpoint` property"] = None
    quota: Annotated[Size | None, "the quota, including descendants", "the dataset's `quota` property"] = None

    @staticmethod
    def live_keys() -> tuple[str, ...]:
        return ("quota",)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The dataset's pool may be on iSCSI disks."""
    return host_dependencies.stop_before(*host_dependencies.DISK_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Set the configured properties, then mount the dataset and its descendants.

    Raises DatasetMissing, PlaceTaken, CommandFailed.
    """
    current = read_properties(host, params)
    for name, value in wanted_properties(params, current).items():
        if current[name] != value:
            _set_property(host, params, name, value)
    file_systems = zfs.list_file_systems(host.run, params.dataset)
    if not file_systems[0].mounted:
        # The import has mounted the descendants, in directories that now block this mount.
        for file_system in reversed(file_systems[1:]):
            if file_system.mounted:
                zfs.unmount(host.run, file_system.name)
        if file_systems[0].mountpoint.startswith("/"):  # a zone's dataset has none, and zfs refuses to mount it
            pool_mounting.refuse_occupied(host.run, params.dataset.pool, file_systems[0].mountpoint)
            pool_mounting.clear_mountpoint(file_systems[0].mountpoint)
        zfs.mount(host.run, params.dataset)
        file_systems = zfs.list_file_systems(host.run, params.dataset)
    file_systems = blocked_mounts.set_aside(host.run, file_systems)
    for file_system in zfs.find_mountable(host.run, file_systems):
        if file_system.name != params.dataset:
            zfs.mount(host.run, file_system.name)
    pool_mount_check.record_locked(host.run, params.dataset, file_systems)
    # Unlike an import, zfs mount does not apply sharenfs and sharesmb.
    for error in zfs.share_pool(host.run, params.dataset):
        log(f"sundog: {error}")


def _set_property(host: Host, params: Params, name: str, value: str) -> None:
    result = host.run([zfs.ZFS, "set", f"{name}={value}", params.dataset], timeout_s=zfs.MOUNT_TIMEOUT_S)
    if name == "quota" and "less than current used" in result.said:  # no other host could set it either
        log(
            f"sundog: {params.dataset} uses more than {params.quota}, so its quota is unchanged; raise the "
            "resource's quota"
        )
    elif not result.ok:
        raise CommandFailed(result)


def maintain_resource(host: Host, params: Params) -> None:
    """Follow a change of the configured quota. Raises DatasetMissing, CommandFailed.

    The first call cannot tell such a change from a quota that was raised by hand, so it lowers none.
    """
    wanted = None if params.quota is None else params.quota.bytes
    if wanted is not None and wanted != _followed_quotas.get(params.dataset):
        present = read_properties(host, params)["quota"]
        if present != str(wanted) and (params.dataset in _followed_quotas or not _exceeds(present, wanted)):
            _set_property(host, params, "quota", str(wanted))
    _followed_quotas[params.dataset] = wanted


def _exceeds(present: str, wanted: int) -> bool:
    """A present quota of 0 means none, which exceeds any other."""
    return not (present.isdecimal() and 0 < int(present) <= wanted)


def wanted_properties(params: Params, current: Mapping[str, str]) -> dict[str, str]:
    """Return the values that the dataset's properties should have. Raises ConfigProblem."""
    wanted = {
        "canmount": "noauto",
        "mountpoint": params.mountpoint or current["mountpoint"],
        "quota": str(params.quota.bytes) if params.quota is not None else current["quota"],
    }
    if not wanted["mountpoint"].startswith("/"):
        raise ConfigProblem(
            msg(
                "{dataset} cannot be mounted: its mountpoint is {mountpoint}",
                dataset=params.dataset,
                mountpoint=wanted["mountpoint"],
            ),
            msg("set mountpoint in the resource"),
        )
    return wanted


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the dataset exists and has a mount point. Raises DatasetMissing, ConfigProblem, CommandFailed."""
    with rating_errors(FailsBecauseOf(params.dataset)):
        wanted_properties(params, read_properties(host, params))


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """Report a quota that was raised or removed by hand. Raises CommandFailed."""
    if params.quota is None:
        return []
    try:
        present = read_properties(host, params)["quota"]
    except DatasetMissing:  # `check_start` reports that
        return []
    if not _exceeds(present, params.quota.bytes):
        return []
    what = msg("a start would lower the quota of {dataset} to {quota}", dataset=params.dataset, quota=params.quota)
    return [
        rate(
            CodedProblem("storage-mismatch", what, msg("raise or remove the resource's quota in cluster.yaml")),
            NextStart.UNHARMED,
        )
    ]


def read_properties(host: Host, params: Params) -> dict[str, str]:
    """Return the dataset's canmount, mountpoint and quota. Raises DatasetMissing, CommandFailed."""
    query = ("get", "-H", "-p", "-o", "property,value", MANAGED_PROPERTIES, params.dataset)
    rows, result = read_listing(host.run, *query, timeout_s=zfs.QUERY_TIMEOUT_S)
    if not result.ok and "does not exist" in result.said:
        raise DatasetMissing(
            msg("this host has no file system {dataset}", dataset=params.dataset),
            msg(
                "add the resource of pool {pool} to its needs; if it was never created: zfs create {dataset}",
                pool=params.dataset.pool,
                dataset=params.dataset,
            ),
        )
    if not result.ok:
        raise CommandFailed(result)
    return {"quota": "0", **{row[0]: row[1] for row in rows}}


def stop(host: Host, params: Params) -> None:
    """Unmount the dataset and its descendants.

    Raises FileSystemBusy, which names the blocking processes, or CommandFailed.
    """
    for mount in reversed(list_mounts(host, params)):
        for pause_s in (*mount_operations.BUSY_RETRY_DELAYS_S, None):
            try:
                zfs.unmount(host.run, mount.source)
                break
            except CommandFailed as failed:
                if "busy" not in failed.done.said.lower():
                    raise
                if pause_s is None:
                    raise mount_operations.busy_error(host, mount.source, mount.place, params.dataset) from None
            time.sleep(pause_s)
    mount_operations.require_unmounted(list_mounts(host, params))


def list_mounts(host: Host, params: Params) -> list[mnttab.Mount]:
    """Return the mounts of the dataset and its descendants, from the mount table alone. Raises CommandFailed."""
    return [
        mount
        for mount in mnttab.list_mounts(host.run)
        if mount.kind == "zfs" and not mount.in_zone and f"{mount.source}/".startswith(f"{params.dataset}/")
    ]


def probe(host: Host, params: Params) -> State:
    mount = next((entry for entry in list_mounts(host, params) if entry.source == params.dataset), None)
    if mount is None:
        return State(Condition.OFFLINE, msg("{dataset} is not mounted", dataset=params.dataset))
    if params.mountpoint is not None and mount.place != params.mountpoint:
        return State(
            Condition.FAILED,
            msg(
                "{dataset} is mounted on {place}, not {mountpoint}",
                dataset=params.dataset,
                place=mount.place,
                mountpoint=params.mountpoint,
            ),
        )
    state = mount_operations.check_mount(host, mount.source, mount.place)
    if state.condition is not Condition.ONLINE:
        return state
    locked = pool_mount_check.check_locked(host.run, params.dataset)
    return locked.add_to(state) if locked.warning else state


def list_holders(host: Host, params: Params) -> list[str]:
    mountpoints = [mount.place for mount in list_mounts(host, params)]
    return stop_blockers.describe_holders(host, mountpoints, params.dataset)


def end_holders(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _storage_holders

    mountpoints = [mount.place for mount in list_mounts(host, params)]
    return _storage_holders.end_mount_holders(host, mountpoints, params.dataset)


def force_unmount(host: Host, params: Params) -> Iterator[str]:
    from sundog.resource.parts import _forced_unmount

    return _forced_unmount.unmount_all(host, list_mounts(host, params), params.dataset)


def describe_leftovers(params: Params) -> Problem:
    """Warn that canmount=noauto remains. Undoing it at the pool's start would cost every pool start a command."""
    return Problem(
        msg(
            "{dataset} is no longer a resource but keeps canmount=noauto: it will not be mounted, and "
            "applications will find an empty directory",
            dataset=params.dataset,
        ),
        msg("first run this where its pool is imported: zfs set canmount=on {dataset}", dataset=params.dataset),
    )


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the dataset is mounted here. A local pool, or one with another GUID, does not count."""
    guid = known.get(f"pool {params.dataset.pool}")
    mounted = list_mounts(host, params)
    pool = zpool.list_imported(host.run).get(params.dataset.pool) if mounted and guid else None
    if pool is None or pool.guid != guid:
        return None
    return Activity(
        msg("{source} is mounted on {place}", source=mounted[0].source, place=mounted[0].place),
        f"zfs unmount {mounted[0].source}",
        adoptable=True,
    )


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check only that the mount point is free. Everything else is in the pool, which is imported elsewhere."""
    if params.mountpoint is None:
        return []
    mount = mount_operations.find_mount(host, params.mountpoint)
    if mount is None:
        descendants = [descendant.place for descendant in list_mounts(host, params)]
        try:
            pool_mounting.refuse_occupied(host.run, params.dataset.pool, params.mountpoint, descendants)
        except pool_mounting.MountpointNotEmpty as error:
            return [CodedProblem("mountpoint-in-use", error.what, error.remedy, may_be_supplied=True)]
        return []
    return [
        CodedProblem(
            "mountpoint-in-use",
            msg(
                "{source} is mounted on {place} here, the mount point of {dataset}",
                source=mount.source,
                place=mount.place,
                dataset=params.dataset,
            ),
            f"umount {mount.place}",
        )
    ]


def describe_released_resource(params: Params, name: str) -> str:
    command = f"zfs set canmount=on {params.dataset}"
    return msg("{name} lasts only until the next reboot; to keep it: {command}", name=name, command=command)
