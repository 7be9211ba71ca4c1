"""No host is reset when a host is renamed, timeouts change, or coordinators stop while their groups run."""

import shlex
from collections.abc import Iterator

import pytest

from lab.site import COORDINATOR, FAILFAST, RESTARTS_WITHIN_S, Site, layout
from lab.tasks.no_reset_site import NET, NoResetSite, boot_site
from unit.daemon.test_live_changes import documented_commands as task

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400), pytest.mark.xdist_group("stopping")]

NODES = ("n1", "n2", "n3")
SERVER = "sundog/resource/exec:tcp,server"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NoResetSite]:
    yield from boot_site(
        layout(tmp_path_factory.mktemp("three"), "end3", NET, NODES, timeout_s=RESTARTS_WITHIN_S), NODES
    )


@pytest.fixture
def three(built: NoResetSite) -> NoResetSite:
    built.begin()
    return built


def test_orderly_steps_log_no_error(three: NoResetSite) -> None:
    def until_moved_from(node: str) -> str:
        other = next(name for name in NODES if name != node)
        three.until(f"the group has left {node}", lambda: three.owner(other) not in (None, node), 90)
        return str(three.owner(other))

    for node in NODES:
        three.sh(node, "svcadm enable -r sundog")
    skipped = {node: len(three.read_journal(node)) for node in NODES}
    for step, undo in (
        ("sundog group move tcp", "svcadm restart sundog/failfast sundog/coordinator sundog/monitor"),
        ("sundog node drain {node} --reason patches", "sundog node resume {node}"),
        ("svcadm disable -s sundog", "svcadm enable -r sundog"),
        ("init 6", "true"),
    ):
        owner = str(three.until("the group has an owner", lambda: three.owner("n1")))
        three.sh(owner, step.format(node=owner))
        until_moved_from(owner)
        if step == "init 6":
            three.until("the host boots", lambda: len({*three.lab.init_pids().values(), *three.inits.values()}) > 3, 90)
            three.lab.wait_booted(owner, 90)
        three.sh(owner, undo.format(node=owner))
        three.begin()
    assert [entry for node in NODES for entry in three.errors(node, skipped[node])] == []


def test_sundog_is_disabled_although_the_stop_of_its_monitor_fails(three: NoResetSite) -> None:
    set_timeout = "svccfg -s sundog/monitor setprop stop/timeout_seconds = {} && svcadm refresh sundog/monitor"
    before = three.sh("n3", "svcprop -p stop/timeout_seconds sundog/monitor").strip()
    three.sh("n3", f"{set_timeout.format(1)} && svcadm enable -rs sundog sundog/monitor")
    three.sh("n3", "pkill -STOP -c $(svcprop -p restarter/contract sundog/monitor)")
    three.sh("n3", "timeout 60 svcadm disable -s sundog")
    assert three.sh("n3", f"svcs -Ho state {COORDINATOR} {FAILFAST}").split() == ["disabled"] * 2
    assert three.sh("n3", "svcs -Ho state sundog/monitor") == "maintenance\n"
    three.sh("n3", f"{set_timeout.format(before)} && svcadm clear sundog/monitor && svcadm enable -r sundog")
    three.begin()


def test_coordinator_restarts_with_warnings_after_a_host_rename_and_a_bad_key_file_mode(three: NoResetSite) -> None:
    owner = three.owner("n1") or ""
    three.sh(owner, f"hostname web7 && chmod 644 /etc/sundog/key && svcadm restart {COORDINATOR}")
    three.until(
        "the status reports the new host name",
        lambda: "web7" in three.status(owner).get("host", {}).get("identity", ""),
    )
    three.until("the owner has its lease", lambda: three.status(owner).get("lease_s"))
    status = three.sh(owner, "sundog status")
    assert "called web7" in status and "chmod 600" in status and three.owner(owner) == owner
    three.sh(owner, f"hostname {owner} && chmod 600 /etc/sundog/key")
    assert three.lab.init_pids() == three.inits


def documented_commands(heading: str) -> list[str]:
    return [shlex.join(words) for words in task(heading)]


def method_timeouts(site: Site) -> list[int]:
    """Return SMF's timeouts for the start and stop methods of the server."""
    output = site.sh("n1", f"for m in start stop; do svcprop -p $m/timeout_seconds {SERVER}; done")
    return [int(word) for word in output.split()]


def server_pid(site: Site) -> str:
    return site.sh("n1", f"svcs -Hp {SERVER}").split("\n")[1].split()[1]


def test_group_keeps_running_through_timeout_changes_and_a_stop_of_all_coordinators(three: NoResetSite) -> None:
    """The commands are those of the guides."""
    stretch, show, reset = documented_commands("Lengthen timeouts temporarily")
    suspend, disable, enable, resume = documented_commands("Stop Sundog and leave the groups running")
    three.until(
        "the version of every node is known",
        lambda: all(one["version"] for one in three.status("n2")["nodes"].values()),
        60,
    )
    three.bring("n1", "n2", 60)
    pid = server_pid(three)
    plain = method_timeouts(three)

    assert f"after {3 * RESTARTS_WITHIN_S} s" in three.sh("n2", stretch) and "storage firmware" in three.sh("n2", show)
    three.until("SMF has the longer timeouts", lambda: method_timeouts(three) == [3 * limit_s for limit_s in plain])
    longer_s = RESTARTS_WITHIN_S + 1
    three.sh(
        "n2",
        f"sed 's/timeout: {RESTARTS_WITHIN_S}s/timeout: {longer_s}s/' /etc/sundog/cluster.yaml > /tmp/cluster.yaml",
    )
    for line in documented_commands("Change the heartbeat timeout or links"):
        three.sh("n2", f"cd /tmp && {line}")

    three.sh("n2", suspend)
    three.sh("n1", f"{disable} && svcadm disable -s {FAILFAST}")  # failfast exits only once it is disarmed
    assert "n1 runs its groups without a coordinator" in three.sh("n2", "sundog status || true")
    for node in three.nodes[1:]:
        three.sh(node, disable.replace(" -s", ""))
    three.until("no coordinator runs", lambda: not any(map(three.pid, three.nodes)), 60)
    for node in three.nodes:
        three.sh(node, enable)
    three.until(
        "n1 is no longer detached",
        lambda: three.status("n1").get("lease_s") and not three.status("n1")["nodes"]["n1"]["detached"],
        60,
    )
    three.sh("n1", f"{resume} && {reset}")
    three.until("SMF has the original timeouts", lambda: method_timeouts(three) == plain)
    three.until("the new timeout is active", lambda: three.status("n1")["timeouts"]["timeout_s"] == longer_s, 90)
    assert (three.owner("n1"), server_pid(three)) == ("n1", pid)
