"""Which hosts cannot set up the SMF instances of the configuration, for `apply` and for the status on every node.

The heartbeats tell only the leader that a host is unfit for a group. So a host that has such a failure reports it to
all others, repeatedly. A report expires, and ends with the run of the coordinator that sent it.
"""

import asyncio
from typing import Any, Callable, Collection, Coroutine, Mapping, NamedTuple, Optional

from sundog.daemon.settings.settle import LAID_OUT_WITHIN_S, Settlement
from sundog.peers import Peers

REPORT_EACH_S = 10.0
_EXPIRES_S = 3.5 * REPORT_EACH_S
_TRAVEL_S = 20.0

#: node, cause, and group; that is null if the host has not taken the configuration at all.
Failure = dict[str, Any]


class Report(NamedTuple):
    causes: Mapping[str, str]  # as Settlement.failures
    run: str  # the sender's incarnation
    until: float


class LayoutReports:
    """`run`: this coordinator's incarnation; `begin` starts a task."""

    def __init__(
        self, settlement: Settlement, peers: Peers, run: str, begin: Callable[[Coroutine[Any, Any, None]], None]
    ) -> None:
        self._settlement = settlement
        self._peers = peers
        self._run = run
        self._begin = begin
        self._loop = settlement.loop
        self._name = settlement.name
        self._reports: dict[str, Report] = {}
        self._sending = False
        self._changed = asyncio.Event()

    def failures(self) -> list[Failure]:
        """Of all hosts, as far as this one knows."""
        causes: dict[str, Mapping[str, str]] = {self._name: self._settlement.failures}
        for node, report in self._reports.items():
            member = self._settlement.ledger().members.get(node)
            if (
                member is not None
                and member.joined
                and str(member.incarnation) == report.run
                and self._loop.time() < report.until
            ):
                causes[node] = report.causes
        return _rows(causes)

    def received(self, node: str, run: str, causes: Mapping[str, str]) -> None:
        if node in self._peers.others():
            self._reports[node] = Report(causes, run, self._loop.time() + _EXPIRES_S)

    def own_changed(self) -> None:
        self._changed.set()
        if not self._sending:
            self._sending = True
            self._begin(self._send())

    async def _send(self) -> None:
        """Until the others have been told that nothing fails any more."""
        while self._changed.is_set() or self._settlement.failures:
            self._changed.clear()
            members = self._peers.up()
            causes = self._settlement.failures
            await self._peers.ask_all(
                {"op": "layout-report", "node": self._name, "run": self._run, "causes": causes}, members
            )
            until = self._loop.time() + REPORT_EACH_S
            while causes and not self._changed.is_set() and members == self._peers.up() and self._loop.time() < until:
                await asyncio.sleep(0.2)
        self._sending = False

    async def after_apply(self, version: int, only: Optional[Collection[str]] = None) -> list[Failure]:
        """Wait until each host that is up has set up this configuration or failed to.

        A host that does not answer, or runs an earlier release, is left out. `only`: the other hosts to be asked.
        """
        others = [node for node in self._peers.up() if only is None or node in only]
        own, answers = await asyncio.gather(
            self._settlement.outcome(version),
            self._peers.ask_all({"op": "layout", "version": version}, others, LAID_OUT_WITHIN_S + _TRAVEL_S),
        )
        causes = {self._name: own}
        for node, answer in answers.items():
            if answer.get("ok"):
                causes[node] = answer["causes"]
                self.received(node, answer["run"], answer["causes"])
        return _rows(causes)


def by_group(failures: list[Failure]) -> dict[str, str]:
    """One sentence for each group, as in `failed` of an apply."""
    found: dict[str, list[str]] = {}
    for one in failures:
        if one["group"]:
            found.setdefault(one["group"], []).append(f"{one['node']} cannot set up its SMF instances: {one['cause']}")
    return {group: "; ".join(texts) for group, texts in found.items()}


def _rows(causes: Mapping[str, Mapping[str, str]]) -> list[Failure]:
    return [
        {"node": node, "group": group or None, "cause": cause}
        for node in sorted(causes)
        for group, cause in causes[node].items()
    ]
