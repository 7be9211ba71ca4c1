"""The state of the agent: it reads the cluster periodically, and derives the status, the health and the journal."""

import asyncio
import contextlib
import os
import time
import traceback
from collections.abc import Callable, Iterable, Mapping
from typing import Any, cast

from sundog.alertd.status_report import LatestReport
from sundog.config.model import Cluster
from sundog.control.replies.status import ClusterHealth, ClusterStatus, HealthProblem
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon.offload.child_process import ChildRunner
from sundog.daemon.tasks import in_thread
from sundog.errors import NotPermitted, SundogError
from sundog.health.next_steps import choose_routine_step
from sundog.health.problem import Problem, overall_health, sort_worst_first
from sundog.health.problem_start_times import Onset, Onsets
from sundog.incident.cluster_clock import ClusterClock
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import Entry
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.pacemaker.cluster_view import ClusterView
from sundog.pacemaker.history_records import HistoryDeriver
from sundog.pacemaker.journal_entries import ChangeRecorder
from sundog.pacemaker.model import UnreadableOutput
from sundog.pacemaker.notes import AgentNotes
from sundog.pacemaker.problems import find_agent_problems, find_problems
from sundog.pacemaker.reader import ClusterReader, Reading
from sundog.pacemaker.settings import SettingsReader
from sundog.pacemaker.status import build_state, explain_no_leader
from sundog.pacemaker.tools import PacemakerTools
from sundog.system._listeners import Listeners
from sundog.system.log import log

#: The pause between two readings, and the shorter one while the DC carries out a transition.
POLL_S = 2.0
BUSY_POLL_S = 0.5


class NoPeers:
    """Stands in for a coordinator's connections to other nodes, and for the log lines that it gets from them."""

    def __init__(self, agent: "PacemakerAgent") -> None:
        self._agent = agent

    @property
    def name(self) -> str:
        return self._agent.name

    def others(self) -> list[str]:
        return []

    def up(self) -> list[str]:
        return []

    def stored_entries(self) -> list[Entry]:
        return []

    async def ask_all(
        self, request: Mapping[str, Any], nodes: Iterable[str] | None = None, within_s: float = 0.0
    ) -> dict[str, Answer]:
        return {}


class PacemakerAgent:
    """The agent. It is the `ControlBackend` of its control socket (server.py)."""

    def __init__(self, tools: PacemakerTools, settings: SettingsReader, var: str) -> None:
        self.loop = asyncio.get_running_loop()
        self.tools = tools
        self.settings = settings
        self.journal = AuditedJournal(os.path.join(var, "journal"), log)
        self.notes = AgentNotes(os.path.join(var, "pacemaker-notes"))
        self.view = ClusterView(self.loop.time, time.time)
        self.alerting = LatestReport(lambda: self.cluster.alerts, self.loop.time)
        self.child_runner = ChildRunner(self.loop)
        self.peers = NoPeers(self)
        self.final_log = self.peers
        self.on_change: Listeners[Callable[[], None]] = Listeners()
        self._reader = ClusterReader(tools, time.monotonic)
        self._read_lock = asyncio.Lock()
        self._woken = asyncio.Event()
        self._onsets = Onsets()
        self._recorder = ChangeRecorder(self.journal)
        # alertd follows only a coordinator's own file, `chronicle`. Here it sends problems and failovers instead.
        self._history = HistoryStore(var, "", is_abandoned=lambda generation: False)
        self._deriver = HistoryDeriver(self._history.load())
        self._clock = ClusterClock()

    @property
    def name(self) -> str:
        return self._reader.local_node or os.uname().nodename

    @property
    def cluster(self) -> Cluster:
        return self.settings()

    def log(self, code: str, severity: str, text: str, group: str = "", fields: Mapping[str, Any] = {}) -> None:
        self.journal.add(code, severity, text, group, fields=fields)

    async def refresh(self) -> None:
        """Take a reading. A failure becomes a part of the status."""
        async with self._read_lock:
            try:
                self.view.record_reading(await in_thread(self.loop, self._reader.read))
                self._extend_history()
            except SundogError as error:
                self.view.record_error(error)
            except Exception as error:  # noqa: BLE001 (no output of Pacemaker may end the agent, or pass for health)
                log(traceback.format_exc())
                self.view.record_error(UnreadableOutput(repr(error), msg("this is a bug in Sundog; please report it")))
        self._recorder.record(self.view, self._assess())
        self.on_change()

    def _extend_history(self) -> None:
        """Write the changes before any status shows them, because alertd then looks up their downtime."""
        marks = {"by": self.name, "clock": list(self._clock.reading())}
        records = [{**record, **marks} for record in self._deriver.derive_records(self.view)]
        if records:
            self._history.add(records)
        if self._history.is_checkpoint_due:
            self._history.renew_checkpoint()

    async def read_for_change(self) -> Reading:
        """Return a new reading of a cluster that can take a request. Raises SundogError."""
        await self.refresh()
        error = self.view.error
        if error is not None:
            raise SundogError(error.what, error.remedy, error.said, code=error.code)
        reason = explain_no_leader(self.view)
        if reason:
            raise NotPermitted(reason, msg("see 'sundog health'"), code="no-leader")
        assert self.view.reading is not None
        return self.view.reading

    def wake(self) -> None:
        """End the pause before the next reading."""
        self._woken.set()

    async def pause(self) -> None:
        reading = self.view.reading
        is_busy = reading is not None and not reading.is_idle and not explain_no_leader(self.view)
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._woken.wait(), BUSY_POLL_S if is_busy else POLL_S)
        self._woken.clear()

    def _assess(self) -> list[Problem]:
        problems = sort_worst_first(
            [
                *find_problems(self.view, self.cluster.name, self.notes.maintenance, self.notes.overdue),
                *find_agent_problems(self.name, self.alerting.summary(), self.settings.error),
            ]
        )
        now = Onset(self.loop.time(), int(time.time()))
        self._onsets.follow((problem.key for problem in problems), now, is_complete=True)
        return [problem._replace(next_step=choose_routine_step(problem)) for problem in problems]

    def status(self, brief: bool = False) -> ClusterStatus:
        now = self.loop.time()
        problems = self._assess()
        onsets = [self._onsets.by_key[problem.key] for problem in problems]
        # Incidents raise no alerts here, so every problem has an alert of its own.
        rows = [
            cast(HealthProblem, {**problem.as_json(onset.since, now - onset.at), "incident": False})
            for problem, onset in zip(problems, onsets)
        ]
        age_s: float | None = None if self.view.read_at is None else round(now - self.view.read_at, 1)
        alertd_age_s = self.alerting.summary()["age_s"]
        state = build_state(self.view, self.cluster.name, self.name, self._reader.version, self.notes.maintenance)
        health: ClusterHealth = {
            "health": overall_health(problems),
            "problems": rows,
            "reports": {
                self.name: {
                    "age_s": age_s,
                    "daemons": {"alertd": {"age_s": alertd_age_s}} if self.cluster.alerts else {},
                }
            },
        }
        return {**state, **health}
