"""What an operator sees and can do while two nodes reach each other only through a third."""

import asyncio

import pytest

from virtual.availability.partitions import DISK_NAME, LASTING_S, run_room

pytestmark = pytest.mark.full


async def list_root_causes(machine):
    problems = (await machine.status())["problems"]
    return [(problem["code"], problem["node"]) for problem in problems if not problem.get("caused_by")]


async def succeed(machine, *words):
    ran = await machine.sundog(*words)
    assert ran.status == 0, ran
    return ran


@pytest.mark.parametrize("is_one_way", [False, True], ids=["both directions", "one direction"])
def test_every_node_names_the_broken_path_and_commands_work(tmp_path, is_one_way):
    async def scene(room):
        cluster = room.cluster
        assert room.leader == "n1"
        room.cut(["n1"], ["n3"])
        if not is_one_way:
            room.cut(["n3"], ["n1"])
        await asyncio.sleep(LASTING_S)
        for machine in cluster.machines:
            status = await machine.status()
            assert await list_root_causes(machine) == [("path-indirect", "n3")]
            assert {node["state"] for node in status["nodes"].values()} == {"up"}
            assert all(group["serving"] for group in status["groups"].values())
        links = (await cluster["n3"].status())["nodes"]["n1"]["links"]
        assert links == {"private": "lost", "public": "lost", "via:n2": "up"}

        await succeed(cluster["n3"], "group", "move", "g1", "--node", "n3")
        await succeed(cluster["n1"], "group", "move", "g3", "--node", "n1")
        for name, other in (("n1", "n3"), ("n3", "n1")):
            began_at = cluster.scheduler.now
            path = tmp_path / f"{name}.yaml"
            path.write_text(cluster.source.replace("/opt/app1 stop", f"/opt/app1 stop {name}"))
            await succeed(cluster[name], "apply", path, "--yes")
            assert cluster[other].run.node.cluster.source == path.read_text()
            assert cluster.scheduler.now < began_at + 10, "a node has waited for a connection on the broken path"
        timelines = [(await succeed(cluster[name], "timeline", "g1", "--json")).json() for name in ("n1", "n3")]
        assert timelines[0]["outages"] == timelines[1]["outages"] != []

        cluster.heal()
        await asyncio.sleep(20)
        for machine in cluster.machines:
            assert await list_root_causes(machine) == []
            assert not any(machine.run.daemon.heartbeat_links.list_forwarders(name) for name in room.names)
        assert (await cluster["n3"].status())["nodes"]["n1"]["links"] == {"private": "up", "public": "up"}

    run_room(tmp_path, 3, scene)


def test_request_says_at_once_that_the_forwarder_gets_no_connection(tmp_path):
    async def scene(room):
        room.cluster.partition(["n1"], ["n3"])
        room.network.closed_to_tcp.add("n3")
        await asyncio.sleep(LASTING_S)
        machine = room.cluster["n1"]
        began_at = room.cluster.scheduler.now
        reply = (await machine.call(machine.run.daemon.peers.ask_all({"op": "status"}, ["n3"], 60)))["n3"]
        assert reply["unreachable"] and "only through n2" in reply["error"]
        assert room.cluster.scheduler.now < began_at + 3

    run_room(tmp_path, 3, scene)


def test_forecast_and_apply_know_what_the_path_depends_on(tmp_path):
    async def scene(room):
        cluster = room.cluster
        machine = cluster["n1"]
        file = tmp_path / "cluster.yaml"
        file.write_text(cluster.source)

        async def forecast(*words):
            nodes = (await machine.sundog("simulate", "--json", *words)).json()["nodes"]
            return {name: node["state"] for name, node in nodes.items()}

        cables = ("--fail", "n3:private", "--fail", "n1:public")
        assert set((await forecast(*cables)).values()) == {"up"}
        assert set((await forecast("--config", file, *cables)).values()) == {"up"}
        with room.cabling.drop_traffic("n3", ["private"]), room.cabling.drop_traffic("n1"):
            await asyncio.sleep(LASTING_S)
            assert await forecast("--fail", "n2") == {"n1": "no-quorum", "n2": "failed", "n3": "no-quorum"}
            file.write_text(cluster.source.replace("192.0.2.0/24}", "192.0.2.0/24, port: 7500}"))
            refusal = await machine.sundog("apply", file, "--yes")
            assert refusal.status and "only private would stay between n1 and n3" in refusal.err

    run_room(tmp_path, 3, scene)


@pytest.mark.parametrize("disk", ["none", "working", "failed"])
def test_health_warns_of_a_reset_only_if_the_forwarder_is_the_last_path(tmp_path, disk):
    async def scene(room):
        cluster = room.cluster
        cluster.partition(["n1"], ["n3"])
        if disk == "failed":
            cluster.device(DISK_NAME).error = "I/O error"
        await asyncio.sleep(LASTING_S)
        (problem,) = (found for found in (await cluster["n1"].status())["problems"] if found["code"] == "path-indirect")
        has_quorum = (await cluster["n1"].ask(op="simulate", fail="n2"))["simulate"]["quorum"]["holds"]
        cluster["n2"].power_off()
        await asyncio.sleep(2 * LASTING_S)
        is_reset = bool(cluster["n1"].punishments or cluster["n3"].punishments)
        assert ("can reset a host" in problem["remedy"]) == (not has_quorum) == is_reset == (disk != "working")

    run_room(tmp_path, 3, scene, has_disk=disk != "none")


def test_preview_of_a_change_names_the_node_that_the_leader_chooses(tmp_path):
    """The preferred node has lost the network of the group's address, which only the leader's conditions say."""

    async def scene(room):
        cluster = room.cluster
        path = tmp_path / "new.yaml"
        path.write_text(cluster.source.replace("[n2, n3, n1]", "[n3, n1]").replace("192.0.2.102", "192.0.2.150"))
        with room.cabling.pull_cables("n3"):
            await asyncio.sleep(LASTING_S)
            (impact,) = (await cluster["n2"].sundog("diff", path, "--json")).json()["groups"]
            await succeed(cluster["n2"], "apply", path, "--yes")
            assert impact["to"] == cluster.owner("g2") == "n1"

    run_room(tmp_path, 3, scene)
