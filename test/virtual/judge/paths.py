"""The rules for the clients' network: groups follow it, stop only if that helps, and health shows its outages.

docs/developer/virtual-time.md gives the reason for each limit.
"""

import math

from virtual.judge import exemptions
from virtual.judge.client import POLL_S, Sighting
from virtual.judge.resets import find_pair_disk
from virtual.judge.site_faults import PORT_SPREAD_S

#: Health must not be ok after a network outage of this length.
_WARNED_WITHIN_S = 20.0
#: A group must serve this long after its owner alone has lost the clients.
_MOVED_WITHIN_S = 40.0
#: After an outage of all nodes, the owner gets this much longer.
_RETURN_PATIENCE_S = 40.0
#: Flapping counts as an outage if the path is missing for this fraction of this time.
_FLAPPING_FRACTION = 0.6
_FLAPPING_S = 120.0
#: Sundog adds up the cuts of this time.
_REMEMBERED_S = 180.0
#: The owner's evidence for a stop may be this old, and that of another node this old.
_OWN_EVIDENCE_S = 1.5
_OTHERS_EVIDENCE_S = 5.0
#: Another fault explains the stops and the delays until this long after its end.
_AFTERMATH_S = 30.0
#: The nodes have noticed the return of a network within this time, and any late stop has begun.
SETTLED_WITHIN_S = 12.0


class PathJudge:
    """`other_faults` has the beginning and the end of each injected fault that is not one of the network."""

    def __init__(self, client, other_faults, counts):
        self._client = client
        self._other_faults = other_faults
        self._counts = counts
        self._has_disk_link = bool(find_pair_disk(client.cluster.config))

    def confirm_outages(self):
        """Mark the network outages for which Sundog has stopped a group: it knew of them, so it must report them."""
        for outage in self._client.outages:
            stop = self._client.find_outage(outage.group, outage.ended_at)
            if not outage.is_of_network or stop is None or stop.is_of_network or stop.lost_at < math.inf:
                continue
            span = outage.began_at, outage.ended_at
            is_alone = not self._client.all_unreachable.seconds_within(*span)
            if is_alone and not self._has_other_fault(*span) and not self._may_lack_quorum(*span):
                outage.revealed_at = outage.ended_at
                outage.confirmation = Sighting(outage.ended_at, outage.node)

    def find_violations(self, statements):
        for outage in self._client.outages:
            if not outage.is_of_network and (kind := self._judge_stop(outage.node, outage.began_at)):
                yield f"{kind}: {outage.group} stops on {outage.node} at {outage.began_at:.2f}"
        for group in self._client.applications:
            if at := self._find_stranding(group):
                yield f"stranded: clients still cannot reach {group} at {at:.2f}, although they reach a node"
        for one in statements:
            if one.health == "ok" and self._is_warning_due(one):
                yield f"unreported network: clients cannot reach {one.group}, but {one}"
                break

    def _has_other_fault(self, begin, end):
        return any(first < end and begin < last + _AFTERMATH_S for first, last in self._other_faults)

    def _may_lack_quorum(self, begin, end):
        """Without a disk, the votes need the private network too."""
        since = begin - self._client.timeout_s
        return not self._has_disk_link and self._client.private_faults.seconds_within(since, end)

    # ---- stops

    def _judge_stop(self, node, at):
        """Return the kind of the violation, or "" if the end of a group's service on the node had a reason."""
        client = self._client
        if self._has_other_fault(at, at):
            return ""
        if self._may_lack_quorum(at, at):
            self._counts[exemptions.LOST_VOTES] += 1
            return ""
        kind = self._judge_evidence(node, at)
        if kind and sum(at - _REMEMBERED_S < end and begin < at for begin, end in client.worse_off[node].spans) > 1:
            self._counts[exemptions.FLAPPING] += 1
            return ""
        return kind

    def _judge_evidence(self, node, at):
        client = self._client
        worse_off = client.worse_off[node]
        if not client.unreachable[node].seconds_within(at - _OWN_EVIDENCE_S, at):
            return "needless stop"
        lost_at = max(begin for begin, _ in client.unreachable[node].spans if begin < at)
        began_on_all = client.all_unreachable.seconds_within(lost_at, lost_at + 2 * POLL_S)
        is_lagging = began_on_all and worse_off.seconds_within(lost_at, at) < PORT_SPREAD_S + _OWN_EVIDENCE_S
        return "shared fault" if is_lagging or not worse_off.seconds_within(at - _OTHERS_EVIDENCE_S, at) else ""

    # ---- lasting outages

    def _count_down_s(self, group, begin, end):
        outages = (one for one in self._client.outages if one.group == group)
        return sum(max(min(one.ended_at, end) - max(one.began_at, begin), 0.0) for one in outages)

    def _find_lasting_outage(self, group, at, limit_s):
        """Return since when the group has been down for `limit_s`, or for most of a longer time. Or else None."""
        for length_s, fraction in ((limit_s, 0.999), (_FLAPPING_S, _FLAPPING_FRACTION)):
            since = at - length_s
            has_begun = any(one.group == group and one.began_at <= since for one in self._client.outages)
            starts = [one.began_at for one in self._client.outages if one.group == group and since < one.began_at < at]
            is_recurring = any(not self._client.find_outage(group, start - 2 * POLL_S) for start in starts)
            if (
                has_begun
                and (is_recurring or self._client.find_outage(group, at))
                and self._count_down_s(group, since, at) >= fraction * length_s
            ):
                return since
        return None

    def _is_warning_due(self, statement):
        since = self._find_lasting_outage(statement.group, statement.at, _WARNED_WITHIN_S)
        return since is not None and not self._has_other_fault(since, statement.at)

    def _find_stranding(self, group):
        """Return a time at which the group should long have served on a node that clients have reached throughout."""
        client = self._client
        for at in range(1, int(client.cluster.scheduler.now)):
            follows_common_outage = client.all_unreachable.seconds_within(at - _MOVED_WITHIN_S - _RETURN_PATIENCE_S, at)
            since = None if follows_common_outage else self._find_lasting_outage(group, at, _MOVED_WITHIN_S)
            if since is None or self._has_other_fault(since, at):
                continue
            has_refuge = any(not one.seconds_within(since, at) for one in client.unreachable.values())
            impaired = [name for name, one in client.cut_off.items() if one.seconds_within(since, at)]
            if has_refuge and (len(impaired) == 1 or not self._may_lack_quorum(since, at)):
                return at
        return None
