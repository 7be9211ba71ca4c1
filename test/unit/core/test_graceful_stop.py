"""A graceful stop is aborted if the group is in use, and the group stays online on its node."""

from dataclasses import replace

import pytest

from sundog.config.model import Group
from sundog.core.lead.backoff import GroupBackoff
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.messages import effects, events
from sundog.core.messages.effects import Deactivate, JournalMessage
from sundog.core.messages.events import Deactivated, Requested
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.requests import PrepareRemoval
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of

ANN = "process 312 (sh) of ann sits in /tank"


class Site(InstantCluster):
    """A cluster in the newest format, with web online on n1."""

    def __init__(self) -> None:
        super().__init__()
        self.settled()

    def asks(self, op: str, node: str = "", at: str = "n3") -> "Site":
        self.asked = f"{at}:{op}{self.now}"
        self.submit(at, Requested(self.asked, parse_command(op, "web", node)))
        return self

    def removes(self, node: str) -> "Site":
        staying = tuple(name for name in self.nodes if name != node)
        self.submit("n3", Requested(f"n3:remove{self.now}", PrepareRemoval((node,), staying, staying)))
        return self

    @property
    def web(self) -> GroupEntry:
        return self.nodes["n3"].ledger.groups["web"]

    def stops(self, name: str = "n1") -> list[bool]:
        """Return, for each stop on the node, whether it was graceful."""
        return [one.graceful for one in effects_of(Deactivate, self.done[name])]

    def ends(self, ok: bool = False, kept: bool = False, reason: str = ANN) -> "Site":
        self.submit("n1", Deactivated("web", 1, ok, "" if ok else reason, kept))
        self.run(0.5)
        return self


@pytest.mark.parametrize("op", ["move", "offline"])
def test_group_in_use_stays_online_and_its_reason_names_the_blocking_process(op: str) -> None:
    site = Site().asks(op)
    assert site.stops() == [True] and site.web.state == "stopping"
    site.ends(kept=True)
    assert (site.web.state, site.web.wanted, site.web.owner, site.web.epoch) == ("online", "online", "n1", 1)
    assert site.web.reason == f"stop aborted: {ANN}" and not site.web.graceful
    assert site.run(2.0).stops() == [True]  # the stop is not retried automatically
    site.asks(op).ends(ok=True)
    assert site.stops() == [True, True] and site.web.state == ("starting" if op == "move" else "offline")


def test_node_removal_does_not_wait_for_the_full_backoff_of_an_aborted_stop() -> None:
    site = Site().asks("move").ends(kept=True)
    for _ in range(5):
        site.removes("n1").run(5.0)
    assert site.stops() == [True]
    site.run(6.0)
    assert site.removes("n1").run(0.5).stops() == [True, True]


def test_backoff_from_a_previous_node_does_not_delay_a_move_from_the_next() -> None:
    site = Site().asks("move", "n2").ends(kept=True).run(1.0).asks("move", "n2").ends(ok=True)
    site.submit("n2", events.Activated("web", 2, True))
    assert site.run(1.0).removes("n2").run(0.5).stops("n2") == [True]


def test_svcadm_disable_stops_the_group_gracefully() -> None:
    site = Site()
    site.submit("n1", events.OperatorDisabled("web"))
    assert site.run(0.5).stops() == [True]
    site.ends(kept=True)
    assert (site.web.state, site.web.wanted) == ("online", "online") and ANN in site.web.reason


@pytest.mark.parametrize("op", ["leave", "leave-gently"])
def test_handover_is_attributed_to_the_coordinator_shutdown(op: str) -> None:
    assert Site().asks(op, at="n1").web.reason == "coordinator shutdown on n1"


@pytest.mark.parametrize("op", ["move-anyway", "offline-anyway"])
def test_forced_stop_overrides_a_graceful_one(op: str) -> None:
    assert Site().asks(op).stops() == [False]
    site = Site().asks(op.partition("-")[0]).asks(op)
    assert site.stops() == [True, False]
    assert site.ends(kept=True).web.state == "stopping"  # that result belongs to the first, graceful stop


def test_permits_are_granted_during_a_graceful_stop_but_not_during_a_forced_one() -> None:
    for op, allowed in (("move", True), ("move-anyway", False)):
        site = Site().asks(op)
        answer = effects_of(effects.AnswerPermit, site.submit("n1", events.PermitRequested(1, "web", "ip")))[0]
        assert (answer.permit is not None) == allowed


def test_restarted_coordinator_continues_a_graceful_stop() -> None:
    site = Site().asks("move")
    site.done["n1"] = effects_of(effects.Store, site.done["n1"])[-1:]
    site.restart_daemon("n1", {"web": "online"})
    assert site.run(2.0).stops() == [True]
    assert site.ends(kept=True).web.state == "online"


def test_failed_graceful_stop_leads_to_self_fencing() -> None:
    site = Site().asks("move").ends(reason="the pool is suspended")
    assert site.web.state == "stop-failed" and not site.web.graceful
    assert "SELF-FENCING" in {one.code for one in effects_of(JournalMessage, site.done["n1"])}


def test_aborted_failback_is_not_retried_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    groups = {"web": Group("web", ("n2", "n1"), CLUSTER.groups["web"].resources, "automatic")}
    monkeypatch.setattr(Site, "cluster", replace(CLUSTER, groups=groups))
    monkeypatch.setattr(Site, "settled", lambda site: site.run(1.0))
    site = Site()
    site.run(3.0)
    site.submit("n2", events.Activated("web", 1, True))
    site.asks("leave", "n1", at="n2").submit("n2", Deactivated("web", 1, True))
    site.run(0.5).submit("n1", events.Activated("web", 2, True))
    site.run(25.0)
    assert site.stops() == [True]
    site.submit("n1", Deactivated("web", 2, False, ANN, True))
    site.run(30.0)
    assert site.stops() == [True] and site.web.owner == "n1" and ANN in site.web.reason


@pytest.mark.parametrize("op", ["move", "online"])
def test_group_placed_by_an_operator_fails_back_only_after_its_preferred_node_rejoins(
    op: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    groups = {"web": Group("web", NODES, CLUSTER.groups["web"].resources, "automatic")}
    monkeypatch.setattr(Site, "cluster", replace(CLUSTER, groups=groups))
    site = Site()
    if op == "online":
        site.asks("offline").ends(ok=True)
    site.asks(op, "n2").submit("n1", Deactivated("web", 1, True))
    site.run(0.5).submit("n2", events.Activated("web", 2, True))
    assert site.run(60.0).web.owner == "n2" and not site.stops("n2")
    del site.nodes["n1"]
    site.run(5.0)
    site.boot("n1")
    assert site.run(10.0).web.owner == "n2" and not site.stops("n2")
    assert site.run(35.0).stops("n2") == [True]


def test_backoff_grows_with_each_aborted_stop() -> None:
    holdups = GroupBackoff()
    holdups.record_attempt(0.0, ["web"])
    assert (
        holdups.is_waiting(599.0, "web") and not holdups.is_waiting(600.0, "web") and not holdups.is_waiting(0.0, "db")
    )
    holdups.record_attempt(700.0, ["web"])
    assert holdups.is_waiting(1899.0, "web") and not holdups.is_waiting(1900.0, "web")
    holdups.record_attempt(9000.0, ["web"])
    assert not holdups.is_waiting(9600.0, "web")
