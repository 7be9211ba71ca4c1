"""The keys of a zfs-replica resource, and the configurations that cannot be replicated."""

import pytest

from sundog.config.diff import diff
from sundog.config.load import validate
from sundog.config.model import MAX_REPLICA_NODES, MAX_REPLICATED_GROUPS, ReplicaSpec
from sundog.config.risks import NO_HOST_FACTS, find_unaccepted_risks
from sundog.resource import parameters

WITNESS = "quorum: {holders: {w1: {type: witness, address: 10.0.0.9}}}\n"
NODES = """cluster: shop
nodes: {n1: {addresses: [10.0.0.1, 10.1.0.1, 10.2.0.1, 10.3.0.1]}, n2: {addresses: [10.0.0.2, 10.1.0.2, 10.2.0.2]}}
links:
  public: {type: lan, network: 10.0.0.0/24}
  private: {type: lan, network: 10.1.0.0/24}
  line: {type: serial, nodes: [n1, n2], device: /dev/cua/a}
networks: {data: 10.2.0.0/24, half: 10.3.0.0/24}
"""
SHOP = "type: zfs-replica, dataset: tank/shop"
BOUNDED = "max_loss: 5s, " + SHOP


def config(*resources, other="", head=NODES + WITNESS):
    listed = ", ".join(f"r{number}: {{{keys}}}" for number, keys in enumerate(resources))
    second = f"  db: {{nodes: [n1, n2], resources: {{r0: {{{other}}}}}}}\n" if other else ""
    return f"{head}groups:\n  shop: {{nodes: [n1, n2], resources: {{{listed}}}}}\n{second}"


def read(text):
    return validate(
        text, name="c.yaml", types=parameters(), fetch=lambda name: "create -b\nset zonepath=/tank/shop/z\n"
    )


def test_the_dataset_alone_loses_nothing_and_asks_for_a_choice():
    cluster, (problem,) = read(config(SHOP))
    assert "'max_loss: 60s' under groups.shop.resources.r0" in problem.remedy
    assert cluster.groups["shop"].replica == ReplicaSpec("r0", "tank/shop", 1.0, 0.0, lacks_max_loss=True)
    assert not read(config(f"{SHOP}, max_loss: 0s")).problems
    assert cluster.groups["shop"].holds == ("dataset tank/shop",)


@pytest.mark.parametrize("timeout", ["500ms", "60s"])
@pytest.mark.parametrize("every", ["200ms", "1d"])
def test_the_suggested_max_loss_can_be_met_at_any_timing(timeout, every):
    timing = f"timing: {{timeout: {timeout}}}\n"
    (risk,) = find_unaccepted_risks(read(config(f"{SHOP}, every: {every}") + timing).cluster, NO_HOST_FACTS)
    cluster, _ = read(config(f"{SHOP}, every: {every}, {risk.line}") + timing)
    replica = cluster.groups["shop"].replica
    assert replica.max_loss_s > cluster.timing.smallest_max_loss_s(replica.every_s)


def test_the_settings_change_without_a_restart_and_the_dataset_does_not():
    old = read(config(SHOP)).cluster
    new = read(config(f"{SHOP}, every: 5s, max_loss: 0s, link: data, limit: 2M")).cluster
    assert new.groups["shop"].replica == ReplicaSpec("r0", "tank/shop", 5.0, 0.0, "data", 2 << 20)
    assert (diff(old, new).changed, diff(old, new).live) == ((), ("replication",))
    assert diff(old, read(config(f"{SHOP}2")).cluster).changed == ("shop",)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (config("type: zfs-replica, dataset: tank"), "a pool's root dataset"),
        (config("type: zfs-replica, dataset: rpool"), "root pool"),
        (config("type: zfs-replica, dataset: rpool/shop"), "root pool"),
        (config("type: zfs-replica, dataset: /tank/shop"), "it is a path"),
        (config("type: zfs-replica, dataset: tank/shop/"), "not POOL/NAME"),
        (config("type: zfs-replica, dataset: tank/shop@now"), "it contains '@'"),
        (config("type: zfs-replica, dataset: tank/shop.sundog/kept-1"), "Sundog's own"),
        (config(f"{SHOP}{'p' * 200}"), "longer than"),
        (config(SHOP, "type: zfs-replica, dataset: tank/db"), "has two replicas"),
        (config(SHOP, other=SHOP), "already used by shop.r0"),
        (config(SHOP, other=f"{SHOP}/db"), "are nested"),
        (config(f"{SHOP}/db", other=SHOP), "are nested"),
        (config(SHOP, other="type: dataset, dataset: tank/shop/db"), "overlaps the replicated dataset"),
        (config(f"{SHOP}/db", "type: dataset, dataset: tank/shop"), "overlaps the replicated dataset"),
        (config(SHOP, other="type: zpool, pool: tank"), "has no standby"),
        (config(f"{SHOP}, link: privat"), "did you mean 'private'"),
        (config(f"{SHOP}, link: line"), "not a network"),
        (config(f"{SHOP}, link: half"), "nodes.n2.addresses lists no address"),
        (config(f"{SHOP}, max_loss: 3s"), "cannot meet max_loss 3s"),
        (config(f"{SHOP}, every: 1m, max_loss: 1m"), "cannot meet max_loss 1m"),
        (config(f"{SHOP}, max_loss: 10s") + "timing: {timeout: 10s}\n", "cannot meet max_loss 10s"),
        (config(f"{SHOP}, max_loss: 10"), "no unit"),
        (config(f"{SHOP}, every: 0s"), "it is zero"),
        (config(f"{SHOP}, limit: 0.0001K"), "less than 1K"),
        (f"cluster: c\nmode: single\ngroups: {{shop: {{resources: {{r0: {{{SHOP}}}}}}}}}", "no standby"),
    ],
)
def test_bad_input_is_refused_with_a_remedy(text, said):
    cluster, problems = read(text)
    assert cluster is None
    assert [problem for problem in problems if said in str(problem) and problem.remedy], list(map(str, problems))


def test_datasets_that_only_begin_alike_are_not_nested():
    assert not read(config(BOUNDED, other=f"{BOUNDED}2")).problems


def test_the_limits_on_groups_and_nodes_are_enforced():
    groups = "".join(
        f"  g{number}: {{nodes: [n1, n2], resources: {{r: {{{SHOP}{number}}}}}}}\n"
        for number in range(MAX_REPLICATED_GROUPS)
    )
    assert read(f"{NODES}{WITNESS}groups:\n{groups}").cluster is not None
    assert f"the limit is {MAX_REPLICATED_GROUPS}" in str(read(config(SHOP) + groups).problems[0])
    names = [f"n{number}" for number in range(1, MAX_REPLICA_NODES + 2)]
    nodes = ", ".join(f"{name}: {{addresses: [10.0.0.{name[1:]}]}}" for name in names)
    head = f"cluster: c\nnodes: {{{nodes}}}\nlinks: {{a: {{type: lan, network: 10.0.0.0/24}}}}\n"
    problems = read(config(SHOP, head=head).replace("[n1, n2]", f"[{', '.join(names)}]")).problems
    assert any(f"the limit is {MAX_REPLICA_NODES}" in problem.text for problem in problems)


def test_a_bound_is_refused_with_ping_targets():
    head = NODES + "quorum: {arbiter: ping, targets: [10.0.0.254]}\n"
    head += "fence: {n1: [{type: manual}], n2: [{type: manual}]}\n"
    cluster, problems = read(config(BOUNDED, head=head))
    assert cluster is None and any("not guaranteed" in problem.text for problem in problems)
    assert not any("not guaranteed" in one.text for one in read(config(f"{SHOP}, max_loss: 0s", head=head)).problems)


@pytest.mark.parametrize(
    "keys",
    [
        "type: zone, zone: z, config: z.cfg",
        "type: nfs-share, access: all, path: /tank/shop/home",
        "type: dataset, dataset: tank/shop/db",
        "type: iscsi-target, access: all, target: 'iqn.2024-01.com.example:shop', volumes: [tank/shop/disk1]",
        "type: exec, start: /tank/shop/bin/start",
    ],
)
def test_a_resource_on_the_replica_must_need_it(keys):
    def problems(text):
        found = [one.text for one in read(config(BOUNDED, text)).problems if "stale file handles" not in one.text]
        assert any("back in time" in one for one in found) == ("iscsi-target" in keys)
        return [one for one in found if "back in time" not in one]

    assert ["is on shop.r0 and does not need it" in text for text in problems(keys)] == [True]
    assert not problems(f"{keys}, needs: [r0]")


def test_an_nfs_share_on_a_replica_gets_a_warning_about_stale_handles():
    share = "type: nfs-share, access: all, path: /tank/shop/files"
    cluster, problems = read(config(BOUNDED, f"{share}, needs: [r0]"))
    assert cluster is not None
    assert ["stale file handles" in problem.text for problem in problems] == [True]
    assert not read(config(BOUNDED, other=share.replace("/tank/shop", "/export"))).problems
