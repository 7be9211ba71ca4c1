"""The status does little work for each group, lets heartbeats pass, and has only what the commands print."""

import asyncio
import sys
from collections.abc import Callable
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

import sundog
from sundog import message_codec
from sundog.json_lines import encode_line
from sundog.terminal.formatting import TerminalSize
from sundog.terminal.status_overview import render_overview
from unit.cli.test_commands import Sundog, coordinator  # noqa: F401
from unit.cli.test_commands import sundog as run_sundog  # noqa: F401
from unit.coordinator import Coordinator
from virtual.containment.estate import play
from virtual.containment.sequence import NO_START
from virtual.three_nodes import SOURCE, run_on_three_nodes, wait_until_online

LIBRARY = str(Path(sundog.__file__).parent)
#: Before you raise this limit, run `test/bench/run --print-only status`.
MAX_CALLS_PER_GROUP = 420
TASKS = "{{data: {{type: task, start: x}}, ip: {{type: task, start: x}}, app: {{type: task, start: x}}}}"
POOL = """groups:
  hosting:
    nodes: [NODES]
    resources:
      tank: {type: zpool, pool: tank}
      www: {type: zone, zone: www, critical: false, needs: [tank]}
      db: {type: zone, zone: db, critical: false, needs: [tank]}
  jobs:
    nodes: [NODES]
    resources:
      first: {type: exec, start: /opt/first}
      second: {type: exec, start: /opt/second}
    monitors:
      port: {type: tcp, port: 80, resource: first}
"""


def count_calls(work: Callable[[], object]) -> int:
    """Return how often the work enters Sundog's functions, including the steps of generators."""
    count = 0

    def follow(frame: FrameType, event: str, _: object) -> None:
        nonlocal count
        count += event == "call" and frame.f_code.co_filename.startswith(LIBRARY)

    previous = sys.getprofile()
    sys.setprofile(follow)
    try:
        work()
    finally:
        sys.setprofile(previous)
    return count


def count_status_calls(folder: Path, groups: int) -> int:
    """Return the calls of a brief status on the leader, with this number of further groups."""
    counts = []

    async def scene(cluster: Any) -> None:
        await asyncio.sleep(15)
        daemon = cluster[cluster["n1"].run.node.leader].run.daemon
        assert [group["state"] for group in daemon.status()["groups"].values()] == ["online"] * (groups + 1)
        counts.append(count_calls(lambda: daemon.status(brief=True)))

    folder.mkdir()
    lines = [f"  g{number}: {{{{nodes: any, resources: {TASKS}}}}}\n" for number in range(groups)]
    run_on_three_nodes(folder, scene, SOURCE + "".join(lines))
    return counts[0]


@pytest.mark.slow
def test_each_group_adds_the_same_few_calls(tmp_path: Path) -> None:
    few, more, most = (count_status_calls(tmp_path / str(groups), groups) for groups in (6, 12, 36))
    assert (most - more) / 24 <= 1.02 * (more - few) / 6
    assert (most - more) / 24 <= MAX_CALLS_PER_GROUP


@pytest.mark.slow
@pytest.mark.parametrize("operation", ("status", "watch"))
def test_timers_fire_between_the_statuses_of_many_clients(tmp_path: Path, operation: str) -> None:
    async def scene(cluster: Any) -> None:
        machine = await wait_until_online(cluster, "n1")
        daemon = machine.run.daemon
        build = daemon.status
        steps = []

        def build_while_timer_expires(*arguments: Any) -> Any:
            steps.append("status")
            daemon.loop.call_later(0, steps.append, "timer")
            return build(*arguments)

        daemon.status = build_while_timer_expires
        clients = [await asyncio.open_unix_connection(machine.control) for _ in range(5)]
        for _, writer in clients:
            writer.write(encode_line({"op": operation}))
        await cluster.until(lambda: len(steps) >= 10)
        assert steps[:10] == ["status", "timer"] * 5
        for _, writer in clients:
            writer.close()

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.slow
def test_brief_status_lacks_only_details_that_the_overview_does_not_show(tmp_path: Path) -> None:
    async def scene(estate: Any) -> None:
        estate.break_resource("hosting.db", NO_START)
        await asyncio.sleep(20)
        machine = estate.cluster.machines[0]
        assert "applications" in (await machine.ask(op="status"))["status"]["groups"]["jobs"]
        assert "applications" not in (await machine.ask(op="status", brief=True))["status"]["groups"]["jobs"]
        for machine in estate.cluster.machines:
            whole = machine.run.daemon.status()
            brief = machine.run.daemon.status(brief=True)
            assert render_overview(brief, TerminalSize()) == render_overview(whole, TerminalSize())
            jobs = whole["groups"]["jobs"]
            assert jobs["monitors"]
            del jobs["applications"]
            for group in whole["groups"].values():
                group.pop("limits_s", None)
                if group["owner"] != machine.name:
                    group["monitors"] = {}
            assert brief == whole

    play(tmp_path, POOL, scene)


@pytest.mark.parametrize(
    ("command", "locale", "expected"),
    [
        ("status", "C", {"brief"}),
        ("status", "ja_JP.UTF-8", {"brief", message_codec.KEY}),
        ("status --json", "ja_JP.UTF-8", set()),
        ("status web", "C", set()),
        ("health", "C", {"brief"}),
        ("health", "ja_JP.UTF-8", {"brief", message_codec.KEY}),
    ],
)
def test_command_asks_only_for_what_it_prints(
    coordinator: Coordinator,  # noqa: F811
    run_sundog: Sundog,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
    command: str,
    locale: str,
    expected: set[str],
) -> None:
    monkeypatch.setenv("LC_ALL", locale)
    monkeypatch.setattr("unit.coordinator.restore", dict)
    run_sundog(*command.split())
    assert coordinator.asked[0].keys() - {"op"} == expected
