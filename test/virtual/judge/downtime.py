"""The rules for the past: the recorded outages are the client's, and all outputs give the client's downtime.

docs/developer/virtual-time.md gives the reason for each tolerance.
"""

import math

from virtual.judge import exemptions
from virtual.judge.applications import NEEDS
from virtual.judge.faults import SUSPENSION_S
from virtual.judge.shapes import CHECK_INTERVAL_S

#: The client's polling, one command of the service manager, and the rounding of a figure.
_PRECISION_S = 0.15
_LOGGED_WITHIN_S = 3.0
#: A node pings every 2 s, and judges the answers in its next round.
_RETURN_NOTICED_S = 4.0
#: These add outages up in different ways, so their totals are compared.
_SUMMED_OUTPUTS = ("incidents", "alerts", "availability", "metrics")


def find_violations(client, faults, outputs, counts):
    """Yield a line for each violation. It begins with the kind of the violation."""
    first = outputs[0]
    if faults.has_set_clock:
        counts[exemptions.SET_CLOCK] += 1
    for one in outputs:
        yield from (f"invented: {one.node} still has the open incident '{text}'" for text in one.open_incidents)
        yield from (f"invented: {one.node} does not say that {group} serves" for group in one.unserved_groups)
        for name, figures in one.figures.items():
            if _list_values(figures) != _list_values(first.figures[name]):
                ours = _describe(first.figures[name])
                yield f"disagreement: {name}: {ours} on {first.node}, {_describe(figures)} on {one.node}"
    for group in NEEDS:
        figures = {name: [one for one in every if one.group == group] for name, every in first.figures.items()}
        if any(one.seconds is None for one in figures["incidents"]):
            yield f"missing: an incident gives no downtime for {group}"
            continue
        yield from GroupComparison(client, faults, group, counts).compare(figures)


def _list_values(figures):
    return sorted((one.group, one.seconds or 0.0, one.is_lower_bound) for one in figures)


def _describe(items):
    return f"[{', '.join(map(str, items))}]"


def _total_s(items):
    return sum(one.seconds for one in items)


def _has_lower_bound(figures):
    return any(one.is_lower_bound for one in figures)


def _is_same_total(figures, others):
    return abs(_total_s(figures) - _total_s(others)) <= sum(one.rounding_s for one in (*figures, *others))


def _is_same(figures, others):
    return _is_same_total(figures, others) and _has_lower_bound(figures) == _has_lower_bound(others)


class GroupComparison:
    """Compares the figures of one group with the outages that the client saw."""

    def __init__(self, client, faults, group, counts):
        self._counts = counts
        self._client = client
        self._faults = faults
        self._group = group
        self._outages = [one for one in client.outages if one.group == group]

    def compare(self, figures):
        record = figures["record"]
        for outages, recorded in self._match(record):
            kind = self._judge(outages, recorded)
            if kind:
                yield f"{kind}: {self._group}: record {_describe(recorded)}, client {_describe(outages)}"
            elif abs(_total_s(recorded) - _total_s(outages)) > len(outages) * CHECK_INTERVAL_S + _PRECISION_S:
                self._counts[self._name_exemption(outages, recorded)] += 1
        agreements = {name: _is_same(figures[name], record) for name in _SUMMED_OUTPUTS}
        agreements["journal"] = self._is_journal_complete(figures["journal"], record)
        agreements["timeline"] = all(any(_is_same([move], [one]) for one in record) for move in figures["timeline"])
        for name in (name for name, agrees in agreements.items() if not agrees):
            yield f"disagreement: {self._group}: {name} {_describe(figures[name])}, record {_describe(record)}"
        for outages, found in self._match([*record, *figures["timeline"]]):
            moves = [one for one in found if one in figures["timeline"]]
            if not moves and any(one.node != one.next_node and not self._find_offline_s(one)[1] for one in outages):
                yield f"missing: {self._group}: the timeline has no downtime for the move in {_describe(outages)}"

    def _is_journal_complete(self, journal, record):
        """Return whether each outage has one entry. One that ends with the group offline on request needs none."""
        unlogged = list(record)
        for entry in reversed(journal):
            alike = [one for one in unlogged if _is_same([entry], [one])]
            if alike:
                unlogged.remove(min(alike, key=lambda one: abs(one.ended_at - entry.ended_at)))
            elif self._client.is_disturbed(entry.ended_at, entry.ended_at + _LOGGED_WITHIN_S):
                self._counts[exemptions.CORRECTED_ENTRY] += 1
            else:
                return False  # its writer had the records of all nodes, so no later entry may replace it
        return all(
            any(self._find_offline_s(one)[1] for one in outages) for outages, rest in self._match(unlogged) if rest
        )

    def _match(self, figures):
        """Yield the outages and figures that overlap each other. If a clock was set, times of day prove nothing."""
        gap_s = math.inf if self._faults.has_set_clock else _PRECISION_S
        sets = []
        for item in sorted([*self._outages, *figures], key=lambda one: one.began_at):
            if not sets or item.began_at > max(one.ended_at for one in sets[-1]) + gap_s:
                sets.append([])
            sets[-1].append(item)
        for items in sets:
            yield [one for one in items if one in self._outages], [one for one in items if one in figures]

    def _judge(self, outages, figures):
        """Return the kind of the violation, or "" if there is none."""
        revealed = [one for one in outages if one.revealed_at < math.inf]
        if not outages:
            return "invented"
        if not figures:
            return "missing" if any(self._count_s(one) > _PRECISION_S for one in revealed) else ""
        unseen = {one.began_at: self._find_unseen_s(one) + self._find_unverified_s(one) for one in outages}
        least_s = sum(max(self._count_s(one) - CHECK_INTERVAL_S, 0.0) for one in revealed)
        most_s = sum(one.seconds - self._find_offline_s(one)[0] + _PRECISION_S for one in outages)
        if _has_lower_bound(figures):
            if not any(unseen.values()):
                return "needless 'at least'"
            least_s -= sum(unseen.values())
        if not (len(outages) == 1 and all(one.is_lower_bound for one in figures)):
            most_s += sum(CHECK_INTERVAL_S + self._find_unproven_service_s(one) for one in outages)
        most_s += self._find_flapping_s(outages)
        if _total_s(figures) < least_s - _PRECISION_S:
            return "too short"
        return "too long" if _total_s(figures) > most_s else ""

    @staticmethod
    def _find_flapping_s(outages):
        """Return how long the group served before and after its network outages, which one figure may span."""
        pairs = zip(outages, outages[1:])
        return sum(late.began_at - early.ended_at for early, late in pairs if early.is_of_network or late.is_of_network)

    def _count_s(self, outage):
        """Return how much of the outage is certainly downtime, as the manual defines it."""
        counts_from = outage.shared_from
        for words, _, began_at, ended_at in self._faults.commands:
            is_suspension = words[1] in ("suspend", "freeze") and words[2].partition(".")[0] == self._group
            if is_suspension and began_at < max(outage.revealed_at, counts_from) + _PRECISION_S:
                counts_from = max(counts_from, ended_at + SUSPENSION_S + CHECK_INTERVAL_S)
        return outage.ended_at - counts_from - self._find_offline_s(outage)[1]

    def _name_exemption(self, outages, figures):
        """Return the reason for which figures were accepted that are far from the client's."""
        if _total_s(figures) > _total_s(outages):
            return exemptions.UNPROVEN_SERVICE
        if any(self._find_offline_s(one)[1] for one in outages):
            return exemptions.REQUESTED_STOP
        if _has_lower_bound(figures):
            return exemptions.UNSEEN_DOWNTIME
        if any(one.is_of_network and not one.confirmation for one in outages):
            return exemptions.UNDETECTED_CUT
        is_revealed = all(
            one.revealed_at < math.inf and one.shared_from < one.began_at + _PRECISION_S for one in outages
        )
        return exemptions.SUSPENSION if is_revealed else exemptions.UNCONFIRMED_OUTAGE

    def _find_unverified_s(self, outage):
        """Return the length of the outage's last part, in which the new owner ran no checks, or they timed out."""
        end = outage.ended_at
        lengths = (
            end - periods.extend_back(end, CHECK_INTERVAL_S) + _PRECISION_S
            for periods in (self._client.unchecked[outage.next_node], self._client.silent[self._group])
            if periods.seconds_within(end - CHECK_INTERVAL_S, end + CHECK_INTERVAL_S)
        )
        return max(lengths, default=0.0)

    def _find_offline_s(self, outage):
        """Return how much of the outage the group was certainly offline on request, and how much it may have been."""
        certain_s = possible_s = 0.0
        commands = self._faults.commands
        groups = [self._group, *self._client.cluster.config.groups[self._group].rules.after]
        for words, status, began_at, ended_at in commands:
            is_during = began_at < outage.ended_at and outage.began_at < ended_at + _PRECISION_S
            if words[1] == "offline" and words[2] in groups and is_during:
                possible_s = max(possible_s, outage.ended_at - max(began_at, outage.began_at))
                others = [begin for other, _, begin, end in commands if end > began_at and other is not words]
                if status == 0:
                    certain_s = max(certain_s, min([*others, outage.ended_at]) - ended_at)
        for began_at, ended_at in self._client.shutdowns.spans:
            if began_at < outage.ended_at and outage.began_at < ended_at:
                possible_s = max(possible_s, outage.ended_at - max(began_at, outage.began_at))
        return certain_s, possible_s

    def _find_unseen_s(self, outage):
        """Return the length of the outage's first part, of which no node can have kept any evidence."""
        client = self._client
        began_at = outage.shared_from
        if self._has_lost_all_clocks(outage):
            return max(one.find_last_end(outage.ended_at) for one in client.absent.values()) - outage.began_at
        seen_at = client.unchecked[outage.node].extend_forward(began_at, 2 * CHECK_INTERVAL_S)
        if client.unchecked[outage.node].seconds_within(began_at - CHECK_INTERVAL_S, began_at):
            seen_at = max(seen_at, began_at + _PRECISION_S)  # the first check may not have run yet
        if outage.lost_at < outage.ended_at and not outage.has_owner_resumed:
            span = began_at - CHECK_INTERVAL_S, outage.ended_at
            for name, absent in client.absent.items():
                if not absent.seconds_within(*span) and not client.cut_off[name].seconds_within(span[0], began_at):
                    return 0.0  # this node heard the owner's last heartbeat
            seen_at = max(min(one.find_last_end(outage.ended_at) for one in client.absent.values()), seen_at)
        return min(seen_at, outage.ended_at) - began_at

    def _has_lost_all_clocks(self, outage):
        """Return whether no node ran throughout the outage, and no time of day can measure the gap."""
        absences = (one.seconds_within(outage.began_at, outage.ended_at) for one in self._client.absent.values())
        return self._faults.has_set_clock and all(absences)

    def _find_unproven_service_s(self, outage):
        """Return how long the group served just before and after the outage, while no evidence of it could be kept."""
        client = self._client
        proven_until = client.unchecked[outage.node].extend_back(outage.began_at, CHECK_INTERVAL_S)
        if client.absent[outage.node].seconds_within(outage.began_at, outage.ended_at):
            proven_until = client.cut_off[outage.node].extend_back(proven_until, CHECK_INTERVAL_S)
            proven_until = client.absent[outage.node].extend_back(proven_until, 0.0)  # cut off during a stall
        proven_from = client.unchecked[outage.next_node].extend_forward(outage.ended_at, CHECK_INTERVAL_S)
        if not outage.is_ended_by_start:
            proven_from += _RETURN_NOTICED_S if outage.is_of_network else CHECK_INTERVAL_S
        return outage.began_at - proven_until + proven_from - outage.ended_at
