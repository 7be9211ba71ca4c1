"""The launchers in bin/, and the operation `request: explain`."""

import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from sundog.control import client
from sundog.control.rights import Denied, Rights, check_permission
from sundog.daemon import control_server
from sundog.daemon._clients import user_request_rate_limits
from unit.control.fake_daemon import UIDS, coordinator, install_users
from virtual.three_nodes import run_on_three_nodes

TOP = Path(__file__).parents[3]
LAUNCHERS = ("sundogd", "sundog-failfast")
EXPLAIN = {"op": "request", "request": "explain", "group": "web"}


@pytest.fixture
def checkout(tmp_path):
    """A checkout whose virtual environment exists already, so that no launcher installs one."""
    top = tmp_path / "check out"
    shutil.copytree(TOP / "bin", top / "bin")
    (top / "lib").symlink_to(TOP / "lib")
    python = top / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
    python.chmod(0o755)
    return top


@pytest.mark.parametrize("name", LAUNCHERS)
def test_a_daemon_launcher_runs_from_a_checkout_and_ignores_the_current_folder(checkout, tmp_path, name):
    (tmp_path / "sundog.py").write_text("raise SystemExit('imported from the current folder')")
    done = subprocess.run([checkout / "bin" / name, "--help"], cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.lower().startswith(f"usage: {name}")


def test_the_package_takes_its_launchers_from_pkg_and_none_from_the_checkout():
    lines = (TOP / "pkg/sundog.p5m").read_text(encoding="utf-8").splitlines()
    sources = [line.split()[1] for line in lines if line.startswith("file ")]
    assert {f"pkg/bin/{name}" for name in LAUNCHERS} <= set(sources)
    assert [source for source in sources if source.startswith("bin/")] == []


@pytest.mark.slow
def test_every_node_answers_request_explain_with_a_line_for_each_node(tmp_path):
    expected = {"ok": True, "text": "n1 chosen\nn2 data: no such pool\nn3 fits"}

    async def scene(cluster):
        cluster["n2"].smf.problems = {"web": "data: no such\n pool"}
        await cluster.until(lambda: cluster.owner() == "n1" and cluster["n3"].run.node.leader is not None)
        daemon = cluster[cluster["n3"].run.node.leader].run.daemon

        def leader_knows_all_nodes():
            verdicts = daemon.node.explain(daemon.loop.time(), "web").verdicts
            return "no such" in verdicts["n2"] and verdicts["n3"] == "fits"

        await cluster.until(leader_knows_all_nodes)
        for machine in cluster.machines:
            assert await machine.ask(**EXPLAIN) == expected
        refused = await cluster["n3"].ask(**{**EXPLAIN, "group": "nosuch"})
        assert (refused["ok"], refused["code"]) == (False, "unknown-group")

    run_on_three_nodes(tmp_path, scene)


@pytest.mark.parametrize("rights", [Rights(read=True), Rights(groups=frozenset({"web"}))])
def test_request_explain_needs_the_right_to_read_the_group(rights):
    check_permission("ann", rights, "request", {**EXPLAIN, "node": ""})


@pytest.mark.parametrize("rights", [Rights(), Rights(groups=frozenset({"payroll"}))])
def test_request_explain_is_denied_without_the_right_to_read_the_group(rights):
    with pytest.raises(Denied, match="solaris.sundog.read"):
        check_permission("ann", rights, "request", {**EXPLAIN, "node": ""})


def test_request_explain_is_not_journalled_or_counted_as_an_action(tmp_path, monkeypatch):
    async def leader(request):
        return {"ok": True, "text": "", "verdicts": {"n1": "chosen"}}

    counted = []
    monkeypatch.setattr(
        user_request_rate_limits.RateLimiter, "count_request", lambda self, user, rights, name: counted.append(name)
    )
    monkeypatch.setattr(control_server, "peer_uid", lambda connection: UIDS["reader"])
    with coordinator(tmp_path) as desk:
        install_users(monkeypatch)
        desk.request = leader
        assert client.Control(desk.path).ask(**EXPLAIN)["text"] == "n1 chosen"
        assert (desk.said(), counted) == ([], [])
