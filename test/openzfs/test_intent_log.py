"""After a power cut, the old owner's last writes are only in its intent logs. They must be among the kept data."""

import contextlib
import shutil
from pathlib import Path

TXG_TIMEOUT = Path("/sys/module/zfs/parameters/zfs_txg_timeout")
#: Each is replayed in another way: on its own mount point, by mount(8), and with a temporary mountpoint=legacy.
SETTINGS = {"": None, "/legacy": "mountpoint=legacy", "/zoned": "zoned=on"}


@contextlib.contextmanager
def without_transaction_groups(host, pool):
    usual = TXG_TIMEOUT.read_text()
    TXG_TIMEOUT.write_text("3600")
    try:
        host.run("zpool", "sync", pool)
        yield
    finally:
        TXG_TIMEOUT.write_text(usual)


@contextlib.contextmanager
def mounted(host, dataset, options="rw"):
    """Mount a file system in a new directory, whatever its properties say."""
    place = host.folder / dataset.replace("/", "+").replace("@", "+")
    place.mkdir(exist_ok=True)
    host.run("/usr/bin/mount", "-i", "-t", "zfs", "-o", options, dataset, str(place))
    try:
        yield place
    finally:
        host.run("/usr/bin/umount", str(place))


def write_and_cut_power(replica):
    """Write and fsync a file in each dataset, and leave the pool's disk as it was at that moment."""
    host, node = replica.host, replica.source
    disk = f"/dev/dsk/{node.pool}.img"
    node.kill()
    replica.unmount(replica.name())
    with contextlib.ExitStack() as stack:
        places = [stack.enter_context(mounted(host, replica.name(each))) for each in SETTINGS]
        for place in places:
            replica.write_file(place / "early")  # the first fsync creates the log, and waits for a transaction group
        stack.enter_context(without_transaction_groups(host, node.pool))
        written = [replica.write_file(place / "last") for place in places]
        host.run("cp", disk, f"{disk}.cut")
    host.run("zpool", "export", node.pool)
    host.run("dd", f"if={disk}.cut", f"of={host.pools[node.pool]}", "bs=4M", "conv=fsync")
    Path(f"{disk}.cut").unlink()
    shutil.rmtree(node.directory)  # a boot empties this directory
    return dict(zip(SETTINGS, written))


def assert_only_the_logs_have_the_last_writes(replica):
    host, pool = replica.host, replica.source.pool
    host.run("zpool", "import", "-N", "-o", "readonly=on", pool)  # this replays nothing
    for each in SETTINGS:
        with mounted(host, replica.name(each), "ro") as place:
            assert ((place / "early").exists(), (place / "last").exists()) == (True, False)
    host.run("zpool", "export", pool)


def test_writes_that_only_the_intent_log_has_are_kept_when_the_old_owner_returns(replica):
    replica.create()
    for child, setting in list(SETTINGS.items())[1:]:
        replica.run("create", "-u", "-o", setting, replica.name(child))
    replica.start()
    replica.sync()
    old_owner = replica.source
    written = write_and_cut_power(replica)
    assert_only_the_logs_have_the_last_writes(replica)

    replica.start(replica.standby)
    old_owner.start()
    replica.sync_eventually()

    (kept,) = replica.kept()
    assert replica.mounted(replica.name(node=old_owner)) == []
    for child, data in written.items():
        with mounted(replica.host, kept + child, "ro") as place:
            assert (place / "last").read_bytes() == data
    assert replica.verify().differences == ()


def create_with_used_logs(replica):
    """Replicate a tree in which every intent log has been used. One dataset is encrypted."""
    key = replica.host.folder / "dataset-key"
    key.write_bytes(bytes(range(32)))
    replica.create()
    encryption = ("-o", "encryption=on", "-o", "keyformat=raw", "-o", f"keylocation=file://{key}")
    replica.run("create", *encryption, replica.name("/db"))
    for child in ("", "/db"):
        replica.write(child, "first")
    replica.start()
    replica.sync()


def test_an_owner_that_has_used_fsync_keeps_nothing_aside_after_an_orderly_reboot(replica):
    create_with_used_logs(replica)
    old_owner = replica.source
    replica.stop()
    assert replica.send_final_round(replica.standby.name).fault is None
    old_owner.kill()
    replica.host.run("zpool", "export", old_owner.pool)
    replica.host.run("zpool", "import", "-N", old_owner.pool)
    replica.host.run("zpool", "sync", old_owner.pool)
    shutil.rmtree(old_owner.directory)
    assert int(replica.host.get(replica.name(), "written")) > 0  # the import has claimed the log

    replica.start(replica.standby)
    old_owner.start()
    replica.sync_eventually()
    assert replica.kept() == []
