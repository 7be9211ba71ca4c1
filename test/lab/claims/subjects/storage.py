"""The types zpool, zfs-replica, dataset, filesystem and nas."""

from lab.claims.subject import (
    DATA,
    FAIL,
    FAIL_AFTERWARDS,
    KILL_METHOD_AFTERWARDS,
    NODES,
    Change,
    Fault,
    Namesake,
    NotApplicable,
    Slot,
    Subject,
    Use,
)
from lab.claims.subjects import common
from lab.claims.subjects.network import HOST_NUMBER

ZPOOL = "/usr/sbin/zpool"
ZFS = "/usr/sbin/zfs"
MOUNT = "/usr/sbin/mount"
UMOUNT = "/usr/sbin/umount"
#: It would import a replica's pool again at once.
REPLICATION = "sundog/replication"
IS_THE_DATA = NotApplicable("it is the data itself")


def _read_data(directory: str) -> Use:
    return Use(f"grep -x {DATA} {directory}/data")


def _list_blockers(slot: Slot, directory: str) -> dict[str, Change]:
    return {"shell": common.sit_in(slot, directory), "mount": common.mount_on(slot, f"{directory}/below")}


def _describe_exported_pool(slot: Slot, disk: str) -> Namesake:
    """Return an exported pool with the name of the subject's. Any import would change its disk."""
    return Namesake(
        f"{_create_former_pool(slot, disk)} && {_rename_former_pool(slot)}",
        f"cksum < /dev/rdsk/{disk}",
        f"dd if=/dev/zero of=/dev/rdsk/{disk} bs=1024k count=96 conv=notrunc",
    )


def _create_former_pool(slot: Slot, disk: str) -> str:
    return f"zpool create -f -o cachefile=none -m none former{slot.number} {disk} && zpool export former{slot.number}"


def _rename_former_pool(slot: Slot) -> str:
    return f"zpool import -N -o cachefile=none former{slot.number} {slot.name} && zpool export {slot.name}"


def describe_pool(slot: Slot) -> Subject:
    pool = slot.name
    # A preflight's `zpool import` has no further arguments.
    importing = f"import\\ *\\ {pool}"
    return Subject(
        slot,
        {"type": "zpool", "pool": pool},
        disks={slot.disk(1): NODES},
        stops_only_with_group=True,
        find_traces=lambda host: host.find_mounts(f"/{pool}"),
        listing=f"zpool list -H -o name | grep -x {pool}",
        use=_read_data(f"/{pool}"),
        start_by_hand=f"zpool import -o cachefile=none {pool}",
        stop_by_hand=f"zpool export {pool}",
        failed_start=Fault(ZPOOL, importing, FAIL_AFTERWARDS),
        killed_start=Fault(ZPOOL, importing, KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(ZPOOL, f"export\\ {pool}", FAIL),
        start_without_data=IS_THE_DATA,
        lacks={"disk": common.lack_disk(slot.disk())},
        namesake=_describe_exported_pool(slot, slot.disk(1)),
        blockers=_list_blockers(slot, f"/{pool}"),
    )


def describe_replica(slot: Slot) -> Subject:
    pool = slot.name
    dataset = f"{pool}/shop"
    own_disk = slot.disk(1).replace("t1", f"t{HOST_NUMBER}")
    former_disk = slot.disk(3)
    # The host's former pool has the same name, as after a move to larger disks. Only one of them can be imported.
    create_former = (
        f"guid=$(zpool list -H -o guid {pool}) && {_create_former_pool(slot, former_disk)} && "
        f"svcadm disable -st {REPLICATION} && zpool export {pool} && {_rename_former_pool(slot)} && "
        f"zpool import -N -o cachefile=none $guid && svcadm enable -st {REPLICATION}"
    )
    former = _describe_exported_pool(slot, former_disk)
    return Subject(
        slot,
        {"type": "zfs-replica", "dataset": dataset, "every": "10s", "max_loss": "10m"},
        has_pool=False,
        disks={slot.disk(1): ("n1",), slot.disk(2): ("n2",), former_disk: NODES},
        stops_only_with_group=True,
        install=f"zpool create -o cachefile=none {pool} {own_disk}",
        populate=f"zfs create {dataset} && echo {DATA} > /{dataset}/data",
        find_traces=lambda host: host.find_mounts(f"/{dataset}"),
        use=_read_data(f"/{dataset}"),
        start_by_hand=f"zfs set readonly=off {dataset} && zfs mount {dataset}",
        stop_by_hand=f"zfs unmount {dataset}",
        failed_start=Fault(ZFS, f"mount\\ {dataset}", FAIL_AFTERWARDS),
        killed_start=Fault(ZFS, f"mount\\ {dataset}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(ZFS, f"unmount\\ {dataset}", FAIL),
        start_without_data=IS_THE_DATA,
        lacks={
            "pool": Change(
                f"{common.lack_disk(own_disk).make} && until zpool export {pool}; do sleep 1; done",
                common.lack_disk(own_disk).undo,
            )
        },
        namesake=Namesake(create_former, former.inspect, former.undo),
        blockers=_list_blockers(slot, f"/{dataset}"),
    )


def describe_dataset(slot: Slot) -> Subject:
    pool = slot.name
    dataset = f"{pool}/orders"
    mountpoint = "/srv/orders"
    return Subject(
        slot,
        {"type": "dataset", "dataset": dataset, "mountpoint": mountpoint},
        disks={slot.disk(1): NODES},
        populate=f"zfs create -o mountpoint={mountpoint} {dataset} && echo {DATA} > {mountpoint}/data",
        find_traces=lambda host: host.find_mounts(mountpoint),
        use=_read_data(mountpoint),
        start_by_hand=f"zfs mount {dataset}",
        stop_by_hand=f"zfs unmount {dataset}",
        failed_start=Fault(ZFS, f"mount\\ {dataset}", FAIL_AFTERWARDS),
        killed_start=Fault(ZFS, f"mount\\ {dataset}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(ZFS, f"unmount\\ {dataset}", FAIL),
        start_without_data=NotApplicable("it cannot be mounted without its pool"),
        lacks={"empty mount point": Change(f"mkdir -p {mountpoint} && touch {mountpoint}/x", f"rm -f {mountpoint}/x")},
        # The host has a pool of its own with the same names.
        namesake=Namesake(
            f"zpool create -f -o cachefile=none -m /srv/other {pool} {slot.disk(1)} && zfs create {dataset}",
            f"zfs list -H -o name,mounted,mountpoint,canmount {dataset}",
            f"zpool destroy {pool}",
        ),
        blockers=_list_blockers(slot, mountpoint),
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def _describe_mount(mount: str, mountpoint: str) -> Namesake:
    """Return another file system on the subject's mount point."""
    return Namesake(f"mkdir -p {mountpoint} && {mount}", f"mount -p | grep ' {mountpoint} '", f"umount {mountpoint}")


def describe_file_system(slot: Slot) -> Subject:
    mountpoint = "/srv/ufs"
    device, other = (f"/dev/dsk/{slot.disk(index)}" for index in (1, 2))
    create = " && ".join(f"newfs /dev/rdsk/{slot.disk(index)} </dev/null" for index in (1, 2))
    mount = f"mkdir -p {mountpoint} && mount -F ufs {device} {mountpoint}"
    return Subject(
        slot,
        {"type": "filesystem", "device": device, "mountpoint": mountpoint},
        has_pool=False,
        disks={slot.disk(1): NODES, slot.disk(2): NODES},
        populate=f"{create} && {mount} && echo {DATA} > {mountpoint}/data && umount {mountpoint}",
        find_traces=lambda host: host.find_mounts(mountpoint),
        use=_read_data(mountpoint),
        start_by_hand=mount,
        stop_by_hand=f"umount {mountpoint}",
        failed_start=Fault(MOUNT, f"*\\ {mountpoint}", FAIL_AFTERWARDS),
        killed_start=Fault(MOUNT, f"*\\ {mountpoint}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(UMOUNT, mountpoint, FAIL),
        start_without_data=IS_THE_DATA,
        lacks={"disk": common.lack_disk(slot.disk(1))},
        namesake=_describe_mount(f"mount -F ufs {other} {mountpoint}", mountpoint),
        blockers=_list_blockers(slot, mountpoint),
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def describe_nas_mount(slot: Slot) -> Subject:
    mountpoint = "/srv/far"
    mount = f"mkdir -p {mountpoint} && mount -F nfs filer:/export/own {mountpoint}"
    return Subject(
        slot,
        {"type": "nas", "source": "filer:/export/own", "mountpoint": mountpoint},
        has_pool=False,
        servers=("nas",),
        populate=f"{mount} && echo {DATA} > {mountpoint}/data && umount {mountpoint}",
        find_traces=lambda host: host.find_mounts(mountpoint),
        use=_read_data(mountpoint),
        start_by_hand=mount,
        stop_by_hand=f"umount {mountpoint}",
        failed_start=Fault(MOUNT, f"*\\ {mountpoint}", FAIL_AFTERWARDS),
        killed_start=Fault(MOUNT, f"*\\ {mountpoint}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(UMOUNT, f"*{mountpoint}", FAIL),
        start_without_data=IS_THE_DATA,
        lacks={"server's name": Change("sed -i s/filer/former/ /etc/hosts", "sed -i s/former/filer/ /etc/hosts")},
        namesake=_describe_mount(f"mount -F nfs filer:/export/other {mountpoint}", mountpoint),
        blockers=_list_blockers(slot, mountpoint),
        exemptions=common.NOT_FOUND_AT_BOOT,
    )
