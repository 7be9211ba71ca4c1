"""The rules for the past: the client's downtime lies within the recorded bounds, and all outputs give the same.

docs/developer/virtual-time.md gives the reason for each tolerance.
"""

import math

from virtual.judge import exemptions
from virtual.judge.applications import NEEDS
from virtual.judge.client import REPORT_DELAY_S, Periods
from virtual.judge.faults import SUSPENSION_S
from virtual.judge.shapes import CHECK_INTERVAL_S, CHECK_TIMEOUT_S

#: The client's polling, one command of the service manager, and the rounding of a figure.
_PRECISION_S = 0.15
#: The checks need not notice a change that lasts no longer than their interval and timeout.
RESOLUTION_S = CHECK_INTERVAL_S + CHECK_TIMEOUT_S
#: The bounds of a watched outage differ by a check at each end.
_WIDTH_S = 2 * RESOLUTION_S
#: An exact figure may lack this much of a time without evidence at its two ends.
_SHORT_DOUBT_S = 2.0 + RESOLUTION_S
#: A node repeats an unchanged health report at this interval.
_REPORT_INTERVAL_S = 10.0
#: A coordinator that is delayed for less than its poll cannot tell that the end of a start has been waiting.
_POLL_S = 1.2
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


def _has_same_bounds(figures, others):
    bounded = [[one for one in each if one.max_s] for each in (figures, others)]
    return all(
        math.isclose(*(sum(getattr(one, bound) for one in each) for each in bounded), abs_tol=0.01)
        for bound in ("min_s", "max_s")
    )


class GroupComparison:
    """Compares the figures of one group with the outages that the client saw."""

    def __init__(self, client, faults, group, counts):
        self._counts = counts
        self._client = client
        self._faults = faults
        self._group = group
        self._outages = [one for one in client.outages if one.group == group]
        self._unproven = []

    def compare(self, figures):
        record = figures["record"]
        self._unproven = figures["unproven"]
        for outages, recorded in self._match(record):
            if recorded:
                kind = self._judge(outages, recorded) or self._judge_width(outages, recorded)
            else:
                kind = self._judge_unrecorded(outages, [*record, *figures["unproven"]])
            if kind:
                yield f"{kind}: {self._group}: record {_describe(recorded)}, client {_describe(outages)}"
            elif recorded and abs(_total_s(recorded) - _total_s(outages)) > len(outages) * RESOLUTION_S:
                self._counts[self._name_exemption(outages, recorded)] += 1
        agreements = {name: _is_same(figures[name], record) for name in _SUMMED_OUTPUTS}
        agreements["incidents"] = agreements["incidents"] and _has_same_bounds(figures["incidents"], record)
        agreements["timeline"] = all(any(_is_same([move], [one]) for one in record) for move in figures["timeline"])
        for name in (name for name, agrees in agreements.items() if not agrees):
            yield f"disagreement: {self._group}: {name} {_describe(figures[name])}, record {_describe(record)}"
        yield from self._compare_journal(figures["journal"], record)
        for outages, found in self._match([*record, *figures["timeline"]]):
            moves = [one for one in found if one in figures["timeline"]]
            if not moves and any(one.node != one.next_node and not self._find_offline_s(one)[1] for one in outages):
                yield f"missing: {self._group}: the timeline has no downtime for the move in {_describe(outages)}"

    def list_false_figures(self, figures):
        """Judge only whether the figures are true, although some may be missing or wide."""
        for outages, recorded in self._match(figures):
            if recorded and (kind := self._judge(outages, recorded)):
                yield f"{kind}: {self._group}: record {_describe(recorded)}, client {_describe(outages)}"

    def _compare_journal(self, journal, record):
        """Every entry must be true when it is written. It may be wider than the record if its writer lacked news."""
        for outages, found in self._match([*journal, *record]):
            entries = [one for one in found if any(one is entry for entry in journal)]
            recorded = [one for one in found if any(one is figure for figure in record)]
            if _is_same(entries, recorded) and _has_same_bounds(entries, recorded):
                continue
            distinct = [one for index, one in enumerate(entries) if not any(map(one.is_repeated_by, entries[:index]))]
            is_offline = any(self._find_offline_s(one)[1] for one in outages)  # such an outage may have no entry
            if not outages or not (entries or is_offline):
                kind = "disagreement"
            elif is_offline:
                kind = self._judge_lower_bound(outages, distinct)
            elif self._find_unseen_s(outages) or self._client.is_disturbed(
                outages[0].began_at - _LOGGED_WITHIN_S, outages[-1].ended_at + _LOGGED_WITHIN_S
            ):
                kind = self._judge(outages, distinct)
                self._counts[exemptions.LOST_REPORT] += 1
            else:
                kind = "disagreement"
            if kind:
                yield f"{kind}: {self._group}: journal {_describe(entries)}, record {_describe(recorded)}"

    def _match(self, figures):
        """Yield the outages and figures that overlap each other. If a clock was set, times of day prove nothing."""
        gap_s = math.inf if self._faults.has_set_clock else _PRECISION_S
        sets = []
        for item in sorted([*self._outages, *figures], key=lambda one: one.began_at):
            if not sets or item.began_at > max(one.ended_at for one in sets[-1]) + gap_s:
                sets.append([])
            sets[-1].append(item)
        for items in sets:
            yield [one for one in items if one in self._outages], [one for one in items if one not in self._outages]

    def _judge(self, outages, figures):
        """Return the kind of the violation, or "" if the bounds hold, and any exact figure is close to the client's."""
        if not outages:
            return "invented"
        if kind := self._judge_lower_bound(outages, figures):
            return kind
        counted = [self._count_s(one) for one in outages if self._must_be_noticed(one)]
        unconfirmed = (one for one in outages if one.revealed_at == math.inf)
        upper_s = sum(one.max_s for one in figures) + sum(
            self._find_covered_s(one, self._unproven) for one in unconfirmed
        )
        if upper_s < sum(counted) - _PRECISION_S:
            return "upper bound too low"
        if any(one.is_lower_bound and one.seconds > one.min_s + one.rounding_s for one in figures):
            return "too long"
        if _has_lower_bound(figures):
            return ""
        unseen_s = self._find_unseen_s(outages)
        revealed = [self._count_s(one) for one in outages if one.revealed_at < math.inf]
        least_s = sum(max(one - RESOLUTION_S, 0.0) for one in revealed) - min(unseen_s, _SHORT_DOUBT_S)
        if _total_s(figures) < least_s - _PRECISION_S:
            return "too short"
        most_s = self._find_most_s(outages) + sum(
            CHECK_INTERVAL_S + self._find_unproven_service_s(one) for one in outages
        )
        return "too long" if _total_s(figures) > most_s else ""

    def _judge_lower_bound(self, outages, figures):
        return "lower bound too high" if sum(one.min_s for one in figures) > self._find_most_s(outages) else ""

    def _find_most_s(self, outages):
        """Return the longest downtime that the client can have had, with the answers between two checks."""
        pairs = zip(outages, outages[1:])
        brief_s = sum(s for early, late in pairs if (s := late.began_at - early.ended_at) <= RESOLUTION_S)
        down_s = sum(one.seconds - self._find_offline_s(one)[0] + _PRECISION_S for one in outages)
        if any(words[0] == "apply" and "/cache-" in words[1] for words, *_ in self._faults.commands):
            down_s += (
                len(outages) * _PRECISION_S
            )  # the added resource stops first and starts last, unseen by the client
        down_s += sum(_RETURN_NOTICED_S - RESOLUTION_S for one in outages if one.is_of_network)
        delays = (
            self._client.absent[one.next_node].seconds_within(one.ended_at, one.ended_at + _POLL_S) for one in outages
        )
        return down_s + sum(delays) + max(brief_s, self._find_flapping_s(outages))

    def _judge_width(self, outages, figures):
        unseen_s = self._find_unseen_s(outages)
        if _has_lower_bound(figures) and not unseen_s:
            return "needless 'at least'"
        limit_s = len(figures) * _WIDTH_S + (unseen_s and unseen_s + RESOLUTION_S) + self._find_flapping_s(outages)
        return "too wide" if sum(one.max_s - one.min_s for one in figures) > limit_s else ""

    def _must_be_noticed(self, outage):
        """A check samples the service, so it may miss an outage that is shorter than its interval."""
        if outage.revealed_at < math.inf:
            return True
        if outage.is_of_network:
            self._counts[exemptions.UNDETECTED_CUT] += int(outage.seconds > RESOLUTION_S)
            return False
        return self._count_s(outage) > RESOLUTION_S + _PRECISION_S

    def _judge_unrecorded(self, outages, others):
        """An outage that nothing has confirmed must at least lie within an upper bound."""
        for outage in filter(self._must_be_noticed, outages):
            if outage.revealed_at < math.inf and self._count_s(outage) > _PRECISION_S:
                return "missing"
            if self._find_covered_s(outage, others) < self._count_s(outage) - _PRECISION_S:
                return "unnoticed"
        return ""

    def _find_covered_s(self, outage, figures):
        """Return how much of the outage lies within the upper bounds of these figures."""
        if self._faults.has_set_clock:
            return min(sum(one.max_s for one in figures), outage.seconds)
        spans = ((one.ended_at - one.max_s, one.began_at + one.max_s) for one in figures)
        return sum(max(min(end, outage.ended_at) - max(begin, outage.began_at), 0.0) for begin, end in spans)

    @staticmethod
    def _find_flapping_s(outages):
        """Return how long the group served before and after its network outages, which one figure may span."""
        pairs = zip(outages, outages[1:])
        return sum(late.began_at - early.ended_at for early, late in pairs if early.is_of_network or late.is_of_network)

    def _count_s(self, outage):
        """Return how much of the outage is certainly downtime, as the manual defines it."""
        counts_from = outage.began_at
        for words, _, began_at, ended_at in self._faults.commands:
            is_suspension = words[1] in ("suspend", "freeze") and words[2].partition(".")[0] == self._group
            if is_suspension and began_at < min(outage.revealed_at, outage.ended_at) + _PRECISION_S:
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
        return exemptions.UNDETECTED_CUT if any(one.is_of_network for one in outages) else exemptions.SUSPENSION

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

    def _find_unseen_s(self, outages):
        """Return for how long the nodes lacked evidence in these outages, and just before and after them."""
        client = self._client
        blind = Periods()
        hosts = {node for one in outages for node in (one.node, one.next_node, *(start.node for start in one.starts))}
        sources = [client.unwatched[self._group], client.silent[self._group], *(client.unchecked[one] for one in hosts)]
        sources += [client.unreachable[one] for one in hosts]
        blind.spans = sorted(span for one in sources for span in one.spans)
        begin = blind.extend_back(outages[0].began_at - _PRECISION_S, RESOLUTION_S + REPORT_DELAY_S)
        end = blind.extend_forward(outages[-1].ended_at, RESOLUTION_S)
        unseen_s = outages[0].began_at - _PRECISION_S - begin + end - outages[-1].ended_at
        unseen_s += min(blind.seconds_within(outages[0].began_at, outages[-1].ended_at), _total_s(outages))
        if any(client.absent[host].seconds_within(one.began_at, one.ended_at) for one in outages for host in hosts):
            unseen_s += _total_s(outages)  # a coordinator that ends may not have written its latest evidence
        first = outages[0]
        was_absent = client.absent[first.node].seconds_within(begin - RESOLUTION_S, first.began_at + RESOLUTION_S)
        if was_absent and not first.is_owner_lost:
            return math.inf  # a new coordinator finds the group down, and cannot tell whether a record is missing
        return unseen_s + sum(self._find_silence_s(one) for one in outages if one.is_owner_lost)

    def _find_silence_s(self, outage):
        """Return the age of a lost owner's last report, and the time in which it may have served on its lease."""
        client = self._client
        since = client.cut_off[outage.node].extend_back(outage.began_at, _REPORT_INTERVAL_S) - _REPORT_INTERVAL_S
        others = (periods for name, periods in client.absent.items() if name != outage.node)
        if self._faults.has_set_clock or any(one.seconds_within(since, outage.ended_at) for one in others):
            return math.inf  # no node need remember that report
        return outage.ended_at - since

    def _find_unproven_service_s(self, outage):
        """Return how long the group served just before and after the outage, while no evidence of it could be kept."""
        client = self._client
        proven_until = client.unchecked[outage.node].extend_back(outage.began_at, CHECK_INTERVAL_S)
        if client.absent[outage.node].seconds_within(outage.began_at, outage.ended_at):
            cut_at = {name: one.extend_back(proven_until, CHECK_INTERVAL_S) for name, one in client.cut_off.items()}
            others_cut_at = sorted(at for name, at in cut_at.items() if name != outage.node)
            is_alone = all(at < proven_until for at in others_cut_at)  # a survivor then dates it by its own cut
            proven_until = min(cut_at[outage.node], others_cut_at[0] if is_alone else proven_until)
            proven_until = client.absent[outage.node].extend_back(proven_until, 0.0)  # cut off during a stall
        proven_from = client.unchecked[outage.next_node].extend_forward(outage.ended_at, CHECK_INTERVAL_S)
        if not outage.is_ended_by_start:
            proven_from += _RETURN_NOTICED_S if outage.is_of_network else CHECK_INTERVAL_S
        return outage.began_at - proven_until + proven_from - outage.ended_at
