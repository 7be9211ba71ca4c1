"""The troubles of other replication tools that need OpenZFS, tried on the real service."""

from lab.replication.service_nodes import KIB, MIB
from sundog.replication.duties import FaultCode
from sundog.replication.zfs.selection import IMPLEMENTATIONS


def test_encrypted_data_mounts_after_every_move_and_needs_no_key_on_the_standby(replica):
    key = replica.host.folder / "dataset-key"
    key.write_bytes(bytes(range(32)))
    replica.create("/db", options=("-o", "encryption=on", "-o", "keyformat=raw", "-o", f"keylocation=file://{key}"))
    replica.write("/db", "first", MIB)
    replica.start()
    replica.sync()
    assert replica.host.get(replica.name("/db", replica.standby), "keystatus") == "unavailable"
    for number in range(3):
        replica.write("/db", f"move{number}")
        expected = replica.checksums()
        replica.switch_over()
        assert replica.checksums() == expected
        assert replica.sync() < MIB / 4
    assert replica.kept() == []


def test_large_records_and_holes_are_equal_while_an_upgrade_changes_the_adapter(replica):
    replica.create(options=("-o", "recordsize=1M", "-o", "compression=lz4"))
    replica.write("", "large", 3 * MIB)
    replica.start()
    for number, implementation in enumerate(reversed(IMPLEMENTATIONS)):
        replica.source.restart(implementation=implementation)
        with open(replica.path() / "large", "r+b") as file:
            file.seek(number * MIB)
            file.write(bytes(MIB))  # compression turns this record into a hole
            file.seek((8 + number) * MIB)
            file.write(b"changed")
        replica.sync_eventually()
    replica.assert_standby_takes_over_all_data()
    assert (replica.path() / "large").stat().st_blksize == MIB


def test_a_cut_full_copy_resumes_and_its_progress_goes_on(replica):
    replica.create()
    replica.write("", "first", 8 * MIB)
    replica.start()
    finish = replica.stall_stream(6 * MIB)
    replica.source.relay.heal()
    assert finish()[0].fault.code is FaultCode.UNREACHABLE
    before = replica.source.relay.replied
    replica.sync_eventually()
    assert replica.source.relay.replied - before < 4 * MIB
    assert f"resuming a full copy of {replica.name()} " in replica.source.log
    replica.assert_standby_takes_over_all_data()


def test_idle_datasets_get_no_stream(replica):
    replica.create(*(f"/d{number}" for number in range(10)))
    replica.run("snapshot", "-r", replica.name("@daily"))
    replica.start()
    replica.sync()
    idle = replica.snapshots("/d9", replica.standby)
    replica.write("/d0", "change", 64 * KIB)
    replica.host.run("zpool", "sync", replica.source.pool)
    replica.assign(paused=True)  # the source then reads its pool again
    replica.until(lambda: (replica.progress().bytes_behind or 0) >= 64 * KIB)
    replica.sync()
    assert replica.snapshots("/d9", replica.standby) == idle
    assert replica.progress().bytes_behind == 0
