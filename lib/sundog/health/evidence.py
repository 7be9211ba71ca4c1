"""The inputs of the health model besides the ledger: each node's report, and the leader's view of the cluster."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from sundog.config.hypervisors import VirtualMachine
from sundog.config.model import Cluster
from sundog.core.group.service_verdict import Verdict
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem
from sundog.units import HostServiceProblem

#: Reasons why a voter has no vote.
SILENT = "silent"
DISTRUSTED = "distrusted"
REINITIALISED = "reinitialised"
NOT_ADMITTED = "not-admitted"


class FenceTest(NamedTuple):
    """The last test of one device of the node `target`. `error` is empty if the device answered."""

    target: str
    device: str
    error: str
    is_done: bool = True  # False: the node has not tested it yet


class DrillResult(NamedTuple):
    """A group's last drill on one node that was not aborted."""

    outcome: str  # "passed" or "failed"
    ended: int  # seconds since the epoch
    seconds: float
    skipped: int  # the number of steps that were not tried
    text: str  # the reason for a failure


class StartError(NamedTuple):
    """Why the last start of a resource has failed. `remedy` may be empty."""

    text: str
    remedy: str


class SlowDisk(NamedTuple):
    """Why a disk is a poor link for one node. A field is 0 if the disk is good enough in that respect."""

    exchange_s: float  # the median time of an exchange
    failed_percent: int


class NodeReport(NamedTuple):
    """The facts that only the node itself knows.

    A report changes with the node's state, not with the passing of time.
    """

    problems: tuple[Problem, ...] = ()  # of its host, daemons and health checks
    reached: tuple[str, ...] = ()  # quorum devices and disk links that responded recently
    unreached: tuple[str, ...] = ()  # quorum devices and disk links that have been silent for a long time
    silent_links: tuple[tuple[str, str], ...] = ()  # peer and link
    fence_tests: tuple[FenceTest, ...] = ()
    resources: Mapping[str, Mapping[str, str]] = {}  # group -> resource -> state, where that is not online
    is_distrusted: bool = False  # its vote file has lost data, so it does not vote
    system_uuid: str = ""  # "" if it is unknown; a physical node reads it only if a hypervisor fences a node
    refused_accounts: tuple[str, ...] = ()  # the IDs of fence device accounts to which its last login failed
    hypervisor: str = ""  # empty unless the node is known to be a virtual machine
    drill_results: Mapping[str, DrillResult] = {}  # by group
    running_drill: str = ""  # the group
    restarts: Mapping[str, Mapping[str, int]] = {}  # group -> resource -> restarts within its restart window
    awaited_services: Mapping[str, tuple[HostServiceProblem, ...]] = {}  # by starting group
    verdicts: Mapping[str, Verdict] = {}  # by group
    last_rounds: Mapping[str, str] = {}  # group -> the time of this node's copy, while no source updates it
    failed_services: Mapping[str, Mapping[str, tuple[str, ...]]] = {}  # group -> check -> FMRIs in its last bad result
    carriers: Mapping[str, str] = {}  # peer -> the node or quorum device through which alone its frames arrive
    start_errors: Mapping[str, Mapping[str, StartError]] = {}  # by group and resource, while the resource is down
    unchecked_groups: tuple[str, ...] = ()  # they run here, and not all risks to their next start are known
    slow_disks: Mapping[str, SlowDisk] = {}  # by quorum disk or disk link
    device_refusals: Mapping[str, str] = {}  # by quorum device: why it has refused the last exchange
    awaited_devices: Mapping[str, str] = {}  # by group: the lack of a device that may have the newest writes of a pool


class ClusterView(NamedTuple):
    """The facts that the leader derives from heartbeats and votes. Without a leader, only `silent` is known."""

    silent: tuple[str, ...] = ()  # nodes without a heartbeat for timing.timeout
    lost_votes: Mapping[str, str] = {}  # voter -> why it does not vote
    no_standby: Mapping[str, str] = {}  # group -> why its other nodes cannot run it
    old_configuration: tuple[str, ...] = ()  # nodes
    unready_standbys: Mapping[str, Mapping[str, str]] = {}  # group -> node -> why its preflight fails
    lost_networks: tuple[tuple[str, str], ...] = ()  # node and subnet
    cut_off_groups: tuple[tuple[str, ...], ...] = ()  # the groups in each of those networks


class Evidence(NamedTuple):
    """All inputs of the health model. `reports` has only current reports, and `view` is None if there is no current
    view.

    `has_quorum` stays true during an election, as long as this node's lease lasts. `waits` describes the votes that a
    node without quorum is missing.
    """

    cluster: Cluster
    ledger: Ledger
    leader: str | None
    has_quorum: bool
    view: ClusterView | None
    reports: Mapping[str, NodeReport]
    waits: str = ""
    layout_failures: Sequence[Mapping[str, Any]] = ()  # as in the status
    virtual_machines: Mapping[str, VirtualMachine] = {}  # by node, from its last report, however old that is
    rebooted: frozenset[str] = frozenset()  # the members whose reboot is not in the ledger yet
    observer: str = ""  # the node that has this evidence
    has_listened: bool = True  # False: its coordinator has just started, so silence means nothing yet
    missing_votes: tuple[str, ...] = ()  # as in the status
    #: The node and the command that show why something has failed (resource/_callers/inspections.py).
    find_inspection: Callable[..., tuple[str, str] | None] = lambda *failure: None
    takeover: str = ""  # the state of the observer's last takeover, from _takeover_state.py; "" if there was none
    interrupted_s: Mapping[str, float] = {}  # by group: for how long a planned stop or start has interrupted it
    last_reports: Mapping[str, NodeReport] = {}  # by node, however old
    relayed_nodes: tuple[str, ...] = ()  # the members that the observer reaches only through a quorum device
    is_outside: bool = False  # other nodes have a quorum on their links, and continue without the observer

    def find_refusal(self, device: str) -> str:
        """Return why the quorum device refuses a node that is up, or ""."""
        reports = (report for node, report in sorted(self.reports.items()) if self.is_up(node))
        return next((report.device_refusals[device] for report in reports if device in report.device_refusals), "")

    def is_up(self, node: str) -> bool:
        """Return whether the node sends heartbeats and, if there is quorum to admit it, has joined the cluster."""
        if self.view is not None and node in self.view.silent:
            return False
        member = self.ledger.members.get(node)
        return not self.has_quorum or (member is not None and member.joined)
