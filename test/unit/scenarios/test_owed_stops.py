"""A host that has crashed runs the stops that it still owes, and harms no copy that should run."""

import asyncio
import errno
import os
import shutil

import pytest

from sundog import resource
from sundog.core.cause import codes
from sundog.resource import _start_marker
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import DISK, build_nodes

pytestmark = pytest.mark.slow

SERVICE = "svc:/site/job:default"
JOBS = {
    "oneshot": "type: exec, oneshot: true, start: /opt/job, stop: /opt/job stop, probe: /opt/job probe",
    "server": "type: exec, start: /opt/job, stop: /opt/job stop",
    "clusterpro": "type: exec, start: /opt/job, stop: /opt/job stop, environment: clusterpro",
    "service": f"type: service, fmri: '{SERVICE}'",
}
each_job = pytest.mark.parametrize("kind", JOBS)


def describe(kind="oneshot", keys="", more=""):
    return f"""{build_nodes(2, DISK)}
groups:
  other:
    nodes: [n1, n2]
    resources:
      disk: {{type: zpool, pool: pond}}
  web:
    nodes: [n1, n2]
    resources:
      data: {{type: zpool, pool: tank}}
      job: {{{JOBS[kind]}, needs: [data]{keys}}}
{more}"""


@pytest.fixture
def play(tmp_path):
    def run(scene, source):
        async def begin(cluster):
            for machine in cluster.machines:
                machine.smf.transient_services.add(SERVICE)
            await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("other", "n1"))
            await asyncio.sleep(3)
            await scene(cluster, cluster["n1"], cluster["n2"], cluster["n1"].resource("web", "job"))

        run_cluster(tmp_path, source, begin, types={**resource.parameters(), "zone": ZoneWithoutFile})

    return run


async def crash(cluster, owner):
    owner.power_off()
    await cluster.until(lambda: cluster.is_online("web", "n2"), 60)


async def apply(cluster, machine, source, *options):
    path = cluster.tmp_path / "new.yaml"
    path.write_text(source)
    result = await machine.sundog("apply", path, "--yes", *options)
    assert result.status == 0, result


async def find_problem(machine):
    return next((problem for problem in (await machine.status())["problems"] if problem["code"] == "stop-owed"), None)


def list_methods(job):
    return [method for method, _ in job.runs]


@each_job
def test_crashed_host_runs_its_stop_once(play, kind):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        n1.boot()
        await cluster.until(lambda: not job.is_on_disk, 20)
        await cluster.until(lambda: "OWED-STOP-DONE" in n1.codes(), 1)
        n1.reset()
        await asyncio.sleep(50)
        assert list_methods(job) == ["start", "stop"] and list_methods(n2.resource("web", "job")) == ["start"]
        assert kind == "service" or job.runs[1][1]["SUNDOG_CAUSE"] == codes.NODE_REBOOTED
        assert not await find_problem(n2)

    play(scene, describe(kind))


def test_start_that_a_crash_interrupts_is_undone_too(play):
    async def scene(cluster, n1, n2, job):
        other = n2.resource("web", "job")
        other.start_s = 5
        await n1.sundog("group", "move", "web", "--no-wait")
        await cluster.until(lambda: other.is_on_disk, 20)
        n2.reset()
        await cluster.until(lambda: not other.is_on_disk, 60)

    play(scene, describe())


def test_probe_that_finds_the_leftover_is_not_called_untrusted(play):
    async def scene(cluster, n1, n2, job):
        await asyncio.sleep(20)
        await crash(cluster, n1)
        n1.smf.run_probe = lambda config: job.is_on_disk
        n1.boot()
        await asyncio.sleep(40)
        assert not job.is_on_disk and "PROBE-UNTRUSTED" not in n1.codes()

    play(scene, describe())


@pytest.mark.parametrize("end", ["confirmation", "confirmation without a node", "repair", "start and stop"])
def test_failed_stop_is_a_problem_that_holds_up_nothing(play, end):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        job.stop_error = "/tank/job: not found"
        n1.boot()
        await asyncio.sleep(25)
        command = "sundog resource confirm-stop web.job --node n1"
        assert command in (await find_problem(n2))["remedy"] and not n1.resets
        assert (await n2.sundog("group", "move", "other")).status == 0
        if end == "confirmation":
            assert (await n2.sundog(*command.split()[1:], "--yes")).status == 0
        elif end == "confirmation without a node":
            assert (await n2.sundog("resource", "confirm-stop", "job", "--yes")).status == 0
        elif end == "repair":
            job.stop_error = ""
            await cluster.until(lambda: not job.is_on_disk, 60)
        else:
            assert (await n2.sundog("group", "move", "web")).status == 0
            job.stop_error = ""
            assert (await n2.sundog("group", "move", "web")).status == 0
        await asyncio.sleep(10)
        assert not await find_problem(n2) and not os.listdir(f"{n1.paths.var}/starts")

    play(scene, describe())


def test_start_waits_for_an_owed_stop_that_runs(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        job.stop_s = 25
        n1.boot()
        await cluster.until(lambda: "stop" in list_methods(job), 20)
        assert (await n2.sundog("group", "move", "other")).status == 0 and job.is_on_disk
        n2.power_off()
        await cluster.until(lambda: cluster.entry("n1").owner == "n1", 15)
        assert list_methods(job) == ["start", "stop"]
        await asyncio.sleep(25)
        assert job.is_whole and list_methods(job) == ["start", "stop", "start"]

    play(scene, describe())


def test_group_fails_back_only_after_a_hanging_owed_stop_has_ended(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        job.stop_hangs = True
        n1.boot()
        await asyncio.sleep(100)
        assert cluster.is_online("web", "n2")
        await cluster.until(lambda: cluster.is_online("web", "n1"), 20)

    play(scene, describe(keys=", stop_timeout: 100s").replace("  web:\n", "  web:\n    failback: automatic\n"))


@each_job
def test_no_stop_runs_if_the_group_comes_straight_back(play, kind):
    async def scene(cluster, n1, n2, job):
        await n1.sundog("node", "drain", "n2", "--reason", "patches")
        n1.reset()
        await asyncio.sleep(45)
        n1.kill()
        await asyncio.sleep(15)
        assert job.is_whole and list_methods(job) == ["start", "start"] and not await find_problem(n1)

    play(scene, describe(kind))


def test_no_stop_delays_a_group_that_waits_for_another_after_a_power_cut(play):
    async def scene(cluster, n1, n2, job):
        job.stop_hangs = True
        n1.resource("other", "disk").start_s = 10
        n1.reset()
        n2.reset()
        await cluster.until(lambda: list_methods(job).count("start") == 2, 40)
        assert list_methods(job) == ["start", "start"]

    play(scene, describe().replace("  web:\n", "  web:\n    after: [other]\n"))


def test_failed_stop_is_not_repeated_while_the_group_moves_to_its_host(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        job.stop_error = "/tank/job: not found"
        n1.boot()
        await cluster.until(lambda: "stop" in list_methods(job), 20)
        await asyncio.sleep(50)
        n2.resource("web", "job").stop_s = 20
        assert (await n2.sundog("group", "move", "web")).status == 0
        assert list_methods(job) == ["start", "stop", "start"]

    play(scene, describe())


@each_job
def test_start_of_an_earlier_release_is_taken_over(play, kind):
    async def scene(cluster, n1, n2, job):
        shutil.rmtree(f"{n1.paths.var}/starts")
        for name in os.listdir(f"{n1.paths.run}/starts"):
            if kind == "service" or name.endswith(".json"):
                os.unlink(f"{n1.paths.run}/starts/{name}")
        n1.kill()
        await asyncio.sleep(10)
        assert list_methods(job) == ["start"]
        await crash(cluster, n1)
        n1.boot()
        await cluster.until(lambda: not job.is_on_disk, 20)

    play(scene, describe(kind))


@pytest.mark.parametrize("keys", [", zone: shop", ", only_processes: true"])
def test_no_stop_is_owed_in_a_zone_or_for_mere_processes(play, keys):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        n1.boot()
        await asyncio.sleep(20)
        assert list_methods(job) == ["start"] and not await find_problem(n2)

    play(scene, describe("server", keys, "      zone: {type: zone, zone: shop, needs: [data]}\n"))


def test_resource_that_was_removed_meanwhile_gets_its_stop(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        await apply(cluster, n2, cluster.source.partition("      job:")[0])
        job.stop_error = "not found"
        n1.boot()
        await asyncio.sleep(25)
        assert list_methods(job) == ["start", "stop"] and await find_problem(n2)
        assert (await n2.sundog("resource", "confirm-stop", "web.job", "--node", "n1", "--yes")).status == 0
        await asyncio.sleep(10)
        assert not await find_problem(n2)

    play(scene, describe())


def test_old_stop_of_a_changed_resource_runs_before_its_new_start(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        await apply(cluster, n2, cluster.source.replace("start: /opt/job", "start: /opt/job --new"))
        await n2.sundog("node", "drain", "n2", "--reason", "patches", "--no-wait")
        await n2.sundog("group", "offline", "web")
        await n2.sundog("group", "online", "web", "--no-wait")
        n1.boot()
        await asyncio.sleep(40)
        assert job.is_whole and list_methods(job) == ["start", "stop", "start"]

    play(scene, describe())


def test_stop_waits_for_the_end_of_a_suspension(play):
    async def scene(cluster, n1, n2, job):
        await crash(cluster, n1)
        await n2.sundog("resource", "suspend", "web.job", "--for", "1h", "--reason", "restore")
        n1.boot()
        await asyncio.sleep(20)
        assert job.is_on_disk
        await n2.sundog("resource", "resume", "web.job")
        await cluster.until(lambda: not job.is_on_disk, 10)

    play(scene, describe())


def test_released_resource_gets_no_stop_although_the_coordinator_ends_during_the_release(play, monkeypatch):
    async def scene(cluster, n1, n2, job):
        with monkeypatch.context() as patch:  # the new configuration is installed, but not yet active
            patch.setattr(n1.run.daemon.rollout, "submit", lambda event: None)
            removal = asyncio.ensure_future(n2.sundog("group", "remove", "web", "--keep-running", "--yes"))
            await cluster.until(lambda: "web" not in n1.run.daemon.rollout.cluster.groups)
            n1.kill()
        await removal
        await asyncio.sleep(10)
        assert "RELEASED" in n1.codes()
        n1.reset()
        await asyncio.sleep(40)
        assert list_methods(job) == ["start"] and not await find_problem(n2)

    play(scene, describe("service"))


def test_released_resource_gets_no_stop_after_a_boot(play):
    async def scene(cluster, n1, n2, job):
        assert (await n1.sundog("group", "remove", "web", "--keep-running", "--yes")).status == 0
        assert not await find_problem(n1)
        n1.reset()
        await asyncio.sleep(40)
        assert list_methods(job) == ["start"]

    play(scene, describe("service"))


@pytest.mark.parametrize("space", ["from the reserve", "freed later"])
def test_start_on_a_full_disk_owes_its_stop_after_a_crash(play, monkeypatch, space):
    async def scene(cluster, n1, n2, job):
        other = n2.resource("web", "job")
        reserve = n2.run.store.reserve
        reserve.fill()
        pieces = [f"{n2.paths.var}/reserve.{number}" for number in range(1, 5)]
        write = _start_marker.write_atomically

        def write_if_space(path, *arguments, **keywords):
            if path.startswith(n2.paths.var) and (space == "freed later" or all(map(os.path.exists, pieces))):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
            write(path, *arguments, **keywords)

        with monkeypatch.context() as patch:
            patch.setattr(_start_marker, "write_atomically", write_if_space)
            assert (await n1.sundog("group", "move", "web")).status == 0
        assert sum(map(os.path.exists, pieces)) >= 2, "the vote file needs the rest"
        await asyncio.sleep(65 if space == "freed later" else 0)
        n2.power_off()
        await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
        n2.boot()
        await cluster.until(lambda: not other.is_on_disk, 20)

    play(scene, describe())
