"""A simulated cluster that runs the real core in virtual time. The seed determines everything.

A test builds a `World`, injects faults, runs it and inspects it. The invariants (checks/invariants.py) are checked at
every step, and a violation raises `InvariantViolation` with the seed and the recent trace.
"""

from collections import Counter, deque
from collections.abc import Callable
from dataclasses import replace

from simulation.checks.host_costs import CostChecker
from simulation.checks.host_repairs import RepairChecker
from simulation.checks.invariants import InvariantViolation, list_grants
from simulation.checks.liveness import LivenessChecker
from simulation.checks.manual_takeovers import TakeoverChecker
from simulation.checks.operator_orders import OperatorOrders
from simulation.checks.recovery_limits import RecoveryChecker
from simulation.event_trace import TraceLine, trace_line
from simulation.hardware.health_checks import ActiveFaults
from simulation.hardware.machine import Machine
from simulation.hardware.mirrors import Mirrors
from simulation.hardware.network import Frame
from simulation.hardware.replication import Replication
from simulation.hardware.strays import Strays
from simulation.world_builder import with_replica
from simulation.world_view import WorldView
from sundog.config.diff import diff, resources_to_stop
from sundog.config.model import Cluster
from sundog.config.shared_pools import link_groups
from sundog.core.group import exclusive_resources
from sundog.core.ledger.ledger import OFFLINE, Ledger
from sundog.core.messages import effects, request_codec
from sundog.core.messages.effects import Effect
from sundog.core.messages.events import Configured, Event, FrameReceived
from sundog.core.messages.requests import ApplyConfiguration, ClearFailures, ConfirmFence, FenceNode, LeaderRequest
from sundog.core.node import Node
from sundog.core.vote import voters

_TRACE_LINES = 120


class World(WorldView):
    """A simulated cluster. Describe it with `nodes`, `disk`, `witness`, `ensemble` and `group`, then call `settle()`.

    `drift` is the largest error of a clock's rate (0.02 is 2 %), and must be within what the guard covers.
    """

    def __init__(self, seed: int = 0, timeout_s: float = 2.0, links: int = 2, drift: float = 0.02) -> None:
        super().__init__(seed, timeout_s, links, drift)
        self.answers: dict[str, effects.AnswerRequest] = {}
        self.steps = self.runs = self.resets = self.discarded_ledgers = 0
        self.failing: set[tuple[str, str, str]] = set()  # (machine key, group, "start" | "stop")
        self.blocked_stops: set[tuple[str, str]] = set()  # (machine key, group) with a blocking process
        self.resource_faults, self.recovery_checker = ActiveFaults(self), RecoveryChecker(self)
        self.cost_checker = CostChecker(self)
        self.repair_checker = RepairChecker(self)
        self.takeover_checker = TakeoverChecker(self)
        self.orders = OperatorOrders(self)
        self.exemptions: Counter[str] = Counter()  # how often each has excused a wait or a reset
        self.strays = Strays(self)
        self.mirrors = Mirrors(self)
        self.replication = Replication(self)
        self.slowness = 1.0  # factor on the duration of methods
        self.takeovers: list[float] = []  # seconds from a power loss to online elsewhere
        self.store_s = 0.0  # how long a coordinator waits for a durable write
        self.lagging: set[str] = set()  # machines that cannot fetch a new configuration
        self.has_routers = True  # false if the groups watch no network
        self.unplugged: set[str] = set()  # machines that no router answers
        self.codes: dict[str, int] = {}  # journal entries by code
        self._down_since: dict[str, float] = {}  # group -> when its owner lost power
        self.liveness: LivenessChecker | None = None  # set in random runs, to check liveness during faults
        self.note_count = 0
        self.last_note = ""
        self.lanes: list[TraceLine] | None = None  # the full trace, if requested
        self._trace: deque[tuple[float, str, str]] = deque(maxlen=_TRACE_LINES)

    def replicate(self, group: str, max_loss_s: float = 6.0, every_s: float = 1.0, data_on: str = "") -> "World":
        """Give a group a replicated dataset in place of its pool. The data is on its first node, or on `data_on`."""
        self.cluster = with_replica(self.cluster, group, max_loss_s, every_s)
        self.replication.create(f"tank/{group}", data_on or self.cluster.groups[group].nodes[0])
        return self

    def share_pool(self, *nodes: str) -> "World":
        """Let these nodes share the pool of all replicas, in the group `tank`. The data is on that pool."""
        self.group("tank", nodes=nodes)
        self.cluster = replace(self.cluster, groups=link_groups(self.cluster.groups))
        self.replication.share_pool(nodes)
        return self

    def settle(self, within_s: float = 60.0) -> "World":
        """Power on all hosts, and run until every group is online."""
        if not self.machines:
            self.build()
        for machine in self.machines.values():
            if not machine.left:
                machine.power_on()
        return self.run(until=lambda: all(map(self.online, self.cluster.groups)), within_s=within_s)

    # ---- time

    def run(self, for_s: float = 0.0, until: Callable[[], bool] | None = None, within_s: float = 60.0) -> "World":
        """Run for `for_s` seconds, or until `until` is true. Raise `InvariantViolation` if that takes longer than
        `within_s`.
        """
        end = self.timeline.now + (within_s if until else for_s)
        advance = self.timeline.advance
        while until is None or not until():
            if not advance(end):
                if until is not None:
                    self.fail(f"condition not met within {within_s:g} s", *self.invariants.unmet_expectations())
                break
        return self

    @property
    def now(self) -> float:
        return self.timeline.now

    def fail(self, *text: str) -> None:
        raise InvariantViolation("liveness: " + "; ".join(text) + f"\n{self.format_trace()}")

    # ---- faults

    def power_off(self, key: str) -> "World":
        self.machines[key].power_off()
        return self

    def boot(self, key: str, active: tuple[str, ...] = ()) -> "World":
        """Power a host on. The groups in `active` come up with the host, without a permit."""
        self.machines[key].power_on(active)
        return self

    def freeze(self, key: str) -> "World":
        self.machines[key].freeze()
        return self

    def suspend(self, key: str) -> "World":
        """Freeze a host together with its clock, until `thaw`."""
        self.machines[key].suspend()
        return self

    def set_wall_clocks(self, by_s: float, *keys: str) -> "World":
        for key in keys or tuple(self.machines):
            self.machines[key].set_wall_clock(by_s)
        return self

    def thaw(self, key: str) -> "World":
        self.machines[key].thaw()
        return self

    def lead_elsewhere(self, node: str) -> "World":
        """Make sure that `node` is not the leader, for example because a leader cannot be asked to fence itself."""
        for _ in range(5):  # the node may win the election again
            if self.leader() == node:
                self.kill_daemon(node, back_in_s=0.9).run(until=lambda: self.leader() is not None).run(5)
        assert self.leader() != node
        return self

    def kill_daemon(self, key: str, back_in_s: float | None = 0.5) -> "World":
        """Kill the coordinator. SMF restarts it after `back_in_s`, or never if that is None."""
        machine = self.machines[key]
        machine.kill_daemon()
        if back_in_s is not None:
            machine.later(back_in_s, machine.start_daemon)
        return self

    def cut(self, one: str, *others: str, links: tuple[str, ...] = (), one_way: bool = False) -> "World":
        """Cut the links between host `one` and `others` (default: all other hosts)."""
        for other in others or tuple(key for key in self.machines if key != one):
            self.wire.cut(one, other, links, one_way)
        way = "does not reach" if one_way else "cut from"
        self.note(one, f"{way} {', '.join(others) or 'anybody'} on {', '.join(links) or 'all links'}")
        return self

    def unplug(self, key: str, direction: str = "both") -> "World":
        """Let no router answer a host, and drop the other hosts' frames to it ("in"), from it ("out") or both."""
        self.unplugged.add(key)
        self.note(key, f"unplugged ({direction})")
        for other in self.machines:
            if other != key:
                ends = (other, key) if direction == "in" else (key, other)
                self.wire.cut(*ends, (), direction != "both")
        return self

    def disk_fails(self, name: str) -> "World":
        """Make all I/O to a quorum disk fail. The disk need not be configured yet."""
        self._add_quorum_device(name)
        self.partitions[name].failing = 1.0
        return self

    def heal(self) -> "World":
        """End all faults of links, ping targets, disks, fence devices and methods, and thaw frozen hosts.

        Hosts that are off stay off. Resource faults that a restart would end are left for the cluster to recover.
        """
        self.wire.heal()
        self.unplugged.clear()
        for partition in self.partitions.values():
            partition.slowest_s = partition.usual_s
            partition.failing = 0.0
            partition.unreachable.clear()
            partition.release()
        for device in self.devices.values():
            device.repair()
        if self.pings is not None:
            self.pings.unreached.clear()
        self.mirrors.repair_all()
        self.replication.heal()
        self.failing.clear()
        self.blocked_stops.clear()
        self.strays.stop_all()
        self.resource_faults.end(*(fault for fault in self.resource_faults.active if not fault.until_restart))
        self.lagging.clear()
        self.slowness = 1.0
        for machine in self.machines.values():
            machine.fuse = None
            if machine.power:
                machine.monitor.restart()
            machine.thaw()
            machine.resume()
        self.note("world", "healed")
        return self

    def reboot_fenced_hosts(self) -> None:
        """Reboot the hosts that are fenced from their disks, as the operator is advised to do."""
        for machine in self.machines.values():
            if machine.is_disk_fenced:
                machine.power_off("switched off and on by an operator")
                machine.power_on()

    def ask(self, command: str, group: str = "", node: str = "", at: str = "") -> str:
        """Submit an operator's command by its name, as the control socket does."""
        return self.submit(request_codec.parse_command(command, group, node), at)

    def submit(self, request: LeaderRequest, at: str = "") -> str:
        """Submit a request on a node. Return the key under which `answers` will have the reply."""
        subject = request_codec.subject_of(request)
        node = "" if isinstance(request, ApplyConfiguration) else subject.get("node", "")
        self.note(at or "operator", f"asks: {request_codec.name_of(request)} {subject.get('group', '')} {node}")
        if isinstance(request, ClearFailures):
            self.recovery_checker.cleared_at[request.group] = self.now
        machine = self.machines[at or next(key for key in self.members if self.is_up(key))]
        return self.takeover_checker.submit(request, machine.request)

    def apply(self, cluster: Cluster, at: str) -> str:
        """Apply a configuration on node `at`, which stores it for the others to fetch."""
        cluster_before = self.known_cluster(self.machines[at])
        new = (
            cluster
            if cluster is cluster_before
            else replace(cluster, source=f"configuration {len(self.configurations)} of seed {self.seed}")
        )
        self.configurations[new.digest] = new
        self.machines[at].stored_configs.add(new.digest)
        self._add_quorum_devices(new)
        same = (voters.configured_names(new), [*new.nodes]) == (
            voters.configured_names(cluster_before),
            [*cluster_before.nodes],
        )
        names = () if same else voters.configured_names(new)
        change = diff(cluster_before, new)
        asked = self.machines[at].node
        extends = exclusive_resources.live_groups(change, new, asked.ledger) if asked is not None else {}
        request = ApplyConfiguration(
            new.digest,
            change.removed + change.changed,
            tuple(new.nodes),
            names,
            extends,
            changes_members=bool(change.coming or change.going),
        )
        return self.submit(request, at)

    def confirm(self, node: str, at: str = "") -> str:
        """Confirm as an operator that a host is off."""
        assert not self.machines[node].power
        device = self.devices[node]
        device.last_ended_boot = max(device.last_ended_boot, device.machine.boot)
        return self.ask_fence("fence-confirm", node, at)

    def ask_fence(self, op: str, node: str, at: str = "") -> str:
        """Request or confirm the fencing of `node`, for the boot that the ledger on host `at` knows."""
        at = at or next(key for key in self.machines if self.is_up(key))
        asked = self.machines[at].node
        assert asked is not None
        member = asked.ledger.members.get(node)
        boot_id = member.boot_id if member is not None else ""
        if op == "fence-confirm":
            return self.submit(ConfirmFence(node, boot_id), at)
        return self.submit(FenceNode(node, boot_id, force=op == "fence-forced"), at)

    def await_reply(self, ask: str, within_s: float = 20.0) -> effects.AnswerRequest:
        """Run until the request has a reply, and return the reply."""
        self.run(until=lambda: ask in self.answers, within_s=within_s)
        return self.answers[ask]

    # ---- services for the machines

    def boot_s(self) -> float:
        return 3.0 + 20 * self.random.random()

    def method_s(self, kind: str, method: str) -> float:
        return (0.02 + (0.25 if kind == "zpool" else 0.05) * self.random.random()) * self.slowness

    def method_fails(self, machine: Machine, group: str, method: str) -> bool:
        if method == "stop" and self.replication.pools.blocks_stop(machine, group):
            return True
        return (machine.key, group, method) in self.failing

    def step_core(self, machine: Machine, node: Node, now: float, event: Event) -> list[Effect]:
        """Run one step of the core, and return its effects. Any exception violates the core's contract."""
        for leader, grant in list_grants(machine.name, event):
            if machine.is_grant_valid(grant.sent_at):
                self.invariants.check_grant(machine, leader, grant)
        if type(event) is FrameReceived and event.body is not None and self.invariants.latest.forced is not None:
            self.invariants.generations.record_frame(machine, event.body)
        try:
            wanted: list[Effect] = node.step(now, event)
        except Exception as error:  # noqa: BLE001
            raise InvariantViolation(
                f"crash: {machine.key}: the core raised {error!r} on {event}\n{self.format_trace()}"
            ) from error
        self.invariants.check_leadership(machine, now, node.leads_until)
        return wanted

    def is_from_replaced_run(self, machine: Machine, frame: Frame) -> bool:
        """Return whether a later run of the sender's coordinator has started in the same boot."""
        for sender in self.wire.machines[frame.sender]:
            if sender.boot_id == frame.boot_id:
                return sender.incarnation > frame.incarnation and sender.node is not None
        return False

    def known_cluster(self, machine: Machine) -> Cluster:
        return machine.cluster or self.first

    def fetch(self, machine: Machine, effect: effects.FetchConfig) -> None:
        """Fetch a configuration as the daemon does: from any node that has it, with retries.

        Only the last order counts.
        """
        machine.fetching = effect
        machine.daemon_later(0.01 + 0.2 * self.random.random(), self._fetched, machine, effect)

    def _fetched(self, machine: Machine, effect: effects.FetchConfig) -> None:
        if machine.fetching is not effect:
            return
        ledger = machine.node.ledger
        if ledger.config_version > effect.version and ledger.config_digest == self.known_cluster(machine).digest:
            self.smf(machine.key).resume()  # the change was rolled back meanwhile
            return
        if not self._can_activate(machine, self.configurations[effect.digest]) or not any(
            effect.digest in other.stored_configs or effect.digest == self.known_cluster(other).digest
            for other in self.machines.values()
            if self.is_up(other.key)
        ):
            machine.daemon_later(1.0, self._fetched, machine, effect)
            return
        machine.stored_configs.add(effect.digest)
        new = self.configurations[effect.digest]
        old = self.known_cluster(machine)
        smf = self.smf(machine.key)
        change = diff(old, new)
        running = self._held_groups(machine).intersection(change.changed).difference(change.extended)
        stopped = [smf.pause(name, resources_to_stop(old, new, name)) for name in sorted(running)]
        if not all(stopped):
            machine.daemon_later(0.2, self._fetched, machine, effect)
            return
        for name in (*change.extended, *sorted(running)):
            smf.extend(new.groups[name])
        smf.resume()
        self.recovery_checker.forget_replaced_resources(machine, self.known_cluster(machine), new)
        machine.cluster = new
        for group in machine.cluster.groups.values():
            if machine.smf is not None and not machine.smf.is_up_to_date(group):
                machine.smf.add(group)
        machine.timing = machine.cluster.timing
        machine.handle_event(Configured(machine.cluster, effect.version))

    def _can_activate(self, machine: Machine, new: Cluster) -> bool:
        """Return whether the machine can activate `new` now.

        It cannot while it is unable to fetch it, has another timeout, or runs a resource that `new` replaces.
        """
        change = diff(self.known_cluster(machine), new)
        spreads = machine.timeout_s is None and machine.stored.ledger.timeouts is not None
        replaced = {*change.removed, *change.changed} - {
            name for name in change.changed if exclusive_resources.holds_all(machine.node.ledger, new.groups[name])
        }
        return (
            machine.key not in self.lagging
            and machine.name in new.nodes
            and (spreads or machine.timing == new.timing)
            and machine.smf is not None
            and not replaced.intersection(self._held_groups(machine))
        )

    def _held_groups(self, machine: Machine) -> set[str]:
        """Return the groups that are active on the machine, or that its core assumes to be."""
        assert machine.smf is not None and machine.node is not None
        return {report.group for report in machine.node._agent.reports if report.state != "stopped"} | {
            group for group in machine.smf.groups if machine.smf.is_active(group)
        }

    def record_power_loss(self, machine: Machine, groups: list[str]) -> None:
        for group in groups:
            self._times["stopped", machine.key, group] = self.now
            self._down_since.setdefault(group, self.now)

    def record_stopped(self, machine: Machine, group: str) -> None:
        self._times["stopped", machine.key, group] = self.now

    def record_online(self, machine: Machine, group: str) -> None:
        self._times["started", machine.key, group] = self.now
        self.note(machine.key, f"{group} is online")
        self.takeover_checker.record_online(group, machine.name)
        dark_at = self._down_since.pop(group, None)
        if dark_at is not None:
            self.takeovers.append(self.now - dark_at)

    def on_ledger_chosen(self, before: Ledger, after: Ledger) -> None:
        self.cluster = self.configurations.get(after.config_digest, self.cluster)
        self.takeover_checker.check_ledger(before, after)
        self.orders.follow_ledger(before, after)
        self.cost_checker.follow_ledger(before, after)
        self.mirrors.chosen(after)
        self.replication.follow_ledger(before, after)
        for name, entry in after.groups.items():
            if entry.wanted == OFFLINE:
                self._down_since.pop(name, None)

    def forget_failovers(self) -> None:
        self.takeovers.clear()
        self._down_since.clear()

    def journal(self, machine: Machine, entry: effects.JournalMessage) -> None:
        self.codes[entry.code] = self.codes.get(entry.code, 0) + 1
        if entry.code == "LEADER-ELECTED" and self.liveness is not None:
            self.liveness.stable_hosts()  # also notices a brief leadership outside the stable partition
        self.note(machine.key, f"{entry.code} {entry.text}")

    def note(self, key: str, text: str) -> None:
        """Add a line to the trace.

        The last line of each fault is stored in its script, so its wording affects the fingerprint.
        """
        self.note_count += 1
        self.last_note = f"{key}: {text}"
        self._trace.append((self.timeline.now, key, text))
        if self.lanes is not None:
            self.lanes.append(trace_line(self, key, text))

    def format_trace(self) -> str:
        lines = [f"{at:10.4f} {key:7} {text}" for at, key, text in self._trace]
        return "\n".join([f"SEED {self.seed}, at {self.now:.4f} s", *lines])
