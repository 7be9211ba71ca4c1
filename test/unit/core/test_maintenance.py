"""Maintenance: a drained node is emptied and stays empty, and a suspended group keeps running without recovery."""

from dataclasses import replace

from sundog.config.model import Group, Resource
from sundog.core.cause import codes
from sundog.core.lead import maintenance
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages import effects, events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.effects import Effect
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance, HandOverGroup, LeaderRequest, MoveGroup
from sundog.core.placement.constraints import NodeConditions
from sundog.kinds import MOVE, RESTART
from sundog.net.codec import pack, unpack
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of

PATCHING = MaintenanceRecord("patching", "ann on n1", 1000, 2000)


def group(name: str, size: int) -> Group:
    return Group(name, NODES, tuple(Resource(f"ip{number}", "floating-ip", (), ()) for number in range(size)))


class Site(InstantCluster):
    """Three groups of different sizes, which all start on n1. Starts and stops succeed at once."""

    cluster = replace(CLUSTER, groups={one.name: one for one in (group("big", 3), group("web", 1), group("mid", 2))})

    def __init__(self) -> None:
        self.count = 0
        self.stopped: list[str] = []
        super().__init__()

    def submit(self, name: str, event: events.Event) -> list[Effect]:
        wanted = super().submit(name, event)
        for start in effects_of(effects.Activate, wanted):
            self.submit(name, events.Activated(start.group, start.permit.epoch, True))
        for stop in effects_of(effects.Deactivate, wanted):
            self.stopped.append(stop.group)
            self.submit(name, events.Deactivated(stop.group, stop.epoch, True))
        return wanted

    def ask(self, request: LeaderRequest, at: str = "n2") -> tuple[bool, str]:
        self.count += 1
        ask = f"{at}:{self.count}"
        self.submit(at, events.Requested(ask, request))
        self.run(0.5)
        answer = next(one for one in effects_of(effects.AnswerRequest, self.done[at]) if one.request_id == ask)
        return answer.ok, answer.text

    def entry(self, group: str = "web") -> GroupEntry:
        return self.nodes["n2"].ledger.groups[group]

    @property
    def owners(self) -> list[str]:
        return [f"{name} {entry.state} {entry.owner}" for name, entry in sorted(self.nodes["n2"].ledger.groups.items())]

    def dies(self, name: str) -> "Site":
        del self.nodes[name]
        self.run(6.0)
        return self

    def codes(self) -> list[str]:
        return [one.code for name in NODES for one in effects_of(effects.JournalMessage, self.done[name])]


def site() -> Site:
    cell = Site()
    cell.run(4.0)
    assert cell.owners == ["big online n1", "mid online n1", "web online n1"]
    return cell


def test_a_drained_node_is_emptied_the_largest_group_last_and_stays_so_until_it_is_resumed() -> None:
    cell = site()
    assert cell.ask(BeginMaintenance(PATCHING, node="n1")) == (True, "node n1 is being drained: patching (ann on n1)")
    cell.run(5.0)
    assert cell.owners == ["big online n2", "mid online n2", "web online n2"]
    assert cell.stopped == ["web", "mid", "big"]
    assert cell.entry().reason == "an operator drained n1: patching (ann on n1)"
    assert cell.entry().cause.code in codes.PLANNED
    cell.dies("n1").boot("n1")
    cell.run(3.0)
    assert cell.ask(MoveGroup("web", "n1"))[0] is False
    cell.dies("n3")  # n1 and n2 remain, and n2 runs all groups
    assert [entry.owner for entry in cell.nodes["n2"].ledger.groups.values()] == ["n2"] * 3
    assert cell.ask(EndMaintenance(node="n1")) == (True, "node n1 is in service again")
    assert cell.ask(MoveGroup("web", "n1"))[0]


def test_group_stays_on_a_drained_node_if_no_other_node_can_run_it() -> None:
    cell = site()
    for name in ("n2", "n3"):
        cell.submit(name, events.PreflightChecked({"web": "no pool"}))
    cell.ask(BeginMaintenance(PATCHING, node="n1"))
    cell.run(5.0)
    assert cell.owners == ["big online n2", "mid online n2", "web online n1"]


def test_suspended_group_stays_down_after_a_node_failure_until_it_is_resumed() -> None:
    cell = site()
    assert cell.ask(BeginMaintenance(PATCHING, "web"))[0]
    cell.dies("n1")
    assert cell.owners == ["big online n2", "mid online n2", "web offline n1"]
    assert cell.entry().reason == "no node can run it: it is suspended: patching (ann on n1)"
    assert cell.codes().count("SUSPENDED-DOWN") == 1
    cell.ask(EndMaintenance("web"))
    assert cell.run(1.0) and cell.entry().owner == "n2" and cell.entry().state == ONLINE


def test_suspension_with_fail_over_still_fails_over_after_a_node_failure() -> None:
    cell = site()
    cell.ask(BeginMaintenance(replace(PATCHING, fails_over=True)))
    cell.dies("n1")
    assert cell.owners == ["big online n2", "mid online n2", "web online n2"]


def test_unhealthy_groups_are_not_recovered_while_the_cluster_is_suspended() -> None:
    cell = site()
    cell.ask(BeginMaintenance(PATCHING))
    cell.submit("n1", events.ResourceUnhealthy("web", "ip0", failed_check("no answer", RESTART)))
    cell.submit("n1", events.ResourceUnhealthy("mid", "ip0", failed_check("no answer", MOVE)))
    cell.run(5.0)
    assert "RESOURCE-ILL" in cell.codes() and "RESTARTING" not in cell.codes() and not cell.stopped
    cell.ask(EndMaintenance())
    cell.run(3.0)
    assert "RESTARTING" in cell.codes() and cell.stopped == ["mid"]


def test_shutdown_during_a_suspension_stops_groups_without_starting_them_elsewhere() -> None:
    cell = site()
    cell.ask(BeginMaintenance(PATCHING))
    assert cell.ask(HandOverGroup("web", force=True), at="n1")[0]
    assert (cell.run(2.0) and cell.entry().state, cell.entry().wanted) == (OFFLINE, ONLINE)


def test_nothing_is_suspended_in_the_middle_of_a_move() -> None:
    cell = site()
    cell.submit("n1", events.Requested("n1:9", parse_command("move", "web", "n2")))
    moving = replace(cell.entry(), state="stopping", target="n2")
    ledger = cell.nodes["n2"].ledger.with_group("web", moving)
    said = maintenance.begin_or_end(BeginMaintenance(PATCHING), cell.cluster, ledger, NodeConditions())
    assert not said.ok and said.text.startswith("web: starting or moving") and said.ledger is ledger


def test_the_end_of_one_suspension_does_not_end_the_next() -> None:
    cell = site()
    cell.ask(BeginMaintenance(PATCHING))
    cell.ask(BeginMaintenance(replace(PATCHING, until=3000)))
    assert cell.ask(EndMaintenance(expired_at=2000))[0]
    assert cell.nodes["n2"].ledger.maintenance == {"": replace(PATCHING, until=3000)}
    assert cell.ask(EndMaintenance(expired_at=3000)) == (True, "the cluster is in service again")


def test_maintenance_records_round_trip() -> None:
    ledger = Ledger(format=formats.OLDEST, maintenance={"node n1": PATCHING})
    assert unpack(Ledger, pack(ledger)) == ledger
