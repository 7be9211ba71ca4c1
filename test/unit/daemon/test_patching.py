"""`sundog upgrade --os` on whole coordinators in virtual time."""

import asyncio
from unittest.mock import patch

import pytest

from sundog import resource
from sundog._missing_facet import MissingFacet
from sundog.cli import main as cli
from sundog.core.group.readiness import WARNING, Finding
from sundog.daemon._readiness import standby_readiness
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, build_nodes
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.full


def build_source(size, quorum="", **groups):
    """Each keyword is a group, with its nodes or all its settings."""
    app = "resources: {app: {type: exec, start: /opt/app, stop: /opt/stop}}"
    lines = [f"  {name}: {{nodes: {settings}, {app}}}" for name, settings in groups.items()]
    return "\n".join([build_nodes(size, quorum), "groups:", *lines])


PAIR = build_source(2, DISK, web="[n1, n2]")
THREE = build_source(3, a="[n1, n2, n3]", b="[n2, n3, n1]", c="[n3, n2, n1], failback: automatic")


async def settle(cluster):
    await cluster.until(
        lambda: all(len(one.run.node.ledger.members) == len(cluster.machines) for one in cluster.machines), 60
    )
    await asyncio.sleep(10)
    for machine in cluster.machines:
        machine.smf.packages.offered = 2


def play(tmp_path, source, scene, **options):
    async def settled(cluster):
        await asyncio.sleep(2)
        await settle(cluster)
        await scene(cluster)

    run_cluster(tmp_path, source, settled, **options)


def read_run(cluster):
    runs = [one.run.node.ledger.patch for one in cluster.machines if one.is_running and hasattr(one.run, "node")]
    return max(filter(None, runs), key=lambda run: run.revision, default=None)


async def start(cluster, *words, node="n1"):
    ran = await cluster[node].sundog("upgrade", "--os", "--no-wait", "--json", *words)
    assert ran.status == 0, ran
    return ran.json()


async def reach(cluster, node, step):
    await cluster.until(lambda: (run := read_run(cluster)) and (run.node, run.step) == (node, step), 600)


async def finish(cluster, state="done"):
    """Wait for the end of the run, and return its status."""
    await cluster.until(lambda: (run := read_run(cluster)) and run.state != "running", 900)
    await asyncio.sleep(2)
    status = await next(one for one in cluster.machines if one.is_running).status()
    assert status["patch"]["state"] == state, status["patch"]
    return status


def versions(cluster):
    return [one.smf.packages.version for one in cluster.machines]


def count_moves(cluster, group):
    return sum(method == "start" for one in cluster.machines for method, _ in one.resource(group, "app").runs) - 1


def list_drained(status):
    return [entry["scope"]["node"] for entry in status["maintenance"]]


def assert_unharmed(cluster, status):
    assert all(group["serving"] for group in status["groups"].values())
    assert not any(one.punishments for one in cluster.machines)


@pytest.mark.parametrize("quorum", [DISK, ""], ids=["disk", "no-device"])
def test_pair_is_patched_with_one_move_although_the_first_node_reboots(tmp_path, quorum):
    async def scene(cluster):
        ran = await cluster["n2"].sundog("upgrade", "--os", "--pkg-args", "-f --accept")
        assert ran.status is None, ran
        status = await finish(cluster)
        assert [one["node"] for one in status["patch"]["nodes"]] == ["n2", "n1"]
        assert (versions(cluster), count_moves(cluster, "web"), list_drained(status)) == ([2, 2], 1, [])
        assert cluster["n1"].smf.packages.updates == [["update", "--require-new-be", "-f", "--accept"]]
        assert_unharmed(cluster, status)
        again = await cluster["n1"].sundog("upgrade", "--os", "--json")
        assert (again.status, again.json()["changed"], again.json()["started"]) == (0, False, False)

    play(tmp_path, build_source(2, quorum, web="[n1, n2]"), scene)


def test_groups_move_as_the_dry_run_says_and_at_most_twice(tmp_path):
    async def scene(cluster):
        plan = await start(cluster, "--dry-run")
        assert read_run(cluster) is None
        assert "a moves from n1 to n2; downtime: " in (await cluster["n1"].sundog("upgrade", "--os", "-n")).out
        await start(cluster)
        await finish(cluster)
        await cluster.until(lambda: cluster.is_online("c", "n3"), 200)
        assert versions(cluster) == [2, 2, 2]
        assert cluster.owner("b") == "n1", "it has passed over n3, which was not yet patched"
        for group in "abc":
            moves = [one for one in plan["switchovers"] if one["group"] == group]
            assert count_moves(cluster, group) == len(moves) <= 2
            assert cluster.owner(group) == moves[-1]["target"]

    play(tmp_path, THREE, scene)


def test_failback_waits_for_the_end_of_the_run(tmp_path):
    async def scene(cluster):
        cluster["n3"].smf.packages.update_s = 100
        await start(cluster, "n3", "n1")
        await reach(cluster, "n3", "verify")
        assert cluster.owner("a") == "n2"

    play(tmp_path, build_source(3, a="[n1, n2, n3], failback: automatic", b="[n3, n2]"), scene)


def test_node_without_updates_is_not_rebooted_and_an_operators_drain_stays(tmp_path):
    async def scene(cluster):
        cluster["n1"].smf.packages.offered = 1
        assert (await cluster["n1"].sundog("node", "drain", "n3", "--reason", "new memory")).status == 0
        boot = cluster["n1"].run.boot.boot_id
        ran = await cluster["n1"].sundog("upgrade", "--os")
        assert ran.status == 0 and "rebooting n3" in ran.out, ran
        status = await finish(cluster)
        assert (versions(cluster), cluster["n1"].run.boot.boot_id) == ([1, 2, 2], boot)
        assert [(one["scope"]["node"], one["reason"]) for one in status["maintenance"]] == [("n3", "new memory")]

    play(tmp_path, THREE, scene)


def test_only_one_of_two_runs_starts_and_it_can_be_cancelled(tmp_path):
    async def scene(cluster):
        both = await asyncio.gather(*(one.sundog("upgrade", "--os", "--no-wait") for one in cluster.machines))
        assert sorted(ran.status for ran in both) == [0, 1]
        await reach(cluster, "n2", "update")
        assert (await cluster["n1"].sundog("upgrade", "--os", "--json")).json()["code"] == "patch-running"
        assert "is being patched" in (await cluster["n1"].sundog("upgrade", "--dry-run")).err
        assert "patching, 0 of 2 nodes done: updating n2" in (await cluster["n1"].sundog("status")).out
        assert "node resume n2" in (await cluster["n1"].sundog("upgrade", "--os", "--cancel")).out
        await asyncio.sleep(40)
        assert (versions(cluster), cluster["n2"].smf.packages.next) == ([1, 1], "omnios")

    play(tmp_path, PAIR, scene)


def test_nothing_begins_unless_every_node_can_be_spared(tmp_path):
    async def refusal(cluster):
        ran = await cluster["n1"].sundog("upgrade", "--os", "--json")
        assert ran.status == 1 and read_run(cluster) is None, ran
        return ran.json()

    async def scene(cluster):
        cluster["n2"].smf.packages.state_dataset = "rpool/ROOT/omnios"
        assert (await refusal(cluster))["code"] == "state-in-boot-environment"
        cluster["n2"].smf.packages.state_dataset = "rpool/sundog"
        assert (await refusal(cluster))["code"] == "no-node"
        await cluster["n1"].sundog("group", "offline", "lone")
        cluster.device("disk1").error = "I/O error"
        await asyncio.sleep(10)
        assert (await refusal(cluster))["code"] == "vote-needed"
        cluster.device("disk1").error = None
        cluster["n2"].shut_down()
        await asyncio.sleep(10)
        assert "n2 is not up" in (await refusal(cluster))["error"]

    play(tmp_path, build_source(2, DISK, web="[n1, n2]", lone="[n1]"), scene)


def test_node_without_a_package_server_is_not_called_up_to_date(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.smf.packages.reaches_servers = False
            ran = await cluster["n1"].sundog("upgrade", "--os")
            assert ran.status == 1 and "up to date" not in ran.out and read_run(cluster) is None, ran
            assert f"{machine.name}: " in ran.err and "pkg.example" in ran.err
            assert not (await cluster["n1"].sundog("upgrade", "--os", "-n", "--pkg-args=--no-refresh")).status
            machine.smf.packages.reaches_servers = True

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize("pkg_args", ["--be-name june", "--be-name=june -f"])
def test_run_is_not_complete_until_the_first_node_is_known_to_lack_nothing(tmp_path, pkg_args):
    async def scene(cluster):
        await start(cluster, f"--pkg-args={pkg_args}")
        await reach(cluster, "n1", "drain")
        cluster["n2"].smf.packages.reaches_servers = False
        await cluster.until(
            lambda: "pkg.example" in read_run(cluster).problem or read_run(cluster).state == "done", 200
        )
        assert read_run(cluster).state == "running"
        cluster["n2"].smf.packages.reaches_servers = True
        await finish(cluster)

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize(("fault", "value"), [("update_error", "No space\nleft"), ("activates", False)])
def test_failed_update_resumes_its_node_and_a_repeat_continues(tmp_path, fault, value):
    async def scene(cluster):
        packages = cluster["n1"].smf.packages
        good = getattr(packages, fault)
        setattr(packages, fault, value)
        ran = await cluster["n1"].sundog("upgrade", "--os")
        assert ran.status == 1 and "'beadm activate omnios'" in ran.err, ran
        assert ("No space left" if value else "not activated") in ran.err
        status = await finish(cluster, "failed")
        assert (versions(cluster), list_drained(status)) == ([1, 2], [])
        assert "PATCH-FAILED" in cluster["n1"].codes()
        assert_unharmed(cluster, status)
        setattr(packages, fault, good)
        assert (await start(cluster))["nodes"] == ["n1"]
        await finish(cluster)
        assert (versions(cluster), count_moves(cluster, "web")) == ([2, 2], 1)

    play(tmp_path, PAIR, scene)


def test_node_that_does_not_boot_stops_the_run_and_stays_drained(tmp_path):
    async def scene(cluster):
        packages = cluster["n2"].smf.packages
        packages.unbootable.add(2)
        await start(cluster, "--timeout", "1m")
        status = await finish(cluster, "failed")
        assert "boot n2 from omnios" in status["patch"]["remedy"]
        assert (cluster["n1"].smf.packages.updates, list_drained(status)) == ([], ["n2"])
        assert_unharmed(cluster, status)
        packages.unbootable.clear()
        cluster["n2"].boot()
        await asyncio.sleep(20)
        await start(cluster)
        status = await finish(cluster)
        assert (versions(cluster), list_drained(status), len(packages.updates)) == ([2, 2], [], 1)
        assert [one["boot_environment"] for one in status["patch"]["nodes"]] == ["omnios"] * 2

    play(tmp_path, PAIR, scene)


def test_node_does_not_reboot_into_an_update_that_was_withdrawn(tmp_path):
    async def scene(cluster):
        packages = cluster["n2"].smf.packages
        await start(cluster, "n2")
        await reach(cluster, "n2", "drain")
        packages.offered = 1
        packages.versions["broken"] = 2
        packages.next = "broken"
        await finish(cluster)
        assert packages.current == "omnios"

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize("reboots_fast", [False, True])
def test_temporary_activation_is_kept_only_if_the_node_returns(tmp_path, reboots_fast):
    async def scene(cluster):
        first, second = cluster["n2"].smf.packages, cluster["n1"].smf.packages
        first.is_temporary = second.is_temporary = True
        first.reboots_fast = second.reboots_fast = reboots_fast
        second.unbootable.add(2)
        await start(cluster, "--timeout", "2m")
        await finish(cluster, "failed")
        assert (first.next, second.next) == ("omnios-1", "omnios")

    play(tmp_path, PAIR, scene)


def test_drain_that_a_process_blocks_stops_the_run_at_its_timeout(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon._patching.turn.restart_s", lambda group: 10.0)  # instead of many minutes

    async def scene(cluster):
        await start(cluster, "n1", "--timeout", "20s")
        await reach(cluster, "n1", "drain")
        cluster["n1"].smf.holders = lambda group, name: ["process 4711 (vi)"]
        status = await finish(cluster, "failed")
        assert "4711" in status["patch"]["problem"]
        assert (cluster.owner(), list_drained(status)) == ("n1", [])

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize(
    "words",
    ["--cancel", "--pkg-args -f", "--os --run true", "--os --stretch 2", "--os --cancel n1", '--os --pkg-args "'],
)
def test_options_that_do_not_fit_together_are_refused(tmp_path, words):
    assert cli.run(["--control", str(tmp_path / "control"), "upgrade", *words.split()]) == 2


@pytest.mark.parametrize("fault", ["old environment", "not ready"])
def test_node_that_returns_unfit_stops_the_run(tmp_path, fault):
    async def scene(cluster):
        await start(cluster, "--timeout", "1m")
        await cluster.until(lambda: not cluster["n2"].is_on, 120)
        if fault == "not ready":
            cluster["n2"].smf.problems["web"] = "no such pool"
        else:
            cluster["n2"].smf.packages.next = "omnios"
        status = await finish(cluster, "failed")
        assert (versions(cluster)[0], count_moves(cluster, "web")) == (1, 0)
        assert list_drained(status) == (["n2"] if fault == "not ready" else [])

    play(tmp_path, PAIR, scene)


def test_group_that_fails_on_the_patched_node_returns_to_the_old_one(tmp_path):
    async def scene(cluster):
        cluster["n2"].resource("web", "app").start_error = "libssl.so.3: open failed"
        await start(cluster)
        status = await finish(cluster, "failed")
        await cluster.until(lambda: cluster.is_online("web", "n1"))
        assert "n2: beadm activate omnios" in status["patch"]["remedy"]
        assert (cluster["n1"].smf.packages.updates, list_drained(status)) == ([], [])

    play(tmp_path, PAIR, scene)


def test_drained_node_takes_over_if_the_owner_dies_during_its_update(tmp_path):
    async def scene(cluster):
        cluster["n2"].smf.packages.update_s = 600
        await start(cluster)
        await reach(cluster, "n2", "update")
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 90)
        await finish(cluster, "failed")
        assert cluster["n2"].smf.packages.next == "omnios"

    play(tmp_path, PAIR, scene)


def test_node_does_not_reboot_while_quorum_needs_it(tmp_path):
    async def scene(cluster):
        await start(cluster)
        await reach(cluster, "n2", "update")
        cluster.device("disk1").error = "I/O error"
        await asyncio.sleep(70)
        assert versions(cluster) == [1, 1]
        assert "quorum needs n2" in (await cluster["n1"].status())["patch"]["problem"]
        cluster.device("disk1").error = None
        assert_unharmed(cluster, await finish(cluster))

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize(
    ("step", "interruption"),
    [
        ("drain", "power cut"),
        ("update", "power cut"),
        ("update", "crash"),
        ("reboot", "crash"),
        ("verify", "power cut"),
    ],
)
def test_run_continues_after_an_interruption(tmp_path, step, interruption):
    async def scene(cluster):
        await start(cluster)
        await reach(cluster, "n1", step)
        if interruption == "crash":
            cluster["n1"].kill()
        for machine in cluster.machines if interruption == "power cut" else ():
            machine.reset()
        status = await finish(cluster)
        assert (versions(cluster), list_drained(status)) == ([2, 2], [])
        assert_unharmed(cluster, status)

    play(tmp_path, PAIR, scene)


def test_replicated_groups_stay_at_their_site(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.boot = lambda machine=machine, boot=machine.boot: (boot(), machine.start_monitord())
            machine.start_monitord()
        await settle(cluster)
        assert (await start(cluster, node="n3"))["nodes"] == ["n2", "n3", "n1"]
        status = await finish(cluster)
        assert (versions(cluster), cluster.owners()) == ([2, 2, 2], ["n2", "n2"])
        assert count_moves(cluster, "db") == 1
        assert_unharmed(cluster, status)

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("outcome", ["updated", "old packages", "no download"])
def test_resources_are_updated_after_the_last_node(tmp_path, monkeypatch, outcome):
    async def scene(cluster):
        def prepare_update(host, params):
            assert versions(cluster) == [2, 2]
            if outcome == "no download":
                raise SundogError("the publisher does not answer")
            return True

        def finish_update(host, params):
            if outcome == "old packages":
                raise SundogError("the update has failed")

        monkeypatch.setattr(resource.module("exec"), "prepare_update", prepare_update, raising=False)
        monkeypatch.setattr(resource.module("exec"), "finish_update", finish_update, raising=False)
        assert (await start(cluster, "n2"))["restarts"] == []
        await finish(cluster)
        assert [one["resource"] for one in (await start(cluster))["restarts"]] == ["web.app"]
        status = await finish(cluster, "done" if outcome == "updated" else "failed")
        assert status["patch"]["updated_resources"] == (outcome == "updated")
        assert count_moves(cluster, "web") == (1 if outcome == "no download" else 2)
        assert_unharmed(cluster, status)

    play(tmp_path, PAIR, scene)


def test_resource_without_a_download_holds_up_no_other_update(tmp_path, monkeypatch):
    async def scene(cluster):
        downloads = []

        def prepare_update(host, params):
            downloads.append(params)
            if len(downloads) == 1:
                raise SundogError("the tenant's publisher does not answer")
            return True

        monkeypatch.setattr(resource.module("exec"), "prepare_update", prepare_update, raising=False)
        monkeypatch.setattr(resource.module("exec"), "finish_update", lambda host, params: None, raising=False)
        for machine in cluster.machines:
            machine.smf.packages.offered = 1
        await start(cluster)
        status = await finish(cluster, "failed")
        assert status["patch"]["updated_resources"] == 1 and "tenant's publisher" in status["patch"]["problem"]
        assert (count_moves(cluster, "a"), count_moves(cluster, "b")) == (0, 1)

    play(tmp_path, build_source(2, DISK, a="[n1, n2]", b="[n2, n1]"), scene)


def test_plan_does_not_promise_to_restart_a_resource_that_is_stopped_on_request(tmp_path, monkeypatch):
    async def scene(cluster):
        monkeypatch.setattr(resource.module("exec"), "prepare_update", lambda host, params: True, raising=False)
        assert [item["resource"] for item in (await start(cluster, "--dry-run"))["restarts"]] == ["web.app"]
        assert not (await cluster["n1"].sundog("resource", "stop", "web.app", "--yes")).status
        assert (await start(cluster, "--dry-run"))["restarts"] == []

    play(tmp_path, PAIR, scene)


@pytest.mark.parametrize("case", ["server stays down", "server returns", "same release"])
def test_zone_is_not_stopped_while_its_attach_would_lack_a_package_server(tmp_path, monkeypatch, case):
    async def scene(cluster):
        monkeypatch.setattr(resource.module("exec"), "prepare_update", lambda host, params: False, raising=False)
        standby = cluster["n2"].smf
        await start(cluster, "--timeout", "2m")
        await reach(cluster, "n2", "reboot")
        standby.packages.reaches_servers = False
        if case != "same release":
            standby.problems["web"] = [Finding("installation-differs", "app", WARNING, "a later release")]
            await cluster.until(lambda: "1/2 catalogs" in read_run(cluster).problem or count_moves(cluster, "web"), 200)
            assert count_moves(cluster, "web") == 0
            assert "n2" in read_run(cluster).problem
        else:
            await reach(cluster, "n1", "update")
        stops = case == "server stays down"
        standby.packages.reaches_servers = not stops
        status = await finish(cluster, "failed" if stops else "done")
        assert (cluster.owner(), list_drained(status)) == ("n1" if stops else "n2", [])
        assert_unharmed(cluster, status)

    play(tmp_path, PAIR, scene)


# ---- troubles that users of other cluster managers have reported, with groups on both nodes

BUSY_PAIR = build_source(2, DISK, web="[n1, n2]", db="[n1, n2]", mail="[n2, n1]")


def test_update_that_keeps_crashing_its_host_is_given_up(tmp_path):
    async def scene(cluster):
        await start(cluster)
        await reach(cluster, "n2", "update")
        for _ in range(5):
            if read_run(cluster).state == "running":
                cluster["n2"].reset()
                revision = read_run(cluster).revision
                await cluster.until(lambda revision=revision: read_run(cluster).revision > revision, 120)
                await asyncio.sleep(1)
        status = await finish(cluster, "failed")
        assert (versions(cluster), list_drained(status)) == ([1, 1], [])
        assert_unharmed(cluster, status)

    play(tmp_path, BUSY_PAIR, scene)


def test_node_that_falls_back_to_its_old_environment_does_not_count_as_patched(tmp_path):
    async def scene(cluster):
        await start(cluster)
        await reach(cluster, "n2", "verify")
        cluster["n2"].smf.packages.next = "omnios"
        cluster["n2"].reset()
        await finish(cluster, "failed")
        assert versions(cluster) == [1, 1]

    play(tmp_path, BUSY_PAIR, scene)


def test_node_in_its_old_environment_takes_over_if_the_owner_has_died_meanwhile(tmp_path):
    async def scene(cluster):
        await start(cluster, "--timeout", "2m")
        await cluster.until(lambda: not cluster["n2"].is_on, 120)
        cluster["n2"].smf.packages.next = "omnios"
        cluster["n1"].power_off()
        await cluster.until(lambda: cluster.is_online("web", "n2"), 100)

    play(tmp_path, BUSY_PAIR, scene)


def test_group_that_fails_on_a_patched_node_during_another_reboot_stops_the_run(tmp_path):
    async def scene(cluster):
        cluster["n2"].reboot_s = 45
        await start(cluster)
        await cluster.until(lambda: not cluster["n2"].is_on, 300)
        app = cluster["n1"].resource("a", "app")
        assert app.is_active
        app.is_active, app.start_error = False, "libssl.so.3: open failed"
        status = await finish(cluster, "failed")
        assert (versions(cluster), list_drained(status)) == ([2, 2, 1], [])
        assert_unharmed(cluster, status)

    play(tmp_path, build_source(3, a="[n2, n1, n3]", b="[n3, n2, n1]"), scene)


def test_patched_node_that_cannot_reach_the_quorum_device_is_not_left_alone(tmp_path):
    async def scene(cluster):
        await start(cluster, "--timeout", "1m")
        await cluster.until(lambda: not cluster["n2"].is_on, 120)
        cluster.partition(["n2"], ["disk1"])
        status = await finish(cluster, "failed")
        assert versions(cluster) == [1, 2]
        assert_unharmed(cluster, status)

    play(tmp_path, BUSY_PAIR, scene)


def test_quorum_device_that_fails_during_a_reboot_does_not_end_the_run(tmp_path):
    async def scene(cluster):
        await start(cluster)
        await cluster.until(lambda: not cluster["n2"].is_on, 120)
        cluster.device("disk1").error = "I/O error"
        await asyncio.sleep(40)
        cluster.device("disk1").error = None
        assert_unharmed(cluster, await finish(cluster))

    play(tmp_path, BUSY_PAIR, scene)


def test_node_does_not_reboot_while_another_one_is_down(tmp_path):
    async def scene(cluster):
        await start(cluster, "--timeout", "30s")
        await reach(cluster, "n1", "update")
        cluster["n3"].power_off()
        status = await finish(cluster, "failed")
        assert (versions(cluster), list_drained(status)) == ([1, 1, 1], [])
        assert_unharmed(cluster, status)

    play(tmp_path, THREE, scene)


def test_replica_that_is_behind_at_the_drain_keeps_its_source_up(tmp_path):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.start_monitord()
        await settle(cluster)
        await start(cluster, "n1", "--timeout", "90s")
        await reach(cluster, "n1", "drain")
        cluster.stalled.add("n2")
        status = await finish(cluster, "failed")
        assert (versions(cluster), cluster.owner("db"), list_drained(status)) == ([1, 1, 1], "n1", [])
        assert count_moves(cluster, "db") <= 1
        assert_unharmed(cluster, status)

    run_on_sites(tmp_path, scene)


@pytest.mark.parametrize("is_patched", [False, True], ids=["in-this-run", "earlier"])
def test_run_is_not_complete_if_a_later_node_has_got_newer_packages(tmp_path, is_patched):
    async def scene(cluster):
        if is_patched:
            cluster["n2"].smf.packages.versions["omnios"] = 2
        await start(cluster)
        await reach(cluster, "n1", "drain")
        for machine in cluster.machines:
            machine.smf.packages.offered = 3
        status = await finish(cluster, "failed")
        assert "n2" in status["patch"]["problem"] and (versions(cluster), list_drained(status)) == ([3, 2], [])
        await start(cluster)
        await reach(cluster, "n2", "update")
        await finish(cluster)
        assert (versions(cluster), count_moves(cluster, "web")) == ([3, 3], 2)

    play(tmp_path, PAIR, scene)


def test_resumed_run_checks_again_before_it_reboots(tmp_path):
    async def scene(cluster):
        node = cluster["n2"]
        reboots = []
        node.shut_down = reboots.append  # the host ignores the request, so the run stays at this step
        await start(cluster)
        await cluster.until(lambda: reboots, 120)
        cluster.device("disk1").error = "I/O error"
        await asyncio.sleep(30)
        node.coordinator.kill()
        node.start()
        await asyncio.sleep(40)
        assert len(reboots) == 1 and "quorum needs n2" in read_run(cluster).problem
        cluster.device("disk1").error = None
        await cluster.until(lambda: len(reboots) == 2, 120)

    play(tmp_path, PAIR, scene)


def test_standby_does_not_reboot_while_a_group_fails_its_checks(tmp_path):
    async def scene(cluster):
        cluster["n2"].smf.packages.update_s = 60
        await start(cluster)
        await reach(cluster, "n2", "update")
        cluster["n1"].check_results["web.app"] = lambda: ProbeResult(BAD, "no reply")
        await asyncio.sleep(100)
        assert versions(cluster) == [1, 1] and "web" in read_run(cluster).problem

    play(tmp_path, PAIR, scene)


def test_both_upgrades_refuse_while_a_node_lacks_a_part(tmp_path):
    async def scene(cluster):
        with patch.object(standby_readiness, "list_missing_facets", return_value=[MissingFacet("sundog.driver.smb")]):
            await asyncio.sleep(40)
            package = await cluster["n1"].sundog("upgrade", "--dry-run")
            system = await cluster["n1"].sundog("upgrade", "--os", "--no-wait")
        assert (package.status, system.status) == (1, 1)
        assert "sundog.driver.smb" in package.err and system.err == package.err
        assert read_run(cluster) is None

    play(tmp_path, PAIR, scene)


POOL = (
    build_nodes(2, DISK)
    + """
groups:
  pool:
    nodes: [n1, n2]
    resources:
      www: {type: exec, start: /opt/www, stop: /opt/stop, critical: false}
      media: {type: exec, start: /opt/media, stop: /opt/stop, critical: false}
"""
)


@pytest.mark.parametrize("gets_worse", [False, True], ids=["same", "worse"])
def test_broken_application_blocks_nothing_but_a_further_one_stops_the_run(tmp_path, gets_worse):
    async def scene(cluster):
        for machine in cluster.machines:
            machine.resource("pool", "media").start_error = "no licence"
        cluster["n1"].smf.end_processes("pool", "media")
        cluster["n2"].resource("pool", "www").start_error = "libssl.so.3: open failed" if gets_worse else ""
        await asyncio.sleep(10)
        assert not (await cluster["n1"].sundog("upgrade", "--dry-run")).status
        await start(cluster, "--timeout", "1m")
        status = await finish(cluster, "failed" if gets_worse else "done")
        assert versions(cluster) == [1 if gets_worse else 2, 2]
        assert ("pool.www" in status["patch"]["problem"]) == gets_worse and "media" not in status["patch"]["problem"]

    play(tmp_path, POOL, scene)


ZONES = (
    build_nodes(2, DISK)
    + """
groups:
  pool:
    nodes: [n1, n2]
    resources:
      shop: {type: zone, zone: shop}
      wiki: {type: zone, zone: wiki, critical: false}
      web: {type: nginx, zone: wiki, config: /n.conf, needs: [wiki]}
"""
)


def test_failing_server_in_a_zone_that_is_not_critical_holds_up_no_host_and_no_other_zone(tmp_path, monkeypatch):
    downloads = []
    monkeypatch.setattr(resource.module("zone"), "prepare_update", lambda host, params: downloads.append(params.zone))

    async def scene(cluster):
        for machine in cluster.machines:
            machine.check_results["pool.web"] = ProbeResult(BAD, "status 500")
        await asyncio.sleep(60)
        await start(cluster, "--timeout", "3m")
        await finish(cluster)
        assert (versions(cluster), downloads) == ([2, 2], ["shop"])

    play(tmp_path, ZONES, scene, types={**resource.parameters(), "zone": ZoneWithoutFile})
