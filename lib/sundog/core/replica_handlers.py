"""Connects a node's replicated groups (core/replica/local_replica.py) with its ledger, agent and heartbeats."""

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.messages import events
from sundog.core.messages.effects import SetReplicaOrders
from sundog.core.messages.replicas import ReplicaBeat, ReplicaOrder, ReplicaStatus
from sundog.core.node_state import NodeState
from sundog.core.replica import data_placement, shared_copy
from sundog.core.replica.local_replica import LocalReplica
from sundog.messages import msg


class ReplicaHandlers:
    """The replicas that this node has: those of its groups, and any of which it is still the source."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self._replicas: dict[str, LocalReplica] = {}
        self._selected_by: tuple[Ledger | None, Cluster | None] = (None, None)
        self._statuses: dict[str, ReplicaStatus] = {}
        self.not_ready: dict[str, str] = {}  # the groups whose pool is suspended, as in Heartbeat.not_ready
        self._followed: tuple[object, ...] = ()  # the inputs of the last `_follow`
        self._follow_again_at = float("-inf")
        self._are_orders_due = False
        self._is_ledger_confirmed = False
        self._orders: tuple[ReplicaOrder, ...] | None = None
        #: The leader must learn of a change at once, because an operator may already see it in the status.
        self.copy_states: list[str | None] = []

    def on_replicas_reported(self, now: float, event: events.ReplicasReported) -> None:
        without_pool = {name for name, replica in self._replicas.items() if replica.lacks_pool}
        self._statuses = {status.group: status for status in event.statuses if status.group not in without_pool}
        self.not_ready = {
            status.group: msg("pool {pool} is suspended", pool=status.dataset.partition("/")[0])
            for status in event.statuses
            if status.is_suspended
        }
        self._follow_again_at = now
        for name, replica in self._replicas.items():
            replica.record_status(now, self._statuses.get(name))

    def hold_stops(self, now: float) -> None:
        """Hold back the stops that wait for a standby to catch up, and abort those that have waited in vain."""
        state = self._state
        self._follow(now)
        held = set()
        for name, replica in self._replicas.items():
            if replica.is_stop_held(now, state.timing.timeout_s):
                held.add(name)
                failure = replica.catch_up_failure(now, state.timing.timeout_s)
                if failure:
                    state.out += state.agent.abort_held_stop(name, state.ledger.groups[name].target or "", failure)
        state.agent.hold_stops(held)

    def give_orders(self, now: float) -> None:
        """Send the service its orders if they have changed.

        The stored ledger may be an old copy, by which this node would accept rounds from a former source. So the first
        orders wait until a leader has confirmed the ledger (rule 20).
        """
        state = self._state
        if not self._replicas and not self._orders:
            return
        if state.following.may_start_until(state.ledger.version) is not None:
            self._is_ledger_confirmed = True
        self._follow(now)
        if not (self._is_ledger_confirmed and self._are_orders_due):
            return
        self._are_orders_due = False
        orders = tuple(replica.build_order() for replica in self._replicas.values())
        if orders != self._orders:
            self._orders = orders
            state.out.append(SetReplicaOrders(orders))

    def build_beats(self, now: float) -> tuple[ReplicaBeat, ...]:
        self._follow(now)
        return tuple(replica.build_beat(now) for replica in self._replicas.values()) if self._replicas else ()

    @property
    def final_progress(self) -> list[object]:
        return [replica.final_progress for replica in self._replicas.values()] if self._replicas else []

    def _follow(self, now: float) -> None:
        """Bring the replicas up to date if an input has changed, and otherwise once in each heartbeat interval."""
        state = self._state
        agent = state.agent
        if self._selected_by[0] is not state.ledger or self._selected_by[1] is not state.cluster:
            self._select_replicas(now)
            self._follow_again_at = now
        elif not self._replicas:
            return
        inputs = (agent.reports, agent.has_adopted, agent.unsure)
        if now < self._follow_again_at and inputs == self._followed:
            return
        self._followed = inputs
        self._follow_again_at = now + state.timing.beat_s
        self._are_orders_due = True
        for name, replica in self._replicas.items():
            local = agent.local.get(name)
            if local is not None:
                local_state: str = "starting" if agent.is_partly_started(name) else local.state
            else:
                local_state = "stopped" if agent.has_adopted and not self._may_be_active(name) else "unknown"
            has_stopped = local is not None and local.epoch == state.ledger.groups[name].epoch
            nodes = state.cluster.groups[name].nodes
            replica.lacks_pool = self._lacks_pool(name)
            if replica.lacks_pool:
                replica.record_status(now, None)
            replica.follow(now, state.ledger, nodes, local_state, has_stopped, state.timing.timeout_s)
        self.copy_states = [replica.copy_state for replica in self._replicas.values()]

    def _lacks_pool(self, name: str) -> bool:
        state = self._state
        group = state.cluster.groups[name]
        record = state.ledger.groups[name].replica
        if record is None or not shared_copy.uses_shared_pool(group, record, state.name):
            return False
        pool = state.agent.local.get(group.pool_group)
        return pool is None or pool.state != "online" or state.name in record.sharers

    def _may_be_active(self, group: str) -> bool:
        """Return whether an earlier run of the coordinator may have started the group without our knowledge."""
        state = self._state
        return state.agent.unsure and state.ledger.groups[group].is_assigned_to(state.name, state.boot.boot_id)

    def _select_replicas(self, now: float) -> None:
        state = self._state
        self._selected_by = (state.ledger, state.cluster)
        replicas = {}
        for name, group in state.cluster.groups.items():
            if group.replica is None:
                continue
            record = data_placement.record_of(group, state.ledger.groups.get(name, NEW_ENTRY))
            if record is None or state.name not in (*group.nodes, record.source):
                continue
            replica = self._replicas.get(name)
            if replica is None or replica.spec.dataset != group.replica.dataset:
                run = f"{state.boot.incarnation}.{state.boot.boot_id}.{state.ledger.version}"
                replica = LocalReplica(state.name, run, name, group.replica)
                replica.record_status(now, self._statuses.get(name))
            replica.spec = group.replica
            replicas[name] = replica
        self._replicas = replicas
