"""One pass of alertd: find the due messages, compare with the other nodes, send, and report to the coordinator."""

import contextlib
import json
import os
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, Protocol

from sundog.alert import PING, Message
from sundog.alertd._flapping_nodes import FlappingNodes
from sundog.alertd._patch_results import PatchResults
from sundog.alertd.clock import SteadyClock
from sundog.alertd.delivery_records import Deliveries
from sundog.alertd.failover_tracker import FailoverTracker
from sundog.alertd.group_states import GroupStates, list_recovered_groups
from sundog.alertd.incident_reader import IncidentReader
from sundog.alertd.incident_tracker import CurrentTime, IncidentTracker
from sundog.alertd.messages import DueMessage, is_queued, ping_message
from sundog.alertd.periodic_alerts import PeriodicAlert
from sundog.alertd.problem_tracker import ProblemTracker
from sundog.alertd.queue import QUEUE_DIRECTORY, AlertQueue
from sundog.alertd.queue_delivery import AlertChannel
from sundog.alertd.rate_limit import RepeatLimiter
from sundog.alertd.recorded_downtime import RecordedDowntime
from sundog.alertd.sender_election import SenderElection
from sundog.alertd.sender_thread import SenderThread, log_line
from sundog.alertd.state_message import build_state_message
from sundog.config.model import Alert, Cluster
from sundog.errors import SundogError
from sundog.incident import _history_gaps
from sundog.incident._present_causes import RootCauses
from sundog.incident.history_files import FILE
from sundog.message_codec import attach

#: While a message waits, other nodes are asked at this interval whether they have delivered it.
POLL_INTERVAL_S = 3.0
#: A light is switched away from green when the coordinator has not responded for this long. A restart is quicker.
UNANSWERED_S = 30.0


class Coordinator(Protocol):
    def ask(self, *args: Any, **request: Any) -> dict[str, Any]:
        """Send a control request, and return the reply. Raises SundogError."""


class AlertDispatcher:
    """Queues and sends the alerts of one node.

    `cluster` returns the active configuration. `woken` is set when an attempt to send ends.
    """

    def __init__(
        self,
        var: str,
        cluster: Callable[[], Cluster | None],
        coordinator: Coordinator,
        wall: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._var = var
        self._folder = os.path.join(var, QUEUE_DIRECTORY)
        self._cluster = cluster
        self._coordinator = coordinator
        self._wall = wall
        self._clock = SteadyClock(self._folder, monotonic)
        now = self._clock.now()
        self.queue, self._deliveries = AlertQueue(self._folder, now), Deliveries(self._folder)
        flapping = FlappingNodes()
        self._notes = IncidentTracker(self._folder, now, wall(), flapping)
        self._problems = ProblemTracker(self._folder, flapping)
        self._failovers = FailoverTracker(self._folder)
        self._patch_results = PatchResults(self._folder)
        self._duty = SenderElection(now)
        self._channels: dict[str, AlertChannel] = {}
        self._periodic_alerts: dict[str, PeriodicAlert] = {}
        self._added: set[str] = set()  # the alerts that are new, and have not been offered the open messages
        self._reader = IncidentReader(var)
        self._history_mark: Any = None
        self._error = ""  # why the history cannot be read
        self._last_wall = self._clock.last_wall or wall()
        self._asked_at = float("-inf")
        self._answered_at = now
        self.woken = threading.Event()
        for path in self.queue.damaged:
            log_line(f"{path} is damaged, and is removed")
        # On a full disk, only the coordinator remembers what the previous process has delivered.
        for report in self._ask(op="alert-receipts").get("reports", {}).values():
            self._deliveries.merge(report["deliveries"])

    def run_once(self) -> bool:
        """Run one pass, and return whether a message is still waiting."""
        cluster = self._cluster()
        if cluster is None or not cluster.alerts:
            return False
        self._configure(cluster)
        status = self._read_status(cluster)
        now = self._clock.now()
        wall = self._wall()
        self._read_history(now, wall)
        for channel in self._channels.values():
            channel.update(now)
        self._notes.follow_deliveries(self._deliveries)
        due = list(self._notes.due(cluster.name, now, wall))
        if status is not None:
            self._answered_at = now
            self._duty.follow(status, now)
            recorded = RecordedDowntime(self._var, wall) if "manager" in status else None
            advised = self._notes.list_advised_causes()
            due += self._problems.due(cluster, status, self._notes.unresolved, now, wall, recorded, advised)
            due += self._failovers.due(cluster.name, status, recorded)
            due += self._patch_results.due(cluster.name, status, wall)
            self._catch_up_added(cluster, now, wall)
        for delivery in due:
            self._problems.record_recoveries(list_recovered_groups(delivery.message))
            self._offer(delivery, now, wall)
        is_over = {**self._problems.is_over, **dict.fromkeys(self._notes.list_recoveries(now), True)}
        for channel in self._channels.values():
            channel.follow_outcomes(is_over, now)
        if due or (
            now >= self._asked_at + POLL_INTERVAL_S
            and any(candidate.is_waiting() for candidate in self._channels.values())
        ):
            self._sync_with_peers(self._duty.nodes_to_poll())
        self._send_periodic(cluster, status, wall)
        self._save(cluster, wall)
        self._send(cluster)
        if status is not None and status["leader"] == status["node"] and self._duty.is_settled(now):
            for channel in self._channels.values():
                channel.repeat_open(lambda: self._list_open(cluster), now)
        return self._notes.has_pending() or any(channel.is_waiting() for channel in self._channels.values())

    def finish(self, within_s: float) -> None:
        """Wait for the attempts in progress and record them, so that the next process does not repeat them."""
        for sender in self._senders().values():
            sender.outlet.join(within_s)
        for channel in self._channels.values():
            channel.update(self._clock.now())
        cluster = self._cluster()
        if cluster is not None:
            self._save(cluster, self._wall())
        self._report()

    def _senders(self) -> dict[str, AlertChannel | PeriodicAlert]:
        return {**self._channels, **self._periodic_alerts}

    def _configure(self, cluster: Cluster) -> None:
        now = self._clock.now()
        queued = {name for name, configured in cluster.alerts.items() if is_queued(configured)}
        if self._senders():
            self._added = queued & (self._added | (queued - self._channels.keys()))
        self._channels = {name: channel for name, channel in self._channels.items() if name in queued}
        self._periodic_alerts = {
            name: periodic_alert
            for name, periodic_alert in self._periodic_alerts.items()
            if name in cluster.alerts.keys() - queued
        }
        for name, alert in cluster.alerts.items():
            if name in self._channels:
                self._channels[name].reconfigure(alert)
            elif name in self._periodic_alerts:
                self._periodic_alerts[name].reconfigure(alert)
            elif name in queued:
                self._channels[name] = AlertChannel(
                    alert,
                    self.queue,
                    self._deliveries,
                    RepeatLimiter(self._folder, name, now),
                    SenderThread(self._clock.now, self.woken.set),
                    now,
                )
            else:
                self._periodic_alerts[name] = PeriodicAlert(alert, SenderThread(self._clock.now, self.woken.set))
        for item in self.queue.items():
            if item.alert not in queued:
                self.queue.drop(item)

    def _read_status(self, cluster: Cluster) -> Mapping[str, Any] | None:
        """Pass the present states of the groups on. Return the status, or None if the coordinator does not answer."""
        status = self._ask(op="status").get("status")
        groups = GroupStates(status, list(cluster.groups))
        self._notes.follow_groups(groups)
        self._notes.follow_causes(RootCauses(status))
        for channel in self._channels.values():
            channel.follow_groups(groups)
        return status

    def _read_history(self, now: float, wall: float) -> None:
        """Read the history if its file has changed, or if a message is due, because its durations count up to now."""
        mark = []
        for path in (os.path.join(self._var, FILE), _history_gaps.find_overflow_file(self._var)):
            with contextlib.suppress(OSError):
                file = os.stat(path)
                mark.append((file.st_ino, file.st_size, file.st_mtime_ns))
        if not mark:
            return  # No coordinator has run here, or the file is being rotated.
        if mark != self._history_mark or self._notes.has_due(now):
            try:
                incidents, reading = self._reader.read(wall, self._notes.list_unfinished())
            except SundogError as error:
                if str(error) != self._error:
                    log_line(str(error))
                self._error = str(error)
                return
            self._history_mark = mark
            self._error = ""
            self._notes.follow(incidents, now, CurrentTime(reading, (wall, self._last_wall)))
        self._last_wall = wall

    def _list_open(self, cluster: Cluster) -> list[DueMessage]:
        return [*self._notes.list_open(cluster.name), *self._problems.list_open(cluster)]

    def _catch_up_added(self, cluster: Cluster, now: float, wall: float) -> None:
        """Offer the open messages to the alerts that have just been added. They may replace one that has failed."""
        for name in sorted(self._added):
            for message in self._list_open(cluster):
                self._channels[name].offer(message, now, wall)
        self._added.clear()

    def _offer(self, due: DueMessage, now: float, wall: float) -> None:
        for channel in self._channels.values():
            channel.offer(due, now, wall)

    def _sync_with_peers(self, nodes: list[str]) -> None:
        """Fetch the reports of these nodes, and drop the messages that they have delivered."""
        # Without any key, the others would answer with all their records.
        keys = sorted({item.message.key for item in self.queue.items()}) or [PING]
        answer = self._ask(op="alert-receipts", nodes=nodes, keys=keys) if nodes else {}
        now = self._asked_at = self._clock.now()
        self._duty.record_reports(nodes, answer, now)
        reports = answer.get("reports", {})
        for report in reports.values():
            self._deliveries.merge(report["deliveries"])
        states = {**self._notes.states, **self._problems.ending}
        for channel in self._channels.values():
            channel.drop_delivered(states, self._notes.late, now)

    def _send_periodic(self, cluster: Cluster, status: Mapping[str, Any] | None, wall: float) -> None:
        """Set the lights and send the pings, unless a node ahead does."""
        now = self._clock.now()
        is_settled = status is not None and self._duty.is_settled(now)
        is_unanswered = status is None and now >= self._answered_at + UNANSWERED_S
        for beacon in self._periodic_alerts.values():
            may_send = is_settled or (is_unanswered and not beacon.alert.ping_s)
            message = self._periodic_message(beacon.alert, cluster, status or {}, wall) if may_send else None
            beacon.update(message, now, is_unanswered)
        due = [beacon for beacon in self._periodic_alerts.values() if beacon.is_due(now)]
        if due:
            self._sync_with_peers(self._duty.ahead())
        for beacon in due:
            beacon.take_turn(self._duty.is_first_able(beacon.alert.name), now)

    def _periodic_message(
        self, config: Alert, cluster: Cluster, status: Mapping[str, Any], wall: float
    ) -> Message | None:
        if not config.ping_s:
            return build_state_message(cluster.name, self._notes.unresolved, status, config.groups)
        failing = [not channel.can_reach_anyone(self._clock.now()) for channel in self._channels.values()]
        if self._error or (failing and all(failing)):
            return None  # This node could not send an alert.
        return ping_message(cluster.name, self._duty.me, config.ping_s, wall)

    def _send(self, cluster: Cluster) -> None:
        for channel in self._channels.values():
            channel.claim(self._duty, self._clock.now())
        self._report()
        if any(channel.has_claim for channel in self._channels.values()):
            self._sync_with_peers(self._duty.others())
            self._read_status(cluster)  # The queries take seconds if a node is lost.
            for channel in self._channels.values():
                channel.update(self._clock.now())
                channel.send(self._duty, self._clock.now())

    def _report(self) -> None:
        now = self._clock.now()
        channels = {name: sender.report(now) for name, sender in self._senders().items()}
        report = attach({"error": self._error, "channels": channels})
        self._ask(op="alert-report", report=json.dumps({**report, "deliveries": self._deliveries.records}))

    def _save(self, cluster: Cluster, wall: float) -> None:
        with contextlib.suppress(OSError):
            os.makedirs(self._folder, 0o700, exist_ok=True)
        self._clock.save(wall)
        self._deliveries.save(cluster.alerts)
        if self.queue.save():
            self._notes.save()
            self._problems.save()
            self._failovers.save()
            self._patch_results.save()
        for channel in self._channels.values():
            channel.repeats.save()

    def _ask(self, **request: Any) -> dict[str, Any]:
        """Send a control request, and return an empty reply if it fails.

        The coordinator may be restarting. Queued messages are sent without it.
        """
        try:
            return self._coordinator.ask(**request)
        except SundogError:
            return {}
