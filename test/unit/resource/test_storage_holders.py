"""The holders of a pool that have no open file are named, and only the right ones are ended."""

import signal
import sys
import zlib
from dataclasses import replace

import pytest

from sundog.config.fields import PoolName, ZoneName
from sundog.config.model import Group, Resource
from sundog.daemon.groups._stop.stop_forces import LocalStopForces
from sundog.daemon.groups.host_operations import LocalHostOperations
from sundog.method_args import build_params
from sundog.resource import dataset, filesystem, nas, zfs_replica, zone, zpool
from sundog.resource.parts import _storage_holders, _zone_holders
from sundog.solaris.storage import _kernel_users, _open_files, _zfs_transfers, comstar, fuser
from sundog.system.run import run
from unit.scripted import contract, host

NOTHING = (0, "", "")
POOL_BUSY = (1, "", "cannot export 'tank': pool is busy\n")
POOL = zpool.Params(PoolName("tank"))
OURS = "svc:/system/sundog/"


def print_arguments(command):
    words = command.split()
    if "send" in words:  # zfs_main.c, zfs_do_send
        words[-1] = words[-1].partition("@")[0] or words[-1]
    lines = [f"argv[{index}]: {word}\n" for index, word in enumerate(words)]
    return 0, f"1:\t{command[:79]}\n{''.join(lines)}", ""


def make_token(snapshot):
    packed = b"\0\1\0\0" + b"fromguid\0" + bytes(23) + b"toname\0\0" + snapshot.encode() + bytes(8)
    return f"1-e604ea4bf-{len(packed):x}-{zlib.compress(packed).hex()}"


@pytest.fixture
def signals(monkeypatch, tmp_path):
    """Record the signals, to which no process reacts. The host has no COMSTAR, volumes or lofi."""
    sent = []
    for module in (_storage_holders, _zone_holders):
        monkeypatch.setattr(module, "send_signal", lambda *call: sent.append(call) or True)
        monkeypatch.setattr(module, "wait_for_exit", lambda *_: None)
    monkeypatch.setattr(comstar, "STMFADM", f"{tmp_path}/stmfadm")
    monkeypatch.setattr(_kernel_users, "LOFIADM", f"{tmp_path}/lofiadm")
    monkeypatch.setattr(_kernel_users, "VOLUME_DIRECTORY", f"{tmp_path}/zvol")
    return sent


def make_host(mounts="", **answers):
    quiet = dict.fromkeys(("zoneadm", "svcprop", "fuser", "ctstat", "ps", "umount"), NOTHING)
    return host(**{**quiet, "mount": (0, f"tank - /tank zfs - no rw\n{mounts}", ""), **answers})


@pytest.mark.parametrize(
    ("command", "pool"),
    [
        ("zfs send tank/shop@nightly", "tank"),
        (f"/sbin/zfs send -R -I tank/{'a' * 80}@1 tank/{'a' * 80}@2", "tank"),
        ("zfs send tank@2 -i @1", "tank"),
        ("zfs send -i tank#mark tank", "tank"),
        ("zfs send tank2/tank@tank", "tank2"),
        (f"zfs send -v -t {make_token('tank/shop@1')}", "tank"),
        (f"zfs send -t{make_token('backup/tank@1')}", "backup"),
        (f"zfs send -t 1-0-0-{'ab' * 20}", ""),
        ("zfs receive -o origin=backup/a@1 -F backup/tank", "backup"),
        ("zfs recv -d tank", "tank"),
        ("zfs diff -H tank/a@1 @2", "tank"),
        ("zfs list tank", None),
        ("", None),
    ],
)
def test_pool_of_a_zfs_command(command, pool):
    transfer = _zfs_transfers.read_transfer(host(pargs=print_arguments(command))[0].run, 1)
    assert (transfer and transfer.pool) == pool


def test_transfers_of_the_pool_are_named_and_ended_and_those_of_other_pools_are_not(signals):
    here, script = make_host(
        pgrep=(0, "11\n12\n13\n", ""), ctstat=(0, contract(1, f"{OURS}replication:default", 13), "")
    )
    commands = {11: "zfs send tank@1", 12: "zfs receive backup/tank", 13: "zfs send tank/copy@1"}
    script.answers.update({f"pargs -a {pid}": print_arguments(command) for pid, command in commands.items()})
    assert zpool.list_holders(here, POOL) == ["process 11 (zfs send tank@1) uses pool tank"] and not signals
    assert len(list(zpool.end_holders(here, POOL))) == 2
    assert signals == [(pid, number) for number in (signal.SIGTERM, signal.SIGKILL) for pid in (11, 13)]


def test_daemons_zones_and_mounts_of_the_cluster_are_spared(signals):
    here, script = make_host(
        "/tank/www - /zones/ours/root/www lofs - no rw\nmore - /tank/more zfs - no rw\n/tank/a - /a lofs - no rw\n"
        "/tank - /zones/apart/root/mnt lofs - no rw,zone=apart\n",
        zoneadm_list=(
            0,
            "1:ours:running:/zones/ours:u:sparse:shared\n2:wiki:running:/tank/wiki:u:sparse:shared\n"
            "3:apart:running:/tanker/apart:u:sparse:shared\n",
            "",
        ),
        fuser=(0, " 1 20 21 22", "/tank: c(root)o(root)o(root)c(ann)\n"),
        ctstat=(0, contract(1, f"{OURS}coordinator:default", 20), ""),
    )
    script.answers["svcprop -f -p sundog/zone"] = (
        0,
        f"{OURS}resource/zone:a,z/:properties/sundog/zone astring ours\n",
        "",
    )
    script.answers["svcprop -f -p sundog/pool"] = (
        0,
        f"{OURS}resource/zpool:a,p/:properties/sundog/pool astring more\n",
        "",
    )
    script.answers.update({"pgrep -z ours": (0, "21\n", ""), "pgrep -f": (1, "", "")})
    list(zpool.end_holders(here, POOL))
    assert {pid for pid, _ in signals} == {22}
    changes = [line for line in script.asked if line.startswith(("zoneadm -z", "umount"))]
    assert changes == ["zoneadm -z wiki shutdown", "zoneadm -z wiki halt", "umount /a"]


def list_searched_paths(script):
    return {path for line in script.asked if line.startswith("fuser -cu") for path in line.split()[2:]}


def test_loopback_mount_inside_the_storage_is_named_and_unmounted(signals):
    """Like any mount, it holds the directory that it covers (vfs.c, domount). Its users have no file on the pool."""
    here, script = make_host("/opt/tools - /tank/tools lofs - no rw\n", pgrep=(1, "", ""))
    assert zpool.list_holders(here, POOL) == ["/opt/tools is mounted on /tank/tools (lofs)"]
    list(zpool.end_holders(here, POOL))
    assert list_unmounts(script) == ["umount /tank/tools"] and list_searched_paths(script) == {"/tank"}


def test_zone_that_cannot_halt_does_not_choose_the_processes_to_end(signals):
    """Its root may have renamed a parent of a mount point, and put a link to the host's / in that place."""
    here, script = make_host(
        "tank/wiki - /tank/wiki zfs - no rw\ntank/wiki/ROOT/zbe - /tank/wiki/root zfs - no rw\n"
        "tank/wiki/ROOT/zbe/a - /tank/wiki/root/a/link zfs - no rw,zone=wiki\n"
        "tank/b - /tank/wiki/root/b/link zfs - no rw\n/tank/c - /tank/wiki/root/c/link lofs - no rw\n",
        zoneadm_list=(0, "2:wiki:shutting_down:/tank/wiki:u:sparse:shared\n", ""),
    )
    list(zone.end_holders(here, zone.Params(ZoneName("wiki"), "wiki.cfg")))
    assert list_searched_paths(script) == {"/tank/wiki", "/tank/wiki/root"}
    list(zpool.end_holders(here, POOL))
    assert not [line for line in script.asked if "link" in line]


WIKI = zone.Params(ZoneName("wiki"), "wiki.cfg")
HALT_FAILED = (1, "", "zone 'wiki': unable to unmount file systems in zone\n")


def make_zone_host(zonepath, state, **answers):
    """The zone has a loopback mount, a tmpfs, a mount of NFS, and a mount whose parent has become a link."""
    root = zonepath / "root"
    root.mkdir()
    (root / "link").symlink_to("/")
    return make_host(
        f"/usr - {root}/usr lofs - no ro\nswap - {root}/tmp tmpfs - no zone=wiki\n"
        f"filer:/x - {root}/net nfs - no zone=wiki\n/tank/a - {root}/link/var lofs - no rw\n",
        zoneadm_list=(0, f"2:wiki:{state}:{zonepath}:u:sparse:shared\n", ""),
        pgrep=(1, "", ""),
        **answers,
    )


@pytest.mark.parametrize(("proven", "count"), [({20, 21}, 1), (set(), 0)])
def test_user_of_a_running_zones_mount_is_named_only_with_proof(signals, tmp_path, monkeypatch, proven, count):
    monkeypatch.setattr(_zone_holders, "list_proven_users", lambda *_: proven)
    here, script = make_zone_host(tmp_path, "running", fuser=(0, " 20", f"{tmp_path}/root/usr: c(ann)\n"))
    assert zone.list_holders(here, WIKI) == [f"process 20 of ann sits in {tmp_path}/root/usr"] * count
    assert list_searched_paths(script) == {f"{tmp_path}/root/usr", f"{tmp_path}/root/tmp"}
    assert not list(zone.end_holders(here, WIKI)) and not signals


def test_line_break_in_a_zones_mount_point_proves_no_user_of_the_hosts_path(signals, tmp_path, monkeypatch):
    monkeypatch.setattr(_zone_holders, "list_proven_users", lambda run, place: {20} if place == "/var" else set())
    here, _ = make_zone_host(tmp_path, "running", fuser=(0, " 20", f"{tmp_path}/root/a\n/var: c(ann)\n"))
    assert zone.list_holders(here, WIKI) == []


def test_zone_cannot_fail_the_search_with_countless_mounts(tmp_path):
    """Their paths are longer than the arguments of a command may be."""
    root = tmp_path / "root"
    own = "".join(f"swap - {root}/{'a' * 200}/{'b' * 200}/{number} tmpfs - no zone=wiki\n" for number in range(16000))
    here, script = make_host(
        f"swap - {root}/tmp tmpfs - no zone=wiki\n{own}/usr - {root}/usr lofs - no ro\n",
        zoneadm_list=(0, f"2:wiki:running:{tmp_path}:u:sparse:shared\n", ""),
    )

    def run_with_limit(argv, **options):
        if argv[0] == fuser.FUSER:
            run(["/bin/true", *argv[1:]], **options)
        return script(argv, **options)

    here.run = run_with_limit
    assert zone.list_holders(here, WIKI) == []
    assert {f"{root}/tmp", f"{root}/usr"} <= list_searched_paths(script)


def test_path_with_a_link_proves_no_user(tmp_path, monkeypatch):
    (tmp_path / "real/usr").mkdir(parents=True)
    (tmp_path / "link").symlink_to("real")
    (tmp_path / "fuser").write_text("#!/bin/sh\necho 20\n")
    (tmp_path / "fuser").chmod(0o755)
    monkeypatch.setattr(fuser, "FUSER", f"{tmp_path}/fuser")
    found = [_zone_holders.list_proven_users(run, f"{tmp_path}/{parent}/usr") for parent in ("real", "link", "missing")]
    assert found == [{20}, set(), set()]


def test_users_of_a_zone_that_is_down_are_ended_and_those_of_other_groups_last(signals, tmp_path):
    owners = (f"{OURS}resource/exec:mail,app", f"{OURS}coordinator:default", "svc:/network/ssh:default")
    here, script = make_zone_host(
        tmp_path,
        "down",
        fuser=(0, " 20 21 22", f"{tmp_path}/root/usr: c(ann)c(ann)c(ann)\n"),
        ctstat=(0, "".join(contract(pid, fmri, pid) for pid, fmri in enumerate(owners, 20)), ""),
    )
    script.answers["zoneadm -z wiki halt"] = [HALT_FAILED, NOTHING]
    here.stopping_groups = {"own"}
    list(zone.end_holders(here, WIKI))
    assert {pid for pid, _ in signals} == {22}
    assert f"group mail: process 20 of ann sits in {tmp_path}/root/usr" in list(zone.force_unmount(here, WIKI))
    assert {pid for pid, _ in signals} == {20, 22} and script.asked.count("zoneadm -z wiki halt") == 2
    assert not [path for path in list_searched_paths(script) if "link" in path.removeprefix(str(tmp_path))]


def test_unmanaged_zone_that_stays_down_is_halted_again_without_its_holder(signals):
    here, script = make_host(
        "/usr - /tank/wiki/root/usr lofs - no ro\n", zoneadm_list=(0, "2:wiki:down:/tank/wiki:u:sparse:shared\n", "")
    )
    script.answers["fuser -cu /tank/wiki/root/usr"] = (0, " 20", "/tank/wiki/root/usr: c(ann)\n")
    script.answers["zoneadm -z wiki halt"] = [HALT_FAILED, NOTHING]
    script.answers["pgrep"] = (1, "", "")
    list(zpool.end_holders(here, POOL))
    assert signals[0] == (20, signal.SIGTERM) and script.asked.count("zoneadm -z wiki halt") == 2


def test_path_that_a_halt_has_unmounted_is_not_searched(signals):
    pool = "tank - /tank zfs - no rw\n"
    up, halted = (f"2:wiki:{state}:/tank/wiki:u:sparse:shared\n" for state in ("running", "installed"))
    here, script = make_host("tank/b - /tank/wiki/root/b/link zfs - no rw\n", zoneadm_list=(0, up, ""))
    holders = zpool.end_holders(here, POOL)
    assert "zone wiki" in next(holders)
    script.answers.update({"mount": (0, pool, ""), "zoneadm list": (0, halted, "")})
    list(holders)
    assert list_searched_paths(script) == {"/tank"}


def test_users_of_volumes_are_named_and_released_but_the_dump_device_stays(signals, tmp_path):
    (tmp_path / "lofiadm").touch()
    (tmp_path / "zvol").mkdir()
    volumes = f"{tmp_path}/zvol/dsk"
    here, script = make_host(
        zfs=(0, "tank/swap\ntank/dump\ntank/raw\n", ""),
        ps=(0, " 30 dd\n", ""),
        swap=(0, f"swapfile dev swaplo blocks free\n{volumes}/tank/swap 1,2 8 9 9\n{volumes}/rpool/s 1,3 8 9 9\n", ""),
        dumpadm=(0, f"       Dump device: {volumes}/tank/dump (dedicated)\n", ""),
        lofiadm=(0, "Block Device  File\tOptions\n/dev/lofi/1   /tank/a b.iso  \t-\n/dev/lofi/2   /tank2/c\t-\n", ""),
    )
    script.answers["fuser -f"] = (0, " 30", "")
    assert zpool.list_holders(here, POOL) == [
        "process 30 (dd) has a volume of pool tank open",
        "/tank/a b.iso is attached as /dev/lofi/1",
        f"{volumes}/tank/swap is a swap device",
        f"{volumes}/tank/dump is the dump device",
    ]
    assert len(list(zpool.end_holders(here, POOL))) == 3
    assert {pid for pid, _ in signals} == {30}
    assert [line for line in script.asked if " -d " in line] == [
        "lofiadm -d /dev/lofi/1",
        f"swap -d {volumes}/tank/swap",
    ]


def configure(script, kind, key, **values_by_group):
    rows = (
        f"{OURS}resource/{kind}:{group},r/:properties/sundog/{key} astring {value}\n"
        for group, value in values_by_group.items()
    )
    script.answers[f"svcprop -f -p sundog/{key}"] = (0, "".join(rows), "")


def list_unmounts(script):
    return [line for line in script.asked if line.startswith(("umount", "zfs unmount", "zpool export"))]


def test_holders_of_other_groups_are_named_with_their_group_and_only_lose_the_storage(signals):
    services = (f"{OURS}resource/exec:own,app", f"{OURS}resource/exec:mail,app", "svc:/application/db:default")
    here, script = make_host(
        "/tank/www - /zones/wiki/root/www lofs - no rw\nmore - /tank/more zfs - no rw\n",
        zoneadm_list=(0, "1:wiki:running:/zones/wiki:u:sparse:shared\n", ""),
        fuser=(0, " 20 21 22", "/tank: c(ann)c(ann)c(ann)\n"),
        ctstat=(0, "".join(contract(pid, fmri, pid) for pid, fmri in enumerate(services, 20)), ""),
        pgrep=(1, "", ""),
        zpool=NOTHING,
    )
    configure(script, "service", "fmri", db=services[2])
    configure(script, "zone", "zone", web="wiki")
    configure(script, "zpool", "pool", own="tank", logs="more")
    here.stopping_groups = {"own", "mail", "db", "web", "logs"}
    assert zpool.list_holders(here, POOL) == []
    here.stopping_groups = {"own"}
    others = [
        "group web: zone wiki uses this storage",
        "group mail: process 21 of ann sits in /tank",
        "group db: process 22 of ann sits in /tank",
        "group logs: more is mounted on /tank/more (zfs)",
    ]
    assert zpool.list_holders(here, POOL) == others
    list(zpool.end_holders(here, POOL))
    assert list(zpool.force_unmount(here, POOL)) == others
    assert {pid for pid, _ in signals} == {20} and list_unmounts(script) == ["zpool export -f tank"]


def test_volume_user_in_the_zone_of_another_group_is_ended_last(signals, tmp_path):
    (tmp_path / "zvol").mkdir()
    here, script = make_host(
        zoneadm_list=(0, "1:vm:running:/zones/vm:u:bhyve:excl\n", ""),
        zfs=(0, "tank/raw\n", ""),
        ps=(0, " 30 bhyve\n", ""),
        swap=NOTHING,
        dumpadm=NOTHING,
        zpool=[POOL_BUSY, NOTHING],
    )
    script.answers.update({"fuser -f": (0, " 30", ""), "pgrep -z vm": (0, "30\n", ""), "pgrep -f": (1, "", "")})
    configure(script, "zone", "zone", guest="vm")
    here.stopping_groups = {"own"}
    holder = "group guest: process 30 (bhyve) has a volume of pool tank open"
    assert zpool.list_holders(here, POOL) == [holder]
    assert not list(zpool.end_holders(here, POOL)) and not signals
    assert holder in list(zpool.force_unmount(here, POOL)) and {pid for pid, _ in signals} == {30}


def test_each_transfer_of_a_backup_script_is_ended_until_the_export_succeeds(signals):
    pids = range(11, 17)
    here, script = make_host(
        pgrep=[(0, f"{pid}\n", "") for pid in pids],
        pargs=print_arguments("zfs send tank@1"),
        zpool=[*(POOL_BUSY for _ in pids), NOTHING],
    )
    list(zpool.force_unmount(here, POOL))
    assert {pid for pid, _ in signals} == set(pids) and len(list_unmounts(script)) == len(pids) + 1


@pytest.mark.parametrize(
    ("kind", "values", "commands"),
    [
        (dataset, {"dataset": "tank/a"}, ["zfs unmount -f tank/a/old", "umount -f /a/old", "zfs unmount -f tank/a"]),
        (zfs_replica, {"dataset": "tank/b"}, ["zfs unmount -f tank/b"]),
        (filesystem, {"device": "/dev/dsk/c0t1d0s0", "mountpoint": "/u"}, ["umount -f /u"]),
        (nas, {"source": "filer:/x", "mountpoint": "/n"}, ["umount -f /n"]),
        (nas, {"source": "filer:/y", "mountpoint": "/covered"}, []),
    ],
)
def test_each_type_forces_only_its_own_mounts(signals, kind, values, commands):
    here, script = make_host(
        "tank/a - /a zfs - no rw\ntank/a/old - /a/old zfs - no rw\ntank/b - /b zfs - no rw\n"
        "/dev/dsk/c0t1d0s0 - /u ufs - no rw\nfiler:/x - /n nfs - no rw\n"
        "filer:/y - /covered nfs - no rw\nswap - /covered tmpfs - no rw\n",
        zfs=NOTHING,
    )
    script.answers["zfs unmount -f tank/a/old"] = (1, "", "cannot unmount 'tank/a/old': legacy mountpoint\n")
    assert list(kind.force_unmount(here, build_params(kind.Params, values)))
    assert list_unmounts(script) == commands


def test_root_of_a_halted_zone_is_not_left_to_zfs(signals):
    """`zfs unmount` skips a dataset with zoned=on, and exits with 0 (libzfs_changelist.c, changelist_prefix)."""
    here, script = make_host(
        "tank/wiki/rpool/ROOT/solaris - /tank/wiki/root zfs - no rw\n",
        zoneadm_list=(0, "-:wiki:installed:/tank/wiki:u:solaris:excl\n", ""),
        zfs=NOTHING,
    )
    list(zone.force_unmount(here, zone.Params(ZoneName("wiki"), "wiki.cfg")))
    assert list_unmounts(script) == ["umount -f /tank/wiki/root"]


@pytest.mark.parametrize(("zonepath", "group"), [("/tank/wiki", "own"), ("/tank/wiki", "web"), ("/zones/wiki", "own")])
def test_nothing_is_forced_under_a_zone_that_has_not_stopped(signals, zonepath, group):
    here, script = make_host(
        f"/tank/www - {zonepath}/root/www lofs - no rw\n{zonepath[1:]}/zbe - {zonepath}/root zfs - no rw\n",
        zoneadm_list=(0, f"2:wiki:down:{zonepath}:u:sparse:shared\n", ""),
        pgrep=(1, "", ""),
    )
    configure(script, "zone", "zone", **{group: "wiki"})
    here.stopping_groups = {"own"}
    assert not list(zone.force_unmount(here, zone.Params(ZoneName("wiki"), "wiki.cfg")))
    assert not list(zpool.force_unmount(here, POOL)) and not list_unmounts(script)


@pytest.mark.parametrize(("lost", "commands"), [("", ["zpool export -f tank"]), ("it is suspended", [])])
def test_suspended_pool_is_not_forced(signals, monkeypatch, lost, commands):
    monkeypatch.setattr(zpool, "explain_impossible_stop", lambda *_: lost)
    forces = LocalStopForces()
    forces.host, script = make_host(zpool=NOTHING)
    pool = Resource("data", "zpool", (), POOL)
    forces.force_unmount(Group("own", ("n1",), (pool,)), pool, lambda holder: None)
    assert list_unmounts(script) == commands


def test_group_that_stops_afterwards_is_a_holder(signals):
    operations = LocalHostOperations()
    operations.host, _ = make_host(
        fuser=(0, " 21", "/tank: c(ann)\n"), ctstat=(0, contract(1, f"{OURS}resource/exec:db,app", 21), "")
    )
    group = Group("own", ("n1",), (Resource("data", "zpool", (), POOL),))
    find_holders = operations.bind_holders(["db"])
    assert not find_holders(group, "data") and not operations.holders(replace(group, pool_users=("db",)), "data")
    dependent = replace(group, rules=replace(group.rules, after=("db",)))
    assert find_holders(dependent, "data") == ["group db: process 21 of ann sits in /tank"]


def test_mount_point_that_has_become_a_link_is_neither_searched_nor_unmounted(signals, tmp_path):
    (tmp_path / "link").symlink_to(tmp_path / "elsewhere")
    here, script = make_host(f"tank/a - {tmp_path}/link zfs - no rw\n", zfs=(1, "", "legacy mountpoint"))
    params = build_params(dataset.Params, {"dataset": "tank/a"})
    list(dataset.end_holders(here, params))
    list(dataset.force_unmount(here, params))
    assert not [line for line in script.asked if "/link" in line]


def make_host_with_child_dataset(tmp_path, monkeypatch, state):
    """The zone's `add fs` shows a child dataset. Process 20 sits in it through the zone's root, and 21 has a file open
    that way. Process 22 takes the direct way, and 23 and 24 have removed files open, of which only 23's is in it.
    """
    child = tmp_path / "data/child"
    child.mkdir(parents=True)
    inside = f"{tmp_path}/wiki/root/data/child"
    links = {
        "20/path/cwd": inside,
        "21/fd/3": child,
        "21/path/3": f"{inside}/log",
        "22/cwd": child,
        "22/path/cwd": child,
        "22/path/root": f"{tmp_path}/wiki/root/database",
        "23/fd/3": child,
        "23/path/cwd": "/",
        "24/fd/3": "/dev/null",
        "24/path/cwd": "/",
    }
    for name, target in links.items():
        (tmp_path / "proc" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "proc" / name).symlink_to(target)
    monkeypatch.setattr(_open_files, "PROC", f"{tmp_path}/proc")
    here, script = make_host(
        f"tank/data - {child.parent} zfs - no rw\ntank/data/child - {child} zfs - no rw\n"
        f"{child.parent} - {tmp_path}/wiki/root/data lofs - no rw\n",
        zoneadm_list=(0, f"2:wiki:{state}:{tmp_path}/wiki:u:sparse:shared\n", ""),
        pgrep=(1, "", ""),
    )
    script.answers["pgrep -z global"] = (0, "20\n21\n22\n23\n24\n25\n", "")
    here.run = lambda argv, **options: (run if argv[0] == sys.executable else script)(argv, **options)
    return here, script


def test_user_of_a_child_dataset_of_an_add_fs_is_named(tmp_path, monkeypatch):
    here, _ = make_host_with_child_dataset(tmp_path, monkeypatch, "running")
    assert zone.list_holders(here, WIKI) == [f"process {pid} uses {tmp_path}/wiki/root/data/child" for pid in (20, 21)]


@pytest.mark.parametrize(("failures", "killed"), [(0, {20, 21}), (1, {20, 21}), (2, {20, 21, 23})])
def test_user_of_a_removed_file_is_killed_only_if_the_halt_fails_without_another(
    signals, tmp_path, monkeypatch, failures, killed
):
    here, script = make_host_with_child_dataset(tmp_path, monkeypatch, "down")
    script.answers["pgrep -z global"] = [script.answers["pgrep -z global"], (0, "22\n23\n24\n", "")]
    script.answers["zoneadm -z wiki halt"] = [*[HALT_FAILED] * failures, NOTHING]
    list(_zone_holders.finish_halt(here, "wiki"))
    assert {pid for pid, _ in signals} == killed
