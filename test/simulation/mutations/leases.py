"""Mutations of the guards for the right to run groups: leases, failfast deadlines, permits and membership."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "ledger/lease",
        ("sent_at + timeout_s - guard_s", "sent_at + timeout_s"),
        (
            "return lease_until if lease_until is not None else current_deadline",
            "return lease_until",
            "equivalent: within one run of the coordinator, only a lease sets a deadline, and a lease is never "
            "forgotten",
        ),
        ("return acknowledged_at > received_at", "return True"),
    ),
    *of(
        "member/follower",
        (
            "if self._pending_heartbeats.pop(grant.seq, None) != grant.sent_at:",
            "if False:",
            "defence in depth: the link layer drops frames for an earlier run, and a lease counts from the send time "
            "of its heartbeat",
        ),
        (
            "self.lease_until if self._knows_newest_version and version >= self._newest_version else None",
            "self.lease_until",
        ),
        ("and version >= self._newest_version else", "else"),
        ("if ballot < self.ballot:", "if False:"),
        (
            "if sent_at > self.leased_from:",
            "if True:",
            "availability: a grant that arrives out of order shortens the lease until the next grant",
        ),
        ("self._pending_heartbeats.clear()", "pass"),
        ("self._pending_heartbeats.clear()\nself._knows_newest_version = False", "self._pending_heartbeats.clear()"),
        ("self.is_lease_in_doubt = self.lease_until is not None", "self.is_lease_in_doubt = False"),
    ),
    *of(
        "group/failfast_deadline",
        ("and not agent.unsure", ""),
        (
            "and agent.has_adopted and not agent.active",
            "and not agent.active",
            "defence in depth: the coordinator reports the running groups to the core before any other event",
        ),
    ),
    *of(
        "member/clock_jumps",
        (
            "by_s = offset - lowest if offset - lowest > guard_s else offset - highest",
            "by_s = offset - highest",
            "blind spot: it needs a clock that adjtime(2) slews backwards, together with short pauses",
        ),
        ("abs(by_s) > guard_s", "by_s > guard_s"),
        ("abs(by_s) > guard_s", "abs(by_s) > 10 * guard_s"),
        ("steady - began_at > self._window_s", "False"),
    ),
    *of(
        "member/lease_expiry",
        ("max(heard_at, others_leases_from) + timeout_s", "heard_at + timeout_s"),
        ("others_leases_from) + timeout_s", "others_leases_from) + 0.8 * timeout_s"),
        ("if now < at else None", "if now < at - 0.1 * timeout_s else None"),
    ),
    *of(
        "member/join",
        (
            "member is not None and member.joined and member.boot_id == boot_id",
            "member is not None and member.boot_id == boot_id",
        ),
        ("member is not None and member.joined and member.boot_id == boot_id", "member is not None and member.joined"),
        (
            "and entry.epoch == epoch",
            "",
            "defence in depth: the ledger gives a boot a later epoch of a group only after that boot has reported the "
            "group as stopped",
        ),
        ('report.state != "stopped" and not _is_owner', 'report.state != "stopped" and False and not _is_owner'),
        ("return now < peers.last_frame_at(node, member.boot_id) + SILENT_BEATS * timing.beat_s", "return False"),
        ("if twin is not None:", "if False:"),
        (
            "if now > peers.last_frame_at(twin, ledger.members[twin].boot_id) + SILENT_BEATS * timing.beat_s:",
            "if False:",
        ),
        ("or restored", ""),
        ("return restored and _may_be_delayed_frame(node, beat, peers, timing)", "return False"),
        ("if peers.is_replaced(node, beat.boot_id):", "if False:"),
        ("if unassigned:", "if False:"),
        ("return unassigned_groups(node, beat, ledger)", "return []"),
        ("if after.state == OFFLINE or after.epoch != entry.epoch:", "if False:"),
        (
            "max(peers.heard_since(node, beat.boot_id), peers.heard_since(node, member.boot_id))",
            "peers.heard_since(node, beat.boot_id)",
        ),
        ("if refusal is not None:", "if False:"),
        ("member.hostid != beat.hostid or has_live_rival_boot", "has_live_rival_boot"),
        (
            "runs.total_starts(member.incarnation) >= runs.first_start_of_boot",
            "runs.total_starts(member.incarnation) > runs.first_start_of_boot",
        ),
        (
            "runs.total_starts(member.incarnation) >= runs.first_start_of_boot(incarnation)",
            "member.incarnation >= incarnation",
        ),
    ),
    *of(
        "group/permits",
        (
            "entry.owner != node or entry.state",
            "entry.state",
            "defence in depth: an entry also names the boot ID, and no two hosts share one",
        ),
        (
            "entry.owner != node or entry.state not in (STARTING, ONLINE)",
            "entry.owner != node",
            "defence in depth: in the step in which a node learns of such a state, the group is stopping or inactive "
            "there, so it gets no permit anyway",
        ),
        (
            "if entry.boot_id != boot_id:",
            "if False:",
            "defence in depth: the change that lets a boot have a lease also frees the groups of the earlier boot",
        ),
        ("if stopping:", "if False:"),
        ("if lease_until is None or now >= lease_until:", "if False:"),
    ),
    *of(
        "member/membership",
        ("_RECENT_FRACTION = 0.3", "_RECENT_FRACTION = 1.0"),
        (
            "if old is not None and old.boot_id == boot_id and (old.incarnation, old.seq) >= (incarnation, body.seq):",
            "if False:",
            "defence in depth: reports name their epoch and only advance within it, and the next heartbeat corrects "
            "the rest",
        ),
        ("max(peer.caught_up_at + self._timeout_s, peer.leased_at)", "peer.caught_up_at + self._timeout_s"),
        (
            "peer.beat = None\npeer.caught_up_at = now",
            "peer.beat = None",
            "availability: a node's first heartbeat to a new leader would get no lease",
        ),
        (
            "new.version > old.version or",
            "",
            "availability: in a burst of changes, every heartbeat may refer to an earlier version",
        ),
        (
            "max(peer.boots.get(boot_id, NEVER), peer.disk_heartbeat_at)",
            "peer.boots.get(boot_id, NEVER)",
            "defence in depth: a node that is seen only on disks gets no lease, and its last lease expires within the "
            "same timeout",
        ),
    ),
    *of(
        "frame_handlers",
        (
            "leadership is None or not self._voting.is_leading(now):\n    self._peers",
            "leadership is None:\n    self._peers",
            "defence in depth: no heartbeat gets a lease before a majority has acknowledged a later probe",
        ),
        ("if body.ballot == leadership.ballot or", "if True or"),
        (
            "if self._voting.leads and ballot > self._voting.writer.ballot:",
            "if False:",
            "speed: a leader that hears of a later one would step down when its authority expires, instead of at once",
        ),
        ('if body.boot_id not in ("", self.boot.boot_id):', "if False:"),
        ("if self._following.has_lease(now) and not self._following.is_lease_in_doubt:", "if False:"),
        (
            "if not self._is_excluded_from_vote(now, event):\n    self._voting.handle_write",
            "if True:\n    self._voting.handle_write",
        ),
        (
            "if not self._is_excluded_from_vote(now, event):\n    self._voting.handle_reply",
            "if True:\n    self._voting.handle_reply",
        ),
        ("or join.is_restored(*sender, event.incarnation, self._state.ledger)", ""),
    ),
)
