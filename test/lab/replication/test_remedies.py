"""Every remedy works: cause a problem, follow the advice, reboot the host, and fail over with all data.

Each code of a replication problem or fault needs a row in `REMEDIES`.
"""

import contextlib
import errno
import itertools
import os
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from lab.replication import advice
from lab.replication.service_nodes import KIB, MIB, Replica, ServiceNode, numbers
from sundog.health.problem_codes import PROBLEM_TYPES
from sundog.replication.duties import FaultCode, TaskKind
from sundog.replication.store import store_name
from sundog.resource.parts.replica_pool import damage_problems
from sundog.system.run import run

POOL_MIB = 96
MARK = b"first-order"


@pytest.fixture
def replica(zfs_host):
    """Two small pools, which a test may fill or damage. The standby's is older than compression=zle."""
    with contextlib.ExitStack() as stack:
        nodes = []
        for options in ((), () if zfs_host.is_openzfs else ("-o", "version=19")):
            node = ServiceNode(zfs_host, f"h{next(numbers)}", POOL_MIB, options)
            nodes.append(stack.enter_context(contextlib.closing(node)))
        made = Replica(zfs_host, nodes)
        made.open_files = stack.enter_context(contextlib.ExitStack())
        yield made
    for node in nodes:
        assert "Traceback" not in node.log, node.log
        made.unmount(node.pool)
        advice.export_pool(made, node)
        device = zfs_host.pools.pop(node.pool)
        if zfs_host.is_openzfs:
            zfs_host.run("losetup", "--detach", device)
        os.unlink(f"/dev/dsk/{node.pool}.img")


def begin(replica, share=0.0):
    """Replicate a tree whose child takes this share of the pool."""
    replica.create("/db", options=("-o", "compression=off"))
    (replica.path() / "orders").write_bytes(MARK + os.urandom(8 * KIB))
    replica.write("/db", "table", int(share * replica.zfs.read_space(replica.name()).available) or KIB)
    replica.start()
    replica.sync()


def fill_source(replica):
    with pytest.raises(OSError) as caught:
        for number in itertools.count():
            available = replica.zfs.read_space(replica.name()).available
            replica.write("/db", f"log{next(numbers)}-{number}", max(128 * KIB, available // 2))
    assert caught.value.errno == errno.ENOSPC


def damage(replica, node):
    advice.power_off(replica, node)
    with open(replica.host.pools[node.pool], "r+b") as disk:
        content = disk.read()
        at = content.index(MARK)
        while at >= 0:
            disk.seek(at)
            disk.write(MARK.upper())
            at = content.find(MARK, at + 1)
    advice.power_on(replica, node)
    advice.scrub(replica, node.pool)


def rename_away(replica, name):
    replica.rename(name, f"{name}-old")


def preflight(replica, node):
    return list(damage_problems(run, replica.name(node=node)))


# ---- the troubles, and what an operator does where the advice is not a command


def paused(replica):
    begin(replica)
    replica.assign(paused=True)


def unsent_writes(replica):
    begin(replica)
    replica.write("", "unsent")
    replica.fail_over()


def changed_standby(replica):
    begin(replica)
    replica.run("set", "atime=off", replica.name(node=replica.standby))


def foreign_data(replica):
    replica.run("create", replica.name(node=replica.standby))
    replica.create()
    replica.start()


def rename_foreign_data(replica):
    replica.unmount(replica.name(node=replica.standby))
    rename_away(replica, replica.name(node=replica.standby))


def missing_parent(replica):
    replica.create()
    replica.group += "/shop"
    replica.create()
    replica.start()


def lost_pool(replica):
    if replica.host.is_openzfs:
        pytest.skip("the pool would still be found on its loop device")
    begin(replica)
    advice.power_off(replica, replica.standby)
    Path(replica.host.pools[replica.standby.pool]).unlink()
    advice.power_on(replica, replica.standby)


def create_pool(replica):
    replica.host.create_pool(replica.standby.pool, POOL_MIB)


def dead_service(replica):
    begin(replica)
    replica.standby.kill()


def start_service(replica):
    replica.standby.restart()
    replica.until(lambda: replica.report(replica.standby))


def hung_reading(replica):
    """The first reading after a boot never ends, because it meets a pipe in place of a file."""
    begin(replica)
    standby = replica.standby
    advice.power_off(replica, standby)
    pipe = Path(standby.directory, "receiver", replica.name(node=standby).replace("/", "+"))
    pipe.parent.mkdir(parents=True)
    os.mkfifo(pipe)
    standby.start()
    replica.open_files.enter_context(pipe.open("w"))
    pipe.unlink()


def dead_coordinator(replica):
    begin(replica)
    replica.standby.close_coordinator()


def start_coordinator(replica):
    replica.standby.open_coordinator()


def reader_on_standby(replica):
    begin(replica)
    replica.mount(replica.name(node=replica.standby))
    replica.open_files.enter_context((replica.path("/db", replica.standby) / "table").open())
    rename_away(replica, replica.name("/db"))


def close_file(replica):
    replica.open_files.close()


def other_platform(replica):
    replica.standby.restart(stream_format="solaris")
    replica.create()
    replica.start()


def newer_compression(replica):
    if replica.host.is_openzfs:
        pytest.skip("the standby's pool has every feature")
    begin(replica)
    replica.run("set", "compression=zle", replica.name())


def upgrade_pool(replica):
    replica.host.run("zpool", "upgrade", replica.standby.pool)


def damaged_record(replica):
    begin(replica)
    replica.run("set", "sundog:record=nonsense", store_name(replica.name(node=replica.standby)))


def rename_copy_and_store(replica):
    copy = replica.name(node=replica.standby)
    for name in (copy, store_name(copy)):
        rename_away(replica, name)


def damaged_standby(replica):
    begin(replica)
    damage(replica, replica.standby)
    replica.sync_eventually()  # this prunes the snapshot that the error names
    assert preflight(replica, replica.standby)


def standby_at_quota(replica):
    begin(replica)
    replica.run("set", "quota=2M", replica.standby.pool)
    replica.write("", "large", 8 * MIB)


def raise_quota(replica):
    replica.run("set", "quota=none", replica.standby.pool)


def full_source(replica):
    """The application takes all the space that it can get, until rounds fail."""
    replica.run("set", "refreservation=8M", replica.source.pool)  # so that the standby is not full first
    begin(replica, 0.4)
    replica.until(lambda: replica.host.get(store_name(replica.name()), "refreservation") != "0")
    for _ in range(20):
        fill_source(replica)
        if replica.try_sync().fault:
            return
    pytest.fail("rounds go on")


def delete_files(replica):
    table = replica.path("/db") / "table"
    size = table.stat().st_size
    try:
        table.unlink()
    except OSError as error:
        # With no space at all, zfs-fuse cannot remove a file that a snapshot holds. The manual says to empty it.
        if error.errno != errno.ENOSPC:
            raise
        table.write_bytes(b"")
    replica.until(lambda: replica.try_sync() and replica.zfs.read_space(replica.name()).available > size / 2)
    assert replica.source.log.count("a full copy") == 1


def absent_standby(replica, share=0.2):
    """Deleted data in a child must count, although nothing was written in its place."""
    begin(replica, share)
    replica.standby.kill()
    table = replica.path("/db") / "table"
    size = table.stat().st_size
    table.unlink()
    replica.run("set", f"quota={replica.zfs.read_space(replica.name()).used + 512 * KIB}", replica.name())
    replica.assign(active=True, every_s=0.1)
    replica.until(lambda: (fault := replica.progress().fault) and fault.code is FaultCode.GIVEN_UP)
    replica.assign(active=False, every_s=3600.0)
    replica.until(lambda: replica.zfs.read_space(replica.name()).used < size / 2)
    replica.run("set", "quota=none", replica.name())
    replica.write("/db", "table", size)


def start_service_and_discard(replica):
    """The source no longer has the standby's round, so that is kept aside."""
    start_service(replica)
    replica.sync_eventually()
    advice.type_commands(replica, read_advice(replica, Remedy(absent_standby, "replica-kept-data")))


def old_copy_in_the_way(replica):
    begin(replica, 0.6)
    for name in replica.snapshots("/db"):
        replica.run("destroy", replica.name(f"/db@{name}"))


def kept_copy_in_the_way(replica):
    absent_standby(replica, 0.6)
    start_service(replica)


class Remedy(NamedTuple):
    """The commands in the advice are typed as they stand, unless it has `words` that need to be followed `by_hand`."""

    trouble: Callable
    problem: str | None  # None if only a verification shows the fault
    fault: FaultCode | None = None
    words: str = ""
    by_hand: Callable | None = None
    host: str = "standby"


REMEDIES = [
    Remedy(paused, "replica-paused"),
    Remedy(paused, "replica-behind"),
    Remedy(unsent_writes, "replica-kept-data"),
    Remedy(changed_standby, None, FaultCode.DIFFERS),
    Remedy(foreign_data, "replica-foreign-data", FaultCode.FOREIGN_DATA, "zfs rename", rename_foreign_data),
    Remedy(missing_parent, "replica-failing", FaultCode.NO_DATASET),
    Remedy(lost_pool, "replica-failing", FaultCode.NO_POOL, "zpool create", create_pool),
    Remedy(dead_service, "replicad-down", FaultCode.UNREACHABLE, "svcs -x", start_service),
    Remedy(other_platform, "replica-failing", FaultCode.MIXED_PLATFORMS, "only illumos nodes", start_service),
    Remedy(newer_compression, "replica-property-skipped", FaultCode.PROPERTY_REJECTED, "zpool upgrade", upgrade_pool),
    Remedy(damaged_record, "replica-failing", FaultCode.FAILED, "rename", rename_copy_and_store),
    Remedy(damaged_standby, "pool-data-errors"),
    Remedy(standby_at_quota, "replica-failing", FaultCode.NO_SPACE, "raise the quota", raise_quota),
    Remedy(full_source, "replica-failing", FaultCode.NO_SPACE, "delete files", delete_files, host="source"),
    Remedy(absent_standby, "replicad-down", FaultCode.GIVEN_UP, "svcs -x", start_service_and_discard),
    Remedy(old_copy_in_the_way, "replica-failing", FaultCode.NO_SPACE),
    Remedy(kept_copy_in_the_way, "replica-kept-data", FaultCode.NO_SPACE),
    Remedy(hung_reading, "replica-unknown", None, "svcadm restart", start_service),
    Remedy(hung_reading, "replica-failing", FaultCode.REFUSED, "svcadm restart", start_service),
    Remedy(dead_coordinator, "replica-failing", FaultCode.REFUSED, "svcs -x sundog/coordinator", start_coordinator),
    Remedy(reader_on_standby, "replica-failing", FaultCode.BUSY, "end the programs", close_file),
]


def test_every_code_has_a_row():
    codes = {code for code in PROBLEM_TYPES if "replica" in code} | {
        "pool-data-errors",
        *(each.value for each in FaultCode),
    }
    rows = {row.problem for row in REMEDIES if row.problem} | {row.fault.value for row in REMEDIES if row.fault}
    assert codes == rows


def read_advice(replica, row):
    if row.problem is None:
        fault = replica.verify().fault
        assert fault.code is row.fault
        return fault.remedy

    def has_fault():
        report = replica.report(replica.standby)
        fault = replica.progress().fault or (report and report.copy.skipped_properties)
        return (fault and fault.code) is row.fault

    # A round would give an unknown state a cause. After a fault, pruning may free just enough for another round.
    if row.problem != "replica-unknown" and (row.fault is None or not has_fault()):
        replica.until(lambda: replica.try_sync() and has_fault())
    found = advice.list_damage(replica, replica.standby)
    return replica.until(
        lambda: next((each.remedy for each in found + advice.list_problems(replica) if each.code == row.problem), None)
    )


@pytest.mark.parametrize("row", REMEDIES, ids=lambda row: f"{row.trouble.__name__}-{row.problem}")
def test_after_the_advice_and_a_reboot_the_standby_takes_over_all_data(replica, row):
    row.trouble(replica)
    remedy = read_advice(replica, row)
    if row.by_hand is None:
        advice.type_commands(replica, remedy)
    else:
        assert row.words in remedy
        row.by_hand(replica)
    replica.sync_eventually()
    replica.until(lambda: not advice.list_problems(replica))
    advice.power_off(replica, getattr(replica, row.host))
    advice.power_on(replica, getattr(replica, row.host))
    replica.write("", "after the reboot")
    replica.sync_eventually()
    replica.until(lambda: not advice.list_problems(replica))
    assert replica.verify().fault is None
    assert advice.list_damage(replica, replica.standby) == preflight(replica, replica.standby) == []
    replica.assert_standby_takes_over_all_data()


def test_a_rebuilt_standby_is_ready_before_its_pool_is_scrubbed(replica):
    damaged_standby(replica)
    advice.type_commands(replica, f"'sundog replica rebuild {replica.group} --node {replica.standby.name}'")
    assert preflight(replica, replica.standby) == [], replica.host.run("zpool", "status", "-v", replica.standby.pool)
    (problem,) = advice.list_damage(replica, replica.standby)
    assert "rebuild" not in problem.remedy


def test_no_copy_is_dropped_while_the_source_is_stopped_or_damaged(replica):
    def rebuild():
        return replica.begin_task(TaskKind.REBUILD, nodes=(replica.standby.name,))()[0].fault

    begin(replica)
    good = replica.checksums()
    replica.stop()
    assert rebuild().code is FaultCode.REFUSED
    damage(replica, replica.source)
    assert rebuild().code is FaultCode.REFUSED
    assert preflight(replica, replica.source) == []
    replica.fail_over()
    assert replica.checksums() == good
