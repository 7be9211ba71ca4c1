"""Shares of the property sharenfs: an nfs-share that names their dataset, and the pool's check without one."""

import os
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.fields import BadValue
from sundog.config.load import validate
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, State
from sundog.resource import nfs_share, parameters
from sundog.resource.parts import nfs_server, stop_blockers
from sundog.resource.parts._pool import pool_mount_check, pool_mounting
from sundog.resource.parts.share_operations import SharedDirectory
from sundog.resource.parts.shared_datasets import SharedDataset
from sundog.solaris.host import Host
from sundog.solaris.storage import pool_disk_cache, shares, zfs
from sundog.system.run import CommandResult
from unit.resource.test_sharing import IP, NFS, PERMIT, SITE, FakeShareHost
from unit.resource.test_sharing import server as server
from unit.scripted import repeat_columns, without_repeated_columns

TANK = nfs_share.Params(dataset=SharedDataset("tank"))
DISABLE = f"svcadm disable -t {NFS}"
ENABLE = f"svcadm enable -rt {NFS}"
CLIENT = "10.0.0.7-1"


class FakePoolHost(FakeShareHost):
    """A host with the pool tank. As on illumos, the start of its NFS server shares what sharenfs asks for."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder / "sharetab")
        self.folder = folder
        self.mounted = ["tank", "tank/a", "tank/b"]
        self.sharenfs = {"tank/a", "tank/b"}
        self.datasets = ["tank"]  # those of the nfs-share resources
        self.is_starting = False
        self.listings = 0
        self.changes = 0
        for name in self.mounted:
            (folder / name).mkdir()

    def share_pool(self) -> None:
        """Share and enable the server, as an import does."""
        self.set_shares(*sorted(self.sharenfs))
        self.online.add(NFS)

    def set_shares(self, *names: str) -> None:
        rows = self.table.read_text().splitlines(True) if self.table.exists() else []
        others = [row for row in rows if not row.startswith(f"{self.folder}/tank")]
        self.table.write_text("".join([*others, *(f"{self.folder}/{name}\t-\tnfs\trw\n" for name in names)]))
        self.changes += 1
        os.utime(self.table, (self.changes, self.changes))

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: Any = None) -> CommandResult:
        name = os.path.basename(argv[0])
        if name == "mount":
            out = "".join(f"{one} - {self.folder}/{one} zfs - no rw\n" for one in self.mounted)
        elif name == "zfs" and argv[1] == "list":
            self.listings += 1
            columns = without_repeated_columns(argv)[-2]
            rows = (self.format_row(one, columns) for one in self.mounted if one.startswith(argv[-1]))
            out = repeat_columns(argv, "".join(rows))
        elif name == "svcprop" and "sundog/dataset" in argv:
            instance = f"{nfs_share.INSTANCES[:-1]}files,s"
            out = "".join(f"{instance}{one}/:properties/sundog/dataset astring {one}\n" for one in self.datasets)
        elif name == "svcs" and self.is_starting:
            self.is_starting = False
            out = f"offline* online {NFS}\n"
        elif name in ("svcs", "svcprop", "ctstat", "sh", "zfs"):
            before = self.table.stat() if self.table.exists() else None
            result = super().__call__(argv, timeout_s=timeout_s)
            if before is not None:
                os.utime(self.table, ns=(before.st_atime_ns, before.st_mtime_ns))
            return result
        else:
            result = super().__call__(argv, timeout_s=timeout_s)
            if name == "svcadm" and argv[1] == "enable":
                self.share_pool()
            return result
        return CommandResult(tuple(argv), 0, out, "", False, 0.0)

    def format_row(self, name: str, columns: str) -> str:
        if columns == zfs.SHARE_PROPERTIES:
            return f"{name}\tyes\toff\t{self.folder}/{name}\t{'on' if name in self.sharenfs else 'off'}\toff\n"
        return f"{name}\tyes\ton\toff\t{self.folder}/{name}\n"

    def save_client(self, name: str = CLIENT) -> None:
        """Put a record into the pool, as its previous owner has."""
        (self.folder / "tank/.nfs-clients").mkdir(exist_ok=True)
        (self.folder / "tank/.nfs-clients" / name).write_text("locks")

    def list_records(self, directory: str) -> list[str]:
        return sorted(os.listdir(self.folder / directory))


@pytest.fixture
def pool(server: FakeShareHost, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakePoolHost:
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(tmp_path / "pools"))
    monkeypatch.setattr(nfs_server, "SERVER_POLL_S", 0.0)
    here = FakePoolHost(tmp_path)
    here.share_pool()
    return here


@pytest.mark.parametrize("is_starting", [False, True])
def test_server_that_the_import_has_enabled_is_restarted_once(pool: FakePoolHost, is_starting: bool) -> None:
    pool.save_client()
    pool.is_starting = is_starting
    for _ in range(2):
        nfs_share.start(Host(pool), TANK, PERMIT)
    assert pool.asked == [DISABLE, ENABLE]
    assert pool.list_records("var/v4_oldstate") == [CLIENT]
    assert nfs_share.probe(Host(pool), TANK) == State(Condition.ONLINE, "shared file systems: 2")


def test_server_is_not_restarted_without_clients(pool: FakePoolHost) -> None:
    nfs_share.start(Host(pool), TANK, PERMIT)
    nfs_share.stop(Host(pool), TANK)
    nfs_share.start(Host(pool), TANK, PERMIT)
    assert pool.asked == []


def test_import_of_another_pool_during_the_restart_neither_hangs_it_nor_loses_a_record(pool: FakePoolHost) -> None:
    pool.save_client()
    old_record = pool.folder / "var/v4_oldstate" / CLIENT
    races = ["during the stop", "before the records are back"]
    known_at_start = []

    def run(argv: Sequence[str], **options: Any) -> CommandResult:
        if races == ["before the records are back"] and argv[0] == nfs_share.SHELL:
            races.pop()
            pool.share_pool()
        if "enable" in argv:
            known_at_start.append(old_record.exists())
        result = pool(argv, **options)
        if "disable" in argv:
            old_record.unlink(missing_ok=True)
            if len(races) == 2:
                races.pop(0)
                pool.share_pool()
        return result

    nfs_share.start(Host(run), TANK, PERMIT)
    assert pool.asked == [DISABLE, DISABLE, DISABLE, ENABLE] and known_at_start == [True]


def test_restart_for_another_group_keeps_the_clients_that_have_not_reclaimed_yet(pool: FakePoolHost) -> None:
    pool.save_client()
    nfs_share.start(Host(pool), TANK, PERMIT)
    (pool.folder / "tank/a/.nfs-clients").mkdir()
    (pool.folder / "tank/a/.nfs-clients/later").write_text("locks")

    def run(argv: Sequence[str], **options: Any) -> CommandResult:
        if "disable" in argv:
            for record in (pool.folder / "var/v4_oldstate").iterdir():
                record.unlink()
            nfs_share.maintain_resource(Host(pool), TANK)  # after a health check that ended just before
        return pool(argv, **options)

    nfs_share.start(Host(run), nfs_share.Params(dataset=SharedDataset("tank/a")), PERMIT)
    assert pool.list_records("var/v4_oldstate") == [CLIENT, "later"]


def test_stop_saves_the_records_unshares_nothing_and_expects_the_export_to_drop_locks(pool: FakePoolHost) -> None:
    nfs_share.start(Host(pool), TANK, PERMIT)
    (pool.folder / "var/v4_state" / CLIENT).write_text("locks")
    nfs_share.stop(Host(pool), TANK)
    assert pool.asked == [] and pool.list_records("tank/.nfs-clients") == [CLIENT]
    nfs_share.start(Host(pool), TANK, PERMIT)
    assert pool.asked == [DISABLE, ENABLE]


@pytest.mark.parametrize("fault", ["never started", "server stopped"])
def test_saved_records_are_not_replaced_by_a_server_that_lacks_them(pool: FakePoolHost, fault: str) -> None:
    if fault == "server stopped":
        nfs_share.start(Host(pool), TANK, PERMIT)
        pool.online.clear()
    pool.save_client()
    nfs_share.maintain_resource(Host(pool), TANK)
    nfs_share.stop(Host(pool), TANK)
    assert pool.list_records("tank/.nfs-clients") == [CLIENT]


@pytest.mark.parametrize(("age_s", "asked"), [(5, []), (21, [DISABLE, ENABLE]), (3600, [DISABLE, ENABLE])])
def test_records_that_came_with_another_group_count_only_early_in_the_grace_period(
    pool: FakePoolHost, age_s: int, asked: list[str]
) -> None:
    pool.save_client()
    (pool.folder / "var/v4_oldstate" / CLIENT).write_text("locks")
    pool.started_at = str(time.time() - age_s)
    nfs_share.start(Host(pool), TANK, PERMIT)
    assert pool.asked == asked


def test_slow_restart_is_not_repeated_at_once_for_the_grace_period(pool: FakePoolHost) -> None:
    pool.save_client()
    pool.started_at = str(time.time() - 40)  # restoring the other shares has taken that long
    nfs_share.start(Host(pool), TANK, PERMIT)
    following = TANK._replace(clients=nfs_share.ClientsDirectory("/other/.nfs-clients"))
    assert DISABLE in pool.asked and not nfs_share.has_missed_grace(Host(pool), following, {CLIENT})


def test_restart_does_not_share_a_pool_that_is_exported_meanwhile(pool: FakePoolHost) -> None:
    pool.sharenfs.clear()
    nfs_share.restart_server(Host(pool))
    assert pool.asked == [DISABLE, ENABLE]


def test_stopped_server_is_unhealthy_but_unsharing_restarts_nothing(pool: FakePoolHost) -> None:
    assert nfs_share.probe(Host(pool), TANK).condition is Condition.ONLINE and pool.listings == 0
    pool.set_shares("tank/a")
    assert nfs_share.probe(Host(pool), TANK) == State(Condition.ONLINE, "shared file systems: 1")
    pool.set_shares()
    state = nfs_share.probe(Host(pool), TANK)
    assert state.condition is Condition.ONLINE and state.unavailable is not None
    pool.online.clear()
    assert nfs_share.probe(Host(pool), TANK).condition is Condition.OFFLINE
    # With nothing left to share, no server is needed.
    pool.sharenfs.clear()
    nfs_share.start(Host(pool), TANK, PERMIT)
    state = nfs_share.probe(Host(pool), TANK)
    assert (state.condition, state.unavailable, pool.asked) == (Condition.ONLINE, None, []) and state.warning


def test_start_fails_only_if_no_share_can_be_created(pool: FakePoolHost) -> None:
    pool.set_shares("tank/a")
    nfs_share.start(Host(pool), TANK, PERMIT)
    assert pool.asked == ["zfs share tank/b"]
    pool.set_shares()
    with pytest.raises(shares.ShareUnchanged):
        nfs_share.start(Host(pool), TANK, PERMIT)


def test_dataset_that_is_not_mounted_needs_a_place_for_its_records(pool: FakePoolHost) -> None:
    nfs_share.start(Host(pool), TANK, PERMIT)
    pool.mounted.remove("tank")
    assert nfs_share.maintain_resource(Host(pool), TANK) and pool.list_records("tank") == ["a", "b"]
    assert "no place" in nfs_share.probe(Host(pool), TANK).warning
    with pytest.raises(ConfigProblem, match="no place"):
        nfs_share.start(Host(pool), TANK, PERMIT)
    with pytest.raises(ConfigProblem, match="no directory /nowhere"):
        nfs_share.start(Host(pool), TANK._replace(clients=nfs_share.ClientsDirectory("/nowhere/.nfs-clients")), PERMIT)
    placed = TANK._replace(clients=nfs_share.ClientsDirectory(f"{pool.folder}/tank/a/.nfs-clients"))
    nfs_share.start(Host(pool), placed, PERMIT)
    assert nfs_share.probe(Host(pool), placed).warning == ""
    pool.mounted.clear()
    assert nfs_share.probe(Host(pool), placed).condition is Condition.OFFLINE
    with pytest.raises(ConfigProblem, match="no file system of tank"):
        nfs_share.start(Host(pool), placed, PERMIT)


def test_many_shares_need_no_more_commands_or_readings_of_sharetab(
    pool: FakePoolHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    work: list[str] = []
    list_shares = shares.list_shares

    def read_sharetab() -> list[shares.Share]:
        work.append("sharetab")
        return list_shares()

    def run(argv: Sequence[str], **options: Any) -> CommandResult:
        work.append(argv[0])
        return pool(argv, **options)

    def count_work(count: int) -> int:
        """Run the resource and the pool's check from a start that restarts the server to the stop."""
        pool.mounted = ["tank", *(f"tank/user{number}" for number in range(count))]
        pool.sharenfs = set(pool.mounted[1:])
        pool.share_pool()
        pool.save_client(f"10.0.0.7-{count}")
        work.clear()
        nfs_share.start(Host(run), TANK, PERMIT)
        assert nfs_share.probe(Host(run), TANK).detail == f"shared file systems: {count}"
        assert pool_mount_check.check_mounts(run, "tank") == pool_mount_check.MountHealth()
        nfs_share.stop(Host(run), TANK)
        return len(work)

    monkeypatch.setattr(shares, "list_shares", read_sharetab)
    assert count_work(2) == count_work(500) and pool.asked == [DISABLE, ENABLE] * 2


def test_share_does_not_own_its_dataset(pool: FakePoolHost) -> None:
    assert stop_blockers.configured_values(Host(pool), "dataset") == set()
    assert nfs_share.find_activity(Host(pool), TANK, {}) is None


# ---- the pool's check


def check_pool(pool: FakePoolHost, top: str = "tank") -> State:
    return pool_mount_check.check_mounts(pool, top).add_to(State(Condition.ONLINE))


def test_pool_warns_of_the_shares_that_no_resource_covers(pool: FakePoolHost) -> None:
    assert check_pool(pool).warning == ""
    pool.datasets = ["tank/a", "tank/bb"]
    listings = pool.listings
    state = check_pool(pool)
    assert state.warning.startswith("tank/b is shared by sharenfs without") and state.unavailable is None
    assert pool.listings == listings
    assert check_pool(pool, "tank/b").warning == ""  # a replica


@pytest.mark.parametrize("top", ["tank", "tank/a"])
def test_stopped_server_is_an_outage_even_for_a_share_that_no_check_has_seen(pool: FakePoolHost, top: str) -> None:
    pool.datasets = []
    pool.sharenfs.clear()
    pool.set_shares()
    pool.online.clear()
    pool_mounting.mount_and_share(pool, top)
    assert check_pool(pool, top) == State(Condition.ONLINE)
    pool.sharenfs.add("tank/a")
    pool.set_shares()  # the share came and went between two checks
    for _ in range(2):
        state = check_pool(pool, top)
        assert state.condition is Condition.ONLINE and state.unavailable.code == "not-listening"
    with nfs_share.share_lock():  # another group's start restarts the server
        state = check_pool(pool, top)
        assert state.unavailable is None and "zfs share" not in state.warning
    pool.share_pool()
    assert check_pool(pool, top).unavailable is None


def test_listed_share_of_a_pool_causes_no_warning(pool: FakePoolHost) -> None:
    pool.datasets = []
    pool.sharenfs.clear()
    nfs_share.start(Host(pool), nfs_share.Params(SharedDirectory(f"{pool.folder}/tank/a")), PERMIT)
    assert check_pool(pool) == State(Condition.ONLINE)


# ---- configuration checks

POOL = "data: {type: zpool, pool: tank}"
SHARES = "s: {type: nfs-share, dataset: tank, needs: [data]}"
CHILD = "a: {type: dataset, dataset: tank/a, needs: [data]}"


@pytest.mark.parametrize(
    ("resources", "remedies"),
    [
        (f"{SHARES}, {IP.format(', needs: [s]')}", []),
        (f"{SHARES}, {IP.format(', needs: [data]')}", ["add s to its needs"]),
        ("s: {type: nfs-share, dataset: tank/a/b}", ["add data to its needs"]),
        (f"{SHARES}, {CHILD}", ["add a to its needs"]),
        (f"s: {{type: nfs-share, dataset: tank/a, needs: [data]}}, {CHILD}", ["add a to its needs"]),
        (f"s: {{type: nfs-share, dataset: tank, needs: [a]}}, {CHILD}", []),
        ("s: {type: nfs-share, needs: [data]}", ["add one of them"]),
        ("s: {type: nfs-share, dataset: tank, path: /tank, needs: [data]}", ["remove one of them"]),
        (
            "s: {type: nfs-share, dataset: tank, options: ro, needs: [data]}",
            ["remove options, and run 'zfs set sharenfs=OPTIONS tank'"],
        ),
    ],
)
def test_check_reports_a_wrong_order_and_keys_that_do_not_fit(resources: str, remedies: list[str]) -> None:
    found = validate(SITE.format(resources=f"{POOL}, {resources}"), name="x", types=parameters(), fetch=str).problems
    assert [one.remedy for one in found if "web." in str(one) and "fence" not in str(one)] == remedies


@pytest.mark.parametrize(("dataset", "warns"), [("tank", True), ("tank/db/x", True), ("tank/dbx", False)])
def test_check_warns_of_stale_handles_on_a_replica(dataset: str, warns: bool) -> None:
    resources = f"r: {{type: zfs-replica, dataset: tank/db}}, s: {{type: nfs-share, dataset: {dataset}, needs: [r]}}"
    found = validate(SITE.format(resources=resources), name="x", types=parameters(), fetch=str).problems
    assert any("stale file handles" in str(one) for one in found) is warns


@pytest.mark.parametrize("name", ["", "/tank", "tank/", "tank//a", "-a", "tank/..", "tank@now", "tank a"])
def test_invalid_dataset_is_refused(name: str) -> None:
    with pytest.raises(BadValue):
        SharedDataset.parse(name)
