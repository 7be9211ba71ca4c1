"""Decides whether this host is healthy enough to run groups, from the host probes and the `protection` settings.

A host with active groups resets itself once a problem has lasted for the configured time. An unhealthy host without
active groups gets no new ones.
"""

import asyncio
from typing import Callable, Optional

from sundog.config.model import Probe, Protection
from sundog.daemon.guard.probes import Check, Incurable, Prober, can_have, can_start, can_write
from sundog.daemon.tasks import Tasks

#: The number of times that a probe runs within its `within` period.
LOOKS = 6
ROOT_DISK = "root_disk"

Tell = Callable[[str, str, str], None]  # code, severity, text


class Trouble:
    """The current result of one probe. Times are seconds on the loop's clock."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.text = ""  # empty while healthy
        self.since = 0.0

    def found(self, began_at: float, error: str) -> bool:
        """Record the result of a check that began at `began_at`.

        Return whether it changed between healthy and unhealthy.
        """
        changed = bool(error) != bool(self.text)
        if changed and error:
            self.since = began_at
        self.text = error
        return changed

    def lasts(self, now: float, within_s: float) -> bool:
        return bool(self.text) and now - self.since >= within_s


class Health:
    """Runs the host probes, and acts on their results.

    `active` returns whether any group runs here. `condemn` resets the host at once. `changed` is called when the host
    may have become eligible or ineligible for groups.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        protection: Callable[[], Protection],
        directory: str,
        log: Tell,
        active: Callable[[], bool],
        condemn: Callable[[], None],
        changed: Callable[[], None],
    ) -> None:
        self.loop = loop
        self.protection = protection
        self.tell = log
        self.active = active
        self.condemn = condemn
        self.changed = changed
        checks: dict[str, Check] = {
            "processes": can_start,
            "memory": lambda: can_have(self.protection().reserve_bytes),
            ROOT_DISK: lambda: can_write(f"{directory}/probe"),
        }
        self.troubles = {name: Trouble(name) for name in checks}
        self._probers = {name: Prober(loop, name, check) for name, check in checks.items()}
        self._tasks = Tasks(loop, "a probe of this host")
        self._condemned = False

    def start(self) -> None:
        for name in self._probers:
            self._tasks.begin(self._watch(name))

    def close(self) -> None:
        self._tasks.cancel()
        for prober in self._probers.values():
            prober.close()

    @property
    def unfit(self) -> str:
        """The reason why no group should be placed here, or ""."""
        return "; ".join(self.sick())

    def sick(self) -> list[str]:
        """Return the current problems, except those of probes whose action is `ignore`."""
        return [
            problem.text
            for name, problem in self.troubles.items()
            if problem.text and self._spec(name).action != "ignore"
        ]

    def said(self) -> dict[str, str]:
        """Return "well" or the problem for each probe, for the status."""
        return {name: problem.text or "well" for name, problem in self.troubles.items()}

    def _spec(self, name: str) -> Probe:
        spec: Probe = getattr(self.protection(), name)
        return spec

    async def _watch(self, name: str) -> None:
        while True:
            interval_s = self._spec(name).within_s / LOOKS
            began_at = self.loop.time()
            if self._spec(name).action != "ignore":
                error = await self._probers[name].look(interval_s)
                self._found(name, began_at, error)
            await asyncio.sleep(max(0.0, began_at + interval_s - self.loop.time()))

    def _found(self, name: str, began_at: float, error: Optional[str]) -> None:
        problem = self.troubles[name]
        spec = self._spec(name)
        changed = problem.found(began_at, f"{name}: the host does not respond" if error is None else error)
        if (
            spec.action == "reset"
            and not isinstance(error, Incurable)
            and problem.lasts(self.loop.time(), spec.within_s)
            and self.active()
        ):
            self._end(problem)
        elif changed:
            self._say(problem)
            self.changed()

    def _say(self, problem: Trouble) -> None:
        if not problem.text:
            lasted_s = self.loop.time() - problem.since
            self.tell("HOST-WELL", "notice", f"{problem.name}: healthy again after {lasted_s:.0f} s")
        elif problem.name != ROOT_DISK or isinstance(problem.text, Incurable):
            # The journal is on the root disk, so writing to it would hang as well.
            self.tell("HOST-SICK", "warning", problem.text)

    def _end(self, problem: Trouble) -> None:
        self.condemn()
        if not self._condemned and problem.name != ROOT_DISK:
            self.tell(
                "HOST-RESET",
                "error",
                f"{problem.text}, for {self.loop.time() - problem.since:.0f} s: this host resets itself",
            )
        self._condemned = True
