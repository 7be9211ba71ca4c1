"""The rules for the present state: no node calls a group well while it is down, or down while it is well.

docs/developer/virtual-time.md gives the reason for each delay.
"""

import itertools

from virtual.judge import exemptions
from virtual.judge.client import POLL_S, REPORT_DELAY_S, Sighting
from virtual.judge.shapes import CHECK_INTERVAL_S, CHECK_TIMEOUT_S
from virtual.judge.statements import list_recoveries

#: A check's result reaches the coordinator of its node within this time.
_LOCAL_DELAY_S = 0.1
#: Two checks end within this time.
_TWO_CHECKS_S = 2 * CHECK_INTERVAL_S + CHECK_TIMEOUT_S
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
        if self._faults.is_offline_on_request(outage, statement.at):
            return ""
        if statement.health == "ok":
            return "health"
        stops = self._client.stopped[outage.group].spans
        has_started = not any(begin + REPORT_DELAY_S < statement.at < end for begin, end in stops)
        if has_started and not self._has_heard(statement.node, [outage.failed_check], statement.at):
            return ""  # the failure is repaired, and the first check is awaited
        if self._may_lack_news(statement):
            self._counts[exemptions.LOST_REPORT] += 1
            return ""
        if statement.at < self._faults.find_suspension_end(outage.group, statement.at) + _TWO_CHECKS_S:
            self._counts[exemptions.SUSPENSION] += 1
            return ""
        return "not critical"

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
        since = statement.at - _TWO_CHECKS_S - REPORT_DELAY_S
        outages = (one for one in client.outages if one.group == statement.group)
        if any(one.began_at - 2 * POLL_S < statement.at and since < one.ended_at for one in outages):
            return False
        is_unchecked = any(one.seconds_within(since, statement.at) for one in client.unchecked.values())
        if is_unchecked or not self._is_calm(statement.at, statement.at - since):
            self._counts[exemptions.UNPROVEN_SERVICE] += 1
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
