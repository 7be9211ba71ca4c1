"""UFS, the mount table, vfstab and df (mount(8), mount_ufs(8), umount(8), fsck(8), fsck_ufs(8), newfs(8), fstyp(8))."""

from collections.abc import Iterator

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import Target

MOUNT_POINT = "/var/tmp/conf-ufs"
VFSTAB = "/var/tmp/conf-vfstab"


class Ufs:
    """A new UFS on a disk that may be overwritten; `block` and `raw` are its devices."""

    def __init__(self, host: Target, disk: str) -> None:
        self.host = host
        self.block = disk
        self.raw = disk.replace("/dev/dsk/", "/dev/rdsk/", 1)

    def mount(self, options: str = "") -> None:
        self.host.do(f"mount -F ufs {options} {self.block} {MOUNT_POINT}")


@pytest.fixture
def ufs(host: Target) -> Iterator[Ufs]:
    if host.spare_disk is None:
        pytest.skip("no disk here may be overwritten (set CONF_DISK to one)")
    filesystem = Ufs(host, host.spare_disk)
    host.do(f"mkdir -p {MOUNT_POINT}; newfs {filesystem.raw} </dev/null; cp /etc/vfstab {VFSTAB}")
    yield filesystem
    host.run(
        f"umount {MOUNT_POINT}; cp {VFSTAB} /etc/vfstab; rm -f {VFSTAB}; rmdir {MOUNT_POINT}; "
        f"dd if=/dev/zero of={filesystem.raw} bs=1024 count=64 conv=notrunc"
    )


@both
@row("UFS-NEWFS-01", "newfs(8), mkfs_ufs(8)")
def test_newfs_prints_the_size_and_the_backup_superblocks(host: Target, ufs: Ufs) -> None:
    result = host.run(f"newfs {ufs.raw}")
    assert result.status == 0
    assert f"{ufs.raw}:" in result.err
    assert "super-block backups (for fsck -F ufs -o b=#) at:\n 32" in result.err


@both
@row("UFS-NEWFS-02", "newfs(8), -N")
def test_newfs_dry_run_leaves_the_file_system_unchanged(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    host.do(f"touch {MOUNT_POINT}/there; umount {MOUNT_POINT}; newfs -N {ufs.raw}")
    ufs.mount()
    host.do(f"test -f {MOUNT_POINT}/there")


@both
@row("UFS-NEWFS-03", "ufs/newfs/newfs.c; libdiskmgt, dm_inuse")
def test_newfs_refuses_a_mounted_device(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert host.fails(f"newfs {ufs.raw}", 2).startswith(f"{ufs.block} is currently mounted on {MOUNT_POINT}. ")


@both
@row("UFS-FSTYP-01", "fstyp(8)")
def test_fstyp_identifies_ufs(host: Target, ufs: Ufs) -> None:
    assert host.do(f"fstyp {ufs.raw}") == "ufs\n"


@both
@row("UFS-FSTYP-02", "fstyp(8), cmd/fstyp/fstyp.c")
def test_fstyp_finds_no_type_on_an_empty_disk(host: Target, ufs: Ufs) -> None:
    host.do(f"dd if=/dev/zero of={ufs.raw} bs=1024 count=1024 conv=notrunc")
    assert host.fails(f"fstyp {ufs.raw}").startswith("unknown_fstyp (no matches)")


@both
@row("UFS-FSTYP-03", "fstyp(8), cmd/fstyp/fstyp.c")
def test_fstyp_requires_a_device(host: Target, ufs: Ufs) -> None:
    assert host.fails("fstyp") == "Usage: fstyp [-av] <device>\n"


@both
@row("UFS-MOUNT-01", "mount(8), mnttab(5)")
def test_mount_is_listed_until_it_is_unmounted(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    line = next(row for row in host.do("mount").splitlines() if row.startswith(f"{MOUNT_POINT} on {ufs.block} "))
    assert line.startswith(f"{MOUNT_POINT} on {ufs.block} read/write/setuid/devices/")
    host.do(f"umount {MOUNT_POINT}")
    assert MOUNT_POINT not in host.do("mount")


@both
@row("UFS-MOUNT-02", "mount(8), -p; vfstab(5)")
def test_mount_p_prints_vfstab_lines(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    line = next(row for row in host.do("mount -p").splitlines() if f" {MOUNT_POINT} " in row)
    assert line.startswith(f"{ufs.block} - {MOUNT_POINT} ufs - no rw,")
    assert "dev=" not in line


@both
@row("UFS-MOUNT-03", "mount(8), -v")
def test_mount_v_shows_the_type(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert f"{ufs.block} on {MOUNT_POINT} type ufs read/write/setuid/devices/" in host.do("mount -v")


@both
@row("UFS-MOUNT-04", "mount_ufs(8), logging is the default")
def test_ufs_is_logging_unless_mounted_with_nologging(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert "/logging" in host.do(f"mount | grep '^{MOUNT_POINT} '")
    host.do(f"umount {MOUNT_POINT}")
    ufs.mount("-o nologging")
    assert "/logging" not in host.do(f"mount | grep '^{MOUNT_POINT} '")


@both
@row("UFS-MOUNT-05", "mount_ufs(8), ro")
def test_read_only_mount_rejects_writes(host: Target, ufs: Ufs) -> None:
    ufs.mount("-o ro")
    assert host.run(f"touch {MOUNT_POINT}/x").status != 0
    assert "read only/setuid/devices" in host.do(f"mount | grep '^{MOUNT_POINT} '")


@both
@row("UFS-MOUNT-06", "ufs/mount/mount.c, rpterr()")
def test_second_mount_of_a_device_fails_as_busy(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert host.fails(f"mount -F ufs {ufs.block} {MOUNT_POINT}", 32) == (
        f"mount: {ufs.block} is already mounted or {MOUNT_POINT} is busy\n"
    )


@both
@row("UFS-MOUNT-07", "ufs/mount/mount.c, rpterr()")
def test_mount_of_an_empty_disk_fails_with_wrong_fstype(host: Target, ufs: Ufs) -> None:
    host.do(f"dd if=/dev/zero of={ufs.raw} bs=1024 count=64 conv=notrunc")
    assert host.fails(f"mount -F ufs {ufs.block} {MOUNT_POINT}", 32).endswith(
        f"mount: {ufs.block} is not this fstype\n"
    )


@both
@row("UFS-MOUNT-08", "cmd/fs.d/mount.c, realpath()")
def test_mount_point_must_exist_and_may_be_relative(host: Target, ufs: Ufs) -> None:
    missing = "/var/tmp/conf-none"
    assert host.fails(f"mount -F ufs {ufs.block} {missing}") == f"mount: {missing}: No such file or directory\n"
    host.do(f"cd / && mount -F ufs {ufs.block} .{MOUNT_POINT}")
    assert f"{ufs.block} - {MOUNT_POINT} ufs " in host.do("mount -p")


@both
@row("UFS-MOUNT-09", "cmd/fs.d/mount.c, doexec()")
def test_mount_refuses_an_unknown_type(host: Target, ufs: Ufs) -> None:
    assert (
        host.fails(f"mount -F purple {ufs.block} {MOUNT_POINT}") == "mount: Operation not applicable to FSType purple\n"
    )


@both
@row("UFS-MOUNT-10", "mount(8), -V")
def test_mount_capital_v_only_prints_the_command(host: Target, ufs: Ufs) -> None:
    assert host.do(f"mount -F ufs -V -o nologging {ufs.block} {MOUNT_POINT}") == (
        f"mount -F ufs -o nologging {ufs.block} {MOUNT_POINT}\n"
    )
    assert MOUNT_POINT not in host.do("mount")


@both
@row("UFS-MOUNT-11", "mount_ufs(8); cmd/fs.d/fslib.c")
def test_unknown_mount_option_is_ignored_with_a_warning(host: Target, ufs: Ufs) -> None:
    result = host.run(f"mount -F ufs -o purple {ufs.block} {MOUNT_POINT}")
    assert result.status == 0
    assert result.err == f'mount: {ufs.block} on {MOUNT_POINT} - WARNING ignoring option "purple"\n'


@both
@row("UFS-VFSTAB-01", "vfstab(5), mount(8)")
def test_mount_looks_up_a_single_operand_in_vfstab(host: Target, ufs: Ufs) -> None:
    host.do(f"echo '{ufs.block} {ufs.raw} {MOUNT_POINT} ufs 2 no nologging' >>/etc/vfstab; mount {MOUNT_POINT}")
    assert "/logging" not in host.do(f"mount | grep '^{MOUNT_POINT} on {ufs.block} '")
    host.do(f"umount {ufs.block}; mount {ufs.block}; umount {MOUNT_POINT}")


@both
@row("UFS-VFSTAB-02", "cmd/fs.d/mount.c")
def test_mount_by_mount_point_fails_without_a_vfstab_entry(host: Target, ufs: Ufs) -> None:
    assert host.fails(f"mount {MOUNT_POINT}") == "mount: Invalid argument\n"


@both
@row("UFS-UMOUNT-01", "cmd/fs.d/umount.c")
def test_umount_of_a_file_system_in_use_fails_as_busy(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert host.fails(f"cd {MOUNT_POINT} && umount {MOUNT_POINT}") == f"umount: {MOUNT_POINT} busy\n"


@both
@row("UFS-UMOUNT-02", "cmd/fs.d/umount.c")
def test_umount_fails_if_nothing_is_mounted(host: Target, ufs: Ufs) -> None:
    assert host.fails(f"umount {MOUNT_POINT}") == (
        f"umount: warning: {MOUNT_POINT} not in mnttab\numount: {MOUNT_POINT} not mounted\n"
    )


@both
@row("UFS-FSCK-01", "fsck(8), -m; fsck_ufs(8)")
def test_fsck_m_accepts_a_cleanly_unmounted_file_system(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    host.do(f"umount {MOUNT_POINT}")
    result = host.run(f"fsck -F ufs -m {ufs.raw}")
    assert (result.status, result.err) == (0, f"ufs fsck: sanity check: {ufs.raw} okay\n")


@both
@row("UFS-FSCK-02", "fsck(8), exit status 33")
def test_fsck_of_a_mounted_file_system_exits_33(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    result = host.run(f"fsck -F ufs -o p {ufs.raw}")
    assert (result.status, "IS CURRENTLY MOUNTED READ/WRITE." in result.out) == (33, True)


@both
@row("UFS-FSCK-03", "ufs/fsck/main.c")
def test_fsck_prints_its_phases_and_summary(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    host.do(f"touch {MOUNT_POINT}/a {MOUNT_POINT}/b; umount {MOUNT_POINT}")
    lines = host.do(f"fsck -F ufs -y {ufs.raw}").splitlines()
    assert lines[:8] == [
        f"** {ufs.raw}",
        f"** Last Mounted on {MOUNT_POINT}",
        "** Phase 1 - Check Blocks and Sizes",
        "** Phase 2 - Check Pathnames",
        "** Phase 3a - Check Connectivity",
        "** Phase 3b - Verify Shadows/ACLs",
        "** Phase 4 - Check Reference Counts",
        "** Phase 5 - Check Cylinder Groups",
    ]
    # On some disks, the real fsck first corrects the cylinder groups that newfs has written.
    assert any(line.startswith("4 files, ") and line.endswith("% fragmentation)") for line in lines[8:])


@both
@row("UFS-FSCK-04", "fsck(8), exit status 34")
def test_fsck_of_a_missing_device_exits_34(host: Target, ufs: Ufs) -> None:
    result = host.run("fsck -F ufs -y /dev/rdsk/c99t9d9s9")
    assert (result.status, "could not stat /dev/rdsk/c99t9d9s9" in result.out + result.err) == (34, True)


@both
@row("UFS-FSCK-05", "cmd/fs.d/fsck.c")
def test_fsck_of_another_type_is_not_applicable(host: Target, ufs: Ufs) -> None:
    assert host.fails(f"fsck -F zfs -y {ufs.raw}") == "fsck: operation not applicable to FSType zfs\n"


@both
@row("UFS-FSCK-06", "cmd/fs.d/fsck.c, usage")
def test_fsck_m_cannot_be_combined_with_y(host: Target, ufs: Ufs) -> None:
    assert host.fails(f"fsck -m -y {ufs.raw}").startswith("Usage:\nfsck [-F FSType] [-V] [-m] [special ...]\n")


@both
@row("UFS-FSCK-07", "fsck_ufs(8), -o p")
def test_fsck_preen_skips_a_clean_file_system(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    host.do(f"umount {MOUNT_POINT}")
    assert host.do(f"fsck -F ufs -o p {ufs.raw}").strip() in (
        f"{ufs.raw}: is {state}." for state in ("logging", "stable", "clean")
    )


@illumos
@row("UFS-DF-01", "df(8), -k; cmd/fs.d/df.c")
def test_df_k_has_the_posix_headers_on_illumos(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    head, line = host.do(f"df -k {MOUNT_POINT}").splitlines()
    assert head.split() == ["Filesystem", "1024-blocks", "Used", "Available", "Capacity", "Mounted", "on"]
    assert (line.split()[0], line.split()[-1]) == (ufs.block, MOUNT_POINT)


@solaris
@row("UFS-DF-02", "Solaris 11.4 df(8), -k")
def test_df_k_has_the_posix_headers_on_solaris(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    head, line = host.do(f"df -k {MOUNT_POINT}").splitlines()
    assert head.split() == ["Filesystem", "1024-blocks", "Used", "Available", "Capacity", "Mounted", "on"]
    assert (line.split()[0], line.split()[-1]) == (ufs.block, MOUNT_POINT)


@both
@row("UFS-DF-03", "df(8), -n")
def test_df_n_prints_the_type(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    assert host.do(f"df -n {MOUNT_POINT}").split() == [MOUNT_POINT, ":", "ufs"]


@both
@row("UFS-DF-04", "df(8), no options")
def test_df_counts_blocks_and_files(host: Target, ufs: Ufs) -> None:
    ufs.mount()
    fields = host.do(f"df {MOUNT_POINT}").replace("(", " ").replace("):", " ").split()
    assert (fields[0], fields[1], fields[3], fields[5]) == (MOUNT_POINT, ufs.block, "blocks", "files")


@both
@row("NFS-MOUNT-01", "nfs/mount/mount.c")
def test_nfs_mount_reports_an_unknown_host(host: Target, ufs: Ufs) -> None:
    features.require(host, features.NFS_CLIENT)
    assert host.fails(f"mount -F nfs conf-nobody.invalid:/x {MOUNT_POINT}", 33).endswith(
        "nfs mount: conf-nobody.invalid: Unknown host\n"
    )


@both
@row("NFS-MOUNT-02", "nfs/mount/mount.c")
def test_nfs_mount_requires_a_server_name(host: Target, ufs: Ufs) -> None:
    features.require(host, features.NFS_CLIENT)
    assert host.fails(f"mount -F nfs -o purple=1 {MOUNT_POINT} {MOUNT_POINT}", 33).endswith(
        "nfs mount: nfs file system; use [host:]path\n"
    )


@both
@row("SHARE-01", "share(8), unshare(8), sharetab(5)")
def test_directory_is_in_sharetab_until_it_is_unshared(host: Target) -> None:
    features.require(host, features.NFS_SERVER)
    path = "/var/tmp/conf-share"
    host.do(f"mkdir -p {path}; share -F nfs -o ro {path}")
    assert host.do("cat /etc/dfs/sharetab").partition(f"{path}\t")[2].split("\t")[1:2] == ["nfs"]
    host.do(f"share -F nfs -o ro {path}; unshare -F nfs {path}; ! grep {path} /etc/dfs/sharetab")
    host.do(f"! unshare -F nfs {path} && ! share -F nfs /var/tmp/conf-nowhere; rmdir {path}")
