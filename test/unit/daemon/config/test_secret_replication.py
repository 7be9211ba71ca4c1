"""`sundog secret`, run against three complete daemons."""

import asyncio
import shutil
from pathlib import Path

import pytest

from unit.daemon.config_changes.operator import play  # noqa: F401  (fixture)

pytestmark = pytest.mark.slow


def test_a_secret_is_set_listed_sent_to_a_node_that_lost_it_and_removed(play, tmp_path):  # noqa: F811
    source = tmp_path / "typed"
    source.write_bytes(b"hunter2\r\n")

    async def scene(cluster, operator):
        files = [Path(machine.paths.etc, "bmc") for machine in cluster.machines]
        setting = ("secret", "set", "bmc", "--file", source)
        assert (await operator.run_json(*setting, "--dry-run"))["changed"] is False and not files[2].exists()
        status, text = await operator.run_command("secret", "set", "bmc", "hunter2")
        assert status == 2 and "hunter2" not in text

        files[0].mkdir()
        answer = await operator.run_json(*setting)
        assert (answer["ok"], answer["changed"]) == (False, True) and answer["hosts"]["n1"]["error"]
        assert (await operator.run_json("secret", "list"))["secrets"][0]["hosts"]["n1"] == "missing"
        files[0].rmdir()
        answer = await operator.run_json(*setting)
        assert (answer["ok"], answer["changed"]) == (True, False)
        assert [file.read_text() for file in files] == ["hunter2\n"] * 3

        standby = cluster["n2"]
        standby.power_off()
        files[1].unlink()
        shutil.move(Path(standby.paths.var, "secrets"), tmp_path / "lost")
        standby.boot()
        await cluster.until(files[1].exists, 90)

        assert (await operator.run_json("secret", "remove", "bmc"))["changed"] is True
        assert not any(file.exists() for file in files)
        assert (await operator.run_json("secret", "list"))["secrets"] == []

    play(scene)


def test_a_wrong_value_is_reported_and_an_outdated_one_keeps_its_groups_away(play, tmp_path):  # noqa: F811
    async def scene(cluster, operator):
        async def set_secret(value):
            (tmp_path / "typed").write_text(value)
            assert (await operator.run_json("secret", "set", "db", "--file", tmp_path / "typed"))["ok"]

        async def list_problems():
            await asyncio.sleep(50)
            return [(one["code"], one["node"]) for one in (await operator.run_json("health"))["problems"]]

        files = [Path(machine.paths.etc, "db") for machine in cluster.machines]
        standby = cluster["n1"].run
        await set_secret("first")
        await set_secret("second")
        text = standby.daemon.rollout.cluster.source.replace("start: second", f"start: login {files[0]}")
        assert (await operator.run_json("apply", "--yes", operator.file(text)))["ok"]
        assert (await operator.run_json("secret", "list", on="n1"))["secrets"][0]["in_use"]

        files[0].write_text("edited\n")
        assert ("host-unhealthy", "n1") in await list_problems()
        assert "sundog secret set db" in " ".join((await operator.run_command("preflight"))[1].split())
        assert not standby.readiness.not_ready

        for file in files:
            file.write_text("first\n")
        await cluster.until(lambda: list(standby.readiness.not_ready) == ["web2"], 40)
        await set_secret("second")
        await cluster.until(lambda: not standby.readiness.not_ready, 2)
        assert ("host-unhealthy", "n1") not in await list_problems()

    play(scene)
