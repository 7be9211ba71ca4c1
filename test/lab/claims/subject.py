"""What the suite must know about a resource type. The descriptions themselves are in subjects/.

A *subject* is one configured resource, in a group of its own. Its description has no defaults for what the cases need:
each such field has either a value or a `NotApplicable` with the reason. All commands are lines for /bin/sh.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from lab.claims.observer import HostView

#: The name of the resource under test, in every group.
RESOURCE = "subject"
#: The text in the file `data` of every subject's pool.
DATA = "acknowledged"
#: A directory that all users may write, and that a boot empties.
RUN = "/var/run/claims"
NODES = ("n1", "n2")


@dataclass(frozen=True)
class NotApplicable:
    reason: str


@dataclass(frozen=True)
class Slot:
    """The names and numbers that belong to one subject, so that subjects can share a cluster."""

    name: str  # also that of the group and of its pool
    number: int

    @property
    def address(self) -> str:
        return f"10.0.0.{100 + self.number}"

    @property
    def port(self) -> int:
        return 7000 + self.number

    @property
    def uid(self) -> int:
        return 4000 + self.number

    @property
    def user(self) -> str:
        return f"app{self.number}"

    @property
    def directory(self) -> str:
        """A directory on each host's own disk."""
        return f"/opt/claims/{self.name}"

    def disk(self, index: int = 0) -> str:
        """Return the name of one of the subject's disks. The first is for its pool."""
        return f"c{self.number + 1}t{index}d0s0"


@dataclass(frozen=True)
class Change:
    """A change to a host. `undo` must also succeed if the change is already undone."""

    make: str
    undo: str


@dataclass(frozen=True)
class Namesake:
    """Another object with the resource's name, on the standby. The output of `inspect` shows whether it is intact."""

    make: str
    inspect: str
    undo: str


@dataclass(frozen=True)
class Fault:
    """Replaces the calls of `program` whose arguments match the shell pattern `arguments` by the commands `action`.

    In them, `$real` is the original program, and `hit` records that the fault has occurred. If `real` is set, `program`
    is created as a stand-in for it.
    """

    program: str
    arguments: str
    action: str
    real: str = ""


FAIL = "hit; exit 1"
FAIL_AFTERWARDS = '"$real" "$@"; hit; exit 1'
HANG_AFTERWARDS = '"$real" "$@"; hit; sleep 1000; exit 1'
#: Sundog waits for a start of storage or of the network. This kills the method's contract, as SMF does at a timeout.
#: The coordinator runs some of the same commands, and is spared.
KILL_METHOD_AFTERWARDS = """cd /proc
contract=$(grep -lsxF "$(grep ^0: $$/cgroup)" [0-9]*/cgroup | cut -d/ -f1 | grep -vx $$)
if grep -aqs 'start.group=' $(printf '%s/cmdline ' $contract); then "$real" "$@"; hit; kill -9 $contract $$; fi"""


@dataclass(frozen=True)
class Use:
    """A command that succeeds only if the resource works, with the right data. `$1` is the owner's address."""

    line: str
    is_on_client: bool = False


@dataclass(frozen=True)
class Subject:
    slot: Slot
    #: The resource's keys in cluster.yaml.
    keys: Mapping[str, Any]
    #: Returns one text for each part of the resource that a host's kernel shows. It is called several times a second.
    find_traces: Callable[[HostView], list[str]]
    use: Use
    #: These two run where the group's pool is imported.
    start_by_hand: str
    stop_by_hand: str
    #: Makes a start fail, if possible after it has set something up.
    failed_start: Fault | NotApplicable
    #: Makes a start hang or die after it has set something up.
    killed_start: Fault | NotApplicable
    #: Makes a stop fail before it has removed anything.
    failed_stop: Fault | NotApplicable
    #: Starts a copy on a host that lacks the group's pool. Its traces must differ from those of a later start.
    start_without_data: str | NotApplicable
    #: What a standby may lack, by name.
    lacks: Mapping[str, Change] | NotApplicable
    namesake: Namesake | NotApplicable
    #: What blocks a stop, by name. `make` prints the word by which Sundog must name the blocker.
    blockers: Mapping[str, Change] | NotApplicable

    #: Further cases that do not apply, with their reasons.
    exemptions: Mapping[str, NotApplicable] = field(default_factory=dict)
    #: A command of the host that prints a line for each further trace. It runs only for a verdict.
    listing: str = ""
    #: Whether the group has a pool, which is mounted at /NAME. The resource needs it, unless it is that pool.
    has_pool: bool = True
    #: Whether the resource can stop only with its group, so that `sundog resource stop` must refuse it.
    stops_only_with_group: bool = False
    #: Whether a stop leaves the traces on purpose, until the next owner replaces them.
    outlasts_stop: bool = False
    #: Whether only an operator can tell that the resource has stopped after a crash.
    may_be_unproven: bool = False
    #: A file on the host's own disk that the start creates, and that only the stop removes.
    file_on_host: str = ""
    #: Executable files for each host, by path.
    files: Mapping[str, str] = field(default_factory=dict)
    #: Prepares each host, before the cluster starts.
    install: str = ""
    #: Then prepares the data, on n1 and with the pool imported.
    populate: str = ""
    #: Further disks, with the nodes that see them.
    disks: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    pool_size: str = "96M"
    #: The servers outside the cluster that the resource uses: "nas" or "dns".
    servers: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        return self.slot.name

    @property
    def type(self) -> str:
        return str(self.keys["type"])

    @property
    def has_pool_resource(self) -> bool:
        """Whether the pool is a resource beside the one under test."""
        return self.has_pool and self.type != "zpool"

    @property
    def faults(self) -> list[Fault]:
        return [fault for fault in (self.failed_start, self.killed_start, self.failed_stop) if isinstance(fault, Fault)]

    def build_resources(self) -> dict[str, Any]:
        resources = {RESOURCE: dict(self.keys)}
        if self.has_pool_resource:
            resources["data"] = {"type": "zpool", "pool": self.name}
            resources[RESOURCE]["needs"] = ["data"]
        return resources
