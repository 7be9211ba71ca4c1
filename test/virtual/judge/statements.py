"""Collects everything that the nodes say about the present state of the groups while a sequence runs."""

import asyncio
import math
import re
from contextlib import suppress
from typing import NamedTuple

from sundog.console.metrics import ScrapeCollector
from virtual.judge.applications import NEEDS

_BUSY_POLL_S = 0.4
_QUIET_POLL_S = 2.8
#: Nodes are polled often for this long after a fault, a method, a journal entry or a change for the client.
_BUSY_S = 2.0
#: A slower answer was held up by a fault, so its time is not known.
_PROMPT_S = 0.05
_NO_ANSWER = (AssertionError, OSError, ValueError, asyncio.TimeoutError)
_GROUP_WELL = re.compile(r" *([\d.]+) (\w+): GROUP-WELL group (\w+) ")
_SERVING_BY_STATE = {"serving": True, "unverified": None, "unknown": None}


class Statement(NamedTuple):
    """One node's status of one group, at a true time."""

    at: float
    node: str
    group: str
    state: str
    code: str
    is_planned: bool
    health: str

    def __str__(self):
        return f"at {self.at:.2f} {self.node} says {self.state} ({self.code}), with health {self.health}"


def list_recoveries(cluster):
    """Return the true time, the node and the group of each GROUP-WELL."""
    return [(float(found[1]), found[2], found[3]) for found in map(_GROUP_WELL.match, cluster.trace) if found]


class StatementWatch:
    """Polls the status. Whenever a group's state changes there, the node's other outputs must repeat it."""

    def __init__(self, client):
        self._client = client
        self._cluster = client.cluster
        self._trace_length = 0
        self._busy_until = 0.0
        self._compared = {}  # by node and group: the last state that was compared with the other outputs
        self._printed = set()  # the states and codes for which `sundog explain` has run
        self.statements = []
        self.disagreements = []

    @property
    def _now(self):
        return self._cluster.scheduler.now

    async def watch(self, machine):
        polled_at = -math.inf
        while True:
            await asyncio.sleep(_BUSY_POLL_S)
            if self._is_busy() or self._now > polled_at + _QUIET_POLL_S:
                polled_at = self._now
                with suppress(*_NO_ANSWER):
                    await self._poll(machine)

    def _is_busy(self):
        if len(self._cluster.trace) > self._trace_length:
            self._trace_length = len(self._cluster.trace)
            self._busy_until = self._now + _BUSY_S
        return bool(self._client.current) and self._now < self._busy_until

    async def _poll(self, machine):
        asked_at = self._now
        status = (await machine.ask(op="status")).get("status")
        if status is None or self._now > asked_at + _PROMPT_S:
            return
        for group in NEEDS:
            service = status["groups"][group]["service"]
            said = service["state"], service["code"], service["planned"], status["health"]
            self.statements.append(Statement(asked_at, machine.name, group, *said))
        for statement in self.statements[-len(NEEDS) :]:
            if self._compared.get((machine.name, statement.group)) != statement.state:
                await self._compare_outputs(machine, statement, status)

    async def _compare_outputs(self, machine, statement, status):
        group = statement.group
        others = [*_find_contradictions(statement, status), *await self._read_explanation(machine, statement)]
        if others:
            service = (await machine.status())["groups"][group]["service"]
            if service["state"] != statement.state or self._now > statement.at + _PROMPT_S:
                return  # the state may have changed between the requests
        self._compared[machine.name, group] = statement.state
        self.disagreements += [f"disagreement: {group}: {statement}, but {other}" for other in others]

    async def _read_explanation(self, machine, statement):
        """Return the ways in which `explain` contradicts the status."""
        group = statement.group
        state = (await machine.ask(op="explain", group=group))["explain"]["service"]["state"]
        if state != statement.state:
            return [f"explain says {state}"]
        if (state, statement.code) in self._printed or not machine.is_on:
            return []
        self._printed.add((state, statement.code))
        ran = await machine.sundog("explain", group)
        if ran.status == 0 and ran.out.startswith(f"{group} is online") != (state == "serving"):
            return [f"explain prints '{ran.out.splitlines()[0]}'"]
        return []


def _find_contradictions(statement, status):
    serving = status["groups"][statement.group]["serving"]
    if serving is not _SERVING_BY_STATE.get(statement.state, False):
        yield f"serving is {serving}"
    for family in ScrapeCollector({"shop": {"status": status}}).collect():
        for sample in family.samples if family.name == "sundog_group_serving" else ():
            if sample.labels["group"] == statement.group and bool(sample.value) != bool(serving):
                yield f"{sample.name} is {sample.value}"
