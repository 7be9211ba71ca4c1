"""What keeps the ledger one, and leaders one after another."""

from simulation.mutations.mutation import Mutation, of

AUTHORITY = of(
    "vote/authority",
    ("(0.0 if same_leader else promise_s)", "0.0"),
    ("(0.0 if same_leader else promise_s)", "(0.0 if same_leader else promise_s / 2)"),
    ("max(0.0, last.timeout_s - timeout_s)", "0.0"),
    ("return moved_at + promise_s", "return moved_at"),
    ("return sent_at + authority_s", "return sent_at + 2 * authority_s"),
    ("default=0) + 1, node)", "default=0), node)"),
)
HOLDER = of(
    "vote/holder",
    ("if above > block.mbal:", "if False:"),
    ("self._at = now   ", 'self._at = float("-inf")   '),
    ("self._at + authority.outlasts(self.blocks.values(), timeout_s)", "self._at"),
    ("(block.bal, block.version) < (known.bal, known.version):", "False:"),
    ("() if best is None else (best,)", "()"),
    ("leader_age_s=age_s", "leader_age_s=age_s + 5.0"),
    ("self._before != NO_BALLOT and ballot[1] == self._before[1]", "True"),
    (
        "if known is None or not same:\n",
        "if known is None:\n",
        "defence in depth: a ledger is left out only for a holder that has acknowledged that very version, durably",
    ),
    ("paxos.merged(known, block)", "block"),
)
PAXOS = of(
    "vote/paxos",
    (
        "key=lambda block: (block.bal, block.version)",
        "key=lambda block: (block.version, block.bal)",
        "equivalent: a ballot proposes one version beyond what is chosen, so the higher version extends that",
    ),
    ("max(written, key", "min(written, key"),
    ("if (kept.bal, kept.version) > (block.bal, block.version):", "if False:"),
    (
        "return replace(block, mbal=kept.mbal, begun_timeout_s=kept.begun_timeout_s) if kept.mbal > block.mbal else",
        "return block if True else",
    ),
    ("return voters.in_force(found.ledger if found is not None else None, before)", "return (before,)"),
    ("        sets = required(found, self.configured)", "        sets = (self.configured,)"),
    ("if newest(found) is None and not promises.keys() >= self.configured.keys() - {voters.ARBITER}:", "if False:"),
    ("return voters.in_force(self.own.ledger, self.configured)", "return (self.configured,)"),
    ("max(one.led_at for one", "min(one.led_at for one"),
    ("any(block.writer != self.name and block.bal > self.confirmed", "any(False"),
    (
        "block.writer != self.name and block.bal > self.confirmed",
        "block.bal > self.confirmed",
        "availability: after a ballot begun anew in vain it would wait for leases that it gave itself",
    ),
    (" and self.phase != IDLE and sent.mbal == self.ballot", ""),
    ("or self.own.version != self.committed", ""),
    (" or self.confirmed != self.ballot", ""),
    (
        "if known is None or known.life != life:",
        "if known is None:",
        "equivalent: a life gets its vote by a later version than an earlier one acknowledged, and acknowledges that",
    ),
    ("self.promises, self.acknowledged, self.has_ledger = {}, {}, {}", "self.promises, self.has_ledger = {}, {}"),
    ("self.promises, self.acknowledged, self.has_ledger = {}, {}, {}", "self.acknowledged, self.has_ledger = {}, {}"),
)
MEMORIES = of(
    "vote/lives",
    (
        'self.suspects.get(holder) == life != ""',
        "False",
        "blind spot: a store that is older than it says is known by the daemon's incarnation before a leader finds out",
    ),
    (
        "self.suspects[holder] = life",
        "pass",
        "blind spot: a store that is older than it says is known by the daemon's incarnation before a leader finds out",
    ),
)
VOTERS = of(
    "vote/voters",
    (
        "return (ledger.voters, ledger.next_voters) if ledger.next_voters else (ledger.voters,)",
        "return (ledger.next_voters or ledger.voters,)",
    ),
    (
        "return (ledger.voters, ledger.next_voters) if ledger.next_voters else (ledger.voters,)",
        "return (ledger.voters,)",
    ),
    ("not life.endswith(AFTER_LOSS) if named == ANY", "True if named == ANY"),
    ("named == life != NOBODY", "True"),
    ("named == life != NOBODY", "named == life", "equivalent: no store has an empty life; it is made with one"),
    ("len(voters) // 2 + 1", "len(voters) // 2"),
    ("len(voters) // 2 + 1", "(len(voters) + 1) // 2"),
    ("counted[majority(voters) - 1]", "counted[0]"),
    ("min(lowest, value)", "max(lowest, value)"),
    (" and counts(voters[holder], life)", ""),
    ("len(set(voters) - out) >= majority(voters)", "True"),
    (
        'return f"{node}/{life}"',
        "return node",
        "defence in depth: a holder gives no answer to a write that is older than what it has of that writer "
        "and ballot",
    ),
)
ELECTORATE = of(
    "vote/electorate",
    (" or _arbiters(ledger.voters, goal, present.answering)", ""),
    (
        "for name in wanted}))",
        "for name in wanted if name in present.answering}))",
        "choice: who has not answered yet would be taken in later, and until then a majority of fewer would do",
    ),
    ("replace(ledger, next_voters=goal)", "replace(ledger, voters=goal)"),
    ("    if awaited:", "    if False:"),
    (
        "if not present.agreed:",
        "if False:",
        "availability: a node that has not got the configuration yet does not know how to reach a new holder",
    ),
    (
        "Step(ledger, why) if why is not None else Step(",
        "Step(",
        "availability: the cluster would stop when a set to come has no majority that answers",
    ),
    ("if new else ledger", "if False else ledger"),
    ("if life is not None and ledger.distrusted.get(name) != life:", "if life is not None:"),
    ("if goal.keys() != ledger.voters.keys() else None", "if False else None"),
)
TURNS = of(
    "vote/candidacy",
    ("if place >= len(voting) and needed:", "if False:"),
    ("WATCHERS = 2 ", "WATCHERS = 0 "),
    ("self.comes_at = max(self.comes_at, now + _YIELD * self._beat_s)", "pass"),
    (
        "elif was_alone and stagger_s > self._timeout_s:",
        "elif False:",
        "blind spot: it takes a node without a vote that was cut off for L and is back while the others elect a leader",
    ),
    (
        "self.attempts = 1 if leader_seen_at > self._gave_up_at else self.attempts + 1",
        "self.attempts += 1",
        "speed: a candidate that was outbid once may wait up to four beats, in which an owner's lease can run out",
    ),
)
VOTING = of(
    "vote/voting",
    (" or self.roll.is_out or self.writer.phase", " or self.writer.phase"),
    ("if self.leads and self.roll.is_out:", "if False:"),
    (
        "not writer.elected(Promise(paxos.newest(self.blocks.values()), now, self.life))",
        "not writer.elected(Promise(None, now, self.life))",
    ),
    (
        "writer.block(self.leads))\n        if answer is None or not answer.accepted:",
        "writer.block(self.leads))\n        if answer is None:",
        "defence in depth: phase 2 begins with a write to the same holder, which refuses for the same reason",
    ),
    (
        "self._own(now, writer.own)\n            if answer is None or not answer.accepted:",
        "self._own(now, writer.own)\n            if False:",
        "defence in depth: a writer's own holder is bound to it for A, and it gives up before that (3 beats, or A)",
    ),
    (
        "if writer.carried_on().version < self.roll.ledger.version:",
        "if False:",
        "defence in depth: who has forgotten has another life than the ledger names, so its promise does not count",
    ),
    ("if self.leads and now >= self.leads_until:", "if False:"),
    ("if answer.accepted and body.block.mbal != body.block.bal:", "if False:"),
    ("if above > self.writer.ballot or (sent.bal", "if (sent.bal"),
    (" or (sent.bal != sent.mbal and refused_for_s > 0):", ":"),
    ("refused_for_s = max(refused_for_s, self.disks.refuses_for(now, event.holder))", "pass"),
    ("elif disk not in writer.promises:", "elif False:"),
    ("elif disk not in writer.promises:", "elif self.disks.by_name[disk].read_at is None:"),
    ("led_at = now - (body.leader_age_s or 0.0)", 'led_at = float("-inf")'),
    ("self.disks.led_at(now, event.holder), event.life)", 'float("-inf"), event.life)'),
    ("self.led_at = writer.led_at()", "pass"),
    ("if writer.chosen_version() == writer.own.version:", "if True:"),
    (
        "if writer.phase == PREPARING and sent.bal != sent.mbal:",
        "if writer.phase == PREPARING:",
        "equivalent: a ballot is never prepared again once it was written under",
    ),
    (
        "self._seen, self.highest)\n        self._seen",
        "self._seen)\n        self._seen",
        "equivalent: what was seen is never below what was begun, from the start on",
    ),
    (
        "block = self.writer.block(self.leads, self.alive)",
        "block = self.writer.block(self.leads)",
        "speed: a node without a lease goes on showing a pulse, and its takeover waits until its host is reset",
    ),
    (
        "or body.block.writer != sender",
        "",
        "defence in depth: the link floor authenticates the sender, and every node writes its own block only",
    ),
    ("or self.roll.distrust or body.block.writer", "or body.block.writer"),
    ("if self.roll.distrust or self._holder is None or", "if self._holder is None or"),
    (" and body.request >= known.known_from:", ":"),
    (
        "elif lost or (self._overtaken and writer.phase == PREPARING):",
        "elif lost or self._overtaken:",
        "speed: a candidate whom the rest may still elect stands again a turn later: that may cost an owner",
    ),
    ("if self._overtaken and writer.phase == WRITING and not self.leads:", "if False:"),
    (
        "if lost and above > writer.ballot and for_s <= 0 and writer.phase == WRITING:",
        "if False:",
        "speed: where disks take 0.1 s an owner may be reset, as a candidate that was outbid waits for its next turn",
    ),
    (
        "            self._turn.comes_at = now                   #",
        "            #",
        "blind spot: it takes a node that led last and has no vote any more, whose daemon starts as others stand",
    ),
    (
        "        if self.writer.phase == WRITING:\n            self._abandon(now, 0.0)\n\n    def step_aside",
        "\n    def step_aside",
        "speed: what is under way is given up after 3 beats, not at once",
    ),
)
DISKS = of(
    "vote/disks",
    ("return max(others,", "return min(others,"),
    ("if before is None or block.led != before.led:", "if before is None:"),
    (
        "return self._promise_s if self",
        "return 0.0 if self",
        "defence in depth: in the answer to its write a challenger sees a leader for the first time, and waits "
        "from then",
    ),
    ("top = max(leading", "top = min(leading"),
    (" or (own is not None and own.bal > top.mbal) else", " else"),
    (" and name not in leaders", ""),
    ("if what == before and now < asked_at + patience_s:", "if False:"),
    ("and now < asked_at + patience_s:", "and True:"),
    ("own.bal > top.mbal", "own.mbal > top.mbal"),
    ("disk.outlasts_s = authority.outlasts(disk.signs.values(), self._timeout_s)", "pass"),
    ("disk.read_at) + disk.outlasts_s", "disk.read_at)"),
    ("        if disk.outlasts_s:\n", "        if False:\n"),
    (
        "if disk.life != life:",
        "if False:",
        "defence in depth: a disk of another life has no vote until a leader has taken it in",
    ),
)

MUTATIONS: tuple[Mutation, ...] = tuple(
    one for group in (AUTHORITY, HOLDER, PAXOS, MEMORIES, VOTERS, ELECTORATE, TURNS, VOTING, DISKS) for one in group
)
