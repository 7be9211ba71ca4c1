"""What keeps the right to have groups active: leases, deadlines, permits, who is in the cluster and who is out."""

from simulation.mutations.mutation import Mutation, of

LEASE = of(
    "ledger/lease",
    ("sent_at + timeout_s - guard_s", "sent_at + timeout_s"),
    (
        "return lease_until if lease_until is not None else standing",
        "return lease_until",
        "equivalent: within one run of the daemon only a lease sets a deadline, and a lease is never forgotten",
    ),
    ("return acknowledged_at > came_at", "return True"),
)
FOLLOWING = of(
    "member/following",
    (
        "if self._beats.pop(grant.seq, None) != grant.sent_at:",
        "if False:",
        "defence in depth: what was meant for an earlier run is not let through by the link floor, and a lease counts "
        "from when its heartbeat left",
    ),
    ("self.lease_until if self._current and version >= self._newest else None", "self.lease_until"),
    (" and version >= self._newest else", " else"),
    ("if ballot < self.ballot:", "if False:"),
    (
        "if sent_at > self.leased_from:",
        "if True:",
        "availability: a grant that was overtaken shortens the lease until the next one comes",
    ),
    ("self._beats.clear()\n", "pass\n"),
    ("self._beats.clear()\n        self._current = False", "self._beats.clear()"),
    ("self.doubtful = self.lease_until is not None", "self.doubtful = False"),
)
STANDING = of(
    "group/deadline",
    (" and not agent.unsure", ""),
    (
        " and agent.known and not agent.active",
        " and not agent.active",
        "defence in depth: the daemon tells the core what runs before anything else",
    ),
)
JUMPS = of(
    "member/clocks",
    (
        "by_s = offset - lowest if offset - lowest > guard_s else offset - highest",
        "by_s = offset - highest",
        "blind spot: it takes a clock that adjtime(2) slews back, and short pauses at the same time",
    ),
    ("abs(by_s) > guard_s", "by_s > guard_s"),
    ("abs(by_s) > guard_s", "abs(by_s) > 10 * guard_s"),
    ("steady - began_at > self._window_s", "False"),
)
TAKEOVER = of(
    "member/takeover",
    ("max(heard_at, others_leases_from) + timeout_s", "heard_at + timeout_s"),
    ("others_leases_from) + timeout_s", "others_leases_from) + 0.8 * timeout_s"),
    ("if now < at else None", "if now < at - 0.1 * timeout_s else None"),
)
JOIN = of(
    "member/join",
    (
        "member is not None and member.joined and member.boot_id == boot_id\n",
        "member is not None and member.boot_id == boot_id\n",
    ),
    ("member is not None and member.joined and member.boot_id == boot_id\n", "member is not None and member.joined\n"),
    (
        " and entry.epoch == epoch\n",
        "\n",
        "defence in depth: the ledger gives a boot a later epoch of a group only when that boot has reported "
        "it stopped",
    ),
    ('one.state != "stopped" and not _owns', 'one.state != "stopped" and False and not _owns'),
    ("return now < peers.spoke_at(node, member.boot_id) + SILENT_BEATS * timing.beat_s", "return False"),
    ("if twin is not None:", "if False:"),
    ("if now > peers.spoke_at(twin, ledger.members[twin].boot_id) + SILENT_BEATS * timing.beat_s:", "if False:"),
    (" or restored\n", "\n"),
    ("return restored and _may_be_echo(node, beat, peers, timing)", "return False"),
    ("if peers.is_replaced(node, beat.boot_id):", "if False:"),
    ("    if wrong:\n", "    if False:\n"),
    ("    return unclean(node, beat, ledger)\n", "    return []\n"),
    ("if after.state == OFFLINE or after.epoch != entry.epoch:", "if False:"),
    (
        "max(\n                peers.since(node, beat.boot_id), peers.since(node, member.boot_id))",
        "peers.since(node, beat.boot_id)",
    ),
    ("if other is not None:", "if False:"),
    ("return member.hostid != beat.hostid or is_doubtful", "return is_doubtful"),
    ("runs.starts(member.incarnation) >= runs.born", "runs.starts(member.incarnation) > runs.born"),
    ("runs.starts(member.incarnation) >= runs.born(incarnation)", "member.incarnation >= incarnation"),
)
PERMITS = of(
    "group/permits",
    (
        "if entry.owner != node or entry.state",
        "if entry.state",
        "defence in depth: an entry names the boot too, and no two hosts share one",
    ),
    (
        "entry.owner != node or entry.state not in (STARTING, ONLINE)",
        "entry.owner != node",
        "defence in depth: in the very step in which a node learns of such a state the group is being stopped there, "
        "or is not active, and then no permit is given either",
    ),
    (
        "if entry.boot_id != boot_id:",
        "if False:",
        "defence in depth: the change that lets a boot have a lease frees what the ledger had with the earlier one",
    ),
    ("if stopping:", "if False:"),
    ("if lease_until is None or now >= lease_until:", "if False:"),
)
MEMBERSHIP = of(
    "member/membership",
    ("_HEARS_FOR = 0.3", "_HEARS_FOR = 1.0"),
    (
        "if old is not None and old.boot_id == boot_id and (old.incarnation, old.seq) >= (incarnation, body.seq):",
        "if False:",
        "defence in depth: reports are of an epoch and go one way within it, and the next heartbeat puts the "
        "rest right",
    ),
    ("max(peer.follows_at + self._timeout_s, peer.leased_at)", "peer.follows_at + self._timeout_s"),
    (
        "peer.beat, peer.follows_at = None, now",
        "peer.beat = None",
        "availability: a node's first heartbeat to a new leader would get no lease",
    ),
    ("new.version > old.version or", "", "availability: in a burst of changes each heartbeat may be of one before"),
    (
        "max(peer.boots.get(boot_id, NEVER), peer.pulse_at)",
        "peer.boots.get(boot_id, NEVER)",
        "defence in depth: a node that is seen on disks alone gets no lease, and the one it had is over in the same L",
    ),
)
HEARING = of(
    "hearing",
    (
        "leadership is None or not self._voting.leading(now):\n            self._peers",
        "leadership is None:\n            self._peers",
        "defence in depth: no heartbeat gets a lease before a majority has acknowledged a later probe",
    ),
    ("if body.ballot == leadership.ballot or", "if True or"),
    (
        "if self._voting.leads and ballot > self._voting.writer.ballot:",
        "if False:",
        "speed: a leader that hears of a later one steps down at once, else when its authority has run out",
    ),
    ('if body.boot_id not in ("", self.boot.boot_id):', "if False:"),
    ("if self._following.holds(now) and not self._following.doubtful:", "if False:"),
    (
        "        if not self._doubtful(now, event):\n            self._voting.write",
        "        if True:\n            self._voting.write",
    ),
    (
        "        if not self._doubtful(now, event):\n            self._voting.answered",
        "        if True:\n            self._voting.answered",
    ),
    (" \\\n            or join.is_restored(*of, event.incarnation, self._state.ledger)", ""),
)

MUTATIONS: tuple[Mutation, ...] = tuple(
    one for group in (LEASE, FOLLOWING, STANDING, JUMPS, TAKEOVER, JOIN, PERMITS, MEMBERSHIP, HEARING) for one in group
)
