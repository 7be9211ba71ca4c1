"""The key `standbys`, from the file to the service's duties."""

from dataclasses import replace

import pytest

from sundog.config.diff import diff
from sundog.config.membership_edits import with_node_retired, without_node
from sundog.config.model import ReplicaRoute
from sundog.core.messages.replicas import ReplicaOrder
from sundog.daemon.replication.translation import build_duty
from unit.config.test_replicas import SHOP, WITNESS, read

FAR = "{every: 30s, limit: 2M, max_loss: 5m}"
ORDER = ReplicaOrder("shop", "source", "n1", 4, ("n2", "n3"), is_active=True)


def config(keys, remote=("n3",), has_sites=True):
    east, west = (", site: east", ", site: west") if has_sites else ("", "")
    nodes = [f"  n{number}: {{addresses: [10.0.0.{number}, 10.1.0.{number}]{east}}}\n" for number in (1, 2)]
    nodes += [f"  {name}: {{addresses: [10.0.0.{name[1]}], votes: 0{west}}}\n" for name in remote]
    return (
        f"cluster: shop\nnodes:\n{''.join(nodes)}{WITNESS}"
        "links: {public: {type: lan, network: 10.0.0.0/24}}\nnetworks: {private: 10.1.0.0/24}\n"
        f"groups:\n  shop: {{nodes: [n1, n2, {', '.join(remote)}], resources: {{data: {{{SHOP}, {keys}}}}}}}\n"
    )


def load(text):
    cluster, problems = read(text)
    assert cluster is not None, [str(problem) for problem in problems]
    return cluster


def routes(keys, **options):
    return load(config(keys, **options)).groups["shop"].replica.route


def test_an_entry_holds_in_both_directions_between_sites_and_not_for_local_standbys():
    route = routes(f"max_loss: 5s, standbys: {{n3: {FAR}}}")
    assert route("n1", "n3") == route("n3", "n2") == ReplicaRoute(30, 300, "", 2 << 20, "n3", is_distant=True)
    assert route("n1", "n2") == ReplicaRoute(1, 5)


def test_the_entry_of_a_site_does_not_slow_the_rounds_within_it():
    route = routes(f"max_loss: 5s, standbys: {{west: {FAR}}}", remote=("n3", "n4"))
    assert route("n1", "n4").every_s == route("n4", "n1").every_s == 30
    assert route("n3", "n4") == ReplicaRoute(1, 5)


def test_every_standby_needs_a_max_loss_of_its_own_or_of_the_resource():
    far_only = load(config(f"standbys: {{n3: {FAR}}}")).groups["shop"].replica
    assert far_only.lacks_max_loss and far_only.route("n1", "n2").max_loss_s == 0
    each = load(config("standbys: {west: {max_loss: 5m}, n1: {max_loss: 0s}, n2: {max_loss: 9s}}"))
    assert not each.groups["shop"].replica.lacks_max_loss


@pytest.mark.parametrize(
    ("keys", "text"),
    [
        ("standbys: {n9: {every: 2s}}", "neither a node nor a site"),
        ("standbys: {n3: {evry: 2s}}", "did you mean 'every'"),
        ("standbys: {n3: {every: 30s, max_loss: 10s}}", "cannot meet max_loss 10s"),
        ("max_loss: 10s, standbys: {n3: {every: 30s}}", "beside that 'every'"),
        ("standbys: {n3: {link: wan}}", "does not exist"),
        ("link: private", "a link of its own"),
    ],
)
def test_a_mistake_is_reported_once(keys, text):
    cluster, problems = read(config(keys))
    assert cluster is None and sum(text in str(problem) for problem in problems) == 1


@pytest.mark.parametrize("has_sites", [False, True])
def test_each_standby_is_reached_over_its_own_link(has_sites):
    cluster = load(config("link: private, standbys: {n3: {link: public}}", has_sites=has_sites))
    for source in cluster.nodes:
        duty = build_duty(cluster, "n1", replace(ORDER, source=source))
        assert [peer.addresses for peer in duty.peers] == [("10.1.0.2",), ("10.0.0.3",)]
        assert duty.addresses == ("10.1.0.1", "10.0.0.1")


@pytest.mark.parametrize(("target", "intervals"), [("n2", [0.05, 30]), ("n3", [1, 0.05])])
def test_a_switchover_hurries_only_its_target(target, intervals):
    order = replace(ORDER, is_catching_up=True, target=target)
    duty = build_duty(load(config(f"standbys: {{n3: {FAR}}}")), "n1", order)
    assert [duty.pace_of(node).every_s for node in order.peers] == intervals


def test_the_key_needs_no_restart():
    old, new = (load(config(keys, has_sites=False)) for keys in ("every: 1s", f"standbys: {{n3: {FAR}}}"))
    assert (diff(old, new).changed, diff(old, new).live) == ((), ("replication",))


@pytest.mark.parametrize("name", ["n3", "west"])
def test_the_removal_of_a_node_removes_its_entry(name):
    retired = with_node_retired(config(f"standbys: {{{name}: {FAR}}}"), "n3")
    assert load(retired).groups["shop"].replica.route("n3", "n1").limit
    assert not load(without_node(retired, "n3")).groups["shop"].replica.standbys
