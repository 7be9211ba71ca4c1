"""Runs the alertd of one or more nodes in this process, with the test's clocks and a fake coordinator for each."""

import json
import os

from sundog import alert
from sundog.alertd.dispatcher import AlertDispatcher
from sundog.alertd.status_report import LatestReport
from sundog.config.load import validate
from sundog.errors import SundogError
from sundog.health.problem import Problem
from sundog.incident.history_files import FILE
from sundog.resource import parameters
from unit.alert.test_incident import BEGAN, db, lost
from unit.two_nodes import TWO

FALLS = [lost(0), db(0, "TAKEOVER", "n2", "n1 has been silent", "n1")]
SERVES = db(9, "GROUP-ONLINE", "n2", "n1 has been silent")
BACK = {**lost(300), "code": "JOINED", "text": "n1 is in the cluster"}
GROUPS = "groups: {db: {nodes: [n1, n2], resources: {db: {type: exec, start: /opt/db}}}}\n"
OPS = "alerts: {ops: {type: syslog}}\n"


def fails(at, group="db"):
    return {**db(at, "STOPPING", "n2", "ill on n2: it hangs", "n2"), "group": group}


def serves(at, group="db", node="n2"):
    return {**db(at, "GROUP-ONLINE", node, ""), "group": group}


def host_monitor_blips(at):
    entry = {"text": "monitor swap: 99 % used", "group": "", "own": 1}
    return [
        {**lost(at, "n2"), **entry, "code": "HOST-MONITOR-BAD"},
        {**lost(at + 1, "n2"), **entry, "code": "HOST-MONITOR-GOOD"},
    ]


def _build_service(state):
    last_known = {"last_known": {"state": "serving", "node": "n1"}} if state == "unknown" else {}
    return {"state": state, "reason": "its reason", **last_known}


class Node:
    """One node. With `is_hung` its alertd does not run."""

    def __init__(self, site, name):
        self.site = site
        self.name = name
        self.folder = site.folder / name
        self.folder.mkdir()
        self.is_hung = self.is_cut_off = False
        self.booted_at = -1000.0
        self.report = LatestReport(lambda: site.cluster.alerts, lambda: site.now)
        self.restart()

    def restart(self):
        site = self.site
        self.teller = AlertDispatcher(
            str(self.folder),
            lambda: site.cluster,
            self,
            lambda: BEGAN + site.now + site.clock_error,
            lambda: site.now - self.booted_at,
        )

    def reboot(self):
        self.booted_at = self.site.now
        self.report = LatestReport(lambda: self.site.cluster.alerts, lambda: self.site.now)
        self.restart()

    def ask(self, op, nodes=(), keys=(), report=""):
        if self.is_cut_off:
            raise SundogError("no coordinator answers")
        if op == "status":
            return {"status": self.site.status(self.name)}
        if op == "alert-report":
            return self.report.receive(json.loads(report)) or {}
        asked = (
            [self.site.nodes[name] for name in nodes if name in self.site.up & self.site.nodes.keys()]
            if nodes
            else [self]
        )
        return {
            "reports": {one.name: one.report.for_peer(keys) for one in asked},
        }

    def look(self):
        self.site.looking = self.name
        self.teller.run_once()
        if self.site.waits_for_sends:
            self.teller.finish(120)

    def write(self, entries):
        path = self.folder / FILE
        with open(path, "a") as file:
            file.writelines(json.dumps(one) + "\n" for one in entries)

    def channel(self, name="ops"):
        return next(one for one in self.report.summary()["channels"] if one["alert"] == name)


class Site:
    """A cluster whose leader is n2.

    With `monkeypatch`, messages go to `sent`, unless `refuse(node, alert type, message)` raises.
    """

    def __init__(self, folder, monkeypatch=None, names=("n2",), alerts=OPS):
        self.folder = folder
        self.now = 0.0
        self.clock_error = 0.0
        self.cluster = validate(TWO + GROUPS + alerts, name="c.yaml", types=parameters(), fetch=lambda _: "").cluster
        self.leader = "n2"
        self.up = {"n2", "n3", *names}
        self.up_since = {}
        self.problems = {}
        self.services = {}  # the state of each group
        self.sent = []
        self.attempts = []
        self.looking = ""
        self.waits_for_sends = True
        self.refuse = lambda node, kind, message: None
        self.nodes = {}
        self.nodes = {name: Node(self, name) for name in names}
        if monkeypatch is not None:
            monkeypatch.setattr(alert, "send", self._send)
            monkeypatch.setattr(os, "fsync", lambda _: None)

    def __getitem__(self, name):
        return self.nodes[name]

    def _send(self, kind, params, message):
        node = self.looking
        self.attempts.append(self.now)
        self.refuse(node, kind, message)
        self.sent.append((node, message))

    def status(self, node):
        problems = [problem.as_json(BEGAN + since, self.now - since) for problem, since in self.problems.items()]
        return {
            "node": node,
            "leader": self.leader,
            "problems": problems,
            "groups": {name: {"service": _build_service(state)} for name, state in self.services.items()},
            "nodes": {
                name: {
                    "state": "up" if name in self.up else "down",
                    "since_s": self.now - self.up_since.get(name, -1e6),
                }
                for name in ("n1", "n2", "n3")
            },
        }

    def begin(self, code, name, node=None, group=None, planned=False, cause=None):
        problem = Problem(
            code, name, node, f"{name} has {code}", "repair it", group, planned, caused_by=cause and cause.id
        )
        self.problems[problem] = self.now
        return problem

    def happens(self, *entries, on=None):
        for name in on or self.up & self.nodes.keys():
            self[name].write(entries)

    def until(self, end, step=2.0):
        """Advance the time, and run the alertd of every node that is up at each step."""
        while self.now < end:
            self.now = min(self.now + step, end)
            for node in self.nodes.values():
                if node.name in self.up and not node.is_hung:
                    node.look()

    def told(self):
        return [(node, " ".join(message.kinds)) for node, message in self.sent]

    def subjects(self):
        return [message.subject for _, message in self.sent]


def away(node, kind, message):
    raise SundogError("the server is away")
