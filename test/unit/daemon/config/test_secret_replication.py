"""`sundog secret`, run against three complete daemons."""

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
