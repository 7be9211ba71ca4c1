"""Mutations of the guards for two nodes with a ping arbiter (rule 9)."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "vote/ping_tie_breaker",
        ("return reached_at >= silent_from", "return True"),
        ("return last_timeout_s == timeout_s", "return True"),
        (
            "return now < reached_at + promise_s",
            "return True",
            "defence in depth: a lease counts from the pings, so a ledger chosen with old pings gives no rights; the "
            "ledgers only diverge needlessly",
        ),
        ("return min(now, reached_at)", "return now"),
        (
            "(ledger.chosen_alone_by == me and not removes_arbiter(ledger) or 0 < ledger.version <= committed)",
            "not removes_arbiter(ledger)",
            "defence in depth: the absence of the other node changes the plan, so the next ledger is marked a "
            "moment later",
        ),
        (
            "and not removes_arbiter(ledger)",
            "",
            "defence in depth: the change is proposed only while the other node responds "
            "(voter_changes._check_arbiter_change)",
        ),
        ("return ledger if ledger.chosen_alone_by == me else replace", "return ledger if True else replace"),
        (
            "chosen_alone_by=me, version=ledger.version + 1)",
            "chosen_alone_by=me)",
            "defence in depth: the next ledger, a moment later, has a new version",
        ),
        (
            "max(since, self._peers.last_heard(self.other), self._found_by)",
            "max(self._peers.last_heard(self.other), self._found_by)",
            "equivalent: a coordinator that has just started becomes a candidate only when its own promise has ended, "
            "which takes longer",
        ),
        ("last_heard(self.other), self._found_by)", "last_heard(self.other))"),
        ("now if at_once else now + _ARP_DELAY_S", "now"),
        ("SILENT_BEATS = 3", "SILENT_BEATS = 0"),
        ("_GAP_BEATS = 1.5", "_GAP_BEATS = 1000"),
        ("return now if voteless or self.absent else None", "return now"),
        ("self.absent = self.absent or voteless or is_entitled(", "self.absent = True or is_entitled("),
    ),
    *of(
        "vote/tie_breaker_vote",
        ("block.ledger is not None and block.ledger.chosen_alone_by == self.name", "False"),
        (
            "if not self._roll.has_vote or not voters.has_vote(",
            "if not voters.has_vote(",
            "equivalent: the ping targets vote in place of the other node, so they are no majority without this node's "
            "own vote",
        ),
        (
            "or not voters.has_vote(self._roll.voter_sets(), voters.ARBITER, voters.PING):",
            ":",
            "equivalent: the vote of a voter that is in no active voter set is not counted",
        ),
        (
            "ping_tie_breaker.may_choose(writer.own.ledger, self.name, writer.committed)",
            "True",
            "defence in depth: the absence of the other node changes the plan, so the next ledger is marked a "
            "moment later",
        ),
        ("(self.has_current_timeout or voteless)", "self.has_current_timeout"),
        ("and (promised is None or ping_tie_breaker.is_timeout_shared(promised.begun_timeout_s, ours))", ""),
        ("return beat.vote in (ping_tie_breaker.NONE, ping_tie_breaker.GAVE_WAY)", "return False"),
        ("if self.has_diverged and self.has_yielded:", "if False:"),
        (
            "return beat.vote in (ping_tie_breaker.NONE, ping_tie_breaker.GAVE_WAY)",
            "return beat.vote == ping_tie_breaker.NONE",
        ),
        ("self._roll.distrust = reason", "pass"),
        ('self._roll.distrust = ""\nself.has_yielded = False', "pass"),
    ),
    *of(
        "lead/split_brain",
        ("return alone and vote in DIVERGED", "return False"),
        ("if led != (vote == LED_ALONE):", "if False:"),
        (
            "if vote == GAVE_WAY:",
            "if False:",
            "defence in depth: a node that has yielded counts as having no vote, so the other node leads again before "
            "it hears of that",
        ),
        ("self.is_acknowledged or (beat.succeeds == run and", "self.is_acknowledged or ("),
        ("self.succeeds = event.incarnation if", "self.succeeds = 1 if"),
        ("if self.is_acknowledged or beat.vote in (ALONE, LED_ALONE):", "if True:"),
        (
            "if self.is_acknowledged or beat.vote in (ALONE, LED_ALONE):",
            "if self.is_acknowledged or beat.vote in DIVERGED:",
        ),
        (
            "if self.is_acknowledged or beat.vote in (ALONE, LED_ALONE):",
            "if self.is_acknowledged:",
            "defence in depth: the node yields again with each heartbeat, until the other node has acknowledged it",
        ),
        ("*both, *beat.split_brain_groups}", "*both}"),
        ("return me != order[0]", "return False"),
        ("return me != order[0]", "return True"),
        ("return frozenset(active[0] & active[1])", "return frozenset()"),
        ("self.doubled |= both", "pass"),
        ("if ledger.groups.get(name, GroupEntry()).wanted != OFFLINE)", "if True)"),
        ("if ledger.chosen_alone_by != alone:", "if False:"),
        ('me if view.absent else ""', "me if view.absent else ledger.chosen_alone_by"),
        ("| (frozenset(beat.split_brain_groups) & {report.group for report in here})", ""),
        ("for name, address in view.answering.items()", "for name, address in {}.items()"),
    ),
    *of(
        "vote/voting",
        (
            "or self.alone.has_diverged:",
            ":",
            "defence in depth: both nodes learn of the split brain from a heartbeat, and earlier acknowledgements stay "
            "valid anyway",
        ),
    ),
    *of(
        "frame_handlers",
        (
            "isinstance(body, (Grant, Elected, LedgerIs)) and self._voting.alone",
            "False",
            "choice: the node follows the other for one heartbeat interval before it detects the split brain; the "
            "loser discards its ledger anyway",
        ),
        (
            "voting.yield_to_peer(now, self._fork.yield_reason)",
            "pass",
            "defence in depth: all groups of the node are being stopped, and its ledger is discarded before anything "
            "starts again",
        ),
        (
            "self._out += self._agent.stop_all(self._fork.yield_reason, self._following.is_lease_in_doubt)",
            "pass",
            "defence in depth: the other node refuses a node with unassigned active groups, which stops them one "
            "heartbeat interval later",
        ),
    ),
    *of(
        "lead/ledger_planner",
        (
            "beat.vote in ping_tie_breaker.DIVERGED",
            "False",
            "defence in depth: the node's active groups keep it from joining, and it discards its ledger as soon as "
            "none is active",
        ),
        ("settled_at = max(settled_at, view.led_at + ledger.wait_s(view.cluster.timing))", "pass"),
    ),
)
