"""Guards in the parts of a node and of its vote."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "heartbeats",
        (" or (entry.epoch and known[group].holds != entry.holds)", ""),
        ("if not self._following.lags_for_long(now):", "if True:"),
        ("held or (self._agent.active and self._following.lease_until is not None)", "held or self._agent.active"),
        ("            self._voting.step_aside(now)", "            pass"),
    ),
    *of(
        "leading",
        ("return self._state.is_member(node, boot_id)", "return True"),
        (
            "            if self.may_have_lease(now, leadership, node, boot_id, beat):",
            "            if True:",
            "defence in depth: a lease counts from its heartbeat, and what speaks against it since then waits L longer",
        ),
        (" \\\n            and now < self._peers.deaf_at(node, boot_id)", ""),
        ("[one for one in self.early if now < one[0] + self._state.timing.timeout_s]", "[]"),
        (
            "voting.writer.busy or not voting.leading(now)",
            "voting.writer.busy",
            "equivalent: a step that finds the authority over ends the leadership before it plans",
        ),
        (
            "            if self.proposed:\n",
            "            if False:\n",
            "defence in depth: where one holder decides alone two ledgers could be chosen in a step; "
            "only the last is stored",
        ),
        ("self._peers.forget_beats(now, self.name)", "pass"),
        (
            "        if self._state.is_member(self.name, self.boot.boot_id):\n            self._following",
            "        if True:\n            self._following",
            "defence in depth: nothing is assigned to a leader that is no member, and what runs there astray "
            "is stopped",
        ),
        ("            self._refuse_self(now)\n", ""),
    ),
    *of(
        "state",
        ("if due else []", ""),
        ("and join.is_member(node, boot_id, self.voting.writer.own.ledger or self.ledger)", "and True"),
        ("if ledger.version > self.ledger.version:\n            self.take", "if True:\n            self.take"),
    ),
    *of(
        "tending",
        (
            "if not self._agent.known:",
            "if False:",
            "defence in depth: a start method asks in the moment between the daemon's socket and what it adopts",
        ),
        (
            "        self._out += self._standing.follow(now, self._agent, self._following.lease_until, self.detached)\n"
            "        self._out += orders",
            "        self._out += orders\n"
            "        self._out += self._standing.follow(now, self._agent, self._following.lease_until, self.detached)",
            "defence in depth: no start method gets its permit before the deadline is set",
        ),
        (
            "self._right_until(self._state.now) if self._standing.at is not None else None",
            "self._right_until(self._state.now)",
            "equivalent: a group that may start counts as active here, so its deadline was set earlier in the step",
        ),
        ("if self._following.doubtful and not join.is_member", "if False and not join.is_member"),
    ),
    *of(
        "vote/alone",
        ("if voters.ARBITER in writer.promises and not", "if False and not"),
        ("if holder == self.arbiter.other and", "if False and"),
    ),
    *of(
        "vote/roll",
        (
            "self.name, nodes, self._electors, voters",
            "self.name, nodes, [one for one in nodes if cluster.nodes[one].votes], voters",
        ),
        (
            "return self.nodes() if voters.needs(self.electorate(), self._peers.peers) \\\n            else [",
            "return [",
        ),
        (
            "return self.nodes() if voters.needs(self.electorate(), self._peers.peers) \\\n"
            "            else [node for node in self._peers.peers if node != self.name]",
            "return self.nodes()",
        ),
        ("return self._peers.hears_any(now, self.name) or voters.possible(self.electorate(), others)", "return True"),
        ("voters.possible((voters.configured(self._cluster),), others)", "False"),
        (
            "(self.votes or not self.life.endswith(voters.AFTER_LOSS))",
            "True",
            "blind spot: the first ledger that a run hears of after a loss is an old one only where a frame comes late",
        ),
        (" and not self.distrust \\\n            and (self.votes", " \\\n            and (self.votes"),
        ("if ledger.distrusted.get(self.name) == self.life and not self.distrust:", "if False:"),
    ),
    *of(
        "vote/voting",
        ("return not self.leads or now >= self.led_at + self.roll.ledger.wait_s(self._timing)", "return True"),
    ),
)
