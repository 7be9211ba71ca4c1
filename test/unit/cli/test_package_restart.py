"""The restart after a package upgrade: when a timeout multiplier is set for it, and when that is removed."""

import time

import pytest

from sundog.cli.parts import package_restart
from sundog.cli.parts.command_context import Session
from sundog.cli.parts.package_restart import MULTIPLIER_DURATION_S, restart_with_long_leases
from sundog.core.ledger import formats
from sundog.errors import ConfigProblem
from sundog.system.run import CommandResult
from unit.cli.test_commands import coordinator  # noqa: F401 (fixture)
from unit.coordinator import RequestHandler, group
from virtual.shapes import SHAPES

TIMEOUT_S = 0.5
EXPORT = {"ok": True, "source": SHAPES["three nodes"], "files": {}}


class Host:
    """A node whose coordinator sets a timeout multiplier on request."""

    def __init__(self, server, monkeypatch):
        self.server = server
        self.status = server.status
        self.leases_at_restart = []
        self.status["nodes"]["n2"]["run"] = 1
        self.stretch(1)
        monkeypatch.setattr(RequestHandler, "on_stretch", self.on_stretch(), raising=False)

    def on_stretch(self):
        def answer(conversation, request):
            self.stretch(request["factor"], request["for_s"], request["reason"])
            conversation.say({"ok": True, "text": "done"})

        return answer

    def stretch(self, factor, for_s=0, reason=""):
        row = {"factor": factor, "group": "", "until": int(time.time()) + for_s, "reason": reason}
        row["scope"] = {"node": "", "group": "", "name": ""}
        lease_s = TIMEOUT_S * factor
        self.status.update(
            maintenance=[row] if factor > 1 else [],
            lease_s=0.9 * lease_s,
            timeouts={"timeout_s": TIMEOUT_S, "lease_s": lease_s},
        )

    def restart(self):
        self.leases_at_restart.append(self.status["timeouts"]["lease_s"])
        self.status["nodes"]["n2"]["run"] += 1

    def upgrade(self, restart=None):
        """Return the factors that the coordinator was asked for."""
        restart_with_long_leases(Session(self.server.path), restart or self.restart)
        return [request["factor"] for request in self.server.asked if request["op"] == "stretch"]


@pytest.fixture
def host(coordinator, monkeypatch):  # noqa: F811
    return Host(coordinator, monkeypatch)


def test_daemons_restart_with_a_long_lease_and_the_multiplier_is_removed(host):
    assert host.upgrade() == [20, 1]
    assert host.leases_at_restart == [10]


def test_long_timeout_needs_no_multiplier(host):
    host.status["timeouts"] = {"timeout_s": 10, "lease_s": 10}
    assert (host.upgrade(), host.leases_at_restart) == ([], [10])


def test_operators_multiplier_is_left_unchanged(host):
    host.stretch(4, 3600, "storage firmware")
    assert (host.upgrade(), host.leases_at_restart) == ([], [2])


def test_multiplier_about_to_expire_is_renewed_and_not_cut_short(host):
    host.stretch(50, 1, "storage firmware")
    assert (host.upgrade(), host.leases_at_restart) == ([50], [25])


def test_multiplier_that_another_node_set_during_the_restart_is_kept(host):
    def restart():
        host.stretch(20, MULTIPLIER_DURATION_S, "restart of Sundog on n1")
        host.restart()

    assert host.upgrade(restart) == [20]


def test_daemons_restart_even_if_the_multiplier_is_refused(host, capfd):
    host.server.answers["stretch"] = {"ok": False, "error": "a node runs the first release"}
    assert (host.upgrade(), host.leases_at_restart) == ([20], [TIMEOUT_S])
    assert "multiplier was not set for the restart: a node runs the first release" in capfd.readouterr().err


def test_a_witness_or_console_restarts_on_a_host_without_a_coordinator(tmp_path, capfd):
    restarts = []
    restart_with_long_leases(Session(str(tmp_path / "control")), lambda: restarts.append("all"))
    assert (restarts, capfd.readouterr().err) == (["all"], "")


def test_failfast_is_restarted_after_the_old_coordinator_has_ended(monkeypatch):
    pids = ["7", "7", "7", "8"]
    restarts = []

    def run(argv, timeout_s):
        if argv[1] == "restart":
            restarts.append((argv[2].split("/")[-1], bool(pids)))
            return CommandResult(argv, 0, "", "", False, 0)
        group = f"{argv[-1]}/:properties/restarter"
        return CommandResult(
            argv, 0, f"{group}/state astring online\n{group}/start_pid count {pids.pop(0)}", "", False, 0
        )

    monkeypatch.setattr(package_restart, "run", run)
    package_restart.restart_daemons()
    assert restarts[:2] == [("coordinator:default", True), ("failfast:default", False)]


@pytest.mark.parametrize("error", [ConfigProblem("pager defines hint"), ImportError("pager defines hint")])
@pytest.mark.parametrize("is_refused", [False, True])
def test_coordinator_detaches_if_the_new_release_cannot_load_the_configuration(
    host, monkeypatch, capfd, error, is_refused
):
    def parse(source, **options):
        raise error

    def leave():
        requests = [request for request in host.server.asked if request["op"] == "maintain"]
        suspended_at_leave.extend((request["group"], request["fail_over"]) for request in requests)

    suspended_at_leave = []
    host.status.update(groups={"web": group(), "db": group(owner="n2")})
    if is_refused:
        host.server.answers["maintain"] = {"ok": False, "error": "db is moving"}
    host.server.answers["export"] = EXPORT
    monkeypatch.setattr(package_restart, "parse", parse)
    monkeypatch.setattr(package_restart, "leave_and_restart_daemons", leave)
    monkeypatch.setattr(package_restart, "restart_daemons", host.restart)
    status = package_restart.finish_upgrade(Session(host.server.path))
    assert (status, suspended_at_leave, host.leases_at_restart) == (
        (1, [], []) if is_refused else (0, [("db", False)], [])
    )
    assert "pager defines hint" in capfd.readouterr().err


def test_only_the_active_configuration_decides_on_a_detachment(host, monkeypatch):
    """cluster.yaml may have an edit that does not load. Here there is no such file."""
    host.server.answers["export"] = EXPORT
    monkeypatch.setattr(package_restart, "_has_outdated_format", lambda session: False)
    monkeypatch.setattr(package_restart, "restart_daemons", host.restart)
    monkeypatch.setattr(package_restart, "leave_and_restart_daemons", lambda: pytest.fail("the node has left"))
    assert (package_restart.finish_upgrade(Session(host.server.path)), len(host.leases_at_restart)) == (0, 1)


@pytest.mark.parametrize("has_left", [True, False])
def test_coordinator_on_an_earlier_format_leaves_before_any_daemon_restarts(host, monkeypatch, has_left):
    steps = []

    def run(argv, timeout_s):
        steps.append(argv[1])
        return CommandResult(argv, 0 if has_left else 1, "", "", False, 0)

    monkeypatch.setattr(package_restart, "run", run)
    monkeypatch.setattr(package_restart, "restart_daemons", lambda: steps.append("restart"))
    monkeypatch.setattr(package_restart, "_find_load_problem", lambda session: "")
    host.server.quorum["format"] = formats.OLDEST - 1
    package_restart.finish_upgrade(Session(host.server.path))
    assert steps == (["disable", "restart", "enable"] if has_left else ["disable"])
