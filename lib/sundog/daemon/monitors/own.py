"""The host's own monitors (`monitors:` at the top of the file): they belong to no group, and run on every host.

A bad one is reported. Its `recovery.script` is run up to `restarts` times, and then a single host may be reset.
"""

import asyncio
from typing import Any, Callable, Coroutine, Iterable, Mapping, Optional

from sundog.config.model import Monitor
from sundog.core.cause import legacy
from sundog.core.ledger import upkeep
from sundog.daemon.groups import steps
from sundog.daemon.monitors import verdicts
from sundog.daemon.monitors.verdicts import BAD, GOOD, WAITING, Found
from sundog.incident.facts import finding_fields
from sundog.json_types import Plain

#: They travel as the monitors of a group of this name.
HOST = ""


def _monitor_of(entry: Mapping[str, Any]) -> str:
    """Return the monitor that a journal entry is about. Entries of earlier versions have no fields."""
    return str(entry.get("fields", {}).get("monitor") or legacy.finding_of(entry["text"]).monitor)


class OwnMonitors:
    """`entries`: what is suspended. `condemn` resets the host."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        entries: Callable[[], upkeep.Entries],
        tell: Callable[..., None],
        begin: Callable[[Coroutine[Any, Any, None]], object],
        condemn: Callable[[], None],
    ) -> None:
        self._loop = loop
        self._entries = entries
        self._tell = tell
        self._begin = begin
        self._condemn = condemn
        self.monitors: tuple[Monitor, ...] = ()
        self._found: dict[str, tuple[Found, float]] = {}
        self._reported: set[str] = set()
        self._recovering: set[str] = set()
        self._was_good: set[str] = set()
        self._scripts: dict[str, list[float]] = {}

    def recall(self, journal: Iterable[Mapping[str, Any]]) -> None:
        """What an earlier coordinator has reported bad still needs its "good again"."""
        last = {
            _monitor_of(one): one["code"]
            for one in journal
            if one.get("code") in ("HOST-MONITOR-BAD", "HOST-MONITOR-GOOD")
        }
        self._reported = {name for name, code in last.items() if code == "HOST-MONITOR-BAD"}

    def configure(self, monitors: tuple[Monitor, ...]) -> None:
        asked = {(one.name, one.type, one.params, one.zone) for one in self.monitors}
        same = {one.name for one in monitors if (one.name, one.type, one.params, one.zone) in asked}
        self.monitors = monitors
        self._found = {name: one for name, one in self._found.items() if name in same}
        self._was_good &= same
        self._scripts = {name: runs for name, runs in self._scripts.items() if name in same}
        self.judge()

    @property
    def bad(self) -> tuple[str, ...]:
        """Those that were reported bad and not good since: one that has no verdict yet is not good again."""
        return tuple(sorted(self._reported))

    def forget(self) -> None:
        """No monitor process runs: old verdicts must lead to nothing."""
        self._found.clear()

    def found(self, name: str, found: Found) -> None:
        if any(one.name == name for one in self.monitors):
            self._keep(name, found)
            self.judge()

    def rows(self, waiting: str) -> Plain:
        """For the status. `waiting`: why there is no verdict yet."""
        now = self._loop.time()
        found = {one.name: self._found.get(one.name, (Found(WAITING, waiting), now)) for one in self.monitors}
        return {
            one.name: {"type": one.type, **found[one.name][0].row(now - found[one.name][1])} for one in self.monitors
        }

    def _verdict(self, name: str) -> Optional[Found]:
        return self._found[name][0] if name in self._found else None

    def _keep(self, name: str, found: Found) -> None:
        before, since = self._found.get(name, (Found(WAITING, ""), 0.0))
        self._found[name] = found, since if before.state == found.state else self._loop.time()
        if found.state == GOOD:
            self._was_good.add(name)
        if found.warning and found.kind_of_warning != before.kind_of_warning:
            self._tell(
                "RESOURCE-WARNING",
                "warning",
                f"{name}: {found.warning}",
                fields=finding_fields(found.warning, resource=name),
            )

    def judge(self) -> None:
        for name, one in verdicts.combinations(self.monitors, self._entries(), HOST, self._verdict).items():
            self._keep(name, one)
        for name in sorted(self._reported):
            configured = any(one.name == name for one in self.monitors)
            found = self._verdict(name) if configured else Found(GOOD, "it was removed from the configuration")
            if found is not None and found.state == GOOD:
                self._reported.discard(name)
                self._report("HOST-MONITOR-GOOD", "notice", name, found.said)
        for name in self._bad():
            if name not in self._reported:
                self._reported.add(name)
                self._report("HOST-MONITOR-BAD", "error", name, self._found[name][0].said)
            if name not in self._recovering:
                self._recovering.add(name)
                self._begin(self._recover(name))

    def _report(self, code: str, severity: str, monitor: str, detail: str) -> None:
        self._tell(code, severity, f"monitor {monitor}: {detail}", fields=finding_fields(detail, monitor=monitor))

    def _bad(self) -> dict[str, Monitor]:
        return {
            one.name: one
            for one in verdicts.acting(self.monitors, self._entries(), HOST)
            if one.name in self._found and self._found[one.name][0].state == BAD
        }

    def _is_due(self, name: str) -> bool:
        return name in self._bad() and upkeep.CLUSTER not in self._entries()

    async def _recover(self, name: str) -> None:
        while self._is_due(name):
            monitor = self._bad()[name]
            await self._step(monitor, self._found[name][0].said)
            await asyncio.sleep(monitor.start_wait_s + monitor.watch.every_s + monitor.watch.within_s)
        self._recovering.discard(name)

    async def _step(self, monitor: Monitor, said: str) -> None:
        name = monitor.name
        wanted = monitor.steps
        now = self._loop.time()
        runs = self._scripts[name] = [at for at in self._scripts.get(name, ()) if now < at + wanted.restart_window_s]
        step = steps.Step(steps.RESTART, HOST, name, said, wanted.script)
        if wanted.script and len(runs) < wanted.restarts:
            runs.append(now)
            self._report("HOST-MONITOR-SCRIPT", "notice", name, f"{wanted.script} is run: {said}")
            await steps.before(self._loop, self._tell, step)
        # A fault that outlasts a boot must not reset the host again and again.
        elif wanted.final == "reset-host" and name in self._was_good:
            await steps.before(self._loop, self._tell, step._replace(name=steps.FINAL) if wanted.script else None)
            if self._is_due(name):
                self._report("HOST-RESET", "error", name, f"{said}: this host resets itself")
                self._condemn()
