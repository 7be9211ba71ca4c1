"""What keeps groups on their way: agents, moves, plans, fences."""

from simulation.mutations.mutation import Mutation, of

AGENT = of(
    "group/agent",
    (" or self._cluster.groups[group].holds != entry.holds:", ":"),
    ("if (lags and entry.changed) or", "if"),
    ("one.state in _ADOPTED and one.epoch < entry.epoch:", "False:"),
    (
        'one.epoch != event.epoch or one.state != "starting"',
        'one.state != "starting"',
        "defence in depth: the daemon and the simulated SMF report the end of the newest order of a group only",
    ),
    (
        'one.epoch != event.epoch or one.state not in ("stopping", "failed")',
        'one.state not in ("stopping", "failed")',
        "defence in depth: the daemon and the simulated SMF report the end of the newest order of a group only",
    ),
    (" and one.epoch != entry.epoch)):", ")):"),
    (' or (one.state == "stopped" and one.epoch < entry.epoch):', ":"),
    ("{**self.assigned(ledger), **groups}", "groups"),
    ("if self.unsure and self.known:", "if False:"),
    ('one.state == "stop-failed" and one.finding != _FOUND and not self.fenced:', "False:"),
    (
        "elif may_start and (one",
        "elif (one",
        "availability: by an outdated ledger a node may stop what a newer one assigns to it",
    ),
    ("        if self.fenced:\n", "        if False:\n"),
    ("if may_start and group in self._cluster.groups", "if group in self._cluster.groups"),
    ('any(one.state != "stopped" for', "any(one.state in _UP for"),
    (
        "return one is None or one.state not in _UP",
        "return one is not None and one.state not in _UP",
        "equivalent: whoever has the right to start a group that is assigned to it has taken it up earlier in the step",
    ),
    ("if doubtful and self.active:", "if False:"),
)
LEDGER = of("ledger/ledger", (" and self.boot_id == boot_id and", " and"))
CONTENTS = of(
    "group/holdings",
    ("replace(ledger.groups.get(name, GroupEntry()), changed=True)", "ledger.groups.get(name, GroupEntry())"),
    ("entry.changed and cluster.digest != ledger.config_digest", "False"),
    ("((entry.epoch or entry.holds) and entry.holds != group.holds)", "False"),
    ("    if cluster.digest != ledger.config_digest:\n", "    if False:\n"),
    ("if entry.state == OFFLINE and entry.force for thing", "if False for thing"),
    ("if entry.state == OFFLINE and (entry.changed", "if (entry.changed"),
    ("if entry.changed and agreed and", "if entry.changed and"),
)
REQUESTS = of(
    "lead/requests",
    ("if ask.base not in (ledger.config_digest, ask.digest):", "if False:"),
    ("if moved.ok or entry.state not in (STARTING, ONLINE):", "if True:"),
    (" or _still_there(gone(ask.node, ledger), ledger)", ""),
    ("    if is_forgetful(ask, ledger, present):", "    if False:"),
)
MOVES = of(
    "group/moves",
    ("if both and name != group.name and (other.state != OFFLINE or other.force):", "if False:"),
    ('report.epoch == entry.epoch and report.state == "stopped"', 'report.state == "stopped"'),
    (
        'report.epoch == entry.epoch and report.state == "stopped"',
        'report.epoch == entry.epoch and report.state in ("stopping", "stopped")',
    ),
    ("force=True", "force=False"),
    ("if report.epoch != entry.epoch:", "if False:"),
    (" and current:", ":", "choice: a stop that is tried once more is held to have failed by a report from before"),
    ("epoch=entry.epoch + 1", "epoch=entry.epoch"),
    (
        "state=ONLINE, force=False",
        "state=ONLINE",
        "defence in depth: after an orderly stop the pool is exported, and -f changes nothing",
    ),
)
PLAN = of(
    "lead/plan",
    ("if member is None and view.cluster.digest != draft.ledger.config_digest:", "if False:"),
    ("replace(member, joined=False)", "member"),
    (
        " or peer.beat.boot_id != entry.boot_id",
        "",
        "defence in depth: a later boot says nothing of what an earlier one ran, unless it is stopped first",
    ),
    (
        "view.now + _look_again_after(view, draft)",
        'float("inf")',
        "availability: what changes with time alone, as a failure that is forgotten, waits for something to be "
        "reported",
    ),
    (
        "_SETTLE_BEATS = 2",
        "_SETTLE_BEATS = 0",
        "choice: a new leader places groups before it has heard everybody, so not always where they prefer to be",
    ),
    (
        "if not member.joined or fencing.is_this",
        "if fencing.is_this",
        "equivalent but for the journal: who is deposed already is deposed again",
    ),
    (" and entry.boot_id != beat.boot_id:", ":"),
    (
        "view.now > view.peers.spoke_at(node, beat.boot_id) + join.SILENT_BEATS * beat_s",
        "False",
        "choice: a boot that has just fallen silent is let in, and taken out again L after its last word",
    ),
    ("if join.is_restored(node, beat.boot_id, beat.incarnation, draft.ledger):", "if False:"),
    ("and beat.incarnation > member.incarnation:", "and False:"),
    (" or any(voters.ARBITER in one for one in voters.in_force(ledger, {}))", ""),
    ('if one.state != "stopped" and ledger', "if False and ledger"),
    ("if ask.ask in draft.ledger.carried_out:", "if False:"),
    (
        "elif verdict is None and view.now < view.peers.deaf_at(node, beat.boot_id):",
        "elif verdict is None:",
        "equivalent: who does not hear is deposed again in the same plan",
    ),
    ("if barred_at is not None or view.now >= deaf_at:", "if barred_at is not None:"),
    (
        "elif node != view.me and view.now >= view.peers.deaf_at",
        "elif False and view.now >= view.peers.deaf_at",
        "speed: what a node that does not hear is given is taken from it again 2 L later",
    ),
    ("elif current and entry.state == STARTING and group in peer.beat.unfit:", "elif False:"),
    ("if node != view.me and join.has_yet_to_say(", "if False and join.has_yet_to_say("),
    ("if group not in view.cluster.groups and entry.state == OFFLINE:", "if False:"),
    (
        "if view.cluster.digest == draft.ledger.config_digest:",
        "if True:",
        "availability: a leader that has not got the newest configuration yet would forget that a new group is offline",
    ),
    ("if entry.state == ONLINE and entry.owner in draft.vacated:", "if False:"),
    (
        "(peer.beat is None\n                                  or ",
        "(False\n                                  or ",
        "availability: a group may go to a node that has not said yet what keeps it from running it",
    ),
    ("if refused.fatal and view.now < _settled_at(view, ledger):", "if False:"),
    (
        "join.left_for(node, refused) if refused.fatal else []",
        "[]",
        "defence in depth: a host of a member's hostid is refused by the leader before it can lead itself",
    ),
)
PLACING = (
    *of("place/decide", ("entry.state == OFFLINE and entry.wanted == ONLINE", "entry.wanted == ONLINE")),
    *of("lead/placing", ("draft.ledger.alone == view.me and", "False and")),
    *of("lead/failback", ("least_s * (1 << again)", "least_s")),
)
NODE = of(
    "node",
    ("effects.insert(0, Store", "effects.append(Store"),
    ("        self._following.doubt()\n", ""),
    ("        self.voting.doubt(now)\n", ""),
    ("if not self._agent.active and self._fork.is_known", "if self._fork.is_known"),
    ("if not self._agent.active and self._fork.is_known", "if not self._agent.active"),
)
LEADERSHIP = of(
    "lead/leadership",
    ("if now > self._awaited.setdefault(node, now) + _MISSED_BEATS * beat_s:", "if False:"),
    (
        " and pending.ledger == after:",
        ":",
        "defence in depth: a leader that stands again carries on what it has proposed, as its holders have that",
    ),
)
RECOVERY = of("group/recovery", ("        del learned[gone] ", "        pass"))
PROOFS = of(
    "lead/proofs",
    ("return node, boot_id\n", 'return node, ""\n'),
    ("before.over or event.ok,", "True,"),
    ("Course(over=True, at=now, said=said)", "Course(over=True, said=said)"),
    (
        "self.ordered.discard(boot)",
        "pass",
        "choice: a fence that an operator asked for is tried until it is done, not once",
    ),
    ("replace(self.courses[boot], over=False, said=said)", "replace(self.courses[boot], said=said)"),
)
FENCING = of(
    "lead/fencing",
    (
        "(node in cluster.fence or node not in cluster.nodes)",
        "node in cluster.fence",
        "blind spot: it takes a leader that was away when a node came, and the death of that node before it "
        "knows of it",
    ),
    ("if not required(node, cluster) or proofs.over(node, boot_id):", "if not required(node, cluster):"),
    (' and cluster.recovery.fencing == "required"', " and False"),
    (
        "if view.proofs.over(node, beat.boot_id):",
        "if False:",
        "defence in depth: a boot that is over says nothing, unless its device or the operator was wrong",
    ),
    ("return join.WAIT if unfenced else None", "return None"),
    (" \\\n        and not join.is_restored(node, beat.boot_id, beat.incarnation, ledger)\n", "\n"),
    ("        if member.joined:\n            _of_living", "        if False:\n            _of_living"),
    ("        if group in stops:\n", "        if False:\n"),
    ("elif view.earlier_leases_over(draft.ledger):", "else:"),
    ("    if join.has_yet_to_say(view.now, node, draft.ledger, view.peers, timing):", "    if False:"),
    ("if waits is not None and beat is not None and _follows(", "if False and _follows("),
    (
        "view.now < view.peers.spoke_at(node, member.boot_id) + timing.timeout_s / 2:\n        return",
        "False:\n        return",
    ),
    (
        "if not stops and (ordered",
        "if (ordered",
        "choice: the device of a host whose later boot stops what came up with it ends that boot too",
    ),
    ("return node == view.me and (own is None or own.boot_id == member.boot_id)", "return node == view.me"),
    (
        "course.at + view.cluster.timing.timeout_s / 2:",
        "course.at:",
        "availability: a frame that was under way when the host went off refutes its device, which is asked once more",
    ),
    (
        "if course.running or course.over or any(",
        "if course.running or any(",
        "defence in depth: whoever asks for a fence asks for no boot that is over, and an order ends with its answer",
    ),
    ("if course.running or course.over or any(", "if course.over or any("),
    (
        "and said is None and not course.over)):",
        "and said is None)):",
        "defence in depth: no device is asked for a boot that is over (_want)",
    ),
)
FENCE_REQUESTS = of(
    "lead/fence_requests",
    ("if ask.digest != draft.ledger.members[ask.node].boot_id:", "if False:"),
    (" or (node != view.me and hears(view, node)):", ":"),
    (
        "if fencing.is_this(view, node, member) or (node != view.me and hears(view, node)):",
        "if node == view.me or hears(view, node):",
    ),
    ('for some seconds yet" if early else None', 'for some seconds yet" if False else None'),
    ("    if not waiting:", "    if False:"),
    ("if ask.op != FORCED and costs_majority", "if False and costs_majority"),
    ("    if node == view.me:\n        return _no", "    if False:\n        return _no"),
    (
        "> view.now - view.cluster.timing.timeout_s",
        "> view.now - 0.1 * view.cluster.timing.timeout_s",
        "defence in depth: a node that was heard lately is in the cluster yet, and of that no word is taken either",
    ),
)

MUTATIONS: tuple[Mutation, ...] = tuple(
    one
    for group in (
        LEDGER,
        AGENT,
        CONTENTS,
        REQUESTS,
        MOVES,
        PLAN,
        NODE,
        LEADERSHIP,
        RECOVERY,
        PROOFS,
        FENCING,
        FENCE_REQUESTS,
        PLACING,
    )
    for one in group
)
