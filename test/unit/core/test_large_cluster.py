"""The ledger of 500 groups on 32 nodes fits into frames, and into the slot of a quorum disk."""

from dataclasses import replace
from random import Random
from uuid import UUID

import pytest

from sundog.cli.local import stopped_member
from sundog.config.model import (
    LEDGER_ROOM_GROUPS,
    MAX_REPLICA_NODES,
    MAX_REPLICATED_GROUPS,
    REPLICATED_GROUP_WEIGHT,
    DiskHolder,
)
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.lead import failure_clearing, ledger_size, silent_sites
from sundog.core.ledger import _suspensions, failure_causes, formats
from sundog.core.ledger._host_loss import PAUSED, HostLoss
from sundog.core.ledger.fence_records import MAX_STALE_HOSTS, FenceRecord, PowerOff
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.ledger.voter_locations import build_locations
from sundog.core.messages.frames import Block, LedgerIs, Write
from sundog.core.placement import forecast
from sundog.core.recovery import failure_records
from sundog.errors import ConfigProblem
from sundog.net import fragments, serial_link
from sundog.net.codec import BodyPacker, measure_ledger, pack_body, unpack_body
from sundog.quorum.disk.client import SLOT_BYTES, QuorumDiskClient
from unit.core import large_cluster


@pytest.fixture(scope="module")
def after_loss():
    cluster = large_cluster.cluster()
    lost = dict.fromkeys(large_cluster.HOSTS[:15], "it is not in the cluster now")
    ledger = large_cluster.running(cluster)
    assert {entry.state for entry in ledger.groups.values()} == {"online"}
    return cluster, forecast.stable_ledger(cluster, large_cluster.without(ledger, lost), lost)


def with_replicas(ledger):
    """Give as many groups as the limits allow a replica on as many nodes, each with a final round.

    Remove the groups whose room they take.
    """
    random = Random(1)
    entries = {}
    for name, entry in list(ledger.groups.items())[:MAX_REPLICATED_GROUPS]:
        source, *standbys = random.sample(large_cluster.HOSTS, MAX_REPLICA_NODES)
        listed = tuple(sorted(standbys))
        final = dict.fromkeys(listed, random.getrandbits(64))
        record = ReplicaRecord(
            f"tank/{name}",
            5.0,
            source,
            random.getrandbits(64),
            "final",
            False,
            listed,
            listed,
            listed,
            final,
            fallback=listed,
            bounds_s=dict.fromkeys(listed, 300.0),
        )
        entries[name] = replace(entry, replica=record)
    room = LEDGER_ROOM_GROUPS - (REPLICATED_GROUP_WEIGHT - 1) * len(entries)
    return replace(ledger, groups={**dict(list(ledger.groups.items())[:room]), **entries})


def with_fence_records(ledger):
    """Give each node a UUID, its own hypervisor, the most old definitions, and a distrusted device."""
    random = Random(1)
    hosts = [f"kvm{number}.example.com" for number in range(len(large_cluster.HOSTS))]
    records = {
        node: FenceRecord(
            str(UUID(int=random.getrandbits(128))),
            (host,),
            tuple(sorted(random.sample(hosts, MAX_STALE_HOSTS))),
            *[(random.randbytes(3).hex(),)] * 2,
        )
        for node, host in zip(large_cluster.HOSTS, hosts)
    }
    return replace(ledger, fence_records=records)


def with_power_offs(ledger):
    records = {
        node: replace(record, power_off=PowerOff(ledger.members[node].boot_id, record.seen_by[0], 1_800_000_000 + at))
        for at, (node, record) in enumerate(ledger.fence_records.items())
    }
    return replace(ledger, fence_records=records)


def with_locations(ledger):
    """Replace a disk that has another path on each node."""
    random = Random(1)
    disks = [
        DiskHolder(name, "", {node: f"/dev/rdsk/c{random.randrange(9)}t{wwn}d0s0" for node in large_cluster.HOSTS})
        for name, wwn in (("disk1", random.randbytes(16).hex()), ("disk2", random.randbytes(16).hex()))
    ]
    return replace(ledger, locations=build_locations(disks, None))


def test_room_is_reserved_for_every_group_to_wait_for_silent_sites(after_loss):
    cluster, ledger = after_loss
    nodes = {name: replace(node, site=f"site{index % 3}") for index, (name, node) in enumerate(cluster.nodes.items())}
    spread = replace(cluster, nodes=nodes)
    ledger = ledger_size.project_ledger(replace(ledger, format=formats.NEWEST), cluster)
    size = measure_ledger(silent_sites.record_break(spread, ledger))
    reserved = measure_ledger(ledger_size.project_ledger(ledger, spread))
    assert measure_ledger(ledger) < size <= reserved <= ledger_size.MAX_CONFIGURED_BYTES


@pytest.mark.parametrize("is_replicated", [False, True])
@pytest.mark.parametrize(
    "detail",
    [
        "cannot import '{0}': one or more devices is unavailable",
        "/{0}, where pool {0} is to be mounted, is not empty on this host: it has notes, old; "
        "look at it and move it away: ls -la /{0}",
    ],
)
def test_ledger_fits_after_every_group_has_failed_once_and_15_nodes_are_lost(
    after_loss, detail, is_replicated, tmp_path
):
    cluster, ledger = after_loss
    ledger = with_locations(with_fence_records(ledger))
    ledger = replace(
        ledger,
        groups={
            name: failure_records.add_failure(
                entry, entry.owner, Cause(RESOURCE_FAILED, resource="data", detail=detail.format(name))
            )
            for name, entry in ledger.groups.items()
        },
    )
    ledger = replace(
        ledger,
        groups={
            name: replace(
                entry,
                repairs={entry.owner: 1},
                failures=(
                    replace(
                        entry.failures[0],
                        cause=failure_causes.PREFLIGHT,
                        config_version=12,
                        definition=failure_clearing.definition_checksum(cluster, cluster.groups[name], "data"),
                    ),
                ),
            )
            for name, entry in ledger.groups.items()
        },
    )
    ledger = failure_records.trim_details(with_replicas(ledger) if is_replicated else ledger)
    assert sum(entry.failures[0].finding.detail != "…" for entry in ledger.groups.values()) > 100
    ledger = ledger_size.fit_ledger(ledger, measure_ledger)
    failures = [entry.failures[0] for entry in ledger.groups.values()]
    assert {one.resource for one in failures} == {"data"}
    assert any(one.finding.detail != "…" for one in failures)
    block = Block("n1", (9, "n1"), (9, "n1"), ledger, 9, 1)
    (tmp_path / "disk").write_bytes(bytes(80 * SLOT_BYTES))
    disk = QuorumDiskClient(str(tmp_path / "disk"), "large", large_cluster.HOSTS, "n1", bytes(32))
    try:
        assert disk.exchange(block) == (block,)
    finally:
        disk.close()
    received = fragments.Reassembler()
    whole = [received.join(seq, part) for seq, part in enumerate(fragments.split_body(pack_body(Write(1, block))))][-1]
    assert unpack_body(whole).block == block


def test_ledger_fits_although_every_group_has_many_failures_and_a_long_message(after_loss):
    random = Random(1)
    entries = {}
    for name, entry in after_loss[1].groups.items():
        cause = Cause(RESOURCE_FAILED, resource="data", detail=random.randbytes(100).hex())
        for node in random.sample(large_cluster.HOSTS, 12):
            entry = failure_records.add_failure(entry, node, replace(cause, detail=""))
        entries[name] = replace(entry, state="online").with_causes(cause)
    offline = min(entries)
    entries[offline] = replace(entries[offline], state="offline")
    ledger = with_power_offs(with_fence_records(replace(after_loss[1], groups=entries)))
    ledger = ledger_size.fit_ledger(ledger, measure_ledger)
    assert len(pack_body(Write(1, Block("n1", ledger=ledger)))) < min(SLOT_BYTES, serial_link.MAX_MESSAGE_BYTES)
    assert len(ledger.groups[offline].failures) == 12
    for name, entry in ledger.groups.items():
        assert replace(entry, failures=entries[name].failures).with_causes(*entries[name].causes) == entries[name]


def test_ledger_keeps_the_host_loss_and_the_move_of_every_group(after_loss):
    random = Random(1)
    entries = {}
    for name, entry in after_loss[1].groups.items():
        loss = HostLoss(entry.owner, entry.epoch, 2, True, PAUSED, detail=random.randbytes(50).hex())
        entries[name] = replace(
            entry, host_loss=loss, used_moves={"data": random.choice(large_cluster.HOSTS)}, lost_hosts=(entry.owner,)
        )
    ledger = with_power_offs(with_fence_records(replace(after_loss[1], groups=entries, format=formats.NEWEST)))
    ledger = ledger_size.fit_ledger(ledger, measure_ledger)
    assert len(pack_body(Write(1, Block("n1", ledger=ledger)))) < min(SLOT_BYTES, serial_link.MAX_MESSAGE_BYTES)
    assert all(entry.host_loss.restraint == PAUSED and entry.used_moves for entry in ledger.groups.values())


def test_descriptions_of_programs_give_way_but_not_the_records_that_a_start_needs():
    random = Random(1)
    needed = {"pool tank": "17", "program server app 0a": "yes"}
    groups = {
        f"g{number}": GroupEntry(identities={**needed, "program db": random.randbytes(500).hex()})
        for number in range(80)
    }
    ledger = ledger_size.fit_ledger(Ledger(groups=groups, format=formats.NEWEST), measure_ledger)
    assert measure_ledger(ledger) <= ledger_size.MAX_BYTES
    assert all(needed.items() <= entry.identities.items() for entry in ledger.groups.values())
    assert any("program db" in entry.identities for entry in ledger.groups.values())


def test_configuration_is_refused_if_it_enlarges_the_ledger_beyond_the_limit(after_loss):
    cluster, ledger = after_loss
    ledger_size.check_room(cluster, replace(cluster, groups={}), large_cluster.empty(cluster), measure_ledger)
    random = Random(1)
    added = {random.randbytes(12).hex(): group for group in cluster.groups.values()}
    larger = replace(cluster, groups={**cluster.groups, **added})
    with pytest.raises(ConfigProblem):
        ledger_size.check_room(larger, cluster, ledger, measure_ledger)
    ledger_size.check_room(larger, larger, ledger, measure_ledger)


def test_first_configuration_has_the_same_limit(after_loss, monkeypatch):
    monkeypatch.setattr(stopped_member, "_has_run", lambda paths: False)
    cluster = after_loss[0]
    assert not stopped_member.prepare_installation(cluster, False, "")
    random = Random(1)
    groups = {random.randbytes(15).hex(): group for group in [*cluster.groups.values()] * 3}
    with pytest.raises(ConfigProblem):
        stopped_member.prepare_installation(replace(cluster, groups=groups), False, "")


def test_a_ledger_is_packed_once_for_all_nodes_and_anew_when_anything_differs():
    packer = BodyPacker()
    one = Ledger(1)
    two = Ledger(2)
    assert packer.pack(LedgerIs(one, (1, "n1"))) is packer.pack(LedgerIs(one, (1, "n1")))
    for body in (
        LedgerIs(two, (1, "n1")),
        LedgerIs(two, (2, "n1")),
        Write(1, Block("n1", ledger=one)),
        Write(2, Block("n1", ledger=one)),
    ):
        assert unpack_body(packer.pack(body)) == body


def test_the_positions_of_a_replica_take_no_more_room_than_two_groups(after_loss):
    random = Random(2)
    ledger = with_replicas(after_loss[1])
    groups = dict(list(ledger.groups.items())[: -2 * MAX_REPLICATED_GROUPS])
    for name, entry in list(groups.items())[:MAX_REPLICATED_GROUPS]:
        txg = random.randrange(10**7, 10**8)
        reached = {node: txg - random.randrange(100) for node in sorted(entry.replica.trusted_nodes)}
        groups[name] = replace(entry, replica=replace(entry.replica, timeline=random.getrandbits(64), reached=reached))
    before, after = (
        len(pack_body(Write(1, Block("n1", (9, "n1"), (9, "n1"), one, 9, 1))))
        for one in (ledger, replace(ledger, groups=groups))
    )
    assert after <= before


def test_messages_of_open_failures_are_dropped_before_a_host_loss():
    random = Random(1)
    loss = HostLoss("n1", 1, 2, True, PAUSED)
    groups = {
        f"g{number}": GroupEntry(
            host_loss=loss, open_failures=(Cause("failed", resource="app", detail=random.randbytes(150).hex()),)
        )
        for number in range(250)
    }
    fitted = ledger_size.fit_ledger(Ledger(format=formats.NEWEST, groups=groups), measure_ledger)
    assert measure_ledger(fitted) <= ledger_size.MAX_BYTES
    assert all(entry.host_loss == loss and entry.open_failures for entry in fitted.groups.values())


def test_suspensions_of_one_group_cannot_fill_the_ledger():
    random = Random(1)

    def make_text(length):
        return "".join(chr(random.randrange(0x20000, 0x2A6D0)) for _ in range(length))

    kept = {
        "group payroll": MaintenanceRecord("backup", "root", 1, 60, caller="n1 job 7 7 9"),
        "node n2": MaintenanceRecord(make_text(100), "root", 1),
    }
    records = dict(kept)
    for key in [f"part web.r{number}" for number in range(10)] * _suspensions.MAX_SUSPENSIONS:
        added = MaintenanceRecord(make_text(100), "ann", 1, 60, caller=f"n1 job {make_text(46)}")
        records[key] = _suspensions.add_suspension(records.get(key), added)
    groups = {"payroll": GroupEntry().with_causes(Cause(RESOURCE_FAILED, resource="db", detail="no space"))}
    full = Ledger(format=formats.NEWEST, groups=groups, maintenance=records)
    assert measure_ledger(full) > ledger_size.MAX_BYTES
    fitted = ledger_size.fit_ledger(full, measure_ledger)
    assert measure_ledger(fitted) <= ledger_size.MAX_BYTES
    assert fitted.groups == groups and kept.items() <= fitted.maintenance.items()
    suspensions = _suspensions.list_active(fitted.maintenance["part web.r0"])
    assert [(one.by, one.until) for one in suspensions] == [("ann", 60)] * _suspensions.MAX_SUSPENSIONS
