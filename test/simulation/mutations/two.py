"""What keeps two nodes with a ping arbiter (rule 9)."""

from simulation.mutations.mutation import Mutation, of

ARBITER = of(
    "vote/arbiter",
    ("return reached_at >= silent_from", "return True"),
    ("return last_timeout_s == timeout_s", "return True"),
    (
        "return now < reached_at + promise_s",
        "return True",
        "defence in depth: a lease counts from the pings, so what old ones choose gives no right; it forks for nothing",
    ),
    ("return min(now, reached_at)", "return now"),
    (
        "(ledger.alone == me and not leaves or 0 < ledger.version <= committed)",
        "not leaves",
        "defence in depth: that the other node is away changes the plan, so the next ledger, a moment later, says it",
    ),
    (
        " and not leaves",
        "",
        "defence in depth: the change is proposed only while the other node answers (electorate._arbiters)",
    ),
    ("return ledger if ledger.alone == me else replace", "return ledger if True else replace"),
    (
        "alone=me, version=ledger.version + 1)",
        "alone=me)",
        "defence in depth: the next ledger, a moment later, has a version of its own",
    ),
    (
        "max(since, self._peers.last_heard(self.other), self._found_by)",
        "max(self._peers.last_heard(self.other), self._found_by)",
        "equivalent: a daemon that has just started stands for leader when its own promise is over, which takes longer",
    ),
    ("last_heard(self.other), self._found_by)", "last_heard(self.other))"),
    ("now if at_once else now + _FOUND_LATER_S", "now"),
    ("SILENT_BEATS = 3", "SILENT_BEATS = 0"),
    ("_GAP_BEATS = 1.5", "_GAP_BEATS = 1000"),
    ("return now if voteless or self.absent else None", "return now"),
    ("self.absent = self.absent or voteless or entitled(", "self.absent = True or entitled("),
)
ALONE = of(
    "vote/alone",
    ("block.ledger is not None and block.ledger.alone == self.name", "False"),
    (
        "if not self._roll.votes or not voters.votes(",
        "if not voters.votes(",
        "equivalent: without a vote of this node's own the targets, which speak in the other's place, are no majority",
    ),
    (
        " or not voters.votes(self._roll.electorate(), voters.ARBITER, voters.PING):",
        ":",
        "equivalent: the vote of a holder that is not in the electorate is not counted",
    ),
    (
        "arbiter.may_choose(writer.own.ledger, self.name, writer.committed)",
        "True",
        "defence in depth: that the other node is away changes the plan, so the next ledger, a moment later, says it",
    ),
    ("(self.is_current or self._voteless())", "self.is_current"),
    ("and (promised is None or arbiter.is_shared(promised.begun_timeout_s, ours))", ""),
    ("return beat.vote in (arbiter.NONE, arbiter.GAVE_WAY)", "return False"),
    ("if self.forked and self.gave_way:", "if False:"),
    ("return beat.vote in (arbiter.NONE, arbiter.GAVE_WAY)", "return beat.vote == arbiter.NONE"),
    ("self._roll.distrust, self.gave_way = why, True", "self.gave_way = True"),
    ('self._roll.distrust, self.gave_way = "", False', "pass"),
)
DOUBLE = of(
    "lead/fork",
    ("return alone and vote in FORKED", "return False"),
    ("if led != (vote == LED_ALONE):", "if False:"),
    (
        "if vote == GAVE_WAY:",
        "if False:",
        "defence in depth: who has given way counts as voteless, so the other leads again before it hears of that",
    ),
    ("self.is_known or (beat.succeeds == run and ", "self.is_known or ("),
    ("self.succeeds = event.incarnation if", "self.succeeds = 1 if"),
    ("if self.is_known or beat.vote in (ALONE, LED_ALONE):", "if True:"),
    ("if self.is_known or beat.vote in (ALONE, LED_ALONE):", "if self.is_known or beat.vote in FORKED:"),
    (
        "if self.is_known or beat.vote in (ALONE, LED_ALONE):",
        "if self.is_known:",
        "defence in depth: it gives way again with the next heartbeat, until the other has heard of it",
    ),
    ("*both, *beat.doubled}", "*both}"),
    ("return me != order[0]", "return False"),
    ("return me != order[0]", "return True"),
    ("return frozenset(active[0] & active[1])", "return frozenset()"),
    ("self.doubled |= both", "pass"),
    ("if ledger.groups.get(name, GroupEntry()).wanted != OFFLINE)", "if True)"),
    ("if ledger.alone != alone:", "if False:"),
    ('me if view.absent else ""', "me if view.absent else ledger.alone"),
    (" | (frozenset(beat.doubled) & {one.group for one in here})", ""),
    ("for name, address in view.answering.items()", "for name, address in {}.items()"),
)
OTHERS = (
    *of(
        "vote/voting",
        (
            " or self.alone.forked:",
            ":",
            "defence in depth: both know of the fork by a heartbeat; what it acknowledged before goes on",
        ),
    ),
    *of(
        "hearing",
        (
            "isinstance(body, (Grant, Elected, LedgerIs)) and self._voting.alone",
            "False",
            "choice: it follows the other a beat before it knows of the fork; who gives way forgets anyway",
        ),
        (
            "voting.give_way(now, self._fork.gives_way)",
            "pass",
            "defence in depth: all that it runs is being stopped, and its ledger forgotten before anything "
            "begins again",
        ),
        (
            "self._out += self._agent.stop_all(self._fork.gives_way, self._following.doubtful)",
            "pass",
            "defence in depth: the other's refusal of what is active without right stops it a beat later",
        ),
    ),
    *of(
        "lead/plan",
        (
            "beat.vote in arbiter.FORKED",
            "False",
            "defence in depth: what it runs keeps it out, and when nothing is active any more it forgets at once",
        ),
        ("settled_at = max(settled_at, view.led_at + ledger.wait_s(view.cluster.timing))", "pass"),
    ),
)

MUTATIONS: tuple[Mutation, ...] = (*ARBITER, *ALONE, *DOUBLE, *OTHERS)
