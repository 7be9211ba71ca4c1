"""The rules for the present state: no node calls a group well while it is down, or down while it is well.

docs/developer/virtual-time.md gives the reason for each delay.
"""

import itertools
import math

from virtual.judge import exemptions
from virtual.judge.client import POLL_S, REPORT_DELAY_S, Sighting
from virtual.judge.shapes import CHECK_INTERVAL_S, CHECK_TIMEOUT_S, START_WAIT_S
from virtual.judge.statements import list_recoveries

#: A check's result reaches the coordinator of its node within this time.
_LOCAL_DELAY_S = 0.1
#: Two checks end within this time.
_TWO_CHECKS_S = 2 * CHECK_INTERVAL_S + CHECK_TIMEOUT_S
#: After a start, a check passes or confirms a failure within this time.
_FIRST_VERDICT_S = START_WAIT_S + 2 * _TWO_CHECKS_S
_DOWN_STATES = ("interrupted", "failed")


class HealthJudge:
    """Compares the statements of the nodes with the client's outages, and counts the exemptions in `counts`."""

    def __init__(self, client, faults, counts):
        self._client = client
        self._faults = faults
        self._counts = counts

    def find_violations(self, statements):
        """Yield the first violation of each kind for each group."""
        first = {}
        for statement in statements:
            outage = self._client.find_outage(statement.group, statement.at)
            if outage is None:
                if self._is_false_alarm(statement):
                    first.setdefault(("false alarm", statement.group), f"answers, but {statement}")
            elif kind := self._judge_during(outage, statement):
                first.setdefault((kind, statement.group), f"is down for {outage}, but {statement}")
        yield from (f"{kind}: {group} {text}" for (kind, group), text in first.items())
        for at, node, group in list_recoveries(self._client.cluster):
            outage = self._client.find_outage(group, at)
            if outage and self.must_doubt(node, outage, at):
                yield f"false recovery: {group} is down for {outage}, but {node} logs GROUP-WELL at {at:.2f}"
        yield from itertools.islice(self._find_disagreements(statements), 1)

    def must_doubt(self, node, outage, at):
        """Return whether the node can no longer have evidence that the group serves."""
        if outage.is_of_network:
            return False  # paths.py limits the time to detect it
        resumed_at = self._client.absent[outage.node].find_last_end(outage.began_at + _TWO_CHECKS_S)
        was_paused = outage.began_at < resumed_at < min(outage.revealed_at, outage.began_at + self._client.timeout_s)
        overdue = Sighting((resumed_at if was_paused else outage.began_at) + _TWO_CHECKS_S, outage.node)
        return self._has_heard(node, [overdue, outage.first_start, outage.confirmation], at)

    def _judge_during(self, outage, statement):
        """Return the kind of the violation, or "" if there is none."""
        if statement.state == "serving" and self.must_doubt(statement.node, outage, statement.at):
            return "serving"
        if statement.health == "critical" or not self._has_heard(statement.node, [outage.confirmation], statement.at):
            return ""
        if self._is_stopped_on_request(outage, statement):
            self._counts[exemptions.REQUESTED_STOP] += 1
            return ""
        if statement.health == "ok":
            return "health"
        if self._awaits_first_check(outage, statement):
            self._counts[exemptions.AWAITED_CHECK] += 1
            return ""
        if self._may_lack_news(statement):
            self._counts[exemptions.LOST_REPORT] += 1
            return ""
        if statement.at < self._faults.find_suspension_end(outage.group, statement.at) + _TWO_CHECKS_S:
            self._counts[exemptions.SUSPENSION] += 1
            return ""
        return "not critical"

    def _is_stopped_on_request(self, outage, statement):
        """Return whether an operator has stopped the group, and no later start is known to have failed."""
        requested_at = self._faults.find_last_stop_request(outage, statement.at)
        if requested_at is None:
            return False
        if outage.first_start is None or outage.first_start.at < requested_at:
            return True
        failures = (one for one in (outage.confirmation, outage.failed_check) if one and one.node)
        later = [one for one in failures if one.at > outage.first_start.at]
        return not self._has_heard(statement.node, later, statement.at)

    def _awaits_first_check(self, outage, statement):
        """Return whether the group has started again, and its owner's checks may still be under way."""
        client = self._client
        stopped = client.stopped[outage.group]
        if any(begin + REPORT_DELAY_S < statement.at < end for begin, end in stopped.spans):
            return False
        if self._has_heard(statement.node, [outage.failed_check], statement.at):
            return False
        if outage.failed_check and outage.failed_check.at <= statement.at:
            return True  # the result is on its way
        checked_from = max(
            stopped.find_last_end(statement.at),
            client.unchecked[outage.find_last_node(statement.at)].find_last_end(statement.at),
            self._faults.find_suspension_end(outage.group, statement.at),
        )
        return statement.at < checked_from + _FIRST_VERDICT_S

    def _may_lack_news(self, statement):
        """Return whether a node admits that it does not know, and a recent fault explains that."""
        if statement.state == "unverified":  # a new coordinator has yet to read its history
            returns = (one.find_last_end(statement.at) for one in self._client.absent.values())
            return any(0 < statement.at - at < 2 * REPORT_DELAY_S for at in returns)
        return statement.state == "unknown" and not self._is_calm(statement.at, REPORT_DELAY_S)

    def _has_heard(self, node, sightings, at):
        """Return whether one of the sightings has had the time to reach the node."""
        due = [one for one in sightings if one and at > one.at + self._find_delay_s(node, one)]
        if any(at > self._find_late_arrival(node, one) for one in due):
            return True
        if due:
            self._counts[exemptions.LOST_REPORT] += 1
        return False

    @staticmethod
    def _find_delay_s(node, sighting):
        return _LOCAL_DELAY_S if node == sighting.node else REPORT_DELAY_S

    def _find_late_arrival(self, node, sighting):
        """Return when the node has the news or misses it, given the faults of nodes and networks."""
        client = self._client
        arrival = sighting.at + self._find_delay_s(node, sighting)
        if node != sighting.node and client.is_disturbed(sighting.at - REPORT_DELAY_S, arrival):
            arrival += client.timeout_s
        resumed_at = client.absent[node].find_last_end(arrival)
        return max(arrival, resumed_at + REPORT_DELAY_S)  # it has yet to read what was sent to it

    def _is_calm(self, at, seconds):
        """Return whether a leader has been able to hear all nodes for this long."""
        return not self._client.is_disturbed(at - seconds - self._client.timeout_s, at)

    def _is_false_alarm(self, statement):
        if statement.state not in _DOWN_STATES or statement.is_planned:
            return False
        client = self._client
        at = statement.at
        since = at - _TWO_CHECKS_S - REPORT_DELAY_S
        outages = (one for one in client.outages if one.group == statement.group)
        ended_at = max((one.ended_at for one in outages if one.began_at - 2 * POLL_S < at), default=-math.inf)
        if since < ended_at:
            return False
        owner = client.find_owner(statement.group, at)
        is_unchecked = client.unchecked[owner].seconds_within(since, at)
        since -= client.timeout_s
        if is_unchecked or client.is_disturbed(since, at, owner):
            self._counts[exemptions.UNPROVEN_SERVICE] += 1
            return False
        # Any node may be the leader that forwards the news of a recovery.
        if client.is_disturbed(since, at, None if since < ended_at else statement.node):
            self._counts[exemptions.LOST_REPORT] += 1
            return False
        return True

    def _find_disagreements(self, statements):
        """Describe the nodes that have kept different states for longer than a report takes."""
        runs = {}  # by group and node: the first and the last statement of its present state
        for one in statements:
            of_group = runs.setdefault(one.group, {})
            first, _ = of_group.get(one.node, (one, one))
            first = first if first.state == one.state else one
            of_group[one.node] = first, one
            for other_first, other in of_group.values():
                is_lasting = other.at - max(first.at, other_first.at) > 2 * REPORT_DELAY_S
                if other.state != one.state and is_lasting and self._is_calm(one.at, _TWO_CHECKS_S):
                    yield f"disagreement: {one.group}: {one}, but {other}"
