"""The claims that hold for every resource type, and the cases that test them.

A case begins with the group online and healthy, and its standby ready. In every case, the resource must never run on
both hosts, no host may be reset, and the group must serve again afterwards; rounds.py checks that.

Several subjects go through a case side by side. A case that is a generator waits for the others at each `yield`. If it
yields a function, that is called once for all of them, with the cluster.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING, Any

from lab.claims.group_operator import Operator
from lab.claims.subject import FAIL, RESOURCE, Change, NotApplicable, Subject

if TYPE_CHECKING:
    from lab.claims.cluster import Cluster

Steps = Iterator[Callable[["Cluster"], None] | None]
#: Every node looks for strays every 10 s.
STRAY_FOUND_S = 60


class Claim(Enum):
    NOTHING_LEFT = "After a stop, also of a failed start, or a crash and a boot, nothing is left, or Sundog says so"
    REPEATABLE = "A second start or stop does no harm"
    STRAYS = "A copy that was started by hand is reported, not started a second time, and not adopted without its data"
    UNASKED_HOST = "A host that cannot be asked causes no second copy"
    STAYS_OFF = "A resource that an operator has stopped, on request or during a suspension, stays off through a move"
    READINESS = "A standby that lacks its user, file, link or device is not ready"
    IDENTITY = "Another object of the same name is not taken for it"
    BLOCKERS = "Whatever blocks its stop is named before a planned move stops anything"


@dataclass(frozen=True)
class Case:
    claim: Claim
    run: Callable[[Operator], Steps | None]
    #: The field of `Subject` that the case needs, if any.
    needs: str

    @property
    def name(self) -> str:
        return self.run.__name__

    def find_exemption(self, subject: Subject) -> NotApplicable | None:
        answer = getattr(subject, self.needs) if self.needs else None
        return answer if isinstance(answer, NotApplicable) else subject.exemptions.get(self.name)


CASES: list[Case] = []


def case(claim: Claim, needs: str = "") -> Callable[[Any], Any]:
    def register(function: Any) -> Any:
        CASES.append(Case(claim, function, needs))
        return function

    return register


def cut_power_of_n1(cluster: Cluster) -> None:
    cluster.cut_power("n1")


def power_on(cluster: Cluster) -> None:
    cluster.power_on()


def reboot_n2(cluster: Cluster) -> None:
    cluster.cut_power("n2")
    cluster.power_on()


def bring_to_n1(operator: Operator) -> None:
    if operator.owner != "n1":
        operator.move("n1")
        operator.take_roles()


def stop_or_be_refused(operator: Operator) -> bool:
    """Run `sundog resource stop`, and return whether it has stopped the resource."""
    if operator.try_stop():
        operator.expect_stopped(operator.owner, "after a 'resource stop' that has reported success")
        return True
    assert operator.subject.stops_only_with_group, "'resource stop' has failed"
    assert not operator.list_stopped(), "'resource stop' has failed, but the resource counts as stopped"
    operator.expect_untouched("after a refused stop")
    return False


def await_trusted_probe(operator: Operator) -> None:
    """An operator's probe finds strays only after it has failed where the resource was stopped."""

    def is_trusted() -> bool:
        facts = operator.cluster.run(operator.owner, "cat /var/sundog/probe-trust").stdout
        return operator.cluster.probe_trust_fact in facts.partition(f'"{operator.resource}/')[2].partition("]")[0]

    if operator.subject.type in ("exec", "ocf"):
        operator.until("the probe is trusted", is_trusted)


# ---- After a stop, nothing is left


@case(Claim.NOTHING_LEFT)
def move_leaves_nothing(operator: Operator) -> None:
    operator.move(operator.standby)
    operator.expect_one_copy(operator.standby, "after the move")


@case(Claim.NOTHING_LEFT, needs="failed_start")
def failed_start_leaves_nothing(operator: Operator) -> None:
    operator.arm(operator.standby, operator.subject.failed_start)
    has_moved = operator.try_move(operator.standby)
    assert operator.cluster.was_hit(operator.standby, operator.subject), "the start has not met the fault"
    if has_moved:  # a second attempt has found the work of the first
        operator.expect_one_copy(operator.standby, "after a move that has reported success")
    stop_group_or_confirm(operator)


@case(Claim.NOTHING_LEFT, needs="killed_start")
def killed_start_leaves_nothing(operator: Operator) -> None:
    operator.arm(operator.standby, operator.subject.killed_start)
    operator.sundog(f"group move {operator.group} --node {operator.standby} --no-wait")
    operator.until("the start has met the fault", lambda: operator.cluster.was_hit(operator.standby, operator.subject))
    stop_group_or_confirm(operator)


def stop_group_or_confirm(operator: Operator) -> None:
    """Take the group offline. Nothing must be left, whether Sundog can prove that or needs a confirmation."""
    if operator.subject.may_be_unproven:
        operator.attempt(f"group offline {operator.group} --no-wait")
        operator.until("the stop ends", lambda: operator.status().get("state") == "offline" or operator.is_unproven())
        if operator.is_unproven():
            confirm_stop(operator)
    operator.take_offline()
    for node in operator.cluster.nodes:
        operator.expect_stopped(node, "with the group offline")


def confirm_stop(operator: Operator) -> None:
    assert "unproven" in operator.sundog(f"resource list {operator.group}"), "'resource list' hides the unproven stop"
    command = f"resource confirm-stop {operator.resource} --yes"
    # The command asks to be repeated while a retry is under way, and once more after it has ended the retries.
    operator.until("the stop is confirmed", lambda: operator.attempt(command).returncode == 0)


@case(Claim.NOTHING_LEFT, needs="failed_stop")
def failed_stop_is_reported(operator: Operator) -> None:
    operator.arm(operator.owner, operator.subject.failed_stop)
    if operator.try_stop():
        operator.expect_stopped(operator.owner, "after a 'resource stop' that has reported success")
    if operator.try_move(operator.standby):
        operator.expect_nothing(operator.owner, "after a move that has reported success")
    assert operator.cluster.was_hit(operator.owner, operator.subject), "no stop has met the fault"


@case(Claim.NOTHING_LEFT)
def crash_leaves_nothing_after_boot(operator: Operator) -> Steps:
    subject = operator.subject
    bring_to_n1(operator)
    operator.await_ready("n2")

    def has_file() -> bool:
        return bool(subject.file_on_host) and operator.run("n1", f"test -e {subject.file_on_host}").returncode == 0

    def is_stop_owed() -> bool:
        problems = operator.cluster.read_status("n2").get("problems", ())
        return any((problem["code"], problem["group"]) == ("stop-owed", operator.group) for problem in problems)

    assert has_file() == bool(subject.file_on_host), "the start has not created its file"
    yield cut_power_of_n1
    operator.until("the group has failed over", lambda: operator.is_online("n2"))
    operator.await_healthy()
    traces = operator.find_traces("n2")
    yield power_on
    operator.until("the crashed host has removed the file", lambda: not has_file())
    if subject.may_be_unproven:  # its stop command fails if no server runs
        operator.until("the failed stop is reported", is_stop_owed)
        operator.sundog(f"resource confirm-stop {operator.resource} --node n1 --yes")
    operator.await_ready("n1")
    if subject.keys["type"] == "zfs-replica":
        # The former source mounts its own copy for a moment, so that ZFS replays the writes that it then keeps aside.
        operator.cluster.take_double_runs(operator.group)
    operator.until("no stop is owed", lambda: not is_stop_owed())
    operator.expect_one_copy("n2", "after the boot of the crashed host")
    assert operator.find_traces("n2") == traces, "the boot of the crashed host has disturbed the new owner"


# ---- A second start or stop does no harm


@case(Claim.REPEATABLE)
def second_start_adds_no_copy(operator: Operator) -> None:
    operator.sundog(f"group online {operator.group}")
    operator.attempt(f"resource start {operator.resource}")
    operator.expect_untouched("after a second start")
    if stop_or_be_refused(operator):
        operator.start_by_hand(operator.owner)
        operator.until("the copy works", lambda: operator.is_usable(operator.owner))
        if operator.attempt(f"resource start {operator.resource}").returncode:
            operator.expect_one_copy(operator.owner, "after a start that has refused the operator's copy")
            operator.stop_by_hand(operator.owner)
        else:
            operator.expect_one_copy(operator.await_healthy(), "after a start beside the operator's copy")
        operator.take_offline()
        for node in operator.cluster.nodes:
            operator.expect_stopped(node, "with the group offline")


@case(Claim.REPEATABLE)
def second_stop_is_true(operator: Operator) -> None:
    if stop_or_be_refused(operator):
        assert operator.try_stop(), "a second stop has failed"
        operator.start_by_hand(operator.owner)
        if operator.try_stop():
            operator.expect_stopped(operator.owner, "after a second 'resource stop' that has reported success")
        else:
            operator.stop_by_hand(operator.owner)
    for _ in range(2):
        operator.take_offline()
        operator.expect_stopped(operator.owner, "with the group offline")


@case(Claim.REPEATABLE, needs="failed_start")
def stop_after_crash_resets_no_host(operator: Operator) -> None:
    """The resource dies and does not start again, so its recovery stops what has already stopped."""
    operator.arm(operator.owner, replace(operator.subject.failed_start, action=FAIL))
    operator.stop_by_hand(operator.owner)
    operator.until(
        "the group has moved, or waits", lambda: operator.is_online(operator.standby) or operator.is_unproven()
    )
    if operator.subject.may_be_unproven and operator.is_unproven():
        operator.until("the failover waits", lambda: operator.status().get("state") == "stop-failed")
        operator.expect_nothing(operator.standby, "while the stop is unproven")
        confirm_stop(operator)
    operator.until("the group has moved", lambda: operator.is_online(operator.standby))
    operator.expect_one_copy(operator.standby, "after the failover")


# ---- Copies that were started by hand


def move_by_hand(operator: Operator) -> None:
    """Take the group offline, start a copy on the standby, and wait until that is reported."""
    await_trusted_probe(operator)
    operator.take_offline()
    node = operator.standby

    def export_unless_adopted() -> None:
        if not operator.is_placed_on(node):
            operator.must(node, f"zpool export {operator.group}")

    def has_final_round() -> bool:
        replica = operator.status().get("replica")
        return not replica or (replica["copies"][node]["in_step"] and replica["copies"][node]["lag_s"] == 0)

    operator.until("no round can unmount the standby's copy", has_final_round)
    if operator.subject.has_pool_resource:
        operator.must(node, f"zpool import -o cachefile=none {operator.group}")
        operator.cleanup.callback(export_unless_adopted)
    operator.start_by_hand(node)
    operator.until("the copy works", lambda: operator.is_usable(node))
    operator.until("the copy is reported", lambda: operator.is_reported_as_stray(node), STRAY_FOUND_S)


@case(Claim.STRAYS)
def stray_is_reported_and_not_doubled(operator: Operator) -> None:
    move_by_hand(operator)
    node = operator.standby
    operator.attempt(f"group online {operator.group} --node {operator.owner}")
    operator.attempt(f"group online {operator.group}")
    # Before these commands, the status may still describe only the pool, which is found first.
    if all(stray["adoptable"] for stray in operator.status()["strays"]):
        assert operator.await_healthy() == node, "the group has started beside its stray"
    operator.expect_one_copy(node, "after 'group online'")


@case(Claim.STRAYS, needs="start_without_data")
def stray_without_data_is_not_adopted(operator: Operator) -> Steps:
    bring_to_n1(operator)
    await_trusted_probe(operator)
    stray = set(operator.start_by_hand("n2", operator.subject.start_without_data))
    operator.until("the copy is reported", lambda: operator.is_reported_as_stray("n2"), STRAY_FOUND_S)
    yield cut_power_of_n1
    operator.cluster.watcher.take_double_runs(operator.group)  # the operator's own

    def has_decided() -> bool:
        status = operator.status()
        return operator.is_online("n2") or (status.get("state"), status.get("cause", {}).get("code")) == (
            "offline",
            "no-node",
        )

    operator.until("the group has failed over, or waits", has_decided)
    if not operator.is_online("n2"):
        operator.stop_by_hand("n2")
    operator.await_healthy()
    adopted = stray & set(operator.find_traces("n2"))
    assert not adopted, f"the group has adopted {sorted(adopted)}, which has started without its data"
    operator.expect_one_copy("n2", "after the failover")


# ---- A host that cannot be asked


def disable_coordinator_of_n2(cluster: Cluster) -> None:
    cluster.disable_coordinator("n2")


def enable_coordinators(cluster: Cluster) -> None:
    cluster.power_on()


@case(Claim.UNASKED_HOST)
def copy_on_silent_host_is_not_doubled(operator: Operator) -> Steps:
    bring_to_n1(operator)
    move_by_hand(operator)
    yield disable_coordinator_of_n2

    def has_given_up_on_n2() -> bool:
        strays = operator.status().get("strays")
        return strays == [] or any("sundog fence confirm n2" in stray["text"] for stray in strays or ())

    operator.until("the leader has given up on n2", has_given_up_on_n2)
    assert not try_online_on(operator, "n1"), "the group has started although n2 cannot be asked"
    operator.expect_nothing("n1", "while n2 cannot be asked")
    yield enable_coordinators
    operator.expect_one_copy("n2", "after the return of n2")
    if all(stray["adoptable"] for stray in operator.status()["strays"]):
        operator.attempt(f"group online {operator.group} {operator.timeout_option}")
        assert operator.await_healthy() == "n2", "the group has started beside its stray"


def try_online_on(operator: Operator, node: str) -> bool:
    return operator.attempt(f"group online {operator.group} --node {node} {operator.timeout_option}").returncode == 0


# ---- A stopped resource stays off


def expect_off_after_move(operator: Operator) -> None:
    operator.until("the group is online", lambda: operator.is_online(operator.standby))
    operator.expect_nothing(operator.standby, "after the move of a stopped resource")
    operator.expect_stopped(operator.owner, "after the move")
    assert operator.standby not in operator.cluster.watcher.take_hosts(operator.group), (
        "the move has started it briefly"
    )


@case(Claim.STAYS_OFF)
def stop_on_request_lasts_through_move(operator: Operator) -> None:
    if stop_or_be_refused(operator):
        operator.cluster.watcher.take_hosts(operator.group)
        operator.move(operator.standby)
        expect_off_after_move(operator)
        operator.sundog(f"resource start {operator.resource}")
        operator.expect_one_copy(operator.standby, "after 'resource start'")


@case(Claim.STAYS_OFF)
def stop_in_suspension_lasts_through_move(operator: Operator) -> None:
    operator.sundog(f"resource suspend {operator.resource} --for 1h --reason restore")
    operator.cleanup.callback(operator.sundog, f"resource resume {operator.resource}")
    operator.stop_by_hand(operator.owner)
    operator.cluster.watcher.take_hosts(operator.group)
    if operator.try_move(operator.standby):
        expect_off_after_move(operator)
    else:
        for node in operator.cluster.nodes:
            operator.expect_nothing(node, "after the refused move of a stopped resource")


# ---- Standbys


@case(Claim.READINESS, needs="lacks")
def lacking_standby_is_not_ready(operator: Operator) -> Steps:
    """The subjects take each step together, because the shares have a server in common."""
    bring_to_n1(operator)
    node = operator.standby
    operator.until("the standby has no finding", lambda: operator.check_standby(node)["state"] == "ready")

    def is_reported() -> bool:
        row = operator.check_standby(node)
        return row["state"] == "unfit" and any(finding["resource"] == RESOURCE for finding in row["findings"])

    unnoticed = []
    for name, change in operator.subject.lacks.items():
        yield None
        operator.change(node, change)
        yield None
        if not is_reported():
            unnoticed.append(name)
        yield None
        operator.must(node, change.undo)
    assert not unnoticed, f"the standby is ready without its {' or '.join(unnoticed)}"
    operator.expect_untouched("after the checks")


# ---- Namesakes


def create_namesake(operator: Operator) -> Callable[[], None]:
    """Create the namesake on the standby. Return a function that expects it to be intact."""
    namesake = operator.subject.namesake
    node = operator.standby
    operator.change(node, Change(namesake.make, namesake.undo))
    before = operator.until("the namesake exists", lambda: operator.cluster.run(node, namesake.inspect).stdout)

    def expect_intact() -> None:
        after = operator.run(node, namesake.inspect).stdout
        assert after == before, f"the namesake has changed from {before!r} to {after!r}"

    return expect_intact


@case(Claim.IDENTITY, needs="namesake")
def namesake_is_left_alone(operator: Operator) -> None:
    expect_intact = create_namesake(operator)
    findings = operator.check_standby(operator.standby)["findings"]
    assert not [finding for finding in findings if finding["code"] in ("stray", "adoptable")], findings
    if operator.try_move(operator.standby):
        operator.expect_one_copy(operator.standby, "after a move to the namesake's host")
        operator.await_healthy()
        operator.move(operator.owner)
    else:
        operator.expect_untouched("after a move that the namesake has prevented")
    expect_intact()
    operator.until("the resource works", lambda: operator.is_usable(operator.owner))
    operator.cluster.watcher.take_double_runs(operator.group)  # the observer may take the namesake for the resource


@case(Claim.IDENTITY)
def namesake_is_not_chosen_at_boot(operator: Operator) -> Steps:
    bring_to_n1(operator)
    expect_intact = create_namesake(operator)
    yield reboot_n2
    operator.await_ready("n2")
    # A replica's standby is refused until it has reconnected to the source.
    operator.until("the group moves to the namesake's host", lambda: operator.try_move("n2"), 60)
    operator.expect_one_copy("n2", "after a move to the namesake's host")
    expect_intact()


# ---- Blockers


@case(Claim.BLOCKERS, needs="blockers")
def blocker_is_named_before_move(operator: Operator) -> None:
    expect_blockers_prevent(operator, f"group move {operator.group} --node {operator.standby}")


def expect_blockers_prevent(operator: Operator, command: str) -> None:
    instances = f"$(svcs -Ho fmri 'sundog/group:{operator.group}' '*:{operator.group},*')"
    read_times = f"svcprop -p restarter/state_timestamp {instances}"
    times = operator.must(operator.owner, read_times)
    for name, change in operator.subject.blockers.items():
        word = operator.change(operator.owner, change)
        result = operator.attempt(command)
        assert operator.must(operator.owner, read_times) == times, f"something has stopped despite the {name}"
        assert result.returncode and word in result.stdout, f"the command has not named the {name}, {word}"
        operator.expect_untouched(f"after a command that the {name} has prevented")
        operator.must(operator.owner, change.undo)
