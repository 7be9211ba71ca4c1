"""Runs the commands of a tier, and ends them if the run is interrupted."""

import contextlib
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from xml.etree.ElementTree import ParseError

from runner.results import Result, has_failure, read_junit

#: The time that an interrupted stage gets to remove its labs and servers.
CLEANUP_S = 60
NO_TESTS_COLLECTED = 5


@dataclass(frozen=True)
class Stage:
    """One command. If it is pytest, each of its tests is a result; otherwise the command is one."""

    name: str
    argv: Sequence[str]
    is_pytest: bool = False
    may_be_empty: bool = False  # the user's options may deselect all its tests
    paths: Sequence[str] = ()  # where pytest finds the tests
    ignored: Sequence[str] = ()  # files and directories below those paths that another stage or part runs
    is_logged: bool = False  # its output goes to a file even if it could print while it runs

    def find_log(self, reports: Path) -> Path:
        return reports / f"{self.name}.log"


class RunningStage:
    def __init__(self, stage: Stage, reports: Path, is_live: bool) -> None:
        self.stage = stage
        self.report = reports / f"{stage.name}.xml"
        self.log = None if is_live and not stage.is_logged else stage.find_log(reports)
        self.report.unlink(missing_ok=True)
        argv = list(stage.argv)
        if stage.is_pytest:
            argv += [f"--junitxml={self.report}", "-o", "junit_family=xunit1"]
            argv += [*(f"--ignore={path}" for path in stage.ignored), *stage.paths]
        omitted = f" (without {len(stage.ignored)} paths)" if stage.ignored else ""
        print(f"== {stage.name}: {shlex.join([*stage.argv, *stage.paths])}{omitted}", flush=True)
        self.began = time.monotonic()
        self.seconds = 0.0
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
        return self.process.poll() is None

    def send_signal(self, number: int) -> None:
        if self.is_running():
            os.killpg(self.process.pid, number)

    def finish(self) -> list[Result]:
        """Wait for the end of an interrupted stage, print its output, and return its results."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(CLEANUP_S)
        self.send_signal(signal.SIGKILL)
        status = self.process.wait()
        if self.log:
            print(self.log.read_text(errors="replace"), end="")
        print(f"== {self.stage.name}: exit status {status} after {self.seconds:.0f} s", flush=True)
        if not self.stage.is_pytest:
            return [Result(self.stage.name, "failed" if status else "passed", self.seconds)]
        if status == NO_TESTS_COLLECTED and self.stage.may_be_empty:
            return []
        try:
            results = read_junit(self.report)
        except (OSError, ParseError):
            return [Result(self.stage.name, "failed")]
        if status and not has_failure(results):
            results.append(Result(self.stage.name, "failed"))
        return results


class Background:
    """Stages that run a few at a time, and get only the processor time that other processes leave."""

    def __init__(self, stages: Sequence[Stage], reports: Path, slots: int) -> None:
        self.waiting = list(stages)
        self.started: list[RunningStage] = []
        self._reports = reports
        self._slots = slots

    def advance(self) -> bool:
        """Start stages in the free slots, and return whether any runs."""
        busy = sum(stage.is_running() for stage in self.started)
        while self.waiting and busy < self._slots:
            stage = self.waiting.pop(0)
            running = RunningStage(replace(stage, argv=["chrt", "--idle", "0", *stage.argv]), self._reports, False)
            running.lower_priority()
            self.started.append(running)
            busy += 1
        return busy > 0


class Run:
    """The results so far. After SIGINT, SIGTERM or SIGHUP, no further stage begins."""

    def __init__(self, reports: Path) -> None:
        reports.mkdir(parents=True, exist_ok=True)
        self.reports = reports
        self.results: list[Result] = []
        self.interrupted_by = 0
        self._background = Background((), reports, 0)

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
            self._background.advance()
            time.sleep(0.1)
        return self._finish(running)

    @contextlib.contextmanager
    def in_background(self, stages: Sequence[Stage], slots: int) -> Iterator[None]:
        """Run these stages, `slots` at a time, beside those of the block. Wait for the rest at its end."""
        self._background = Background(stages, self.reports, slots)
        yield
        while not self.interrupted_by and self._background.advance():
            time.sleep(0.1)
        self._finish(self._background.started)
        self._background = Background((), self.reports, 0)

    def _finish(self, running: Sequence[RunningStage]) -> bool:
        for each in running:
            each.send_signal(signal.SIGINT)
        results = [result for each in running for result in each.finish()]
        self.results += results
        return not has_failure(results)
