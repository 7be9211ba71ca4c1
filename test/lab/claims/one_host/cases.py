"""The cases that one host can decide. Where a case of the cluster moves the group, its counterpart here restarts it."""

from lab.claims import cases
from lab.claims.cases import Case, Claim
from lab.claims.group_operator import Operator


def try_online(operator: Operator) -> bool:
    return operator.attempt(f"group online {operator.group} {operator.timeout_option}").returncode == 0


def stop_leaves_nothing(operator: Operator) -> None:
    cases.stop_group_or_confirm(operator)


def failed_start_leaves_nothing(operator: Operator) -> None:
    operator.take_offline()
    operator.arm(operator.owner, operator.subject.failed_start)
    has_started = try_online(operator)
    assert operator.cluster.was_hit(operator.owner, operator.subject), "the start has not met the fault"
    if has_started:  # a second attempt has found the work of the first
        operator.expect_one_copy(operator.owner, "after a start that has reported success")
    cases.stop_group_or_confirm(operator)


def killed_start_leaves_nothing(operator: Operator) -> None:
    operator.take_offline()
    operator.arm(operator.owner, operator.subject.killed_start)
    operator.sundog(f"group online {operator.group} --no-wait")
    operator.until("the start has met the fault", lambda: operator.cluster.was_hit(operator.owner, operator.subject))
    cases.stop_group_or_confirm(operator)


def failed_stop_is_reported(operator: Operator) -> None:
    operator.arm(operator.owner, operator.subject.failed_stop)
    if operator.try_stop():
        operator.expect_stopped(operator.owner, "after a 'resource stop' that has reported success")
    if operator.attempt(f"group offline {operator.group} {operator.timeout_option}").returncode == 0:
        operator.expect_stopped(operator.owner, "after a 'group offline' that has reported success")
    assert operator.cluster.was_hit(operator.owner, operator.subject), "no stop has met the fault"


def stop_on_request_lasts_through_restart(operator: Operator) -> None:
    if cases.stop_or_be_refused(operator):
        operator.take_offline()
        assert try_online(operator), "the group has not started"
        operator.expect_stopped(operator.owner, "after the start of a stopped resource's group")
        operator.sundog(f"resource start {operator.resource} {operator.timeout_option}")
        operator.expect_one_copy(operator.owner, "after 'resource start'")


def namesake_is_left_alone(operator: Operator) -> None:
    operator.take_offline()
    expect_intact = cases.create_namesake(operator)
    assert try_online(operator), "the namesake has kept the group from starting"
    operator.expect_one_copy(operator.owner, "beside the namesake")
    cases.stop_group_or_confirm(operator)
    expect_intact()


def blocker_is_named_before_stop(operator: Operator) -> None:
    cases.expect_blockers_prevent(operator, f"group offline {operator.group} {operator.timeout_option}")


CASES = [
    Case(Claim.NOTHING_LEFT, stop_leaves_nothing, ""),
    Case(Claim.NOTHING_LEFT, failed_start_leaves_nothing, "failed_start"),
    Case(Claim.NOTHING_LEFT, killed_start_leaves_nothing, "killed_start"),
    Case(Claim.NOTHING_LEFT, failed_stop_is_reported, "failed_stop"),
    Case(Claim.REPEATABLE, cases.second_start_adds_no_copy, ""),
    Case(Claim.REPEATABLE, cases.second_stop_is_true, ""),
    Case(Claim.STRAYS, cases.stray_is_reported_and_not_doubled, ""),
    Case(Claim.STAYS_OFF, stop_on_request_lasts_through_restart, ""),
    Case(Claim.IDENTITY, namesake_is_left_alone, "namesake"),
    Case(Claim.BLOCKERS, blocker_is_named_before_stop, "blockers"),
]
