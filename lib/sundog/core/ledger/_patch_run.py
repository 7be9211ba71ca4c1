"""The ledger's record of a run of `sundog upgrade --os`, which patches the operating system of one node after another.

The core decides nothing about a run. It stores the record, and keeps groups from moving more often than the run needs.
The coordinator of the node whose turn it is carries the steps out (daemon/_patching/).
"""

from collections.abc import Mapping
from dataclasses import field

from sundog.core.ledger import formats
from sundog.records import dataclass

#: The steps of one node, in order.
CHECK = "check"
DRAIN = "drain"
UPDATE = "update"
REBOOT = "reboot"
VERIFY = "verify"
#: After the last node, the owner of each group updates the resources that have packages of their own.
RESOURCES = "resources"

RUNNING = "running"
DONE = "done"
FAILED = "failed"

#: The reason of a run's drains. A run ends no other drain.
DRAIN_REASON = "sundog upgrade --os"


@dataclass(frozen=True)
class PatchRun:
    """The last run. A record replaces only the previous `revision`, so two nodes never both take the next step."""

    revision: int
    by: str
    since: int  # the start of the run, in seconds since 1970
    within_s: int  # the limit of each wait
    pkg_args: tuple[str, ...]
    nodes: tuple[str, ...]  # the nodes to patch, in order
    boot_environments: tuple[str, ...]  # that of each of these nodes before the run
    updates_resources: bool  # false if the run leaves out a node that has updates
    node: str  # the node whose turn it is
    step: str
    changed_at: int  # the time of this revision, in seconds since 1970
    state: str = RUNNING
    boot_id: str = ""  # from the step REBOOT on: the node's boot before the update
    last_group: str = ""  # in the step RESOURCES, which takes the groups by name: the last one that is done
    updated_resources: int = 0
    problem: str = ""  # why the step waits, or why it has failed
    remedy: str = ""
    is_cancelled: bool = False  # an operator has stopped the run, or given it up after its failure
    attempts: int = 0  # how many turns have begun at this step
    # The best rank so far of each group and application that has not served during the run. None may get worse.
    baseline: Mapping[str, int] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    # Why the first resource has got no download or no update. The run updates the others, and fails.
    download_error: str = field(default="", metadata=formats.IN_SEVENTH)
    # GROUP.RESOURCE of one whose update has left it down. A second one ends the run.
    lost_resource: str = field(default="", metadata=formats.IN_EIGHTH)
    accepts_outage: bool = field(default=False, metadata=formats.IN_EIGHTH)  # its drains do, as in MaintenanceRecord
    # The operator has chosen `within_s`, so the resources' own timeouts are not added to it.
    is_timeout_fixed: bool = field(default=False, metadata=formats.IN_EIGHTH)

    @property
    def unpatched(self) -> tuple[str, ...]:
        """The node whose turn it is, and the nodes after it."""
        if self.state == DONE or self.step == RESOURCES or self.node not in self.nodes:
            return ()
        return self.nodes[self.nodes.index(self.node) :]


def find_running(run: PatchRun | None) -> PatchRun | None:
    """Return the run unless it has ended."""
    return run if run is not None and run.state == RUNNING else None


def must_be_up(run: PatchRun | None, node: str) -> bool:
    """Return whether the node has its turn, and does not reboot. Its loss is then a fault, although it is drained."""
    return run is not None and run.state == RUNNING and run.node == node and run.step != REBOOT
