"""`sundog replica` and `--accept-loss` for a replicated group, against a fake coordinator."""

import io
import json
import sys
import threading

import click
import pytest

from sundog.cli.parts import completion, full_copy_progress
from sundog.cli.parts.command_context import Session
from sundog.cli.parts.progress import Progress
from sundog.control import client, operation_table
from sundog.replication.duties import CopyReport, CopyState, FullCopyProgress
from sundog.terminal.formatting import TerminalSize
from sundog.terminal.status_overview import render_overview
from sundog.text import format_bytes
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.coordinator import RequestHandler, group, status
from unit.replica_statuses import FULL_POOL, KEPT, WITH_KEPT_DATA, replica

COPYING = {"in_step": False, "lag_s": None, "bytes_behind": None, "full_copy": FullCopyProgress(256 << 20, 1 << 30)}
NO_SPACE = {"code": "no-space", "detail": "pool tank is full", "remedy": "free some space"}


def serve(server, shown):
    server.status = status(web=group(replica=shown), mail=group())
    server.answers["replicas"] = {"replicas": [shown], "unreached": {}}


def task_reply(result, *outcomes):
    filled = [{"node": "n2", "cause": None, "differences": [], "compared": "", **outcome} for outcome in outcomes]
    return {"node": "n1", "result": result, "outcomes": filled}


def words_of(text):
    return [" ".join(line.split()) for line in text.splitlines()]


@pytest.mark.parametrize(
    "changes, row",
    [
        ({}, "0.4 s 2.3 s 4.0 KiB in step"),
        ({"in_step": False, "lag_s": 600}, "10 min 2.3 s 4.0 KiB behind"),
        ({"in_step": False, "max_loss_s": 0}, "0.4 s - 4.0 KiB following; a failover needs --accept-loss"),
        ({"in_step": False, "max_loss_s": 0, "lag_s": 50}, "50.0 s - 4.0 KiB behind"),
        ({"in_step": False, "report_age_s": 100}, "- 2.3 s - unknown"),
        ({"in_step": False, "down": ["n1"]}, "- 2.3 s - unknown"),
        ({"in_step": False, "lag_s": None, "copy": CopyReport(CopyState.NONE)}, "- 2.3 s 4.0 KiB no complete copy"),
        ({"fault": FULL_POOL}, "0.4 s 2.3 s 4.0 KiB failing: pool tank on n2 is full"),
        ({"silent_s": 60}, "0.4 s 2.3 s 4.0 KiB failing: the replication service on n2 does not report"),
        (COPYING, "- 2.3 s - full copy [#####...............] 25 %, 256 MiB / 1.0 GiB"),
        (
            {**COPYING, "full_copy": FullCopyProgress(9, 4)},
            "- 2.3 s - full copy [###################.] 99 %, 9 B / 9 B",
        ),
        ({**COPYING, "full_copy": FullCopyProgress(2048)}, "- 2.3 s - full copy 2.0 KiB"),
    ],
)
def test_list_shows_the_lag_and_state_of_a_standby(coordinator, sundog, changes, row):  # noqa: F811
    serve(coordinator, replica(**changes))
    code, out, _ = sundog("replica", "list")
    assert code == 0 and f"web tank/web n2 standby {row}" in words_of(out)


def test_list_does_not_call_the_original_data_incomplete(coordinator, sundog):  # noqa: F811
    shown = replica(in_step=False, lag_s=None, bytes_behind=None, copy=CopyReport(CopyState.FOREIGN))
    shown["copies"]["n2"]["role"] = "none"
    serve(coordinator, shown)
    assert "web tank/web n2 none - 2.3 s - not replicated yet" in words_of(sundog("replica", "list")[1])


def test_a_user_who_may_only_read_can_only_list_replicas():
    names = [name for name in operation_table.OPERATIONS if name.startswith("replica")] + ["accept-loss"]
    assert [name for name in names if operation_table.required_right(name, {}) == operation_table.READ] == ["replicas"]


def test_list_shows_remedies_kept_data_and_a_pause(coordinator, sundog):  # noqa: F811
    serve(coordinator, replica(copy=WITH_KEPT_DATA, fault=FULL_POOL, paused=True))
    lines = words_of(sundog("replica", "list", "w*")[1])
    assert {"web tank/web n1 source - - - in use; paused", "web on n2: free some space there"} <= set(lines)
    assert any(line.startswith(f"web n2 {KEPT} 3.0 MiB 2023-11-1") for line in lines)
    assert json.loads(sundog("replica", "list", "--json")[1]) == {"ok": True, **coordinator.answers["replicas"]}
    assert json.loads(sundog("replica", "list", "mail", "--json")[1])["code"] == "not-replicated"


@pytest.mark.parametrize(
    "words, reply, code, text",
    [
        (["sync"], task_reply("done", {}), 0, "n2 is up to date"),
        (["sync"], task_reply("failed", {"cause": NO_SPACE}), 1, "on n2: pool tank is full; free some space"),
        (["sync", "--timeout", "1s"], task_reply("running"), 4, "continues on n1"),
        (["sync", "--no-wait"], task_reply("running"), 0, "is sending"),
        (["sync", "--timeout", "25h"], task_reply("done"), 2, "at most 24h"),
        (["verify"], task_reply("done", {}), 0, "matches the source as of its last round"),
        (["verify"], task_reply("done", {"compared": "compared 2 datasets"}), 0, "compared 2 datasets"),
        (["verify"], task_reply("failed", {"cause": NO_SPACE, "differences": ["a\x1b[2Jb"]}), 1, "on n2: ab"),
    ],
)
def test_the_result_of_a_task_sets_the_exit_status(coordinator, sundog, words, reply, code, text):  # noqa: F811
    coordinator.answers[f"replica-{words[0]}"] = reply
    exit_status, out, err = sundog("replica", *words, "web")
    assert exit_status == code and text in out + err
    exit_status, out, _ = sundog("replica", *words, "web", "--json")
    assert (exit_status, json.loads(out)["ok"]) == (code, code == 0)


def test_sync_prints_plain_progress_without_a_terminal(coordinator, sundog, monkeypatch):  # noqa: F811
    serve(coordinator, replica(**COPYING))
    shown = threading.Event()
    refresh = full_copy_progress.FullCopyDisplay.refresh

    def reply_after_progress(handler, request):
        shown.wait(60)
        handler.say({"ok": True, **task_reply("done", {})})

    monkeypatch.setattr(client, "PROGRESS_INTERVAL_S", 0.01)
    monkeypatch.setattr(full_copy_progress, "_STATUS_TIMEOUT_S", 60)
    monkeypatch.setattr(full_copy_progress, "LINE_INTERVAL_S", 600)
    monkeypatch.setattr(full_copy_progress.FullCopyDisplay, "refresh", lambda self: (refresh(self), shown.set()))
    monkeypatch.setattr(RequestHandler, "on_replica_sync", reply_after_progress, raising=False)
    assert sundog("replica", "sync", "web") == (
        0,
        "web: n2 is up to date\n",
        "full copy to n2: 25 %, 256 MiB / 1.0 GiB\n",
    )


def test_a_terminal_gets_a_bar_with_the_rate(coordinator, monkeypatch):  # noqa: F811
    terminal = io.StringIO()
    terminal.isatty = lambda: True
    monkeypatch.setattr(sys, "stderr", terminal)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr(full_copy_progress, "_STATUS_TIMEOUT_S", 60)
    session = Session(coordinator.path)
    session._progress = Progress(after_s=0)
    display = full_copy_progress.FullCopyDisplay(session, "web", "", "waiting")
    for sent in (256, 512):
        serve(coordinator, replica(**{**COPYING, "full_copy": FullCopyProgress(sent << 20, 1 << 30)}))
        display.refresh()
    last = terminal.getvalue().rpartition("\r")[2]
    assert "n2: [##########..........] 50 %" in last and "iB/s" in last and "\n" not in terminal.getvalue()


@pytest.mark.parametrize("request_name", ["pause", "resume"])
@pytest.mark.parametrize("changed", [False, True])
def test_pause_and_resume_report_a_change(coordinator, sundog, request_name, changed):  # noqa: F811
    coordinator.answers[f"replica-{request_name}"] = {"changed": changed}
    answer = json.loads(sundog("replica", request_name, "web", "--json")[1])
    assert answer == {"ok": True, "group": "web", "paused": request_name == "pause", "changed": changed}


@pytest.mark.parametrize(
    "words, typed, code, destroyed",
    [
        ([KEPT], None, 1, False),
        ([KEPT], "n\n", 1, False),
        ([KEPT], "y\n", 0, True),
        ([KEPT, "--yes"], None, 0, True),
        ([KEPT, "--yes", "--dry-run"], None, 0, False),
        ([KEPT, "--yes", "--node", "n1"], None, 1, False),
        (["tank/web", "--yes"], None, 1, False),
    ],
)
def test_discard_destroys_only_kept_data_and_only_with_consent(
    coordinator,  # noqa: F811
    sundog,  # noqa: F811
    monkeypatch,
    words,
    typed,
    code,
    destroyed,
):
    serve(coordinator, replica(copy=WITH_KEPT_DATA))
    coordinator.answers["replica-discard"] = task_reply("done", {})
    keyboard = io.StringIO(typed)
    keyboard.isatty = lambda: typed is not None
    monkeypatch.setattr(sys, "stdin", keyboard)
    assert sundog("replica", "discard", "web", *words)[0] == code
    sent = [(one["node"], one["name"]) for one in coordinator.asked if one["op"] == "replica-discard"]
    assert sent == ([("n2", KEPT)] if destroyed else [])


@pytest.mark.parametrize(
    "words, cause, code, requests",
    [
        ("--node n2 --discard-kept --yes", None, 0, [("replica-rebuild", KEPT), ("replica-sync", None)]),
        ("--node n2 --discard-kept --yes", NO_SPACE, 1, [("replica-rebuild", KEPT)]),
        ("--node n2 --discard-kept --dry-run", None, 0, []),
        ("--node n2 --yes", None, 1, []),
        ("--node n1 --yes", None, 1, []),
        ("--node n9 --yes", None, 1, []),
    ],
)
def test_rebuild_drops_only_what_was_named(coordinator, sundog, words, cause, code, requests):  # noqa: F811
    serve(coordinator, replica(copy=WITH_KEPT_DATA))
    coordinator.answers["replica-rebuild"] = task_reply("failed" if cause else "done", {"cause": cause})
    coordinator.answers["replica-sync"] = task_reply("done", {})
    assert sundog("replica", "rebuild", "web", *words.split())[0] == code
    assert [(one["op"], one.get("kept")) for one in coordinator.asked if one["op"].startswith("replica-")] == requests


def test_discard_does_not_choose_between_two_keepers(coordinator, sundog):  # noqa: F811
    serve(coordinator, replica(copy=WITH_KEPT_DATA, source_copy=WITH_KEPT_DATA))
    code, _, err = sundog("replica", "discard", "web", KEPT, "--yes")
    assert code == 1 and "--node" in err


def test_completion_offers_replicated_groups_and_their_kept_datasets(coordinator, monkeypatch):  # noqa: F811
    serve(coordinator, replica(copy=WITH_KEPT_DATA))
    monkeypatch.setattr(completion, "TIMEOUT_S", 60)
    context = click.Context(click.Command("discard"))
    context.params = {"control": coordinator.path, "group": "web"}
    assert completion.complete_replicated_groups(context, None, "") == ["web"]
    assert completion.complete_kept_datasets(context, None, "tank") == [KEPT]


@pytest.mark.parametrize(
    "at_most_s, text", [(42, "last 42 s"), (179, "last 179 s (about 2 min 59 s)"), (None, "unknown")]
)
def test_accept_loss_states_the_bound(coordinator, sundog, at_most_s, text):  # noqa: F811
    loss = {"dataset": "tank/web", "source": "n1", "at_most_s": at_most_s}
    coordinator.answers["accept-loss"] = {"node": "n2", "stale": [], "replica": loss}
    code, out, _ = sundog("group", "online", "web", "--accept-loss", "--dry-run")
    assert code == 0 and "would start on n2" in out and text in out
    answer = json.loads(sundog("group", "online", "web", "--accept-loss", "--no-wait", "--json")[1])
    assert (answer["replica"], answer["changed"]) == (loss, True)
    assert not [one for one in coordinator.asked if one["op"] == "request"]


@pytest.mark.parametrize(
    "count, text", [(0, "0 B"), (1023, "1023 B"), (1536, "1.5 KiB"), ((1 << 20) - 1, "1.0 MiB"), (1 << 52, "4096 TiB")]
)
def test_a_size_has_one_unit(count, text):
    assert format_bytes(count) == text


def test_status_and_explain_show_the_lag(coordinator, sundog):  # noqa: F811
    serve(coordinator, replica(in_step=False, lag_s=12.3))
    coordinator.explained["replica"] = coordinator.status["groups"]["web"]["replica"]
    assert "web tank/web n2 standby 12.3 s 4.0 KiB behind" in words_of(sundog("status")[1])
    assert "web tank/web n2 standby 12.3 s 2.3 s 4.0 KiB behind" in words_of(sundog("explain", "web")[1])


def test_status_on_a_small_terminal_lists_only_standbys_that_are_not_in_step():
    shown = status(**{f"web{n}": group(replica={**replica(in_step=n != 7), "group": f"web{n}"}) for n in range(40)})
    rows = [line for line in render_overview(shown, TerminalSize(100, 24)).splitlines() if "tank/web" in line]
    assert [row.split()[0] for row in rows] == ["web7"]
    assert render_overview(shown, TerminalSize(100, 24), every=True).count("tank/web") == 40


@pytest.mark.parametrize("words", ["rebuild db --node n2", "discard db kept-1", "restore db kept-1"])
def test_the_operator_of_another_group_is_refused(coordinator, sundog, words):  # noqa: F811
    coordinator.answers["replicas"] = {"replicas": [], "unreached": {}}
    code, out, _ = sundog("replica", *words.split(), "--yes", "--json")
    assert (code, json.loads(out)["code"]) == (1, "denied")
    assert "sundog allow" in out and "--read" not in out
