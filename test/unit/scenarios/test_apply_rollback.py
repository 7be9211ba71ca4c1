"""A change after which a group fails is rolled back, and a failed addition leaves the group running."""

import json
from functools import partial

import pytest

from sundog import runtime
from sundog.monitord.health_state import BAD, GOOD, UNKNOWN, ProbeResult
from sundog.units import FAILED
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
SERVER = "exec, start: /usr/bin/sleep 100000 &"
CHANGED = "exec, start: /opt/changed"
MONITOR = (
    "    monitors:\n      flag: {type: command, run: /usr/bin/test ! -e /var/tmp/ill, resource: server, "
    "every: 1s, start_wait: 1s}\n"
)


class Operator:
    """Runs commands on n2, while the group runs on n1."""

    def __init__(self, folder):
        server = f"{SERVER}, watch: {{every: 1s}}"
        self.site = VirtualSite(folder, NODES, server=server, more=MONITOR, timeout_s=5).boot()
        for node in NODES[1:]:
            self.site.until_fit(node, "n2")
        self.text = self.site.configuration("n2")
        self.file = folder / "new.yaml"

    def types(self, line, status=0):
        ran = self.site.run("n2", line)
        assert ran.status == status, ran
        return ran

    def on_start(self, action):
        """Call `action(machine, is_changed)` whenever a node starts the server."""

        def call_action(machine):
            action(machine, CHANGED in self.site.configuration(machine.name))

        for machine in self.site.cluster.machines:
            machine.resource("tcp", "server").during_start = partial(call_action, machine)

    def edits(self, *pairs):
        text = self.text
        for old, new in pairs:
            assert old in text
            text = text.replace(old, new)
        self.file.write_text(text)
        return text

    def group(self):
        return self.site.status("n1")["groups"]["tcp"]

    def version(self):
        return self.site.status("n2")["config_version"]

    def sees_the_group_as_before(self):
        def is_healthy():
            group = self.group()
            return (group["state"], group["owner"], group["ill"], group["failures"]) == (
                "online",
                "n1",
                "",
                [],
            ) and group["resources"] == {"server": "online", "ip": "online"}

        self.site.until("the group is healthy on n1", is_healthy, 60)
        assert self.site.configuration("n1") == self.text
        assert self.site.has_address("n1")


@scenario
def test_group_that_fails_to_start_is_rolled_back_on_its_node_after_the_client_disconnects(tmp_path):
    tried = set()

    def fail_if_changed(machine, is_changed):
        machine.resource("tcp", "server").start_error = "the command failed with status 1" if is_changed else ""
        if is_changed:
            tried.add(machine.name)

    ann = Operator(tmp_path)
    ann.on_start(fail_if_changed)
    version = ann.version()
    source = ann.edits((SERVER, CHANGED), (".0.100/", ".0.102/"))
    request = json.dumps({"op": "apply", "source": source, "stop": True, "rollback": True})
    client = runtime.current().create_control_socket()
    client.connect(ann.site["n2"].control)
    client.sendall(request.encode() + b"\n")
    client.close()
    undone = f"configuration {version + 1} was rolled back: group tcp: failed on n1: server"
    journal = ann.site.lab.path("n2", "/var/sundog/journal")
    ann.site.until("the configuration is rolled back", lambda: undone in journal.read_text(), 150)
    ann.sees_the_group_as_before()
    assert tried == {"n1"}


@scenario
def test_a_server_that_starts_and_fails_its_monitor_is_rolled_back(tmp_path):
    def fail_monitor_if_changed(machine, is_changed):
        machine.check_results["tcp.flag"] = ProbeResult(BAD, "status 1") if is_changed else ProbeResult(GOOD)

    ann = Operator(tmp_path)
    ann.on_start(fail_monitor_if_changed)
    version = ann.version()
    epoch = ann.group()["epoch"]
    ann.edits((SERVER, CHANGED))
    result = json.loads(ann.types(f"sundog apply {ann.file} --yes --rollback --json", 1).out)
    assert result["rolled_back"] == {"version": version + 1, "restored": version, "failed": {}}
    assert "monitor flag fails" in result["failed"]["tcp"]
    ann.sees_the_group_as_before()
    assert (ann.group()["epoch"], ann.group()["monitors"]["flag"]["state"]) == (epoch, "good")


@scenario
def test_a_server_that_ends_soon_after_its_start_is_rolled_back(tmp_path):
    def end_soon_if_changed(machine, is_changed):
        if is_changed:
            machine.scheduler.call_later(0.2, partial(machine.smf.end_processes, "tcp", "server"))

    ann = Operator(tmp_path)
    ann.on_start(end_soon_if_changed)
    epoch = ann.group()["epoch"]
    ann.edits((SERVER, CHANGED))
    ran = ann.types(f"sundog apply {ann.file} --yes --rollback", 1)
    output = " ".join((ran.out + ran.err).split())
    assert "was rolled back: group tcp:" in output and "has not helped" not in output
    ann.sees_the_group_as_before()
    assert ann.group()["epoch"] == epoch


@scenario
def test_added_resource_that_failed_to_start_is_not_retried_by_other_restarts(tmp_path):
    ann = Operator(tmp_path)
    site = ann.site
    site["n1"].resource("tcp", "late").start_error = "the command failed with status 1"
    ann.edits(("      ip: ", "      late: {type: exec, start: /opt/late}\n      ip: "))
    ann.types(f"sundog apply --yes {ann.file}", 1)
    smf = site["n1"].smf
    site.until("the added resource has failed to start", lambda: smf.now[smf.find_unit("tcp", "late")].state is FAILED)
    tries = site.method_runs("n1", "late").count("start")
    site.until(
        "the health names the error",
        lambda: "the command failed with status 1" in site.sh("n1", "sundog health", check=False),
    )
    site.sh("n1", "sundog resource restart tcp.server")
    assert site.method_runs("n1", "late").count("start") == tries
    assert site.method_runs("n1", "server") == ["start", "stop", "start"]
    assert ann.group()["owner"] == "n1" and not ann.group()["failures"]
    site.sh("n1", "sundog rollback --yes")


@pytest.mark.parametrize(
    "check, state, edits",
    [("flag", BAD, []), ("server", BAD, []), ("flag", UNKNOWN, []), ("flag", BAD, [("tmp/ill", "tmp/other")])],
    ids=["monitor", "health check", "no result", "changed monitor"],
)
@scenario
def test_a_change_that_fails_only_a_check_shows_the_output_of_the_checked_resource(tmp_path, check, state, edits):
    def fail_check_if_changed(machine, is_changed):
        machine.check_results[f"tcp.{check}"] = ProbeResult(state, "no answer") if is_changed else ProbeResult(GOOD)
        machine.smf.read_output = lambda name: ("log", "no licence\n" if is_changed else "ready\n")

    ann = Operator(tmp_path)
    ann.on_start(fail_check_if_changed)
    ann.edits((SERVER, CHANGED), *edits)
    (log,) = json.loads(ann.types(f"sundog apply {ann.file} --yes --rollback --json", 1).out)["output"]["tcp"]
    assert (log["node"], log["resource"], log["lines"]) == ("n1", "server", ["no licence"])
    assert json.loads(ann.types("sundog explain tcp --json").out)["method_logs"] == []
