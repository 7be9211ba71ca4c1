"""The automatic rollback and partial restarts, run against three complete daemons."""

import asyncio

import pytest

from sundog.control.client import Control
from sundog.core.ledger import formats
from sundog.daemon.config_changes import verification
from sundog.errors import SundogError
from unit.daemon.config_changes.operator import play  # noqa: F401
from unit.daemon.fake_manager import parse_status

pytestmark = pytest.mark.slow

SIDE = "      side: {type: task, start: one}\n  web2:"


def fail_to_start(cluster, attempts):
    """Make every start fail while the configuration contains "broken"."""

    def install(machine):
        enable = machine.smf.start

        def enable_unless_broken(units):
            if "broken" not in machine.run.daemon.rollout.cluster.source:
                return enable(units)
            attempts.append(machine.name)
            raise SundogError("it does not start")

        machine.smf.start = enable_unless_broken
        machine.smf.stop_directly = lambda *_: None

    for machine in cluster.machines:
        install(machine)


async def wait_for_format(cluster, number):
    await cluster.until(lambda: all(one.run.node.ledger.format == number for one in cluster.machines), 60)


def test_failed_interactive_change_is_rolled_back_and_can_be_corrected(play, monkeypatch):  # noqa: F811
    monkeypatch.setattr(verification, "STEADY_S", 0.0)

    async def scene(cluster, ann):
        await wait_for_format(cluster, formats.NEWEST)
        assert (await ann.run_command("group", "move", "web", "--node", "n2"))[0] == 0
        attempts = []
        file = cluster.tmp_path / "new" / "cluster.yaml"
        fail_to_start(cluster, attempts)
        assert (await ann.run_command("export", file.parent))[0] == 0
        file.write_text(file.read_text().replace("start: second", "start: broken"))
        monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
        status, text = await ann.run_command("apply", file, "--yes")
        assert status == 1 and "configuration 2 was rolled back: group web2: failed on n2" in " ".join(text.split())
        entry = cluster["n3"].run.node.ledger.groups["web2"]
        assert (entry.state, entry.owner, entry.failures, entry.probation) == ("online", "n2", (), "")
        assert attempts == ["n2"]
        # An operator who now rolls back by habit must not get the broken configuration again.
        await ann.wait_for_version(3)
        assert "2, has failed" in (await ann.run_json("rollback", "--yes", on="n1")).get("error", "")
        assert (await ann.run_command("rollback", 2, "--dry-run"))[0] == 0
        file.write_text(file.read_text().replace("start: broken", "start: third"))
        assert (await ann.run_command("apply", file, "--yes"))[0] == 0
        await ann.wait_for_version(4)

    play(scene)


def test_later_change_by_another_operator_is_not_rolled_back(play, monkeypatch):  # noqa: F811
    async def scene(cluster, ann):
        await wait_for_format(cluster, formats.NEWEST)
        owner = cluster["n1"].smf
        text = cluster.text("/bin/other")
        app = next(unit for unit in owner.now if unit.resource == "app")
        monkeypatch.setattr(verification, "STEADY_S", 600.0)
        first = asyncio.ensure_future(ann.run_json("apply", ann.file(text), "--yes", "--rollback"))
        await ann.wait_for_version(2)
        assert (await cluster["n2"].ask(op="apply", source=f"{text}# theirs\n"))["version"] == 3
        await ann.wait_for_version(3)
        owner.now[app] = parse_status("maintenance")
        told = await first
        assert not told["ok"] and told["not_rolled_back"] == "configuration 3 was applied meanwhile"
        assert cluster["n3"].run.node.ledger.config_version == 3

    play(scene)


def test_blocked_or_unstoppable_resource_leaves_configuration_unchanged(play):  # noqa: F811
    async def scene(cluster, ann):
        await wait_for_format(cluster, formats.NEWEST)
        owner = cluster["n1"].smf
        before = cluster.text().replace("  web2:", SIDE)
        assert (await ann.run_json("apply", ann.file(before)))["ok"]
        await ann.wait_for_version(2)
        epoch = cluster.entry("n3").epoch
        file = ann.file(before.replace("start: one", "start: two"))
        owner.holders = lambda group, name: ["process 312 (sh)"] * (name == "side")
        assert "process 312" in (await ann.run_json("apply", file, "--yes"))["error"]
        del owner.holders
        side = next(unit for unit in owner.now if unit.resource == "side")

        def refuse(units, lasting):
            del owner.stop
            name = owner.name_of(side)
            Control(cluster["n1"].control).ask(
                op="outcome", fmri=name, group="web", method="stop", ok=False, error="busy"
            )
            owner.now[side] = parse_status("maintenance")

        owner.stop = refuse
        told = await ann.run_json("apply", file, "--yes", on="n1")
        assert told["rolled_back"] == {"version": 3, "restored": 2, "failed": {}} and "busy" in told["failed"]["web"]
        await ann.wait_for_version(4)
        assert owner.now[side].state.label == "online" and cluster.entry("n3").epoch == epoch

    play(scene)


def test_without_rollback_a_resource_that_does_not_start_again_fails_the_command(play):  # noqa: F811
    async def scene(cluster, ann):
        await wait_for_format(cluster, formats.NEWEST)
        before = cluster.text().replace("  web2:", SIDE)
        assert (await ann.run_json("apply", ann.file(before)))["ok"]
        await ann.wait_for_version(2)
        for machine in cluster.machines:

            def enable(units, smf=machine.smf, enable=machine.smf.start):
                enable(
                    tuple(unit for unit in units if (unit.group, unit.resource) not in (("web", "side"), ("web", "")))
                )
                smf.now.update({unit: parse_status("maintenance") for unit in units if unit.resource == "side"})

            machine.smf.start = enable
            machine.smf.stop_directly = lambda *_: None
        told = await ann.run_json("apply", ann.file(before.replace("start: one", "start: two")), "--yes")
        assert not told["ok"] and told["version"] == 3 and "side" in told["failed"]["web"]

    play(scene)
