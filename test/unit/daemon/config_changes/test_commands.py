"""diff, apply, rollback, export, preflight and the group commands, run against three complete daemons."""

# ruff: noqa: F811

import asyncio

import pytest

from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Control
from sundog.daemon.config.bundle_store_and_transfer import ConfigStoreError
from sundog.daemon.config_changes import group_restart, preflight
from sundog.errors import SundogError
from sundog.units import Unit
from unit.daemon.config_changes.operator import (
    play,  # noqa: F401  (fixture)
)
from virtual import threads

pytestmark = pytest.mark.slow


def test_a_group_restarts_only_with_consent_and_where_it_ran(play, monkeypatch):
    async def scene(cluster, ann):
        assert (await ann.run_command("group", "move", "web", "--node", "n2"))[0] == 0
        file = ann.file(cluster.text("/bin/other"))
        told = await ann.run_json("diff", file)
        (web,) = told["groups"]
        assert (web["action"], web["node"], web["why"]) == ("restart", "n2", "app changes") and web["seconds"] > 0
        assert [one["checked"] for one in told["hosts"].values()] == [True] * 3
        status, text = await ann.run_command("apply", file)
        assert status == 1 and "--yes" in text
        answers = [True, False]
        monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
        monkeypatch.setattr("click.confirm", lambda question, err: answers.pop())
        assert (await ann.run_command("apply", file))[0] == 1 and cluster.entry("n3").epoch == 2
        assert (await ann.run_command("apply", file))[0] == 0
        assert (cluster.owner(), cluster.entry("n3").epoch) == ("n2", 3)
        await ann.wait_for_version(2)
        (cluster.tmp_path / "n1/var/configurations/1").write_text("{damaged")
        assert (await ann.run_json("rollback", "--yes", on="n1"))["restored"] == 1
        await ann.wait_for_version(3)
        assert (cluster.tmp_path / "n2/etc/cluster.yaml").read_text() == cluster.text()
        assert "3 (active)" in (await ann.run_command("rollback", "--list"))[1]
        assert "no node has configuration 9" in (await ann.run_json("rollback", 9))["error"]

    play(scene)


def test_groups_restart_together(play):
    async def scene(cluster, ann):
        before = cluster["n3"].run.node.ledger
        file = ann.file(cluster.text("/bin/other").replace("start: second", "start: third"))
        assert (await ann.run_command("apply", file, "--yes"))[0] == 0
        after = cluster["n3"].run.node.ledger
        assert [(one.state, one.owner, one.epoch) for one in after.groups.values()] == [
            ("online", one.owner, one.epoch + 1) for one in before.groups.values()
        ]
        assert len(after.recent_requests) - len(before.recent_requests) == 3

    play(scene)


def test_every_node_lists_the_same_versions_with_author_and_comment(play, monkeypatch):
    async def scene(cluster, ann):
        assert (await ann.run_command("apply", ann.file(cluster.text() + "# 2\n"), "--comment", "x" * 1001))[0] == 2
        assert (await ann.run_command("apply", ann.file(cluster.text() + "# 2\n"), "--comment", "ticket <7>: 変更"))[
            0
        ] == 0
        await ann.wait_for_version(2)
        assert (await ann.run_command("apply", ann.file(cluster.text() + "# 2\n"), "--comment", "no change"))[0] == 0
        assert (await cluster["n1"].ask(op="rollback", by="bob", comment="not\n\x1bmeant"))["ok"]
        await ann.wait_for_version(3)
        for missed in (cluster.tmp_path / "n2/var/configurations").glob("2*"):
            missed.unlink()
        (cluster.tmp_path / "n2/var/configurations/3.summary").write_text('{"version": "damaged"}')
        monkeypatch.setattr("sundog.daemon.config_changes.version_list_sync._PEER_TIMEOUT_S", 25.0)
        await ann.run_json("rollback", "--list", on="n1")
        lists = [(await ann.run_json("rollback", "--list", on=node))["versions"] for node in ("n1", "n2", "n3")]
        assert lists[0] == lists[1] == lists[2]
        assert [(one["version"], one["author"], one["comment"]) for one in lists[0]] == [
            (1, "", ""),
            (2, current_user_label(), "ticket <7>: 変更"),
            (3, "bob", "not meant"),
        ]
        assert "not meant" in (await ann.run_command("rollback", "--list", on="n2"))[1]

    play(scene)


def test_outdated_change_does_not_overwrite_another(play):
    async def scene(cluster, ann):
        files = [cluster.tmp_path / name / "cluster.yaml" for name in ("ann", "bob")]
        for file in files:
            assert (await ann.run_command("export", file.parent))[0] == 0
            file.write_bytes(b"\xef\xbb\xbf" + f"{file.read_text()}# {file}\n".replace("\n", "\r\n").encode())
        assert "exists" in (await ann.run_json("export", files[0].parent))["error"]
        assert (await ann.run_json("apply", files[0]))["version"] == 2
        assert "based on configuration 1, but 2" in (await ann.run_json("apply", files[1], "--yes"))["error"]
        files[0].write_bytes(files[0].read_bytes() + b"# again\n")
        assert (await ann.run_json("apply", files[0]))["version"] == 3
        assert (await ann.run_json("apply", files[1], "--base", 3))["version"] == 4
        await ann.wait_for_version(4)
        answers = await asyncio.gather(
            *(
                cluster[node].ask(op="apply", source=f"{cluster.text()}# {number}\n", base_version=4)
                for number, node in enumerate(("n1", "n1", "n2", "n3"))
            )
        )
        assert [one["ok"] for one in answers].count(True) == 1

    play(scene)


def test_a_change_that_fails_leaves_every_group_running(play, monkeypatch):
    def full(bundle):
        raise ConfigStoreError("no space left")

    async def scene(cluster, ann):
        file = ann.file(cluster.text("/bin/other").replace("second", "third"))
        owner = cluster["n1"].smf
        owner.problems = {"web": "app: no such user", "web2": "app: no such program"}
        told = await ann.run_json("apply", file, "--yes")
        assert told["error"] == "n1: group web: app: no such user" and cluster.entry("n3").epoch == 1
        assert told["diff"]["hosts"]["n1"]["warnings"] == ["group web2: app: no such program"]
        owner.problems = {}
        cluster["n3"].run.bundle_store.put = full
        assert (await ann.run_json("apply", file, "--yes", "--no-check"))["error"] == "no space left"
        assert (cluster.owner(), cluster.owner("web2")) == ("n1", "n2")
        await ann.wait_for_version(1)
        monkeypatch.setattr(group_restart, "_CONFIRM_TIMEOUTS", 1)
        owner.holders = lambda *_: ["process 312 (sh)"]
        assert "process 312" in (await ann.run_json("apply", file, "--yes", "--no-check"))["error"]
        await ann.wait_for_version(1)

    play(scene)


def test_a_rollback_brings_back_a_group_that_the_change_has_broken_everywhere(play, monkeypatch):
    def refuse(units):
        raise SundogError("it does not start")

    async def scene(cluster, ann):
        monkeypatch.setattr(
            group_restart, "_CONFIRM_TIMEOUTS", 1000
        )  # a failure on every node is reported without this wait
        for machine in cluster.machines:
            machine.smf.start = refuse
            machine.smf.stop_directly = lambda *_: None
        told = await ann.run_json("apply", ann.file(cluster.text("/bin/broken")), "--yes")
        assert not told["ok"] and told["version"] == 2 and list(told["failed"]) == ["web"]
        await cluster.until(
            lambda: len(cluster.entry("n3").failures) == 3 and cluster.entry("n3").state == "offline", 30
        )
        monkeypatch.setattr(group_restart, "_CONFIRM_TIMEOUTS", 1)
        assert list((await ann.run_json("apply", ann.file(cluster.text("/bin/as-bad"))))["failed"]) == ["web"]
        for machine in cluster.machines:
            del machine.smf.start
        assert (await ann.run_json("rollback", "--dry-run"))["groups"][0]["action"] == "start"
        assert (await ann.run_json("rollback", 1))["ok"] and cluster.entry("n3").state == "online"
        await ann.wait_for_version(4)

    play(scene)


def test_change_waiting_for_slow_stop_excludes_others_and_can_be_cancelled(play, monkeypatch):
    monkeypatch.setattr(group_restart, "_CONFIRM_TIMEOUTS", 0.5)
    monkeypatch.setattr("sundog.daemon.groups.progress.kill_timeout_s", lambda resource: 600.0)

    async def scene(cluster, ann):
        may_stop = threads.Event()
        cluster["n2"].resource("web2", "app").during_stop = may_stop.wait

        def ledger():
            return cluster["n3"].run.node.ledger

        control = Control(cluster["n1"].control)
        control.answer_s = 100
        first = asyncio.ensure_future(
            asyncio.to_thread(
                control.ask, op="apply", source=cluster.text("/bin/other").replace("second", "third"), stop=True
            )
        )
        await cluster.until(lambda: ledger().groups["web"].state == "offline", 30)
        told = await ann.run_json("apply", ann.file(cluster.text("/bin/third")), "--yes")
        assert told["error"].startswith("another change is under way on n1")
        assert (await ann.run_command("group", "online", "web"))[0] == 0
        await cluster.until(lambda: ledger().groups["web2"].wanted == "online", 30)
        may_stop.set()
        with pytest.raises(SundogError, match="group web was requested online in the meantime"):
            await first
        await ann.wait_for_version(1)

    play(scene)


def test_group_commands_accept_several_groups_and_patterns(play):
    async def scene(cluster, ann):
        assert (await ann.run_json("group", "offline", "web", "db*"))["error"] == "no group matches db*"
        cluster["n1"].smf.holders = lambda *_: ["process 312 (sh)"]
        status, text = await ann.run_command("group", "move", "web*", "-n", "--node", "n3")
        assert status == 1 and "web would move from n1 to n3" in text and "blocked: process 312 (sh)" in text
        assert "web2 would stay as it is" in text and cluster.owner() == "n1"
        del cluster["n1"].smf.holders
        told = await ann.run_json("group", "move", "web2", "web", "--node", "n3")
        assert [one["ok"] for one in told["groups"]] == [False, True] and cluster.owner() == "n3"
        assert (await ann.run_command("group", "offline", "web*", "web"))[0] == 0
        assert (cluster.owner(), cluster.owner("web2")) == ("", "")
        assert (await ann.run_command("group", "online", "*", "--node", "n2"))[0] == 0
        assert (cluster.owner(), cluster.owner("web2")) == ("n2", "n2")
        epoch = cluster.entry("n3").epoch
        assert (await ann.run_json("group", "restart", "web"))["owner"] == "n2" and cluster.entry(
            "n3"
        ).epoch == epoch + 1
        status, text = await ann.run_command("node", "drain", "n2", "--reason", "patching", "--dry-run")
        assert status == 0 and "web2 would move from n2 to n1" in text and not cluster["n3"].run.node.ledger.maintenance

    play(scene)


def test_preflight_on_request_and_at_night(play, monkeypatch):
    monkeypatch.setattr(preflight, "_POLL_S", 0.05)
    monkeypatch.setattr(preflight, "night_number", lambda *_: 1)

    async def scene(cluster, ann):
        assert "3 of 3 standbys are ready" in (await ann.run_command("preflight"))[1]
        cluster["n2"].smf.problems = {"web": "app: no such user"}
        del cluster["n3"].smf.now[Unit("web")]
        told = await ann.run_json("preflight", "web")
        assert not told["ok"] and [one["state"] for one in told["preflight"]] == ["active", "unfit", "unfit"]
        journal = cluster["n2"].run.journal
        assert "PREFLIGHT" not in str(journal.last(100))
        monkeypatch.setattr(preflight, "night_number", lambda *_: 2)
        await cluster.until(lambda: "could not fail over to n2: app: no such user" in str(journal.last(100)), 30)
        cluster["n3"].kill()
        assert (await ann.run_json("preflight", "--node", "n3", on="n1"))["preflight"][0]["state"] == "unknown"

    play(scene)
