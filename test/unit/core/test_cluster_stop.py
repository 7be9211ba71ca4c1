"""A cluster stop takes all groups offline, and none starts until the cluster is started."""

from dataclasses import replace

from sundog.config.model import Group, Resource
from sundog.core.lead import cluster_stop
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.messages import effects, events
from sundog.core.messages.request_codec import parse_command
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of


def asked(op: str, ledger: Ledger) -> Ledger:
    return cluster_stop.stop_or_start(parse_command(op), CLUSTER, ledger).ledger


def entry(cell: InstantCluster, name: str = "n1", group: str = "web") -> GroupEntry:
    return cell.nodes[name].ledger.groups[group]


def orders(cell: InstantCluster, kind: type) -> list[object]:
    return [one for name in NODES for one in effects_of(kind, cell.done[name])]  # type: ignore[type-var]


def test_running_groups_are_stopped_until_the_cluster_is_started() -> None:
    cell = InstantCluster().settled()
    answers = effects_of(
        effects.AnswerRequest, cell.submit("n2", events.Requested("n2:1", parse_command("stop-cluster")))
    ) or effects_of(effects.AnswerRequest, cell.run(0.5).done["n2"])
    assert [one.text for one in answers] == ["stops web on n1"]
    cell.submit("n1", events.Deactivated("web", 1, True))
    for name in NODES:
        cell.restart_daemon(name, {})
    cell.run(10)
    assert (entry(cell).state, entry(cell).wanted, len(orders(cell, effects.Activate))) == (
        OFFLINE,
        cluster_stop.STOPPED,
        1,
    )
    cell.submit("n3", events.Requested("n3:1", parse_command("start-cluster")))
    cell.run(1)
    assert (entry(cell).wanted, entry(cell).epoch) == (ONLINE, 2)


def test_group_taken_offline_stays_offline_when_the_cluster_starts() -> None:
    ledger = asked("stop-cluster", Ledger(groups={"web": GroupEntry(wanted=OFFLINE)}))
    assert not cluster_stop.is_stopped(ledger) and asked("start-cluster", ledger).groups["web"].wanted == OFFLINE


def test_a_group_that_is_new_in_a_stopped_cluster_waits_with_the_others() -> None:
    ledger = asked("stop-cluster", Ledger())
    new = replace(
        CLUSTER,
        groups={"web": CLUSTER.groups["web"], "db": Group("db", NODES, (Resource("ip", "floating-ip", (), ()),))},
    )
    assert cluster_stop.stop_new_groups(new, ledger).groups["db"].wanted == cluster_stop.STOPPED
    assert cluster_stop.stop_new_groups(new, asked("start-cluster", ledger)).groups.keys() == {"web"}
