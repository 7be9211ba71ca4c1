"""The command against a fake coordinator on a real socket: text output, JSON and exit statuses."""

import json
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from sundog.cli.main import SUBCOMMANDS, run
from sundog.control import client
from unit.coordinator import Coordinator, aborted_stop, group, status

Sundog = Callable[..., tuple[int, str, str]]


@pytest.fixture
def coordinator(tmp_path: Path) -> Iterator[Coordinator]:
    server = Coordinator(str(tmp_path / "control"))
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    yield server
    server.close()
    thread.join()


@pytest.fixture
def sundog(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Sundog:
    """Return a function that runs the command and returns its exit status, standard output and standard error."""

    def call(*args: str) -> tuple[int, str, str]:
        code = run(["--control", str(tmp_path / "control"), *args])
        said = capsys.readouterr()
        return code, said.out, said.err

    return call


def test_status_shows_nodes_groups_and_leader(coordinator: Coordinator, sundog: Sundog) -> None:
    code, out, err = sundog("status")
    assert (code, err) == (0, "")
    lines = [" ".join(line.split()) for line in out.splitlines()]
    assert lines[0] == "cluster shop, configuration 3, ledger 12; leader n1; this is n2, lease 1.6 s"
    assert "n1* up 3 min private up, public up web" in lines
    assert "n2 up 3 min private up, public down -" in lines
    assert "web online - n1 2/2 chosen: first in order" in lines


def test_status_shows_unhealthy_and_unchecked_resources_and_progress(coordinator: Coordinator, sundog: Sundog) -> None:
    watch = {
        "db": {"state": "bad", "said": "pg_isready: no answer", "for_s": 4.0},
        "log": {"state": "off", "said": ""},
        "data": {"state": "good", "said": "", "warning": "pool tank is more than 95 % full"},
    }
    up = dict.fromkeys(("data", "db", "log"), "online")
    coordinator.status = status(
        web=group(resources=up, watch=watch, since_s=130.2, why_since="2001-02-03T12:00:00Z"),
        shop=group(state="stopping", since_s=12.0, doing="stopping", waits_for="zone web1 shuts down"),
        mail=group(doing="restarting", waits_for="db stops", since_s=900.0),
        ftp=group(state="starting", since_s=3.1),
    )
    coordinator.status["waits"] = "no contact yet with n3"
    lines = [" ".join(line.split()) for line in sundog("status")[1].splitlines()]
    assert lines[1] == "no contact yet with n3"
    web = next(line for line in lines if line.startswith("web online"))
    assert web.startswith(
        "web online 2 min n1 2/3 (db unhealthy: pg_isready: no answer, log has no health check) chosen: first in"
    )
    assert web.endswith(":00)") and "2001-02-0" in web
    assert "shop is stopping on n1 for 12 s: zone web1 shuts down" in lines
    assert "mail is restarting on n1: db stops" in lines
    assert "ftp is starting on n1 for 3 s" in lines


def test_status_shows_failures_and_dropped_frames(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.status = status(
        web=group(
            state="offline",
            owner="n1",
            resources={"data": "online", "ip": "maintenance"},
            failures=[{"node": "n1", "count": 2, "reason": "ip: address in use"}],
        )
    )
    coordinator.status["counters"]["dropped"]["key"] = 7
    _, out, _ = sundog("status")
    assert "1/2 (ip failed)" in out
    assert "7 frames dropped with a wrong key" in out


def test_status_as_json_is_the_status_itself(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.status = status(web=group(cause={"code": "first-start"}))
    code, out, _ = sundog("status", "--json")
    assert code == 0
    assert json.loads(out) == coordinator.status


@contextmanager
def running(coordinator: Coordinator, *args: str) -> Iterator[Callable[[], Any]]:
    """Run the command in its own process, and yield a reader of its JSON lines. Ctrl-C must end it cleanly."""
    process = subprocess.Popen(
        [sys.executable, "-m", "sundog.cli.main", "--control", coordinator.path, *args, "--json"],
        stdout=subprocess.PIPE,
        text=True,
        env={"PYTHONPATH": str(Path(__file__).parents[3] / "lib")},
        # A shell that runs the tests in the background makes them ignore SIGINT.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    )
    assert process.stdout is not None
    reader = process.stdout
    try:
        yield lambda: json.loads(reader.readline())
        process.send_signal(signal.SIGINT)
        assert process.wait(10) == 0
    finally:
        process.kill()
        process.wait()
        reader.close()


def test_watch_shows_the_status_and_then_every_change(coordinator: Coordinator) -> None:
    with running(coordinator, "status", "--watch") as next_line:
        assert next_line()["groups"]["web"]["state"] == "online"
        coordinator.becomes(state="stopping")
        assert next_line()["groups"]["web"]["state"] == "stopping"


def test_log_follow_shows_later_entries(coordinator: Coordinator) -> None:
    coordinator.writes("first")
    with running(coordinator, "log", "-f") as next_line:
        assert next_line()["text"] == "first"
        coordinator.writes("second")
        assert next_line()["text"] == "second"


def test_node_list_shows_the_nodes(coordinator: Coordinator, sundog: Sundog) -> None:
    assert [line.split()[0] for line in sundog("node", "list")[1].splitlines()] == ["NODE", "n1*", "n2", "n3"]
    assert set(json.loads(sundog("node", "list", "--json")[1])) == {"n1", "n2", "n3"}


def test_explain_shows_a_reason_for_every_node(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.explained = {
        "group": "web",
        "owner": "n1",
        "state": "online",
        "why": "n2 was switched off",
        "seen_by": "n1",
        "candidates": [{"node": "n2", "verdict": "down since 12:03:10"}, {"node": "n1", "verdict": "chosen"}],
    }
    _, out, _ = sundog("explain", "web")
    assert out.splitlines()[0] == "web is online on n1; last event: n2 was switched off"
    assert "n2    down since 12:03:10" in out
    assert json.loads(sundog("explain", "web", "--json")[1]) == coordinator.explained
    assert coordinator.asked[-2:] == [{"op": op, "group": "web"} for op in ("explain", "method-logs")]


def test_log_shows_the_last_entries(coordinator: Coordinator, sundog: Sundog) -> None:
    for i in range(5):
        coordinator.writes(f"entry {i}")
    code, out, _ = sundog("log", "-n", "2")
    assert code == 0
    assert [line.split()[-1] for line in out.splitlines()] == ["3", "4"]
    assert [json.loads(line)["text"] for line in sundog("log", "-n", "1", "--json")[1].splitlines()] == ["entry 4"]


def accept_and_change(coordinator: Coordinator, *changes: dict[str, Any]) -> None:
    """Make the coordinator accept the next request, and then report these changes."""

    def follow(request: dict[str, Any]) -> None:
        for change in changes:
            coordinator.becomes(**change)

    coordinator.on_request = follow


STOPPED = {"state": "offline", "owner": "n1", "why": "moving to n2"}


def test_move_waits_until_the_group_is_online_on_the_target(coordinator: Coordinator, sundog: Sundog) -> None:
    accept_and_change(
        coordinator,
        {"state": "stopping"},
        STOPPED,
        {"state": "starting", "owner": "n2", "epoch": 5},
        {"state": "online"},
    )
    code, out, err = sundog("group", "move", "web", "--node", "n2")
    assert (code, err) == (0, "")
    assert out.startswith("web is online on n2, after ")
    assert {"op": "request", "request": "move", "group": "web", "node": "n2"} in coordinator.asked


def test_a_move_that_ends_on_another_node_has_failed(coordinator: Coordinator, sundog: Sundog) -> None:
    accept_and_change(
        coordinator,
        STOPPED,
        {"state": "starting", "owner": "n2", "epoch": 5},
        {"state": "offline"},
        {"state": "starting", "owner": "n1", "epoch": 6},
        {"state": "online", "why": "failed on n2"},
    )
    code, _, err = sundog("group", "move", "web", "--node", "n2")
    assert code == 1
    assert err.startswith("sundog: web came online on n1 instead: failed on n2; see 'sundog explain web'")


def test_failed_stop_ends_the_wait(coordinator: Coordinator, sundog: Sundog) -> None:
    accept_and_change(
        coordinator, {"state": "stopping", "wanted": "offline"}, {"state": "stop-failed", "why": "pool is busy"}
    )
    code, out, _ = sundog("group", "offline", "web", "--json")
    assert code == 1
    answer = json.loads(out)
    assert answer["ok"] is False
    assert answer["error"] == "web could not be stopped on n1: pool is busy"


def test_offline_ends_when_the_group_is_off(coordinator: Coordinator, sundog: Sundog) -> None:
    accept_and_change(coordinator, {"wanted": "offline"}, {"state": "stopping"}, {"state": "offline"})
    code, out, _ = sundog("group", "offline", "web", "--json")
    assert code == 0
    assert json.loads(out)["state"] == "offline"


def test_online_of_an_online_group_returns_at_once(coordinator: Coordinator, sundog: Sundog) -> None:
    assert sundog("group", "online", "web")[0] == 0


def test_wait_ends_if_no_node_can_run_the_group(
    coordinator: Coordinator, sundog: Sundog, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sundog.procedures.group_wait.QUIET_S", 0.02)
    coordinator.status = status(web=group(state="offline", wanted="offline"))
    coordinator.explained = {
        "group": "web",
        "owner": None,
        "state": "offline",
        "why": "",
        "seen_by": "n1",
        "candidates": [{"node": "n1", "verdict": "down since 12:03:10"}],
    }
    accept_and_change(coordinator, {"wanted": "online"})
    code, _, err = sundog("group", "online", "web", "--timeout", "1h")
    assert code == 1
    assert "web stays offline, no node can run it: n1 (down since 12:03:10)" in err


def test_timeout_has_its_own_exit_status(coordinator: Coordinator, sundog: Sundog) -> None:
    accept_and_change(coordinator, {"state": "stopping"})
    code, _, err = sundog("group", "move", "web", "--timeout", "50ms")
    assert code == 4
    assert "web is stopping after the timeout; the operation continues" in err


ANN = "process 312 (sh) of ann sits in /tank"
HELD = aborted_stop(ANN)


@pytest.mark.parametrize("before", [{}, HELD], ids=["the first time", "once more"])
@pytest.mark.parametrize("seen", [True, False], ids=["seen", "unseen"])
def test_blocked_move_names_the_blocking_process_and_the_remedy(
    coordinator: Coordinator, sundog: Sundog, monkeypatch: pytest.MonkeyPatch, before: dict[str, Any], seen: bool
) -> None:
    monkeypatch.setattr("sundog.procedures.group_wait.QUIET_S", 0.02)
    monkeypatch.setattr("sundog.procedures.group_wait.PROPAGATION_S", 0.1)
    coordinator.status = status(web=group(**before, since="12:00"))
    accept_and_change(
        coordinator,
        *[{"state": "stopping", "why": "an operator moves it to n2", "cause": {"code": "move-requested"}}] * seen,
        {"state": "online", **HELD, "since": "12:01" if seen else "12:00"},
    )
    code, out, _ = sundog("group", "move", "web", "--node", "n2", "--json")
    answer = json.loads(out)
    assert (code, answer["error"]) == (1, f"the stop of web was aborted, and it remains on n1: {ANN}")
    assert answer["remedy"].endswith("sundog group move web --node n2 --force")


def test_forced_stop_is_a_separate_request(coordinator: Coordinator, sundog: Sundog) -> None:
    assert sundog("group", "offline", "web", "--anyway", "--no-wait")[0] == 0
    assert coordinator.asked[-1]["request"] == "offline-anyway"


def test_another_pool_of_the_same_name_is_accepted_by_a_request(coordinator: Coordinator, sundog: Sundog) -> None:
    assert sundog("group", "accept", "web")[:2] == (0, "accept accepted\n")
    assert coordinator.asked[-1] == {"op": "request", "request": "accept", "group": "web", "node": ""}


def test_no_wait_returns_when_the_request_is_accepted(coordinator: Coordinator, sundog: Sundog) -> None:
    assert sundog("group", "move", "web", "--no-wait")[:2] == (0, "move accepted\n")


def test_refusal_is_printed_with_its_remedy(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.on_request = lambda request: {"ok": False, "error": "web has no node n9", "remedy": "nodes are n1, n2"}
    assert sundog("group", "move", "web", "--node", "n9") == (1, "", "sundog: web has no node n9; nodes are n1, n2\n")
    code, out, _ = sundog("group", "clear", "web", "--json")
    assert code == 1
    assert json.loads(out) == {
        "ok": False,
        "error": "web has no node n9",
        "remedy": "nodes are n1, n2",
        "code": "refused",
    }


def test_unknown_group_is_refused_before_any_request(coordinator: Coordinator, sundog: Sundog) -> None:
    code, _, err = sundog("group", "offline", "wab")
    assert code == 1
    assert "there is no group wab" in err
    assert [asked["op"] for asked in coordinator.asked if asked["op"] == "request"] == []


@pytest.mark.parametrize(
    "args",
    [
        ("status",),
        ("status", "--watch"),
        ("node", "list"),
        ("explain", "web"),
        ("log",),
        ("group", "online", "web"),
        ("group", "clear", "web"),
    ],
    ids=" ".join,
)
def test_every_query_exits_with_3_without_a_coordinator(sundog: Sundog, args: tuple[str, ...]) -> None:
    code, out, err = sundog(*args)
    assert (code, out) == (3, "")
    assert "no coordinator runs on this host" in err
    assert "svcadm enable -r sundog" in err


def test_host_without_a_cluster_gets_a_hint_to_create_or_join_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Enabling the services would only put them into SMF's maintenance state."""
    for there, said in ((False, "'sundog init' to create one"), (True, "svcadm enable -r sundog")):
        monkeypatch.setattr(client, "CLUSTER_FILE", str(tmp_path if there else tmp_path / "none"))
        monkeypatch.setattr(client, "CONTROL", str(tmp_path / "control"))
        with pytest.raises(client.NoDaemon) as caught:
            client.Control(str(tmp_path / "control")).status()
        assert said in caught.value.remedy


def test_losing_the_coordinator_during_a_wait_exits_with_3(coordinator: Coordinator, sundog: Sundog) -> None:
    def dies(request: dict[str, Any]) -> None:
        with coordinator.changed:
            coordinator.gone = True
            coordinator.changed.notify_all()

    coordinator.on_request = dies
    assert sundog("group", "move", "web")[0] == 3


@pytest.mark.parametrize(
    "args",
    [("stat",), ("group", "move"), ("log", "-n", "x"), ("status", "--bad"), ("group", "move", "web", "--timeout", "5")],
    ids=" ".join,
)
def test_usage_error_exits_with_2(sundog: Sundog, args: tuple[str, ...]) -> None:
    assert sundog(*args)[0] == 2


@pytest.mark.parametrize(
    ("args", "error", "remedy"),
    [
        (
            ("quorum", "add", "x"),
            "name the quorum device: --disk DEVICE or --witness ADDRESS",
            "sundog quorum add --help",
        ),
        (("group", "move", "web", "--timeout", "5"), "--timeout", "sundog group move --help"),
        (("group", "move"), "GROUP", "sundog group move --help"),
        (("status", "--bad"), "--bad", "sundog status --help"),
        (("stat",), "No such command 'stat'", "sundog --help"),
    ],
)
def test_usage_error_is_json_with_the_json_option(
    sundog: Sundog, args: tuple[str, ...], error: str, remedy: str
) -> None:
    code, out, err = sundog(*args, "--json")
    assert (code, err) == (2, "")
    answer = json.loads(out)
    assert (answer["ok"], answer["remedy"]) == (False, remedy)
    assert error in answer["error"] and "Usage" not in answer["error"]


@pytest.mark.parametrize(
    "words",
    [
        *((name,) for name in SUBCOMMANDS),
        *(("node", name) for name in ("list", "add", "remove", "replace")),
        ("link", "list"),
        *(("site", name) for name in ("list", "switchover", "takeover")),
        *(("replica", name) for name in ("list", "sync", "verify", "pause", "resume", "discard")),
        *(("fence", name) for name in ("off", "confirm", "list", "test")),
        *(("group", name) for name in ("list", "online", "offline", "move", "clear", "accept")),
        *(("resource", name) for name in ("list", "restart", "stop", "start")),
        ("cluster", "stop"),
        ("cluster", "start"),
        *(("quorum", name) for name in ("status", "add", "remove", "init-disk")),
        *(("key", name) for name in ("change", "witness")),
    ],
    ids=" ".join,
)
def test_every_command_has_help_with_an_example_and_exit_statuses(sundog: Sundog, words: tuple[str, ...]) -> None:
    code, out, _ = sundog(*words, "--help")
    assert code == 0
    assert "sundog " + " ".join(words) in out.split("Example", 1)[1]
    assert "Exit status: 0 " in out
    assert "--json" in out


@pytest.mark.parametrize(
    "words",
    [
        "status",
        "explain web",
        "group move web --no-wait",
        "node list",
        "log",
        "node resume n1",
        "monitor list",
        "quorum status",
    ],
)
def test_a_command_that_only_asks_the_coordinator_imports_little(coordinator: Coordinator, words: str) -> None:
    coordinator.status = status(web=group(cause={"code": "first-start"}))
    coordinator.answers["monitors"] = {"monitors": []}
    coordinator.answers["journal"] = {"entries": [], "hosts": [], "missing": {}}
    coordinator.quorum = {
        "holders": {},
        "majority": [],
        "leader": "n1",
        "changing": False,
        "waits": "",
        "this_node": {"distrust": ""},
    }
    program = (
        "import sys, click; before = set(sys.modules); from sundog.cli.main import run; "
        "code = run(sys.argv[1:]); print(*set(sys.modules) - before); sys.exit(code)"
    )
    done = subprocess.run(
        [sys.executable, "-c", program, "--control", coordinator.path, *words.split()],
        check=True,
        capture_output=True,
        text=True,
        env={"PYTHONPATH": str(Path(__file__).parents[3] / "lib")},
    )
    assert not set(done.stdout.splitlines()[-1].split()) & {
        "yaml",
        "asyncio",
        "ipaddress",
        "shutil",
        "textwrap",
        "difflib",
        "pathlib",
        "sundog.config.model",
        "sundog.core",
        "sundog.codes",
        "sundog.monitord",
    }


def test_control_sequences_in_host_output_do_not_reach_the_terminal(coordinator: Coordinator, sundog: Sundog) -> None:
    coordinator.explained = {
        "group": "web",
        "owner": "n1",
        "state": "online",
        "why": "\x1b[2J\x07gone",
        "seen_by": "n1",
        "waits": "\x1b]0;title\x07",
        "candidates": [],
    }
    assert "gone" in sundog("explain", "web")[1] and "\x1b" not in sundog("explain", "web")[1]
    coordinator.on_request = lambda request: {"ok": False, "error": "it said: \x1b[2J\nnext"}
    assert sundog("group", "offline", "web", "--no-wait")[2] == "sundog: it said: \nnext\n"
