"""A cluster stop takes all groups offline, and none starts until the cluster is started."""

from dataclasses import replace

from sundog.config.model import Group, Resource
from sundog.core.lead import whole
from sundog.core.ledger import effects, events
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.ledger.request_codec import parse_command
from unit.core.core_cell import CLUSTER, NODES, Cell, of


def asked(op: str, ledger: Ledger) -> Ledger:
    return whole.stop_or_start(parse_command(op), CLUSTER, ledger).ledger


def entry(cell: Cell, name: str = "n1", group: str = "web") -> GroupEntry:
    return cell.nodes[name].ledger.groups[group]


def orders(cell: Cell, kind: type) -> list[object]:
    return [one for name in NODES for one in of(kind, cell.done[name])]  # type: ignore[type-var]


def test_what_runs_is_stopped_and_stays_so_until_the_cluster_is_started() -> None:
    cell = Cell().settled()
    answers = of(
        effects.AnswerRequest, cell.happen("n2", events.Requested("n2:1", parse_command("stop-cluster")))
    ) or of(effects.AnswerRequest, cell.run(0.5).done["n2"])
    assert [one.text for one in answers] == ["stops web on n1"]
    cell.happen("n1", events.Deactivated("web", 1, True))
    for name in NODES:
        cell.restart_daemon(name, {})
    cell.run(10)
    assert (entry(cell).state, entry(cell).wanted, len(orders(cell, effects.Activate))) == (OFFLINE, whole.STOPPED, 1)
    cell.happen("n3", events.Requested("n3:1", parse_command("start-cluster")))
    cell.run(1)
    assert (entry(cell).wanted, entry(cell).epoch) == (ONLINE, 2)


def test_what_an_operator_had_taken_offline_stays_so_when_the_cluster_starts() -> None:
    ledger = asked("stop-cluster", Ledger(groups={"web": GroupEntry(wanted=OFFLINE)}))
    assert not whole.is_stopped(ledger) and asked("start-cluster", ledger).groups["web"].wanted == OFFLINE


def test_a_group_that_is_new_in_a_stopped_cluster_waits_with_the_others() -> None:
    ledger = asked("stop-cluster", Ledger())
    new = replace(
        CLUSTER,
        groups={"web": CLUSTER.groups["web"], "db": Group("db", NODES, (Resource("ip", "floating-ip", (), ()),))},
    )
    assert whole.stop_new_groups(new, ledger).groups["db"].wanted == whole.STOPPED
    assert whole.stop_new_groups(new, asked("start-cluster", ledger)).groups.keys() == {"web"}
