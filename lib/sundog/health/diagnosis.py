"""Decides which problems follow from another one. The status, the console and the alerts all repeat this result.

Each rule names the direct cause of one kind of problem, from codes and fields. The chain of direct causes ends at the
root cause, which gets the next step. A rule applies only if the cause is sufficient: a group without a standby follows
from a dead node only if all its standbys are accounted for. In doubt, a problem stays a root cause, because a second
line costs less than a hidden fault. No problem is removed, and none changes its severity.
"""

import ipaddress
from collections.abc import Callable, Iterable, Sequence

from sundog.config.model import Group, LanLink, WitnessHolder
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, GroupEntry
from sundog.core.placement import manual_standbys
from sundog.core.placement.group_placement import expected_standbys
from sundog.health import next_steps, service_state, votes
from sundog.health.evidence import SILENT, ClusterView, Evidence
from sundog.health.problem import Key, Problem
from sundog.health.problem_codes import OUTAGE_CODES

#: These keep every group off a node.
_NODE_FAULTS = ("node-down", "host-unhealthy", "state-disk-full", "failfast-down")
_COPY_FAULTS = ("replica-failing", "replica-foreign-data")
_OWNER_LOSSES = (codes.NODE_SILENT, codes.NODE_OFF, codes.NODE_BARRED, codes.NODE_RESET)


def diagnose(evidence: Evidence, problems: Sequence[Problem]) -> list[Problem]:
    """Return the same problems in the same order, with `caused_by` for consequences and `next_step` for root causes."""
    rules = _CauseRules(evidence, problems)
    causes = {problem.key: rules.find_direct_cause(problem) for problem in problems}
    diagnosed = {}
    consequences: dict[Key, list[Problem]] = {}
    for problem in problems:
        root = problem
        while (cause := causes[root.key]) is not None:  # the rules form no cycle, and neither does `after`
            root = cause
        if root is not problem:
            consequences.setdefault(root.key, []).append(problem)
            diagnosed[problem.key] = problem._replace(caused_by=root.id)
    count = votes.count_votes(evidence, problems)
    return [
        diagnosed.get(original.key)
        or next_steps.add_next_step(original, consequences.get(original.key, ()), evidence, count)
        for original in problems
    ]


class _CauseRules:
    def __init__(self, evidence: Evidence, problems: Sequence[Problem]) -> None:
        self._evidence = evidence
        self._cluster = evidence.cluster
        self._votes = votes.count_votes(evidence, problems)
        self._index: dict[tuple[str, str | None], list[Problem]] = {}
        for problem in problems:
            self._index.setdefault((problem.code, problem.name), []).append(problem)
            self._index.setdefault((problem.code, None), []).append(problem)
        self._rules: dict[str, Callable[[Problem], Problem | None]] = {
            "no-quorum": self._explain_lost_quorum,
            "node-down": self._explain_silent_voter,
            "vote-lost": self._explain_lost_vote,
            "vote-unreachable": self._explain_lost_vote,
            "link-lost": self._explain_lost_link,
            "all-links-lost": self._explain_relay,
            "network-lost": self._find_ipv4_loss,
            "network-impaired": self._explain_impaired_network,
            "report-missing": lambda symptom: self._find("all-links-lost", node=symptom.node),
            "ping-target-lost": lambda symptom: self._find_dead_network([symptom.name], symptom.node),
            "fence-device-failed": lambda symptom: self._find_silent_site(symptom.node or ""),
            "alert-channel-failed": self._explain_failed_channel,
            "alertd-down": lambda symptom: self._find("monitord-down", node=symptom.node),  # they are one service
        }
        self._group_rules: dict[str, Callable[[Problem, Group, GroupEntry], Problem | None]] = {
            "group-owner-down": lambda symptom, group, entry: self._find("node-down", name=entry.owner),
            "group-awaits-site": self._explain_site_wait,
            "group-down": self._explain_stopped_group,
            "group-needs-start": lambda symptom, group, entry: self._find("group-awaits-site", name=group.name),
            "group-recovering": self._explain_recovery,
            "group-unhealthy": self._explain_unhealthy_group,
            "application-down": self._explain_unhealthy_group,
            "failure-recorded": self._explain_fail_count,
            "check-failed": self._explain_check,
            "check-unknown": self._explain_check,
            "no-standby": self._explain_missing_standby,
            "standby-not-ready": lambda symptom, group, entry: self._find_node_fault(group, symptom.node or ""),
            "replica-failing": lambda symptom, group, entry: self._find_unreached(symptom.node),
            "replica-behind": self._explain_lag,
            "replica-unknown": self._explain_unknown_lag,
        }

    def find_direct_cause(self, problem: Problem) -> Problem | None:
        cause = None
        group = self._cluster.groups.get(problem.group or "")
        if problem.code in self._rules:
            cause = self._rules[problem.code](problem)
        elif problem.code in self._group_rules and group is not None:
            entry = self._evidence.ledger.groups.get(group.name, NEW_ENTRY)
            cause = self._group_rules[problem.code](problem, group, entry)
        # Planned work sends no alert, so it must not cover a problem that does.
        return None if cause is not None and cause.planned and not problem.planned else cause

    def _find(self, *wanted: str, name: str | None = None, node: str | None = None) -> Problem | None:
        """Return the first problem with one of these codes, and with the name and the node if they are given."""
        found = (problem for code in wanted for problem in self._index.get((code, name), ()))
        return next((problem for problem in found if node in (None, problem.node)), None)

    # ---- sites and votes

    def _find_silent_site(self, voter: str) -> Problem | None:
        return self._find("site-unreachable", name=votes.find_site(self._cluster, voter))

    def _explain_lost_quorum(self, problem: Problem) -> Problem | None:
        sites = (self._find_silent_site(voter) for voter in self._votes.missing)
        return next((site for site in sites if site is not None and site.is_critical), None)

    def _explain_silent_voter(self, problem: Problem) -> Problem | None:
        """A lost quorum names its missing votes, so it stands for them. A site stands only for its own."""
        quorum = self._find("no-quorum")
        if quorum is None or problem.name not in self._votes.missing or self._explain_lost_quorum(quorum):
            quorum = None
        return self._find_silent_site(problem.name) or quorum

    def _explain_lost_vote(self, problem: Problem) -> Problem | None:
        reason = (self._evidence.view or ClusterView()).lost_votes.get(problem.name, SILENT)
        if problem.name in self._cluster.nodes or reason != SILENT or self._evidence.find_refusal(problem.name):
            return None  # it answers, and needs a repair of its own
        device = self._cluster.holders.get(problem.name)
        addresses = [device.address] if isinstance(device, WitnessHolder) else []
        return self._explain_silent_voter(problem) or self._find_dead_network(addresses, problem.node)

    # ---- networks

    def _list_subnets(self, link: str) -> Sequence[str]:
        found = self._cluster.links.get(link)
        return found.networks if isinstance(found, LanLink) else ()

    def _find_cut_off(self, addresses: Sequence[str], node: str | None) -> Problem | None:
        losses = self._index.get(("network-lost", None), ())
        return next(
            (problem for problem in losses if problem.node == node and _has_any([problem.name], addresses)), None
        )

    def _find_dead_network(self, addresses: Sequence[str], node: str | None) -> Problem | None:
        """Return the problem of a network that has one of the addresses, and is lost on this node or on all."""
        for problem in self._index.get(("link-lost", None), ()):
            if problem.node in (None, node) and _has_any(self._list_subnets(problem.name), addresses):
                return problem
        return self._find_cut_off(addresses, node)

    def _explain_lost_link(self, problem: Problem) -> Problem | None:
        kind, _, device = problem.name.partition(":")
        if kind == "disk":
            return self._find("vote-lost", name=device) or self._find(
                "vote-unreachable", name=device, node=problem.node
            )
        losses = (
            self._find("network-lost", "network-impaired", name=subnet, node=problem.node)
            for subnet in self._list_subnets(problem.name)
        )
        broken_path = None if problem.node else self._find("path-indirect")
        return next(filter(None, losses), None) or self._find("all-links-lost") or broken_path

    def _explain_relay(self, problem: Problem) -> Problem | None:
        """A node that reaches several others only through a quorum device has one fault, such as its cables."""
        first = self._find("all-links-lost")
        return self._find("network-impaired") or (None if first is problem else first)

    def _explain_impaired_network(self, problem: Problem) -> Problem | None:
        """A network that several nodes miss has one fault, such as a switch."""
        first = min(self._index[problem.code, problem.name], key=lambda sibling: sibling.node or "")
        return self._find_ipv4_loss(problem) if first.node == problem.node else first

    def _find_ipv4_loss(self, problem: Problem) -> Problem | None:
        """A node that misses both an IPv4 and an IPv6 network has one fault, such as a cable."""
        alike = self._index[problem.code, None] if ":" in problem.name else ()
        return next((other for other in alike if other.node == problem.node and ":" not in other.name), None)

    def _explain_failed_channel(self, problem: Problem) -> Problem | None:
        """Return the silent site that has the channel's server, in a subnet that no other site shares."""
        alert = self._cluster.alerts.get(problem.name)
        server = getattr(alert.params, "server", "") if alert else ""
        subnets = (subnet for link in self._cluster.links for subnet in self._list_subnets(link))
        around = [subnet for subnet in subnets if _is_in_subnet(server, subnet)]
        sites = {node.site for node in self._cluster.nodes.values() if _has_any(around, node.addresses)}
        return self._find("site-unreachable", name=sites.pop()) if len(sites) == 1 else None

    def _explain_failed_address(self, group: Group, resource: str, node: str | None) -> Problem | None:
        held = [key for configured in group.resources if configured.name == resource for key in configured.holds]
        view = self._evidence.view
        if view is not None and any(key.partition(" ")[0] in ("zone", "vnic") for key in held):
            for (cut_off, network), groups in zip(view.lost_networks, view.cut_off_groups):
                if cut_off == node and group.name in groups:
                    return self._find("network-lost", name=network, node=node)
        return self._find_dead_network(_list_addresses(held), node)

    # ---- groups

    def _find_required_outage(self, group: Group) -> Problem | None:
        required = (self._find(*OUTAGE_CODES, name=name) for name in group.rules.after)
        return next(filter(None, required), None)

    def _explain_site_wait(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        sites = (self._find("site-unreachable", name=site) for site in entry.awaited_sites)
        return next(filter(None, sites), None)

    def _explain_stopped_group(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        if not self._evidence.has_quorum:
            return self._find("no-quorum")
        if wait := self._find("group-awaits-site", name=group.name):
            return wait
        if entry.cause.code not in codes.WITHOUT_NODE and not entry.waits_for:
            return self._explain_recovery(problem, group, entry)
        home = manual_standbys.home_node(group, entry)
        if not any(map(self._evidence.is_up, group.nodes)):
            return self._find("node-down", name=home)
        if not any(map(self._evidence.is_up, manual_standbys.automatic_nodes(group, entry))):
            return self._find_silent_site(home)
        return None if entry.failures else self._find_required_outage(group)

    def _explain_recovery(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        cause = entry.cause
        if cause.code in _OWNER_LOSSES:
            return self._find("node-down", name=cause.node)
        if cause.code == codes.DEPENDENCY_OFFLINE:
            return self._find_required_outage(group)
        return self._explain_failed_address(group, cause.resource, cause.node)

    def _explain_unhealthy_group(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        """A monitor tests the service, which needs the required groups. A resource's own check does not."""
        failure = service_state.find_failure(group.name, self._evidence, problem.resource)
        network = self._explain_failed_address(group, failure.resource, entry.owner)
        return network or (self._find_required_outage(group) if failure.monitor else None)

    def _explain_fail_count(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        networks = [
            self._explain_failed_address(group, failure.finding.resource, failure.node) for failure in entry.failures
        ]
        if networks and all(networks):
            return networks[0]
        present = service_state.find_failure(group.name, self._evidence)
        is_same = all(failure.finding.resource == present.resource for failure in entry.failures)
        if not is_same and entry.cause.code not in (codes.NO_NODE, codes.RETRIED):
            return None
        outage = self._find(*OUTAGE_CODES, name=group.name)
        return outage if outage is not None and self.find_direct_cause(outage) is None else None

    def _explain_check(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        """Return the outage whose failed resource the check tests, or of whose failed monitor it is a member."""
        outages: list[Problem] = [
            *self._index.get(("group-unhealthy", group.name), ()),
            *self._index.get(("application-down", None), ()),
        ]
        for outage in (other for other in outages if other.group == group.name):
            failure = service_state.find_failure(group.name, self._evidence, outage.resource)
            related = {failure.resource, failure.monitor}
            for monitor in group.monitors:
                if monitor.name == failure.monitor:
                    related.update(monitor.members)
                elif failure.resource and monitor.resource == failure.resource:
                    related.add(monitor.name)
            if problem.name.partition(".")[2] in related:
                return outage
        return None

    # ---- standbys

    def _find_node_fault(self, group: Group, node: str) -> Problem | None:
        """Return a problem that keeps the group off this node."""
        fault = self._find(*_NODE_FAULTS, node=node)
        if any(
            failure["node"] == node and failure["group"] in (group.name, "", None)
            for failure in self._evidence.layout_failures
        ):
            fault = fault or self._find("layout-failed", node=node)
        return fault or self._find_cut_off(_list_addresses(group.holds), node)

    def _explain_missing_standby(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        failed_on = {failure.node for failure in entry.failures}
        split = self._find("all-links-lost") if entry.replica else None
        faults = [
            self._find_node_fault(group, node)
            or self._find("maintenance", "network-impaired", node=node)
            or self._find(*_COPY_FAULTS, "replica-behind", name=group.name, node=node)
            or (self._find("failure-recorded", name=group.name) if node in failed_on else split)
            for node in expected_standbys(group, entry)
        ]
        return faults[0] if faults and all(faults) else None

    def _find_unreached(self, standby: str | None) -> Problem | None:
        return self._find("node-down", node=standby) or self._find("all-links-lost")

    def _explain_lag(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        return (
            self._find_unreached(problem.node)
            or self._find("replicad-down", node=problem.node)
            or self._find(*_COPY_FAULTS, name=group.name, node=problem.node)
            or self._find("replicad-down", node=entry.replica.source if entry.replica else "")
            or self._find("replica-paused", name=group.name)
        )

    def _explain_unknown_lag(self, problem: Problem, group: Group, entry: GroupEntry) -> Problem | None:
        """A copy that its node cannot read is a fault of its own, and an obstacle to a takeover."""
        report = self._evidence.reports.get(problem.node or "")
        return self._find("no-quorum") if report is not None and group.name in report.last_rounds else None


def _list_addresses(exclusive_resources: Iterable[str]) -> list[str]:
    pairs = (key.partition(" ") for key in exclusive_resources)
    return [name for kind, _, name in pairs if kind == "address"]


def _has_any(subnets: Sequence[str], addresses: Sequence[str]) -> bool:
    return any(_is_in_subnet(address, subnet) for address in addresses for subnet in subnets)


def _is_in_subnet(address: str, network: str) -> bool:
    try:
        return ipaddress.ip_address(address) in ipaddress.ip_network(network, strict=False)
    except ValueError:
        return False  # a host name
