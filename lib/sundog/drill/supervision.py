"""Runs the steps of a drill in a worker process, enforces the limits, and removes everything afterwards.

The worker leads a session, so that it can be killed at any point together with its commands.
"""

import os
import select
import signal
import threading
import time
import traceback
from collections.abc import Collection
from typing import Any, NoReturn

from sundog.atomic_files import sync_directory
from sundog.config.install import write_synced
from sundog.config.model import Group, ReplicaSpec
from sundog.directories import make_directory
from sundog.drill import clones
from sundog.drill.events import ABORTED, FAILED, PASSED, SKIPPED, DrillReporter
from sundog.drill.steps import DrillSteps
from sundog.json_lines import LineBuffer, decode_line
from sundog.message_codec import restore
from sundog.messages import msg
from sundog.replication.drill_site import MARKERS, DrillSite, kill_processes
from sundog.replication.receive_guard import ReceiveGuard, list_session

POLL_INTERVAL_S = 0.1
SPACE_INTERVAL_S = 5.0
#: Writes slow down and fail shortly before the quota is reached.
FULL_FRACTION = 0.95

#: An outcome and its text.
DrillEnding = tuple[str, str]


class DrillSupervisor:
    def __init__(
        self,
        reporter: DrillReporter,
        timeout_s: float,
        space: int,
        kept: str = "",
        hold: bool = False,
        stopped: Collection[str] = (),
    ) -> None:
        self._stopped = stopped
        self._kept = kept
        self._hold = hold
        self._reporter = reporter
        self._timeout_s = timeout_s
        self._deadline = time.monotonic() + timeout_s
        self._space = space
        self._is_cancelled = False
        self._is_too_large = False
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            signal.signal(number, self._cancel)

    def _cancel(self, *_: Any) -> None:
        self._is_cancelled = True

    def run(self, group: Group, replica: ReplicaSpec) -> DrillEnding:
        """Raises SundogError and OSError if the drill cannot begin."""
        site = DrillSite(replica.dataset)

        def remove() -> str:
            site.remove()
            return msg("the clone is removed")

        with site.occupy():
            if os.path.exists(site.marker) or clones.exist(site):
                site.remove()
            ending = self._find_interruption(site)
            if ending is not None:
                return ending
            self._space = clones.limit_space(site, self._space)
            make_directory(MARKERS, 0o700)
            write_synced(site.marker, group.name.encode(), 0o600)
            sync_directory(MARKERS)
            try:
                ending = self._run_worker(group, replica, site)
            finally:
                is_removed = self._reporter.run_step("remove", replica.resource, remove)
        return ending if is_removed or ending[0] == FAILED else (FAILED, self._reporter.failures[-1])

    def _run_worker(self, group: Group, replica: ReplicaSpec, site: DrillSite) -> DrillEnding:
        events, events_end = os.pipe()
        lifeline, lifeline_end = os.pipe()
        worker = os.fork()
        if not worker:
            os.close(lifeline_end)
            reporter = DrillReporter(events_end)
            steps = DrillSteps(reporter, group, replica, site, self._space, self._kept, self._hold, self._stopped)
            _work(steps, lifeline)
        os.close(events_end)
        has_ended = threading.Event()
        try:
            threading.Thread(target=self._watch_space, args=(site, has_ended), daemon=True).start()
            return self._relay(events, site)
        finally:
            has_ended.set()
            os.kill(worker, signal.SIGKILL)
            # The worker is never reaped, so no other session can get its ID.
            kill_processes(list_session(worker))

    def _watch_space(self, site: DrillSite, has_ended: threading.Event) -> None:
        while not self._is_too_large and not has_ended.wait(SPACE_INTERVAL_S):
            self._is_too_large = clones.measure_space(site) >= FULL_FRACTION * self._space

    def _relay(self, events: int, site: DrillSite) -> DrillEnding:
        """Pass the worker's events on until the drill ends."""
        buffer = LineBuffer()
        last: dict[str, Any] = {}
        last_at = 0.0
        held: DrillEnding | None = None
        while (ending := self._find_interruption(site)) is None:
            readable = select.select([0, events], [], [], POLL_INTERVAL_S)[0]
            if 0 in readable and not os.read(0, 4096):
                self._cancel()
            if events not in readable:
                continue
            data = os.read(events, 65536)
            if not data:
                ending = self._find_interruption(site) or (FAILED, msg("the process that runs the steps has died"))
                break
            for line in buffer.feed(data):
                last = restore(decode_line(line))
                if last["event"] == "end" and last["outcome"] == PASSED and self._hold:
                    held = PASSED, last["text"]
                    break
                if last["event"] == "end":
                    interruption = None if last["outcome"] == PASSED else self._find_interruption(site)
                    return interruption or (last["outcome"], last["text"])
                last_at = time.monotonic()
                self._reporter.send(**last)
        if last.get("event") == "begin":
            outcome = FAILED if ending[0] == FAILED else SKIPPED
            self._reporter.end_step(last["step"], last["resource"], outcome, ending[1], time.monotonic() - last_at)
        if held and not self._is_cancelled:
            return ABORTED, ending[1]  # the operator may not have finished with the clone
        return held or ending

    def _find_interruption(self, site: DrillSite) -> DrillEnding | None:
        if ReceiveGuard(site.dataset).is_claimed(0):
            return ABORTED, msg("the group has started on this node")
        if self._is_cancelled:
            return ABORTED, msg("the drill was cancelled")
        if site.is_end_requested:
            return ABORTED, msg("the clone had to give way to a change of the replica")
        if self._is_too_large:
            return FAILED, msg("the drill has reached its space limit of {space} MiB", space=self._space >> 20)
        if time.monotonic() >= self._deadline:
            return FAILED, msg("the drill has reached its time limit of {timeout_s:g} s", timeout_s=self._timeout_s)
        return None


def _work(steps: DrillSteps, lifeline: int) -> NoReturn:
    """Be the worker. If the supervisor dies, `lifeline` ends, and the worker kills what it has started."""

    def follow_supervisor() -> None:
        try:
            os.read(lifeline, 1)
            kill_processes(list_session(os.getpid()))
        finally:
            os.kill(os.getpid(), signal.SIGKILL)

    try:
        os.setsid()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        follower = threading.Thread(target=follow_supervisor)
        follower.start()
        steps.run()
        follower.join()
    except Exception:  # noqa: BLE001  # the worker must never return into the supervisor's code
        traceback.print_exc()
    finally:
        os._exit(1)
