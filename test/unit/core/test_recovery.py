"""Recovery of unhealthy resources: local restarts, one failover, and never giving up the last working copy."""

from dataclasses import replace

import pytest

from sundog.config.fields import Command
from sundog.config.model import Group, Monitor, Recovery, Resource, Steps
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.group import recovery
from sundog.core.group.ills import WAIT, LocalRecovery, RecoveryDecision
from sundog.core.ledger import effects, events
from sundog.core.ledger.check_result import failed_check
from sundog.core.ledger.effects import Activate, Deactivate, Effect, JournalMessage, Restart
from sundog.core.ledger.events import GroupFailed, PreflightChecked, ResourceHealthy, ResourceUnhealthy, Restarted
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.request_codec import parse_command
from sundog.kinds import MOVE, RESET, RESTART
from sundog.resource import exec as exec_
from unit.core.core_cell import CLUSTER, NODES, Cell, of

POOL = Resource("pool", "zpool", (), ())
IP = Resource("ip", "floating-ip", (), ())
DB = Resource("db", "service", ("pool",), ())
WEB = Group("web", NODES, (IP, DB, POOL))
SILENT = "it does not answer"


def ill(resource: str, cure: str = RESTART) -> ResourceUnhealthy:
    return ResourceUnhealthy("web", resource, failed_check(SILENT, cure))


def found(detail: str, monitor: str = "") -> Cause:
    return Cause(RESOURCE_FAILED, resource="db", monitor=monitor, detail=detail)


def care(ills: LocalRecovery, now: float, may_restart: bool = True, stays: bool = False) -> RecoveryDecision:
    return ills.decide(now, WEB, may_restart, stays)


def in_vain(ills: LocalRecovery, now: float, resource: str = "db") -> None:
    """Restart the resource, which is still unhealthy afterwards."""
    assert care(ills, now).restart == resource
    ills.record_restart_result(now, Restarted("web", 1, resource, True), WEB)
    ills.record_failure(ill(resource))


def test_a_resource_is_restarted_as_often_as_it_may_and_each_restart_ages_by_itself() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    in_vain(ills, 0.0)
    in_vain(ills, 400.0)
    assert care(ills, 401.0) == RecoveryDecision(finding=found(SILENT), action=MOVE)
    assert care(ills, 599.0).restart == ""
    in_vain(ills, 600.0)
    assert (care(ills, 999.0).restart, care(ills, 1000.0).restart) == ("", "db")


def test_the_leader_hears_of_it_when_restarts_do_not_help_and_until_it_is_well() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    in_vain(ills, 0.0)
    assert care(ills, 1.0) == RecoveryDecision("db", found(SILENT))
    ills.record_restart_result(2.0, Restarted("web", 1, "db", True), WEB)
    assert care(ills, 2.0) == RecoveryDecision()  # it is not yet known whether the restart has helped
    ills.record_failure(ill("db"))
    assert care(ills, 3.0).action == MOVE
    assert care(ills, 602.0).action == WAIT
    ills.record_restart_result(603.0, Restarted("web", 1, "db", True), WEB)
    assert care(ills, 604.0) == RecoveryDecision(finding=found(SILENT), action=WAIT)
    assert ills.record_healthy(ResourceHealthy("web", "db")) and ills.groups == ["web"]
    assert care(ills, 605.0) == RecoveryDecision() and ills.groups == []


def test_what_was_restarted_is_well_if_nobody_says_otherwise_for_long() -> None:
    ills = LocalRecovery(2.0)
    ills.record_smf_failure(0.0, GroupFailed("web", "db", "the process died"))
    assert care(ills, 0.0) == RecoveryDecision(
        finding=found("the process died"), action=RESTART
    )  # a failover is tried first
    assert care(ills, 0.1, stays=True).restart == "db"
    ills.record_restart_result(1.0, Restarted("web", 1, "db", True), WEB)
    assert care(ills, 80.9).action == WAIT and care(ills, 81.0) == RecoveryDecision()


def test_what_smf_gave_up_and_the_monitor_finds_too_is_one_failure_for_which_another_host_comes_first() -> None:
    ills = LocalRecovery(2.0)
    ills.record_smf_failure(0.0, GroupFailed("web", "db", "the process died"))
    assert not ills.record_failure(ill("db"))
    assert care(ills, 0.1) == RecoveryDecision(finding=found(SILENT), action=RESTART)
    assert care(ills, 2.0).restart == "db"


def test_a_command_with_a_long_timeout_is_on_trial_as_long_as_it_may_take_to_come_up() -> None:
    slow = replace(DB, type="exec", params=exec_.Params(Command("/db &"), timeout=exec_.CommandTimeout("5m")))
    ills = LocalRecovery(2.0)
    web = replace(WEB, resources=(slow,))
    ills.record_smf_failure(0.0, GroupFailed("web", "db", "the process died"))
    assert ills.decide(0.0, web, True, True).restart == "db"
    ills.record_restart_result(1.0, Restarted("web", 1, "db", True), web)
    assert ills.decide(380.0, web, True, False).action == WAIT
    assert ills.decide(381.0, web, True, False) == RecoveryDecision() and not ills.groups


def test_a_resource_that_comes_up_after_its_trial_is_still_reported_well() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    care(ills, 0.0)
    ills.record_restart_result(1.0, Restarted("web", 1, "db", True), WEB)
    assert care(ills, 500.0) == RecoveryDecision()
    assert ills.record_healthy(ResourceHealthy("web", "db")) and not ills.has_failures


@pytest.mark.parametrize("between", ["nothing", "well", "moved"])
def test_restarts_that_never_help_end_in_a_move_however_slow_they_are(between: str) -> None:
    ills = LocalRecovery(2.0)
    for now in (0.0, 700.0):
        ills.record_failure(ill("db"))
        assert care(ills, now).restart == "db"
        ills.record_restart_result(now + 1, Restarted("web", 1, "db", True), WEB)
        assert care(ills, now + 500) == RecoveryDecision() and ills.groups == ["web"]
    if between == "well":
        ills.record_healthy(ResourceHealthy("web", "db"))
    elif between == "moved":
        ills.forget("web")
    ills.record_failure(ill("db"))
    if between == "nothing":
        assert (
            care(ills, 1400.0) == care(ills, 1999.0, stays=True) == RecoveryDecision(finding=found(SILENT), action=MOVE)
        )
    assert care(ills, 2000.0).restart == "db"


def test_what_an_ill_resource_needs_is_cured_first_and_one_at_a_time() -> None:
    ills = LocalRecovery(2.0)
    for resource in ("db", "pool", "ip"):
        ills.record_failure(ill(resource))
    assert [care(ills, 0.0).restart, care(ills, 0.1).restart] == ["ip", ""]
    ills.record_restart_result(1.0, Restarted("web", 1, "ip", True), WEB)
    assert care(ills, 1.0).restart == "pool"
    ills.record_restart_result(2.0, Restarted("web", 1, "pool", True), WEB)
    assert care(ills, 2.0) == RecoveryDecision()  # db was restarted with it
    ills.record_failure(ill("pool", RESET))
    assert care(ills, 3.0).action == RESET


def test_nothing_is_restarted_without_the_right_to_start_it_again() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    assert care(ills, 0.0, may_restart=False) == RecoveryDecision()
    assert care(ills, 1.0).restart == "db"


def test_a_restart_that_fails_says_why_and_counts() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    for now in (0.0, 1.0):
        assert care(ills, now).restart == "db"
        ills.record_restart_result(now, Restarted("web", 1, "db", False, "no space left"), WEB)
    assert care(ills, 2.0).finding == found(f"{SILENT}; its restart failed: no space left")


def test_when_a_fault_outside_is_over_the_health_check_gets_time_and_then_all_restarts_come_before_a_move() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(ill("db"))
    in_vain(ills, 0.0)
    in_vain(ills, 1.0)
    ills.record_failure(ill("ip", MOVE))
    told = care(ills, 2.0)
    assert (told.action, told.finding.resource, ills.host_faults("web")) == (MOVE, "ip", ["ip"])
    ills.record_healthy(ResourceHealthy("web", "ip"))
    ills.reset_after_external_fault(10.0, WEB)
    assert care(ills, 29.0, stays=True) == RecoveryDecision(finding=found(SILENT), action=WAIT)
    in_vain(ills, 30.0)
    assert care(ills, 31.0, may_restart=False).action == WAIT
    in_vain(ills, 32.0)
    assert care(ills, 33.0).action == MOVE


class Site(Cell):
    """Starts, stops and restarts succeed at once, except starts on the nodes in `bad`.

    Unhealthy resources stay unhealthy.
    """

    def __init__(
        self,
        *resources: Resource,
        nodes: tuple[str, ...] = NODES,
        on_stop_failed: str = "fence",
        window_s: float = 3600.0,
    ) -> None:
        self.bad: set[str] = set()
        groups = {"web": Group("web", nodes, resources or WEB.resources), "mail": Group("mail", ("n1", "n3"), ())}
        self.cluster = replace(CLUSTER, groups=groups, recovery=Recovery(window_s, on_stop_failed))
        self.sick: dict[str, str] = {}  # resource -> recovery action
        super().__init__()
        self.run(3.0)

    def happen(self, name: str, event: events.Event) -> list[Effect]:
        wanted = super().happen(name, event)
        for one in wanted:
            if isinstance(one, Activate):
                ok = name not in self.bad
                self.happen(name, events.Activated(one.group, one.permit.epoch, ok, "" if ok else "ip: no such device"))
                self.look(name, one.group)
            elif isinstance(one, Deactivate):
                self.happen(name, events.Deactivated(one.group, one.epoch, True))
            elif isinstance(one, Restart):
                self.happen(name, Restarted(one.group, one.epoch, one.resource, True))
                self.look(name, one.group)
        return wanted

    def look(self, name: str, group: str) -> None:
        for resource, cure in self.sick.items():
            if self.web.owner == name and group == "web":
                self.happen(name, ResourceUnhealthy(group, resource, failed_check(SILENT, cure)))

    def falls_ill(self, resource: str, cure: str = RESTART) -> "Site":
        self.sick[resource] = cure
        self.look(self.web.owner or "", "web")
        return self.run(1.0)

    def without(self, *names: str) -> "Site":
        for name in names:
            del self.nodes[name]
        return self.run(3.0)

    @property
    def web(self) -> GroupEntry:
        return max((node.ledger for node in self.nodes.values()), key=lambda one: one.version).groups["web"]

    def made(self, kind: type, group: str = "web") -> list[str]:
        """Return the node of each effect of this kind, in order."""
        return [
            name
            for name in NODES
            for one in self.done[name]
            if isinstance(one, kind) and getattr(one, "group", "") == group
        ]


def test_a_group_whose_restarts_do_not_help_moves_once_and_stays_where_it_is_ill_too() -> None:
    site = Site().falls_ill("db")
    assert site.made(Restart) == ["n1", "n1", "n2", "n2"] and site.made(Activate) == ["n1", "n2"]
    assert (site.web.state, site.web.owner) == ("online", "n2")
    assert (
        site.web.reason
        == f"health check failed on n2: db: {SILENT}; no failover: db has failed on n1 as well, so a failover would "
        "not help"
    )
    site.sick.clear()
    site.happen("n2", ResourceHealthy("web", "db"))
    assert site.run(1.0).web.reason == "recovered after a failed health check"


def test_a_group_that_is_ill_everywhere_moves_later_each_time() -> None:
    """The group's other resources still work, and each failover interrupts them."""
    site = Site(window_s=20.0).falls_ill("db")
    moved = []
    for _ in range(170):
        before = len(site.made(Activate))
        moved += [site.now] * (len(site.run(1.0).made(Activate)) - before)
    assert [round((later - one) / 10) for one, later in zip(moved, moved[1:])] == [4, 8]
    assert "each failover waits longer" in site.web.reason


def test_a_group_that_no_other_node_can_run_stays_and_goes_when_one_can() -> None:
    site = Site()
    for name in ("n2", "n3"):
        site.happen(name, PreflightChecked({"web": "the pool's disks are not there"}))
    site.run(0.5).falls_ill("ip", MOVE)
    assert (site.web.state, site.web.owner) == (
        "online",
        "n1",
    ) and "no failover: n2: the pool's disks" in site.web.reason
    assert not site.made(Deactivate) and not site.made(Restart)
    site.happen("n3", PreflightChecked({}))
    assert site.run(1.0).web.owner == "n3"


def test_a_group_goes_back_to_where_it_ran_when_it_can_start_nowhere_else() -> None:
    site = Site()
    site.bad = {"n2", "n3"}
    site.falls_ill("db")
    assert site.made(Activate) == ["n1", "n1", "n2", "n3"] and (site.web.state, site.web.owner) == ("online", "n1")


def test_a_group_that_failed_on_all_nodes_at_once_is_tried_again_before_its_failures_age() -> None:
    """After a site-wide power cut, an external dependency may come up later than the hosts."""
    site = Site()
    site.bad = set(NODES)
    site.happen("n3", events.Requested("n3:1", parse_command("offline", "web", "")))
    site.run(1.0).happen("n3", events.Requested("n3:2", parse_command("online", "web", "")))
    assert site.run(50.0).web.state == "offline" and site.made(Activate) == ["n1", "n1", "n2", "n3"]
    assert site.run(15.0).made(Activate) == ["n1", "n1", "n1", "n2", "n3"]
    site.bad.clear()
    assert site.run(100.0).web.state == "offline"
    assert (site.run(25.0).web.state, site.web.owner) == ("online", "n2") and "retried after" in site.web.reason


def test_what_smf_has_given_up_moves_and_is_restarted_where_no_other_node_takes_it() -> None:
    site = Site(nodes=("n1",))
    site.happen("n1", GroupFailed("web", "db", "the process died"))
    site.run(1.0)
    assert site.made(Restart) == ["n1"] and not site.made(Deactivate)
    site = Site()
    site.happen("n1", GroupFailed("web", "db", "the process died"))
    assert site.run(1.0).web.owner == "n2" and not site.made(Restart)


def test_a_host_is_reset_for_a_group_that_another_can_take_with_all_that_is_beside_it() -> None:
    site = Site().falls_ill("pool", RESET)
    assert of(effects.SetDeadline, site.done["n1"])[-1].at is not None and not site.made(Deactivate)
    assert [one.code for one in of(JournalMessage, site.done["n1"])][-1] == "SELF-FENCING"
    site.sick.clear()
    assert site.without("n1").web.owner == "n2"
    assert "no heartbeat from n1" in site.web.reason and "pool" in site.web.reason


@pytest.mark.parametrize("policy, why", [("fence", "group mail there has no other node"), ("block", "is block")])
def test_a_host_is_not_reset_where_others_would_suffer_or_an_operator_is_to_decide(policy: str, why: str) -> None:
    site = Site(on_stop_failed=policy)
    site.happen("n3", PreflightChecked({"mail": "no such zone"}))
    site.run(0.5).falls_ill("pool", RESET)
    assert (site.web.state, site.web.owner) == ("online", "n1") and why in site.web.reason


@pytest.mark.parametrize("final, state", [("nothing", "online"), ("stop-group", "offline"), ("reset-host", "stopping")])
def test_the_final_action_is_taken_when_nothing_else_is_left(final: str, state: str) -> None:
    site = Site(replace(DB, needs=(), steps=Steps(restarts=1, moves=0, final=final)))
    site.falls_ill("db")
    assert site.made(Restart) == ["n1"] and site.web.state == state
    assert (site.web.wanted == "offline") == (final == "stop-group")
    assert ("SELF-FENCING" in {one.code for one in of(JournalMessage, site.done["n1"])}) == (final == "reset-host")


def test_what_a_monitor_finds_ill_is_treated_as_that_monitor_says() -> None:
    page = Monitor("page", "http", (), "db", tries=3, start_wait_s=300.0, steps=Steps(restarts=0, moves=5))
    group = replace(WEB, monitors=(page,))
    ills = LocalRecovery(2.0)
    ills.record_failure(ResourceUnhealthy("web", "db", failed_check(SILENT, RESTART), "page"))
    assert ills.decide(0.0, group, True, False) == RecoveryDecision(finding=found(SILENT, "page"), action=MOVE)
    assert recovery.recovery_settings(group, "db", "page").moves == 5
    assert recovery.recovery_settings(group, "db", "other") == DB.steps
    assert recovery.verification_period_s(group, DB) == 300.0 + 3 * 15.0
