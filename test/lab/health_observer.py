"""Polls every source of a lab cluster's health, and waits until all of them agree.

    with observing(site, folder) as observer:
        observer.until("degraded", has={("vote-lost", "witness")})

The sources are the coordinator of each live node, `sundog status --json` and `sundog health` on that node, and the API
and /metrics of a real console that runs in the test's process.
"""

import json
import time
from contextlib import contextmanager
from typing import NamedTuple

from prometheus_client.parser import text_string_to_metric_families

from sundog.console.coordinator_connections import LocalEndpoint
from sunlab.lab import LabError
from unit.console.console_server import serve

#: The exit status of `sundog health` that goes with each health.
EXIT_STATUSES = {"ok": 0, "degraded": 1, "stopped": 1, "critical": 2}


class ReportedHealth(NamedTuple):
    """The health and problems that one source reports. Each problem is (code, name of the subject, node or "")."""

    health: str | None
    problems: frozenset[tuple[str, str, str]]

    @classmethod
    def of_status(cls, status):
        return cls(
            status.get("health"),
            frozenset(
                (one["code"], one["subject"]["name"] or "", one["node"] or "") for one in status.get("problems", ())
            ),
        )

    def has(self, wanted):
        """Return whether a problem matches `wanted`, which is a code, (code, subject) or (code, subject, node)."""
        start = (wanted,) if isinstance(wanted, str) else tuple(wanted)
        return any(problem[: len(start)] == start for problem in self.problems)


class NodeSocket(LocalEndpoint):
    """The control socket of a lab node. Its path changes with each boot."""

    def __init__(self, lab, node):
        super().__init__("")
        self.lab = lab
        self.node = node

    async def connect(self):
        try:
            self.path = f"/proc/{self.lab.pid(self.node)}/root/run/sundog/control"
        except LabError:
            raise ConnectionRefusedError from None
        return await super().connect()


class Observer:
    """Compares the sources. `samples` is the last scrape of /metrics, `exit_status` the last of `sundog health`."""

    def __init__(self, site, console):
        self.site = site
        self.lab = site.lab
        self.console = console
        self.client = console.browser()
        self.samples = []
        self.exit_status = None

    def until(self, health, has=(), lacks=(), nodes=None, commands=True, within_s=120.0):
        """Wait until all sources report this health, all problems in `has` and none in `lacks`. Return their report.

        `nodes` are the nodes to query, by default all that are on. `commands=False` saves two processes on each node.
        """

        def is_expected(verdict):
            return verdict.health == health and all(map(verdict.has, has)) and not any(map(verdict.has, lacks))

        deadline = time.monotonic() + within_s
        while True:
            seen = {}
            # The cheap sources come first, and the first that disagrees ends the round.
            for source, verdict in self._reports(nodes or list(self.lab.init_pids()), commands):
                seen[source] = verdict
                if not is_expected(verdict) or len(set(seen.values())) > 1:
                    break
            else:
                return verdict
            assert time.monotonic() < deadline, (
                f"expected {health} with {list(has)} and without {list(lacks)}\n"
                + "".join(f"{source}: {one.health} {sorted(one.problems)}\n" for source, one in seen.items())
                + "\n".join(map(self.site.told, self.site.nodes))
            )
            time.sleep(self.site.asks_each_s)

    def metric(self, name, **labels):
        """Return the values of the series `sundog_NAME` with these labels in the last scrape."""
        return [
            one.value for one in self.samples if one.name == f"sundog_{name}" and labels.items() <= one.labels.items()
        ]

    def until_metric(self, name, expected, **labels):
        """Scrape until `metric` returns `expected`. On a busy machine a scrape may be incomplete."""

        def matches():
            if self.metric(name, **labels) != expected:
                self._from_metrics()
            return self.metric(name, **labels) == expected

        self.site.until(f"sundog_{name} with {labels} is {expected}", matches, 120)

    def _reports(self, nodes, commands):
        for node in nodes:
            yield f"the coordinator of {node}", ReportedHealth.of_status(self.site.status(node))
        yield "the console's API", self._from_api()
        yield "/metrics", self._from_metrics()
        for node in nodes if commands else ():
            yield f"the commands on {node}", self._from_commands(node)

    def _from_api(self):
        (cluster,) = self.client.get("/api/v1/clusters").json["clusters"]
        return ReportedHealth.of_status(cluster["status"] or {})._replace(health=cluster["health"])

    def _from_metrics(self):
        families = text_string_to_metric_families(self.client.get("/metrics").text)
        self.samples = [sample for family in families for sample in family.samples]
        states = [one.labels["state"] for one in self.samples if one.name == "sundog_cluster_health" and one.value]
        problems = [one.labels for one in self.samples if one.name == "sundog_problem"]
        return ReportedHealth(
            " ".join(states), frozenset((one["code"], one["subject"], one["node"]) for one in problems)
        )

    def _from_commands(self, node):
        printed = self.lab.exec(node, ["/bin/sh", "-c", "sundog status --json"], check=False).stdout
        verdict = ReportedHealth.of_status(json.loads(printed or "{}"))
        self.exit_status = self.lab.exec(node, ["/bin/sh", "-c", "sundog health"], check=False).returncode
        if self.exit_status != EXIT_STATUSES.get(verdict.health):
            return verdict._replace(health=f"{verdict.health}, but 'sundog health' exits with {self.exit_status}")
        return verdict


@contextmanager
def observing(site, folder):
    """Yield an observer of a `Site` whose coordinators run. The console keeps its files in `folder`."""
    with serve({"site": [NodeSocket(site.lab, node) for node in site.nodes]}, folder) as console:
        yield Observer(site, console)
