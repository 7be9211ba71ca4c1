"""Mutations of the guards in the handlers of a node, and in its view of the voters."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "heartbeats",
        ("or (entry.epoch and known[group].holds != entry.exclusive_resources)", ""),
        ("if not self._following.is_config_long_outdated(now):", "if True:"),
        (
            "has_lease or (self._agent.active and self._following.lease_until is not None)",
            "has_lease or self._agent.active",
        ),
        ("self._voting.step_aside(now)", "pass"),
    ),
    *of(
        "leader_handlers",
        ("self._state.is_member(node, boot_id) and not", "not"),
        (
            "if self.can_grant_lease(now, leadership, node, boot_id, beat):",
            "if True:",
            "defence in depth: a lease counts from its heartbeat, and any later decision against the node waits for "
            "one more timeout",
        ),
        ("and now < self._peers.unresponsive_at(node, boot_id)", ""),
        ("[waiting for waiting in self.early_heartbeats if now < waiting[0] + self._state.timing.timeout_s]", "[]"),
        (
            "voting.writer.is_busy or not voting.is_leading(now)",
            "voting.writer.is_busy",
            "equivalent: a step that finds the authority expired ends the leadership before it plans",
        ),
        (
            "if self.proposed:",
            "if False:",
            "defence in depth: if one voter alone is a majority, two ledgers could be chosen in one step, and only the "
            "last is stored",
        ),
        ("self._peers.forget_heartbeats(now, self.name)", "pass"),
        (
            "if self._state.is_member(self.name, self.boot.boot_id):\n    lease_s",
            "if True:\n    lease_s",
            "defence in depth: no group is assigned to a leader that is not a member, and its unassigned groups "
            "are stopped",
        ),
        ("self._stop_own_unassigned_groups(now)", ""),
    ),
    *of(
        "node_state",
        ("if is_due else []", ""),
        ("and join.is_member(node, boot_id, self.voting.writer.own.ledger or self.ledger)", "and True"),
        ("if ledger.version > self.ledger.version:\n    self.adopt_ledger", "if True:\n    self.adopt_ledger"),
    ),
    *of(
        "group_handlers",
        (
            "if not self._agent.has_adopted:",
            "if False:",
            "defence in depth: it needs a start method that asks after the coordinator has opened its socket, but "
            "before it has adopted the groups",
        ),
        (
            "self._out += self._standing.update(now, self._agent, self._following.lease_until, "
            "self.detached)\nself._out += self._without_false_stops(orders)",
            "self._out += self._without_false_stops(orders)\n"
            "self._out += self._standing.update(now, self._agent, self._following.lease_until, "
            "self.detached)",
            "defence in depth: no start method gets its permit before the deadline is set",
        ),
        (
            "self._may_start_until(self._state.now) if self._standing.at is not None else None",
            "self._may_start_until(self._state.now)",
            "equivalent: a group that may start counts as active on this node, so the deadline was set earlier in "
            "the step",
        ),
    ),
    *of(
        "member/eviction",
        ("or ledger.version < following.granted_version", ""),
        ("return following.has_lease(now)", "return False"),
        ("if ledger.is_detached(node, boot_id):", "if False:"),
        ("return has_earlier_lease and", "return False and"),
        ("known = ledger", "pass"),
    ),
    *of(
        "vote/tie_breaker_vote",
        ("if voters.ARBITER in writer.promises and not", "if False and not"),
        ("voter == self.arbiter.other and", "False and"),
    ),
    *of(
        "vote/voter_view",
        (
            "self.name, nodes, self._voting_nodes, voters",
            "self.name, nodes, [node for node in nodes if cluster.nodes[node].votes], voters",
        ),
        ("self.write_targets() if voters.is_any_required(self.voter_sets(), self._peers.peers) else [", "["),
        (
            "self.write_targets() if voters.is_any_required(self.voter_sets(), self._peers.peers) else [node for node "
            "in self._peers.peers if node != self.name]",
            "self.write_targets()",
        ),
        (
            "self._peers.hears_any(now, self.name) "
            "or any(voters.can_reach_quorum(sets, others) for sets in self.list_electorates())",
            "True",
        ),
        ("voters.can_reach_quorum((voters.configured_set(self._cluster),), others)", "False"),
        (
            "(is_named or not self.store_id.endswith(voters.AFTER_LOSS_SUFFIX))",
            "True",
            "blind spot: after a loss of data, the first ledger that a coordinator receives is outdated only if a "
            "frame is delayed",
        ),
        ("and not self.distrust and (is_named", "and (is_named"),
        ("if ledger.distrusted.get(self.name) == self.store_id and not self.distrust:", "if False:"),
    ),
    *of("vote/voting", ("not self.leads or now >= self.led_at + self.roll.ledger.wait_s(self._timing)", "True")),
)
