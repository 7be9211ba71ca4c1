"""Runs the commands of a tier, and ends them if the run is interrupted."""

import contextlib
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from xml.etree.ElementTree import ParseError

from runner.results import Result, has_failure, read_junit

#: The time that an interrupted stage gets to remove its labs and servers.
CLEANUP_S = 60
NO_TESTS_COLLECTED = 5
_POLL_S = 0.1


@dataclass(frozen=True)
class Stage:
    """One command. If it is pytest, each of its tests is a result; otherwise the command is one."""

    name: str
    argv: Sequence[str]
    is_pytest: bool = False
    may_be_empty: bool = False  # the user's options may deselect all its tests
    paths: Sequence[str] = ()  # where pytest finds the tests

    def find_log(self, reports: Path) -> Path:
        return reports / f"{self.name}.log"

    def describe(self) -> str:
        return f"== {self.name}: {shlex.join([*self.argv, *self.paths])}"


class RunningStage:
    def __init__(self, stage: Stage, reports: Path, is_live: bool) -> None:
        self.stage = stage
        self.report = reports / f"{stage.name}.xml"
        self.log = None if is_live else stage.find_log(reports)
        self.report.unlink(missing_ok=True)
        argv = list(stage.argv)
        if stage.is_pytest:
            argv += [f"--junitxml={self.report}", "-o", "junit_family=xunit1", *stage.paths]
        if is_live:
            print(stage.describe(), flush=True)
        self.began = time.monotonic()
        self.seconds = 0.0
        self.processor_s = 0.0
        with self.log.open("w") if self.log else contextlib.nullcontext() as output:
            # In its own process group, the stage gets exactly one interrupt, so its cleanup is not interrupted too.
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "INT", *argv],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )

    def lower_priority(self) -> None:
        """Linux may divide the processors among sessions first, and among their processes only after that."""
        with contextlib.suppress(OSError):
            Path(f"/proc/{self.process.pid}/autogroup").write_text("19")

    def is_running(self) -> bool:
        if self.process.returncode is None:
            self.seconds = time.monotonic() - self.began
            before = os.times()
            if self.process.poll() is not None:  # the process now counts among the children that have ended
                self.processor_s = sum(os.times()[2:4]) - sum(before[2:4])
        return self.process.returncode is None

    def send_signal(self, number: int) -> None:
        if self.is_running():
            os.killpg(self.process.pid, number)

    def finish(self, is_quiet: bool = False) -> list[Result]:
        """Wait for the end of an interrupted stage, and return its results.

        Print its output, unless `is_quiet` is true and it has passed.
        """
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(CLEANUP_S)
        self.send_signal(signal.SIGKILL)
        status = self.process.wait()
        results = self._read_results(status)
        if self.log and (has_failure(results) or not is_quiet):
            print(f"{self.stage.describe()}\n{self.log.read_text(errors='replace')}", end="")
        print(f"== {self.stage.name}: exit status {status} after {self.seconds:.0f} s", flush=True)
        return results

    def _read_results(self, status: int) -> list[Result]:
        if not self.stage.is_pytest:
            return [Result(self.stage.name, "failed" if status else "passed", self.seconds, self.processor_s)]
        if status == NO_TESTS_COLLECTED and self.stage.may_be_empty:
            return []
        try:
            results = read_junit(self.report)
        except (OSError, ParseError):
            return [Result(self.stage.name, "failed")]
        if status and not has_failure(results):
            results.append(Result(self.stage.name, "failed"))
        return results


class Queue:
    """Stages that run a few at a time. Idle ones get only the processor time that other processes leave."""

    def __init__(self, stages: Sequence[Stage], slots: int, is_idle: bool = False) -> None:
        self.waiting = list(stages)
        self.running: list[RunningStage] = []
        self._slots = slots
        self._is_idle = is_idle

    def __bool__(self) -> bool:
        return bool(self.waiting or self.running)

    def advance(self, reports: Path) -> list[RunningStage]:
        """Start stages in the free slots, and return those that have ended."""
        ended = [stage for stage in self.running if not stage.is_running()]
        self.running = [stage for stage in self.running if stage not in ended]
        while self.waiting and len(self.running) < self._slots:
            stage = self.waiting.pop(0)
            prefix = ["chrt", "--idle", "0"] if self._is_idle else []
            self.running.append(RunningStage(replace(stage, argv=[*prefix, *stage.argv]), reports, is_live=False))
            if self._is_idle:
                self.running[-1].lower_priority()
        return ended


class Run:
    """The results so far. After SIGINT, SIGTERM or SIGHUP, no further stage begins."""

    def __init__(self, reports: Path) -> None:
        reports.mkdir(parents=True, exist_ok=True)
        self.reports = reports
        self.results: list[Result] = []
        self.interrupted_by = 0
        #: They get the name and the results of each queued stage that has ended without an interrupt.
        self.listeners: list[Callable[[str, list[Result]], None]] = []
        self._background = Queue((), 0)

    def note_signal(self, number: int, frame: object) -> None:
        if not self.interrupted_by:
            self.results.append(Result(f"interrupted by {signal.Signals(number).name}", "failed"))
        self.interrupted_by = number

    def execute(self, *stages: Stage) -> bool:
        """Run the stages at the same time, and return whether all pass. Only the first prints while it runs."""
        if self.interrupted_by:
            return False
        running = [RunningStage(stage, self.reports, is_live=stage is stages[0]) for stage in stages]
        while [each for each in running if each.is_running()] and not self.interrupted_by:
            time.sleep(_POLL_S)
        return self._finish(running)

    def execute_queue(self, stages: Sequence[Stage], slots: int) -> None:
        """Run the stages in their order, `slots` at a time. Only those that fail print their output."""
        self._drain(Queue(stages, slots))

    @contextlib.contextmanager
    def in_background(self, stages: Sequence[Stage], slots: int) -> Iterator[None]:
        """Run these stages at idle priority beside the queues of the block. Wait for the rest at its end."""
        self._background = Queue(stages, slots, is_idle=True)
        yield
        self._drain(self._background)

    def _drain(self, queue: Queue) -> None:
        while queue and not self.interrupted_by:
            for ended in (*queue.advance(self.reports), *self._background.advance(self.reports)):
                results = ended.finish(is_quiet=True)
                self.results += results
                for listener in self.listeners:
                    listener(ended.stage.name, results)
            time.sleep(_POLL_S)
        self._finish(queue.running)

    def _finish(self, running: Sequence[RunningStage]) -> bool:
        for each in running:
            each.send_signal(signal.SIGINT)
        results = [result for each in running for result in each.finish()]
        self.results += results
        return not has_failure(results)
