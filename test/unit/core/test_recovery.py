"""Recovery of unhealthy resources: local restarts, one failover, and never giving up the last working copy."""

from dataclasses import replace

import pytest

from sundog.config.fields import Command, PoolName
from sundog.config.model import Group, Monitor, Recovery, Resource, Steps
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.group.service_verdict import assess_service
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.messages import effects, events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.effects import Activate, Deactivate, Effect, JournalMessage, Restart
from sundog.core.messages.events import GroupFailed, PreflightChecked, ResourceHealthy, ResourceUnhealthy, Restarted
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery import failure_records
from sundog.core.recovery.local import WAIT, LocalRecovery, RecoveryDecision
from sundog.kinds import MOVE, RESET, RESTART
from sundog.resource import exec as exec_
from sundog.resource import zpool
from unit.core.instant_cluster import CLUSTER, NODES, InstantCluster, effects_of

POOL = Resource("pool", "zpool", (), (), recovery_role="storage")
IP = Resource("ip", "floating-ip", (), (), recovery_role="support")
DB = Resource("db", "service", ("pool",), ())
MAIL = Resource("mail", "service", ("pool",), ())
WEB = Group("web", NODES, (IP, DB, POOL))
SILENT = "it does not answer"


def unhealthy(resource: str, cure: str = RESTART) -> ResourceUnhealthy:
    return ResourceUnhealthy("web", resource, failed_check(SILENT, cure))


def db_failure(detail: str, monitor: str = "") -> Cause:
    return Cause(RESOURCE_FAILED, resource="db", monitor=monitor, detail=detail)


def decide(ills: LocalRecovery, now: float, may_restart: bool = True, stays: bool = False) -> RecoveryDecision:
    return ills.decide(now, WEB, may_restart, stays)


def restart_without_success(ills: LocalRecovery, now: float, resource: str = "db") -> None:
    """Restart the resource, which is still unhealthy afterwards."""
    assert decide(ills, now).restart == resource
    ills.record_restart_result(now, Restarted("web", 1, resource, True), WEB)
    ills.record_failure(unhealthy(resource))


@pytest.mark.parametrize(
    ("keeps_pools", "host_fault", "restarted"),
    [(False, "", {"disk", "pool", "ip", "db"}), (True, "", {"ip", "db"}), (False, "ip", {"disk", "pool", "db"})],
)
def test_group_restart_spares_a_pool_in_use_and_a_fault_of_the_host(
    keeps_pools: bool, host_fault: str, restarted: set[str]
) -> None:
    pool = Resource("pool", "zpool", ("disk",), zpool.Params(PoolName("tank")))
    monitor = Monitor("query", "tcp", resource="db", params=(), restart_scope="group")
    others = [
        Resource(name, "exec", needs, exec_.Params(Command("/opt/start")))
        for name, needs in (("disk", ()), ("ip", ()), ("db", ("pool",)))
    ]
    group = replace(WEB, resources=(pool, *others), monitors=(monitor,))
    recovery = LocalRecovery(2.0)
    if host_fault:
        recovery.record_failure(unhealthy(host_fault, MOVE))
    recovery.record_failure(replace(unhealthy("db"), monitor="query"))
    assert set(recovery.decide(0.0, group, True, True, keeps_pools=keeps_pools).group_resources) == restarted


def test_resource_is_restarted_up_to_the_limit_within_a_sliding_window() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    restart_without_success(ills, 0.0)
    restart_without_success(ills, 400.0)
    assert decide(ills, 401.0) == RecoveryDecision(finding=db_failure(SILENT), action=MOVE)
    assert decide(ills, 599.0).restart == ""
    restart_without_success(ills, 600.0)
    assert (decide(ills, 999.0).restart, decide(ills, 1000.0).restart) == ("", "db")


def test_failure_is_reported_from_the_restart_limit_until_the_resource_is_healthy() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    restart_without_success(ills, 0.0)
    assert decide(ills, 1.0) == RecoveryDecision("db", db_failure(SILENT))
    ills.record_restart_result(2.0, Restarted("web", 1, "db", True), WEB)
    assert decide(ills, 2.0) == RecoveryDecision()  # it is not yet known whether the restart has helped
    ills.record_failure(unhealthy("db"))
    assert decide(ills, 3.0).action == MOVE
    assert decide(ills, 602.0).action == WAIT
    ills.record_restart_result(603.0, Restarted("web", 1, "db", True), WEB)
    assert decide(ills, 604.0) == RecoveryDecision(finding=db_failure(SILENT), action=WAIT)
    assert ills.record_healthy(ResourceHealthy("web", "db")) and ills.groups == ["web"]
    assert decide(ills, 605.0) == RecoveryDecision() and ills.groups == []


def test_restarted_resource_waits_for_the_verdict_and_not_for_a_timer() -> None:
    ills = LocalRecovery(2.0)
    ills.record_unit_failure(0.0, GroupFailed("web", "db", "the process died"))
    assert decide(ills, 0.0) == RecoveryDecision(
        finding=db_failure("the process died"), action=RESTART
    )  # a failover is tried first
    assert decide(ills, 0.1, stays=True).restart == "db"
    ills.record_restart_result(1.0, Restarted("web", 1, "db", True), WEB)
    ills.end_waits("web", {"db"})
    assert decide(ills, 1000.0).action == WAIT
    ills.end_waits("web", set())
    assert decide(ills, 1000.0) == RecoveryDecision() and not ills.groups


def test_failure_found_by_both_smf_and_a_health_check_fails_over_first() -> None:
    ills = LocalRecovery(2.0)
    ills.record_unit_failure(0.0, GroupFailed("web", "db", "the process died"))
    assert not ills.record_failure(unhealthy("db"))
    assert decide(ills, 0.1) == RecoveryDecision(finding=db_failure(SILENT), action=RESTART)
    assert decide(ills, 2.0).restart == "db"


def test_verification_period_covers_a_long_start_timeout() -> None:
    slow = replace(DB, type="exec", params=exec_.Params(Command("/db &"), timeout=exec_.CommandTimeout("5m")))
    assert failure_records.verification_period_s(replace(WEB, resources=(slow,)), slow) == 380.0


def test_resource_that_recovers_after_its_verification_period_is_reported_healthy() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    decide(ills, 0.0)
    ills.record_restart_result(1.0, Restarted("web", 1, "db", True), WEB)
    ills.end_waits("web", set())
    assert decide(ills, 500.0) == RecoveryDecision()
    assert ills.record_healthy(ResourceHealthy("web", "db")) and not ills.has_failures


@pytest.mark.parametrize("between", ["nothing", "well", "moved"])
def test_unsuccessful_restarts_lead_to_failover_however_slow_they_are(between: str) -> None:
    ills = LocalRecovery(2.0)
    for now in (0.0, 700.0):
        ills.record_failure(unhealthy("db"))
        assert decide(ills, now).restart == "db"
        ills.record_restart_result(now + 1, Restarted("web", 1, "db", True), WEB)
        assert decide(ills, now + 500) == RecoveryDecision() and ills.groups == ["web"]
    if between == "well":
        ills.record_healthy(ResourceHealthy("web", "db"))
    elif between == "moved":
        ills.forget("web")
    ills.record_failure(unhealthy("db"))
    if between == "nothing":
        assert decide(ills, 1400.0) == decide(ills, 1999.0) == RecoveryDecision(finding=db_failure(SILENT), action=MOVE)
    assert decide(ills, 2000.0).restart == "db"


def test_dependencies_are_restarted_first_and_independent_resources_side_by_side() -> None:
    ills = LocalRecovery(2.0)
    for resource in ("db", "pool", "ip"):
        ills.record_failure(unhealthy(resource))
    assert [decide(ills, now).restart for now in (0.0, 0.1, 0.2)] == ["ip", "pool", ""]
    ills.record_restart_result(1.0, Restarted("web", 1, "ip", True), WEB)
    ills.record_restart_result(2.0, Restarted("web", 1, "pool", True), WEB)
    assert decide(ills, 2.0) == RecoveryDecision()  # db was restarted with it
    ills.record_failure(unhealthy("pool", RESET))
    assert decide(ills, 3.0).action == RESET


def test_nothing_is_restarted_without_a_permit() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    assert decide(ills, 0.0, may_restart=False) == RecoveryDecision()
    assert decide(ills, 1.0).restart == "db"


def test_failed_restart_counts_and_its_error_is_reported() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    for now in (0.0, 1.0):
        assert decide(ills, now).restart == "db"
        ills.record_restart_result(now, Restarted("web", 1, "db", False, "no space left"), WEB)
    assert decide(ills, 2.0).finding == db_failure(f"{SILENT}; its restart failed: no space left")


def test_end_of_an_external_fault_gives_a_grace_period_and_resets_the_restart_limit() -> None:
    ills = LocalRecovery(2.0)
    ills.record_failure(unhealthy("db"))
    restart_without_success(ills, 0.0)
    restart_without_success(ills, 1.0)
    ills.record_failure(unhealthy("ip", MOVE))
    told = decide(ills, 2.0)
    assert (told.action, told.finding.resource, ills.host_faults("web")) == (MOVE, "ip", ["ip"])
    ills.record_healthy(ResourceHealthy("web", "ip"))
    ills.reset_after_external_fault(10.0, WEB)
    assert decide(ills, 29.0, stays=True) == RecoveryDecision(finding=db_failure(SILENT), action=WAIT)
    restart_without_success(ills, 30.0)
    assert decide(ills, 31.0, may_restart=False).action == WAIT
    restart_without_success(ills, 32.0)
    assert decide(ills, 33.0).action == MOVE


class Site(InstantCluster):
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

    def submit(self, name: str, event: events.Event) -> list[Effect]:
        wanted = super().submit(name, event)
        for one in wanted:
            if isinstance(one, Activate):
                ok = name not in self.bad
                self.submit(name, events.Activated(one.group, one.permit.epoch, ok, "" if ok else "ip: no such device"))
                self.run_health_checks(name, one.group)
            elif isinstance(one, Deactivate):
                self.submit(name, events.Deactivated(one.group, one.epoch, True))
            elif isinstance(one, Restart):
                self.submit(name, Restarted(one.group, one.epoch, one.resource, True))
                self.run_health_checks(name, one.group)
        return wanted

    def run_health_checks(self, name: str, group: str) -> None:
        for resource, cure in self.sick.items():
            if self.web.owner == name and group == "web":
                self.submit(name, ResourceUnhealthy(group, resource, failed_check(SILENT, cure)))

    def fail_resource(self, resource: str, cure: str = RESTART) -> "Site":
        self.sick[resource] = cure
        self.run_health_checks(self.web.owner or "", "web")
        return self.run(1.0)

    def without(self, *names: str) -> "Site":
        for name in names:
            del self.nodes[name]
        return self.run(3.0)

    @property
    def web(self) -> GroupEntry:
        return max((node.ledger for node in self.nodes.values()), key=lambda one: one.version).groups["web"]

    def nodes_with_effect(self, kind: type, group: str = "web") -> list[str]:
        """Return the node of each effect of this kind, in order."""
        return [
            name
            for name in NODES
            for one in self.done[name]
            if isinstance(one, kind) and getattr(one, "group", "") == group
        ]


def test_running_group_tries_each_node_once_and_stays_if_it_is_unhealthy_on_all() -> None:
    site = Site().fail_resource("db")
    assert site.nodes_with_effect(Restart) == ["n1", "n1", "n2", "n2", "n3", "n3"]
    assert site.run(15.0).nodes_with_effect(Activate) == ["n1", "n2", "n3"]
    assert (site.web.state, site.web.owner) == ("online", "n3")
    assert site.web.reason == (
        f"health check failed on n3: db: {SILENT}; no failover: db has failed on n2 as well; Sundog keeps retrying"
    )
    site.sick.clear()
    site.submit("n3", ResourceHealthy("web", "db"))
    assert site.run(1.0).web.is_unhealthy  # a report without a failure is no evidence
    site.submit("n3", events.ServiceAssessed("web", site.web.epoch, assess_service(ServiceAssessment(), [], [])))
    assert site.run(1.0).web.reason == "recovered after a failed health check"


def test_group_whose_other_application_serves_moves_once_although_its_failures_expire() -> None:
    site = Site(*WEB.resources, MAIL, window_s=20.0).fail_resource("db")
    assert site.run(130.0).nodes_with_effect(Activate) == ["n1", "n2"]
    assert site.web.is_unhealthy and not site.web.failures
    site.submit("n3", events.Requested("n3:1", parse_command("clear", "web", "")))
    assert site.run(40.0).web.owner == "n2"  # the owner retries first
    assert site.run(7.0).web.owner == "n1"


def test_only_a_fault_of_the_host_moves_a_resource_that_is_not_critical() -> None:
    site = Site(*WEB.resources, replace(MAIL, critical=False)).fail_resource("mail")
    assert site.run(30.0).nodes_with_effect(Activate) == ["n1"] and len(site.nodes_with_effect(Restart)) > 2
    assert "mail is not critical" in site.web.reason
    site.fail_resource("mail", MOVE)
    assert site.web.owner == "n2"


def test_failure_that_is_not_critical_does_not_hide_one_that_is() -> None:
    site = Site(replace(MAIL, critical=False), *WEB.resources)
    site.submit("n1", GroupFailed("web", "mail", "the process died"))
    assert site.fail_resource("mail").fail_resource("db").web.owner == "n2"


def test_limits_and_final_action_do_not_apply_to_a_resource_that_has_never_started() -> None:
    group = replace(WEB, resources=(POOL, replace(DB, steps=Steps(restarts=0, final="reset-host")), MAIL))
    ills = LocalRecovery(2.0)
    ills.record_online(0.0, "web")
    ills.record_unit_failure(0.0, GroupFailed("web", "db", "no licence", at_start=True))
    assert ills.decide(0.0, group, True, True) == RecoveryDecision(finding=db_failure("no licence"), action=RESTART)
    assert ills.decide(5.0, group, True, True).restart == "db"


@pytest.mark.parametrize("others, moved_at", [((MAIL,), 130), ((), 100)])
def test_failed_start_is_repeated_before_a_move_interrupts_another_application(others, moved_at) -> None:
    group = replace(WEB, resources=(*WEB.resources, *others))
    ills = LocalRecovery(10.0)
    ills.record_online(0.0, "web")
    ills.record_unit_failure(100.0, GroupFailed("web", "db", "no licence"))
    now = 100
    while (decision := ills.decide(now, group, True, False)).action == WAIT:
        if decision.restart:
            ills.record_restart_result(now, Restarted("web", 1, "db", False, "no licence"), group)
        now += 1
    assert now == moved_at


def test_unhealthy_group_stays_until_another_node_is_ready() -> None:
    site = Site()
    for name in ("n2", "n3"):
        site.submit(name, PreflightChecked({"web": "the pool's disks are not there"}))
    site.run(0.5).fail_resource("ip", MOVE)
    assert (site.web.state, site.web.owner) == (
        "online",
        "n1",
    ) and "no failover: n2 (the pool's disks" in site.web.reason
    assert not site.nodes_with_effect(Deactivate) and not site.nodes_with_effect(Restart)
    site.submit("n3", PreflightChecked({}))
    assert site.run(1.0).web.owner == "n3"


def test_a_group_goes_back_to_where_it_ran_when_it_can_start_nowhere_else() -> None:
    site = Site()
    site.bad = {"n2", "n3"}
    site.fail_resource("db")
    assert site.nodes_with_effect(Activate) == ["n1", "n1", "n2", "n3"] and (site.web.state, site.web.owner) == (
        "online",
        "n1",
    )


def test_group_that_failed_on_all_nodes_is_retried_before_its_failures_expire() -> None:
    """After a site-wide power cut, an external dependency may come up later than the hosts."""
    site = Site()
    site.bad = set(NODES)
    site.submit("n3", events.Requested("n3:1", parse_command("offline", "web", "")))
    site.run(1.0).submit("n3", events.Requested("n3:2", parse_command("online", "web", "")))
    assert site.run(4.0).web.state == "offline" and site.nodes_with_effect(Activate) == ["n1", "n1", "n2", "n3"]
    for rounds, pause_s in enumerate((5.0, 10.0, 20.0, 40.0, 40.0), 2):
        assert site.run(pause_s).nodes_with_effect(Activate) == sorted(["n1", *NODES * rounds])
    site.bad.remove("n2")
    assert (site.run(40.0).web.state, site.web.owner) == ("online", "n2") and "retried after" in site.web.reason


def test_smf_failure_fails_over_or_restarts_locally_if_no_other_node_is_available() -> None:
    site = Site(nodes=("n1",))
    site.submit("n1", GroupFailed("web", "db", "the process died"))
    site.run(1.0)
    assert site.nodes_with_effect(Restart) == ["n1"] and not site.nodes_with_effect(Deactivate)
    site = Site()
    site.submit("n1", GroupFailed("web", "db", "the process died"))
    assert site.run(1.0).web.owner == "n2" and not site.nodes_with_effect(Restart)


def test_reason_for_a_reset_is_logged_before_failfast_gets_the_order() -> None:
    done = Site().fail_resource("pool", RESET).done["n1"]
    logged = effects_of(JournalMessage, done)[-1]
    assert logged.code == "SELF-FENCING"
    assert done.index(logged) < done.index(effects_of(effects.AnnounceReset, done)[0])
    assert done.index(logged) < done.index(effects_of(effects.SetDeadline, done)[-1])


def test_host_is_reset_if_all_its_groups_can_fail_over() -> None:
    site = Site().fail_resource("pool", RESET)
    assert effects_of(effects.SetDeadline, site.done["n1"])[-1].at is not None and not site.nodes_with_effect(
        Deactivate
    )
    assert [one.code for one in effects_of(JournalMessage, site.done["n1"])][-1] == "SELF-FENCING"
    site.sick.clear()
    assert site.without("n1").web.owner == "n2"
    assert "no heartbeat from n1" in site.web.reason and "pool" in site.web.reason


@pytest.mark.parametrize("policy, why", [("fence", "group mail there has no other node"), ("block", "is block")])
def test_host_is_not_reset_if_another_group_would_stay_down_or_the_policy_is_block(policy: str, why: str) -> None:
    site = Site(on_stop_failed=policy)
    site.submit("n3", PreflightChecked({"mail": "no such zone"}))
    site.run(0.5).fail_resource("pool", RESET)
    assert (site.web.state, site.web.owner) == ("online", "n1") and why in site.web.reason


@pytest.mark.parametrize("final, state", [("nothing", "online"), ("stop-group", "offline"), ("reset-host", "stopping")])
def test_the_final_action_is_taken_when_nothing_else_is_left(final: str, state: str) -> None:
    site = Site(replace(DB, needs=(), steps=Steps(restarts=1, moves=0, final=final)))
    site.fail_resource("db")
    assert site.nodes_with_effect(Restart) == ["n1"] and site.web.state == state
    assert (site.web.wanted == "offline") == (final == "stop-group")
    assert ("SELF-FENCING" in {one.code for one in effects_of(JournalMessage, site.done["n1"])}) == (
        final == "reset-host"
    )


def test_monitor_failure_uses_the_recovery_settings_of_that_monitor() -> None:
    page = Monitor("page", "http", (), "db", tries=3, start_wait_s=300.0, steps=Steps(restarts=0, moves=5))
    group = replace(WEB, monitors=(page,))
    ills = LocalRecovery(2.0)
    ills.record_failure(ResourceUnhealthy("web", "db", failed_check(SILENT, RESTART), "page"))
    assert ills.decide(0.0, group, True, False) == RecoveryDecision(finding=db_failure(SILENT, "page"), action=MOVE)
    assert failure_records.recovery_settings(group, "db", "page").moves == 5
    assert failure_records.recovery_settings(group, "db", "other") == DB.steps
    assert failure_records.verification_period_s(group, DB) == 300.0 + 3 * 15.0
