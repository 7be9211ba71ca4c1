"""The work for a replica grows no faster than its number of datasets. Lines of code and of output are counted."""

import sys
from collections import Counter
from pathlib import Path
from types import SimpleNamespace

import pytest

import sundog
from simulation.replication.memory_pool import PLATFORMS, MemoryPool
from simulation.replication.replica_hosts import ROOT, ReplicaHosts, finish
from sundog.replicad.verification import list_differences
from sundog.replication import execution
from sundog.replication.model import Plan, PoolView, PromoteClone, Rename, Tree
from sundog.replication.zfs import command, dialect, mount_guard
from sundog.resource import zpool as zpool_type
from sundog.resource.parts import replica_pool, stop_blockers
from sundog.resource.parts._pool import pool_mounting
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab, pool_disk_cache, zpool
from sundog.solaris.storage.zfs import ZFS
from sundog.system.run import CommandResult
from unit.scripted import repeat_columns

LIBRARY = str(Path(sundog.__file__).parent)
FACTOR = 4
#: Quadratic work grows sixteenfold.
MAX_GROWTH = 1.2 * FACTOR


def count_lines(function, *arguments):
    """Return how many lines of the product a call runs, except on behalf of the simulated pool."""
    count = 0

    def note(_frame, event, _argument):
        nonlocal count
        count += event == "line"
        return note

    def enter(frame, _event, _argument):
        is_product = frame.f_code.co_filename.startswith(LIBRARY)
        return note if is_product and not frame.f_back.f_code.co_filename.endswith("memory_pool.py") else None

    previous = sys.gettrace()
    sys.settrace(enter)
    try:
        function(*arguments)
    finally:
        sys.settrace(previous)
    return count


def make_tree(platform, shape, count):
    """Return two hosts, of which the first has a new tree."""
    hosts = ReplicaHosts(platform)
    pool = hosts.source.pool
    pool.create(f"{ROOT}/template")
    pool.snapshot(f"{ROOT}/template@base")
    for name in (f"{ROOT}/d{number}" for number in range(count)):
        if shape == "clones":
            pool.clone(f"{ROOT}/template@base", name)
        else:
            pool.create(name)
            pool.create(f"{name}/child")
    return hosts


def count_planning(platform, shape, count):
    hosts = make_tree(platform, shape, count)
    first, second = hosts.hosts
    lines = {"first copy": count_lines(hosts.sync), "idle round": count_lines(hosts.sync)}
    first.pool.write(f"{ROOT}/d0")
    lines["one change"] = count_lines(hosts.sync)
    lines["verify"] = count_lines(list_differences, second.view, hosts.manifest)
    lines["switchover"] = count_lines(hosts.move, second)
    hosts.sync()
    second.pool.write(f"{ROOT}/d0")
    lines["takeover"] = count_lines(hosts.fail_over, first)
    lines["keeping"] = count_lines(hosts.sync)
    lines["discard"] = count_lines(finish, hosts.discard(second, second.copy.kept[0]))
    hosts.check_copies_are_equal()
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["nested", "clones"])
@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_planning_is_linear(platform, shape):
    small = count_planning(platform, shape, 8)
    large = count_planning(platform, shape, 8 * FACTOR)
    assert {job: large[job] / small[job] for job in small if large[job] > MAX_GROWTH * small[job]} == {}


def count_pool_work(monkeypatch, platform, shape, count):
    """Return the steps of each job, and the datasets and snapshots that are listed for it.

    Where ZFS lacks `written`, it also lacks `clones`. A rename then counts as a listing, because the command walks the
    whole pool to find the clones of the renamed dataset (libzfs_graph.c, construct_graph).
    """
    hosts = make_tree(platform, shape, count)
    first, second = hosts.hosts
    work = Counter()
    job = "first copy"
    listings = ["view", "find_unlisted_clones", *([] if PLATFORMS[platform].has_written else ["rename"])]

    def counting(method):
        def call(pool, *arguments):
            work[job, "rows"] += sum(1 + len(each.snapshots) for each in pool.subtree("tank"))
            return method(pool, *arguments)

        return call

    def run(name, function, *arguments):
        nonlocal job
        job = name
        hosts.steps.clear()
        with monkeypatch.context() as patch:
            for method in listings:
                patch.setattr(MemoryPool, method, counting(getattr(MemoryPool, method)))
            function(*arguments)
        work[job, "steps"] = len(hosts.steps)

    run("first copy", hosts.sync)
    run("idle round", hosts.sync)
    first.pool.write(f"{ROOT}/d0")
    run("takeover", hosts.fail_over, second)
    run("keeping", hosts.sync)
    hosts.stop_source()
    run("restore", finish, hosts.restore(first, first.pool.dataset(first.copy.kept[0]).guid, 1 << 40))
    run("round after a restore", hosts.sync)
    run("discard", finish, hosts.discard(first, first.copy.kept[0]))
    hosts.check_copies_are_equal()
    return work


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["nested", "clones"])
@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_steps_and_listed_rows_are_linear(monkeypatch, platform, shape):
    small, large = (count_pool_work(monkeypatch, platform, shape, count) for count in (8, 8 * FACTOR))
    assert {job: large[job] / small[job] for job in small if large[job] > MAX_GROWTH * small[job]} == {}


class ListedPool:
    """Stands in for the zfs command. `origins` has every dataset, and those in or below `shared` are shared."""

    def __init__(self, monkeypatch, tmp_path, origins, shared=()):
        self.origins = origins
        self.shared = shared
        self.listed_rows = 0
        self.guarded = []
        monkeypatch.setattr(mount_guard, "LOCK_FILE", str(tmp_path / "lock"))
        monkeypatch.setattr(mount_guard, "call_zfs", self.call_zfs)
        monkeypatch.setattr(command, "call_zfs", self.call_zfs)
        monkeypatch.setattr(mount_guard, "query_zfs", self.query_zfs)

    def query_zfs(self, *arguments):
        return [line.split("\t") for line in self.call_zfs(*arguments).splitlines()]

    def call_zfs(self, _action, name, verb, *arguments):
        def renamed(text):
            return arguments[1] + text[len(name) :] if f"{text}/".startswith((f"{name}/", f"{name}@")) else text

        if verb == "rename":
            self.origins = {renamed(each): renamed(origin) for each, origin in self.origins.items()}
        elif verb == "promote":
            self.origins.update({self.origins[name].partition("@")[0]: f"{name}@1", name: "-"})
        elif arguments[0] == "canmount=noauto":
            self.guarded.append(name)
        elif verb == "list":
            names = sorted(each for each in self.origins if f"{each}/".startswith(f"{name}/"))
            self.listed_rows += len(names)
            return "".join(map(self._format_row, names))
        return ""

    def _format_row(self, name):
        sharenfs = "on" if name.startswith(self.shared) else "off"
        return f"{name}\t{self.origins[name]}\ton\toff\tno\t{sharenfs}\toff\t/{name}\n"

    def run(self, *steps):
        view = PoolView(Tree(ROOT), Tree(f"{ROOT}.sundog"), "illumos")
        zfs = command.CommandZfs(dialect.parse_illumos_usage(""))
        execution.run_job(zfs, ROOT, lambda _: Plan(steps, is_last=True), view)


def test_a_series_of_renames_lists_the_pool_once(monkeypatch, tmp_path):
    names = [f"tank/d{number}" for number in range(50)]
    pool = ListedPool(monkeypatch, tmp_path, dict.fromkeys(["tank", *names], "-"))
    pool.run(*(Rename(name, f"{name}x") for name in names))
    assert pool.listed_rows == 51


@pytest.mark.parametrize(
    ("steps", "guarded"),
    [
        ([Rename("tank/a", "tank/b"), Rename("tank/b/x", "tank/b/y")], ["tank/nfs/clone"] * 2),
        ([Rename("tank/nfs/clone", "tank/nfs/new"), Rename("tank/a", "tank/b")], ["tank/nfs/clone", "tank/nfs/new"]),
        ([Rename("tank/c", "tank/nfs/c"), Rename("tank/nfs/c", "tank/nfs/d")], ["tank/nfs/c"]),
        ([Rename("tank/c", "tank/d"), PromoteClone("tank/nfs/clone"), Rename("tank/a", "tank/b")], []),
    ],
    ids=["renamed origin", "renamed clone", "inherited share", "promotion"],
)
def test_each_rename_of_a_series_is_guarded_by_the_present_state(monkeypatch, tmp_path, steps, guarded):
    origins = dict.fromkeys(["tank", "tank/a", "tank/a/x", "tank/c", "tank/nfs"], "-")
    pool = ListedPool(monkeypatch, tmp_path, {**origins, "tank/nfs/clone": "tank/a/x@1"}, shared=("tank/nfs",))
    pool.run(*steps)
    assert pool.guarded == guarded


def make_standby(top, count):
    """Return the commands of a host with an unmounted copy, whose mount points are not nested, and other mounts."""
    rows = [f"{ROOT}\tno\toff\toff\tnone\n"]
    mounts = ""
    for number in range(count):
        rows.append(f"{ROOT}/d{number}\tno\ton\toff\t{top}/d{number}\n")
        rows.append(f"{ROOT}/manual{number}\tno\tnoauto\toff\t{top}/manual{number}\n")
        mounts += f"tank/other/d{number} - /other/d{number} zfs - no rw\n"

    def run(argv, **_):
        if list(argv[:2]) == [ZFS, "list"]:
            return CommandResult(tuple(argv), 0, repeat_columns(argv, "".join(rows)), "", False, 0.0)
        return CommandResult(tuple(argv), 0, mounts if argv[0] == mnttab.MOUNT else "", "", False, 0.0)

    return run


@pytest.mark.parametrize(
    "job",
    [
        lambda run: pool_mounting.mount_missing(run, ROOT, ()),
        lambda run: replica_pool.mountpoint_problems(Host(run), ROOT),
    ],
    ids=["mounting", "standby check"],
)
def test_the_work_on_mount_points_is_linear(tmp_path, monkeypatch, job):
    monkeypatch.setattr(zpool, "list_imported", lambda _: {"tank": SimpleNamespace(health="ONLINE")})
    small, large = (count_lines(job, make_standby(tmp_path, count)) for count in (25, 25 * FACTOR))
    assert large <= MAX_GROWTH * small


@pytest.mark.parametrize(
    "job",
    [
        lambda _, places: pool_disk_cache.record_mounts("", places),
        lambda host, places: stop_blockers.blocking_mounts(host, places, ROOT),
        lambda host, places: zpool_type._find_occupied(host, zpool_type.Params("tank"), places),
    ],
    ids=["topmost", "stop check", "standby check of a pool"],
)
def test_the_work_on_a_list_of_mount_points_is_linear(tmp_path, job):
    small, large = (
        count_lines(job, Host(make_standby(tmp_path, count)), [f"{tmp_path}/d{number}" for number in range(count)])
        for count in (25, 25 * FACTOR)
    )
    assert large <= MAX_GROWTH * small
