"""The rules for resets: Sundog spares a host of a pair that reaches the quorum disk, and a host that shuts down."""

from collections import defaultdict

from virtual.judge import exemptions
from virtual.judge.client import Periods
from virtual.judge.site_faults import SHUT_DOWN

_POLL_S = 0.1
#: A cause must have lasted longer than the restart of a killed coordinator.
_LEAST_CAUSE_S = 0.5
#: A quorum device whose answers take longer counts as faulty.
_PROMPT_S = 0.1


def find_pair_disk(config):
    """Return the name of the quorum disk if the cluster is a pair with one, or else ""."""
    disks = [name for name, holder in config.holders.items() if holder.kind == "disk"]
    return disks[0] if disks and len(config.nodes) == 2 else ""


class ResetJudge:
    """Watches the machines for injected causes of a reset. A cause excuses the resets within two timeouts."""

    def __init__(self, client, counts):
        self._client = client
        self._cluster = client.cluster
        self._counts = counts
        self._disk = find_pair_disk(self._cluster.config)
        self._leavers = set()  # the nodes that are shutting down, or have done so and are still off
        #: By node and condition.
        self._periods = defaultdict(lambda: Periods(_POLL_S))

    def poll(self):
        """Poll now, and from then on."""
        for machine in self._cluster.machines:
            if machine.is_shutting_down:
                self._leavers.add(machine.name)
            elif machine.is_on:
                self._leavers.discard(machine.name)
            for condition in self._list_conditions(machine):
                self._periods[machine.name, condition].mark(self._cluster.scheduler.now)
        self._cluster.scheduler.call_later(_POLL_S, self.poll)

    def _list_conditions(self, machine):
        is_absent = not machine.is_running or machine.is_paused or machine.coordinator.is_stopped
        if machine.is_shutting_down:
            yield "leaving"
        if is_absent and (machine.is_on or machine.name not in self._leavers):
            yield "interrupted"
        if machine.smf.failure_rate or any(one.stop_error for one in machine.resources.values()):
            yield "failing stops"
        is_cut = self._cluster.network.is_cut
        for name, device in self._cluster.devices.items():
            is_faulty = device.is_hung or device.delay_s > _PROMPT_S or device.error not in ("", SHUT_DOWN)
            if is_faulty or is_cut(machine.name, name) or is_cut(name, machine.name):
                yield "device fault"
            elif device.error:
                yield "device off"

    def find_violations(self):
        for machine in self._cluster.machines:
            for at, means in machine.punishments:
                is_leaving = self._periods[machine.name, "leaving"].seconds_within(at - 2 * _POLL_S, at)
                if not (is_leaving or self._disk):
                    continue
                if excuse := self._find_excuse(machine.name, at, is_leaving):
                    self._counts[excuse] += 1
                elif is_leaving:
                    yield f"reset in a shutdown: {means} takes {machine.name} down at {at:.2f}"
                else:
                    yield f"needless reset: {means} takes {machine.name} down at {at:.2f}, but it reaches {self._disk}"

    def _find_excuse(self, node, at, is_leaving):
        """Return the exemption for a reset of the node, or ""."""
        since = at - 2 * self._client.timeout_s

        def has_had(name, condition):
            return self._periods[name, condition].seconds_within(since, at) > _LEAST_CAUSE_S

        if has_had(node, "interrupted") or has_had(node, "failing stops"):
            return exemptions.FAULTY_HOST
        if has_had(node, "device fault") or (has_had(node, "device off") and not is_leaving):
            return exemptions.LOST_VOTES
        if not self._disk or has_had(node, "device off"):
            for name, cut_off in self._client.cut_off.items():
                if has_had(name, "interrupted") or cut_off.seconds_within(since, at):
                    return exemptions.LOST_VOTES
        return ""
