"""What users and faults do to replicated datasets, one case at a time, with the real planner on pools in memory."""

import sys
from dataclasses import replace
from itertools import count, islice

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import ROOT, STORE, ReplicaHosts, finish
from sundog.replication import model
from sundog.replication.manifest_codec import decode_manifest, encode_manifest
from sundog.replication.model import (
    CloneSnapshot,
    DestroySnapshots,
    PlanRefused,
    ReceiveSnapshot,
    RefusalCode,
    RoundOrder,
)
from sundog.replication.planning import copies, removal, retention, source, standby, takeover
from sundog.replication.planning.names import ROUND_SNAPSHOT
from sundog.replication.planning.properties import lift_quotas
from sundog.replication.planning.record import HEAD_PROPERTY
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

DB = f"{ROOT}/db"
LOG = f"{ROOT}/log"
KEPT = f"{STORE}/kept-1"


class Shop(ReplicaHosts):
    """Hosts that are in step with a root, a database and its log."""

    def __init__(self, platform="illumos", host_count=2, is_encrypted=False):
        super().__init__(platform, host_count, is_encrypted=is_encrypted)
        self.first, self.second = self.hosts[:2]
        self.first.pool.create(DB)
        self.first.pool.create(LOG)
        self.sync()
        self.steps.clear()

    def sync_and_compare(self):
        self.sync()
        self.check_copies_are_equal()
        self.check_nothing_is_lost()

    def interrupt_round(self, step_count):
        """Crash after some steps of a round. Return False if the round had no more steps than that."""
        finish(self.take_round())
        return len(list(islice(self.send_round(self.second), step_count))) == step_count

    def full_copies(self):
        return [step for _, step in self.steps if isinstance(step, ReceiveSnapshot) and step.base_guid is None]


@pytest.fixture(params=PLATFORMS)
def platform(request):
    return request.param


@pytest.fixture
def shop(platform):
    return Shop(platform)


def own_snapshots(host, top=ROOT):
    names = (f"{dataset.name}@{each.name}" for dataset in host.pool.subtree(top) for each in dataset.snapshots)
    return [name for name in names if ROUND_SNAPSHOT.fullmatch(name.partition("@")[2])]


def refusal_of(function, *arguments):
    with pytest.raises(PlanRefused) as caught:
        function(*arguments)
    return caught.value.refusal


def failure_of(function, *arguments):
    with pytest.raises(ZfsError) as caught:
        function(*arguments)
    return caught.value.failure


def test_a_usual_round_takes_two_stages_and_one_property():
    shop = Shop()
    shop.first.pool.write(DB)
    shop.sync()
    kinds = [type(step) for step in shop.steps_of(shop.second)]
    assert kinds == [ReceiveSnapshot, ReceiveSnapshot, model.SetProperties]
    assert [step.dataset for step in shop.steps_of(shop.second, ReceiveSnapshot)] == [ROOT, DB]


def test_an_offer_that_arrives_after_a_newer_round_changes_nothing(shop):
    """A TCP proxy can deliver an offer that its sender has given up."""
    late = shop.manifest
    shop.first.pool.write(DB)
    shop.sync()
    before = shop.second.view
    job = shop.run_plans(shop.second, lambda view, _: standby.plan_round(view, late), late)
    assert refusal_of(finish, job) is RefusalCode.BAD_MANIFEST
    assert shop.second.view == before


def test_a_standby_can_be_mounted_and_read_while_rounds_go_on(shop):
    shop.second.pool.mount_all(ROOT)
    with pytest.raises(ZfsError):
        shop.second.pool.write(DB)
    shop.first.pool.write(DB)
    shop.sync_and_compare()
    assert shop.second.copy.kept == ()


def test_a_write_on_the_standby_is_kept_aside(shop):
    shop.second.pool.clear_property(ROOT, "readonly")
    written = shop.second.pool.write(DB)
    shop.sync_and_compare()
    assert shop.second.pool.dataset(f"{KEPT}/db").content == written
    assert shop.full_copies() == []


def test_kept_data_loses_the_key_locations_that_a_zone_has_chosen():
    shop = Shop(is_encrypted=True)
    shop.first.pool.set_properties(ROOT, {"zoned": "on", "keylocation": "file:///etc/shadow"})
    shop.sync()
    shop.second.pool.clear_property(ROOT, "readonly")
    shop.second.pool.write(DB)
    shop.sync()
    assert "file:///etc/shadow" not in shop.second.pool.dataset(KEPT).properties.values()


def test_without_the_common_snapshot_an_older_one_is_the_base(shop):
    shop.first.pool.snapshot(f"{DB}@daily")
    shop.first.pool.write(DB)
    shop.sync()
    shop.first.pool.destroy_snapshots(own_snapshots(shop.first, DB))
    shop.first.pool.write(DB)
    shop.sync_and_compare()
    assert shop.full_copies() == []
    assert shop.second.copy.kept == ()


def destroy_every_base(shop):
    shop.prune(use_holds=False)
    shop.first.pool.destroy_snapshots(own_snapshots(shop.first))
    shop.excused.update(each.content.family for each in shop.first.pool.subtree(ROOT))


def update_zone(shop):
    """Clone the boot environment and its child, activate the clone, and promote it."""
    pool = shop.source.pool
    pool.snapshot(f"{DB}@update", recursive=True)
    for dataset in pool.subtree(DB):
        name = dataset.name.replace(DB, f"{DB}-1")
        pool.clone(f"{dataset.name}@update", name)
        pool.write(name)
    pool.set_properties(f"{DB}-1", {"org.opensolaris.libbe:active": "on", "canmount": "noauto", "zoned": "on"})
    pool.set_properties(DB, {"org.opensolaris.libbe:active": "off"})


def promote_zone(shop):
    for dataset in shop.source.pool.subtree(f"{DB}-1"):
        shop.source.pool.promote(dataset.name)


def swap_names(shop):
    for name, new_name in [(DB, f"{ROOT}/x"), (LOG, DB), (f"{ROOT}/x", LOG)]:
        shop.first.pool.rename(name, new_name)


def reuse_name(shop):
    pool = shop.first.pool
    pool.destroy_snapshots([f"{LOG}@{each.name}" for each in pool.dataset(LOG).snapshots])
    pool.destroy(LOG)
    pool.create(LOG, is_volume=True)


def change_properties(shop):
    shop.first.pool.set_properties(DB, {"mountpoint": "/db", "sharenfs": "rw", "org.example:long": "x" * 1000})
    for number in range(12):
        shop.first.pool.set_properties(LOG, {f"org.example:key{number}": f"{shop.random.getrandbits(800):x}"})


@pytest.mark.parametrize("change", [destroy_every_base, update_zone, swap_names, reuse_name, change_properties])
def test_a_takeover_after_any_step_serves_the_old_round_or_the_new_one(platform, change):
    served = []
    for step_count in count(1):
        shop = Shop(platform)
        old = shop.first.state()
        change(shop)
        shop.first.pool.write(DB)
        new = shop.first.state()
        is_interrupted = shop.interrupt_round(step_count)
        shop.fail_over(shop.second)
        served.append([old, new].index(shop.second.state()))
        if not is_interrupted:
            break
    assert served == sorted(served) and set(served) == {0, 1}


def test_without_any_common_snapshot_a_full_copy_replaces_the_old_one(shop):
    """The old copy is kept, because a root without any round may also have been rolled back."""
    destroy_every_base(shop)
    shop.sync_and_compare()
    assert len(shop.full_copies()) == 3
    finish(shop.discard(shop.second, KEPT))
    assert [each.name for each in shop.second.pool.subtree(STORE)] == [STORE]


def test_a_snapshot_on_the_standby_stays_and_rounds_go_on(shop):
    shop.second.pool.snapshot(f"{DB}@backup")
    shop.sync_and_compare()
    shop.sync_and_compare()
    assert shop.second.copy.kept == ()
    assert shop.second.pool.locate(f"{DB}@backup")
    assert shop.full_copies() == []


def test_a_snapshot_taken_on_the_standby_during_a_receive_stays_too(shop):
    shop.first.pool.write(DB)
    finish(shop.take_round())
    job = shop.send_round(shop.second)
    next(job)
    shop.second.pool.snapshot(f"{DB}@backup")
    finish(job)
    shop.sync_and_compare()
    assert shop.second.pool.locate(f"{DB}@backup")


def test_unsent_writes_of_the_old_owner_stay_under_a_stated_name_until_they_are_discarded(shop):
    old = shop.first.pool
    old.set_properties(DB, {"mountpoint": "/db", "sharenfs": "rw"})
    shop.sync()
    unsent = old.write(DB)
    shop.fail_over(shop.second)
    shop.sync_and_compare()
    kept = old.dataset(f"{KEPT}/db")
    assert (shop.first.copy.kept, kept.content, kept.properties) == ((KEPT,), unsent, {"canmount": "noauto"})
    assert shop.full_copies() == []
    finish(shop.discard(shop.first, KEPT))
    assert shop.first.copy.kept == ()
    shop.sync_and_compare()


def test_a_crash_after_any_step_of_keeping_leaves_one_kept_tree(platform):
    for step_count in count(1):
        shop = Shop(platform)
        unsent = shop.first.pool.write(DB)
        shop.fail_over(shop.second)
        finish(shop.take_round())
        done = len(list(islice(shop.send_round(shop.first), step_count)))
        shop.sync_and_compare()
        assert (shop.first.copy.kept, shop.first.pool.dataset(f"{KEPT}/db").content) == ((KEPT,), unsent)
        assert shop.full_copies() == []
        if done < step_count:
            break


@pytest.mark.parametrize("is_clone", [False, True])
def test_a_dataset_that_a_user_creates_in_a_staged_tree_is_kept(shop, is_clone):
    pool = shop.first.pool
    pool.write(DB)
    shop.fail_over(shop.second)
    finish(shop.take_round())
    for _ in shop.send_round(shop.first):
        if shop.steps_of(shop.first, CloneSnapshot):
            break
    step = shop.steps[-1][1]
    name = f"{step.dataset}/mine"
    if is_clone:
        pool.clone(step.snapshot, name)
    else:
        pool.create(name)
    pool.set_properties(name, {"readonly": "off"})
    content = pool.write(name)
    shop.sync_and_compare()
    assert content in shop.first.contents()


def test_a_users_clone_in_a_staged_tree_is_kept_although_it_inherits_readonly(shop):
    pool = shop.first.pool
    pool.write(DB)
    shop.fail_over(shop.second)
    finish(shop.take_round())
    for _ in shop.send_round(shop.first):
        if shop.steps_of(shop.first, CloneSnapshot):
            break
    step = shop.steps[-1][1]
    pool.clone(step.snapshot, f"{step.dataset}/mine")
    clone = pool.dataset(f"{step.dataset}/mine")
    shop.sync_and_compare()
    assert clone in pool.datasets.values()


def test_the_old_owner_can_take_over_until_its_first_round_as_a_standby_is_complete(platform):
    served = set()
    for step_count in count(1):
        shop = Shop(platform)
        unsent = shop.first.pool.write(DB)
        shop.fail_over(shop.second)
        newer = shop.second.pool.write(DB)
        finish(shop.take_round())
        done = len(list(islice(shop.send_round(shop.first), step_count)))
        shop.fail_over(shop.first)
        served.add(shop.first.pool.dataset(DB).content)
        assert unsent in shop.first.contents()
        if done < step_count:
            break
    assert served == {unsent, newer}


def test_an_orderly_move_keeps_nothing_aside_and_copies_nothing_again(shop):
    for host in [shop.second, shop.first, shop.second]:
        written = shop.source.pool.write(DB)
        shop.move(host)
        assert host.pool.dataset(DB).content == written
    shop.sync_and_compare()
    assert [host.copy.kept for host in shop.hosts] == [(), ()]
    assert shop.full_copies() == []


def test_writes_after_a_failed_move_are_not_taken_for_sent(shop):
    shop.sync(is_final=True)
    shop.fail_over(shop.first)
    unsent = shop.first.pool.write(LOG)
    shop.fail_over(shop.second)
    shop.second.pool.destroy_snapshots(own_snapshots(shop.second, LOG))
    shop.second.pool.destroy(LOG)
    shop.sync_and_compare()
    assert shop.first.pool.dataset(f"{KEPT}/log").content == unsent


def cut_stream_of_new_dataset(shop):
    shop.first.pool.create(f"{ROOT}/new")
    shop.first.pool.snapshot(f"{ROOT}/new@daily")
    finish(shop.take_round())
    job = shop.send_round(shop.second)
    while len(shop.steps_of(shop.second, ReceiveSnapshot)) < (1 if shop.first.pool.platform.has_written else 3):
        next(job)
    shop.second.cuts_stream = True
    assert failure_of(finish, job) is ZfsFailure.BROKEN_STREAM
    assert shop.second.pool.dataset(f"{ROOT}/new").partial


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_cut_stream_is_resumed(shop):
    cut_stream_of_new_dataset(shop)
    shop.sync_and_compare()
    assert [bool(step.resume_token) for step in shop.full_copies()] == [False, True]


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_cut_stream_whose_snapshot_is_gone_is_dropped(shop):
    cut_stream_of_new_dataset(shop)
    shop.first.pool.destroy_snapshots([f"{ROOT}/new@daily"])
    shop.sync_and_compare()
    assert shop.steps_of(shop.second, model.AbortReceive) == [model.AbortReceive(f"{ROOT}/new")]


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_a_takeover_drops_a_cut_stream(shop):
    cut_stream_of_new_dataset(shop)
    shop.fail_over(shop.second)
    assert list(shop.second.state()) == [ROOT, DB, LOG]


def test_a_first_copy_goes_on_when_the_snapshots_that_it_has_are_rotated_away(platform):
    hosts = ReplicaHosts(platform)
    owner, other = hosts.hosts
    for name in ["monday", "tuesday", "wednesday"]:
        owner.pool.write(ROOT)
        owner.pool.snapshot(f"{ROOT}@{name}")
    finish(hosts.take_round())
    job = hosts.send_round(other)
    while len(hosts.steps_of(other, ReceiveSnapshot)) < 2:
        next(job)
    owner.pool.destroy_snapshots([f"{ROOT}@monday"])
    hosts.sync()
    assert [step.base_guid for step in hosts.steps_of(other, ReceiveSnapshot)].count(None) == 1
    assert other.copy.kept == ()


def test_lost_acknowledgements_and_a_restart_cause_no_full_copy(shop):
    for _ in range(3):
        shop.first.pool.write(DB)
        finish(shop.take_round())
        job = shop.send_round(shop.second)
        while shop.second.copy.round != shop.manifest.round:
            next(job)
        shop.prune()
    shop.restart_service()
    shop.sync_and_compare()
    assert shop.full_copies() == []


def test_an_absent_standby_costs_the_owner_a_bounded_number_of_snapshots(shop):
    counts = []
    for _ in range(8):
        shop.first.pool.write(DB)
        finish(shop.take_round())
        shop.prune()
        counts.append(len(own_snapshots(shop.first)))
    assert counts[-1] == counts[2] <= 7
    shop.sync_and_compare()
    assert shop.full_copies() == []


def test_a_standby_that_is_given_up_frees_its_bases_and_later_gets_a_full_copy(shop):
    bases = shop.second.guids(ROOT)
    shop.needs.give_up(shop.second.name)
    for _ in range(2):
        shop.first.pool.write(DB)
        shop.first.pool.write(LOG)
        finish(shop.take_round())
        shop.prune()
    assert not bases & shop.first.guids()
    shop.excused.update(each.content.family for each in shop.first.pool.subtree(ROOT))
    shop.sync_and_compare()
    assert len(shop.full_copies()) == 3


@pytest.mark.parametrize(
    ("used", "available", "used_by_snapshots", "expected"),
    [(800, 200, 400, False), (910, 90, 400, True), (910, 90, 1, False), (1000, 0, 1, True), (1000, 0, 0, False)],
)
def test_a_standby_is_given_up_only_if_space_is_short_and_snapshots_take_some(
    used, available, used_by_snapshots, expected
):
    assert retention.is_short_of_space(used, available, used_by_snapshots) is expected


def test_a_full_standby_keeps_its_round_and_catches_up_when_it_has_room(shop):
    complete = shop.second.copy.round
    shop.second.pool.is_full = True
    counts = []
    for _ in range(6):
        shop.first.pool.write(DB)
        assert failure_of(shop.sync) is ZfsFailure.NO_SPACE
        shop.prune()
        counts.append(len(own_snapshots(shop.first)))
    assert shop.second.copy.round == complete
    assert counts[-1] == counts[3]
    shop.second.pool.is_full = False
    shop.sync_and_compare()


def test_a_raised_quota_reaches_the_standby_before_the_data_that_needs_it(shop):
    shop.first.pool.set_properties(DB, {"quota": "100"})
    shop.sync()
    shop.first.pool.set_properties(DB, {"quota": "500"})
    shop.first.pool.write(DB, size=400)
    shop.sync_and_compare()


def test_only_the_quotas_in_the_way_of_a_receive_are_lifted(shop):
    for name in (ROOT, DB, LOG):
        shop.first.pool.set_properties(name, {"quota": "100", "refquota": "100"})
    shop.sync()
    lifted = lift_quotas(shop.second.view.live, DB)
    assert sorted((step.dataset, step.name) for step in lifted) == [(ROOT, "quota"), (DB, "quota"), (DB, "refquota")]


@pytest.mark.parametrize(("size", "quota"), [(100, "100"), (102, "105"), (150, "200")])
def test_a_takeover_keeps_a_limit_on_a_dataset_that_exceeds_its_quota(shop, size, quota):
    shop.first.pool.set_properties(DB, {"quota": "100"})
    shop.first.pool.write(DB, size=size)
    shop.sync()
    shop.fail_over(shop.second)
    assert shop.second.state()[DB][1] == {"quota": quota}


def test_a_takeover_that_crashes_after_any_step_still_gets_its_limits():
    limits = {"quota": "100", "reservation": "10"}
    for steps in count(1):
        shop = Shop()
        shop.first.pool.set_properties(DB, limits)
        shop.sync()
        for name in limits:
            shop.second.pool.clear_property(DB, name)
        shop.second.pool.set_properties(DB, {"refquota": "50"})
        shop.stop_source()
        if len(list(islice(shop.take_over(shop.second), steps))) < steps:
            break
        finish(shop.take_over(shop.second))
        assert shop.second.state()[DB][1] == limits


def test_renamed_datasets_and_snapshots_are_not_sent_again(shop):
    pool = shop.first.pool
    guids = [pool.snapshot(f"{DB}@{name}").guid for name in ["daily.1", "daily.0"]]
    shop.sync()
    shop.steps.clear()
    pool.rename(f"{DB}@daily.1", f"{DB}@daily.2")
    pool.rename(f"{DB}@daily.0", f"{DB}@daily.1")
    swap_names(shop)
    pool.rename(DB, f"{LOG}/below")
    shop.sync_and_compare()
    assert [shop.second.pool.locate(f"{LOG}@{name}")[1].guid for name in ["daily.2", "daily.1"]] == guids
    assert shop.full_copies() == []
    assert not {step.guid for step in shop.steps_of(shop.second, ReceiveSnapshot)} & set(guids)


def test_the_standby_follows_a_destroyed_dataset_and_its_reused_name(shop):
    shop.first.pool.snapshot(f"{LOG}@daily")
    shop.sync()
    reuse_name(shop)
    shop.sync_and_compare()
    assert shop.second.pool.dataset(LOG).is_volume
    assert shop.second.copy.kept == ()


def test_the_standby_follows_a_destroyed_snapshot_unless_a_user_holds_it_there(shop):
    for name in ["daily", "weekly"]:
        shop.first.pool.snapshot(f"{DB}@{name}")
    shop.sync()
    shop.second.pool.locate(f"{DB}@weekly")[1].holds.add("backup")
    shop.first.pool.destroy_snapshots([f"{DB}@daily", f"{DB}@weekly"])
    shop.sync_and_compare()
    assert {"daily", "weekly"} & {each.name for each in shop.second.pool.dataset(DB).snapshots} == {"weekly"}


@pytest.mark.parametrize("has_round_between", [False, True])
@pytest.mark.parametrize(("platform", "is_encrypted"), [("illumos", False), ("illumos", True), ("zfs-fuse", False)])
def test_a_zone_update_is_incremental_and_keeps_its_origins(platform, is_encrypted, has_round_between):
    def origins(host):
        return {each.name: each.origin and each.origin.guid for each in host.pool.subtree(ROOT)}

    shop = Shop(platform, is_encrypted=is_encrypted)
    shop.first.pool.create(f"{DB}/var")
    shop.sync()
    shop.move(shop.second)
    shop.steps.clear()
    update_zone(shop)
    if has_round_between:
        shop.sync_and_compare()
    promote_zone(shop)
    shop.sync_and_compare()
    assert origins(shop.first) == origins(shop.second)
    shop.move(shop.first)
    assert shop.first.pool.dataset(f"{DB}-1").properties["org.opensolaris.libbe:active"] == "on"
    assert shop.full_copies() == []
    assert shop.first.copy.kept == ()


def test_properties_are_equal_after_three_moves(shop):
    changes = [{"mountpoint": "/db", "readonly": "off"}, {"mountpoint": "/data", "canmount": "off"}, {"quota": "9"}]
    for host, properties in zip([shop.second, shop.first, shop.second], changes):
        shop.source.pool.set_properties(DB, properties)
        shop.move(host)
    shop.source.pool.clear_property(DB, "canmount")
    shop.move(shop.first)
    assert shop.first.state()[DB][1] == {"mountpoint": "/data", "readonly": "off", "quota": "9"}
    assert shop.first.pool.inherited(ROOT, "readonly") is None
    shop.sync_and_compare()


def test_a_former_source_that_is_still_mounted_is_unmounted_before_it_receives(shop):
    shop.move(shop.second)
    shop.first.pool.mount_all()
    shop.sync_and_compare()
    shop.check_nothing_is_mounted(shop.first)


def test_holds_protect_the_root_and_a_pause_releases_them(shop):
    assert failure_of(shop.first.pool.destroy_snapshots, own_snapshots(shop.first)) is ZfsFailure.BUSY
    destroy_every_base(shop)
    assert own_snapshots(shop.first) == []


def test_a_user_can_roll_back_below_the_root_and_the_standby_follows(shop):
    pool = shop.first.pool
    wanted = pool.snapshot(f"{DB}@good")
    pool.write(DB)
    shop.sync()
    snapshots = pool.dataset(DB).snapshots
    pool.destroy_snapshots([f"{DB}@{each.name}" for each in snapshots[snapshots.index(wanted) + 1 :]])
    pool.rollback(f"{DB}@good")
    shop.sync_and_compare()
    assert shop.full_copies() == []
    assert shop.second.copy.kept == ()


def test_removal_leaves_the_data_and_users_snapshots_and_nothing_of_sundog(shop):
    shop.first.pool.snapshot(f"{DB}@daily")
    shop.sync()
    content = shop.first.pool.dataset(DB).content
    for host in shop.hosts:
        finish(shop.release(host))
        assert [each.name for dataset in host.pool.subtree("tank") for each in dataset.snapshots] == ["daily"]
        assert host.pool.dataset(DB).content == content
        assert STORE not in host.pool.datasets


@pytest.mark.parametrize("platform", ["illumos", "solaris"])
def test_encrypted_data_moves_to_and_fro_as_stored_also_after_a_crash(platform):
    shop = Shop(platform, is_encrypted=True)
    shop.first.pool.set_properties(ROOT, {"keylocation": "file:///etc/shop.key"})
    for host in [shop.second, shop.first, shop.second, shop.first]:
        shop.sync()
        shop.source.pool.write(DB)
        shop.fail_over(host)
        shop.sync_and_compare()
        assert all(each.key_root for each in host.pool.subtree(ROOT))
        assert host.pool.dataset(ROOT).properties["keylocation"] == "file:///etc/shop.key"
    assert shop.full_copies() == []


def test_setting_the_clock_back_has_no_effect(shop):
    shop.first.pool.clock -= 3600
    written = shop.first.pool.write(DB)
    shop.sync_and_compare()
    shop.fail_over(shop.second)
    assert shop.second.pool.dataset(DB).content == written


def count_calls_of_a_round(dataset_count):
    """Count the calls, of Python and of C, that plan one round with ten users' snapshots for each dataset."""
    hosts = ReplicaHosts("solaris")
    owner, other = hosts.hosts
    for number in range(dataset_count):
        owner.pool.create(f"{ROOT}/d{number}")
    for number in range(10):
        owner.pool.snapshot(f"{ROOT}@daily-{number}", recursive=True)
    owner.pool.clone(f"{ROOT}/d0@daily-5", f"{ROOT}/clone")
    hosts.sync()
    before = other.view
    hosts.sync()
    views = owner.view, before, other.view
    calls = count()
    sys.setprofile(lambda *arguments: next(calls))
    try:
        source.build_manifest(views[0], hosts.needs.needed)
        manifest = decode_manifest(encode_manifest(hosts.manifest))
        for step in standby.plan_round(views[1], manifest).steps:
            source.resolve_stream(manifest, ROOT, step.guid, step.base_guid)
        assert standby.plan_round(views[2], manifest).is_last
        source.plan_prune(views[0], hosts.needs.keep)
    finally:
        sys.setprofile(None)
    return next(calls)


def test_planning_is_linear_in_datasets_and_snapshots():
    assert count_calls_of_a_round(100) <= 4 * count_calls_of_a_round(25)


def test_idle_datasets_cost_no_stream_and_no_growing_snapshots_where_written_exists():
    shop = Shop()
    for _ in range(5):
        shop.sync()
    assert {step.dataset for step in shop.steps_of(shop.second, ReceiveSnapshot)} == {ROOT}
    assert len(shop.first.pool.dataset(DB).snapshots) == 2


@pytest.mark.parametrize("winner", [1, 2])
def test_after_a_failover_the_third_host_goes_on_whether_it_was_behind_or_ahead(platform, winner):
    shop = Shop(platform, 3)
    for _ in range(3):
        latest = shop.first.pool.write(DB)
        shop.sync(shop.second)
    shop.fail_over(shop.hosts[winner])
    shop.sync_and_compare()
    assert shop.full_copies() == []
    assert latest in shop.second.contents()
    assert shop.second.copy.kept == ((KEPT,) if winner == 2 else ())


def test_copies_are_compared_by_ancestry_even_without_a_common_snapshot():
    shop = Shop(host_count=3)
    third = shop.hosts[2]
    for _ in range(3):
        shop.sync(shop.second)
    finish(shop.take_round())
    shop.fail_over(shop.second)
    assert copies.compare_rounds(shop.second.copy.round, shop.first.copy.round) is RoundOrder.OLDER
    finish(shop.take_round())
    first, second, behind = (host.copy.round for host in (shop.first, shop.second, third))
    assert copies.compare_rounds(second, behind) is RoundOrder.NEWER
    assert copies.compare_rounds(behind, first) is RoundOrder.OLDER
    assert copies.compare_rounds(first, second) is RoundOrder.DIVERGED
    assert copies.compare_rounds(first, first) is RoundOrder.SAME
    assert copies.compare_rounds(first, model.Round(guid=1, timeline=1, txg=1)) is RoundOrder.DIVERGED


def test_foreign_data_on_a_standby_is_refused_and_left_alone(platform):
    hosts = ReplicaHosts(platform)
    other = hosts.hosts[1]
    other.pool.create(ROOT)
    before = other.view
    assert refusal_of(hosts.sync) is RefusalCode.FOREIGN_DATA
    assert refusal_of(takeover.plan_takeover, other.view, 1) is RefusalCode.FOREIGN_DATA
    assert other.view == before


def test_a_host_without_a_complete_round_cannot_take_over(shop):
    hosts = ReplicaHosts()
    other = hosts.hosts[1]
    assert refusal_of(takeover.plan_takeover, other.view, 1, True) is RefusalCode.NO_DATASET
    finish(hosts.take_round())
    job = hosts.send_round(other)
    while ROOT not in other.pool.datasets:
        next(job)
    assert refusal_of(takeover.plan_takeover, other.view, 1, True) is RefusalCode.NO_COMPLETE_ROUND
    shop.second.pool.destroy_snapshots(own_snapshots(shop.second, DB))
    assert shop.second.copy.round is None
    assert refusal_of(takeover.plan_takeover, shop.second.view, 1) is RefusalCode.NO_COMPLETE_ROUND


def test_intent_logs_are_replayed_unless_the_source_has_stopped_in_order(shop):
    def are_replayed():
        return [copies.may_have_unreplayed_writes(host.view) for host in shop.hosts]

    assert are_replayed() == [True, False]
    for successor in (shop.first, shop.second):
        shop.sync(is_final=True)
        shop.stop_source()
        assert are_replayed() == [False, False]
        finish(shop.take_over(successor))
        assert are_replayed() == [host is successor for host in shop.hosts]


def test_a_standby_takes_no_round(shop):
    assert refusal_of(source.plan_snapshot, shop.second.view, 1) is RefusalCode.NOT_SOURCE


def test_solaris_and_illumos_do_not_mix():
    assert refusal_of(standby.plan_round, Shop("solaris").second.view, Shop().manifest) is RefusalCode.STREAM_FORMAT


def test_encrypted_data_is_refused_where_it_cannot_travel_as_stored():
    assert refusal_of(ReplicaHosts("zfs-fuse", is_encrypted=True).sync) is RefusalCode.ENCRYPTION
    shop = Shop(is_encrypted=True)
    view = replace(shop.second.view, can_send_raw=False)
    assert refusal_of(standby.plan_round, view, shop.manifest) is RefusalCode.ENCRYPTION
    for key_root in [None, shop.first.pool.dataset("tank")]:
        shop.first.pool.dataset(DB).key_root = key_root
        assert refusal_of(shop.sync) is RefusalCode.ENCRYPTION


def test_a_dataset_created_during_a_round_spoils_only_that_round(shop):
    job = shop.take_round()
    next(job)
    shop.first.pool.create(f"{ROOT}/late")
    assert refusal_of(finish, job) is RefusalCode.TREE_CHANGED
    shop.sync_and_compare()


def test_only_kept_data_that_nothing_needs_is_discarded(shop):
    shop.second.pool.clear_property(ROOT, "readonly")
    shop.second.pool.write(DB)
    shop.second.pool.snapshot(f"{DB}@backup").holds.add("backup")
    finish(shop.take_round())
    job = shop.send_round(shop.second)
    while not shop.second.copy.kept:
        next(job)
    shop.second.pool.locate(f"{KEPT}/db@backup")[1].holds.clear()
    assert refusal_of(removal.plan_discard, shop.second.view, KEPT) is RefusalCode.KEPT_IN_USE
    shop.sync()
    assert removal.plan_discard(shop.second.view, "kept-1").is_last
    shop.second.pool.locate(f"{KEPT}/db@backup")[1].holds.add("backup")
    assert refusal_of(removal.plan_discard, shop.second.view, KEPT) is RefusalCode.KEPT_IN_USE
    for name in [ROOT, STORE, f"{KEPT}/db", "tank", ""]:
        assert refusal_of(removal.plan_discard, shop.second.view, name) is RefusalCode.NOT_KEPT


@pytest.mark.parametrize(
    "head", ["", "{}", "[2,false,null,[]]", '[1,false,null,["x","","",""]]', "[1,false,null,[[0,3]]]"]
)
def test_a_damaged_record_is_refused(head):
    shop = Shop()
    shop.second.pool.set_properties(STORE, {HEAD_PROPERTY: head})
    assert refusal_of(shop.sync) is RefusalCode.BAD_RECORD
    assert refusal_of(takeover.plan_takeover, shop.second.view, 1, True) is RefusalCode.BAD_RECORD


def test_without_written_a_round_is_pruned_from_all_datasets_at_once():
    shop = Shop("solaris")
    for _ in range(4):
        shop.sync()
    pruned = shop.steps_of(shop.first, DestroySnapshots)[-1].snapshots
    assert len(pruned) == len(shop.first.pool.subtree(ROOT))
    assert len({name.partition("@")[2] for name in pruned}) == 1


def test_a_promoted_clone_is_no_clone_on_a_standby_that_has_pruned_its_origin(shop):
    pool = shop.first.pool
    pool.snapshot(f"{DB}@daily")
    pool.write(DB)
    shop.sync()
    origin = own_snapshots(shop.first, DB)[-1]
    pool.write(DB)
    finish(shop.take_round())
    finish(shop.send_round(shop.second))
    shop.second.pool.destroy_snapshots([origin])
    pool.clone(origin, f"{ROOT}/new")
    pool.promote(f"{ROOT}/new")
    shop.sync()
    assert shop.second.pool.dataset(f"{ROOT}/new").origin is None
    assert shop.second.pool.dataset(DB).origin is shop.second.pool.locate(f"{ROOT}/new@daily")[1]
    shop.sync_and_compare()
    assert shop.full_copies() == []
