"""Determining the current devices of a pool, judging an import, and recording the devices in the ledger."""

from dataclasses import replace

import pytest

from sundog.core.group import exclusive_resources, pool_device_records, stale_pool_devices
from sundog.core.group.stale_pool_devices import DeviceLabel, DeviceState, Vdev
from sundog.core.lead import data_loss_consent, forced_quorum
from sundog.core.ledger import device_tags, formats, pool_devices
from sundog.core.ledger._node_readiness import decode_by_node
from sundog.core.ledger.device_tags import join_tags
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.member.membership import LastHeartbeat
from sundog.core.messages.frames import GroupReport
from sundog.core.messages.requests import AcceptDataLoss
from sundog.core.placement.constraints import NodeConditions
from sundog.net.codec import pack, unpack
from unit.core import large_cluster

A, B, C, D = (10**18 + number for number in (1, 2, 3, 4))
MIRROR = Vdev(9, (Vdev(A), Vdev(B)))
THREE_WAY = Vdev(9, (Vdev(A), Vdev(B), Vdev(C)))
RAIDZ2 = Vdev(9, tuple(map(Vdev, (A, B, C, D))), 2)
WITH_SPARE = Vdev(9, (Vdev(A), Vdev(8, (Vdev(B), Vdev(C)))))
SECOND = Vdev(7, (Vdev(C), Vdev(D)))


def label(guid, tree=MIRROR, txg=10, vdev=0, history=0):
    return DeviceLabel(
        f"disk{guid % 10}",
        "tank",
        "1",
        guid,
        vdev,
        tree,
        frozenset((one, history) for one in range(txg - 5, txg + 1)),
        txg,
    )


def tags(*vdevs):
    return tuple(map(join_tags, vdevs))


def guids(labels):
    return [one.guid for one in labels]


@pytest.mark.parametrize(
    "tree, current, visible, is_unconfirmed",
    [
        (MIRROR, [A, B], [B], True),
        (MIRROR, [A, B], [A, B], False),
        (MIRROR, [B], [B], False),
        (THREE_WAY, [A, B, C], [B, C], True),
        (WITH_SPARE, [A, C], [A], True),
        (Vdev(9, tuple(map(Vdev, (A, B, C))), 1), [A, B, C], [A, B], False),
        (RAIDZ2, [A, B, C, D], [A, B, C], False),
        (RAIDZ2, [A, B, C, D], [C, D], True),
    ],
)
def test_devices_are_unconfirmed_if_a_lost_owner_could_have_run_on_the_missing_ones(
    tree, current, visible, is_unconfirmed
):
    labels = [label(guid, tree) for guid in visible]
    verdict = stale_pool_devices.judge_import(tags(current), labels, written=tags(current))
    assert (guids(verdict.unconfirmed), verdict.stale) == (visible if is_unconfirmed else [], ())
    assert not stale_pool_devices.judge_import(tags(current), labels).behind
    accepted = stale_pool_devices.tags_after_accepting(tags(current), verdict)
    assert not stale_pool_devices.judge_import(accepted, labels, written=accepted).behind


@pytest.mark.parametrize(
    "tree, current, visible, stale",
    [
        (MIRROR, [A], [B], [B]),
        (MIRROR, [A], [A], []),
        (MIRROR, [A], [A, B], []),
        (MIRROR, [A, B], [B], []),
        (THREE_WAY, [A], [B, C], [B, C]),
        (THREE_WAY, [A, C], [B, C], []),
        (RAIDZ2, [A, B], [C, D], [C, D]),
        (RAIDZ2, [A, B], [A, C, D], [C, D]),
        (RAIDZ2, [A, B, C], [B, C, D], []),
        (WITH_SPARE, [A, C], [C], []),
        (WITH_SPARE, [A], [B, C], [B, C]),
        (WITH_SPARE, [A, C], [B], [B]),
    ],
)
def test_current_devices_must_cover_the_vdev(tree, current, visible, stale):
    assert guids(stale_pool_devices.judge_import(tags(current), [label(guid, tree) for guid in visible]).stale) == stale


def test_each_top_level_vdev_is_judged_and_one_without_a_record_is_left_to_zfs():
    visible = [label(A), label(D, SECOND, vdev=1)]
    verdict = stale_pool_devices.judge_import(tags([A], [C]), visible)
    assert guids(verdict.stale) == [D] and stale_pool_devices.abandoned_guids(verdict) == [C]
    assert stale_pool_devices.tags_after_accepting(tags([A], [C]), verdict) == tags([A], [D])
    assert stale_pool_devices.judge_import(tags([A]), visible) == (tuple(visible), (), (), ())


def test_the_last_device_of_a_mirror_is_current_under_its_new_guid_and_the_detached_one_is_kept_out():
    alone = label(9, Vdev(9))
    detached = label(B, txg=500, history=1)
    assert stale_pool_devices.judge_import(tags([A]), [alone, detached]) == ((alone,), (), (), ())
    assert guids(stale_pool_devices.judge_import(tags([9]), [detached]).stale) == [B]


def test_a_member_that_zfs_would_prefer_is_refused_only_if_it_has_another_history():
    assert guids(stale_pool_devices.judge_import(tags([A]), [label(A), label(B, txg=12, history=1)]).diverged) == [B]
    assert not stale_pool_devices.judge_import(tags([A]), [label(A), label(B, txg=12)]).diverged
    assert not stale_pool_devices.judge_import(tags([A]), [label(A), label(B, txg=8, history=1)]).diverged


@pytest.mark.parametrize(
    "previous, states, current",
    [
        ([A, B], {A: {}}, [A]),
        ([A, B], {A: {}, B: {"has_errors": True}}, [A]),
        ([A], {A: {}, B: {"is_settled": False}}, [A]),
        ([A], {A: {}, B: {}}, [A, B]),
        ([A], {B: {"is_settled": False}}, [B]),
        ([A], {A: {"has_errors": True}, B: {"is_settled": False}}, [A]),
        ([B], {A: {"has_errors": True}, B: {"has_errors": True, "is_failing": True}}, [A]),
        ([A, B], {guid: {"has_errors": True, "is_failing": True} for guid in (A, B)}, [A, B]),
        ([A], {}, [A]),
    ],
)
def test_owner_records_the_devices_that_hold_its_writes(previous, states, current):
    found = [DeviceState(label(guid), **state) for guid, state in states.items()]
    assert stale_pool_devices.current_devices(tags(previous), found) == tags(current)


RECORD = PoolDevices(tags([A]), 1700000000)
ENTRY = GroupEntry("online", "n1", 3, exclusive_resources=("pool tank",), devices={"pool tank": RECORD})


def test_only_the_owner_of_this_epoch_is_believed_and_only_about_its_own_pools():
    new = {"pool tank": PoolDevices(tags([A, B])), "pool other": RECORD}
    assert pool_device_records.record_devices(ENTRY, GroupReport("db", 2, "online", devices=new), Ledger()) == ENTRY
    assert pool_device_records.record_devices(
        ENTRY, GroupReport("db", 3, "stopped", devices=new), Ledger()
    ).devices == {"pool tank": new["pool tank"]}


def test_a_full_ledger_takes_no_further_pool_but_keeps_its_records_up_to_date():
    room = pool_device_records.max_devices(Ledger(groups={"big": GroupEntry()}))
    full = Ledger(groups={"big": GroupEntry(devices={"pool big": PoolDevices(tags(range(room)))})})
    report = GroupReport("db", 3, "online", devices={"pool tank": PoolDevices(tags([B, C]))})
    assert not pool_device_records.record_devices(replace(ENTRY, devices={}), report, full).devices
    assert pool_device_records.record_devices(ENTRY, report, full).devices == report.devices


def test_a_report_leaves_out_what_is_recorded_only_while_the_group_is_online():
    ledger = Ledger(groups={"db": ENTRY})
    report = GroupReport("db", 3, "online", devices=ENTRY.devices)
    assert not pool_device_records.without_recorded(report, ledger).devices
    assert pool_device_records.without_recorded(replace(report, state="stopped"), ledger).devices == ENTRY.devices


def test_the_record_round_trips():
    assert unpack(GroupEntry, pack(ENTRY)) == ENTRY


def test_the_record_follows_a_pool_to_another_group():
    cluster = large_cluster.cluster()
    name = next(iter(cluster.groups))
    thing = f"pool {name}"
    ledger = Ledger(
        config_digest=cluster.digest,
        groups={
            "old": GroupEntry(epoch=1, exclusive_resources=(thing,), devices={thing: RECORD}),
            name: GroupEntry(changed=True),
        },
    )
    groups = exclusive_resources.follow_configuration(cluster, ledger, True).groups
    assert (groups["old"].devices, groups[name].devices) == ({}, {thing: RECORD})


def test_the_record_and_the_guid_follow_a_pool_to_a_renamed_group_until_that_is_removed():
    cluster = large_cluster.cluster()
    name = next(iter(cluster.groups))
    thing = f"pool {name}"
    old = GroupEntry(epoch=1, exclusive_resources=(thing,), identities={thing: "17"}, devices={thing: RECORD})
    ledger = Ledger(config_digest=cluster.digest, groups={"old": old})
    ledger = exclusive_resources.follow_configuration(cluster, ledger, True)
    assert (ledger.groups[name].identities, ledger.groups[name].devices) == ({thing: "17"}, {thing: RECORD})
    assert exclusive_resources.follow_configuration(cluster, ledger, True) is ledger
    removed = exclusive_resources.follow_configuration(replace(cluster, groups={}), ledger, True).groups[name]
    assert (removed.exclusive_resources, removed.devices) == ((), {})


@pytest.mark.parametrize("copied", [{}, {"devices": PoolDevices(tags([A, B, C]))}])
def test_the_last_record_and_the_guid_follow_a_pool_out_of_a_group_that_runs_on(copied):
    cluster = large_cluster.cluster()
    giver, taker = list(cluster.groups.values())[:2]
    thing = f"pool {taker.name}"
    running = GroupEntry(
        state="online",
        owner="n1",
        epoch=1,
        exclusive_resources=(*giver.holds, thing),
        identities={thing: "42"},
        devices={thing: RECORD},
    )
    waiting = GroupEntry(changed=True, **{name: {thing: value} for name, value in copied.items()})
    ledger = Ledger(config_digest=cluster.digest, groups={giver.name: running, taker.name: waiting})
    beat = LastHeartbeat("boot", 1, 1, ledger.version, "", {}, {}, cluster.digest, "", {})
    ledger = ledger.with_group(giver.name, exclusive_resources.without_released(giver.name, beat, cluster, ledger))
    groups = exclusive_resources.follow_configuration(cluster, ledger, True).groups
    assert (groups[giver.name].exclusive_resources, groups[giver.name].identities, groups[giver.name].devices) == (
        giver.holds,
        {},
        {},
    )
    assert (groups[taker.name].identities, groups[taker.name].devices) == ({thing: "42"}, {thing: RECORD})


def test_accepted_loss_is_bound_to_its_epoch_and_node_and_ends_when_the_group_is_taken_offline():
    group = next(iter(large_cluster.cluster().groups.values()))
    ledger = Ledger(groups={group.name: replace(ENTRY, state="offline")})
    ask = AcceptDataLoss(group.name, "n2", 3, {"pool tank": tags([B])})
    for refused in (
        data_loss_consent.accept_data_loss(replace(ask, epoch=2), ledger, group, NodeConditions()),
        data_loss_consent.accept_data_loss(ask, ledger, group, NodeConditions({"n2": "it is drained"})),
    ):
        assert not refused.ok and refused.ledger is ledger
    entry = data_loss_consent.accept_data_loss(ask, ledger, group, NodeConditions()).ledger.groups[group.name]
    known = pool_device_records.identities_with_devices(entry)
    assert device_tags.current_tags(known, "pool tank") == tags([A])
    assert device_tags.accepted_tags(known, "pool tank") == tags([B])
    assert ledger.with_group(group.name, replace(entry, wanted="offline")).groups[group.name].devices == ENTRY.devices


def test_consent_to_a_missing_log_leaves_no_record():
    group = next(iter(large_cluster.cluster().groups.values()))
    ledger = Ledger(groups={group.name: replace(ENTRY, state="offline", devices={})})
    ask = AcceptDataLoss(group.name, "n2", 3, {}, without_logs=("pool tank",))
    nodes = NodeConditions(not_ready=decode_by_node({"n2": {group.name: "no log"}}))
    entry = data_loss_consent.accept_data_loss(ask, ledger, group, nodes).ledger.groups[group.name]
    assert pool_devices.to_identities(entry.devices) == {"without log pool tank": "yes"}
    starting = ledger.with_group(group.name, replace(entry, state="starting"))
    for state in ("online", "offline"):
        assert starting.with_group(group.name, replace(entry, state=state)).groups[group.name].devices == {}


def test_consent_to_the_half_of_an_unrecorded_pool_leaves_no_record():
    group = next(iter(large_cluster.cluster().groups.values()))
    ledger = Ledger(groups={group.name: replace(ENTRY, state="offline", force=True, devices={})})
    ask = AcceptDataLoss(group.name, "n2", 3, {"pool tank": tags([B])})
    foreign = replace(ask, device_tags={"pool other": tags([B])})
    assert not data_loss_consent.accept_data_loss(foreign, ledger, group, NodeConditions()).ok
    entry = data_loss_consent.accept_data_loss(ask, ledger, group, NodeConditions()).ledger.groups[group.name]
    assert device_tags.accepted_tags(pool_device_records.identities_with_devices(entry), "pool tank") == tags([B])
    starting = ledger.with_group(group.name, replace(entry, state="starting"))
    assert starting.with_group(group.name, replace(entry, state="offline")).groups[group.name].devices == {}


@pytest.mark.parametrize("ledger_format", [formats.EIGHTH, formats.NINTH])
def test_a_forced_quorum_marks_a_record_only_if_every_node_can_read_the_mark(ledger_format):
    cluster = large_cluster.cluster()
    name = next(iter(cluster.groups))
    entry = GroupEntry(devices={"pool tank": PoolDevices(tags([B]), 1700000000)})
    old = Ledger(format=ledger_format, config_digest=cluster.digest, groups={name: entry})
    survivor = forced_quorum.Survivor("n1", "boot", 1, "", cluster.digest, 10.0, 0, old, None, "", 60.0, 0.0, {}, {})
    record = forced_quorum.build_first_ledger(cluster, [survivor], 10**15, "root").groups[name].devices["pool tank"]
    assert record.may_be_outdated == (ledger_format == formats.NINTH)
