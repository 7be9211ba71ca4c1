"""Shell completion: click's own mechanism, with names from the coordinator."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

import click
import pytest
from click.shell_completion import ShellComplete

from sundog.cli.main import sundog
from sundog.control.client import Control
from sundog.solaris.zone import zones
from unit.cli.test_commands import coordinator  # noqa: F401 (a fixture)
from unit.coordinator import group, status

TOP = Path(__file__).parents[4]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("group move w", ["web", "wiki"]),
        ("group move web --node n", ["n1", "n2", "n3"]),
        ("group remove web --zone w", ["www"]),
        ("timeline d", ["db"]),
        ("log --group wi", ["wiki"]),
        ("fence off n", ["n1", "n2", "n3"]),
        ("exp", ["explain", "export"]),
        ("resource suspend db", ["db.data", "db.ip"]),
    ],
)
def test_names_are_completed(coordinator, words, expected):  # noqa: F811
    coordinator.status = status(web=group(), wiki=group(), db=group())
    rows = [{"settings": {"zone": "www"}}, {"settings": {"pool": "wet"}}, {"settings": {"zone": "www"}}]
    coordinator.answers["resources"] = {"resources": rows}
    line = f"sundog --control {coordinator.path} {words}"
    done = subprocess.run(
        [sys.executable, "-m", "sundog.cli.main"],
        capture_output=True,
        text=True,
        check=False,
        env={
            **os.environ,
            "PYTHONPATH": str(TOP / "lib"),
            "_SUNDOG_COMPLETE": "bash_complete",
            "COMP_WORDS": line,
            "COMP_CWORD": str(len(line.split()) - 1),
        },
    )
    assert [one.partition(",")[2] for one in done.stdout.splitlines()] == expected, done.stderr


def test_bash_loads_the_packaged_completion_script(tmp_path):
    command = tmp_path / "sundog"
    command.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m sundog.cli.main "$@"\n')
    command.chmod(0o755)
    done = subprocess.run(
        ["bash", "-c", '. "$0" && complete -p sundog', TOP / "pkg/completion/sundog"],
        capture_output=True,
        text=True,
        check=False,
        env={"PATH": f"{tmp_path}:{os.environ['PATH']}", "PYTHONPATH": str(TOP / "lib")},
    )
    assert "_sundog_completion sundog" in done.stdout, done.stderr


def test_every_group_node_resource_and_monitor_in_a_command_is_completed(coordinator):  # noqa: F811
    coordinator.status = status(web={**group(monitors={"page": {}}), "replica": {}})
    context = click.Context(sundog)
    commands = [sundog]
    lacking = []
    context.params["control"] = coordinator.path
    for command in commands:
        if isinstance(command, click.Group):
            commands += [command.get_command(context, name) for name in command.list_commands(context)]
        lacking += [
            (command.callback.__module__, command.name, one.name)
            for one in command.params
            if one.name.rstrip("s") in ("group", "node", "resource", "monitor", "file")
            and not one.shell_complete(context, "")
        ]
    assert not lacking


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("group remove web --zone", ["www"]),
        ("group remove web --yes --zone www --zone", ["www"]),
        ("group remove --zone", ["pg", "www"]),
        ("group add new --zone", ["wiki"]),
    ],
)
def test_only_zones_that_the_command_can_take_are_offered(monkeypatch, tmp_path, words, expected):
    def ask(control, op, group):
        rows = {"web": {"settings": {"zone": "www"}}, "db": {"settings": {"zone": "pg"}}}
        return {op: [row for name, row in rows.items() if group in ("", name)]}

    zoneadm = tmp_path / "zoneadm"
    zoneadm.write_text("#!/bin/sh\nprintf '%s\\n' 0:global:running 1:www:running 2:wiki:running -:old:installed\n")
    zoneadm.chmod(0o755)
    monkeypatch.setattr(zones, "ZONEADM", str(zoneadm))
    monkeypatch.setattr(Control, "ask", ask)
    offered = ShellComplete(sundog, {}, "sundog", "").get_completions(words.split(), "")
    assert [one.value for one in offered] == expected


@pytest.mark.parametrize("command", ["add", "remove"])
def test_no_zone_is_offered_without_zoneadm_and_a_coordinator(monkeypatch, tmp_path, command):
    monkeypatch.setattr(zones, "ZONEADM", str(tmp_path / "zoneadm"))
    words = ["--control", str(tmp_path / "control"), "group", command, "web", "--zone"]
    assert ShellComplete(sundog, {}, "sundog", "").get_completions(words, "") == []
