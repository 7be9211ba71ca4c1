"""Decides whether this host is healthy enough to run groups, from the host probes and the `protection` settings.

A host with active groups resets itself once a problem has lasted for the configured time. An unhealthy host without
active groups gets no new ones.
"""

import asyncio
from collections.abc import Callable

from sundog.config.model import Probe, Protection
from sundog.daemon.protection.host_probes import (
    Check,
    PersistentProblem,
    ProbeThread,
    check_disk_write,
    check_memory,
    check_process_start,
)
from sundog.daemon.tasks import TaskSet, next_aligned
from sundog.messages import join, msg
from sundog.system import host_speed

#: The number of times that a probe runs within its `within` period.
CHECKS_PER_PERIOD = 6
ROOT_DISK = "root_disk"

LogFunction = Callable[[str, str, str], None]  # code, severity, text


class HostProblem:
    """The current result of one probe. Times are seconds on the loop's clock."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.text = ""  # empty while healthy
        self.since = 0.0

    def record_result(self, began_at: float, error: str) -> bool:
        """Record the result of a check that began at `began_at`.

        Return whether it changed between healthy and unhealthy.
        """
        changed = bool(error) != bool(self.text)
        if changed and error:
            self.since = began_at
        self.text = error
        return changed

    def has_lasted(self, now: float, within_s: float) -> bool:
        return bool(self.text) and now - self.since >= within_s


class HostHealth:
    """Runs the host probes, and acts on their results.

    `active` returns whether any group runs here. `condemn` resets the host at once. `changed` is called when the host
    may have become eligible or ineligible for groups.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        protection: Callable[[], Protection],
        directory: str,
        log: LogFunction,
        active: Callable[[], bool],
        condemn: Callable[[], None],
        changed: Callable[[], None],
        arm_reset: Callable[[], None],
    ) -> None:
        self.loop = loop
        self.protection = protection
        self.log = log
        self.active = active
        self.condemn = condemn
        self.changed = changed
        #: Makes sure that the reset follows even if the write to the journal hangs.
        self.arm_reset = arm_reset
        checks: dict[str, Check] = {
            "processes": check_process_start,
            "memory": lambda: check_memory(self.protection().reserve_bytes),
            ROOT_DISK: lambda: check_disk_write(f"{directory}/probe"),
        }
        self.problems = {name: HostProblem(name) for name in checks}
        self._probers = {name: ProbeThread(loop, name, check) for name, check in checks.items()}
        self._tasks = TaskSet(loop, msg("a probe of this host"))
        self._condemned = False

    def start(self) -> None:
        for name in self._probers:
            self._tasks.start_task(self._watch(name))

    def close(self) -> None:
        self._tasks.cancel()
        for prober in self._probers.values():
            prober.close()

    @property
    def unready_reason(self) -> str:
        """The reason why no group should be placed here, or ""."""
        return join("; ", self.problem_texts())

    def problem_texts(self) -> list[str]:
        """Return the current problems, except those of probes whose action is `ignore`."""
        return [
            problem.text
            for name, problem in self.problems.items()
            if problem.text and self._spec(name).action != "ignore"
        ]

    def status(self) -> dict[str, str]:
        """Return "well" or the problem for each probe, for the status."""
        return {name: problem.text or "well" for name, problem in self.problems.items()}

    def _spec(self, name: str) -> Probe:
        spec: Probe = getattr(self.protection(), name)
        return spec

    async def _watch(self, name: str) -> None:
        while True:
            interval_s = host_speed.scale(self._spec(name).within_s) / CHECKS_PER_PERIOD
            began_at = self.loop.time()
            if self._spec(name).action != "ignore":
                error = await self._probers[name].run_check(interval_s)
                self._handle_result(name, began_at, error)
            # A problem is timed from its first check. An aligned check could come just too early for the reset.
            next_at = began_at + interval_s if self.problems[name].text else next_aligned(began_at, interval_s)
            await asyncio.sleep(max(0.0, next_at - self.loop.time()))

    def _handle_result(self, name: str, began_at: float, error: str | None) -> None:
        problem = self.problems[name]
        spec = self._spec(name)
        changed = problem.record_result(
            began_at, msg("{name}: the host does not respond", name=name) if error is None else error
        )
        if (
            spec.action == "reset"
            and not isinstance(error, PersistentProblem)
            and problem.has_lasted(self.loop.time(), host_speed.scale(spec.within_s))
            and self.active()
        ):
            self._reset_host(problem)
        elif changed:
            self._log_change(problem)
            self.changed()

    def _log_change(self, problem: HostProblem) -> None:
        if not problem.text:
            lasted_s = self.loop.time() - problem.since
            self.log(
                "HOST-WELL",
                "notice",
                msg("{problem}: healthy again after {lasted_s:.0f} s", problem=problem.name, lasted_s=lasted_s),
            )
        elif problem.name != ROOT_DISK or isinstance(problem.text, PersistentProblem):
            # The journal is on the root disk, so writing to it would hang as well.
            self.log("HOST-SICK", "warning", problem.text)

    def _reset_host(self, problem: HostProblem) -> None:
        if not self._condemned and problem.name != ROOT_DISK:
            self.arm_reset()
            reason = msg(
                "{problem}, for {seconds:.0f} s", problem=problem.text, seconds=self.loop.time() - problem.since
            )
            self.log(
                "HOST-RESET",
                "error",
                msg("{reason}: this host resets itself", reason=reason),
            )
        self.condemn()
        self._condemned = True
