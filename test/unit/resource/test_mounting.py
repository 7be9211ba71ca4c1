"""The types filesystem, nas and dataset on scripted hosts: mounting, unmounting and blocking processes."""

import os
import socket
import sys
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import BadValue, Size
from sundog.errors import ConfigProblem
from sundog.kinds import MOVE, Condition, Permit
from sundog.resource import dataset, filesystem, nas
from sundog.resource.parts import mount_operations
from sundog.resource.parts.mount_operations import FileSystemBusy, Mountpoint, MountpointInUse
from sundog.solaris.host import Host
from sundog.system.run import CommandFailed, CommandResult
from unit.scripted import Script, host

PERMIT = Permit(4, False, "first start")
NOTHING = (0, "", "")
DISK = "/dev/dsk/c0t1d0s0"
PYTHON = os.path.basename(sys.executable)
BUSY = (1, "", "umount: /u busy\n")
DF = (0, "Filesystem 1024-blocks Used Available Capacity Mounted on\nx 100 {0} 9 {0}% /u\n", "")


def mount_table(*rows: str) -> Any:
    """Return `mount -p` output for rows of the form "SOURCE MOUNTPOINT FSTYPE"."""
    return (0, "".join("{} - {} {} - no rw\n".format(*row.split()) for row in rows), "")


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mount_operations, "BUSY_RETRY_DELAYS_S", (0.0, 0.0))


@pytest.fixture
def place(tmp_path: Path) -> Mountpoint:
    return Mountpoint(os.path.realpath(tmp_path / "u"))


def ufs(place: str, **more: Any) -> filesystem.Params:
    return filesystem.Params(filesystem.BlockDevice(DISK), Mountpoint(place), **more)


def test_file_system_is_mounted_once_and_its_directory_is_created(place: Mountpoint) -> None:
    here, script = host(mount=NOTHING, fsck=NOTHING)
    filesystem.start(here, ufs(place, options=mount_operations.MountOptions("noatime")), PERMIT)
    assert script.asked[-2:] == ["fsck -F ufs -m /dev/rdsk/c0t1d0s0", f"mount -F ufs -o noatime {DISK} {place}"]
    assert os.path.isdir(place)
    here, script = host(mount=mount_table(f"{DISK} {place} ufs"))
    filesystem.start(here, ufs(place), PERMIT)
    assert script.asked == ["mount -p"]


@pytest.mark.parametrize(("repair", "how"), [(None, "-o p"), ("safe", "-o p"), ("all", "-y")])
def test_unclean_file_system_is_checked_before_it_is_mounted(place: Mountpoint, repair: Any, how: str) -> None:
    answers: dict[str, Any] = {
        "fsck -F ufs -m": (32, "", "needs checking"),
        f"fsck -F ufs {how}": NOTHING,
        "mount": NOTHING,
    }
    script = Script(answers)
    filesystem.start(Host(script), ufs(place, repair=repair), PERMIT)
    assert f"fsck -F ufs {how} /dev/rdsk/c0t1d0s0" in script.asked
    script.answers[f"fsck -F ufs {how}"] = (36, "UNEXPECTED INCONSISTENCY; RUN fsck MANUALLY.\n", "")
    with pytest.raises(filesystem.NotRepaired, match="is damaged") as refused:
        filesystem.start(Host(script), ufs(place, repair=repair), PERMIT)
    assert "MANUALLY" in str(refused.value)


def test_occupied_mountpoint_is_refused_and_left_alone(place: Mountpoint) -> None:
    here, script = host(mount=mount_table(f"/dev/dsk/c9t9d9s0 {place} ufs"))
    with pytest.raises(MountpointInUse, match="c9t9d9s0 is mounted on"):
        filesystem.start(here, ufs(place), PERMIT)
    filesystem.stop(here, ufs(place))
    assert {line.split()[0] for line in script.asked} == {"mount"}


def test_symlink_mountpoint_is_refused_and_the_remedy_names_its_target(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to("/nowhere")
    with pytest.raises(ConfigProblem, match="symbolic link") as refused:
        filesystem.start(host(mount=NOTHING, fsck=NOTHING)[0], ufs(f"{os.path.realpath(tmp_path)}/link"), PERMIT)
    assert refused.value.remedy == "write /nowhere"


def test_preflight_reports_a_symlink_that_the_start_would_refuse(place: Mountpoint) -> None:
    os.symlink(f"{place}-real", place)
    here, _ = host(mount=mount_table())
    (problem,) = mount_operations.mountpoint_problems(here, DISK, f"{place}/shop")
    assert "contains a symbolic link" in problem.what and problem.remedy == f"write {place}-real/shop"


def test_unmount_that_only_hangs_informing_the_server_succeeds() -> None:
    p = nas.Params(nas.NfsExport("f:/x"), Mountpoint("/u"))
    late = [(-9, "", ""), (1, "", "umount: /u not mounted\n")]
    nas.stop(host(mount=[mount_table("f:/x /u nfs"), NOTHING], umount=list(late))[0], p)
    with pytest.raises(CommandFailed):
        nas.stop(host(mount=mount_table("f:/x /u nfs"), umount=late)[0], p)


def test_busy_unmount_is_retried_and_then_reports_blocking_processes() -> None:
    mounted = mount_table(f"{DISK} /u ufs", "/u/x /y lofs")
    here, script = host(mount=[mounted, mounted, mounted, NOTHING], umount=[BUSY, NOTHING])
    filesystem.stop(here, ufs("/u"))
    assert script.asked.count("umount /u") == 2
    here, script = host(mount=mounted, umount=BUSY, fuser=(0, " 312", "/u:      co(ann)\n"), ps=(0, "312 -sh\n", ""))
    with pytest.raises(FileSystemBusy) as refused:
        filesystem.stop(here, ufs("/u"))
    assert refused.value.what.endswith("(process 312 (sh) of ann sits in /u, /u/x is mounted on /y (lofs))")
    here, _ = host(mount=mounted, umount=(1, "", "umount: /u: I/O error\n"))
    with pytest.raises(CommandFailed):
        filesystem.stop(here, ufs("/u"))


def test_disk_is_unmounted_wherever_it_is_mounted() -> None:
    elsewhere = mount_table(f"{DISK} /mnt ufs")
    here, script = host(mount=[elsewhere, elsewhere, NOTHING], umount=NOTHING)
    filesystem.stop(here, ufs("/u"))
    assert "umount /mnt" in script.asked
    here, _ = host(mount=elsewhere)
    assert filesystem.recover_after_boot(here, ufs("/u"))
    assert "is mounted on /mnt here" in str(filesystem.preflight(here, ufs("/u")))
    here, _ = host(mount=mount_table(f"{DISK} /u ufs", "/x /u lofs"))
    with pytest.raises(FileSystemBusy, match="mounted over it on /u"):
        filesystem.stop(here, ufs("/u"))


@pytest.mark.parametrize(
    ("mount", "df", "condition", "said", "warning"),
    [
        (NOTHING, NOTHING, Condition.OFFLINE, "is not mounted", ""),
        (mount_table("x /u ufs"), NOTHING, Condition.FAILED, "x is mounted on /u", ""),
        (mount_table(f"{DISK} /u ufs"), (0, DF[1].format(50), ""), Condition.ONLINE, "mounted", ""),
        (mount_table(f"{DISK} /u ufs"), (0, DF[1].format(97), ""), Condition.ONLINE, "mounted", "more than 94 % full"),
        (mount_table(f"{DISK} /u ufs"), (-9, "", ""), Condition.UNKNOWN, "does not respond", ""),
        (mount_table(f"{DISK} /u ufs"), (1, "", "df: cannot statvfs /u: I/O error"), Condition.FAILED, "I/O error", ""),
    ],
)
def test_health_check_reads_the_mount_table_and_queries_only_its_own_file_system(
    mount: Any, df: Any, condition: Condition, said: str, warning: str
) -> None:
    here, script = host(mount=mount, df=df, dd=NOTHING)
    state = filesystem.probe(here, ufs("/u"))
    assert state.condition is condition and said in state.detail and warning in state.warning
    assert bool(warning) is bool(state.warning)
    assert {line.split()[0] for line in script.asked} <= {"mount", "df", "dd"}


@pytest.mark.parametrize("mode, available, is_unavailable", [("rw", 0, True), ("rw", 10, False), ("ro", 0, False)])
def test_writable_file_system_without_space_is_unavailable(mode: str, available: int, is_unavailable: bool) -> None:
    df = (0, f"x 9000 8990 {available} 100% /u\n", "")
    here, _ = host(mount=(0, f"{DISK} - /u ufs - no {mode}\n", ""), df=df, dd=NOTHING)
    state = filesystem.probe(here, ufs("/u")._replace(options=mode))
    assert (state.condition, bool(state.unavailable)) == (Condition.ONLINE, is_unavailable)


def test_file_system_that_is_read_only_against_its_options_is_unavailable() -> None:
    here, _ = host(mount=(0, f"{DISK} - /u ufs - no ro\n", ""), df=(0, DF[1].format(50), ""), dd=NOTHING)
    state = filesystem.probe(here, ufs("/u"))
    assert (state.condition, state.unavailable and state.unavailable.code) == (Condition.ONLINE, "read-only")


@pytest.mark.parametrize("options, is_intended", [(None, False), ("hard,ro", True)])
def test_export_that_is_read_only_against_its_options_is_unavailable_and_not_adopted(
    options: Any, is_intended: bool
) -> None:
    here, _ = host(mount=(0, "filer:/export/db - /far nfs - no ro\n", ""), df=(0, DF[1].format(50), ""))
    params = nas_params()._replace(options=options)
    state = nas.probe(here, params)
    assert state.condition is Condition.ONLINE
    assert (state.unavailable and state.unavailable.code) == (None if is_intended else "read-only")
    assert (nas.find_activity(here, params, {}) is not None) == is_intended


def test_missing_disk_is_detected_although_ufs_responds_from_memory() -> None:
    for dd, first, second in (
        (NOTHING, Condition.ONLINE, Condition.UNKNOWN),
        ((-9, "", ""), Condition.UNKNOWN, Condition.FAILED),
        ((1, "", "dd: I/O error"), Condition.FAILED, Condition.FAILED),
    ):
        here, script = host(mount=mount_table(f"{DISK} /u ufs"), df=(0, DF[1].format(50), ""), dd=dd)
        assert filesystem.probe(here, ufs("/u")).condition is first
        state = filesystem.run_secondary_check(here, ufs("/u"))
        assert (state.condition, state.cure == MOVE) == (second, second is Condition.FAILED)
    assert script.asked[-1] == "dd if=/dev/rdsk/c0t1d0s0 of=/dev/null bs=8k count=1"


def test_preflight_reports_why_the_standby_cannot_use_the_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    vfstab = tmp_path / "vfstab"
    monkeypatch.setattr(filesystem, "VFSTAB", str(vfstab))
    vfstab.write_text(f"#device\n{DISK} /dev/rdsk/c0t1d0s0 /u ufs 2 yes -\n/proc - /proc proc - no -\n")
    here, _ = host(mount=mount_table(f"{DISK} /u ufs"))
    said = " ".join(map(str, filesystem.preflight(here, ufs("/u"))))
    assert (
        "its group does not run here" in said and "mounts /dev/dsk/c0t1d0s0 at boot" in said and "has no disk" in said
    )
    assert filesystem.recover_after_boot(here, ufs("/u")) and not filesystem.recover_after_boot(
        host(mount=NOTHING)[0], ufs("/u")
    )
    p = ufs("/u")._replace(device=filesystem.BlockDevice("/dev/null"))
    assert filesystem.preflight(host(mount=NOTHING, fstyp=(0, "ufs\n", ""))[0], p) == []
    assert "no ufs file system" in str(
        filesystem.preflight(host(mount=NOTHING, fstyp=(1, "", "unknown_fstyp (no matches)\n"))[0], p)
    )


def test_nested_cluster_mount_does_not_block_the_stop() -> None:
    rows = "".join(
        f"svc:/system/sundog/resource/{name}/:properties/sundog/mountpoint astring {place}\n"
        for name, place in (("filesystem:g,u", "/u"), ("nas:g,far", "/u/far"))
    )
    here, _ = host(
        mount=mount_table(f"{DISK} /u ufs", "filer:/x /u/far nfs", "filer:/y /u/other nfs"),
        fuser=NOTHING,
        svcprop=(0, rows, ""),
        zoneadm=NOTHING,
    )
    assert filesystem.list_holders(here, ufs("/u")) == ["filer:/y is mounted on /u/other (nfs)"]


def test_slow_disk_has_not_failed() -> None:
    slow = Host(
        lambda argv, *, timeout_s: CommandResult(tuple(argv), -9 if timeout_s < 20 else 0, "", "", timeout_s < 20, 0.0)
    )
    assert filesystem.run_secondary_check(slow, ufs("/u")).condition is Condition.UNKNOWN
    assert nas.run_secondary_check(slow, nas_params()).condition is Condition.UNKNOWN


def test_disk_is_recognised_through_a_symlink(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(filesystem, "DEV", f"{tmp_path}/")
    monkeypatch.setattr(filesystem, "VFSTAB", f"{tmp_path}/vfstab")
    (tmp_path / "c1").symlink_to("../devices/disk@1:a")
    (tmp_path / "shop").symlink_to("c1")
    (tmp_path / "vfstab").write_text(f"{tmp_path}/c1 - /mnt ufs 2 yes -\n")
    p = ufs("/u")._replace(device=filesystem.BlockDevice(tmp_path / "shop"))
    mounted = mount_table(f"{tmp_path}/c1 /mnt ufs")
    assert filesystem.is_mounted_at_boot(p.device) and not filesystem.is_mounted_at_boot(f"{tmp_path}/c2")
    here, script = host(mount=[mounted, mounted, NOTHING], umount=NOTHING)
    filesystem.stop(here, p)
    assert "umount /mnt" in script.asked


# ---- nas


def nas_params(place: str = "/far") -> nas.Params:
    return nas.Params(nas.NfsExport("filer:/export/db"), Mountpoint(place))


def test_nfs_export_is_mounted_and_a_failure_names_the_server(place: Mountpoint) -> None:
    here, script = host(mount=NOTHING)
    nas.start(here, nas_params(place), PERMIT)
    assert script.asked[-1] == f"mount -F nfs filer:/export/db {place}"
    script.answers["mount -F"] = (33, "", "nfs mount: filer: Unknown host\n")
    with pytest.raises(CommandFailed) as refused:
        nas.start(here, nas_params(place), PERMIT)
    assert "showmount -e filer" in refused.value.remedy


def test_mount_of_unresponsive_server_is_unmounted_by_force() -> None:
    script = Script(
        {"mount": [mount_table("filer:/export/db /far nfs"), NOTHING], "umount": (-9, "", ""), "umount -f": NOTHING}
    )
    nas.stop(Host(script), nas_params())
    assert script.asked[-3:] == ["umount /far", "umount -f /far", "mount -p"]


def test_busy_mount_is_forced_only_if_it_does_not_respond() -> None:
    script = Script(
        {
            "mount": mount_table("filer:/export/db /far nfs"),
            "umount": BUSY,
            "umount -f": NOTHING,
            "df": NOTHING,
            "fuser": NOTHING,
        }
    )
    with pytest.raises(FileSystemBusy):
        nas.stop(Host(script), nas_params())
    for df in ((-9, "", ""), (1, "", "df: cannot statvfs /far: Stale NFS file handle")):
        script.answers["df"] = df
        script.answers["mount"] = [mount_table("filer:/export/db /far nfs")] * 2 + [NOTHING]
        nas.stop(Host(script), nas_params())
        assert script.asked[-2] == "umount -f /far"


def test_background_mount_option_is_refused() -> None:
    with pytest.raises(BadValue, match="empty directory"):
        mount_operations.MountOptions.parse("rw,bg,hard")


def test_server_is_checked_on_the_port_of_the_mount() -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        p = nas.Params(
            nas.NfsExport("127.0.0.1:/x"),
            Mountpoint("/far"),
            mount_operations.MountOptions(f"hard,port={server.getsockname()[1]}"),
        )
        assert not nas.can_reach_server(Host(), p, 60)
        server.listen()
        assert nas.can_reach_server(Host(), p, 60)


def test_unreachable_server_causes_a_failover() -> None:
    for answer, condition in ((NOTHING, Condition.UNKNOWN), ((1, "", "refused"), Condition.FAILED)):
        here = Host(Script({PYTHON: answer, "mount": NOTHING}))
        assert nas.run_secondary_check(here, nas_params()).condition is condition
        assert len(nas.preflight(here, nas_params())) == (condition is Condition.FAILED)
    assert nas.run_secondary_check(here, nas_params()).cure == MOVE


@pytest.mark.parametrize(
    ("text", "server"),
    [
        ("filer:/x", "filer"),
        ("[fd00::5]:/x/y", "fd00::5"),
        ("/x", ""),
        (":/x", ""),
        ("filer:x", ""),
        ("filer:/a b", ""),
    ],
)
def test_an_export_names_server_and_path(text: str, server: str) -> None:
    if server:
        assert nas.NfsExport.parse(text).server == server
    else:
        with pytest.raises(BadValue):
            nas.NfsExport.parse(text)


# ---- dataset

ORDERS = dataset.Params(dataset.DatasetName("tank/orders"))


def rows(*lines: str) -> Any:
    return (0, "".join("\t".join(line.split()) + "\n" for line in lines), "")


def test_dataset_gets_its_properties_and_is_mounted_with_its_descendants(place: Mountpoint) -> None:
    before = rows(f"tank/orders no noauto off {place}", f"tank/orders/a yes on off {place}/a")
    after = rows(f"tank/orders yes noauto off {place}", f"tank/orders/a no on off {place}/a")
    here, script = host(
        zfs_get=rows("canmount on", "mountpoint /old", "quota 0"), zfs_list=[before, after], zfs=NOTHING, mount=NOTHING
    )
    os.makedirs(f"{place}/a")
    dataset.start(here, ORDERS._replace(mountpoint=place, quota=Size("2G")), PERMIT)
    assert [line for line in script.asked if line.split()[1] in ("set", "mount", "unmount")] == [
        "zfs set canmount=noauto tank/orders",
        f"zfs set mountpoint={place} tank/orders",
        f"zfs set quota={2 << 30} tank/orders",
        "zfs unmount tank/orders/a",
        "zfs mount tank/orders",
        "zfs mount tank/orders/a",
    ]
    assert not os.path.exists(f"{place}/a")
    here, script = host(
        zfs_get=rows("canmount noauto", f"mountpoint {place}", "quota 0"),
        zfs_list=rows(f"tank/orders yes noauto off {place}"),
    )
    dataset.start(here, ORDERS, PERMIT)
    assert {line.split()[1] for line in script.asked} == {"get", "list"}


def test_dataset_mounts_descendants_of_noauto_child_but_not_locked_ones(place: Mountpoint) -> None:
    listed = rows(
        f"tank/orders yes noauto off {place}",
        f"tank/orders/logs no noauto off {place}/logs",
        f"tank/orders/logs/redo no on off {place}/logs/redo",
        f"tank/orders/secret no on off {place}/secret",
    )
    answers: dict[str, Any] = {"zfs get -H -r -o name,value keystatus": rows("tank/orders/secret unavailable")}
    here, script = host(
        zfs_get=rows("canmount noauto", f"mountpoint {place}"), zfs_list=[listed, NOTHING], zfs=NOTHING, **answers
    )
    dataset.start(here, ORDERS, PERMIT)
    assert [line for line in script.asked if line.startswith("zfs mount")] == ["zfs mount tank/orders/logs/redo"]


def test_dataset_is_shared_according_to_its_properties(place: Mountpoint) -> None:
    here, script = host(
        zfs_get=rows("canmount noauto", f"mountpoint {place}"),
        zfs=NOTHING,
        zfs_list=[rows(f"tank/orders yes noauto off {place}"), rows(f"tank/orders yes off {place} rw off")],
    )
    dataset.start(here, ORDERS, PERMIT)
    assert script.asked[-1] == "zfs share tank/orders"


def test_a_dataset_that_has_outgrown_its_quota_starts(place: Mountpoint) -> None:
    refused = "cannot set property for 'tank/orders': size is less than current used or reserved space\n"
    here, script = host(
        zfs_get=rows("canmount noauto", f"mountpoint {place}", "quota 0"),
        zfs_set=(1, "", refused),
        zfs_list=rows(f"tank/orders no noauto off {place}"),
        zfs=NOTHING,
        mount=NOTHING,
    )
    dataset.start(here, ORDERS._replace(quota=Size("2G")), PERMIT)
    assert "zfs mount tank/orders" in script.asked


def test_missing_dataset_is_not_created() -> None:
    absent = (1, "", "cannot open 'tank/orders': dataset does not exist\n")
    with pytest.raises(dataset.DatasetMissing, match="no file system tank/orders") as refused:
        dataset.start(host(zfs_get=absent)[0], ORDERS, PERMIT)
    assert "zfs create tank/orders" in refused.value.remedy
    with pytest.raises(ConfigProblem, match="cannot be mounted: its mountpoint is legacy"):
        dataset.start(host(zfs_get=rows("canmount on", "mountpoint legacy"))[0], ORDERS, PERMIT)


def test_dataset_is_unmounted_with_its_descendants_and_reports_blocking_processes() -> None:
    mounted = mount_table("tank/orders /o zfs", "tank/orders/a /o/a zfs", "tank/ordersx /x zfs")
    here, script = host(mount=[mounted, mount_table("tank/ordersx /x zfs")], zfs_unmount=NOTHING)
    dataset.stop(here, ORDERS)
    assert script.asked[1:-1] == ["zfs unmount tank/orders/a", "zfs unmount tank/orders"]
    here, script = host(
        mount=mounted,
        zfs_unmount=(1, "", "cannot unmount '/o/a': Device busy\n"),
        fuser=(0, " 7", "/o/a:      c(ann)\n"),
        ps=(0, "7 sh\n", ""),
    )
    with pytest.raises(FileSystemBusy, match="process 7"):
        dataset.stop(here, ORDERS)


def test_dataset_is_online_only_on_its_configured_mountpoint() -> None:
    here, _ = host(mount=mount_table("tank/orders /o zfs"), df=(0, DF[1].format(10), ""))
    assert dataset.probe(here, ORDERS).condition is Condition.ONLINE
    assert dataset.probe(here, ORDERS._replace(mountpoint=Mountpoint("/p"))).condition is Condition.FAILED
    assert dataset.probe(host(mount=NOTHING)[0], ORDERS).condition is Condition.OFFLINE
    assert "is mounted on /o here" in str(dataset.preflight(here, ORDERS._replace(mountpoint=Mountpoint("/o"))))


def test_mount_that_the_table_would_not_list_is_refused(place: Mountpoint) -> None:
    here, script = host()
    with pytest.raises(ConfigProblem, match="a stop would leave it mounted"):
        mount_operations.mount(here, "ufs", "/dev/dsk/c0t1d0s0", place, "logging,m", 1.0)
    assert script.asked == []
