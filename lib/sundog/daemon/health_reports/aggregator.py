"""Holds the health reports of all nodes, and assesses the cluster's health from them. It never waits for a peer.

One node of a partition is the collector: the leader, or without a leader the first reachable node by name. The other
nodes send it their reports. They get back all reports, the collector's view of the cluster, and the time when each
problem began. Each node then runs the same model on the same evidence. Times are seconds of the event loop's clock.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple, Protocol, cast

from sundog import runtime
from sundog.config.fence_offers import offer_devices
from sundog.config.hypervisors import VirtualMachine
from sundog.control.replies.status import ClusterHealth, HealthProblem, NodeReportAge
from sundog.core.cause.codes import NODE_REBOOTED
from sundog.core.ledger.incarnation import first_start_of_boot
from sundog.core.ledger.ledger import GroupEntry
from sundog.daemon._downtime.service_meter import find_proof_lag_s
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.health_reports.exception_guard import HEALTH, InternalErrors
from sundog.daemon.health_reports.groups_without_standby_cache import StandbySearch
from sundog.daemon.health_reports.local_report import LocalReportBuilder
from sundog.daemon.status.quorum import QuorumContext, explain_no_leader, list_missing_votes
from sundog.daemon.timestamps.service_times import ServiceTimes
from sundog.health import assessment, core_evidence, evidence_codec, redundancy, service_state
from sundog.health._takeover_state import find_takeover_state
from sundog.health.assessment import Assessment
from sundog.health.evidence import ClusterView, Evidence, NodeReport
from sundog.health.group_problems import is_planned_interruption
from sundog.health.problem import Problem, overall_health, sort_worst_first
from sundog.health.problem_start_times import INTERRUPTION, Onset, Onsets
from sundog.incident._application_records import name_subject
from sundog.json_types import Plain
from sundog.resource._callers.inspections import find_inspection

#: An unchanged report is repeated at this interval, and counts as missing after three were lost.
REFRESH_S = 10.0
REPORT_LIFETIME_S = 3.5 * REFRESH_S
#: The leader's view is the most expensive part, so status requests in quick succession share it.
_VIEW_CACHE_S = 0.2


class AggregatorContext(QuorumContext, Protocol):
    history_recorder: HistoryRecorder
    layout_reports: LayoutReports


class ReceivedReport(NamedTuple):
    """A node's report. `run` is the incarnation of its coordinator, and `daemons` has the ages of its
    daemons at `at`.
    """

    report: NodeReport
    run: int
    at: float
    daemons: Mapping[str, float | None]

    def as_plain(self, now: float) -> Plain:
        report = evidence_codec.write_report(self.report)
        return {"report": report, "run": self.run, "age_s": now - self.at, "daemons": self.daemons}

    @classmethod
    def read(cls, plain: Mapping[str, Any], now: float) -> "ReceivedReport":
        daemons = {str(name): None if age_s is None else float(age_s) for name, age_s in plain["daemons"].items()}
        return cls(evidence_codec.read_report(plain["report"]), int(plain["run"]), now - float(plain["age_s"]), daemons)


class ReceivedView(NamedTuple):
    view: ClusterView
    is_of_leader: bool
    at: float


class HealthAggregator:
    """The evidence that this node has."""

    def __init__(self, daemon: AggregatorContext, own: LocalReportBuilder, defects: InternalErrors) -> None:
        self._daemon = daemon
        self._local_report = own
        self._name = daemon.name
        self._clock = daemon.loop.time
        self._started_at = self._clock()
        self._internal_errors = defects
        self._reports: dict[str, ReceivedReport] = {}
        # By group, and by application or "": the epoch, the serial number, the time, and whether the proof holds.
        self._proofs: dict[str, dict[str, tuple[int, int, float, bool]]] = {}
        self._view: ReceivedView | None = None
        self._view_inputs: tuple[object, ...] = ()
        self._newest: dict[str, tuple[int, float]] = {}  # node -> incarnation and clock of its last message
        self._unheard: set[str] = set()
        self._unheard_until = 0.0
        self._onsets = Onsets()
        self.services = ServiceTimes(daemon.history_recorder.outages.find_last_evidence)
        self.applications = ServiceTimes(lambda group, owner: None)  # by `name_subject`
        self._standbys = StandbySearch(self._clock, runtime.current().thread_time)
        self._latest: Assessment | None = None

    @property
    def latest(self) -> Assessment:
        return self._latest or self.assess()

    def collector(self) -> str:
        """Return the node that collects the reports in this partition."""
        node = self._daemon.node
        return node.leader or min(core_evidence.heard_nodes(node, self._clock()), default=self._name)

    def current_reports(self) -> dict[str, NodeReport]:
        now = self._clock()
        return {name: item.report for name, item in self._reports.items() if self._is_current(name, item, now)}

    def _keep_reports(self, reports: Mapping[str, ReceivedReport]) -> None:
        """Store reports, and remember their proofs of service beyond the loss of their nodes."""
        self._reports.update(reports)
        for name, entry in self._daemon.node.ledger.groups.items():
            received = reports.get(entry.owner or "")
            verdict = received.report.verdicts.get(name) if received else None
            if received is None or (verdict and verdict.cause.code == NODE_REBOOTED):
                continue
            proofs = self._proofs[name] = {key: (*old[:3], False) for key, old in self._proofs.get(name, {}).items()}
            for key, part in {"": verdict, **verdict.applications}.items() if verdict else ():
                if part.proof:
                    proofs[key] = part.epoch, part.proof, received.at, True

    def describe_proof(self, group: str, entry: GroupEntry, heard_s: float) -> dict[str, Any]:
        """Return the history's fields `served` and `applications_served` for a group whose owner is lost."""
        definition = self._daemon.cluster.groups.get(group)
        heard_at = self._clock() - heard_s
        served = {}
        for name, (epoch, serial, at, holds) in self._proofs.get(group, {}).items():
            if epoch == entry.epoch and definition is not None:
                lag_s = find_proof_lag_s(definition, name)
                age_s = round(self._clock() - min(at, heard_at) + lag_s, 3)
                served[name] = [serial, age_s, int(holds and heard_at < at + REFRESH_S + lag_s)]
        fields = {"served": served.pop("", None), "applications_served": served}
        return {key: value for key, value in fields.items() if value}

    def node_uuids(self) -> dict[str, str]:
        """Return the UUID in the last report of each node, even if that report has expired."""
        nodes = self._daemon.cluster.nodes
        return {name: item.report.system_uuid for name, item in self._reports.items() if name in nodes}

    def list_quorum_remedies(self) -> list[str]:
        """Return the next steps for a node without quorum. Any other node is spared the assessment."""
        if core_evidence.has_quorum(self._daemon.node, self._clock()):
            return []
        return self.assess().list_remedies(lambda problem: problem.code == "no-quorum")

    def find_device_refusal(self, device: str) -> str:
        """Return why a quorum device refuses any node, as of the last assessment. A follower does not use it."""
        return "" if self._latest is None else self._latest.evidence.find_refusal(device)

    def assess(self) -> Assessment:
        """Assess the cluster's health from this node's current state and the reports of the other nodes."""
        daemon = self._daemon
        node = self._daemon.node
        now = self._clock()
        self._reports[self._name] = self._own_report(now)
        has_quorum = core_evidence.has_quorum(node, now)
        rebooted = frozenset(self._find_rebooted_members() if has_quorum else ())
        relayed = node.list_relayed_nodes(now)
        if self._latest is not None and (newly_relayed := set(relayed) - set(self._latest.evidence.relayed_nodes)):
            # The ledger goes on changing, and the last report would soon contradict it.
            self._unheard |= newly_relayed
            self._unheard_until = now + REPORT_LIFETIME_S
        doubted = self._follow_unheard_nodes(now, has_quorum) | rebooted
        reports = {name: report for name, report in self.current_reports().items() if name not in doubted}
        evidence = Evidence(
            daemon.rollout.cluster,
            node.ledger,
            node.leader,
            has_quorum,
            None,
            reports,
            last_reports={name: item.report for name, item in self._reports.items()},
            rebooted=rebooted,
            observer=self._name,
            relayed_nodes=tuple(relayed),
            is_outside=bool(node.list_other_side(now)),
            find_inspection=find_inspection,
            takeover=find_takeover_state(node.ledger, node.former),
            interrupted_s=self._onsets.measure_interruptions(now),
            has_listened=has_quorum or now - self._started_at >= node.links.patience_s,
            virtual_machines={
                name: VirtualMachine(item.report.hypervisor, item.report.system_uuid)
                for name, item in self._reports.items()
                if item.report.hypervisor and name in daemon.rollout.cluster.nodes
            },
        )
        with self._internal_errors.suppress(HEALTH):
            evidence = evidence._replace(
                view=self._current_view(now, has_quorum),
                waits=explain_no_leader(daemon),
                missing_votes=tuple(list_missing_votes(daemon)),
                layout_failures=daemon.layout_reports.failures(),
            )
        problems: list[Problem] = []
        services: dict[str, service_state.ServiceState] = {}
        with self._internal_errors.suppress(HEALTH):
            problems = assessment.assess_health(evidence)
            services = {name: service_state.read_service(name, evidence) for name in evidence.cluster.groups}
        defects = self._internal_errors.problems()
        if defects:
            problems = sort_worst_first([*problems, *defects])
        if not services or any(item.code == "health-failed" for item in defects):
            services = dict.fromkeys(evidence.cluster.groups, service_state.NOT_ASSESSED)
        is_complete = node.leader is not None and not any(item.code == "health-failed" for item in problems)
        moment = Onset(now, int(runtime.current().time()))
        interruptions = [
            (INTERRUPTION, name, "")
            for name, entry in node.ledger.groups.items()
            if name in services and is_planned_interruption(entry, services[name])
        ]
        keys = [key for item in problems for key in (item.key, item.onset_key)]
        self._onsets.follow([*keys, *interruptions], moment, is_complete)
        self.services.update(services, node.ledger, moment, {name: self._reports[name].at for name in reports})
        self.applications.update(self._read_applications(services, evidence), node.ledger, moment, {})
        self._latest = Assessment(evidence, problems)
        return self._latest

    def _read_applications(
        self, services: Mapping[str, service_state.ServiceState], evidence: Evidence
    ) -> dict[str, service_state.ServiceState]:
        return {
            name_subject(group.name, name): state
            for group in evidence.cluster.groups.values()
            for name, state in service_state.read_applications(group, services[group.name], evidence).items()
        }

    def _follow_unheard_nodes(self, now: float, has_quorum: bool) -> set[str]:
        """Return the nodes that have not reported since the quorum returned. Their old reports prove nothing.

        The ledger keeps them as members until the new leader has waited for their leases.
        """
        if not has_quorum:
            self._unheard = set(self._reports) - {self._name}
            self._unheard_until = now + 2 * self._daemon.cluster.timing.timeout_s
        elif now > self._unheard_until:
            self._unheard = set()
        return self._unheard if has_quorum else set()

    def _find_rebooted_members(self) -> set[str]:
        """Return the peers whose reboot is not in the ledger yet. Their reports say nothing about the lost groups."""
        boots = {name: first_start_of_boot(item.run) for name, item in self._reports.items() if name != self._name}
        return {
            name
            for name, member in self._daemon.node.ledger.members.items()
            if member.joined and boots.get(name, 0) > first_start_of_boot(member.incarnation)
        }

    def _own_report(self, now: float) -> ReceivedReport:
        report = NodeReport()
        ages: Mapping[str, float | None] = {}
        with self._internal_errors.suppress(HEALTH):
            report = self._local_report.build()
            ages = self._local_report.daemon_ages()
        report = report._replace(problems=(*report.problems, *self._internal_errors.problems()))
        return ReceivedReport(report, self._daemon.boot.incarnation, now, ages)

    def _is_current(self, name: str, received: ReceivedReport, now: float) -> bool:
        """Return whether a report is still valid: it has not expired, and its coordinator has not restarted."""
        member = self._daemon.node.ledger.members.get(name)
        is_replaced = member is not None and received.run < member.incarnation
        return name == self._name or (now - received.at < REPORT_LIFETIME_S and not is_replaced)

    def _current_view(self, now: float, has_quorum: bool) -> ClusterView | None:
        """Return the view of the cluster.

        The last leader's view is used during an election, so that problems do not seem to end.
        """
        node = self._daemon.node
        view = self._view
        if view is not None and (view.is_of_leader != has_quorum or now - view.at >= REPORT_LIFETIME_S):
            view = None
        is_collector = node.leader == self._name or (not has_quorum and self.collector() == self._name)
        if is_collector:
            inputs = (node.ledger.version, node.cluster.digest, node.leader)
            if view is None or inputs != self._view_inputs or now - view.at > _VIEW_CACHE_S:
                self._view = None  # If no new view can be made, the old one must not be sent as current.
                view = ReceivedView(core_evidence.cluster_view(node, now, self._standbys.find), has_quorum, now)
                self._view = view
                self._view_inputs = inputs
        elif view is None and not has_quorum:
            return core_evidence.cluster_view(node, now)
        return None if view is None else view.view

    def as_status(self, assessment: Assessment) -> ClusterHealth:
        """Return the fields of the status that follow from the health reports."""
        now = self._clock()
        onsets = (self._onsets.by_key[item.onset_key] for item in assessment.problems)
        status: ClusterHealth = {
            "health": overall_health(assessment.problems),
            "problems": [
                cast(HealthProblem, item.as_json(onset.since, max(now - onset.at, 0.0)))
                for item, onset in zip(assessment.problems, onsets)
            ],
            "reports": {name: self._ages(name, now) for name in assessment.evidence.cluster.nodes},
        }
        if assessment.evidence.virtual_machines:
            status["virtual_machines"] = {
                name: {"hypervisor": machine.hypervisor, "uuid": machine.uuid, "fence_offers": offer_devices(machine)}
                for name, machine in sorted(assessment.evidence.virtual_machines.items())
            }
        notices = redundancy.find_blocked_failovers(assessment.evidence)
        if notices:
            status["notices"] = [
                {"code": notice.code, "message": notice.message, "remedy": notice.remedy} for notice in notices
            ]
        return status

    def _ages(self, name: str, now: float) -> NodeReportAge:
        received = self._reports.get(name)
        if received is None:
            return {"age_s": None, "daemons": {}}
        age_s = max(now - received.at, 0.0)
        return {
            "age_s": round(age_s, 1),
            "unchecked_groups": list(received.report.unchecked_groups),
            "daemons": {
                daemon: {"age_s": None if then_s is None else round(then_s + age_s, 1)}
                for daemon, then_s in received.daemons.items()
            },
        }

    # ---- messages

    def message(self) -> Plain:
        """Return this node's report as of the last `assess`; from the collector also all other evidence."""
        now = self._clock()
        message: Plain = {"clock": now, "own": self._reports[self._name].as_plain(now)}
        if self.collector() == self._name and self._view is not None:
            # Omit the reports from before a loss of quorum: a node that has just booted would take them as current.
            outdated = self._unheard if self._view.is_of_leader else ()
            message["collected"] = {
                "reports": {
                    name: item.as_plain(now)
                    for name, item in self._reports.items()
                    if name != self._name and name in self._daemon.cluster.nodes and name not in outdated
                },
                "view": self._view.view._asdict(),
                "is_of_leader": self._view.is_of_leader,
                "older": [],  # 0.7.0 rejects a message without this key
                "onsets": evidence_codec.write_onsets(self._onsets.by_key, now),
            }
        return message

    def receive(self, sender: str, message: Mapping[str, Any]) -> None:
        """Store another node's message, unless a later one has overtaken it. Raises one of evidence_codec.MALFORMED."""
        now = self._clock()
        own = ReceivedReport.read(message["own"], now)
        stamp = (own.run, float(message["clock"]))
        newest = self._newest.get(sender)
        if newest is not None and newest[0] == own.run and stamp < newest:
            return
        if "collected" in message and sender == self.collector():
            self._receive_collected(message["collected"], now)
        self._newest[sender] = stamp
        self._keep_reports({sender: own})
        self._unheard.discard(sender)

    def _receive_collected(self, collected: Mapping[str, Any], now: float) -> None:
        reports = {
            str(name): ReceivedReport.read(item, now)
            for name, item in collected["reports"].items()
            if name != self._name
        }
        view = ReceivedView(evidence_codec.read_view(collected["view"]), bool(collected["is_of_leader"]), now)
        onsets = evidence_codec.read_onsets(collected["onsets"], now)
        self._keep_reports(reports)
        if view.is_of_leader:
            # A leader that has just started lacks the report of a silent node, which is then too old to repeat.
            self._unheard = set(self._reports).difference(reports, (self._name, self.collector()))
            self._unheard_until = now + REPORT_LIFETIME_S
        self._view = view
        self._onsets.adopt(onsets)
