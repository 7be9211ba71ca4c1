"""The latest result of each health check of this node's groups, and its times on the loop's clock."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.messages.check_result import BAD, GOOD, CheckResult
from sundog.daemon.monitors.bad_results import BadResults
from sundog.daemon.monitors.online_run import NO_RUN, OnlineRun, check_names
from sundog.incident.entry_fields import check_result_fields
from sundog.messages import msg

Key = tuple[str, str]  # a group, and one of its resources or monitors


class NetworkFault(NamedTuple):
    """The result that replaces a resource's own while this node is cut off from the network of its address."""

    result: CheckResult
    found_at: float
    good_at: float


class CheckResults:
    def __init__(
        self,
        clock: Callable[[], float],
        log: Callable[..., None],
        find_silence_s: Callable[[Key], float],
    ) -> None:
        self._clock = clock
        self._log = log
        self.revision = 0  # grows whenever a result changes
        self.bad_results = BadResults()
        self.good_at: dict[Key, float] = {}  # when each check was last good, as far as reported
        #: The services that each check's last bad result has named. They outlast the run, as a recorded failure does.
        self.failed_services: dict[str, dict[str, tuple[str, ...]]] = {}  # by group and check
        self._results: dict[Key, tuple[int, CheckResult, float]] = {}  # run, result, and when its state began
        self._network_faults: Mapping[Key, NetworkFault] = {}
        self._last_pass: dict[Key, tuple[int, float]] = {}  # the epoch and time of the last good result
        self._warned: dict[Key, str] = {}
        #: Returns for how long nothing has answered in a resource's network, which its own check does not notice.
        self.find_silence_s = find_silence_s

    def store(self, online: OnlineRun, name: str, result: CheckResult) -> CheckResult | None:
        """Store a result, and return the previous one of this run."""
        key = online.group.name, name
        before, since = self.find(online, name)
        is_same = before is not None and (before.state, _is_failing(before)) == (result.state, _is_failing(result))
        self._results[key] = online.run, result, since if is_same else self._clock()
        self.revision += 1
        self._warn(key, result)
        if result.state == BAD and result.failed_services:
            self.failed_services.setdefault(online.group.name, {})[name] = result.failed_services
        elif result.state in (GOOD, BAD):
            self.failed_services.get(online.group.name, {}).pop(name, None)
        if result.unavailable is not None and (before is None or before.unavailable is None):
            self._log_unavailable(key, result.unavailable.detail)
        if result.state == GOOD:
            self._last_pass[key] = online.epoch, self._clock()
            if not is_same and result.unavailable is None:  # a new warning may be the first try of such a finding
                self.bad_results.end(*key)
        return before

    def _warn(self, key: Key, result: CheckResult) -> None:
        kind = result.warning_key
        if kind and kind != self._warned.get(key):
            self._log(
                "RESOURCE-WARNING",
                "warning",
                msg("{name}: {warning}", name=key[1], warning=result.warning),
                group=key[0],
                fields=check_result_fields(result.warning, resource=key[1]),
            )
        self._warned[key] = kind

    def _log_unavailable(self, key: Key, detail: str) -> None:
        group, name = key
        text = msg("clients of group {group} cannot work: {name}: {detail}", group=group, name=name, detail=detail)
        self._log("RESOURCE-UNAVAILABLE", "error", text, group=group, fields=check_result_fields(detail, resource=name))

    def replace_network_faults(self, faults: Mapping[Key, NetworkFault]) -> list[Key]:
        """Return the checks that have a network fault now, or had one before."""
        earlier = self._network_faults
        self._network_faults = faults
        self.revision += faults != earlier
        for key in (earlier.keys() - faults.keys()) & self._results.keys():
            run, result, _ = self._results[key]
            self._results[key] = run, result, self._clock()  # it has not been good all along
        return list({**earlier, **faults})

    def forget(self, group: str, name: str) -> None:
        self._results.pop((group, name), None)
        self.revision += 1

    def forget_removed(self, group: Group) -> None:
        for key in [key for key in self._results if key[0] == group.name and key[1] not in check_names(group)]:
            self.forget(*key)

    def clear(self) -> None:
        self._results.clear()
        self.revision += 1

    def find(self, online: OnlineRun, name: str) -> tuple[CheckResult | None, float]:
        """Return the last result of a check in this run, and the time at which the check entered that state."""
        run, result, since = self._results.get((online.group.name, name), (NO_RUN, None, 0.0))
        fault = self._network_faults.get((online.group.name, name))
        if fault is not None and (run != online.run or result is None or result.state != BAD):
            return fault.result, fault.found_at
        return (result, since) if run == online.run else (None, 0.0)

    def passed_at(self, online: OnlineRun, name: str) -> float | None:
        result, since = self.find(online, name)
        return since if result is not None and result.state == GOOD and not _is_failing(result) else None

    def has_passed_in_epoch(self, online: OnlineRun, name: str) -> bool:
        last = self._last_pass.get((online.group.name, name))
        return last is not None and last[0] == online.epoch

    def has_passed_since_start(self, online: OnlineRun, name: str) -> bool:
        last = self._last_pass.get((online.group.name, name))
        return last is not None and last[1] > online.waiting_since(name)

    def last_good_at(self, online: OnlineRun, name: str, default: float) -> float:
        key = online.group.name, name
        fault = self._network_faults.get(key)
        return self.good_at.get(key, default) if fault is None else max(fault.good_at, online.since)

    def failing_for_s(self, online: OnlineRun, name: str) -> float:
        """Return the seconds since a failing check was last good, or 0 if it does not fail."""
        members = next((monitor.members for monitor in online.group.monitors if monitor.name == name), ())
        failing = [member_name for member_name in members or (name,) if _is_failing(self.find(online, member_name)[0])]
        now = self._clock()
        silent_s = min(self.find_silence_s((online.group.name, name)), now - online.since)
        return min(
            (max(now - self.last_good_at(online, member_name, now), silent_s) for member_name in failing), default=0.0
        )


def _is_failing(result: CheckResult | None) -> bool:
    return result is not None and (result.state == BAD or result.unavailable is not None)
