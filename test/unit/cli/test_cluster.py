"""`sundog cluster stop` and `start` against a coordinator that listens on a real socket."""

import json
from typing import Any

import pytest

from unit.cli.test_commands import Sundog, accept_and_change, coordinator, sundog  # noqa: F401
from unit.coordinator import Coordinator, aborted_stop, group, status

TWO = {"web": group(), "db": group(owner="n2"), "old": group(state="offline", wanted="offline")}


def change_groups_on_request(coordinator: Coordinator, **groups: dict[str, Any]) -> None:  # noqa: F811
    """Make the next request change these groups, one status update for each."""

    def follow(request: dict[str, Any]) -> None:
        with coordinator.changed:
            for name, changes in groups.items():
                now = coordinator.status["groups"]
                coordinator.status = status(**{**now, name: {**now[name], **changes}})
                coordinator.changes.append(coordinator.status)
            coordinator.changed.notify_all()

    coordinator.on_request = follow


def test_stop_lists_the_groups_and_waits_for_them(coordinator: Coordinator, sundog: Sundog) -> None:  # noqa: F811
    coordinator.status = status(**TWO)
    off = {"state": "offline", "wanted": "stopped"}
    change_groups_on_request(coordinator, web=off, db=off)
    code, out, err = sundog("cluster", "stop", "--yes")
    assert (code, err) == (0, "")
    lines = out.splitlines()
    assert lines[0].startswith("cluster shop: stops web on n1, db on n2; nothing starts until 'sundog cluster start'")
    assert lines[1].startswith("web is offline, after") and lines[-1].startswith("the cluster is stopped, after")
    assert {"op": "request", "request": "stop-cluster", "group": "", "node": ""} in coordinator.asked


def test_group_in_use_is_reported_and_the_others_stop(coordinator: Coordinator, sundog: Sundog) -> None:  # noqa: F811
    coordinator.status = status(**TWO)
    change_groups_on_request(
        coordinator,
        web=aborted_stop("process 312 (sh) of ann sits in /tank"),
        db={"state": "offline", "wanted": "stopped"},
    )
    code, out, _ = sundog("cluster", "stop", "--json")
    answer = json.loads(out)
    assert code == 1 and "process 312 (sh) of ann" in answer["error"] and "stop --force" in answer["remedy"]
    assert [answer["groups"][name]["ok"] for name in ("web", "db")] == [False, True]


def test_start_starts_the_stopped_groups_and_lists_absent_nodes(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
) -> None:
    coordinator.status = status(**{**TWO, "web": group(state="offline", wanted="stopped")})
    change_groups_on_request(coordinator, web={"state": "online", "wanted": "online", "epoch": 5})
    code, out, _ = sundog("cluster", "start")
    assert code == 0 and out.startswith("cluster shop: starts web\nnodes that are down: n3; ")
    assert "web is online on n1, after" in out


@pytest.mark.parametrize("answer, done", [("n", False), ("y", True)])
def test_stop_asks_for_confirmation_at_a_terminal(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
    answer: str,
    done: bool,
) -> None:
    coordinator.status = status(web=group(state="offline", wanted="stopped"))
    monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
    monkeypatch.setattr("click.confirm", lambda text, err: answer == "y")
    assert sundog("cluster", "stop")[0] == (0 if done else 1)
    assert any(one.get("request") == "stop-cluster" for one in coordinator.asked) == done
